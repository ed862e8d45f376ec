//! Measures the outages that clients noticed, whether or not their writes survived and whether or not a fault
//! was active.
//!
//! - `no_answer` runs from the first write probe that was not acknowledged in time to the next one that was.
//!   If all clients of the workload waited for longer than that, their wait counts instead (see
//!   `all_waited`).
//! - `lost_later` is the time during which writes were acknowledged that are missing at the end. It comes
//!   from `rpo`, so it includes clients that were cut off.
//! - `longest_call` is the longest time that one call of the workload took to succeed or fail.
//! - `longest_wait` is the longest time for which a client of the workload kept sending reads, or writes, to
//!   one shard without an answer. The pause before the attempt that succeeded does not count.
//! - `unserved` is the total time in which probes got no answer, averaged over the shards. It shows the
//!   benefit of other shards staying available.
//! - `unprovoked` is the longest `no_answer` that began while no fault was active or still unfolding.
//!
//! Time in which a client was cut off does not count. Neither does the time before the very first answer,
//! because a system needs a while to start.

use super::all_waited::{self, Wait};
use super::interruptions::{self, Interruption};
use super::rto::{Probe, Probes};
use super::windows;
use crate::measure::{AllWaited, Clients, Rpo, Span};
use crate::meter::index::Run;
use crate::meter::{consequences, ms};
use crate::record::{Action, Fact, Failure, NodeClass, NodeIndex, Operation, Outcome, Purpose, SimTime};
use std::collections::BTreeMap;

/// Measures the figures that this module's documentation lists. `no_answer` and `unprovoked` are 0 without an outage,
/// and `None` if no write probe was sent from outside a partition.
pub(crate) fn measure(run: &Run, probes: &Probes, rpo: &Rpo) -> Clients {
    let mut clients = Clients {
        lost_later_ms: rpo.writes.map(|_| rpo.span_ms.unwrap_or(0.0)),
        longest_wait: longest_wait(run),
        longest_call: longest_call(run),
        unserved_ms: unserved(probes),
        ..Clients::default()
    };
    for (shard, probes) in probes.writes.iter().enumerate() {
        let asked: Vec<Probe> = probes.iter().filter(|probe| !probe.cut_side).copied().collect();
        if asked.is_empty() {
            continue;
        }
        let nothing = Span { ms: 0.0, censored: false };
        clients.no_answer.get_or_insert(nothing);
        clients.unprovoked.get_or_insert(nothing);
        no_answer_periods(run, shard, &asked).iter().for_each(|period| keep_longest(&mut clients, period));
    }
    for wait in all_waited::find(run) {
        let period = NoAnswerPeriod::of(run, &wait);
        let span = period.span();
        if clients.all_waited.is_none_or(|longest| span.ms > longest.span.ms) {
            clients.all_waited = Some(AllWaited { span, clients: wait.clients, cut_off: wait.cut_off });
        }
        if clients.no_answer.is_some() {
            keep_longest(&mut clients, &period);
        }
    }
    clients
}

/// Returns the mean time without answers over the shards. Each unanswered probe counts for the time until the
/// next probe.
fn unserved(probes: &Probes) -> Option<f64> {
    if probes.writes.len() < 2 {
        return None;
    }
    let asked = probes.writes.iter().chain(&probes.reads).filter(|asked| !asked.is_empty());
    let time = |asked: &Vec<Probe>| {
        let unanswered = asked.windows(2).filter(|pair| !pair[0].acked && !pair[0].cut_side);
        unanswered.map(|pair| pair[1].invoked.0.saturating_sub(pair[0].invoked.0)).sum::<u64>()
    };
    let (total, count) = asked.map(time).fold((0, 0), |(total, count), time| (total + time, count + 1));
    (count > 0).then(|| ms(total) / f64::from(count))
}

/// The shortest outage for which the clients' error is reported. Shorter outages show only the errors that
/// every failover causes.
const WORTH_A_REASON_MS: f64 = 5_000.0;

