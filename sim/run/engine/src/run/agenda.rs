//! Defines the alarms that the harness sets in the world.

/// An alarm of the harness. The world carries it as a numeric tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Alarm {
    /// The scenario's fault with this index is injected.
    Strike(usize),
    /// A delayed action of an injected fault is due.
    Later(usize),
    /// An injected fault heals.
    Heal(usize),
    HealAll,
    LoadEnds,
    FinalReads,
    End,
    /// The run diverges from the run that it has replayed so far.
    Branch,
    /// The time in which a fault waits for a log line or a system call begins or ends.
    Watch,
    /// A roll call may be due.
    RollCall,
    /// The runbook with this index repeats its command.
    Runbook(usize),
    /// The data nodes are asked for their digests again.
    Digests,
}

const KIND_SHIFT: u32 = 56;
const _: () = assert!(1 << KIND_SHIFT >= firedrill_worlds::load::OTHER_ALARMS);

impl Alarm {
    /// Encodes the alarm as a tag for the world.
    pub(super) fn tag(self) -> u64 {
        let (kind, index) = match self {
            Alarm::Strike(i) => (2, i),
            Alarm::Later(i) => (3, i),
            Alarm::Heal(i) => (4, i),
            Alarm::HealAll => (5, 0),
            Alarm::LoadEnds => (6, 0),
            Alarm::FinalReads => (7, 0),
            Alarm::End => (8, 0),
            Alarm::Branch => (9, 0),
            Alarm::Watch => (10, 0),
            Alarm::RollCall => (11, 0),
            Alarm::Runbook(i) => (12, i),
            Alarm::Digests => (13, 0),
        };
        kind << KIND_SHIFT | index as u64
    }

    /// Decodes a tag.
    pub(super) fn from_tag(tag: u64) -> Alarm {
        let index = (tag & ((1 << KIND_SHIFT) - 1)) as usize;
        match tag >> KIND_SHIFT {
            2 => Alarm::Strike(index),
            3 => Alarm::Later(index),
            4 => Alarm::Heal(index),
            5 => Alarm::HealAll,
            6 => Alarm::LoadEnds,
            7 => Alarm::FinalReads,
            9 => Alarm::Branch,
            10 => Alarm::Watch,
            11 => Alarm::RollCall,
            12 => Alarm::Runbook(index),
            13 => Alarm::Digests,
            _ => Alarm::End,
        }
    }
}
