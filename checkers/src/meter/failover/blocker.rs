//! Explains why no replica was promoted, using the nodes' observations and the journal of their processes.
//!
//! The step that the failover reached narrows down the cause. For example, a won election proves that a
//! majority was up. If no election was won, the voters are counted before the missing step is blamed.
//!
//! Only the last part of the outage counts, which is its second half but at most a minute. A node counts as
//! down if it was down or cut off for more than half of that part. If the shard's own primary was up
//! throughout, the cluster was waiting for another shard, and that shard is examined instead.

use super::timeline::MarkAt;
use crate::measure::{FailoverBlocker, FailoverRequirement, Voters};
use crate::meter::availability::rto::Outage;
use crate::meter::index::Run;
use crate::record::{
    Fact, Failure, FaultKind, Life, Mark, NodeClass, NodeIndex, Operation, Outcome, SimTime,
};

/// Finds what prevented a failover during an outage. Returns `None` if the voters of this system are unknown,
/// or if a failover had begun and was not aborted.
pub(crate) fn find(run: &Run, outage: &Outage) -> Option<FailoverBlocker> {
    let voters = run.options.voters?;
    let during = OutageView::of(run, outage);
    let all = during.voters(voters);
    let down = all.iter().filter(|node| during.is_down(**node)).count();
    let down = down as u32;
    let of = all.len() as u32;
    let at = if let Some(elected) = during.last(Mark::Elected) {
        let since = |mark| during.last(mark).is_some_and(|at| at >= elected);
        match (since(Mark::Aborted), since(Mark::Promoting)) {
            (false, _) => return None,
            (true, true) => FailoverRequirement::Promotion,
            (true, false) => during.for_choice(),
        }
    } else if during.lacks_confirmations() {
        FailoverRequirement::Confirmation
    } else if during.replicas().all(|node| during.is_down(node)) {
        FailoverRequirement::Replicas
    } else if of > 0 && (of - down) * 2 <= of {
        FailoverRequirement::Majority
    } else if during.nobody_may_stand() {
        FailoverRequirement::Candidacy
    } else if voters == Voters::Coordinators {
        during.for_leader()
    } else if during.last(Mark::Declared).is_some() {
        FailoverRequirement::Election
    } else if during.is_kept_by_tilt(&all) {
        FailoverRequirement::Tilt
    } else if during.last(Mark::Suspected).is_some() {
        FailoverRequirement::Verdict
    } else if of > 0 && during.has_nothing_to_suspect() {
        FailoverRequirement::Reason
    } else {
        FailoverRequirement::Suspicion
    };
    Some(FailoverBlocker { at, voters, down, of })
}

/// The gauge in which a sentinel reports a numeric code for why it found no replica to promote.
pub(crate) const UNFIT: &str = "unfit";

/// The gauge that is 1 while a sentinel is in TILT mode.
pub(crate) const TILT: &str = "tilt";

/// The maximum length of the last part of an outage, in microseconds.
const END_MAX: u64 = 60_000_000;

/// A view of one shard during an outage.
struct OutageView<'a, 'r> {
    run: &'a Run<'r>,
    shard: usize,
    from: SimTime,
    /// When the last part of the outage begins.
    late: SimTime,
    until: SimTime,
}

impl<'a, 'r> OutageView<'a, 'r> {
    /// Creates the view for the shard that caused the outage.
    fn of(run: &'a Run<'r>, outage: &Outage) -> Self {
        let from = outage.fault_at;
        let until = outage.end();
        let late = SimTime(until.0 - (until.0.saturating_sub(from.0) / 2).min(END_MAX));
        let in_shard = |shard| OutageView { run, shard, from, late, until };
        let own = in_shard(outage.shard);
        let lost =
            |shard: &OutageView| shard.primary(shard.shard).is_some_and(|primary| shard.is_down(primary));
        if own.was_up_throughout()
            && let Some(other) = (0..run.shards).map(in_shard).find(lost)
        {
            return other;
        }
        own
    }

    fn contains(&self, at: SimTime) -> bool {
        self.from <= at && at <= self.until
    }