/// Returns the error that clients reported during the longest time without an acknowledged probe. This is the
/// first report after the longest-lasting kind of failure began, or else the first report of the outage.
pub(crate) fn reported(run: &Run, probes: &Probes, clients: &Clients) -> Option<String> {
    clients.no_answer.filter(|span| span.ms >= WORTH_A_REASON_MS)?;
    let asked =
        |shard: &Vec<Probe>| shard.iter().filter(|probe| !probe.cut_side).copied().collect::<Vec<_>>();
    let all = probes.writes.iter().map(asked).enumerate().filter(|(_, asked)| !asked.is_empty());
    let all = all.flat_map(|(shard, asked)| no_answer_periods(run, shard, &asked));
    let longest = all.max_by(|a, b| a.span().ms.total_cmp(&b.span().ms))?;
    // Ignore errors from shortly before the end of the outage, because every failover causes those.
    let lasting = (WORTH_A_REASON_MS * 1_000.0) as u64;
    let until = SimTime(longest.until.0.saturating_sub(lasting));
    first_client_note(run, lasting_failure(run, &longest), until)
        .or_else(|| first_client_note(run, longest.from, until))
}

/// Returns the first note of a client in the interval. Notes of probes are preferred, because the outage is
/// measured by probes. A client of the workload may have hit an error that was over before any probe saw it.
fn first_client_note(run: &Run, from: SimTime, until: SimTime) -> Option<String> {
    let said = run.records.observations.iter().filter_map(|seen| match &seen.fact {
        Fact::Note(text) if (from..=until).contains(&seen.instant.at) => {
            let class = run.records.topology.nodes[seen.node.0 as usize].class;
            class.is_client().then_some((class, text))
        }
        _ => None,
    });
    said.min_by_key(|(class, _)| *class != NodeClass::Probe).map(|(_, text)| text.clone())
}

/// Returns the start of the longest series of write probes that failed with the same error.
fn lasting_failure(run: &Run, period: &NoAnswerPeriod) -> SimTime {
    let is_probe = |op: &&Operation| {
        op.purpose == Purpose::Probe && op.is_write() && (period.from..=period.until).contains(&op.invoked.at)
    };
    let failed = run.records.history.operations.iter().filter(is_probe).filter_map(|op| match op.outcome {
        Outcome::Fail(failure) | Outcome::Info(failure) => Some((op.invoked.at, failure)),
        Outcome::Ok(_) => None,
    });
    let failed: Vec<_> = failed.collect();
    let longest = failed.chunk_by(|a, b| a.1 == b.1).rev().max_by_key(|row| row.len());
    longest.map_or(period.from, |row| row[0].0)
}

fn keep_longest(clients: &mut Clients, period: &NoAnswerPeriod) {
    clients.no_answer = longer(clients.no_answer, period.span());
    if !period.provoked {
        if clients.unprovoked.is_none_or(|longest| period.span().ms > longest.ms) {
            clients.unprovoked_from_ms = Some(period.from.as_ms());
        }
        clients.unprovoked = longer(clients.unprovoked, period.span());
    }
}

/// A time in which no write probe of a shard was acknowledged, or every client of the workload waited.
struct NoAnswerPeriod {
    from: SimTime,
    until: SimTime,
    /// Whether the period had not ended when the probes stopped.
    open: bool,
    /// Whether a fault was active when the period began.
    provoked: bool,
}

impl NoAnswerPeriod {
    fn of(run: &Run, wait: &Wait) -> NoAnswerPeriod {
        // A fault also counts as the cause if it began within one probe deadline after the wait did.
        let latest = SimTime(wait.from.0.saturating_add(run.options.deadline.0));
        let fault = run.fault_before(latest).and_then(|fault| consequences::unfolding(run, fault, wait.from));
        let provoked = fault.is_some();
        NoAnswerPeriod { from: wait.from, until: wait.until, open: wait.open, provoked }
    }

    fn span(&self) -> Span {
        Span { ms: ms(self.until.0.saturating_sub(self.from.0)), censored: self.open }
    }
}

fn longer(known: Option<Span>, new: Span) -> Option<Span> {
    Some(known.map_or(new, |known| known.longer(new)))
}

