//! Builds the summary's table, which compares each scenario's recovery time and data loss with its
//! objectives.

use super::seconds;
use crate::analysis::account::{Account, SCENARIOS_MAX};
use crate::analysis::damage;
use crate::analysis::scenario::goals::{keeps_loss_target, over_target};
use crate::analysis::scenario::outcome::mood;
use crate::result::cover::Topic;
use crate::result::{ExpectationResult, Figure, Judgement, ScenarioResult, ScenarioSummary, Verdict};
use crate::text::{Mood, NOT_MEASURED, bytes, capitalised, number, percent, plural};
use firedrill_checkers::expect::{AS_LONG_AS_THE_FAULT, Aggregation, Expectation};
use firedrill_checkers::measure::Span;
use firedrill_checkers::measure::account::Outage;
use firedrill_checkers::symptoms::tags;
use firedrill_contract::terms::CompactSort;

/// Stands in the place of an objective that the user has not given.
const NOT_GIVEN: &str = "none given";
const NO_LIMIT: &str = "–";

/// Longer descriptions are cut at a sentence or a word. The details have them in full.
pub(crate) const DESCRIPTION_MAX: usize = 130;

pub(crate) const HEADINGS: [&str; 7] =
    ["Failure", "Recovery time", "Objective (RTO)", "Data loss", "Objective (RPO)", "Verdict", CONSISTENCY];
pub(crate) const CONSISTENCY: &str = "Split-brain and consistency";

/// What the columns mean.
pub(crate) const EXPLANATION: &str = "Each figure is the worst of all runs. Recovery time is the outage until writes are \
    acknowledged again. A write gap is the longest time between two writes that were kept. Data loss is the time from the last write \
    that was kept to the last lost one. A figure that lasts as long as the fault includes the time to notice its end. \
    Anomalies are counted over all runs. Linearizable means that clients saw what a single server would show.";

const LEFT_OUT: &str = "In “5 s (of up to 40 s)”, the second figure is the longest outage with the time in which no deployment could have worked.";

/// Only the drills that an earlier release has written have such a limit.
const EXTENDED: &str =
    "Where a drill's faults may stop the writes, its objective is your RTO plus their length.";

/// One scenario.
pub(crate) struct Row<'a> {
    /// Its position in the campaign.
    pub index: usize,
    pub summary: &'a ScenarioSummary,
    /// The failure of a standard drill in a few words, and its group.
    pub title: Option<&'a str>,
    pub topic: Option<Topic>,
    /// What happens, in plain words.
    pub failure: String,
    pub recovery: Measured,
    pub loss: Measured,
    pub verdict: String,
    pub mood: Mood,
    /// The reasons for the verdict that the two figures do not show.
    pub reasons: String,
}

impl Row<'_> {
    /// Orders failures. A loss of all data weighs most, then the verdict, a loss beyond its limit, and the outage.
    pub fn harm(&self) -> impl Ord + use<> {
        let size = |it: &Measured| {
            it.fails().then_some((it.is_open, it.lasts_with_fault, it.ms.unwrap_or(0.0) as u64))
        };
        let verdict = Verdict::BY_WEIGHT.iter().position(|it| *it == self.summary.verdict);
        (size(&self.loss).is_some_and(|it| it.0), verdict, size(&self.loss), size(&self.recovery))
    }

    /// Returns the title of a standard drill, and the name of any other scenario.
    pub fn heading(&self) -> &str {
        self.title.unwrap_or(&self.summary.name)
    }

    /// The heading under which it stands among the standard drills.
    pub fn group(&self) -> &'static str {
        match self.topic {
            Some(Topic::Crashes) => "Crashes",
            Some(Topic::Network) => "Network",
            Some(Topic::Clocks) => "Clocks",
            Some(Topic::Disks) => "Disks",
            Some(Topic::Operations) => "Operations",
            None if self.summary.has_tag(tags::INCIDENT) => "Incidents",
            None => "Other",
        }
    }

    /// Describes split-brain, if there was any, and the consistency of the data. The second part counts the anomalies.
    pub fn consistency(&self) -> [String; 2] {
        let s = self.summary;
        let split = &self.summary.split_brain;
        if has_no_data_to_keep(s) {
            return [NOT_MEASURED.to_owned(), String::new()];
        }
        let [verdict, anomalies] = s.consistency_in_parts();
        if s.lost_to_alternating_primaries().is_some() {
            return [format!("two primaries{}; {verdict}", s.lost_to_split_brain()), anomalies];
        }
        let what = match damage::runs_with_two_primaries(split) {
            _ if split.runs == 0 => return [verdict, anomalies],
            0 => "two machines with one address",
            _ if damage::is_unused(split) => "two primaries (one without writes)",
            _ => "two primaries",
        };
        [
            format!("{what} for {} in total{}; {verdict}", seconds(split.ms_max), s.lost_to_split_brain()),
            anomalies,
        ]
    }
}

