//! Says how each platform kills, stops, wipes and upgrades a member, or why it cannot. All times are in ms.

mod compose;
mod hosts;
pub mod kubernetes;
pub mod models;
mod programs;

use crate::drills::fault::{self, Fault, Target};
use crate::drills::profile::Upgrade;
use crate::drills::standard::{BEYOND_RECOVERY_MS, RESTART_MS, in_words};
use crate::scenario::faults::{self, Crash, Keeps};
use crate::scenario::{At, Span};
use crate::topology::NodeRole;
use crate::topology::{PlatformKind, Topology};

/// The reason why a deployment does not get a drill, in words for the user.
pub type Reason = &'static str;

/// The target of a fault, with its name in a description.
#[derive(Clone)]
pub struct Victim {
    pub target: Target,
    pub words: String,
}

/// One failure or one action of an operator, as a platform carries it out.
pub struct Injection {
    /// The drill sets its start.
    pub fault: Fault,
    pub description: String,
    /// The time until the victim is back. It is `None` if the platform replaces the victim at its own pace.
    pub down: Option<u64>,
    /// The time until the deployment should work again.
    pub lasts: u64,
}

/// The part of a rolling upgrade that a drill asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Rollout {
    All,
    AllButPrimary,
    Back,
}

/// The facts about the deployment that every platform needs.
#[derive(Clone, Copy)]
pub struct Setting<'a> {
    pub topology: &'a Topology,
    /// The time that the drills leave for a failover.
    pub recovery: u64,
    /// The limit on an outage.
    pub limit: u64,
}

impl Setting<'_> {
    /// The time that a long fault must outlast. Within the limit, a deployment could pass by waiting for the fault's end.
    fn outlasted(&self) -> u64 {
        self.recovery.max(self.limit)
    }
}

/// The defaults describe members that stay on their machines.
pub trait Platform {
    fn setting(&self) -> Setting<'_>;

    /// Kills the victim's process. An operator starts it again if the platform does not.
    fn kill(&self, victim: &Victim) -> Injection;

    /// Kills the victim's process while no operator is there.
    fn kill_unattended(&self, victim: &Victim) -> Injection {
        self.kill(victim)
    }

    /// Names what starts a killed process again.
    fn restarter(&self) -> &'static str;

    /// Restarts the victim as an operator would, with time to shut down.
    fn stop(&self, victim: &Victim) -> Injection;

    /// Replaces the victim's disk with an empty one.
    fn wipe(&self, victim: &Victim) -> Result<Injection, Reason> {
        let description = format!(
            "The process of {} is killed and loses its data. It is back with a new disk {} later.",
            victim.words,
            in_words(RESTART_MS)
        );
        let crash = Crash { data: Keeps::VolumeLost, ..fault::crash(&victim.target, RESTART_MS) };
        Ok(self.setting().brief(crash, description))
    }

    /// Cuts the power of the victim's machine for longer than a failover takes.
    fn power_off(&self, victim: &Victim) -> Injection {
        let down = self.outage();
        let description =
            format!("The {} loses power for {}.", self.part_of(victim, "machine"), in_words(down));
        Injection::lasting(down, fault::host_crash(&victim.target, down), description)
    }

    /// Cuts the power of the victim's machine in a drill that has no other fault, and can therefore afford a longer absence.
    fn lose_machine(&self, victim: &Victim) -> Injection {
        self.power_off(victim)
    }

    /// Cuts the power of all machines in the victim's zone.
    fn lose_zone(&self, _: &Victim) -> Result<Injection, Reason> {
        Err("the deployment has no zones")
    }

    /// Cuts the power of all machines for a moment.
    fn power_cycle_all(&self) -> Injection {
        let topology = self.setting().topology;
        let mut all = vec![Target::Data];
        all.extend((!topology.names(NodeRole::Arbiter).is_empty()).then_some(Target::Arbiters));
        for role in [NodeRole::Proxy, NodeRole::Service, NodeRole::Operator] {
            all.extend(topology.names(role).into_iter().map(Target::named));
        }
        let description = format!(
            "All machines lose power at the same time, and start again {} later.",
            in_words(RESTART_MS)
        );
        self.setting().brief(fault::host_crash(&Target::Several(all), RESTART_MS), description)
    }

    /// Replaces all containers together, and keeps their volumes. The injection is for the data nodes, and the faults, which begin
    /// with it, are for any containers that need other terms.
    fn recreate_all(&self) -> Result<(Vec<Fault>, Injection), Reason> {
        Err("the programs do not run in containers")
    }

    /// Cuts the victim and one client off for longer than a failover takes.
    fn isolate(&self, victim: &Victim) -> Injection {
        Injection::isolation(victim, self.outage())
    }

