//! Defines the faults of the drills. They are written as a person would write them in a scenario, without the fields that have
//! their default.

use crate::standard::ms;
use firedrill_scenario::Span;
use firedrill_scenario::faults::{Direction, DiskHarm, DnsHarm, Keeps, OldPrimary};
use serde_json::{Value, json};
use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Primary,
    PrimaryOfShard(usize),
    Replica,
    Replicas,
    /// The first client of the workload.
    Client,
    Data,
    Arbiters,
    /// The targets of the fault before.
    Same,
    /// A member, a machine, or any target that the user has written.
    Named(String),
    /// The pod of a member, without its node.
    Pod(String),
    ZoneOf(Box<Target>),
    Several(Vec<Target>),
}

/// The start of a fault. All times of this module are in ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum At {
    Time(u64),
    /// Each seed draws a time from this range.
    Between(u64, u64),
    /// The deployment is whole again after the fault before.
    Whole,
    /// This long after the end of the fault before.
    AfterHeal(u64),
    /// This long after the start of the fault before.
    AfterStart(u64),
    /// The target sends something for the first time in this range.
    FirstSend(u64, u64),
}

/// The kind of a fault, with its target and its length. The manual's page about faults explains each kind.
#[derive(Clone, Debug)]
pub(crate) enum Action {
    Crash(Target, Restart),
    HostCrash {
        target: Target,
        down: u64,
    },
    Terminate {
        target: Target,
        grace: u64,
        down: u64,
    },
    Upgrade {
        target: Target,
        grace: u64,
        back: bool,
    },
    Pause {
        target: Target,
        lasts: u64,
    },
    Cut {
        target: Target,
        lasts: u64,
        with_client: bool,
    },
    CutLink(Link),
    Clock {
        target: Target,
        skew: Skew,
        lasts: u64,
    },
    Hang {
        target: Target,
        program: String,
        lasts: u64,
    },
    Disk {
        target: Target,
        harm: DiskHarm,
        lasts: u64,
    },
    Dns {
        target: Target,
        harm: DnsHarm,
        lasts: u64,
    },
    Reset(Target),
    Idle {
        target: Target,
        from: Target,
        after: u64,
        lasts: u64,
    },
    Failover {
        target: Target,
        to: String,
        old_primary: OldPrimary,
        takes: u64,
    },
    /// An operator's planned command, which is measured as a switchover.
    Command {
        target: Target,
        words: String,
    },
    /// A command on the target of the fault before. If it fails, the run is inconclusive.
    FollowUp(String),
    /// A command on each of these targets.
    FollowUpOnEach(Target, String),
    Runbook(Vec<String>),
    RepeatedRunbook {
        commands: Vec<String>,
        times: u64,
        every: Span,
    },
    Restore {
        cycle: Span,
        before_start: Vec<String>,
        commands: Vec<String>,
        calculated: Option<u64>,
        destroy: Option<String>,
        back: Option<u64>,
        delay: Option<u64>,
    },
}

/// A cut between two groups, which both still reach all others.
#[derive(Clone, Debug)]
pub(crate) struct Link {
    pub target: Target,
    pub from: Target,
    pub direction: Direction,
    pub lasts: u64,
    /// Whether one client is on the side of the target.
    pub with_client: bool,
    /// The number of cuts, and the time from the start of one to that of the next.
    pub repeats: Option<(u64, u64)>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Skew {
    Ahead(u64),
    Behind(u64),
    /// The clocks run fast by this many parts per million.
    Drift(i64),
}

/// The way in which a killed process returns.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Restart {
    After(u64),
    WithoutVolumeAfter(u64),
    /// Docker or the kubelet chooses the time.
    ByPolicy,
    Never,
}

#[derive(Clone, Debug)]
pub(crate) struct Fault {
    pub action: Action,
    pub at: At,
}

impl Target {
    pub fn named(name: &str) -> Target {
        Target::Named(name.to_owned())
    }

    pub fn all(names: &[impl AsRef<str>]) -> Target {
        Target::Several(names.iter().map(|name| Target::named(name.as_ref())).collect())
    }
}

impl fmt::Display for Target {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Primary => out.write_str("primary"),
            Target::PrimaryOfShard(shard) => write!(out, "primary:{shard}"),
            Target::Replica => out.write_str("replica"),
            Target::Replicas => out.write_str("replicas"),
            Target::Client => out.write_str("client"),
            Target::Data => out.write_str("data"),
            Target::Arbiters => out.write_str("arbiters"),
            Target::Same => out.write_str("same"),
            Target::Named(name) => out.write_str(name),
            Target::Pod(name) => write!(out, "pod:{name}"),
            Target::ZoneOf(target) => write!(out, "zone:{target}"),
            Target::Several(all) => {
                out.write_str(&Vec::from_iter(all.iter().map(Target::to_string)).join("+"))
            }
        }
    }
}

impl At {
    fn to_json(self, target: Option<&Target>) -> Value {
        match self {
            At::FirstSend(from, until) => {
                let during = At::Between(from, until).to_json(None);
                json!({ "on": "after_send", "by": target.map(Target::to_string), "during": during })
            }
            At::Time(time) => json!(ms(time)),
            At::Between(from, until) => json!(format!("{}..{}", ms(from), ms(until))),
            At::Whole => json!({ "on": "whole", "plus": "1s" }),
            At::AfterStart(delay) => json!({ "on": "began", "plus": ms(delay) }),
            At::AfterHeal(delay) => json!({ "on": "healed", "plus": ms(delay) }),
        }
    }
}