/// Returns the periods in which none of a shard's probes was acknowledged in time, from the first acknowledged probe
/// on. A period is provoked if a fault explains it or began while its first probe was in flight.
fn no_answer_periods(run: &Run, shard: usize, asked: &[Probe]) -> Vec<NoAnswerPeriod> {
    // If no probe ever succeeded, the outage covers the whole run.
    let start = asked.iter().position(|probe| probe.acked).unwrap_or(0);
    // Attribute the outage to a fault by acknowledgements alone, because a write that is lost later was still
    // answered.
    let answer = |probe: &Probe| Probe { good: probe.acked, ..*probe };
    let answers: Vec<Probe> = asked[start..].iter().map(answer).collect();
    let period = |found: Interruption| NoAnswerPeriod {
        from: found.from,
        until: found.until,
        open: found.ended_by.is_none(),
        provoked: windows::attribute(run, shard, &answers, found.first).is_some()
            || hit_in_flight(run, &answers[found.first]),
    };
    let found = interruptions::find(&answers, 0, run.options).into_iter();
    // The wait for the very first answer includes the login.
    found.filter(|found| !(found.is_wait && found.first == 0)).map(period).collect()
}

/// Whether a fault began while the probe waited for its answer.
fn hit_in_flight(run: &Run, probe: &Probe) -> bool {
    run.fault_times().any(|began| (probe.invoked..=probe.completed).contains(&began))
}

/// The longest call of the workload, from its invocation to its result. Calls of a client that was cut off meanwhile do not count.
fn longest_call(run: &Run) -> Option<Span> {
    let calls = run.records.history.operations.iter().filter(|call| call.purpose == Purpose::Workload);
    let lengths = calls.filter_map(|call| {
        let ended = call.completed.map_or(run.records.end, |completed| completed.at);
        let span =
            Span { ms: ms(ended.0.saturating_sub(call.invoked.at.0)), censored: call.completed.is_none() };
        (cut_until(run, call.client, ended) <= call.invoked.at).then_some(span)
    });
    lengths.fold(None, longer)
}

/// The scope in which an answer ends a wait: the client, the shard, and whether the operation is a write.
type WaitScope = (NodeIndex, usize, bool);

/// A series of consecutive unanswered attempts for the same [`WaitScope`].
#[derive(Clone, Copy)]
struct Waiting {
    since: SimTime,
    /// When the last attempt was given up.
    until: SimTime,
}

impl Waiting {
    fn waited(&self) -> u64 {
        self.until.0.saturating_sub(self.since.0)
    }
}

/// Returns the longest time for which a client of the workload got no answer in one [`WaitScope`], over consecutive
/// attempts. Time before the first answer of the run, or before the end of the client's partition, does not count. A
/// wait that was never answered is a lower bound, and a run without a workload gives `None`.
fn longest_wait(run: &Run) -> Option<Span> {
    let operations = || run.records.history.operations.iter().filter(|op| op.purpose == Purpose::Workload);
    let first = operations().filter(|op| op.outcome.is_ok()).filter_map(|op| op.completed).min();
    let start = first.map_or(SimTime(0), |answered| answered.at);
    let mut waiting: BTreeMap<WaitScope, Waiting> = BTreeMap::new();
    let mut longest = operations().next().map(|_| 0);
    for operation in operations() {
        let scope = || (operation.client, run.shard_of(operation), operation.is_write());
        let ended = operation.completed.map_or(run.records.end, |completed| completed.at);
        let served_from = start.max(cut_until(run, operation.client, ended));
        let asked = operation.invoked.at.max(served_from);
        let before = if waiting.is_empty() { None } else { waiting.remove(&scope()) };
        let before = before.filter(|before| before.since >= served_from);
        if ended <= asked {
            continue;
        }
        // Real clients report the mismatch of a compare-and-set as a rejection.
        let is_mismatch = matches!(
            (operation.action, &operation.outcome),
            (Action::Cas { .. }, Outcome::Fail(Failure::Rejected))
        );
        let answered = operation.outcome.is_ok() || is_mismatch;
        let waited = match before {
            // The pause before the successful attempt does not count as waiting.
            Some(before) if answered => before.waited() + ended.0 - asked.0,
            Some(before) => ended.0.saturating_sub(before.since.0),
            None => ended.0 - asked.0,
        };
        if !answered {
            let since = before.map_or(asked, |before| before.since);
            waiting.insert(scope(), Waiting { since, until: ended });
        }
        longest = longest.max(Some(waited));
    }
    let longest = longest.map(|waited| Span { ms: ms(waited), censored: false });
    let unanswered = waiting.values().map(|left| Span { ms: ms(left.waited()), censored: true });
    unanswered.fold(longest, longer)
}

