//! Injects faults into the processes of a description, which a supervisor such as systemd runs.

use super::{Injection, Platform, Setting, Victim};
use crate::drills::fault::{self, Target};
use crate::drills::standard::{RESTART_MS, in_words};

const GRACE_MS: u64 = 30_000;

pub(super) struct Programs<'a>(pub Setting<'a>);

impl Platform for Programs<'_> {
    fn setting(&self) -> Setting<'_> {
        self.0
    }

    fn kill(&self, Victim { target, words }: &Victim) -> Injection {
        let description = format!(
            "The process of {words} is killed, and its supervisor starts it again {} later.",
            in_words(RESTART_MS)
        );
        self.0.brief(fault::crash(target, RESTART_MS), description)
    }

    fn restarter(&self) -> &'static str {
        "its supervisor"
    }

    fn stop(&self, Victim { target, words }: &Victim) -> Injection {
        let restart = fault::terminate(target, GRACE_MS, RESTART_MS);
        self.0.brief(restart, format!("An operator restarts {words}, as `systemctl restart` does it."))
    }

    fn grace(&self, _: &Target) -> u64 {
        GRACE_MS
    }
}