/// The standby of a managed database is ours, so its copy says nothing about the user's. A cache may lose what it holds.
pub(crate) fn has_no_data_to_keep(s: &ScenarioSummary) -> bool {
    let is_managed = s.application.as_ref().is_some_and(|it| it.is_managed);
    (is_managed || s.has_tag(tags::CACHE)) && limit(s, &LOSS_METRICS).is_none()
}

/// A figure beside its objective.
#[derive(Default)]
pub(crate) struct Measured {
    pub value: String,
    pub objective: String,
    pub is_missed: bool,
    /// The figure and the user's objective as times, if they are times.
    pub ms: Option<f64>,
    pub bound_ms: Option<f64>,
    /// Whether anything was lost, or clients could not write.
    pub has_harm: bool,
    /// Whether the outage had not ended, or the loss took all data.
    pub is_open: bool,
    /// Whether the outage or the loss ended only because the drill ended its fault.
    pub lasts_with_fault: bool,
    /// Whether Firedrill chose the limit, and that limit in words if the figure exceeds it.
    pub is_default: bool,
    pub broken_default: Option<String>,
}

impl Measured {
    /// Whether it exceeds the user's objective, or else Firedrill's limit.
    pub fn fails(&self) -> bool {
        self.is_missed || self.broken_default.is_some()
    }

    /// Returns the value without its explanations.
    pub fn brief(&self) -> String {
        self.value.split(" (").next().unwrap_or_default().replace("all of a primary's data", "all data")
    }

    pub fn has_objective(&self) -> bool {
        !self.is_default && self.objective != NO_LIMIT
    }

    /// Firedrill's own limit is no objective, so the figure neither meets it nor misses it.
    fn unless_proposed(self, judged: Option<&ExpectationResult>, proposed: &[String]) -> Measured {
        if !judged.is_some_and(|it| proposed.contains(&it.expect.text)) {
            return self;
        }
        let broken_default = self.is_missed.then_some(self.objective);
        Measured {
            objective: NOT_GIVEN.to_owned(),
            is_missed: false,
            bound_ms: None,
            is_default: true,
            broken_default,
            ..self
        }
    }
}

/// The rows to show, and a note about the others and about extended limits. A campaign that is too large shows its worst scenarios.
pub(crate) fn rows<'a>(account: &Account<'a>) -> (Vec<Row<'a>>, Option<String>) {
    let mut all: Vec<Row<'a>> = account.rows().collect();
    let weight = |s: &ScenarioSummary| Verdict::BY_WEIGHT.iter().position(|verdict| *verdict == s.verdict);
    all.compact_sort_by_key(|row| (std::cmp::Reverse(weight(row.summary)), row.index));
    let others = all.split_off(if account.lists_each() { all.len() } else { SCENARIOS_MAX });
    all.compact_sort_by_key(|row| (row.topic.is_none(), row.topic));
    let passed = others.iter().filter(|row| row.summary.verdict == Verdict::Ok).count();
    let note = (!others.is_empty()).then(|| {
        format!(
            "The details list {}, of which {passed} passed.",
            plural(others.len() as u64, &format!("more {}", account.noun()))
        )
    });
    let extended = all.iter().any(|row| account.extended_rto_ms(row).is_some()).then(|| EXTENDED.to_owned());
    let left_out =
        all.iter().any(|row| row.summary.shortened_outage().is_some()).then(|| LEFT_OUT.to_owned());
    (
        all,
        note.into_iter().chain(extended).chain(left_out).reduce(|first, second| format!("{first} {second}")),
    )
}