impl Action {
    pub fn at(self, at: At) -> Fault {
        Fault { action: self, at }
    }

    pub fn target(&self) -> Option<&Target> {
        match self {
            Action::Crash(target, _)
            | Action::HostCrash { target, .. }
            | Action::Terminate { target, .. }
            | Action::Upgrade { target, .. }
            | Action::Pause { target, .. }
            | Action::Cut { target, .. }
            | Action::CutLink(Link { target, .. })
            | Action::Clock { target, .. }
            | Action::Hang { target, .. }
            | Action::Disk { target, .. }
            | Action::Dns { target, .. }
            | Action::Reset(target)
            | Action::FollowUpOnEach(target, _)
            | Action::Idle { target, .. }
            | Action::Failover { target, .. }
            | Action::Command { target, .. } => Some(target),
            Action::FollowUp(_) => Some(&Target::Same),
            Action::Runbook(_) | Action::RepeatedRunbook { .. } | Action::Restore { .. } => None,
        }
    }

    /// Returns the name of its kind in a scenario, and its own fields. A field that is null is not written.
    fn fields(&self) -> (&'static str, Value) {
        match self {
            Action::Crash(_, Restart::After(down)) => ("crash", json!({ "restart_after": ms(*down) })),
            Action::Crash(_, Restart::WithoutVolumeAfter(down)) => {
                ("crash", json!({ "restart_after": ms(*down), "data": Keeps::VolumeLost }))
            }
            Action::Crash(_, Restart::ByPolicy) => ("crash", json!({})),
            Action::Crash(_, Restart::Never) => ("crash", json!({ "forever": true })),
            Action::HostCrash { down, .. } => ("host_crash", json!({ "restart_after": ms(*down) })),
            Action::Terminate { grace, down, .. } => {
                ("terminate", json!({ "grace": ms(*grace), "restart_after": ms(*down) }))
            }
            Action::Upgrade { grace, back, .. } => ("upgrade", json!({ "grace": ms(*grace), "back": back })),
            Action::Pause { lasts, .. } => ("pause", json!({ "for": ms(*lasts) })),
            Action::Cut { lasts, with_client, .. } => {
                ("cut", json!({ "for": ms(*lasts), "with_clients": with_client.then_some(1) }))
            }
            Action::CutLink(link) => {
                let fields = json!({
                    "from": link.from.to_string(),
                    "direction": Some(link.direction).filter(|it| *it != Direction::Both),
                    "for": ms(link.lasts),
                    "with_clients": link.with_client.then_some(1),
                    "times": link.repeats.map(|(times, _)| times),
                    "every": link.repeats.map(|(_, every)| ms(every)),
                });
                ("cut", fields)
            }
            Action::Clock { skew, lasts, .. } => {
                let (field, size) = match *skew {
                    Skew::Ahead(time) => ("jump", json!(ms(time))),
                    Skew::Behind(time) => ("jump_back", json!(ms(time))),
                    Skew::Drift(ppm) => ("drift_ppm", json!(ppm)),
                };
                ("clock", json!({ field: size, "for": ms(*lasts) }))
            }
            Action::Hang { program, lasts, .. } => ("hang", json!({ "program": program, "for": ms(*lasts) })),
            Action::Disk { harm, lasts, .. } => ("disk", json!({ "harm": harm, "for": ms(*lasts) })),
            Action::Dns { harm, lasts, .. } => ("dns", json!({ "harm": harm, "for": ms(*lasts) })),
            Action::Reset(_) => ("reset", json!({})),
            Action::Idle { from, after, lasts, .. } => {
                ("idle", json!({ "from": from.to_string(), "after": ms(*after), "for": ms(*lasts) }))
            }
            Action::Failover { to, old_primary, takes, .. } => {
                ("failover", json!({ "to": to, "old_primary": old_primary, "takes": ms(*takes) }))
            }
            Action::Command { words, .. } => ("command", json!({ "words": words })),
            Action::FollowUp(words) => ("command", json!({ "words": words, "unplanned": true })),
            Action::FollowUpOnEach(_, words) => {
                ("command", json!({ "words": words, "unplanned": true, "each": true }))
            }
            Action::Runbook(commands) => ("runbook", json!({ "commands": commands })),
            Action::RepeatedRunbook { commands, times, every } => {
                ("runbook", json!({ "commands": commands, "times": times, "every": every }))
            }
            Action::Restore { cycle, before_start, commands, calculated, destroy, back, delay } => {
                let fields = json!({
                    "cycle": cycle,
                    "before_start": before_start,
                    "commands": commands,
                    "calculated": calculated.map(ms),
                    "destroy": destroy,
                    "back": back.map(ms),
                    "delay": delay.map(ms),
                });
                ("restore", fields)
            }
        }
    }
}

impl Fault {
    pub fn to_json(&self) -> Value {
        let (kind, mut fields) = self.action.fields();
        fields["at"] = self.at.to_json(self.action.target());
        fields["target"] = json!(self.action.target().map(Target::to_string));
        if let Value::Object(fields) = &mut fields {
            fields.retain(|_, value| !value.is_null());
        }
        json!({ kind: fields })
    }
}