    /// Returns when this step of a failover was last announced during the outage.
    fn last(&self, wanted: Mark) -> Option<SimTime> {
        let line = &self.run.timeline.shards[self.shard];
        // Only suspicions and verdicts must name the primary. The mark of an election names its winner.
        let verdict = matches!(wanted, Mark::Suspected | Mark::Declared);
        let counts = |mark: &&MarkAt| {
            mark.mark == wanted && self.contains(mark.at) && (!verdict || line.concerns_primary(mark))
        };
        line.marks.iter().rfind(counts).map(|mark| mark.at)
    }

    /// Returns whether the primary was up but rejected writes because it lacked replicas.
    fn lacks_confirmations(&self) -> bool {
        let refused = |operation: &Operation| {
            operation.is_write()
                && self.contains(operation.invoked.at)
                && self.run.shard_of(operation) == self.shard
                && matches!(
                    operation.outcome,
                    Outcome::Fail(Failure::Unsafe) | Outcome::Info(Failure::Unsafe)
                )
        };
        // A server that cannot write its snapshots also rejects writes, so rule out disk faults.
        let has_bad_disk = |primary: NodeIndex| {
            let mut faults = self.run.records.journal.faults.iter();
            faults.any(|fault| fault.fault_kind() == FaultKind::Disk && fault.targets.contains(&primary))
        };
        let mut operations = self.run.records.history.operations.iter();
        self.was_up_throughout()
            && !self.primary(self.shard).is_some_and(has_bad_disk)
            && operations.any(refused)
    }

    fn was_up_throughout(&self) -> bool {
        let primary = self.primary(self.shard);
        primary.is_some_and(|primary| self.run.timeline.out_for(primary, self.from, self.until) == 0)
    }

    /// Returns whether the primary was up throughout and the faults hit only services, such as a proxy.
    fn has_nothing_to_suspect(&self) -> bool {
        let is_service =
            |node: &NodeIndex| self.run.records.topology.nodes[node.0 as usize].class == NodeClass::Service;
        let mut targets = self.run.records.journal.faults.iter().flat_map(|fault| &fault.targets).peekable();
        self.was_up_throughout() && targets.peek().is_some() && targets.all(is_service)
    }

    /// Returns why no replica was fit for promotion, as reported by the sentinel that looked for one.
    fn for_choice(&self) -> FailoverRequirement {
        let unfit = self.run.records.observations.iter().rev().find_map(|o| match &o.fact {
            Fact::Gauge { name, value }
                if name == UNFIT && usize::from(o.shard.0) == self.shard && self.contains(o.instant.at) =>
            {
                Some(*value)
            }
            _ => None,
        });
        let is = |number: f64| unfit.is_some_and(|unfit| (unfit - number).abs() < 0.5);
        if is(3.0) {
            FailoverRequirement::Priority
        } else if is(5.0) {
            FailoverRequirement::Link
        } else {
            FailoverRequirement::Choice
        }
    }

    /// Whether every replica that was up said that it may not stand for election.
    fn nobody_may_stand(&self) -> bool {
        let said = |node: NodeIndex| {
            let observations = self.run.records.observations.iter();
            observations.filter(|o| o.node == node && self.contains(o.instant.at)).rev().find_map(
                |o| match &o.fact {
                    Fact::Gauge { name, value } if name == "may_stand" => Some(*value > 0.0),
                    _ => None,
                },
            )
        };
        let mut up = self.replicas().filter(|node| !self.is_down(*node)).peekable();
        up.peek().is_some() && up.all(|node| said(node) == Some(false))
    }

    /// Returns the missing step in a system whose leader decides alone, without votes.
    fn for_leader(&self) -> FailoverRequirement {
        let is_back =
            |primary| self.run.timeline.out_for(primary, self.from, self.until) < self.until.0 - self.from.0;
        match self.primary(self.shard) {
            _ if self.last(Mark::Declared).is_some() => FailoverRequirement::Choice,
            _ if self.was_up_throughout() => FailoverRequirement::Reason,
            Some(primary) if is_back(primary) => FailoverRequirement::Time,
            _ => FailoverRequirement::Suspicion,
        }
    }

    fn is_down(&self, node: NodeIndex) -> bool {
        self.run.timeline.out_for(node, self.late, self.until) * 2 > self.until.0.saturating_sub(self.late.0)
    }