/// `proposed` has the expectations whose limits Firedrill chose.
pub(crate) fn row<'a>(index: usize, result: &'a ScenarioResult, proposed: &[String]) -> Row<'a> {
    let s = &result.summary;
    let judged = |metrics: &[&str]| limit(s, metrics).map(|(_, judged)| judged);
    let recovery = recovery(result).unless_proposed(judged(&RECOVERY_METRICS), proposed);
    let of_application =
        of_application(s).map(|it| it.unless_proposed(judged(&APPLICATION_METRICS), proposed));
    // The users notice the later of the two, and an objective that the database alone has missed must show too.
    let recovery = of_application.filter(|it| it.is_missed || !recovery.is_missed).unwrap_or(recovery);
    let recovery = time_of_restore(s).unwrap_or(recovery);
    let loss = loss(s).unless_proposed(judged(&LOSS_METRICS), proposed);
    let is_missed = recovery.is_missed || loss.is_missed;
    let defaults = [&recovery, &loss]
        .map(|it| it.broken_default.as_ref().map(|limit| format!("default limit: {limit}")));
    let is_default_broken = defaults.iter().any(Option::is_some);
    let mut reasons: Vec<String> = defaults.into_iter().flatten().chain(other_reasons(s)).collect();
    let (verdict, mood) = match (s.expected_damage(), s.verdict) {
        _ if s.runs == 0 => ("Not run".to_owned(), Mood::Unsure),
        _ if s.is_accepted() => ("Accepted".to_owned(), Mood::Unsure),
        (Some(damage), _) => (format!("As expected: shows {damage}"), Mood::Plain),
        // The field `targets` states objectives without making the scenario fail.
        (_, Verdict::Ok) if is_missed => ("Missed".to_owned(), Mood::Bad),
        _ if s.only_measured() => ("Only measured".to_owned(), Mood::Plain),
        (_, Verdict::Ok) => {
            let words = if loss.is_default { "loss within the default limit" } else { "loss not judged" };
            reasons.extend((loss.has_harm && !loss.has_objective()).then(|| words.to_owned()));
            passed(&recovery, &loss)
        }
        (_, Verdict::TargetMissed | Verdict::Safety) if is_default_broken && !is_missed => {
            ("Failed".to_owned(), Mood::Bad)
        }
        (_, Verdict::TargetMissed | Verdict::Safety) => ("Missed".to_owned(), Mood::Bad),
        _ if s.only_lacks_redundancy() => ("Not fully recovered".to_owned(), Mood::Bad),
        (_, Verdict::Stuck) if s.stuck == 0 && s.is_damaged() => ("Damaged".to_owned(), Mood::Bad),
        (_, Verdict::Stuck) => ("No recovery".to_owned(), Mood::Bad),
        (_, other) => {
            reasons
                .extend((s.inert >= s.runs).then(|| "a fault had no effect, so no outage counts".to_owned()));
            (capitalised(other.phrase()), mood(other))
        }
    };
    let failure = if s.story.is_empty() { s.name.clone() } else { shortened(&s.story, DESCRIPTION_MAX) };
    Row {
        index,
        summary: s,
        title: None,
        topic: None,
        failure,
        recovery,
        loss,
        verdict,
        mood,
        reasons: reasons.join("; "),
    }
}

/// The verdict of a scenario that passed. It is green only if an objective of the user's covers all harm.
fn passed(recovery: &Measured, loss: &Measured) -> (String, Mood) {
    let words = match (recovery.is_default, loss.is_default) {
        (false, false) => "Met",
        (false, true) if recovery.has_objective() => "RTO met",
        (true, false) if loss.has_objective() => "RPO met",
        _ => "Only measured",
    };
    let is_covered = !recovery.is_default
        && (loss.has_objective() || !loss.has_harm)
        && (!loss.is_default || recovery.has_objective());
    (words.to_owned(), if is_covered { Mood::Good } else { Mood::Plain })
}

/// The beginning of a text: whole sentences if one fits, and else whole words.
pub(crate) fn shortened(text: &str, length_max: usize) -> String {
    let Some((end, _)) = text.char_indices().nth(length_max) else { return text.to_owned() };
    let start = &text[..end];
    match start.rfind(". ") {
        Some(stop) => start[..=stop].to_owned(),
        None => format!("{} …", start.rsplit_once(' ').map_or(start, |(words, _)| words)),
    }
}

const RECOVERY_METRICS: [&str; 3] = ["rto.longest", "rto", "rto.write_gap"];
const APPLICATION_METRICS: [&str; 3] = ["application.outage", "application.rto", "application.delay"];
const LOSS_METRICS: [&str; 7] = [
    "restore.loss",
    "rpo.longest",
    "rpo.span",
    "clients.lost_later",
    "rpo.writes",
    "rpo.bytes",
    "rpo.before_host_crash",
];

