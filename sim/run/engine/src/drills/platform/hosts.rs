//! Injects faults into the services of hosts. They differ from containers only in their words, and in that nothing replaces them.

use super::compose::Compose;
use super::{Injection, Platform, Reason, Setting, Victim};
use crate::drills::fault::{Fault, Target};
use crate::drills::standard::in_words;

pub(super) struct Hosts<'a>(pub Compose<'a>);

impl Platform for Hosts<'_> {
    fn setting(&self) -> Setting<'_> {
        self.0.setting()
    }

    fn kill(&self, victim: &Victim) -> Injection {
        let then = match self.0.restarts(&victim.target) {
            true => ", and systemd restarts its unit".to_owned(),
            false => format!(". Its unit does not restart, and stays down for {}", in_words(self.long())),
        };
        Injection {
            description: format!("The processes of {} are killed{then}.", victim.words),
            ..self.0.kill(victim)
        }
    }

    fn kill_unattended(&self, victim: &Victim) -> Injection {
        Injection { fault: self.0.kill_unattended(victim).fault, ..self.kill(victim) }
    }

    fn restarter(&self) -> &'static str {
        "systemd"
    }

    fn stop(&self, victim: &Victim) -> Injection {
        let description = format!(
            "An operator restarts {} with `systemctl`, and kills it if it has not stopped after {}.",
            victim.words,
            in_words(self.grace(&victim.target))
        );
        Injection { description, ..self.0.stop(victim) }
    }

    fn recreate_all(&self) -> Result<(Vec<Fault>, Injection), Reason> {
        Err("the services run on hosts, which keep their files")
    }

    fn grace(&self, target: &Target) -> u64 {
        self.0.grace(target)
    }

    fn times_return(&self, fault: &Fault) -> bool {
        self.0.times_return(fault)
    }
}
