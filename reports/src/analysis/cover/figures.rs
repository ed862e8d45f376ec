//! Puts the worst value of each figure of the verdict rule beside its objective. The terminal ends with these figures,
//! and the reports begin with them.

use super::objectives::{Measured, Row, has_no_data_to_keep};
use crate::analysis::account::Account;
use crate::analysis::consistency::{NOT_TESTED, concurrency};
use crate::analysis::damage;
use crate::analysis::scenario::figures::two_primaries;
use crate::analysis::transactions::{self, words};
use crate::result::cause::NamedCause;
use crate::result::cover::Cover;
use crate::result::transactions::TransactionSummary;
use crate::result::{Campaign, ExpectationResult, Judgement, ScenarioResult, ScenarioSummary, Verdict};
use crate::text::{Mood, NOT_MEASURED, plural};

use firedrill_checkers::symptoms::MetricFamily;
use firedrill_checkers::symptoms::tags;
use firedrill_checkers::transactions::Level;

/// One figure over all drills.
pub(crate) struct KeyFigure {
    pub label: &'static str,
    pub state: State,
    pub objective: String,
    /// Whether `objective` is a limit that Firedrill has chosen, because the user gave none.
    pub is_default: bool,
    pub worst: Worst,
}

/// The worst value of a figure.
pub(crate) struct Worst {
    pub value: String,
    /// The drill with that value. It is not named if it is the only one, or if the value shows no harm.
    pub drill: Option<String>,
    /// The number of further drills with such a value.
    pub others: usize,
}

impl Worst {
    fn anywhere(value: &str) -> Worst {
        Worst { value: value.to_owned(), drill: None, others: 0 }
    }

    /// Returns the words that follow the name of the drill.
    pub fn more(&self) -> String {
        if self.others > 0 { format!(" and {} more", self.others) } else { String::new() }
    }