    /// Replaces the other members first, then the replicas, and last the primary. Each injection comes with its target.
    fn upgrade(&self, upgrade: &Upgrade, rollout: Rollout) -> Result<Vec<(Target, Injection)>, Reason> {
        let all_data = self.setting().topology.names(NodeRole::Data);
        let (data, others): (Vec<&str>, Vec<&str>) =
            upgrade.members.iter().map(String::as_str).partition(|name| all_data.contains(name));
        // Among several targets, the fault `upgrade` takes one that has the other release, and the primary last.
        let mut targets: Vec<Target> = others.into_iter().map(Target::named).collect();
        targets.extend(
            data.iter().map(|name| if data.len() == 1 { Target::named(name) } else { Target::all(&data) }),
        );
        if rollout == Rollout::AllButPrimary {
            targets.pop();
        }
        if targets.is_empty() {
            return Err("the upgrade replaces only one member");
        }
        let replace = |target: Target| {
            let grace = Span::millis(self.grace(&target));
            let upgrade = faults::Upgrade::new(target.to_string(), grace, rollout == Rollout::Back);
            let injection = Injection { fault: upgrade.into(), ..self.stop(&target.clone().into()) };
            (target, injection)
        };
        Ok(targets.into_iter().map(replace).collect())
    }

    /// The time that a target gets to shut down.
    fn grace(&self, target: &Target) -> u64;

    /// The length of a fault that outlasts a failover and the limit on an outage.
    fn long(&self) -> u64 {
        self.setting().outlasted() + BEYOND_RECOVERY_MS
    }

    /// The length of a machine's failure that both the servers and the platform must notice.
    fn outage(&self) -> u64 {
        self.long()
    }

    /// The start of the first fault, if it does not follow from the profile.
    fn fixed_start(&self) -> Option<At> {
        None
    }

    /// Whether a member that returns may need an operator's command, for which a drill must leave time.
    fn needs_repairs(&self) -> bool {
        true
    }

    /// Names the victim's process, disk or machine in a description, without an article.
    fn part_of(&self, victim: &Victim, part: &str) -> String {
        format!("{part} of {}", victim.words)
    }

    /// The time that the platform may add until a deployment has recovered.
    fn comeback(&self) -> u64 {
        0
    }

    /// Whether the platform chooses the time at which the target of a fault is back.
    fn times_return(&self, _: &Fault) -> bool {
        false
    }

    /// Returns the target that affects a member without the other members of its machine.
    fn alone(&self, name: &str) -> Target {
        Target::named(name)
    }

    /// Returns the command that destroys a data node before a restore, unless a kill does that.
    fn destroy_command(&self) -> Option<String> {
        None
    }
}

impl<'a> Setting<'a> {
    pub fn platform(self) -> Box<dyn Platform + 'a> {
        match &self.topology.platform {
            PlatformKind::Compose if self.topology.is_on_hosts => {
                Box::new(hosts::Hosts(compose::Compose(self)))
            }
            PlatformKind::Compose => Box::new(compose::Compose(self)),
            PlatformKind::Kubernetes(pods) => Box::new(kubernetes::Kubernetes { setting: self, pods }),
            PlatformKind::Programs => Box::new(programs::Programs(self)),
        }
    }

    /// Returns an injection whose victim is back at once, although a failover may follow.
    pub fn brief(self, fault: impl Into<Fault>, description: String) -> Injection {
        Injection {
            fault: fault.into(),
            description,
            down: Some(RESTART_MS),
            lasts: self.recovery.max(RESTART_MS),
        }
    }
}

impl Victim {
    pub fn new(target: Target, words: &str) -> Victim {
        Victim { target, words: words.to_owned() }
    }

    pub fn primary() -> Victim {
        Victim::new(Target::Primary, "the primary")
    }

    pub fn member(name: &str) -> Victim {
        Target::named(name).into()
    }

    /// Names the victim's container, pod, node or zone, without an article.
    pub fn own(&self, part: &str) -> String {
        match self.target {
            Target::Primary => format!("primary's {part}"),
            _ => format!("{part} of {}", self.words),
        }
    }

    /// Names the victim at the beginning of a sentence.
    pub fn as_subject(&self) -> String {
        self.words.strip_prefix("the ").map_or_else(|| self.words.clone(), |rest| format!("The {rest}"))
    }
}

impl From<Target> for Victim {
    fn from(target: Target) -> Victim {
        Victim { words: target.to_string(), target }
    }
}

impl Injection {
    /// Returns an injection at whose end the deployment should work.
    pub fn lasting(lasts: u64, fault: impl Into<Fault>, description: String) -> Injection {
        Injection { fault: fault.into(), description, down: Some(lasts), lasts }
    }

    fn isolation(Victim { target, words }: &Victim, lasts: u64) -> Injection {
        let description = format!(
            "A partition separates {words} and one client from everything else for {}.",
            in_words(lasts)
        );
        Injection::lasting(lasts, fault::cut_with_client(target, lasts), description)
    }
}