    /// Returns whether the quorum was missed because of sentinels in TILT mode, while the other running
    /// sentinels did their part. A sentinel in TILT mode still votes in elections.
    fn is_kept_by_tilt(&self, sentinels: &[NodeIndex]) -> bool {
        let (tilted, acting): (Vec<NodeIndex>, _) =
            sentinels.iter().filter(|node| !self.is_down(**node)).partition(|node| self.is_tilted(**node));
        !tilted.is_empty() && (acting.is_empty() || self.last(Mark::Suspected).is_some())
    }

    /// Returns whether a sentinel was in TILT mode for more than half of the last part of the outage.
    fn is_tilted(&self, node: NodeIndex) -> bool {
        let within = |at: SimTime| at.clamp(self.late, self.until).0;
        let starts =
            self.run.records.journal.life.iter().filter(|life| life.node == node && life.life == Life::Up);
        let mut tilted = 0;
        let mut until = within(self.until);
        for seen in self.run.records.observations.iter().rev().filter(|seen| seen.node == node) {
            let Fact::Gauge { name, value } = &seen.fact else { continue };
            if name == TILT {
                // A restart ends TILT mode, but the new process does not announce that.
                let restart = starts.clone().find(|start| start.instant > seen.instant);
                let end = restart.map_or(until, |start| until.min(within(start.instant.at)));
                until = within(seen.instant.at);
                tilted += if *value > 0.0 { end.saturating_sub(until) } else { 0 };
            }
        }
        tilted * 2 > self.until.0.saturating_sub(self.late.0)
    }

    /// The primary of a shard when the outage began.
    fn primary(&self, shard: usize) -> Option<NodeIndex> {
        let reigns = &self.run.timeline.shards[shard].reigns;
        reigns
            .iter()
            .rfind(|reign| reign.from < self.from && reign.until >= self.from)
            .map(|reign| reign.node)
    }

