//! Splits one recovery into consecutive phases: detect, elect, fence, promote and redirect.
//!
//! The phases lead up to the primary that gave the first good answer. They end at these events:
//!
//! 1. The first `Declared` mark after the fault.
//! 2. The last `Elected` mark before that primary became writable. So time lost in aborted failovers is part
//!    of `elect`.
//! 3. The last `Fenced` mark before that primary became writable.
//! 4. The primary's announcement that it is writable, or else the mark of its promotion.
//! 5. The good answer itself.
//!
//! If these events are out of order, each boundary is moved up to the latest earlier one. The arithmetic uses
//! whole microseconds, so the phases always add up to exactly the recovery time. If the system does not
//! announce a mark, its phase is `None` and the time goes to the next phase.
//!
//! In some systems all shards stop when one does (`cluster-require-full-coverage`). A shard whose own primary
//! stayed up then gets the phases of the other shard's failover that ended the outage. Without any promotion
//! only `redirect` is known, and it begins when the primary accepts writes again.

use crate::measure::Phases;
use crate::meter::failover::timeline::{MarkAt, Promotion, ShardLine, Timeline};
use crate::meter::ms;
use crate::record::{Mark, NodeIndex, SimTime};

/// The phases of a recovery and when its primary became writable.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Split {
    pub phases: Phases,
    pub writable_at: Option<SimTime>,
}

/// The phases of an outage of `shard`, from the fault until `primary` gave a good answer.
pub(crate) fn of_outage(
    timeline: &Timeline,
    shard: usize,
    fault_at: SimTime,
    good_at: SimTime,
    primary: Option<NodeIndex>,
) -> Split {
    let line = &timeline.shards[shard];
    let split = split(line, fault_at, good_at, primary);
    let known = [split.phases.detect, split.phases.elect, split.phases.fence];
    if known.iter().any(Option::is_some) || last_promotion(line, fault_at, good_at).is_some() {
        return split;
    }
    let only_redirect = Phases { redirect: split.phases.redirect, ..Phases::default() };
    Split {
        phases: phases_of_other_shard(timeline, shard, fault_at, good_at, primary.zip(split.writable_at))
            .unwrap_or(only_redirect),
        ..split
    }
}

fn last_promotion(line: &ShardLine, after: SimTime, until: SimTime) -> Option<&Promotion> {
    line.promotions.iter().rfind(|promotion| after < promotion.at && promotion.at <= until)
}

/// Returns the phases of the last failover in another shard. This applies only if this shard's primary kept
/// running, was not cut off, and merely rejected writes until that failover.
fn phases_of_other_shard(
    timeline: &Timeline,
    shard: usize,
    fault_at: SimTime,
    good_at: SimTime,
    writable: Option<(NodeIndex, SimTime)>,
) -> Option<Phases> {
    let (primary, writable_at) = writable?;
    let stopped_itself = timeline.ran_throughout(primary, fault_at, good_at)
        && !timeline.isolated_between(primary, fault_at, good_at);
    let others = timeline.shards.iter().enumerate().filter(|(other, _)| stopped_itself && *other != shard);
    let failovers = others.filter_map(|(_, line)| Some((line, last_promotion(line, fault_at, writable_at)?)));
    let (line, promotion) = failovers.max_by_key(|(_, promotion)| promotion.at)?;
    Some(split(line, fault_at, good_at, Some(promotion.node)).phases)
}

/// Splits the time from `fault_at` to `good_at`, when `primary` gave the first good answer. Without `primary`, the node
/// that was promoted last is assumed. No phase is known unless that node became writable in this time.
fn split(line: &ShardLine, fault_at: SimTime, good_at: SimTime, primary: Option<NodeIndex>) -> Split {
    let marks = Marks { line, after: fault_at };
    let Some(primary) = primary.or_else(|| marks.last_promoted(good_at)) else { return Split::default() };
    let Some(writable_at) = marks.writable(primary, good_at) else { return Split::default() };
    let of_primary = |mark: &&MarkAt| line.concerns_primary(mark);
    let declared = marks.all(Mark::Declared, writable_at).find(of_primary).map(|mark| mark.at);
    let elected = marks.all(Mark::Elected, writable_at).next_back().map(|mark| mark.at);
    let fenced = marks.all(Mark::Fenced, writable_at).rfind(of_primary).map(|mark| mark.at);
    let mut reached = fault_at;
    let mut phase = |boundary: Option<SimTime>| {
        boundary.map(|boundary| {
            let from = reached;
            reached = reached.max(boundary);
            ms(reached.0 - from.0)
        })
    };
    let phases = Phases {
        detect: phase(declared),
        elect: phase(elected),
        fence: phase(fenced),
        promote: phase(Some(writable_at)),
        redirect: phase(Some(good_at)),
    };
    Split { phases, writable_at: Some(writable_at) }
}