/// The upper limit on one of these metrics. Of several, a broken one comes first, and then one on the worst run.
fn limit<'a>(s: &'a ScenarioSummary, metrics: &[&str]) -> Option<(&'a Expectation, &'a ExpectationResult)> {
    let all = s.expectations.iter().map(|result| (&result.expect, result));
    all.filter(|(limit, _)| limit.is_limit() && metrics.contains(&limit.subject.name()))
        .min_by_key(|(limit, result)| (result.verdict != Judgement::Broken, !scope(limit).is_empty()))
}

/// To which runs a limit applies, unless it applies to each.
fn scope(limit: &Expectation) -> String {
    match limit.aggregation {
        Aggregation::EachRun | Aggregation::Max => String::new(),
        Aggregation::Percentile(per_mille) => {
            format!(" in {} % of runs", number(f64::from(per_mille) / 10.0))
        }
        Aggregation::Share(share) if limit.forbids_any() || share.ratio() >= 0.5 => {
            format!(" in {} of runs", percent(share.ratio()))
        }
        Aggregation::Share(_) => " with exceptions".to_owned(),
        Aggregation::Mean => " on average".to_owned(),
        Aggregation::Sum => " in total".to_owned(),
        Aggregation::Min => " in the best run".to_owned(),
    }
}

/// An objective as the user wrote it, without rounding.
pub(crate) fn exact_seconds(ms: f64) -> String {
    format!("{} s", number(ms / 1e3))
}

/// The longest recovery of a scenario. A planned switch has no fault to count from, so its longest gap between writes counts.
pub(crate) fn longest_outage(result: &ScenarioResult) -> Option<Span> {
    let rto = result.summary.recovery();
    let recovery = match rto.max {
        Some(ms) if rto.samples > 0 => Some(Span { ms, censored: rto.censored > 0 }),
        _ => None,
    };
    if result.summary.judged_outage().is_none() {
        return longest_gap(result).or(recovery);
    }
    // A figure below the interval of the probes is only the latency of a write, and an outage that short could have gone unseen.
    let is_unseen = result.gathered().longest_gap.is_some_and(|gap| gap.ms == 0.0)
        && result.summary.rto_ms.max == Some(0.0);
    let span = recovery?;
    // The workload may have seen an outage that spared the probes.
    let exceeds_probes = unnoticed_ms(result).is_some_and(|interval| span.ms > interval);
    if is_unseen && !span.censored && !exceeds_probes { Some(Span::default()) } else { Some(span) }
}

/// The outage in the longest gap between writes, if the objective applies to that gap or if there is no recovery time.
fn longest_gap(result: &ScenarioResult) -> Option<Span> {
    let s = &result.summary;
    if s.judged_outage().is_some() {
        return None;
    }
    let limits_gap = limit(s, &RECOVERY_METRICS).is_some_and(|(e, _)| e.subject.name() == "rto.write_gap");
    // Stored results can have a gap of 0 although no earlier write was kept, and "0 s" would hide that outage.
    let misses_outage = |gap: &Span| gap.ms == 0.0 && s.rpo.runs_with_nothing_left > 0;
    result.gathered().longest_gap.filter(|gap| limits_gap && !misses_outage(gap) || s.recovery().samples == 0)
}

/// The write gap that a report shows. Unlike its outage, it includes the interval between two probes, as the objective does.
pub(crate) fn shown_gap(result: &ScenarioResult) -> Option<Span> {
    let outage = longest_gap(result).filter(|outage| outage.ms > 0.0)?;
    Some(Span { ms: unnoticed_ms(result).unwrap_or(outage.ms), ..outage })
}

/// Returns the words for a figure without a bound, of which this much was measured.
fn as_long_as_the_fault(measured: &str) -> String {
    format!("{AS_LONG_AS_THE_FAULT} (here {measured})")
}

pub(crate) fn outage_in_words(outage: Span) -> String {
    format!("{}{}", if outage.censored { "at least " } else { "" }, seconds(outage.ms))
}

/// The longest time between two writes that were kept. It limits an outage that was too short for any probe to fail.
pub(crate) fn unnoticed_ms(result: &ScenarioResult) -> Option<f64> {
    write_gaps(result).map(|all| all.max).filter(|ms| *ms > 0.0)
}

