//! Classifies each fault by what the system was doing when it was injected. A second fault in the middle of a
//! failover tests something different from a fault in a calm cluster.

use crate::record::{Fact, FaultKind, FaultRecord, Instant, Mark, Records, SimTime};
use firedrill_contract::terms::CompactSort;
use serde::{Deserialize, Serialize};

/// The stage that the system was in when a fault was injected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InjectionStage {
    /// Nothing: no fault had struck before, and no failover had begun.
    #[default]
    Calm,
    /// A fault was active, and no node had declared a primary dead.
    Detect,
    /// A primary had been declared dead, and no node had been elected to replace it.
    Elect,
    /// A node had been elected, and none was promoted.
    Promote,
    /// A new primary was there, and the failover had not settled.
    Redirect,
    /// A failover had settled, or had been given up, or the faults before had ended without one.
    After,
}

impl InjectionStage {
    /// All of them, in the order of a failover.
    pub const ALL: [InjectionStage; 6] = [
        InjectionStage::Calm,
        InjectionStage::Detect,
        InjectionStage::Elect,
        InjectionStage::Promote,
        InjectionStage::Redirect,
        InjectionStage::After,
    ];

    /// The moment as people say it.
    pub fn word(self) -> &'static str {
        match self {
            InjectionStage::Calm => "calm",
            InjectionStage::Detect => "detect",
            InjectionStage::Elect => "elect",
            InjectionStage::Promote => "promote",
            InjectionStage::Redirect => "redirect",
            InjectionStage::After => "after",
        }
    }

    /// The moment after a step of a failover.
    fn after(self, mark: Mark) -> InjectionStage {
        match mark {
            // One node's doubt decides nothing.
            Mark::Suspected => self,
            Mark::Declared => InjectionStage::Elect,
            Mark::Elected | Mark::Fenced | Mark::Promoting => InjectionStage::Promote,
            Mark::Promoted | Mark::Writable | Mark::Routed => match self {
                // The first primary of a run announces that it is writable too.
                InjectionStage::Calm => InjectionStage::Calm,
                _ => InjectionStage::Redirect,
            },
            Mark::Settled | Mark::Aborted => match self {
                InjectionStage::Calm => InjectionStage::Calm,
                _ => InjectionStage::After,
            },
        }
    }
}

/// One fault of a run, with the stage at which it was injected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InjectedFault {
    /// Its kind as the scenario names it.
    pub kind: String,
    /// When it struck.
    pub moment: InjectionStage,
    /// It had no proven effect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub inert: bool,
    /// Why it had none, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

impl InjectedFault {
    pub fn fault_kind(&self) -> FaultKind {
        FaultKind::from_name(&self.kind)
    }
}

/// A fault that ended so long ago is not being detected any more.
const OVER: u64 = 1_000_000;

/// The faults of a run in the order in which they struck. What an operator planned is one of them.
pub fn strikes(records: &Records) -> Vec<InjectedFault> {
    let mut marks: Vec<(Instant, Mark)> = Vec::new();
    for observation in &records.observations {
        if let Fact::Mark { mark, .. } = observation.fact {
            marks.push((observation.instant, mark));
        }
    }
    // How a cluster comes by its first primary is no failover.
    let first_write = records.history.operations.iter().filter(|op| op.is_write() && op.outcome.is_ok());
    if let Some(begun) = first_write.filter_map(|op| op.completed).min() {
        marks.retain(|mark| mark.0 > begun);
    }
    marks.compact_sort_by_key(|mark| mark.0);
    let mut faults: Vec<_> = (0..).zip(&records.journal.faults).collect();
    faults.compact_sort_by_key(|(_, fault)| fault.began);
    let mut marks = marks.into_iter().peekable();
    let mut moment = InjectionStage::Calm;
    let mut injected = Vec::with_capacity(faults.len());
    // When the last of the faults before had ended.
    let mut ended = SimTime::default();
    for (at, fault) in faults {
        while let Some((_, mark)) = marks.next_if(|mark| mark.0 < fault.began) {
            moment = moment.after(mark);
        }
        if moment == InjectionStage::Detect && ended.0.saturating_add(OVER) <= fault.began.at.0 {
            moment = InjectionStage::After;
        }
        // A command is over at once, whatever follows from it.
        let lasts = if fault.fault_kind() == FaultKind::Command { fault.began.at } else { SimTime(u64::MAX) };
        ended = ended.max(fault.healed.map_or(lasts, |healed| healed.at));
        let why = records.journal.without_effect.get(&at).cloned();
        let inert = is_inert(fault, &records.journal.faults);
        injected.push(InjectedFault { kind: fault.kind.clone(), moment, inert, why });
        if matches!(moment, InjectionStage::Calm | InjectionStage::After) {
            moment = InjectionStage::Detect;
        }
    }
    injected
}

/// Whether a fault had no effect, although the run needed one.
pub(crate) fn is_inert(fault: &FaultRecord, all: &[FaultRecord]) -> bool {
    fault.effects == 0 && !is_reset_for_lookup(fault, all)
}