/// The announcements after a fault.
struct Marks<'a> {
    line: &'a ShardLine,
    after: SimTime,
}

impl Marks<'_> {
    fn within(&self, at: SimTime, until: SimTime) -> bool {
        self.after < at && at <= until
    }

    fn all(&self, wanted: Mark, until: SimTime) -> impl DoubleEndedIterator<Item = &MarkAt> {
        self.line.marks.iter().filter(move |mark| mark.mark == wanted && self.within(mark.at, until))
    }

    /// Returns when `primary` first became writable. In order of preference, the evidence is its `Writable`
    /// mark, its announcement that it is writable, its `Promoted` mark, and its announcement of the role.
    fn writable(&self, primary: NodeIndex, until: SimTime) -> Option<SimTime> {
        let marked =
            |wanted| self.all(wanted, until).find(|mark| mark.subject() == primary).map(|mark| mark.at);
        let announced = |list: &[(SimTime, NodeIndex)]| {
            list.iter().find(|(at, node)| *node == primary && self.within(*at, until)).map(|(at, _)| *at)
        };
        marked(Mark::Writable)
            .or_else(|| announced(&self.line.writable_since))
            .or_else(|| marked(Mark::Promoted))
            .or_else(|| announced(&self.line.primary_since))
    }

    /// Returns the node that was promoted last. It is used when an answer does not identify the node that
    /// gave it.
    fn last_promoted(&self, until: SimTime) -> Option<NodeIndex> {
        let promoted = |wanted| self.all(wanted, until).next_back();
        promoted(Mark::Writable).or_else(|| promoted(Mark::Promoted)).map(|mark| mark.subject())
    }
}

#[cfg(test)]
mod tests {
    use crate::measure::Phases;
    use crate::meter::tests::builder::*;
    use crate::record::*;

    const DELAYS: Delays = Delays { detect: 500, elect: 700, fence: 0, promote: 30, redirect: 20 };

    /// Builds a run in which the primary of shard 1 rejects writes while shard 0 fails over, and accepts them
    /// again shortly afterwards.
    fn all_shards_stop() -> RunBuilder {
        let mut builder = oracle(DELAYS);
        let served = 10_000 + 1_250;
        builder.records.topology.shards = 2;
        let lives = builder.node("lives", NodeClass::Data, Some(Shard(1)));
        for (ms, fact) in [
            (0, Fact::Role(Role::Primary)),
            (0, Fact::Writable(true)),
            (10_500, Fact::Writable(false)),
            (served + 50, Fact::Writable(true)),
        ] {
            let instant = builder.instant(ms);
            builder.records.observations.push(Observation { instant, node: lives, shard: Shard(1), fact });
        }
        builder.key("other", 1);
        let mut values = Vec::new();
        for ms in (0..50_000).step_by(50).filter(|ms| !(10_500..served + 50).contains(ms)) {
            let completed = Some(builder.instant(ms + 1));
            let probe = builder.append(Purpose::Probe, "other", ms);
            probe.completed = completed;
            probe.answered_by = Some(lives);
            probe.outcome = Outcome::Ok(Returned::Done);
            values.extend(probe.action.value());
        }
        for ms in (10_500..served + 50).step_by(50) {
            builder.append(Purpose::Probe, "other", ms);
        }
        builder.final_read("other", lives, &values);
        builder
    }

    #[test]
    fn a_shard_that_stopped_with_another_one_has_the_phases_of_its_failover() {
        let m = all_shards_stop().measure();
        assert_eq!(m.rto.first.map(|first| first.ms), Some(1_301.0), "shard 1 is the last to be served");
        let phases = m.rto.phases;
        assert_eq!([phases.detect, phases.elect], [Some(500.0), Some(700.0)]);
        assert_eq!((phases.promote, phases.redirect), (Some(30.0), Some(71.0)));
    }

    #[test]
    fn of_an_outage_that_ended_without_a_failover_only_the_redirect_is_known() {
        let mut builder = RunBuilder::new(60_000);
        builder.good_probes(0, 10_000, 50, A);
        builder.kill(10_000, A);
        builder.bad_probes(10_000, 12_050, 50);
        builder.life(12_000, A, Life::Up);
        builder.role(12_000, A, Role::Primary);
        builder.writable(12_000, A, true);
        builder.good_probes(12_050, 50_000, 50, A);
        builder.survives_all_but(&[A, B, C], &[]);
        let rto = builder.measure().rto;
        let phases = Phases { redirect: Some(51.0), ..Phases::default() };
        assert_eq!((rto.first.map(|first| first.ms), rto.phases), (Some(2_051.0), phases));
    }
}