/// The statistics of the longest write gap of each run.
pub(crate) fn write_gaps(result: &ScenarioResult) -> Option<Figure> {
    let gathered = result.gathered();
    gathered.figures.iter().find(|(metric, _)| metric.0.name == "rto.write_gap").map(|(_, figure)| *figure)
}

/// The longest recovery of a scenario in words.
pub(crate) fn outage_of(result: &ScenarioResult) -> String {
    match (shown_gap(result).or(longest_outage(result)), unnoticed_ms(result)) {
        (None, _) => NOT_MEASURED.to_owned(),
        (Some(Span { ms: 0.0, censored: false }), Some(gap)) => {
            format!("under {:.1} s", (gap / 100.0).floor() / 10.0 + 0.1)
        }
        (Some(span), _) if outage_lasts_with_fault(&result.summary) && !span.censored => {
            as_long_as_the_fault(&seconds(span.ms))
        }
        (Some(Span { ms, censored: false }), _) => {
            beside_limit(ms, limit(&result.summary, &RECOVERY_METRICS).map(|(limit, _)| limit.bound))
        }
        (Some(span), _) => outage_in_words(span),
    }
}

fn wait_of_one_client(s: &ScenarioSummary) -> Option<String> {
    Some(format!(" (not judged: one client waited {})", outage_in_words(s.outage_of_one_client()?)))
}

fn outage_lasts_with_fault(s: &ScenarioSummary) -> bool {
    s.judged_outage().is_some_and(|outage| outage.worst.lasts_with_fault)
}

/// Returns the longest outage of a scenario, or its write gap where that is shown instead, beside its objective. The
/// objective is the recovery target if that is missed, else the expectation on recovery, and else the target. An
/// inconclusive expectation does not count as missed.
fn recovery(result: &ScenarioResult) -> Measured {
    let s = &result.summary;
    let gap = shown_gap(result);
    let span = gap.or(longest_outage(result));
    let mut value = outage_of(result);
    if gap.is_some() {
        value += " (write gap)";
    }
    if let Some(outage) = s.judged_outage().filter(|outage| outage.worst.left_out.is_some()) {
        value += &format!(" (of up to {})", outage_in_words(outage.worst.elapsed));
    }
    value.extend(wait_of_one_client(s));
    let (bound_ms, scope, is_missed) = match (limit(s, &RECOVERY_METRICS), s.recovery().target) {
        (_, Some(target)) if over_target(s.recovery()) => (Some(target), String::new(), true),
        (Some((limit, judged)), _) => (Some(limit.bound), scope(limit), judged.verdict == Judgement::Broken),
        (None, target) => (target, String::new(), false),
    };
    Measured {
        value,
        objective: bound_ms.map_or(NO_LIMIT.to_owned(), exact_seconds) + &scope,
        is_missed,
        ms: span.map(|span| span.ms),
        bound_ms,
        has_harm: span.is_some_and(|span| span.ms > 0.0),
        is_open: span.is_some_and(|span| span.censored),
        lasts_with_fault: outage_lasts_with_fault(s),
        ..Measured::default()
    }
}

/// The time of a restore, which is judged only if the user has given the size of the real data.
fn time_of_restore(s: &ScenarioSummary) -> Option<Measured> {
    let restore = s.restore.as_ref()?;
    // A restore of little data can miss an objective, but cannot show that the real data would meet it.
    let too_slow =
        limit(s, &["restore.least_time"]).filter(|(_, judged)| judged.verdict == Judgement::Broken);
    let judged = limit(s, &["restore.rto"]).or(too_slow);
    Some(Measured {
        value: crate::analysis::restore::time(restore),
        objective: judged.as_ref().map_or("not judged".to_owned(), |(limit, _)| exact_seconds(limit.bound)),
        is_missed: judged.as_ref().is_some_and(|(_, it)| it.verdict == Judgement::Broken),
        ms: restore.total_time().or(restore.took).map(|span| span.ms),
        bound_ms: judged.as_ref().map(|(limit, _)| limit.bound),
        has_harm: true,
        is_open: restore.took.is_some_and(|span| span.censored),
        lasts_with_fault: false,
        is_default: judged.is_none(),
        broken_default: None,
    })
}

