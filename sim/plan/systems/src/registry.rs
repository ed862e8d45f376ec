//! Gives the engine the built-in systems.

use crate::{
    Problem, SystemConfig, SystemSettings, Visit, backends, kubernetes, memgraph, servers, warnings,
};
use firedrill_checkers::measure::{Linearizability, Voters};
use firedrill_checkers::record::{NodeIndex, Records, SimTime};
use firedrill_checkers::symptoms::Knowledge;
use firedrill_checkers::text::shell_word;
use firedrill_contract::units::Span;
use firedrill_contract::{Failure, Key, Shard};
use firedrill_engine::backends::{Backend, FinishedRun, RunOptions, Unsupported};
use firedrill_engine::run::{Detail, Setup, kernel_settings};
use firedrill_engine::scenario::faults::Command;
use firedrill_engine::scenario::{Checked, Invalid, Scenario, Workload, clients_of};
use firedrill_engine::system::{
    AnySystem, ContainerSet, DataPods, Mention, Registry, Servers, Started, SystemUnderTest, own,
};
use firedrill_engine::topology::NodeRole;
use firedrill_protocols::agent::settings::Writers;
use firedrill_protocols::redis::commands::operator;
use firedrill_protocols::redis::version::{Product, Version};
use firedrill_simulator::layout::{Client, Network, SIMULATED};
use firedrill_simulator::simulation::Branching;
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Layout, Zones};
use schemars::JsonSchema;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const USUAL_STARTS: u32 = 4;

inventory::submit!(Registry {
    read: |from| erased_serde::deserialize::<SystemConfig>(from).map(AnySystem::new),
    schema: SystemConfig::json_schema,
    names_with_defaults: || SystemConfig::defaults().iter().map(SystemConfig::name).collect(),
    release_meant,
    drop_start: backends::snapshot_threads::drop_start,
    build_id: env!("FIREDRILL_BUILD_ID"),
});

/// The machines and processes of a scenario, in its zones.
pub fn layout_of<T: SystemSettings>(scenario: &Scenario, system: &T, network: Network) -> Layout<T::System> {
    system.layout(network, &clients_of(scenario)).placed(&scenario.zones)
}

impl SystemConfig {
    /// Returns the system of a scenario.
    pub fn of(scenario: &Scenario) -> &SystemConfig {
        scenario.system.downcast().expect("the registry reads every system as this type")
    }

    /// Changes the system of a scenario, and returns the result of that change.
    pub fn edit<T>(scenario: &mut Scenario, change: impl FnOnce(&mut SystemConfig) -> T) -> T {
        let mut system = SystemConfig::of(scenario).clone();
        let result = change(&mut system);
        scenario.system = AnySystem::new(system);
        result
    }
}

