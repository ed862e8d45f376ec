//! Defines all that the engine, the drills and the search know about a system. The crate `firedrill-systems` implements it for the models
//! and for real programs, and [`own`] for a user's tokio code.

mod any;
pub mod own;
mod servers;

pub(crate) use any::registry;
pub use any::{AnySystem, Registry};
pub use servers::{DataPods, Servers, Started};

use crate::backends::{Backend, FinishedRun, RunOptions, Unsupported};
use crate::run::{Detail, Setup};
use crate::scenario::{Checked, Scenario, Span};
use firedrill_checkers::measure::{Linearizability, Voters};
use firedrill_checkers::record::{NodeIndex, Records, SimTime};
use firedrill_checkers::symptoms::Knowledge;
use firedrill_contract::{Failure, Key, Shard};
use firedrill_simulator::layout::Client;
use firedrill_simulator::simulation::Branching;
use firedrill_simulator::view::View;
use firedrill_simulator::world::Zones;
use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

/// A system with its settings, as the value of `system` in a scenario. The defaults fit servers that only `firedrill::own` can run.
#[allow(unused_variables, reason = "the defaults ignore their arguments")]
pub trait SystemUnderTest: Any + Debug + Send + Sync + erased_serde::Serialize {
    /// Its name in scenarios and reports.
    fn name(&self) -> &'static str;

    // Its machines.

    /// Returns who is there with these clients before anything has happened.
    fn view(&self, clients: &[Client], zones: &Zones, heal_at: SimTime) -> View;

    /// Returns the groups of nodes that its own files put on one machine.
    fn shared_machines(&self) -> Vec<Vec<String>> {
        Vec::new()
    }

    /// Returns the shard that owns a key.
    fn shard_of(&self, key: Key) -> Shard {
        Shard(0)
    }

    /// Whether its nodes can come back with another address.
    fn follows_addresses(&self) -> bool;

    /// Whether a run can tell which node is the primary, and so whether a failover took place.
    fn shows_failovers(&self) -> bool {
        true
    }

    /// Returns the time that it needs to form before the load may begin.
    fn warmup(&self) -> Span;

    /// Returns the time that replication needs after the last write, until final reads show what survived.
    fn quiesce(&self) -> Span;

    // Its kind.

    fn own_servers(&self) -> Option<&own::Config> {
        None
    }

    /// Whether it consists of real programs, and has no model.
    fn needs_real_programs(&self) -> bool {
        false
    }

    /// Returns the user's own containers, if it consists of those.
    fn container_set(&self) -> Option<&dyn ContainerSet> {
        None
    }

    fn runs_containers(&self) -> bool {
        self.container_set().is_some()
    }

    /// Returns the profiles of its servers, or says which of the user's own is invalid.
    fn servers(&self) -> Result<Servers, String> {
        Ok(Servers {
            catalog: firedrill_gallery::profiles::Catalog::built_in().clone(),
            ids: Vec::new(),
            description: None,
        })
    }

    /// Returns the names of its members and images, which are no secrets even if a password equals one.
    fn public_names(&self) -> Vec<String> {
        Vec::new()
    }

    /// Whether its servers are Pika's, whose reports have other words than those of Redis.
    fn is_pika(&self) -> bool {
        false
    }

    // Its part in the checks of a scenario.

    /// Refuses impossible settings, and the parts of a scenario that have no meaning for this system.
    fn check(&self, scenario: &Scenario) -> Checked {
        Ok(())
    }

    /// Describes the settings that ask for what can never come true. A real system takes them without a word, but each may be a slip.
    fn hopeless_settings(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns further warnings about settings that are suspicious but may be intended.
    fn warnings(&self, scenario: &Scenario) -> Vec<String> {
        Vec::new()
    }

    /// Says why this machine cannot run its programs, if it cannot.
    fn missing_program(&self) -> Option<String> {
        None
    }

    /// Returns the names that its settings refer to.
    fn mentions(&self) -> Vec<Mention> {
        Vec::new()
    }

    /// Says how its nodes would come to use host names.
    fn help_for_host_names(&self) -> &'static str {
        "`cut` makes a node unreachable"
    }