/// The recovery of the application, in the terms of its objective.
fn of_application(s: &ScenarioSummary) -> Option<Measured> {
    let it = s.application.as_ref()?;
    let (limit, judged) = limit(s, &APPLICATION_METRICS)?;
    let is_delay = limit.subject.name() == "application.delay";
    let outage = if limit.subject.name() == "application.outage" { it.outage } else { None };
    let span = match outage {
        Some(outage) => outage.counted,
        None if is_delay => it.delay?,
        None => it.recovery?,
    };
    let shown = if is_delay { it.recovery.unwrap_or(span) } else { span };
    // An outage stands beside the database's outage, and a time from the first fault beside the database's.
    let database = if outage.is_some() { s.judged_outage().map(|it| it.worst.elapsed) } else { it.database };
    let mut beside = match outage.filter(|outage| outage.left_out.is_some()) {
        Some(outage) => format!(" (of up to {})", seconds(outage.elapsed.ms)),
        None if is_delay => format!(" (its own delay, which is judged: {})", seconds(span.ms)),
        None => String::new(),
    };
    // The fault may have hit another store than the one that the drill writes to.
    if let Some(database) =
        database.filter(|it| !is_delay && (outage.is_none() || it.ms >= Outage::LISTED_FROM_MS))
    {
        beside += &format!(" (for the application; database: {})", outage_in_words(database));
    }
    beside.extend(wait_of_one_client(s));
    let lasts_with_fault = outage.is_some_and(|outage| outage.lasts_with_fault);
    let value = match span.censored {
        true => format!("at least {}", seconds(shown.ms)),
        false if lasts_with_fault => as_long_as_the_fault(&seconds(shown.ms)),
        false => seconds(shown.ms),
    };
    Some(Measured {
        value: value + &beside,
        lasts_with_fault,
        objective: exact_seconds(limit.bound) + &scope(limit),
        is_missed: judged.verdict == Judgement::Broken,
        ms: Some(span.ms),
        bound_ms: Some(limit.bound),
        has_harm: span.ms > 0.0,
        is_open: span.censored,
        ..Measured::default()
    })
}

/// The largest loss of a scenario as a time, with the number of its writes.
pub(crate) fn loss_in_words(s: &ScenarioSummary) -> String {
    let span = s.rpo.judged_ms_max().unwrap_or(0.0);
    let counted =
        |writes| plural(writes, "write") + if s.rpo.has_several_losses { " in all losses" } else { "" };
    let time = beside_limit(span, limit(s, &["rpo.longest"]).map(|(limit, _)| limit.bound));
    match s.rpo.most_lost_writes() {
        None => NOT_MEASURED.to_owned(),
        Some(_) if has_no_data_to_keep(s) => NOT_MEASURED.to_owned(),
        Some(0) if s.rpo.runs_with_loss == 0 => "none".to_owned(),
        Some(writes) if s.rpo.runs_with_nothing_left > 0 => {
            format!("all of a primary's data ({})", counted(writes))
        }
        Some(writes) if loss_lasts_with_fault(s) => {
            as_long_as_the_fault(&format!("{time}, {}", counted(writes)))
        }
        Some(writes) if span > 0.0 => format!("{time} ({})", counted(writes)),
        Some(writes) => plural(writes, "write"),
    }
}

/// Words a time with enough digits to show that it exceeds its limit.
fn beside_limit(ms: f64, limit_ms: Option<f64>) -> String {
    match limit_ms {
        Some(limit) if ms > limit && seconds(ms) == seconds(limit) => exact_seconds(ms.ceil()),
        _ => seconds(ms),
    }
}

fn loss_lasts_with_fault(s: &ScenarioSummary) -> bool {
    s.rpo.judges_longest && s.rpo.lasts_with_fault && s.restore.is_none()
}

