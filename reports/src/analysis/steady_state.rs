//! Puts the comparison of the other containers with their steady state into words.

use crate::result::ScenarioSummary;
use crate::text::{bytes, count, plural};
use firedrill_checkers::measure::steady_state::{
    Change, ComparedContainer, NotCompared, Peer, Signal, SteadyState,
};
use firedrill_checkers::text::{duration, listed};

fn peer(peer: &Peer) -> &str {
    match peer {
        Peer::Primary => "the primary",
        Peer::Replica => "the replicas",
        Peer::Arbiter => "the arbiters",
        Peer::Container(name) => name,
        _ => "the database",
    }
}

/// Returns what a container did, as in `got 30 messages “message prices” from the database`.
fn deed(change: &Change, figure: u64) -> String {
    let example = match change.example.as_str() {
        "" => String::new(),
        text => format!(" \u{201c}{text}\u{201d}"),
    };
    let amount = |noun: &str| {
        if change.counts_bytes { format!("{} of {noun}s", bytes(figure)) } else { plural(figure, noun) }
    };
    match &change.signal {
        Signal::Sent(to) => format!("sent {}{example} to {}", amount("message"), peer(to)),
        Signal::Received(from) => format!("got {}{example} from {}", amount("message"), peer(from)),
        Signal::Exit if example.is_empty() => format!("had {} of processes", amount("exit")),
        Signal::Exit => format!("had {} of {}", amount("exit"), change.example),
        Signal::File if example.is_empty() => format!("made {} to files", amount("write")),
        Signal::File => format!("made {} to {}", amount("write"), change.example),
        _ if example.is_empty() => format!("logged {}", amount("line")),
        _ => format!("logged {} like{example}", amount("line")),
    }
}

/// Returns the evidence for a change, as a sentence without its subject and its full stop.
fn evidence(change: &Change, watched_ms: f64) -> String {
    let period = if watched_ms == 60_000.0 { "minute".to_owned() } else { duration(watched_ms) };
    if change.before == 0 {
        return format!("{} in the last {period}, and none before the fault", deed(change, change.after));
    }
    let now = match change.after {
        0 => "none at the end".to_owned(),
        after if change.counts_bytes => format!("{} in the last {period}", bytes(after)),
        after => format!("{} in the last {period}", count(after)),
    };
    format!("{} in the {period} before the fault, and {now}", deed(change, change.before))
}

/// Returns the warning about a container that has changed, without its full stop. It states two changes: if possible, one
/// thing that the container no longer does, and one that it does instead.
pub(crate) fn warning(container: &ComparedContainer, watched_ms: f64) -> String {
    let (mut stated, rises): (Vec<_>, Vec<_>) = container.open_changes().partition(|it| it.after < it.before);
    stated.truncate(if rises.is_empty() { 2 } else { 1 });
    stated.extend(rises.into_iter().take(2 - stated.len()));
    let sentences = stated.into_iter().map(|change| format!(". It {}", evidence(change, watched_ms)));
    let verb = if container.open_changes().any(|change| change.ends_work && change.after == 0) {
        "has stopped working"
    } else if container.has_stopped_work() {
        "has stopped some of its work"
    } else {
        "still behaves differently at the end"
    };
    format!("{} {verb}{}", container.name, String::from_iter(sentences))
}

/// The comparisons of all drills of a campaign.
pub(crate) struct Comparisons<'a>(Vec<(&'a ScenarioSummary, &'a SteadyState)>);

/// A container with its result in each drill that has compared it.
struct Results<'a> {
    name: &'a str,
    drills: Vec<(&'a ScenarioSummary, &'a ComparedContainer, f64)>,
}

impl Results<'_> {
    fn is_idle(&self) -> bool {
        self.drills.iter().all(|(_, own, _)| own.signals.is_empty() && own.changes.is_empty())
    }

    fn compared_in_words(&self) -> String {
        let mut peers = Vec::new();
        let mut others = Vec::new();
        for signal in self.drills.iter().flat_map(|(_, own, _)| &own.signals) {
            let (list, words) = match signal {
                Signal::Sent(other) | Signal::Received(other) => (&mut peers, peer(other)),
                Signal::Exit => (&mut others, "process exits"),
                Signal::File => (&mut others, "written files"),
                _ => (&mut others, "log lines"),
            };
            if !list.contains(&words) {
                list.push(words);
            }
        }
        let traffic = (!peers.is_empty()).then(|| format!("traffic with {}", listed(&peers)));
        Vec::from_iter(traffic.as_deref().into_iter().chain(others)).join("; ")
    }

    fn outcome_in_words(&self) -> String {
        let changed = self.drills.iter().filter(|(_, own, _)| own.has_changed());
        let changed = Vec::from_iter(changed.map(|(summary, ..)| &summary.name));
        let mut changes =
            self.drills.iter().flat_map(|(_, own, ms)| own.changes.iter().map(move |it| (it, *ms)));
        if !changed.is_empty() {
            format!("has changed in {}", listed(&changed))
        } else if let Some((change, watched_ms)) = changes.next() {
            let reason = change.accepted.as_deref().unwrap_or_default().trim_end_matches('.');
            format!("has an accepted change ({reason}). It {}", evidence(change, watched_ms))
        } else if self.is_idle() {
            "was idle, so the comparison cannot show whether it still works".to_owned()
        } else {
            "is unchanged".to_owned()
        }
    }
}

