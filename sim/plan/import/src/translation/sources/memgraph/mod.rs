//! Builds a Memgraph deployment from its servers and their flags, which come from the values of a chart.

pub(crate) mod chart;
mod external;
mod flags;

use crate::Error;
use crate::translation::AS_PROGRAMS;
use crate::translation::deployment::known_bugs::{self, Number};
use crate::translation::deployment::{Deployment, Kind};
use crate::translation::redis::release::Release;
use firedrill_checkers::text::plural;
use firedrill_contract::terms::CompactSort;
use firedrill_protocols::memgraph::settings::OperatorSettings;
use firedrill_protocols::memgraph::version::Version;
use flags::Flag;
use serde_json::{Value, json};

/// All servers of a deployment.
#[derive(Default)]
pub(super) struct Servers {
    instances: usize,
    coordinators: usize,
    /// The tag of each image.
    tags: Vec<String>,
    flags: Vec<Flag>,
}

impl Servers {
    /// The servers of the usual cluster, where nothing describes them.
    pub fn usual() -> Servers {
        Servers { instances: 3, coordinators: 3, ..Servers::default() }
    }

    /// Builds the deployment.
    pub fn deployment(self, release: Release) -> Result<Deployment, Error> {
        if let Some(other) = release.version {
            return Err(Error::Usage(format!(
                "--version {other}: these files describe Memgraph\n  help: `--version memgraph-3.12`, or none"
            )));
        }
        let Servers { instances, coordinators, mut tags, flags } = self;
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
        flags::apply(&flags, number, coordinators > 0, &mut system, &mut found)?;
        found.assumed.extend(match (coordinators, instances) {
            (0, 0..=1) => None,
            (0, _) => Some(
                "the first instance is MAIN, and the others are registered as its SYNC replicas: the files do not show it \
                 (`instances` in deployment.json sets the modes)"
                    .to_owned(),
            ),
            _ => Some("instances are registered in SYNC mode, as without `AS ASYNC`".to_owned()),
        });
        system["instances"] = std::iter::repeat_n("sync", instances).collect();
        let timeout = system["settings"]["instance_down_timeout_sec"].as_u64().unwrap_or(5);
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
