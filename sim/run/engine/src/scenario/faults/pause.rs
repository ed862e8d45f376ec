//! Defines pauses: a process stops running (SIGSTOP, a long garbage collection, CPU starvation), or a virtual machine
//! is frozen (live migration, a snapshot).

use super::{Injectable, Plan, Timing, named};
use firedrill_simulator::view::View;
use firedrill_simulator::world::Action;
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// The process is paused. Its clocks keep running, and its host keeps accepting connections and data for it. When
    /// the process resumes, overdue timers fire and it reads what has arrived.
    pub struct Pause for {
        /// The processes to pause.
        pub target: String,
        /// Whether the process pauses after its next step has made a decision but before it sends the messages. They
        /// are sent when the process resumes.
        #[serde(default)]
        pub hold_outputs: bool,
    }
}

impl Injectable for Pause {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let pause = |node| Action::Pause { node, hold_outputs: self.hold_outputs };
        Plan {
            label: format!("{} paused", named(view, &targets)),
            actions: targets.iter().copied().map(pause).collect(),
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            ..Plan::default()
        }
    }
}

fault! {
    /// The whole machine is frozen, including its clocks.
    pub struct Suspend for {
        /// The processes whose machines are frozen.
        pub target: String,
    }
}

impl Injectable for Suspend {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let hosts = view.hosts_of(&view.resolve(&self.target, random));
        let targets: Vec<_> = hosts.iter().flat_map(|host| view.processes_on(*host)).collect();
        Plan {
            label: format!("machine of {} suspended", named(view, &targets)),
            actions: hosts.into_iter().map(Action::Suspend).collect(),
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            ..Plan::default()
        }
    }
}