    pub fn text(&self) -> String {
        match &self.drill {
            Some(drill) => format!("{}, in {drill}{}", self.value, self.more()),
            None => self.value.clone(),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Figure {
    Recovery,
    Loss,
    SplitBrain,
    Consistency,
}

/// The state of one figure. The summary shows the greatest state of any drill.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum State {
    NotJudged,
    NotTested,
    Met,
    /// The transactions that survived have kept their promise, but others were lost.
    WithLosses,
    /// A scenario has shown the damage that it requires.
    AsExpected,
    Accepted,
    Unproven,
    Missed,
}

impl Figure {
    fn of(expectation: &ExpectationResult) -> Option<Figure> {
        Some(match expectation.expect.metric() {
            name if ScenarioResult::is_recovery_metric(name) => Figure::Recovery,
            "application.recovers" => Figure::Recovery,
            "restore.loss" | "clients.lost_later" => Figure::Loss,
            "linearizable" | "application.violations" => Figure::Consistency,
            name if name.starts_with("reads.") => Figure::Consistency,
            name if name.starts_with("split_brain.") => Figure::SplitBrain,
            _ if expectation.expect.family() == MetricFamily::Rpo => Figure::Loss,
            _ => return None,
        })
    }

    fn expectations(self, s: &ScenarioSummary) -> impl Iterator<Item = &ExpectationResult> {
        s.expectations.iter().filter(move |it| Figure::of(it) == Some(self))
    }

    /// Whether the scenario is meant to show damage in this figure.
    fn is_required_by(self, s: &ScenarioSummary) -> bool {
        damage::required(self.expectations(s).map(|it| &it.expect)).is_some()
    }

    fn timed<'r>(self, row: &'r Row<'_>) -> Option<&'r Measured> {
        match self {
            Figure::Recovery => Some(&row.recovery),
            Figure::Loss => Some(&row.loss),
            Figure::SplitBrain | Figure::Consistency => None,
        }
    }

    /// A limit that Firedrill has chosen can be missed, but keeping it meets no objective of the user's.
    fn state(self, row: &Row<'_>, cover: &Cover) -> State {
        let s = row.summary;
        let own = Vec::from_iter(self.expectations(s));
        // The field `targets` of a scenario states objectives without an expectation.
        let timed = self.timed(row).filter(|it| !cover.are_drills && it.has_objective());
        let is_measured = timed.is_none_or(|it| it.value != NOT_MEASURED);
        let is_given = |it: &&ExpectationResult| {
            cover.proposed.get(&s.name).is_none_or(|proposed| !proposed.contains(&it.expect.text))
                && !it.expect.is_lower_bound()
        };
        let is_stuck = self == Figure::Recovery && s.stuck > 0;
        let lacks_evidence = s.verdict == Verdict::Inconclusive || !s.unproven.is_empty();
        let is_broken = own.iter().any(|it| it.verdict == Judgement::Broken);
        let is_intended = self.is_required_by(s) || is_stuck && s.expected_damage().is_some();
        if is_intended && !is_broken && !lacks_evidence && own.iter().all(|it| it.verdict == Judgement::Ok) {
            State::AsExpected
        } else if is_stuck || is_broken || timed.is_some_and(|it| it.is_missed) {
            if s.is_accepted() { State::Accepted } else { State::Missed }
        } else if timed.is_none() && !own.iter().any(is_given) {
            State::NotJudged
        } else if lacks_evidence || !is_measured || own.iter().any(|it| it.verdict != Judgement::Ok) {
            State::Unproven
        } else if self == Figure::Consistency && s.lacks_concurrency() && s.application.is_none() {
            State::NotTested
        } else {
            State::Met
        }
    }
}

impl State {
    pub fn word(self) -> &'static str {
        match self {
            State::NotJudged => "not judged",
            State::NotTested | State::Unproven => "unproven",
            State::Met => "met",
            State::WithLosses => "commits lost",
            State::AsExpected => "as expected",
            State::Accepted => "accepted",
            State::Missed => "missed",
        }
    }

    pub fn mood(self) -> Mood {
        match self {
            State::NotJudged | State::AsExpected => Mood::Plain,
            State::NotTested | State::Unproven | State::Accepted | State::WithLosses => Mood::Unsure,
            State::Met => Mood::Good,
            State::Missed => Mood::Bad,
        }
    }

    /// Returns the symbol of the state, which is the same as in the grid of drills.
    pub fn symbol(self) -> &'static str {
        match self {
            State::NotJudged | State::AsExpected => "•",
            State::NotTested | State::Unproven => "?",
            State::Accepted | State::WithLosses => "!",
            State::Met => "✔",
            State::Missed => "✖",
        }
    }
}

/// The number of figures that every campaign with a run has. Those of the transactions follow them.
pub(crate) const MAIN_FIGURES: usize = 4;

/// The labels of the figures that have an objective of the user's.
pub(crate) const TIMES: [&str; 2] = ["recovery", "lost writes"];
pub(crate) const SPLIT_BRAIN: &str = "split-brain";
const LOSING: &str = ", losing ";
const CONSISTENCY: &str = "consistency";

/// The drills that count for the figures.
struct Drills<'a> {
    rows: Vec<Row<'a>>,
    cover: &'a Cover,
    noun: &'static str,
}

/// Returns the four figures and those of the transactions, or nothing if no drill has run. Drills that are meant to show
/// damage count only if there are no others.
pub(crate) fn key_figures(campaign: &Campaign, account: &Account<'_>) -> Vec<KeyFigure> {
    let rows = account.rows().filter(|row| row.summary.runs > 0 && account.counts(row.summary));
    let drills = Drills { rows: rows.collect(), cover: &campaign.cover, noun: campaign.noun() };
    let main: [_; MAIN_FIGURES] = [
        drills.time(TIMES[0], Figure::Recovery, "RTO", |row| &row.recovery),
        drills.time(TIMES[1], Figure::Loss, "RPO", |row| &row.loss),
        drills.split_brain(),
        drills.consistency(),
    ];
    let mut all = Vec::from_iter(main.into_iter().flatten());
    if !all.is_empty() {
        all.extend(transactions::of_campaign(campaign).iter().flat_map(|sum| drills.transactions(sum)));
    }
    all
}