/// Returns the largest loss of a scenario beside its objective. The objective is the loss target if that is missed,
/// else the expectation on loss, and else the target. An inconclusive expectation does not count as missed, and
/// `bound_ms` is set only for a limit that is a time or forbids any loss.
fn loss(s: &ScenarioSummary) -> Measured {
    let worst = s
        .restore
        .as_ref()
        .and_then(|it| it.worst_loss().filter(|worst| !worst.censored && Some(*worst) != it.age));
    let before_point =
        s.restore.as_ref().filter(|it| it.is_to_point && !it.is_past_point).and_then(|it| it.age);
    let mut value =
        match before_point {
            Some(age) => format!("{} before the chosen moment, and all writes after it", seconds(age.ms)),
            None => loss_in_words(s),
        } + &worst.map(|it| format!(", and {} just before a backup", seconds(it.ms))).unwrap_or_default();
    let mut in_bytes = |limit: u64| {
        if let Some(lost @ 1..) = s.rpo.bytes_max {
            value += &format!(", {}", bytes(lost));
        }
        bytes(limit)
    };
    let (objective, is_missed) = match (limit(s, &LOSS_METRICS), s.loss_target) {
        (_, Some(target)) if !keeps_loss_target(s) => (in_bytes(target), true),
        (Some((limit, judged)), _) => {
            let bound = match limit.subject.name() {
                _ if limit.forbids_any() => "no loss".to_owned(),
                "rpo.writes" => plural(limit.bound as u64, "write"),
                "rpo.bytes" => in_bytes(limit.bound as u64),
                _ => exact_seconds(limit.bound),
            };
            (bound + &scope(limit), judged.verdict == Judgement::Broken)
        }
        (None, target) => (target.map_or(NO_LIMIT.to_owned(), in_bytes), false),
    };
    let is_time = |limit: &Expectation| {
        limit.forbids_any()
            || ["rpo.longest", "rpo.span", "clients.lost_later", "restore.loss"]
                .contains(&limit.subject.name())
    };
    Measured {
        value,
        objective,
        is_missed,
        ms: worst
            .or(before_point)
            .map(|it| it.ms)
            .or(s.rpo.writes_max.map(|_| s.rpo.judged_ms_max().unwrap_or(0.0))),
        bound_ms: limit(s, &LOSS_METRICS)
            .map(|(limit, _)| limit)
            .filter(|limit| is_time(limit))
            .map(|limit| if limit.forbids_any() { 0.0 } else { limit.bound }),
        has_harm: s.rpo.runs_with_loss > 0,
        is_open: s.rpo.runs_with_nothing_left > 0,
        lasts_with_fault: loss_lasts_with_fault(s),
        ..Measured::default()
    }
}

/// The broken expectations that are neither about recovery time nor about data loss.
pub(super) fn other_reasons(s: &ScenarioSummary) -> Vec<String> {
    reasons(s, |expect| format!("breaks {expect}"))
}

