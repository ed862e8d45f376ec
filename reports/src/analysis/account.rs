//! Gives one account of what a campaign ran and what happened. The terminal, the summary of a report and its list of untested
//! failures all take their claims from here, so that they cannot contradict each other or the runs.

use super::clients::answered_before;
use super::cover::advice::some_scenarios;
use super::cover::objectives::{
    Row, exact_seconds, longest_outage, loss_in_words, outage_in_words, outage_of, row, shown_gap,
};
use super::cover::{ONE_WAY_CUT, PARTIAL_CUT, STUCK_DISK, listed, seconds};
use super::damage;
use super::headline::{expected_damage, runs_without_success};
use crate::result::cause::Clue;
use crate::result::{Campaign, ScenarioResult, ScenarioSummary, Verdict};
use crate::text::{capitalised, plural};
use firedrill_checkers::CompactSort;
use firedrill_checkers::record::{FaultKind, SummaryNote};

/// The failures that a reviewer may ask about, each with the kinds of faults that test it.
const FAILURES: [(&str, &[&str]); 12] = [
    ("a killed process", &[FaultKind::Crash.name()]),
    ("power loss", &[FaultKind::HostCrash.name(), FaultKind::Failover.name()]),
    ("a frozen process", &[FaultKind::Pause.name(), FaultKind::Suspend.name()]),
    ("a network cut", &[FaultKind::Cut.name()]),
    ("a cut of single links", &[PARTIAL_CUT]),
    ("a one-way cut", &[ONE_WAY_CUT]),
    ("a slow or lossy network", &[FaultKind::Slow.name()]),
    ("a slow or failing disk", &[FaultKind::Disk.name()]),
    ("a disk that hangs", &[STUCK_DISK]),
    ("clock errors", &[FaultKind::Clock.name()]),
    ("DNS failures", &[FaultKind::Dns.name(), FaultKind::Rename.name()]),
    ("expired certificates", &[FaultKind::Certificates.name()]),
];

/// A summary has a line for each of this many scenarios, which fit on one screen and on two pages.
pub(crate) const SCENARIOS_MAX: usize = 20;
/// The drills of one deployment all get a line, although they need more room.
const DRILLS_MAX: usize = 64;

pub(crate) struct Account<'a> {
    campaign: &'a Campaign,
    /// The scenarios that say something about the deployment.
    counted: Vec<&'a ScenarioResult>,
}

/// Scenarios that have the same cause or the same trouble.
pub(crate) struct Explanation<'a> {
    /// The first of them, whose run gives the evidence.
    pub index: usize,
    pub summary: &'a ScenarioSummary,
    pub others: Vec<&'a str>,
    pub sentences: Vec<String>,
}

impl ScenarioSummary {
    /// Whether the scenario is meant to show damage, as a drill with unsafe settings is.
    pub(crate) fn is_control(&self) -> bool {
        damage::required(self.expectations.iter().map(|e| &e.expect)).is_some()
    }

    /// Returns the reason why the scenario did not pass.
    pub(crate) fn why(&self) -> Vec<String> {
        match (&self.cause, self.unproven.first()) {
            (Some(cause), _) => cause.sentences(),
            (None, Some(reason)) => vec![format!("{}.", capitalised(reason.trim_end_matches(['.', ':'])))],
            (None, None) => Vec::new(),
        }
    }

    /// Returns a text that is equal for the drills that have the same cause. Other scenarios of a model may each have their own settings.
    pub(crate) fn identity_of_cause(&self, campaign: &Campaign) -> Option<String> {
        let of_model = campaign.cover.are_drills.then_some(&self.system);
        let software = self.programs.as_ref().map(|it| &it.software).or(of_model)?;
        Some(format!("{software} {}", self.cause.as_ref()?.identity()?))
    }

