//! Draws the details of a fault.

use crate::draw::rng::PlanRng;
use crate::kinds::Kind;
use crate::plan::step::PlanStep;
use crate::plan::stored::PPM_PER_PERCENT;
use crate::plan::untimed::{self, on};
use crate::variant::Variant;
use firedrill_engine::scenario::faults::{
    Clock, Crash, Cut, Direction, DiskHarm, DnsHarm, Fault, HostCrash, Keeps, Reset, Shape, Slow,
};
use firedrill_engine::scenario::{Chance, Span};

impl Kind {
    pub fn step(self, target: &str, variant: &Variant, rng: &mut PlanRng) -> PlanStep {
        let fault = self.fault(target, variant, rng);
        // An upgrade and a reset have no duration. Theirs only says when the next step can follow.
        let lasts = match self {
            Kind::Upgrade => 1_000,
            Kind::Reset => 1,
            _ => rng.length(variant),
        };
        PlanStep { lasts, source: self.name(), ..PlanStep::new(fault) }
    }

    fn fault(self, target: &str, variant: &Variant, rng: &mut PlanRng) -> Fault {
        match self {
            Kind::Crash => Fault::Crash(on(target)),
            Kind::HostCrash => Fault::HostCrash(on(target)),
            Kind::Terminate => Fault::Terminate(on(target)),
            Kind::Pause => Fault::Pause(on(target)),
            Kind::Suspend => Fault::Suspend(on(target)),
            Kind::Cut => Fault::Cut(on(target)),
            Kind::Upgrade => Fault::Upgrade(on(target)),
            Kind::DelayThreads => Fault::DelayThreads(on(target)),
            Kind::NameVanishes => Crash { name_vanishes: true, ..on(target) }.into(),
            Kind::WipedArbiter => wiped_arbiter(target, variant, rng).into(),
            Kind::NewAddress => new_address(target, variant, rng),
            Kind::Reset => reset(target, variant, rng).into(),
            Kind::PartialCut => partial_cut(target, variant, rng).into(),
            Kind::SlowLink => slow_link(target, variant, rng).into(),
            Kind::Clock => clock_jump(target, variant, rng).into(),
            Kind::SlowDisk if rng.one_in(3) => untimed::disk(target, DiskHarm::Stuck).into(),
            Kind::SlowDisk => {
                untimed::disk(target, DiskHarm::Slow(Span::millis(rng.scale(20, 2_000)))).into()
            }
            Kind::DiskError => {
                let harm = *rng.pick(&[DiskHarm::Full, DiskHarm::Failing, DiskHarm::FailingOnce]);
                untimed::disk(target, harm).into()
            }
            Kind::Dns => untimed::dns(target, *rng.pick(&[DnsHarm::Failing, DnsHarm::Silent])).into(),
        }
    }
}

/// Only one arbiter of a plan ever loses its disk, so that a majority keeps its memory. Without arbiters, this is a plain crash.
fn wiped_arbiter(target: &str, variant: &Variant, rng: &PlanRng) -> Crash {
    match variant.arbiters.iter().cycle().nth(rng.fixed_choice as usize % 60) {
        Some(arbiter) => Crash { data: Keeps::Wiped, ..on(arbiter) },
        None => on(target),
    }
}

fn new_address(target: &str, variant: &Variant, rng: &mut PlanRng) -> Fault {
    let loses_power = !rng.one_in(2) && variant.kinds.contains(&Kind::HostCrash);
    if loses_power {
        HostCrash { new_address: true, ..on(target) }.into()
    } else {
        Crash { new_address: true, ..on(target) }.into()
    }
}

fn reset(target: &str, variant: &Variant, rng: &mut PlanRng) -> Reset {
    let mut reset: Reset = on(target);
    if !rng.one_in(2) {
        reset.from = Some(rng.peer_of(target, variant));
    }
    reset
}

fn partial_cut(target: &str, variant: &Variant, rng: &mut PlanRng) -> Cut {
    let from = |others: &str| Cut { from: Some(others.to_owned()), ..on(target) };
    match rng.below(5) {
        4 if !variant.arbiters.is_empty() => from("arbiters"),
        0 => Cut { direction: *rng.pick(&[Direction::Inbound, Direction::Outbound]), ..on(target) },
        1 => from(&rng.peer_of(target, variant)),
        _ if variant.nodes().count() == 1 => from("clients"),
        2 if variant.majority_may_fail && !variant.has_pods() => Cut { shape: Shape::Bridge, ..on(target) },
        // Clients still reach the target, so a deposed primary can acknowledge their writes.
        _ => from(variant.members()),
    }
}

fn slow_link(target: &str, variant: &Variant, rng: &mut PlanRng) -> Slow {
    let mut slow: Slow = on(target);
    if rng.one_in(3) {
        let percent = rng.scale(2, 40) as u32;
        slow.loss = Chance { ppm: percent * PPM_PER_PERCENT };
    } else {
        slow.delay = Span::millis(rng.scale(10, variant.detection));
        slow.jitter = Span::millis(rng.scale(1, 1_000));
    }
    if rng.one_in(2) {
        slow.from = Some(rng.peer_of(target, variant));
    }
    slow
}

fn clock_jump(target: &str, variant: &Variant, rng: &mut PlanRng) -> Clock {
    let is_forward = rng.one_in(2);
    let jump = Some(Span::millis(rng.scale(100, 4 * variant.detection)));
    if is_forward { Clock { jump, ..on(target) } } else { Clock { jump_back: jump, ..on(target) } }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn other_ends(target: &str, nodes: &[&str]) -> Vec<String> {
        let variant = Variant { data: nodes.iter().map(|it| it.to_string()).collect(), ..Variant::default() };
        let draw = |number| {
            [Kind::Reset, Kind::PartialCut, Kind::SlowLink]
                .map(|it| it.step(target, &variant, &mut PlanRng::new(1, 0, number)))
        };
        let ends = (0..200).flat_map(draw).filter_map(|step| Some(step.fault.names().get(1)?.1.to_owned()));
        Vec::from_iter(BTreeSet::from_iter(ends))
    }

    #[test]
    fn a_named_or_lone_node_gets_no_fault_on_a_link_to_itself() {
        assert_eq!(other_ends("a", &["a", "b", "c"]), ["b", "c", "data"]);
        for target in ["a", "primary"] {
            assert_eq!(other_ends(target, &["a"]), ["clients"]);
        }
    }
}