impl SystemUnderTest for SystemConfig {
    fn name(&self) -> &'static str {
        SystemConfig::name(self)
    }

    fn view(&self, clients: &[Client], zones: &Zones, heal_at: SimTime) -> View {
        whichever!(self, system => View::new(&system.layout(SIMULATED, clients).placed(zones), heal_at))
    }

    fn shared_machines(&self) -> Vec<Vec<String>> {
        match self {
            SystemConfig::Compose(project) => project.machines(),
            _ => Vec::new(),
        }
    }

    fn shard_of(&self, key: Key) -> Shard {
        whichever!(self, system => SystemSettings::shard_of(system, key))
    }

    fn follows_addresses(&self) -> bool {
        whichever!(self, system => system.follows_addresses())
    }

    fn shows_failovers(&self) -> bool {
        self.topology().is_none_or(|topology| topology.has_primary)
    }

    fn warmup(&self) -> Span {
        whichever!(self, system => system.warmup())
    }

    fn quiesce(&self) -> Span {
        whichever!(self, system => system.quiesce())
    }

    fn own_servers(&self) -> Option<&own::Config> {
        if let SystemConfig::Own(servers) = self { Some(servers) } else { None }
    }

    fn needs_real_programs(&self) -> bool {
        matches!(self, SystemConfig::Programs(_)) || self.runs_containers()
    }

    fn container_set(&self) -> Option<&dyn ContainerSet> {
        self.containers().map(|_| self as &dyn ContainerSet)
    }

    fn servers(&self) -> Result<Servers, String> {
        let catalog = servers::read_catalog(self).map_err(|why| why.to_string())?;
        let ids = servers::products(self, &catalog).iter().map(|product| product.id().to_owned()).collect();
        let description = match self {
            SystemConfig::Programs(config) => {
                Some((config.software.clone(), serde_json::json!(config.settings)))
            }
            _ => None,
        };
        Ok(Servers { catalog, ids, description })
    }

    fn public_names(&self) -> Vec<String> {
        let members = self.topology().unwrap_or_default().members;
        members.into_iter().flat_map(|member| [member.name, member.image]).collect()
    }

    fn is_pika(&self) -> bool {
        matches!(self, SystemConfig::Sentinel(config) if config.version.is_pika())
    }

    fn check(&self, scenario: &Scenario) -> Checked {
        match self {
            SystemConfig::Agent(agent)
                if agent.options.writers == Writers::Anywhere
                    && matches!(scenario.workload, Workload::Register(_)) =>
            {
                let what = "a system in which every node accepts writes supports only lists";
                return Err(Invalid::new("workload.register", what).help("use the workload `append`"));
            }
            SystemConfig::Programs(programs) => {
                let Some(mistake) = programs.mistake() else { return Ok(()) };
                let place = format!("system.programs{}", mistake.place);
                return Err(Invalid { place, what: mistake.what, help: mistake.help, line: mistake.line });
            }
            SystemConfig::Kubernetes(config) => kubernetes::check(config, scenario)?,
            _ => {}
        }
        for problem in self.problems() {
            if let Problem::Impossible(what) = problem {
                return Err(Invalid::new("system", what));
            }
        }
        Ok(())
    }

    fn hopeless_settings(&self) -> Vec<String> {
        let hopeless = |problem| if let Problem::Hopeless(what) = problem { Some(what) } else { None };
        self.problems().into_iter().filter_map(hopeless).collect()
    }

    fn warnings(&self, scenario: &Scenario) -> Vec<String> {
        warnings::all(scenario)
    }

    fn missing_program(&self) -> Option<String> {
        let SystemConfig::Programs(system) = self else { return None };
        system.find_installed().err().map(|why| format!("It cannot run on this machine, because {why}."))
    }

    fn mentions(&self) -> Vec<Mention> {
        whichever!(self, system => system.mentions())
    }

    fn help_for_host_names(&self) -> &'static str {
        match self {
            SystemConfig::Sentinel(_) => {
                "set `resolve-hostnames` and `announce-hostnames` in `system.sentinel`, or use `cut`"
            }
            _ => "`cut` makes a node unreachable",
        }
    }

    fn mentions_in_command(&self, words: &str, all: &[String]) -> Vec<Mention> {
        whichever!(self, system => system.mentions_in_command(words, all))
    }

    fn refuses_command(&self, words: &str) -> Option<(String, String)> {
        whichever!(self, system => system.refuses_command(words))
    }

    fn exit_code_on_command(&self, words: &str) -> Option<u8> {
        whichever!(self, system => system.exit_code_on_command(words))
    }

    fn command_matched_nothing(&self, words: &str, answer: &str) -> bool {
        operator::matched_nothing(words, answer)
    }

    fn command_explains(&self, words: &str, unanswered: Failure) -> bool {
        match unanswered {
            Failure::Disconnected => operator::ends_the_server(words),
            Failure::Timeout => operator::takes(words) >= Command::PATIENCE,
            _ => false,
        }
    }

    fn check_support(&self, backend: Backend, scenario: &Scenario) -> Result<(), Unsupported> {
        backends::check_support(backend, scenario)
    }

    fn flags_for_programs(&self, backend: Backend) -> String {
        let named =
            self.program().map(|program| format!(" --run {}", shell_word(program))).unwrap_or_default();
        match backend {
            Backend::Binary => {
                let servers =
                    if backends::installation::is_usual(self) { " --real".to_owned() } else { named };
                self.companions()
                    .iter()
                    .fold(servers, |flags, name| format!("{flags} --with {}", shell_word(name)))
            }
            Backend::Tcp => named,
            Backend::Kernel | Backend::Turmoil | Backend::Docker => String::new(),
        }
    }

    fn kernel<'a>(
        &self,
        scenario: &'a Scenario,
        seed: u64,
        detail: &Detail,
    ) -> Option<(Setup<'a>, Box<dyn Branching>)> {
        struct Build<'a, 'b>(&'a Scenario, u64, &'b Detail);
        impl<'a> Visit for Build<'a, '_> {
            type Out = (Setup<'a>, Box<dyn Branching>);
            fn visit<T: SystemSettings>(self, system: &T) -> Self::Out {
                let Build(scenario, seed, detail) = self;
                let layout = layout_of(scenario, system, SIMULATED);
                let setup = Setup::new(scenario, &layout);
                let settings = kernel_settings(scenario, &layout, seed, detail);
                (setup, (T::worlds().kernel)(layout, settings))
            }
        }
        self.accept(Build(scenario, seed, detail))
    }

    fn run(
        &self,
        backend: Backend,
        scenario: &Scenario,
        seed: u64,
        detail: &Detail,
        options: RunOptions,
    ) -> FinishedRun {
        backends::run(backend, scenario, seed, detail, options)
    }

    fn starts(&self) -> u32 {
        match self {
            SystemConfig::Programs(config) => config.starts.unwrap_or(USUAL_STARTS),
            SystemConfig::Compose(config) => config.starts.unwrap_or(USUAL_STARTS),
            SystemConfig::Kubernetes(config) => config.starts,
            // Redis starts in a fiftieth of a run, and draws its ids and the seed of all its delays then.
            _ => 0,
        }
    }

    fn voters(&self) -> Option<Voters> {
        whichever!(self, system => system.voters())
    }

    fn has_equal_peers(&self) -> bool {
        servers::has_equal_peers(self)
    }

    fn knowledge(&self) -> Knowledge {
        servers::knowledge(self)
    }

    fn judge_further_data(&self, scenario: &Scenario, records: &Records) -> Option<Linearizability> {
        memgraph::accounts::judge(scenario, records)
    }

    fn stand_in(&self) -> Option<String> {
        whichever!(self, system => system.stand_in())
    }

    fn real_servers_cover(&self, entry: &str) -> bool {
        self.real().is_some_and(|real| real.covers.iter().any(|covered| covered == entry))
    }
}