    /// Returns the trouble that its cause does not state already.
    pub(crate) fn further_trouble(&self) -> impl Iterator<Item = &Clue> {
        self.trouble.iter().filter(|clue| self.cause.as_ref().is_none_or(|cause| !cause.states(clue)))
    }
}

impl<'a> Account<'a> {
    /// Controls do not count, unless the campaign has nothing else.
    pub fn of(campaign: &'a Campaign) -> Account<'a> {
        let has_others = campaign.scenarios.iter().any(|result| !result.summary.is_control());
        let counted = campaign.scenarios.iter().filter(|result| !(has_others && result.summary.is_control()));
        Account { campaign, counted: counted.collect() }
    }

    pub fn summaries(&self) -> impl Iterator<Item = &'a ScenarioSummary> + Clone {
        self.counted.iter().map(|result| &result.summary)
    }

    pub fn results(&self) -> &[&'a ScenarioResult] {
        &self.counted
    }

    /// Returns a row for each scenario, in the order of the campaign.
    pub fn rows(&self) -> impl Iterator<Item = Row<'a>> {
        (0..self.campaign.scenarios.len()).map(|index| self.row(index))
    }

    pub fn row(&self, index: usize) -> Row<'a> {
        let cover = &self.campaign.cover;
        let result = &self.campaign.scenarios[index];
        let plain = row(index, result, cover.proposed.get(&result.summary.name).map_or(&[], Vec::as_slice));
        let (title, topic) = cover.titles.get(&result.summary.name).map(|it| (it.0.as_str(), it.1)).unzip();
        Row { title, topic, ..plain }
    }

    /// The sentences about recovery, data loss, split-brain and consistency.
    pub fn results_in_words(&self) -> Vec<String> {
        let is_managed = self.summaries().any(|s| s.application.as_ref().is_some_and(|it| it.is_managed));
        let is_judged = self.rows().any(|row| row.loss.has_objective() || row.loss.is_default);
        let of_database = match is_managed {
            true => [None, self.loss().filter(|_| is_judged), None, self.consistency().filter(|_| is_judged)],
            false => [self.slowest_recovery(), self.loss(), self.split_brain(), self.consistency()],
        };
        [self.slowest_application()]
            .into_iter()
            .chain(of_database)
            .chain([
                self.worst_restore(),
                self.passes_beyond_rto(),
                self.time_left_out(),
                self.slowest_client(),
            ])
            .flatten()
            .collect()
    }

    /// Returns the user's RTO if the row's drill allows a longer outage.
    pub fn extended_rto_ms(&self, row: &Row<'_>) -> Option<f64> {
        let given = *self.campaign.cover.given_rto_ms.get(&row.summary.name)? as f64;
        (row.recovery.bound_ms? > given).then_some(given)
    }

    /// Names the drills whose outage exceeds the user's RTO, and meets only their extended limit.
    pub fn passes_beyond_rto(&self) -> Option<String> {
        let exceeded = |row: Row<'a>| {
            let given = self.extended_rto_ms(&row)?;
            (!row.recovery.is_missed && row.recovery.ms? > given).then_some((given, &row.summary.name))
        };
        let (given, names): (Vec<f64>, Vec<&String>) = self.rows().filter_map(exceeded).unzip();
        Some(format!(
            "Writes stopped for longer than the RTO of {} in {}. That is allowed there, because the RTO counts from the end of the faults.",
            exact_seconds(given.into_iter().reduce(f64::min)?),
            listed(&names)
        ))
    }

    /// Gives the longest outage of which some time did not count.
    fn time_left_out(&self) -> Option<String> {
        let all = Vec::from_iter(self.summaries().filter_map(|s| Some((s.shortened_outage()?, &s.name))));
        let (longest, name) = all.iter().max_by(|a, b| a.0.elapsed.ms.total_cmp(&b.0.elapsed.ms))?;
        let others = Vec::from_iter(all.iter().map(|(_, other)| *other).filter(|other| other != name));
        let mut text = format!("The outage in {name} lasted {}.", super::outage::left_out(longest)?);
        if !others.is_empty() {
            text += &format!(" Time was also left out in {}.", some_scenarios(&others));
        }
        Some(text)
    }

    fn slowest_client(&self) -> Option<String> {
        let all = self.summaries().filter_map(|s| Some((s.outage_of_one_client()?, &s.name)));
        let (longest, name) = all.max_by(|a, b| a.0.ms.total_cmp(&b.0.ms))?;
        Some(format!(
            "In {name}, one client could reach the deployment, but kept no write for {}.",
            outage_in_words(longest)
        ))
    }

    fn worst_restore(&self) -> Option<String> {
        let all = self.summaries().filter_map(|s| Some((s.restore.as_ref()?, &s.name)));
        let age = |it: &firedrill_checkers::measure::Restore| {
            it.age.filter(|age| !age.censored && !it.has_failed).map_or(f64::INFINITY, |age| age.ms)
        };
        let (worst, name) = all.max_by(|a, b| age(a.0).total_cmp(&age(b.0)))?;
        Some(format!("In the scenario {name}, {}.", super::restore::outcome(worst)))
    }

    fn slowest_application(&self) -> Option<String> {
        let all = self
            .summaries()
            .filter_map(|s| Some((s.application.as_ref()?, s.application.as_ref()?.delay?, &s.name)));
        let (worst, _, name) =
            all.max_by(|(_, a, _), (_, b, _)| a.censored.cmp(&b.censored).then(a.ms.total_cmp(&b.ms)))?;
        Some(format!(
            "The application lagged most in the scenario {name}: {}.",
            super::application::returns(worst)
        ))
    }

    /// The sentences below the verdict.
    pub fn findings(&self) -> Vec<String> {
        let stopped = "The test was stopped early, so these results are incomplete.";
        let partial = self.campaign.partial.then(|| stopped.to_owned());
        let limits = [
            self.without_objectives(),
            self.without_failover(),
            self.controls(),
            partial,
            self.other_databases(),
            self.limits_of_evidence(),
            self.limits_of_models(),
            self.caveat(),
        ];
        self.results_in_words().into_iter().chain(limits.into_iter().flatten()).collect()
    }

    /// The longest recovery, and the outage that clients saw if that was clearly shorter.
    fn slowest_recovery(&self) -> Option<String> {
        let failovers = self.counted.iter().filter(|result| result.summary.restore.is_none());
        let all = failovers.filter_map(|result| Some((longest_outage(result)?, *result)));
        let shown = |(span, result): &(_, &ScenarioResult)| shown_gap(result).unwrap_or(*span).ms;
        let (span, result) =
            all.max_by(|a, b| a.0.censored.cmp(&b.0.censored).then(shown(a).total_cmp(&shown(b))))?;
        let s = &result.summary;
        let time = outage_of(result);
        if span.censored {
            return Some(format!(
                "Writes had not recovered when a run of {} ended, so its outage lasts {time}.",
                s.name
            ));
        }
        let seen = answered_before(s, span.ms).filter(|_| s.stuck == 0).map(|seen| {
            let outage = match seen.max {
                0.0 => "no outage".to_owned(),
                ms => format!("an outage of at most {}", seconds(ms)),
            };
            let why = if s.rpo.runs_with_loss > 0 {
                ", but writes that were acknowledged were later lost"
            } else {
                ""
            };
            format!(" Clients saw {outage} there{why}.")
        });
        // The recovery time of such a drill can be a little longer than its gap, because it counts from the fault.
        let how = if shown_gap(result).is_some() {
            " There it counts as the gap between two writes that were kept."
        } else {
            ""
        };
        Some(format!(
            "The longest recovery took {time}, in the scenario {}.{how}{}",
            s.name,
            seen.unwrap_or_default()
        ))
    }

    fn loss(&self) -> Option<String> {
        let all = || self.summaries().filter(|s| s.runs > 0 && s.restore.is_none());
        all().next()?;
        if all().all(|s| runs_without_success(s) == s.runs) {
            return Some("No operation of the workload ever succeeded.".to_owned());
        }
        let named = |keep: &dyn Fn(&ScenarioSummary) -> bool| {
            Vec::from_iter(all().filter(|s| keep(s)).map(|s| &s.name))
        };
        let unknown = named(&|s| s.rpo.writes_max.is_none() || s.rpo.runs_unknown > 0);
        let size = |s: &ScenarioSummary| match s.rpo.runs_with_nothing_left {
            0 => (s.rpo.judged_ms_max().unwrap_or(0.0), s.rpo.writes_max),
            _ => (f64::INFINITY, s.rpo.writes_max),
        };
        let losses = all().filter(|s| s.rpo.runs_with_loss > 0);
        let largest = losses.max_by(|a, b| size(a).0.total_cmp(&size(b).0).then(size(a).1.cmp(&size(b).1)));
        let mut sentences = Vec::new();
        if let Some(s) = largest {
            sentences.push(format!(
                "The largest data loss was {}, in the scenario {}.",
                loss_in_words(s),
                s.name
            ));
            let total = named(&|other| other.rpo.runs_with_nothing_left > 0 && other.name != s.name);
            let also = if s.rpo.runs_with_nothing_left > 0 { " also" } else { "" };
            sentences.extend(
                (!total.is_empty()).then(|| {
                    format!("All of a primary's data was{also} lost in {}.", some_scenarios(&total))
                }),
            );
        } else if unknown.is_empty() {
            sentences.push("No acknowledged write was lost.".to_owned());
        } else if all().any(|s| s.rpo.writes_max.is_some()) {
            sentences.push("No lost write was found.".to_owned());
        }
        sentences.extend((!unknown.is_empty()).then(|| {
            format!("Data loss could not be measured in every run of {}.", some_scenarios(&unknown))
        }));
        Some(sentences.join(" "))
    }

    fn split_brain(&self) -> Option<String> {
        let ran = || self.summaries().filter(|s| s.runs > s.inert || s.split_brain.runs > 0);
        ran().next()?;
        let order = |s: &ScenarioSummary| {
            let harm = (s.split_brain.lost_writes_max > 0, !damage::is_unused(&s.split_brain));
            (harm, s.split_brain.ms_max)
        };
        let split = ran().filter(|s| s.split_brain.runs > 0 || s.lost_to_alternating_primaries().is_some());
        let Some(s) =
            split.max_by(|a, b| order(a).0.cmp(&order(b).0).then(order(a).1.total_cmp(&order(b).1)))
        else {
            return Some(match ran().all(|s| self.campaign.cover.without_roles.contains(&s.name)) {
                true => {
                    "Split-brain could not be observed, because no node says that it alone is the primary."
                        .to_owned()
                }
                false => "There were never two primaries that accepted writes (split-brain).".to_owned(),
            });
        };
        let time = seconds(s.split_brain.ms_max);
        let name = &s.name;
        if s.lost_to_alternating_primaries().is_some() {
            let loss = s.lost_to_split_brain();
            return Some(format!(
                "Two primaries acknowledged writes (split-brain) in the scenario {name}{loss}."
            ));
        }
        Some(match damage::runs_with_two_primaries(&s.split_brain) {
            _ if damage::is_unused(&s.split_brain) => {
                format!(
                    "A second primary was writable for {time} in the scenario {name}, but no client wrote to it."
                )
            }
            0 => format!("Two machines held one address (split-brain) for {time} in the scenario {name}."),
            _ => format!(
                "Two primaries accepted writes (split-brain) for {time} in the scenario {name}{}.",
                s.lost_to_split_brain()
            ),
        })
    }

    /// Describes enough scenarios to name each kind of anomaly that occurred, and counts the others.
    fn consistency(&self) -> Option<String> {
        let ran = || self.summaries().filter(|s| s.runs > 0);
        let mut affected = Vec::from_iter(ran().filter(|s| s.is_inconsistent()));
        if affected.is_empty() {
            ran().next()?;
            let unchecked = Vec::from_iter(ran().filter(|s| !s.is_linearizable()).map(|s| &s.name));
            return Some(match unchecked.is_empty() {
                true => "Every history was linearizable.".to_owned(),
                false => {
                    format!("Linearizability was not checked in every run of {}.", some_scenarios(&unchecked))
                }
            });
        }
        affected.compact_sort_by_key(|s| std::cmp::Reverse(s.reads.staleness_ms_max.map(|age| age as u64)));
        let mut named = std::collections::BTreeSet::new();
        let mut sentences = Vec::new();
        let mut others = Vec::new();
        for s in affected {
            let known = named.len();
            named.extend(s.anomalies.keys().map(Some).chain((s.linearizable.violated > 0).then_some(None)));
            match named.len() > known {
                true => {
                    sentences.push(format!("Consistency in the scenario {}: {}.", s.name, s.consistency()))
                }
                false => others.push(&s.name),
            }
        }
        sentences.extend(
            (!others.is_empty())
                .then(|| format!("Such anomalies also occurred in {}.", some_scenarios(&others))),
        );
        Some(sentences.join(" "))
    }

    /// Whether the scenarios are few enough, and close enough to the user, that each gets its own line.
    pub fn lists_each(&self) -> bool {
        let all = &self.campaign.scenarios;
        let are_real = all.iter().all(|it| it.summary.programs.is_some() || it.summary.runs == 0);
        all.len() <= if are_real || self.campaign.cover.are_drills { DRILLS_MAX } else { SCENARIOS_MAX }
    }

    /// Says which figures have no objective of the user's.
    pub fn without_objectives(&self) -> Option<String> {
        let mut recovery = false;
        let mut loss = false;
        for row in self.rows() {
            // Without a size, no RTO applies to a restore, whether or not one was given.
            let is_restore = self.campaign.scenarios[row.index].summary.restore.is_some();
            recovery = recovery || row.recovery.is_default && !is_restore;
            loss = loss || row.loss.is_default;
        }
        let (objectives, figures) = match (recovery, loss) {
            (true, true) => ("No RTO or RPO", "recovery time and data loss are"),
            (true, false) => ("No RTO", "recovery time is"),
            (false, true) => ("No RPO", "data loss is"),
            (false, false) => return None,
        };
        Some(format!(
            "{objectives} was given, so {figures} only measured, and a pass rests on Firedrill's default limits."
        ))
    }

    /// Says where no failover took place, since a reader takes every recovery for one.
    fn without_failover(&self) -> Option<String> {
        let observed = |s: &&ScenarioSummary| {
            s.runs > s.inert && s.restore.is_none() && !self.campaign.cover.without_roles.contains(&s.name)
        };
        let without: Vec<&ScenarioSummary> =
            self.summaries().filter(observed).filter(|s| s.failovers.max == Some(0)).collect();
        let any = self.campaign.scenarios.iter().any(|result| result.summary.failovers.max > Some(0));
        if !without.is_empty() && without.len() == self.counted.len() && !any {
            return Some(
                "No failover took place in any run, so these results do not show that one works.".to_owned(),
            );
        }
        let passed = without.iter().filter(|s| s.programs.is_some() && s.verdict == Verdict::Ok);
        let passed = Vec::from_iter(passed.map(|s| &s.name));
        (!passed.is_empty()).then(|| format!("No failover was needed to pass {}.", some_scenarios(&passed)))
    }

    fn controls(&self) -> Option<String> {
        let all: Vec<&ScenarioSummary> =
            self.campaign.scenarios.iter().map(|result| &result.summary).collect();
        let controls: Vec<&String> = all.iter().filter(|s| s.is_control()).map(|s| &s.name).collect();
        match self.counted.len() < all.len() {
            true => Some(format!(
                "These figures leave out {}, in which damage is intended.",
                some_scenarios(&controls)
            )),
            false => expected_damage(&all)
                .filter(|_| all.len() > 1)
                .map(|damage| format!("As expected, {damage}.")),
        }
    }

    /// Points a reader who stops at the verdict to the lists that limit it.
    fn caveat(&self) -> Option<String> {
        let cover = &self.campaign.cover;
        let is_unproven = self.campaign.scenarios.iter().any(|result| !result.summary.unproven.is_empty());
        let limits = [
            (!cover.left_out.is_empty()).then_some("parts of the deployment were not simulated"),
            is_unproven.then_some("some evidence is missing"),
        ];
        let limits: Vec<&str> = limits.into_iter().flatten().collect();
        let untested = (!limits.is_empty()).then(|| format!("{} (see “Not tested”)", listed(&limits)));
        let warnings = (!cover.warnings.is_empty())
            .then(|| format!("the configuration has {}", plural(cover.warnings.len() as u64, "warning")));
        let all: Vec<String> = untested.into_iter().chain(warnings).collect();
        (!all.is_empty()).then(|| format!("{}.", capitalised(&all.join(", and "))))
    }

    pub(crate) fn limits_of_evidence(&self) -> Option<String> {
        let all = std::collections::BTreeSet::from_iter(self.summaries().flat_map(|s| &s.limits_of_evidence));
        all.into_iter()
            .map(|limit| format!("{}.", capitalised(limit)))
            .reduce(|text, next| text + " " + &next)
    }

    /// Names the results of a model that real servers may not share.
    pub(crate) fn limits_of_models(&self) -> Option<String> {
        let names = &self.campaign.cover.unlike_linux;
        (!names.is_empty()).then(|| {
            format!(
                "Confirm {} with --real: under a one-way cut or heavy packet loss, Linux stalls connections, but the model does not.",
                some_scenarios(names)
            )
        })
    }

    pub(crate) fn other_databases(&self) -> Option<String> {
        let named = self.campaign.cover.warnings.iter().filter_map(|it| {
            it.strip_prefix(crate::analysis::cover::UNTESTED_DATABASE)?
                .trim_end_matches('.')
                .split(" (")
                .next()
        });
        let named = Vec::from_iter(named);
        (!named.is_empty()).then(|| format!("No drill tested {}.", named.join(", nor ")))
    }

    /// Returns a sentence for each accepted risk. Scenarios with the same risk and the same outcome share it.
    pub fn risks(&self) -> Vec<String> {
        let mut groups: Vec<(&ScenarioSummary, Vec<&String>)> = Vec::new();
        for (_, s) in self.indexed().filter(|(_, s)| s.acceptance.is_some()) {
            match groups.iter_mut().find(|(first, _)| first.acceptance_in_words() == s.acceptance_in_words())
            {
                Some((_, names)) => names.push(&s.name),
                None => groups.push((s, vec![&s.name])),
            }
        }
        let sentence = |(first, names): &(&ScenarioSummary, Vec<&String>)| {
            Some(format!("{}: {}", listed(names), first.acceptance_shared_by(names.len())?))
        };
        groups.iter().filter_map(sentence).collect()
    }

    /// Names the failures that no run of the deployment has met with an effect.
    pub fn untested_failures(&self) -> Option<String> {
        let faults = self.campaign.cover.faults.as_ref()?;
        let is_untrue = |note: &String| SummaryNote::parse(note) == SummaryNote::MissingEvidence;
        let effective = self.summaries().filter(|s| s.runs > s.inert && !s.unproven.iter().any(is_untrue));
        let tested: Vec<&String> = effective.filter_map(|s| faults.get(&s.name)).flatten().collect();
        let is_tested = |kinds: &[&str]| tested.iter().any(|kind| kinds.contains(&kind.as_str()));
        let missing: Vec<&str> =
            FAILURES.iter().filter(|(_, kinds)| !is_tested(kinds)).map(|(words, _)| *words).collect();
        (!missing.is_empty()).then(|| format!("No run has tested these failures: {}.", listed(&missing)))
    }

    /// Returns the causes of the scenarios that did not pass, with the most harmful ones first.
    pub fn causes(&self) -> Vec<Explanation<'a>> {
        let mut failed: Vec<_> = self.indexed().filter(|(_, s)| s.verdict != Verdict::Ok).collect();
        failed.sort_by_cached_key(|(index, s)| (s.is_accepted(), std::cmp::Reverse(self.row(*index).harm())));
        // The simplest failure explains a cause best: a cut, and not a cut while clocks drift.
        let identities =
            Vec::from_iter(failed.iter().map(|(_, s)| (&s.name, s.identity_of_cause(self.campaign))));
        failed.sort_by_cached_key(|(_, s)| {
            let own = s.identity_of_cause(self.campaign);
            let first =
                identities.iter().position(|(name, it)| own.is_some() && *it == own || **name == s.name);
            (
                first,
                s.is_accepted(),
                self.campaign.cover.faults.as_ref().and_then(|it| it.get(&s.name)).map(Vec::len),
            )
        });
        let why = |s: &ScenarioSummary| match s.why() {
            none if none.is_empty() && s.runs > 0 => {
                vec![format!("Firedrill has not found why the verdict is “{}”.", s.verdict.phrase())]
            }
            sentences => sentences,
        };
        grouped(failed.into_iter().map(|(index, s)| (index, s, why(s), s.identity_of_cause(self.campaign))))
    }

    /// Returns the trouble that no cause states, also that of the scenarios which passed.
    pub fn trouble(&self) -> Vec<Explanation<'a>> {
        let own = self.indexed().filter(|(_, s)| !s.is_control());
        grouped(own.flat_map(|(index, s)| {
            s.further_trouble().map(move |clue| (index, s, vec![clue.sentence()], None))
        }))
    }

    fn indexed(&self) -> impl Iterator<Item = (usize, &'a ScenarioSummary)> {
        self.campaign.scenarios.iter().map(|result| &result.summary).enumerate()
    }
}

