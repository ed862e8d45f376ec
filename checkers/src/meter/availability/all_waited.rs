//! Finds the periods in which every client of the workload waited for an answer for longer than the deadline
//! of a probe. Probes may see the service return during such a period, while clients that hang on a dead
//! connection do not.
//!
//! A period lies between two consecutive answers to the workload. It begins when the last client has sent its
//! request. It ends with the next answer, or when the first client gives up. A client may pause between two
//! attempts for up to the deadline of a probe. Clients that were cut off during the period do not count, and
//! neither do the answers that they got while cut off.

use crate::meter::index::Run;
use crate::record::{NodeIndex, Operation, Purpose, SimTime};
use firedrill_contract::flat::FlatMap;
use std::collections::BTreeSet;

/// A period in which all clients waited.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Wait {
    pub from: SimTime,
    pub until: SimTime,
    /// Whether the period had not ended when the run did.
    pub open: bool,
    /// The number of waiting clients, which is all that were not cut off.
    pub clients: u32,
    /// The number of clients that were cut off.
    pub cut_off: u32,
}

/// Returns all such periods in order of time.
pub(crate) fn find(run: &Run) -> Vec<Wait> {
    let workload = || run.records.history.operations.iter().filter(|op| op.purpose == Purpose::Workload);
    let long: Vec<Attempt> = workload().map(|op| Attempt::of(run, op)).filter(|a| a.is_long(run)).collect();
    if long.is_empty() {
        return Vec::new();
    }
    let mut clients = BTreeSet::new();
    clients.extend(workload().map(|op| op.client));
    let mut answers: Vec<SimTime> = workload().filter_map(|op| answered(run, op)).collect();
    answers.sort_unstable();
    answers.extend((!answers.is_empty()).then_some(run.records.end));
    let mut found = Vec::new();
    let mut open = Vec::<Attempt>::new();
    let mut next = long.into_iter().peekable();
    for gap in answers.windows(2).filter(|gap| gap[1].0 > gap[0].0 + run.options.deadline.0) {
        open.extend(std::iter::from_fn(|| next.next_if(|attempt| attempt.from < gap[1])));
        open.retain(|attempt| attempt.until > gap[0]);
        found.extend(within(run, &clients, &open, (gap[0], gap[1])));
    }
    found
}

/// One operation of a client, from its invocation until it was answered or the client gave up.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    client: NodeIndex,
    from: SimTime,
    until: SimTime,
}

impl Attempt {
    fn of(run: &Run, operation: &Operation) -> Attempt {
        let until = operation.completed.map_or(run.records.end, |completed| completed.at);
        Attempt { client: operation.client, from: operation.invoked.at, until }
    }

    /// Returns whether the attempt lasted longer than the deadline of a probe.
    fn is_long(&self, run: &Run) -> bool {
        self.until.0.saturating_sub(self.from.0) > run.options.deadline.0
    }
}

/// Returns when the operation succeeded, unless its client was cut off at that time.
fn answered(run: &Run, operation: &Operation) -> Option<SimTime> {
    if !operation.outcome.is_ok() {
        return None;
    }
    let at = operation.completed?.at;
    (!is_cut(run, operation.client, at, at)).then_some(at)
}

fn is_cut(run: &Run, client: NodeIndex, from: SimTime, until: SimTime) -> bool {
    run.records.cut_clients.iter().any(|cut| cut.client == client && cut.from <= until && cut.until >= from)
}

/// Returns the period between two answers in which all clients waited, or `None` if one of them did not wait.
fn within(
    run: &Run,
    clients: &BTreeSet<NodeIndex>,
    attempts: &[Attempt],
    (from, until): (SimTime, SimTime),
) -> Option<Wait> {
    let mut waits: FlatMap<NodeIndex, Vec<(SimTime, SimTime)>> = FlatMap::new();
    for attempt in attempts {
        let begin = attempt.from.max(from);
        let end = attempt.until.min(until);
        let of_client = waits.entry(attempt.client).or_default();
        match of_client.last_mut().filter(|last| begin.0 <= last.1.0.saturating_add(run.options.deadline.0)) {
            Some(last) => last.1 = last.1.max(end),
            None => of_client.push((begin, end)),
        }
    }
    let counted = || clients.iter().filter(|client| !is_cut(run, **client, from, until));
    let mut begin = from;
    let mut end = until;
    for client in counted() {
        let longest = waits.get(client)?.iter().max_by_key(|(begin, end)| end.0 - begin.0)?;
        begin = begin.max(longest.0);
        end = end.min(longest.1);
    }
    let waiting = counted().count();
    (waiting > 0 && end.0 > begin.0.saturating_add(run.options.deadline.0)).then(|| Wait {
        from: begin,
        until: end,
        open: end >= run.records.end,
        clients: waiting as u32,
        cut_off: (clients.len() - waiting) as u32,
    })
}

#[cfg(test)]
mod tests {
    use crate::measure::{AllWaited, Clients, Span};
    use crate::meter::tests::builder::*;
    use crate::record::{NodeClass, NodeIndex, Outcome, Purpose, Returned};

    fn exactly(ms: f64) -> Option<Span> {
        Some(Span { ms, censored: false })
    }

    /// Records a write that succeeded.
    fn write(builder: &mut RunBuilder, client: NodeIndex, asked: u64, answered: u64) {
        let completed = Some(builder.instant(answered));
        let operation = builder.append(Purpose::Workload, "load", asked);
        operation.client = client;
        operation.completed = completed;
        operation.outcome = Outcome::Ok(Returned::Done);
    }

    /// Measures a run in which the primary dies at 10 s and probes succeed again at 12 s. One client hangs
    /// until 40 s and the other until `second`. The client `cut` is cut off for a while in between.
    fn hang(second: u64, cut: Option<NodeIndex>) -> Clients {
        let mut builder = RunBuilder::new(60_000);
        builder.good_probes(0, 10_000, 100, A);
        builder.kill(10_000, A);
        builder.promote(11_900, B);
        builder.bad_probes(10_000, 12_000, 100);
        builder.good_probes(12_000, 50_000, 100, B);
        let other = builder.node("client-2", NodeClass::Client, None);
        for (client, until) in [(CLIENT, 40_000), (other, second)] {
            write(&mut builder, client, 9_000, 9_005);
            write(&mut builder, client, 10_100, until);
            write(&mut builder, client, 45_000, 45_005);
        }
        cut.into_iter().for_each(|client| builder.cut_client(client, 13_000, 14_000));
        builder.survives_all_but(&[B, C], &[]);
        let m = builder.measure();
        assert_eq!(m.rto.first, exactly(2_001.0), "the service itself is back");
        m.clients
    }

    #[test]
    fn time_in_which_every_client_waited_counts_as_time_without_an_answer() {
        let clients = hang(38_000, None);
        let span = Span { ms: 27_900.0, censored: false };
        assert_eq!(clients.all_waited, Some(AllWaited { span, clients: 2, cut_off: 0 }));
        assert_eq!((clients.no_answer, clients.unprovoked), (Some(span), exactly(0.0)));
    }

    #[test]
    fn one_client_that_is_served_is_enough_for_the_figure_of_the_probes() {
        let clients = hang(10_105, None);
        assert_eq!((clients.all_waited, clients.no_answer), (None, exactly(2_001.0)));
    }

    #[test]
    fn a_client_that_was_cut_off_is_none_of_those_that_all_waited() {
        let all = hang(10_105, Some(NodeIndex(5))).all_waited.expect("the other one waited");
        assert_eq!((all.clients, all.cut_off, all.span.ms), (1, 1, 29_895.0));
    }
}
