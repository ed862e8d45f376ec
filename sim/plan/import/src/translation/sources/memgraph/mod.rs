//! Builds a Memgraph deployment from its servers and their flags, which come from a Compose file, Kubernetes
//! manifests or a chart.

pub(super) mod chart;
mod external;
mod flags;

use crate::Error;
use crate::translation::containers::files::{Chunk, Volumes};
use crate::translation::containers::site::Site;
use crate::translation::containers::{Container, Program, Started};
use crate::translation::deployment::known_bugs::{self, Number};
use crate::translation::deployment::machines::Machines;
use crate::translation::deployment::placement::Placement;
use crate::translation::deployment::{Deployment, Kind};
use crate::translation::input::AS_PROGRAMS;
use crate::translation::input::{Ledger, Place};
use crate::translation::redis::release::Release;
use firedrill_checkers::text::plural;
use firedrill_protocols::memgraph::settings::OperatorSettings;
use firedrill_protocols::memgraph::version::Version;
use firedrill_terms::CompactSort;
use flags::Flag;
use serde_json::{Map, Value, json};

/// The variables that stand for flags of coordination.
const VARIABLES: [&str; 6] = [
    "COORDINATOR_ID",
    "COORDINATOR_PORT",
    "COORDINATOR_HOSTNAME",
    "MANAGEMENT_PORT",
    "BOLT_PORT",
    "NURAFT_LOG_FILE",
];
/// The variables on which no failover depends.
const HARMLESS_VARIABLES: &str = "MEMGRAPH_ENTERPRISE_LICENSE MEMGRAPH_ORGANIZATION_NAME MEMGRAPH_USER MEMGRAPH_PASSWORD MEMGRAPH_PASSFILE \
    MEMGRAPH_SSO_* MEMGRAPH_TELEMETRY_ID MEMGRAPH_EXPERIMENTAL_ENABLED DGL*";

/// The coordinator settings that are imported.
const SETTINGS: [&str; 2] = ["instance_down_timeout_sec", "instance_health_check_frequency_sec"];

/// All servers of a deployment.
#[derive(Default)]
pub(super) struct Servers {
    instances: usize,
    coordinators: usize,
    /// The machines of the servers that run in containers.
    machines: Machines,
    placement: Placement,
    /// The tag of each image.
    tags: Vec<String>,
    flags: Vec<Flag>,
    /// The replication modes that queries give the instances, in their order.
    modes: Vec<&'static str>,
    /// The settings that queries give the coordinators.
    settings: Map<String, Value>,
}

/// Whether a variable of a container means something to Memgraph that is accounted for here.
fn is_known_variable(name: &str) -> bool {
    crate::translation::input::rules::is_listed(HARMLESS_VARIABLES, name)
        || name.strip_prefix("MEMGRAPH_").is_some_and(|name| VARIABLES.contains(&name))
}

impl Servers {
    /// The servers of the usual cluster, where nothing describes them.
    pub fn usual() -> Servers {
        Servers { instances: 3, coordinators: 3, ..Servers::default() }
    }