/// Joins the explanations with one identity. Those without any are joined if they differ only in their numbers, which are times and the
/// numbers of members.
fn grouped<'a>(
    all: impl Iterator<Item = (usize, &'a ScenarioSummary, Vec<String>, Option<String>)>,
) -> Vec<Explanation<'a>> {
    let mut groups: Vec<(String, Explanation)> = Vec::new();
    for (index, summary, sentences, identity) in all.filter(|(_, _, sentences, _)| !sentences.is_empty()) {
        let identity =
            identity.unwrap_or_else(|| sentences.concat().replace(|c: char| c.is_ascii_digit(), ""));
        match groups.iter_mut().find(|(other, _)| *other == identity) {
            Some((_, group)) if group.index != index && !group.others.contains(&&*summary.name) => {
                group.others.push(&summary.name)
            }
            Some(_) => {}
            None => groups.push((identity, Explanation { index, summary, others: Vec::new(), sentences })),
        }
    }
    groups.into_iter().map(|(_, group)| group).collect()
}

impl Explanation<'_> {
    /// Returns the sentences, and names the other scenarios to which they apply.
    pub fn text(&self) -> String {
        const NAMED_MAX: usize = 8;
        let names =
            if self.others.len() > NAMED_MAX { some_scenarios(&self.others) } else { listed(&self.others) };
        let others = (!self.others.is_empty()).then(|| format!("The same happened in {names}."));
        self.sentences.iter().cloned().chain(others).collect::<Vec<_>>().join(" ")
    }
}