/// Returns the figures for the first screen of drills: the two times, and the others only if they were promised, demanded or
/// broken. The lost writes stand for the lost commits, and for the inconsistency that follows from a loss.
pub(crate) fn notable_figures(campaign: &Campaign, account: &Account<'_>) -> Vec<KeyFigure> {
    let is_broken = account.summaries().any(|s| s.linearizable.violated > 0 && s.rpo.runs_with_loss == 0);
    let has_split =
        account.summaries().any(|s| has_used_two_primaries(s) || s.split_brain.shared_address.is_some());
    let mut all = key_figures(campaign, account);
    all.retain(|it| match (it.label, it.state) {
        (_, State::Missed | State::Accepted) => true,
        (SPLIT_BRAIN, _) => has_split,
        (CONSISTENCY, State::NotJudged) => is_broken && it.worst.value != NOT_MEASURED,
        (label, State::NotJudged | State::WithLosses) => TIMES.contains(&label),
        _ => true,
    });
    // The writes that are lost in a split-brain are only a part of a loss, and would stand beside its count.
    for it in all.iter_mut().filter(|it| it.label == SPLIT_BRAIN) {
        it.worst.value.truncate(it.worst.value.find(LOSING).unwrap_or(it.worst.value.len()));
    }
    all
}

impl<'a> Drills<'a> {
    fn summaries(&self) -> impl Iterator<Item = &'a ScenarioSummary> {
        self.rows.iter().map(|row| row.summary)
    }

    fn in_drill(&self, value: &str, s: &ScenarioSummary) -> Worst {
        Worst { drill: (self.rows.len() > 1).then(|| s.name.clone()), ..Worst::anywhere(value) }
    }

    /// Completes a figure whose worst value is that of `row`. The drills of a deployment share their objectives. Other
    /// scenarios do not, so the objective that one of them has met says nothing about the value of another.
    fn judged(
        &self,
        label: &'static str,
        figure: Figure,
        row: &Row<'_>,
        objective: String,
        worst: Worst,
    ) -> KeyFigure {
        let own = figure.state(row, self.cover);
        let state = match self.rows.iter().map(|row| figure.state(row, self.cover)).fold(own, State::max) {
            State::Met | State::AsExpected if !self.cover.are_drills => own,
            state => state,
        };
        let is_intended = figure.is_required_by(row.summary);
        KeyFigure {
            label,
            state,
            is_default: figure.timed(row).is_some_and(|it| it.broken_default.is_some()),
            objective: if is_intended { "damage intended".to_owned() } else { objective },
            worst,
        }
    }

    /// An open miss is the worst value, and a restore counts last, because its time and loss have their own terms.
    fn time(
        &self,
        label: &'static str,
        figure: Figure,
        objective: &str,
        of: impl for<'r> Fn(&'r Row<'a>) -> &'r Measured,
    ) -> Option<KeyFigure> {
        let rank = |row: &&Row<'a>| {
            let it = of(row);
            let state = figure.state(row, self.cover);
            let miss = [State::Missed, State::Accepted].map(|bad| state == bad);
            let is_known = it.value != NOT_MEASURED;
            (
                miss,
                is_known,
                row.summary.restore.is_none(),
                it.is_open,
                it.lasts_with_fault && !it.is_open,
                it.has_harm,
                it.ms.unwrap_or(0.0) as u64,
            )
        };
        let row = self.rows.iter().rev().max_by_key(rank)?;
        let worst = of(row);
        let sharing = if self.cover.are_drills { &self.rows[..] } else { &[] };
        // A figure that has no objective of its own must not seem to meet a stricter one of another drill.
        let is_within = |it: &&Measured| worst.ms.zip(it.bound_ms).is_none_or(|(ms, bound)| ms <= bound);
        let others = sharing.iter().map(&of).filter(is_within);
        let given = [worst].into_iter().chain(others).find(|it| it.has_objective());
        let objective = match (&worst.broken_default, given) {
            (Some(limit), _) => format!("default: {limit}"),
            (None, Some(given)) => format!("{objective} {}", given.objective),
            (None, None) => format!("no {objective}"),
        };
        let worst = match worst.value.as_str() {
            // A run whose fault had no effect has no recovery time, but it can still end without a recovery.
            NOT_MEASURED if figure == Figure::Recovery && row.summary.stuck > 0 => {
                self.in_drill("no recovery", row.summary)
            }
            // Another drill can show a longer time, which has an end.
            _ if figure == Figure::Recovery
                && worst.is_open
                && self.cover.are_drills
                && self.rows.len() > 1 =>
            {
                self.in_drill(&format!("no recovery ({})", worst.brief()), row.summary)
            }
            value if worst.has_harm && value != NOT_MEASURED => self.in_drill(value, row.summary),
            value => Worst::anywhere(value),
        };
        Some(self.judged(label, figure, row, objective, worst))
    }

    fn split_brain(&self) -> Option<KeyFigure> {
        let rank = |row: &&Row<'a>| {
            let it = &row.summary.split_brain;
            let state = Figure::SplitBrain.state(row, self.cover);
            (
                state == State::Missed,
                it.lost_writes_max > 0,
                it.runs > 0,
                !damage::is_unused(it),
                it.ms_max as u64,
            )
        };
        let row = self.rows.iter().max_by_key(rank)?;
        let s = row.summary;
        let split = &s.split_brain;
        let worst = if s.lost_to_alternating_primaries().is_some() {
            self.in_drill(&format!("two primaries{}", s.lost_to_split_brain()), s)
        } else if damage::is_unused(split) {
            self.in_drill(
                &format!("a second primary for {}, which took no writes", super::seconds(split.ms_max)),
                s,
            )
        } else if damage::runs_with_two_primaries(split) > 0 {
            let lost = match split.lost_writes_max {
                0 => String::new(),
                lost => format!("{LOSING}{}", plural(lost, "write")),
            };
            let value = match self.summaries().filter(|it| has_used_two_primaries(it)).count() as u64 {
                drills @ 2.. => format!(
                    "two primaries in {}; the worst: {}{lost}",
                    plural(drills, self.noun),
                    super::seconds(split.ms_max)
                ),
                _ => format!("two primaries {}{lost}", two_primaries(s)),
            };
            self.in_drill(&value, s)
        } else if let Some(shared) = damage::longest_shared_address(s) {
            self.in_drill(&shared, s)
        } else if self.summaries().all(|s| is_managed(s) || self.cover.without_roles.contains(&s.name)) {
            Worst::anywhere(NOT_MEASURED)
        } else {
            Worst::anywhere("none")
        };
        let objective = self.objective(Figure::SplitBrain, s, "no loss", "no limit");
        Some(self.judged(SPLIT_BRAIN, Figure::SplitBrain, row, objective, worst))
    }

    fn consistency(&self) -> Option<KeyFigure> {
        let rank = |row: &&Row<'a>| {
            let s = row.summary;
            let is_missed = Figure::Consistency.state(row, self.cover) == State::Missed;
            let is_unchecked = !s.is_linearizable() && !s.lacks_concurrency();
            (
                is_missed,
                s.is_inconsistent(),
                is_unchecked,
                s.is_linearizable(),
                s.anomalies.values().sum::<u64>(),
            )
        };
        let row = self.rows.iter().max_by_key(rank)?;
        let s = row.summary;
        let [verdict, anomalies] = s.consistency_in_parts();
        let is_alike = |it: &&ScenarioSummary| {
            if s.linearizable.violated > 0 { it.linearizable.violated > 0 } else { it.is_inconsistent() }
        };
        let others = self.summaries().filter(is_alike).count().saturating_sub(1);
        let is_broken = matches!(Figure::Consistency.state(row, self.cover), State::Missed | State::Accepted);
        let worst = if !is_broken && self.summaries().all(has_no_data_to_keep) {
            Worst::anywhere(NOT_MEASURED)
        } else if !s.is_inconsistent() && (s.is_linearizable() || s.lacks_concurrency()) {
            let untested = match self.summaries().filter(|it| it.lacks_concurrency()).count() as u64 {
                drills @ 1.. if s.is_linearizable() => {
                    format!("; {NOT_TESTED} in {}", plural(drills, self.noun))
                }
                _ => String::new(),
            };
            Worst::anywhere(&(verdict + &concurrency(self.summaries()) + &untested))
        } else if !s.is_inconsistent() {
            self.in_drill(&verdict, s)
        } else {
            // The anomalies of a history that is not linearizable are many, and `-v` lists them.
            let value =
                if s.linearizable.violated > 0 { &verdict } else { anomalies.trim_start_matches("; ") };
            Worst { others, ..self.in_drill(value, s) }
        };
        let promise = if self.summaries().any(|s| s.limits("linearizable")) {
            "linearizable"
        } else if self.summaries().any(|s| s.limits("application.violations")) {
            "invariants"
        } else {
            "no false value"
        };
        let objective = self.objective(Figure::Consistency, s, promise, "not guaranteed");
        Some(self.judged(CONSISTENCY, Figure::Consistency, row, objective, worst))
    }

    /// Returns a figure for the transactions, and one for the reads from replicas if there were any.
    fn transactions(&self, sum: &TransactionSummary) -> Vec<KeyFigure> {
        let own = || self.summaries().filter(|s| sum.scenarios.contains(&s.name));
        let store = own().flat_map(|s| &s.tags).find_map(|tag| tag.strip_prefix(tags::STORE));
        let figure = |label, on_replica: bool, model: Option<Level>, held: Option<Level>, words: String| {
            let has_broken =
                |s: &&ScenarioSummary| s.transactions.as_ref().is_some_and(|it| it.is_broken(on_replica));
            let state = if own().filter(has_broken).any(|s| !has_accepted_anomalies(s)) {
                State::Missed
            } else if sum.is_broken(on_replica) {
                State::Accepted
            } else if model.is_none() {
                State::NotJudged
            } else if held.is_none() {
                State::NotTested
            } else if !on_replica && sum.lost > 0 {
                State::WithLosses
            } else {
                State::Met
            };
            let objective = model.map_or("not guaranteed", short_name).to_owned();
            let words = store.map_or(words.clone(), |store| format!("in the store {store}, {words}"));
            KeyFigure { label, state, objective, is_default: false, worst: Worst::anywhere(&words) }
        };
        let promised = sum.promise.as_ref().map(|it| it.model);
        let mut all = vec![figure("transactions", false, promised, sum.held, words::result(sum))];
        if let Some((reads, words)) = sum.replicas.as_ref().zip(words::replica_reads(sum)) {
            all.push(figure("replica reads", true, reads.demand, reads.held, words));
        }
        all
    }

    /// Returns `words` for the drills of a deployment, whose expectations Firedrill has written. Any other scenario can
    /// have any limit, so the worst one states its own.
    fn objective(&self, figure: Figure, worst: &ScenarioSummary, words: &str, otherwise: &str) -> String {
        if self.cover.are_drills {
            let is_judged = self.summaries().any(|s| figure.expectations(s).next().is_some());
            return if is_judged { words } else { otherwise }.to_owned();
        }
        let is_limit = |it: &&ExpectationResult| it.expect.is_limit();
        let own =
            figure.expectations(worst).filter(is_limit).min_by_key(|it| it.verdict != Judgement::Broken);
        own.map_or(otherwise, |it| &it.expect.text).to_owned()
    }
}

/// A second primary that took no writes does not count.
fn has_used_two_primaries(s: &ScenarioSummary) -> bool {
    s.lost_to_alternating_primaries().is_some()
        || damage::runs_with_two_primaries(&s.split_brain) > 0 && !damage::is_unused(&s.split_brain)
}

/// A drill can fail by another cause although its anomalies are accepted.
fn has_accepted_anomalies(s: &ScenarioSummary) -> bool {
    let is_anomaly = |cause: &&NamedCause| cause.clue.as_ref().is_some_and(|it| it.clue_kind().is_anomaly());
    let causes = Vec::from_iter(s.cause.iter().flat_map(|it| &it.named).filter(is_anomaly));
    s.is_accepted() || !causes.is_empty() && causes.iter().all(|it| it.is_accepted)
}

/// Returns a name that leaves room for the last column.
fn short_name(model: Level) -> &'static str {
    match model {
        Level::Serializable => "serializable",
        Level::SessionSerializable => "session serializable",
        Level::StrictSerializable => "strict serializable",
        other => other.name(),
    }
}

/// The standby of a managed database is ours, so its state says nothing about the user's.
fn is_managed(s: &ScenarioSummary) -> bool {
    s.application.as_ref().is_some_and(|it| it.is_managed)
}