    // An operator's commands.

    /// Returns the names in a command. `all` are the commands of the scenario, because one may name what another one makes.
    fn mentions_in_command(&self, words: &str, all: &[String]) -> Vec<Mention> {
        Vec::new()
    }

    /// Says why no node would take a command, and what to write instead.
    fn refuses_command(&self, words: &str) -> Option<(String, String)> {
        None
    }

    /// Returns the exit code with which a real server ends because a command asks it to, if it does.
    fn exit_code_on_command(&self, words: &str) -> Option<u8> {
        None
    }

    /// Whether an answer says that its command found nothing to act on.
    fn command_matched_nothing(&self, words: &str, answer: &str) -> bool {
        false
    }

    /// Whether the lack of an answer is what a command does: it ends the server, or blocks it for longer than the operator waits.
    fn command_explains(&self, words: &str, unanswered: Failure) -> bool {
        false
    }

    // Its runs.

    /// Checks whether a backend can run a scenario of this system.
    fn check_support(&self, backend: Backend, scenario: &Scenario) -> Result<(), Unsupported> {
        Err(Unsupported::OwnCode)
    }

    /// Returns the flags of the command line that choose its real programs on a backend. Each flag begins with a space.
    fn flags_for_programs(&self, backend: Backend) -> String {
        String::new()
    }

    /// Builds its model on the kernel, if it has one.
    fn kernel<'a>(
        &self,
        scenario: &'a Scenario,
        seed: u64,
        detail: &Detail,
    ) -> Option<(Setup<'a>, Box<dyn Branching>)> {
        None
    }

    /// Runs one seed on any other backend that [supports](Self::check_support) the scenario.
    fn run(
        &self,
        backend: Backend,
        scenario: &Scenario,
        seed: u64,
        detail: &Detail,
        options: RunOptions,
    ) -> FinishedRun {
        unreachable!("no backend supports this system")
    }

    /// Returns the number of starts of its real programs that all seeds share, or 0 if each seed has its own.
    fn starts(&self) -> u32 {
        0
    }

    // Its part in the verdict.

    /// Returns the kind of node that votes on failovers, if the checks can explain a missing failover from their steps.
    fn voters(&self) -> Option<Voters> {
        None
    }

    /// Whether the data nodes decide by majority. Such servers pass a request on to their leader, so clients need not choose a node.
    fn has_equal_peers(&self) -> bool {
        false
    }

    /// Returns what the profiles of its servers know about the symptoms of a run.
    fn knowledge(&self) -> Knowledge {
        Knowledge::default()
    }

    /// Checks the data that its clients read beside the workload's keys. Returns `None` if there is none, or if it is consistent.
    fn judge_further_data(&self, scenario: &Scenario, records: &Records) -> Option<Linearizability> {
        None
    }

    /// Says that the model runs in the place of a release that it does not describe, if it does. Such a scenario never passes.
    fn stand_in(&self) -> Option<String> {
        None
    }

    /// Whether real servers get the option that an entry of `not_simulated` is about.
    fn real_servers_cover(&self, entry: &str) -> bool {
        false
    }
}

/// The containers of a Compose project or of manifests.
pub trait ContainerSet {
    /// Returns the digests that the files and images had when the drills were written.
    fn stored_digests(&self) -> &BTreeMap<String, String>;

    /// Returns the time after which a fault leaves a killed container to the platform, unless that would not restart it.
    fn restart_delay(&self, node: NodeIndex) -> Option<Span>;

    /// Returns the extra time that a command gets for the data of `--data-size`.
    fn time_for_data(&self) -> Duration;

    fn images_of_data_nodes(&self) -> Vec<String>;

    /// Starts the containers once, or says why they do not start.
    fn start_once(&self) -> Result<Started, String>;
}

/// A name in a scenario that refers to a part of the system. One that is not known is refused before the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mention {
    /// Its path inside the system's settings, as `reshard.from`; of no meaning in a command.
    pub place: String,
    /// The name as it is written.
    pub name: String,
    /// The kind of thing that it should name: `node`, `group`, `command`.
    pub is: &'static str,
    /// The names that may stand there.
    pub known: Vec<String>,
}