    /// Adds what a container starts and sends. Returns whether it runs a server.
    pub fn add_container(
        &mut self,
        ledger: &Ledger,
        container: &Container,
        volumes: &Volumes,
        started: &Started,
        (site, count): (&Site, u32),
    ) -> Result<bool, Error> {
        for call in started.calls.iter().filter(|call| call.is_cypher) {
            self.add_queries(ledger, &call.words.join(" "), &call.place)?;
        }
        let Some(launch) = started.launch_of(Program::Memgraph) else { return Ok(false) };
        let variable = |name: &str| {
            let variable = container.variables.get(name)?;
            variable.entry.iter().for_each(|entry| entry.mark_used());
            Some(Chunk::new(
                &variable.value,
                &variable.entry.as_ref().map_or_else(|| container.place.clone(), |entry| entry.place()),
            ))
        };
        container
            .variables
            .keys()
            .filter(|name| is_known_variable(name))
            .for_each(|name| drop(variable(name)));
        let mut arguments = Vec::new();
        let config = variable("MEMGRAPH_CONFIG").map(|path| path.text);
        for path in ["/etc/memgraph/memgraph.conf"].into_iter().chain(config.as_deref()) {
            let lines =
                volumes.read(ledger, &container.mounts, path)?.map(|text| text.lines()).unwrap_or_default();
            let written = lines
                .iter()
                .filter(|line| !line.text.trim().is_empty() && !line.text.trim_start().starts_with('#'));
            arguments.extend(written.map(|line| Chunk::new(line.text.trim(), &line.place)));
        }
        // The image memgraph-platform takes its flags from this variable.
        arguments.extend(
            variable("MEMGRAPH")
                .iter()
                .flat_map(|flags| flags.text.split_whitespace().map(|word| flags.with(word))),
        );
        arguments.extend(launch.arguments.iter().cloned());
        let own = flags::parse(ledger, &arguments)?;
        let init = own
            .iter()
            .filter(|flag| flag.name == "init-file")
            .map(|flag| Chunk::new(&flag.value, &flag.entry.place()));
        for path in init.chain(variable("MEMGRAPH_HA_CLUSTER_INIT_QUERIES")) {
            match volumes.read(ledger, &container.mounts, &path.text)?.filter(|text| text.missing.is_none()) {
                Some(text) => text
                    .lines()
                    .iter()
                    .try_for_each(|line| self.add_queries(ledger, &line.text.to_lowercase(), &line.place))?,
                None => ledger
                    .add(path.place, "the file of queries")?
                    .reject("it is not here, and may set replication modes or timeouts"),
            }
        }
        let is_coordinator = own.iter().any(|flag| flag.name == "coordinator-id")
            || container.variables.contains_key("MEMGRAPH_COORDINATOR_ID");
        *if is_coordinator { &mut self.coordinators } else { &mut self.instances } += count as usize;
        let placed = if is_coordinator { &mut self.placement.arbiters } else { &mut self.placement.data };
        placed.extend(site.machines(count, &mut self.machines));
        self.tags.push(container.image.tag.clone());
        self.flags.extend(own);
        Ok(true)
    }