/// Works as [`other_reasons`]. `unnamed` words an expectation that has no usual words.
pub(super) fn reasons(s: &ScenarioSummary, unnamed: fn(&Expectation) -> String) -> Vec<String> {
    let broken = s.expectations.iter().filter(|result| result.verdict == Judgement::Broken);
    let words = |result: &ExpectationResult| {
        let words = match result.expect.is_limit().then(|| result.expect.metric()) {
            Some(name) if RECOVERY_METRICS.contains(&name) || LOSS_METRICS.contains(&name) => return None,
            Some(name)
                if name.starts_with("application.")
                    || ["restore.rto", "restore.least_time"].contains(&name) =>
            {
                return None;
            }
            Some("restore.holes") => "a wrong state was restored",
            Some("runbook.succeeds") => "a command failed",
            Some("whole") => "redundancy not restored",
            Some("damage") => "lasting damage",
            Some("converged") => "nodes disagree at the end",
            Some("sentinels.primaries") => "sentinels follow different primaries",
            Some("failovers") if s.failovers.unwanted == 0 => "too many failovers",
            Some("failovers" | "unwanted_failovers" | "false_failovers") => "unwanted failover",
            Some("reads.unwritten") => "a value that was never written",
            Some("transactions.broken") => "forbidden anomalies",
            Some("linearizable") => "inconsistent reads",
            Some(name) if name.starts_with("split_brain") => match s.split_brain.shared_address {
                Some(_) => "two machines with one address",
                None => "two primaries",
            },
            _ if damage::required([&result.expect]).is_some() => "expected damage did not show",
            _ => return Some(unnamed(&result.expect)),
        };
        Some(words.to_owned())
    };
    let mut reasons: Vec<String> = broken.filter_map(words).collect();
    reasons.dedup();
    reasons
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::summarise::summarise;
    use crate::result::{Campaign, RunLine};
    use firedrill_checkers::expect::parse;

    /// A scenario with one run that recovered after 12 s and lost 30 writes of 2.5 s.
    fn judged(expect: &[&str]) -> ScenarioResult {
        let mut line = RunLine::default();
        let m = &mut line.measurement;
        m.rto.first = Some(Span { ms: 12_000.0, censored: false });
        m.rto.write_gap = Some(Span { ms: 13_000.0, censored: false });
        m.rto.resolution_ms = Some(250.0);
        m.rpo.writes = Some(30);
        m.rpo.span_ms = Some(2_500.0);
        m.failover.count = 1;
        let judge = |text: &&str| {
            let expectation = parse(text).unwrap();
            let judged = expectation.judge(std::slice::from_ref(&line.measurement));
            (expectation, judged)
        };
        let mut summary = summarise(std::slice::from_ref(&line));
        summary.take_expectations(&expect.iter().map(judge).collect::<Vec<_>>());
        ScenarioResult { summary, lines: vec![line], stored: Vec::new() }
    }

    fn cells(expect: &[&str]) -> String {
        let result = judged(expect);
        let Row { recovery, loss, verdict, reasons, .. } = row(0, &result, &[]);
        let cell =
            |m: Measured| format!("{}{} / {}", m.value, if m.is_missed { "!" } else { "" }, m.objective);
        [cell(recovery), cell(loss), verdict, reasons].join(" | ")
    }

    #[test]
    fn a_time_that_misses_its_limit_never_rounds_to_it() {
        let shown = [999.0, 1_049.0, 1_000.2, 1_051.0].map(|ms| beside_limit(ms, Some(1_000.0)));
        assert_eq!(shown, ["1.0 s", "1.049 s", "1.001 s", "1.1 s"]);
    }

    #[test]
    fn each_figure_stands_beside_its_own_objective() {
        assert_eq!(
            cells(&["rto.max <= 10s", "rpo.span_max <= 3s"]),
            "12.0 s! / 10 s | 2.5 s (30 writes) / 3 s | Missed | "
        );
        assert_eq!(
            cells(&["write_gap.max <= 20s", "rpo.writes_max == 0"]),
            "13.0 s (write gap) / 20 s | 2.5 s (30 writes)! / no loss | Missed | "
        );
        assert_eq!(cells(&["rpo.writes <= 200"]), "12.0 s / – | 2.5 s (30 writes) / 200 writes | Met | ");
    }

    #[test]
    fn a_write_gap_that_barely_misses_its_objective_is_shown_above_it() {
        assert!(cells(&["write_gap.max <= 12900ms"]).starts_with("13.0 s (write gap)! / 12.9 s"));
    }

    /// A run in which no probe failed, the probes were 250 ms apart, and the verdict rule found an outage of this length.
    fn without_failed_probes(outage_ms: f64) -> ScenarioResult {
        let span = |ms| Span { ms, censored: false };
        let mut line = RunLine::default();
        let rto = &mut line.measurement.rto;
        rto.first = Some(span(0.0));
        rto.write_gap = Some(span(250.0));
        rto.resolution_ms = Some(250.0);
        let outage = rto.longest.get_or_insert_default();
        outage.counted = span(outage_ms);
        outage.elapsed = span(outage_ms);
        rto.judges_longest = true;
        let summary = summarise(std::slice::from_ref(&line));
        ScenarioResult { summary, lines: vec![line], stored: Vec::new() }
    }

    #[test]
    fn an_outage_that_only_the_workload_saw_is_the_longest_outage() {
        let result = without_failed_probes(4_000.0);
        assert_eq!(longest_outage(&result), Some(Span { ms: 4_000.0, censored: false }));
        assert_eq!(outage_of(&result), "4.0 s");
    }

    #[test]
    fn the_latency_of_a_write_is_no_outage() {
        let result = without_failed_probes(8.0);
        assert_eq!(longest_outage(&result), Some(Span::default()));
        assert_eq!(outage_of(&result), "under 0.3 s");
    }

    #[test]
    fn a_verdict_that_the_figures_do_not_explain_has_a_reason() {
        assert!(cells(&["failovers == 0"]).ends_with("| Missed | too many failovers"));
        assert!(cells(&["rpo.writes_min >= 1"]).ends_with("/ – | As expected: shows a loss | "));
        assert!(cells(&[]).ends_with("| Only measured | "));
    }

    #[test]
    fn a_large_campaign_shows_its_failures_first_and_counts_the_rest() {
        let mut scenarios = vec![judged(&["rto.max <= 20s"]); 30];
        scenarios.push(judged(&["rto.max <= 1s"]));
        let campaign = Campaign { scenarios, ..Campaign::default() };
        let (rows, note) = rows(&Account::of(&campaign));
        assert_eq!((rows.len(), rows[0].index), (SCENARIOS_MAX, 30));
        assert_eq!(note.unwrap(), "The details list 11 more scenarios, of which 11 passed.");
    }
}