const ONLY_CONTAINERS: &str = "only containers are a container set";

impl ContainerSet for SystemConfig {
    fn stored_digests(&self) -> &BTreeMap<String, String> {
        self.containers().expect(ONLY_CONTAINERS).stored_digests()
    }

    fn restart_delay(&self, node: NodeIndex) -> Option<Span> {
        self.containers().expect(ONLY_CONTAINERS).restart_delay(node)
    }

    fn time_for_data(&self) -> Duration {
        let size = self.topology().unwrap_or_default().size;
        size.restore_time() + size.rebuild.unwrap_or_default().0
    }

    fn start_once(&self) -> Result<Started, String> {
        let start =
            self.containers().expect(ONLY_CONTAINERS).first_start().map_err(|error| error.to_string())?;
        let topology = start.topology;
        Ok(Started {
            profile: start.profile,
            measures_loss: topology.measures_loss(),
            compares_copies: topology.compares_copies(),
            asks_sentinels: topology.asks_sentinels,
            pods: topology.pods().map(|pods| DataPods {
                count: pods.count,
                has_claims: pods.has_claims,
                can_roll: !pods.rolling_workloads.is_empty(),
                grace_period: pods.grace_period,
                ready_time: pods.ready_time,
            }),
        })
    }

    fn images_of_data_nodes(&self) -> Vec<String> {
        let members = self.topology().unwrap_or_default().members;
        let data_nodes = members.into_iter().filter(|member| member.role == NodeRole::Data);
        data_nodes.map(|member| member.image).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

/// The name of a release that people write as `7.2.4`, or as an image has it, `valkey:8.1.3`. A number alone is Redis's.
fn release_meant(text: &str) -> Option<String> {
    let (name, number) = text.split_at(text.find(|c: char| c.is_ascii_digit())?);
    let product = match name.trim_end_matches(['-', ':', ' ', 'v']).to_lowercase().as_str() {
        "" | "redis" => Product::Redis,
        "valkey" => Product::Valkey,
        "pika" => Product::Pika,
        _ => return None,
    };
    Some(Version::of(product, number).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_a_release_finds_its_name() {
        let names = ["7.2.4", "redis:6.2.16-alpine", "Valkey v8.1.3", "8.2", "keydb-6"].map(release_meant);
        let expected = [Some("redis-7.2"), Some("redis-6.2"), Some("valkey-8"), Some("redis-8"), None];
        assert_eq!(names.each_ref().map(Option::as_deref), expected);
    }
}