/// Returns the end of the client's last cut that began before `at`.
fn cut_until(run: &Run, client: NodeIndex, at: SimTime) -> SimTime {
    let cuts = run.records.cut_clients.iter().filter(|cut| cut.client == client && cut.from < at);
    cuts.map(|cut| cut.until).max().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meter::tests::builder::*;
    use crate::record::Returned;

    fn exactly(ms: f64) -> Option<Span> {
        Some(Span { ms, censored: false })
    }

    #[test]
    fn what_a_client_said_in_a_long_silence_is_its_reason() {
        let reported = |said_at: u64, until: u64| {
            let mut builder = RunBuilder::new(60_000);
            builder.good_probes(0, 10_000, 100, A);
            builder.bad_probes(10_000, until, 100);
            builder.good_probes(until, 50_000, 100, A);
            let probe = builder.node("asks", NodeClass::Probe, None);
            builder.observe(said_at, probe, Fact::Note("no name".to_owned()));
            builder.measure().clients_reported
        };
        assert_eq!(reported(10_050, 20_000).as_deref(), Some("no name"));
        assert_eq!((reported(30_000, 20_000), reported(10_050, 11_000)), (None, None));
    }

    #[test]
    fn the_reason_is_what_a_client_said_of_the_failure_that_lasted() {
        let reported = |changes_at: u64| {
            let mut builder = RunBuilder::new(90_000);
            builder.good_probes(0, 10_000, 100, A);
            builder.bad_probes(10_000, changes_at, 100);
            for ms in (changes_at..70_000).step_by(100) {
                builder.probe(ms, None, A).outcome = Outcome::Fail(crate::record::Failure::NotPrimary);
            }
            builder.good_probes(70_000, 80_000, 100, A);
            let client = builder.node("works", NodeClass::Client, None);
            builder.observe(10_500, client, Fact::Note("over at once".to_owned()));
            let probe = builder.node("asks", NodeClass::Probe, None);
            for (at, text) in
                [(11_000, "no replica"), (12_000, "by the way"), (changes_at + 500, "old table")]
            {
                builder.observe(at, probe, Fact::Note(text.to_owned()));
            }
            builder.measure().clients_reported
        };
        assert_eq!(reported(20_000).as_deref(), Some("old table"));
        assert_eq!(reported(60_000).as_deref(), Some("no replica"));
    }

    /// Records a workload operation that is sent at `asked`. At `ended` it succeeds if `answered` is set, and
    /// times out otherwise.
    fn operation(builder: &mut RunBuilder, asked: u64, ended: u64, answered: bool) {
        let completed = Some(builder.instant(ended));
        let operation = builder.append(Purpose::Workload, "load", asked);
        operation.completed = completed;
        operation.outcome =
            if answered { Outcome::Ok(Returned::Done) } else { Outcome::Info(Failure::Timeout) };
    }

    #[test]
    fn time_without_an_answer_and_time_of_answers_that_were_lost_are_told_apart() {
        let mut builder = RunBuilder::new(60_000);
        builder.good_probes(0, 10_000, 100, A);
        builder.kill(10_000, C);
        builder.bad_probes(10_000, 15_000, 100);
        let from = builder.values_of(0, &[]).len() as u64;
        builder.good_probes(15_000, 26_000, 100, A);
        let lost: Vec<u64> = builder.values_of(0, &[]).split_off(from as usize);
        builder.good_probes(26_000, 50_000, 100, B);
        builder.survives_all_but(&[B], &lost);
        let m = builder.measure();
        assert_eq!(m.rto.first, exactly(16_001.0), "until a write that survives");
        assert_eq!(m.clients.no_answer, exactly(5_001.0));
        assert_eq!(m.clients.lost_later_ms, Some(10_900.0));
        assert_eq!(m.clients.unprovoked, exactly(0.0));
    }

    #[test]
    fn clients_that_nobody_serves_are_seen_without_a_fault() {
        let mut builder = RunBuilder::new(60_000);
        builder.good_probes(0, 18_000, 100, A);
        builder.bad_probes(18_000, 50_000, 100);
        builder.survives_all_but(&[A, B, C], &[]);
        let m = builder.measure();
        let unserved = Some(Span { ms: 32_400.0, censored: true });
        assert_eq!((m.clients.no_answer, m.clients.unprovoked), (unserved, unserved));
        assert_eq!(m.clients.unprovoked_from_ms, Some(18_000.0));
        assert!(m.rto.outage && m.stuck);
    }

    #[test]
    fn an_outage_that_began_before_the_fault_is_not_the_faults() {
        let mut builder = RunBuilder::new(60_000);
        builder.good_probes(0, 18_000, 100, A);
        builder.bad_probes(18_000, 50_000, 100);
        builder.kill(40_000, C);
        builder.survives_all_but(&[A, B], &[]);
        assert_eq!(builder.measure().clients.unprovoked_from_ms, Some(18_000.0));

        let mut builder = RunBuilder::new(60_000);
        builder.good_probes(0, 18_000, 100, A);
        builder.bad_probes(18_000, 25_000, 100);
        builder.good_probes(25_000, 50_000, 100, B);
        builder.kill(18_050, A);
        builder.survives_all_but(&[B, C], &[]);
        let m = builder.measure();
        assert_eq!(m.clients.unprovoked, exactly(0.0), "the first probe was under way when the fault struck");
        assert_eq!(m.clients.no_answer, exactly(7_001.0));
    }

    #[test]
    fn service_that_ends_long_after_the_last_fault_healed_is_no_progress() {
        let mut builder = RunBuilder::new(200_000);
        builder.good_probes(0, 120_000, 100, A);
        builder.kill(10_000, C);
        let healed = Some(builder.instant(20_000));
        builder.records.journal.faults[0].healed = healed;
        builder.bad_probes(120_000, 190_000, 100);
        builder.survives_all_but(&[A, B], &[]);
        let m = builder.measure();
        assert_eq!((m.rto.first, m.clients.unprovoked_from_ms), (exactly(0.0), Some(120_000.0)));
        assert!(m.stuck);
    }

    #[test]
    fn a_client_waits_from_its_first_attempt_to_its_answer() {
        let mut builder = RunBuilder::new(60_000);
        operation(&mut builder, 0, 5, true);
        // Two attempts fail. The client then pauses for 3 s, and its third attempt succeeds.
        operation(&mut builder, 1_000, 2_000, false);
        operation(&mut builder, 2_500, 3_500, false);
        operation(&mut builder, 6_500, 6_600, true);
        assert_eq!(builder.measure().clients.longest_wait, exactly(2_600.0));
    }

    #[test]
    fn a_client_that_hangs_until_the_end_waited_at_least_that_long() {
        let mut builder = RunBuilder::new(60_000);
        operation(&mut builder, 0, 5, true);
        builder.append(Purpose::Workload, "load", 10_000);
        let wait = builder.measure().clients.longest_wait;
        assert_eq!(wait, Some(Span { ms: 50_000.0, censored: true }));
    }

    #[test]
    fn time_in_which_a_client_was_cut_off_is_no_waiting() {
        let mut builder = RunBuilder::new(60_000);
        operation(&mut builder, 0, 5, true);
        operation(&mut builder, 10_000, 41_000, true);
        builder.cut_client(CLIENT, 9_000, 40_000);
        assert_eq!(builder.measure().clients.longest_wait, exactly(1_000.0));
    }

    #[test]
    fn a_single_call_is_measured_apart_from_the_wait_over_several_calls() {
        let mut builder = RunBuilder::new(60_000);
        operation(&mut builder, 0, 5, true);
        operation(&mut builder, 1_000, 5_000, false);
        operation(&mut builder, 5_000, 9_000, false);
        operation(&mut builder, 9_000, 9_100, true);
        operation(&mut builder, 20_000, 41_000, true);
        builder.cut_client(CLIENT, 21_000, 40_000);
        let clients = builder.measure().clients;
        assert_eq!((clients.longest_call, clients.longest_wait), (exactly(4_000.0), exactly(8_100.0)));
    }
}