impl<'a> Comparisons<'a> {
    pub fn of(summaries: impl Iterator<Item = &'a ScenarioSummary>) -> Comparisons<'a> {
        Comparisons(summaries.filter_map(|summary| Some((summary, summary.steady_state.as_ref()?))).collect())
    }

    fn containers(&self) -> Vec<Results<'a>> {
        let mut all: Vec<Results<'a>> = Vec::new();
        for (summary, state) in &self.0 {
            for own in &state.containers {
                let result = (*summary, own, state.watched_ms);
                match all.iter_mut().find(|it| it.name == own.name) {
                    Some(known) => known.drills.push(result),
                    None => all.push(Results { name: &own.name, drills: vec![result] }),
                }
            }
        }
        all
    }

    /// Returns the sentence for the verdict, if any container has changed.
    pub fn headline(&self) -> Option<String> {
        let containers = self.containers();
        let changed = containers.iter().filter(|it| it.drills.iter().any(|(_, own, _)| own.has_changed()));
        let names = Vec::from_iter(changed.map(|it| it.name));
        (!names.is_empty()).then(|| format!("After a fault, {} did not behave as before.", listed(&names)))
    }

    /// Returns one warning for each container that has changed. A drill that fails for that change states it as its cause instead.
    pub fn warnings(&self) -> Vec<String> {
        let is_cause = |summary: &ScenarioSummary, own: &ComparedContainer| {
            own.has_stopped_work() && summary.is_damaged()
                || summary.expectations.iter().any(|it| it.expect.metric().starts_with("steady_state."))
        };
        let of_container = |results: &Results<'_>| {
            let changed = results
                .drills
                .iter()
                .filter(|(summary, own, _)| own.has_changed() && !is_cause(summary, own));
            let drills = Vec::from_iter(changed.clone().map(|(summary, ..)| &summary.name));
            let (_, first, watched_ms) = changed.clone().next()?;
            Some(format!("{}: {}.", listed(&drills), warning(first, *watched_ms)))
        };
        self.containers().iter().filter_map(of_container).collect()
    }

    /// Returns a sentence for each reason why something was not compared.
    pub fn limits(&self) -> Vec<String> {
        let containers = self.containers();
        let idle = Vec::from_iter(containers.iter().filter(|it| it.is_idle()).map(|it| it.name));
        let mut limits = Vec::new();
        if !idle.is_empty() {
            limits.push(format!(
                "Nothing recurred in {} before the fault, so a lasting failure there would not show. \
                 `firedrill manual verdicts` explains a longer watch.",
                listed(&idle)
            ));
        }
        let skipped = self.0.iter().filter_map(|(summary, state)| Some((&summary.name, state.not_compared?)));
        for (drill, why) in skipped {
            let why = match why {
                NotCompared::EarlyFault => "its first fault began before the watch had ended",
                NotCompared::NotHealthy => "the deployment did not stay healthy for the whole watch",
                NotCompared::NotConfirmed => {
                    "the run without faults, which must confirm a change, has failed"
                }
                _ => "this backend cannot see into them",
            };
            limits.push(format!("A run of {drill} did not compare the other containers, because {why}."));
        }
        limits
    }

    /// Returns a sentence for each container, with what was compared and the result.
    pub fn listing(&self) -> Vec<String> {
        let sentence = |results: &Results<'_>| match results.compared_in_words() {
            compared if compared.is_empty() => format!("{} {}.", results.name, results.outcome_in_words()),
            compared => format!("{} {}. Compared: {compared}.", results.name, results.outcome_in_words()),
        };
        let containers = self.containers();
        let mut all = Vec::from_iter(containers.iter().map(sentence));
        if let Some((_, _, watched_ms)) = containers.first().map(|it| it.drills[0]) {
            let drills = Vec::from_iter(containers[0].drills.iter().map(|(summary, ..)| &summary.name));
            all.push(format!(
                "The watch lasted {} before the fault and after the recovery, in {}.",
                duration(watched_ms),
                listed(&drills)
            ));
        }
        all
    }
}