    /// Takes the replication modes and coordinator settings from queries in lower case.
    fn add_queries(&mut self, ledger: &Ledger, queries: &str, place: &Place) -> Result<(), Error> {
        for query in queries.split(';') {
            let words: Vec<&str> = query.split([' ', '"', '\'']).filter(|word| !word.is_empty()).collect();
            match words[..] {
                ["register", "instance" | "replica", ..] => {
                    self.modes.push(
                        ["async", "strict_sync"]
                            .into_iter()
                            .find(|mode| words.contains(mode))
                            .unwrap_or("sync"),
                    );
                }
                ["set", "coordinator", "setting", name, "to", value] => {
                    match value.parse::<u32>().ok().filter(|_| SETTINGS.contains(&name)) {
                        Some(value) => drop(self.settings.insert(name.to_owned(), json!(value))),
                        None => ledger
                            .add(place.clone(), name)?
                            .reject("this coordinator setting is not imported; set it in deployment.json"),
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Builds the deployment.
    pub fn deployment(self, release: Release) -> Result<Deployment, Error> {
        if let Some(other) = release.version {
            return Err(Error::Usage(format!(
                "--version {other}: these files describe Memgraph\n  help: `--version memgraph-3.12`, or none"
            )));
        }
        let Servers { instances, coordinators, mut tags, flags, mut modes, settings, placement, .. } = self;
        let mut found = Deployment { kind: Kind::Memgraph, nodes: instances as u32, ..Deployment::default() };
        tags.compact_sort();
        tags.dedup();
        if tags.len() > 1 {
            found.warn_of_releases(Some(format!(
                "the servers have different releases ({}), and all are simulated with one",
                tags.join(", ")
            )));
        }
        let of_image = tags.first().and_then(|tag| number_of(tag));
        if let (Some([major, minor, _]), Some(named)) = (of_image, release.memgraph)
            && named[..2] != [major, minor]
        {
            found.warnings.push(format!(
                "the files name Memgraph {major}.{minor}, but the drills test {}.{}, because `--version` says so",
                named[0], named[1]
            ));
        }
        let number = release.memgraph.or(of_image);
        let version = found.choose_version(number);
        let mut system = json!({ "version": version, "coordinators": coordinators });
        if !settings.is_empty() {
            found.used.extend(settings.iter().map(|(name, value)| format!("{name} {value}")));
            system["settings"] = Value::Object(settings);
        }
        flags::apply(&flags, number, coordinators > 0, &mut system, &mut found)?;
        if modes.is_empty() || modes.len() > instances {
            modes.clear();
            found.assumed.extend(match (coordinators, instances) {
                (0, 0..=1) => None,
                (0, _) => Some(
                    "the first instance is MAIN, and the others are registered as its SYNC replicas: the files do not show it \
                     (`instances` in deployment.json sets the modes)"
                        .to_owned(),
                ),
                _ => Some("instances are registered in SYNC mode, as without `AS ASYNC`".to_owned()),
            });
        }
        // Without coordinators MAIN is not registered. After a failover it returns as a replica like the others.
        let first = modes.first().copied().filter(|_| coordinators == 0).unwrap_or("sync");
        system["instances"] = std::iter::repeat_n(first, instances - modes.len()).chain(modes).collect();
        let timeout = system["settings"][SETTINGS[0]].as_u64().unwrap_or(5);
        found.detection_ms = timeout * 1_000;
        let (version, data) = (
            json!(version).as_str().unwrap_or_default().to_owned(),
            plural(instances as u64, "data instance"),
        );
        found.summary = match coordinators {
            0 => format!("Memgraph {version} with {data} and no coordinators: nothing fails over by itself"),
            _ => format!(
                "Memgraph {version} with {data} and {}, down after {timeout} s",
                plural(coordinators as u64, "coordinator")
            ),
        };
        if coordinators == 0 {
            found.add_operator(&mut system);
        }
        found.system = json!({ "memgraph": system });
        found.place(&placement);
        number.into_iter().for_each(|number| known_bugs::apply(&mut found, "Memgraph", number));
        Ok(found)
    }
}

/// Returns the release in the tag of an image: `3.12.0`, `3.12`, the nightly `3.12.0_23_8cb3`, or MAGE's `1.22-memgraph-2.22`.
fn number_of(tag: &str) -> Option<Number> {
    let tag = tag.rsplit("memgraph").next().unwrap_or(tag).trim_start_matches(['-', 'v']);
    let digits = tag.split(['_', '-']).next().unwrap_or(tag);
    ["", ".0", ".0.0"].iter().find_map(|zeros| known_bugs::number(&format!("{digits}{zeros}")))
}

impl Deployment {
    /// Lets a person do what coordinators would, if there is a replica to promote.
    fn add_operator(&mut self, system: &mut Value) {
        self.replicas = self.nodes.saturating_sub(1);
        self.is_unwatched = self.replicas == 0;
        if self.is_unwatched {
            return self.warnings.push("no replica: clients wait until the only instance is back".to_owned());
        }
        let operator = OperatorSettings::default();
        system["operator"] = json!(operator);
        self.detection_ms = operator.reacts_after.0.as_millis() as u64;
        self.warnings.push(
            "no coordinators: when MAIN fails, writes fail until an operator promotes a replica".to_owned(),
        );
        self.assumed.push(format!(
            "an operator promotes a replica {} after a failure, and points the clients' host name at it (`operator` in deployment.json \
             sets your time)",
            operator.reacts_after
        ));
    }

    /// Returns the release that is simulated, and reports it if that is not the image's.
    fn choose_version(&mut self, number: Option<Number>) -> Version {
        let version = if number >= Some([3, 13, 0]) { Version::V3_13 } else { Version::V3_12 };
        let text = json!(version).as_str().unwrap_or_default().to_owned();
        match number {
            Some([3, 12 | 13, _]) => self.used.push(format!("version {text}")),
            Some([major, minor, patch]) => {
                let release = format!("Memgraph {major}.{minor}.{patch}");
                self.warnings.push(format!("{release} is not simulated: the model describes 3.12 and 3.13, and {text} stands in for it. To test it, {AS_PROGRAMS}"));
                self.not_simulated.push(release);
            }
            None => self
                .assumed
                .push(format!("Memgraph {text}: the files name no release (choose one with `--version`)")),
        }
        version
    }
}