    fn replicas(&self) -> impl Iterator<Item = NodeIndex> + '_ {
        let primary = self.primary(self.shard);
        self.nodes(|node| {
            node.class == NodeClass::Data && node.shard.is_none_or(|s| usize::from(s.0) == self.shard)
        })
        .filter(move |node| Some(*node) != primary)
    }

    fn voters(&self, voters: Voters) -> Vec<NodeIndex> {
        match voters {
            Voters::Sentinels | Voters::Coordinators => {
                self.nodes(|node| node.class == NodeClass::Arbiter).collect()
            }
            Voters::Primaries => (0..self.run.shards).filter_map(|shard| self.primary(shard)).collect(),
        }
    }

    fn nodes(&self, is: impl Fn(&crate::record::NodeInfo) -> bool) -> impl Iterator<Item = NodeIndex> {
        let nodes = self.run.records.topology.nodes.iter().enumerate();
        nodes.filter(move |(_, node)| is(node)).map(|(index, _)| NodeIndex(index as u16))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meter::MeterOptions;
    use crate::meter::tests::builder::*;
    use crate::record::Role;

    /// Measures a run in which `a` is killed at 10 s and returns at 40 s as the only primary. The voters are
    /// `s1`, `s2` and `s3`. The test adds further events in `happens`.
    fn hindrance(happens: impl Fn(&mut RunBuilder, [NodeIndex; 3])) -> Option<FailoverBlocker> {
        let mut builder = RunBuilder::new(60_000);
        let sentinels = ["s1", "s2", "s3"].map(|name| builder.node(name, NodeClass::Arbiter, None));
        builder.good_probes(0, 10_000, 100, A);
        builder.kill(10_000, A);
        builder.bad_probes(10_000, 40_000, 100);
        happens(&mut builder, sentinels);
        builder.life(40_000, A, Life::Up);
        builder.promote(40_000, A);
        builder.good_probes(40_000, 50_000, 100, A);
        builder.survives_all_but(&[A, B, C], &[]);
        let voters = Some(Voters::Sentinels);
        builder.measure_with(&MeterOptions { voters, ..MeterOptions::default() }).failover.hindrance
    }

    fn at_step(happens: impl Fn(&mut RunBuilder, [NodeIndex; 3])) -> Option<(FailoverRequirement, u32)> {
        hindrance(happens).map(|hindrance| (hindrance.at, hindrance.down))
    }

    #[test]
    fn the_first_step_that_was_not_taken_is_named() {
        assert_eq!(at_step(|_, _| ()), Some((FailoverRequirement::Suspicion, 0)));
        let verdict = at_step(|builder, _| builder.mark(15_000, Mark::Suspected, A));
        assert_eq!(verdict, Some((FailoverRequirement::Verdict, 0)));
        let election = at_step(|builder, _| builder.mark(15_000, Mark::Declared, A));
        assert_eq!(election, Some((FailoverRequirement::Election, 0)));
        let choice = |builder: &mut RunBuilder| {
            builder.mark(15_000, Mark::Elected, A);
            builder.mark(15_100, Mark::Aborted, A);
        };
        assert_eq!(at_step(|builder, _| choice(builder)), Some((FailoverRequirement::Choice, 0)));
        let said = |reason: f64| {
            at_step(move |builder, sentinels| {
                choice(builder);
                builder.gauge(15_100, sentinels[0], "unfit", reason);
            })
        };
        assert_eq!(
            [said(3.0), said(5.0)],
            [Some((FailoverRequirement::Priority, 0)), Some((FailoverRequirement::Link, 0))]
        );
        let tried = at_step(|builder, _| {
            choice(builder);
            builder.mark(15_050, Mark::Promoting, B);
        });
        assert_eq!(tried, Some((FailoverRequirement::Promotion, 0)), "a replica had been chosen");
    }

    #[test]
    fn tilt_is_the_reason_if_nothing_else_keeps_the_sentinels_from_a_verdict() {
        let tilted = |nodes: usize, until: u64, reached: Option<Mark>| {
            let step = at_step(move |builder, sentinels| {
                for sentinel in &sentinels[..nodes] {
                    builder.gauge(9_000, *sentinel, TILT, 1.0);
                    builder.gauge(until, *sentinel, TILT, 0.0);
                }
                reached.into_iter().for_each(|mark| builder.mark(15_000, mark, A));
            });
            step.map(|(step, _)| step)
        };
        assert_eq!(
            [tilted(3, 45_000, None), tilted(1, 45_000, Some(Mark::Suspected))],
            [Some(FailoverRequirement::Tilt); 2]
        );
        assert_eq!(
            tilted(1, 45_000, None),
            Some(FailoverRequirement::Suspicion),
            "the others saw nothing either"
        );
        assert_eq!(
            tilted(2, 45_000, Some(Mark::Declared)),
            Some(FailoverRequirement::Election),
            "the quorum was there"
        );
        assert_eq!(
            tilted(3, 26_000, None),
            Some(FailoverRequirement::Suspicion),
            "it was over, and still nothing happened"
        );
    }

    #[test]
    fn a_leading_coordinator_lacks_time_or_a_replica_and_no_votes() {
        let at = |declared: bool| {
            let mut builder = RunBuilder::new(60_000);
            builder.node("c1", NodeClass::Arbiter, None);
            builder.good_probes(0, 10_000, 100, A);
            builder.kill(10_000, A);
            builder.bad_probes(10_000, 40_000, 100);
            if declared {
                builder.mark(15_000, Mark::Declared, A);
            }
            builder.life(12_000, A, Life::Up);
            builder.promote(39_000, A);
            builder.good_probes(40_000, 50_000, 100, A);
            builder.survives_all_but(&[A, B, C], &[]);
            let voters = Some(Voters::Coordinators);
            builder.measure_with(&MeterOptions { voters, ..MeterOptions::default() }).failover.hindrance
        };
        assert_eq!(
            [at(true), at(false)].map(|found| found.map(|found| found.at)),
            [Some(FailoverRequirement::Choice), Some(FailoverRequirement::Time)]
        );
    }

    #[test]
    fn voters_and_replicas_are_missing_if_they_were_down_at_the_end_of_the_outage() {
        let down = |nodes: usize, until: u64| {
            at_step(move |builder, sentinels| {
                for sentinel in &sentinels[..nodes] {
                    builder.life(10_000, *sentinel, Life::Isolated);
                    builder.life(until, *sentinel, Life::Rejoined);
                }
            })
        };
        assert_eq!(down(2, 38_000), Some((FailoverRequirement::Majority, 2)));
        assert_eq!(down(1, 38_000), Some((FailoverRequirement::Suspicion, 1)), "two of three are a majority");
        assert_eq!(
            down(2, 30_000),
            Some((FailoverRequirement::Suspicion, 0)),
            "they were back, and still nothing happened"
        );
        let replicas =
            at_step(|builder, _| [B, C].iter().for_each(|node| builder.life(9_000, *node, Life::Killed)));
        assert_eq!(replicas, Some((FailoverRequirement::Replicas, 0)));
    }

    /// The old primary is back before the replica that took its role accepts a write, and is confirmed.
    #[test]
    fn a_replica_that_did_not_keep_the_role_was_promoted_in_vain() {
        let incomplete = |takes_over: bool| {
            let mut builder = RunBuilder::new(60_000);
            builder.mark(1_000, Mark::Promoted, A);
            builder.good_probes(2_000, 10_000, 100, A);
            builder.kill(10_000, A);
            builder.bad_probes(10_000, 40_000, 100);
            if takes_over {
                builder.role(20_000, B, Role::Primary);
            }
            builder.life(40_000, A, Life::Up);
            builder.mark(40_000, Mark::Promoted, A);
            builder.good_probes(40_000, 50_000, 100, A);
            builder.survives_all_but(&[A, B, C], &[]);
            let failover = builder.measure().failover;
            (failover.count, failover.incomplete)
        };
        assert_eq!((incomplete(true), incomplete(false)), ((0, true), (0, false)));
    }

    #[test]
    fn replicas_that_may_not_stand_are_the_reason_before_any_vote() {
        let barred = |nodes: &'static [NodeIndex]| {
            at_step(move |builder, _| {
                builder.mark(15_000, Mark::Declared, A);
                nodes.iter().for_each(|node| builder.gauge(15_100, *node, "may_stand", 0.0));
            })
        };
        assert_eq!(barred(&[B, C]), Some((FailoverRequirement::Candidacy, 0)));
        assert_eq!(barred(&[B]), Some((FailoverRequirement::Election, 0)), "the other one stood");
    }

    /// Measures a run in which the primary `a` is up the whole time, but writes fail from 10 s to 40 s.
    fn while_up(voters: Voters, happens: impl Fn(&mut RunBuilder)) -> Option<FailoverRequirement> {
        let mut builder = RunBuilder::new(60_000);
        builder.node("v1", NodeClass::Arbiter, None);
        builder.good_probes(0, 10_000, 100, A);
        builder.fault(10_000, "crash", B);
        builder.bad_probes(10_000, 40_000, 100);
        happens(&mut builder);
        builder.good_probes(40_000, 50_000, 100, A);
        builder.survives_all_but(&[A, B, C], &[]);
        let options = MeterOptions { voters: Some(voters), ..MeterOptions::default() };
        builder.measure_with(&options).failover.hindrance.map(|hindrance| hindrance.at)
    }

    #[test]
    fn a_primary_that_is_up_waits_for_replicas_and_for_no_successor() {
        let lose_a_replica = |builder: &mut RunBuilder| {
            builder.life(10_000, B, Life::Killed);
            builder.life(39_000, B, Life::Up);
        };
        let refuse = |builder: &mut RunBuilder| {
            let asked = crate::meter::tests::builder::at(20_000);
            let refused = builder.records.history.operations.iter_mut().find(|o| o.invoked.at >= asked);
            refused.expect("a probe was sent").outcome = Outcome::Fail(Failure::Unsafe);
        };
        assert_eq!(while_up(Voters::Coordinators, refuse), Some(FailoverRequirement::Confirmation));
        assert_eq!(while_up(Voters::Sentinels, refuse), Some(FailoverRequirement::Confirmation));
        assert_eq!(
            while_up(Voters::Coordinators, lose_a_replica),
            Some(FailoverRequirement::Reason),
            "it may be ASYNC"
        );
        assert_eq!(while_up(Voters::Coordinators, |_| ()), Some(FailoverRequirement::Reason));
        assert_eq!(while_up(Voters::Sentinels, |_| ()), Some(FailoverRequirement::Suspicion));
    }

    #[test]
    fn a_run_with_a_failover_has_no_hindrance() {
        assert_eq!(hindrance(|builder, _| builder.promote(20_000, B)), None);
    }
}