/// Such a reset only makes the clients look a name up while a fault of the DNS lasts. Clients without an open connection do that anyway.
fn is_reset_for_lookup(reset: &FaultRecord, all: &[FaultRecord]) -> bool {
    let lasts = |other: &FaultRecord| {
        other.began < reset.began && other.healed.is_some_and(|healed| healed > reset.began)
    };
    reset.fault_kind() == FaultKind::Reset
        && all.iter().any(|other| other.fault_kind() == FaultKind::Dns && other.effects > 0 && lasts(other))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::{
        Action, FaultRecord, KeyIndex, NodeIndex, Observation, Operation, Outcome, Purpose, Returned, Shard,
    };

    fn at(us: u64) -> Instant {
        Instant { at: SimTime(us), seq: us }
    }

    fn moments(faults: &[u64], marks: &[(u64, Mark)]) -> Vec<InjectionStage> {
        moments_of(Records::default(), faults, marks)
    }

    fn moments_of(mut records: Records, faults: &[u64], marks: &[(u64, Mark)]) -> Vec<InjectionStage> {
        for &us in faults {
            records.journal.faults.push(FaultRecord {
                kind: "crash".into(),
                label: String::new(),
                targets: Vec::new(),
                began: at(us),
                healed: None,
                effects: 1,
                planned: false,
            });
        }
        for &(us, mark) in marks {
            let fact = Fact::Mark { mark, about: None };
            records.observations.push(Observation {
                instant: at(us),
                node: NodeIndex(0),
                shard: Shard(0),
                fact,
            });
        }
        strikes(&records).into_iter().map(|fault| fault.moment).collect()
    }

    #[test]
    fn a_fault_is_placed_by_the_steps_before_it() {
        let marks = [
            (1, Mark::Writable),
            (20, Mark::Suspected),
            (30, Mark::Declared),
            (40, Mark::Elected),
            (50, Mark::Writable),
            (60, Mark::Settled),
        ];
        let all = [
            InjectionStage::Calm,
            InjectionStage::Detect,
            InjectionStage::Elect,
            InjectionStage::Promote,
            InjectionStage::Redirect,
            InjectionStage::After,
            InjectionStage::Detect,
        ];
        assert_eq!(moments(&[10, 25, 35, 45, 55, 65, 75], &marks), all);
        assert_eq!(moments(&[10], &[]), [InjectionStage::Calm]);
    }

    #[test]
    fn a_fault_that_ended_without_a_failover_is_not_being_detected() {
        let mut records = Records::default();
        for (kind, began, healed) in [("terminate", 1, Some(2)), ("command", 20, None), ("crash", 40, None)] {
            let began = at(began * 1_000_000);
            let healed = healed.map(|s| at(s * 1_000_000));
            let kind = kind.to_owned();
            let label = String::new();
            let targets = Vec::new();
            let fault = FaultRecord { kind, label, targets, began, healed, effects: 1, planned: true };
            records.journal.faults.push(fault);
        }
        let all = moments_of(records, &[42_000_000], &[]);
        assert_eq!(
            all,
            [InjectionStage::Calm, InjectionStage::After, InjectionStage::After, InjectionStage::Detect]
        );
    }

    #[test]
    fn a_fault_without_an_effect_is_told_from_one_that_acted() {
        let mut records = Records::default();
        for effects in [0, 1] {
            let kind = "cut".into();
            let label = String::new();
            let targets = Vec::new();
            let began = at(effects);
            let fault = FaultRecord { kind, label, targets, began, healed: None, effects, planned: false };
            records.journal.faults.push(fault);
        }
        records.journal.without_effect.insert(0, "it was over too early".into());
        let told: Vec<_> = strikes(&records).into_iter().map(|fault| (fault.inert, fault.why)).collect();
        assert_eq!(told, [(true, Some("it was over too early".into())), (false, None)]);
    }

    #[test]
    fn a_reset_needs_no_open_connection_while_the_dns_is_faulty() {
        let fault = |kind: &str, began, healed, effects| FaultRecord {
            kind: kind.into(),
            label: String::new(),
            targets: Vec::new(),
            began: at(began),
            healed: Some(at(healed)),
            effects,
            planned: false,
        };
        let mut records = Records::default();
        records.journal.faults = vec![
            fault("dns", 1, 5, 1),
            fault("reset", 2, 3, 0),
            fault("cut", 3, 4, 0),
            fault("pause", 6, 9, 1),
            fault("reset", 7, 8, 0),
        ];
        let inert: Vec<bool> = strikes(&records).iter().map(|fault| fault.inert).collect();
        assert_eq!(inert, [false, false, true, false, true]);
    }

    #[test]
    fn the_election_of_the_first_primary_is_no_failover() {
        let mut records = Records::default();
        records.history.operations.push(Operation {
            process: 0,
            client: NodeIndex(0),
            purpose: Purpose::Workload,
            key: KeyIndex(0),
            action: Action::Append(1),
            bytes: 1,
            invoked: at(4),
            completed: Some(at(5)),
            outcome: Outcome::Ok(Returned::Done),
            answered_by: None,
        });
        let marks = [(1, Mark::Declared), (2, Mark::Elected), (3, Mark::Promoted)];
        assert_eq!(moments(&[10], &marks), [InjectionStage::Redirect]);
        assert_eq!(moments_of(records, &[10], &marks), [InjectionStage::Calm]);
    }
}
