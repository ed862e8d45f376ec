//! Defines the scenario file, which names the system to test, the faults to inject and the expectations to check.
//!
//! A scenario is a JSON document, and unknown keys are rejected. Durations, rates and sizes are strings with units. The
//! types here define the format: their fields are its keys, their documentation is its reference, and the committed
//! schema is generated from them.

mod affected;
mod check;
mod clients;
mod deployment;
pub mod faults;
pub mod form;
mod included;
mod load;
mod locate;
pub mod logs;
mod places;
mod plain;
pub mod references;
mod refine;
pub mod reservations;
mod reword;
pub mod risks;
mod seeds;
pub mod shortened;
pub mod units;

pub use crate::scenario::units::{At, Bytes, Chance, EVENTS, Length, Rate, Span};
pub use affected::Affected;
pub use check::{Checked, Invalid, refuse_if};
pub use clients::{clients_of, load_begins};
pub use deployment::{NOT_SIMULATED, inserted};
pub use firedrill_simulator::shared::disk::DiskMode;
pub use firedrill_simulator::shared::load::{
    Bursts, ConsistencyModel, Evidence, Load, Phase, Probe, Promise, SteadyState, UntilWhole, Workload,
};
pub use form::schema;
pub use load::{LoadError, Loaded, decode, load, load_at, load_recorded, load_text, parse, reread};
pub use places::{placed, view_of};
pub use seeds::{Seeds, SeedsError};

use crate::scenario::faults::Fault;
use crate::system::AnySystem;
use firedrill_checkers::expect::Expectation;
use firedrill_simulator::shared::net::MTU_MIN;
use firedrill_simulator::shared::settings::{
    USUAL_LATENCY, USUAL_LOOPBACK, USUAL_SYN_LINEAR_TIMEOUTS, USUAL_SYNC,
};
use firedrill_simulator::world::Zones;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A scenario describes a system, a workload, the faults to inject and the expectations to check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The location of the JSON schema, for editors.
    #[serde(rename = "$schema", default, skip_serializing_if = "Option::is_none")]
    pub schema: Option<String>,
    /// The version of the file format, which is 1.
    #[serde(default = "version")]
    pub version: u32,
    /// The scenario's name, made of its folder and its claim, such as `sentinel/primary-crash`.
    pub name: String,
    /// A description of what happens, in a sentence or two.
    #[serde(default)]
    pub story: String,
    /// The real system or document on which the scenario is based.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// For a known bug, the real software that has the bug.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub affects: Vec<Affected>,
    /// Any further remark for the reader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// Tags by which scenarios can be selected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// The system to test, with its settings.
    pub system: AnySystem,
    /// Properties of the real deployment that break failovers and are not simulated. The scenario does not pass while
    /// this list has entries. The list may also be in the deployment's file, beside the system.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_simulated: Vec<String>,
    /// The network between the machines.
    #[serde(default)]
    pub network: Network,
    /// Nodes that share a machine, as one list for each machine. A fault that isolates, stops or slows the machine of
    /// one node affects them all. By default every node has its own machine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<Vec<String>>,
    /// Racks and their nodes, such as `{"r1": ["data-1", "sentinel-1"]}`. A machine that is not listed has its own
    /// rack. The fault target `rack:r1` selects all nodes in that rack, and `rack:primary` selects the rack of the
    /// current primary. The prefixes `zone:` and `region:` work in the same way.
    #[serde(default, skip_serializing_if = "Zones::is_empty")]
    pub racks: Zones,
    /// Zones and their nodes, such as `{"eu-1a": ["data-1", "sentinel-1"]}`. Nodes that are not listed stay in the
    /// system's default zones. The fault target `zone:eu-1a` selects all nodes in that zone.
    #[serde(default, skip_serializing_if = "Zones::is_empty")]
    pub zones: Zones,
    /// The disks of the machines.
    #[serde(default)]
    pub disk: Disks,
    /// The scheduling delay of a process that a timer or a message has woken, as on a busy machine. By default there is
    /// no delay. On turmoil the delay is in whole milliseconds, and real processes have the delay of their real
    /// machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timer_lateness: Option<Lateness>,
    /// The operations that clients send.
    #[serde(default)]
    pub workload: Workload,
    /// The probes from which outages are measured. They are sent at a fixed rate, without waiting for replies (open
    /// loop).
    #[serde(default)]
    pub probe: Probe,
    /// How long the workload runs.
    #[serde(default = "duration")]
    pub duration: Span,
    /// The time at which all remaining faults heal, after which the workload continues without faults. The default is
    /// two thirds of `duration`. If this cuts a fault short, the scenario is inconclusive unless it has an expectation
    /// such as `faults.shortened <= 1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heal_at: Option<Span>,
    /// The faults to inject.
    #[serde(default)]
    pub faults: Vec<Fault>,
    /// The expectations that the runs must meet.
    #[serde(default)]
    #[schemars(with = "Vec<String>")]
    pub expect: Vec<Expectation>,
    /// The recovery objectives, which the report draws beside the measured values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub targets: Option<Targets>,
    /// The seeds that run by default, such as `1..300`.
    #[serde(default = "seeds")]
    pub seeds: Seeds,
    /// The minimum number of runs. With fewer runs of its own seeds, the scenario is inconclusive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_runs: Option<u64>,
    /// The largest allowed share of runs in which a fault has no effect. The default is 2 % if the start of a fault is
    /// a range, and 0 otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inert_max: Option<Chance>,
    /// The number of steps that the linearizability search may take for the whole history. `0` turns the check off.
    #[serde(default = "linearizability_budget")]
    pub linearizability_budget: u64,
    /// For a known bug, the expectations that must be met while the bug is present.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<String>")]
    pub caught_by: Vec<Expectation>,
    /// For a known bug, the change that fixes it, as a JSON merge patch (RFC 7396) for the scenario. With the patch
    /// applied, `expect` must be met and `caught_by` must not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<serde_json::Map<String, serde_json::Value>>,
}

fn version() -> u32 {
    1
}

fn duration() -> Span {
    Span::secs(90)
}

/// Returns the default seeds. With fewer runs, a failure that occurs in one run out of ten could easily be missed.
fn seeds() -> Seeds {
    Seeds::new("1..20").expect("a range of seeds")
}

fn linearizability_budget() -> u64 {
    2_000_000
}

/// The network between machines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Network {
    /// The one-way latency between two machines.
    pub latency: Latency,
    /// The one-way latency between processes on the same machine.
    pub loopback: Latency,
    /// Links between zones or regions that have a different latency.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<Link>,
    /// The bytes per second that each of `links` carries in each direction, for all machines together. The default is no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link_bandwidth: Option<units::Bytes>,
    /// `tcp_syn_linear_timeouts` of Linux. This many SYN retransmissions, plus one, are sent a second apart before the
    /// interval starts to double. The default has been 4 since Linux 6.5, and older kernels behave as with 0.
    pub syn_linear_timeouts: u8,
    /// `TCP_USER_TIMEOUT` of the clients. A connection is closed when sent data stays unacknowledged for this long. The
    /// default is Linux's 15 retransmissions, which take 924.6 s. The backends `turmoil` and `tcp` do not support this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tcp_user_timeout: Option<Span>,
    /// The size of the largest packet between machines, from 576 to 65535 bytes. The default is 1500. It decides which
    /// messages wait for Nagle's algorithm. The models have no packets, so they skip a scenario with this field.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "mtu")]
    #[schemars(with = "Option<u16>")]
    pub mtu: Option<u16>,
    /// Whether a quarter of the seeds let one TCP segment in twenty arrive in two parts, however small it is. This finds
    /// programs that expect a whole message from one read. The default is false, except in `hunt --bugs`. It applies only
    /// to the backend `binary`, and to containers only after their start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub split_segments: Option<bool>,
    /// Encrypts every stream with TLS 1.3 and certificates on both sides. Datagrams are not encrypted. The backend
    /// `binary` does not support this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<Tls>,
}

/// Settings of the certificates, which are generated for each run.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Tls {
    /// How long the certificates are valid from the start of the run, by the clock of the machine that verifies them.
    pub valid: Span,
}

impl Default for Tls {
    fn default() -> Self {
        Tls { valid: Span::secs(90 * 86_400) }
    }
}

impl Default for Network {
    fn default() -> Self {
        Network {
            latency: Latency::of(USUAL_LATENCY),
            loopback: Latency::of(USUAL_LOOPBACK),
            links: Vec::new(),
            link_bandwidth: None,
            syn_linear_timeouts: USUAL_SYN_LINEAR_TIMEOUTS,
            tcp_user_timeout: None,
            mtu: None,
            split_segments: None,
            tls: None,
        }
    }
}

fn mtu<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<u16>, D::Error> {
    match Option::deserialize(deserializer)? {
        Some(..MTU_MIN) => Err(serde::de::Error::custom(format!("the MTU must be at least {MTU_MIN}"))),
        mtu => Ok(mtu),
    }
}

/// The distribution of the time by which sleeps overshoot. It is log-normal within each second, and is described by
/// per-second measurements.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Lateness {
    /// The median delay.
    pub p50: Span,
    /// The median of the per-second 99th percentiles.
    pub p99: Span,
    /// The 95th percentile of the per-second 99th percentiles.
    pub p99_p95: Span,
    /// The largest delay.
    pub max: Span,
}

/// A log-normal latency distribution, given by its median and 99th percentile.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Latency {
    /// The median latency.
    pub p50: Span,
    /// The 99th percentile of the latency.
    pub p99: Span,
}

impl Latency {
    fn of([p50, p99]: [std::time::Duration; 2]) -> Latency {
        Latency { p50: Span(p50), p99: Span(p99) }
    }
}

/// The links between two zones or regions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The names of the two zones or regions.
    pub between: [String; 2],
    /// The one-way latency between them.
    pub latency: Latency,
}

/// Settings of the machines' disks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Disks {
    /// The time that a sync takes.
    pub sync: Latency,
    /// Which data of real programs and of your own servers a power loss may discard. The default is `ext4`. The models have no
    /// files, so they skip a scenario with `strict`.
    #[serde(skip_serializing_if = "is_ext4")]
    pub mode: DiskMode,
}

fn is_ext4(mode: &DiskMode) -> bool {
    *mode == DiskMode::Ext4
}

impl Default for Disks {
    fn default() -> Self {
        Disks { sync: Latency::of(USUAL_SYNC), mode: DiskMode::Ext4 }
    }
}

/// The recovery objectives of a deployment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Targets {
    /// The recovery time objective.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rto: Option<Span>,
    /// The recovery point objective, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rpo: Option<Bytes>,
}

/// The tag of a scenario that lets a real certificate expire before its first fault, and renews it with its second one.
pub const CERTIFICATE_EXPIRES: &str = "certificate-expires";

impl Scenario {
    /// Whether it has the tag [`CERTIFICATE_EXPIRES`].
    pub fn lets_certificate_expire(&self) -> bool {
        self.tags.iter().any(|tag| tag == CERTIFICATE_EXPIRES)
    }

    /// Returns the time at which all remaining faults heal.
    pub fn heal_at(&self) -> Span {
        self.heal_at.unwrap_or(Span(self.duration.0 * 2 / 3))
    }

    /// Returns the largest allowed share of runs in which a fault has no effect.
    pub fn inert_max(&self) -> Chance {
        let drawn = self.faults.iter().any(|fault| matches!(fault.at(), At::Range(..)));
        self.inert_max.unwrap_or(Chance { ppm: if drawn { 20_000 } else { 0 } })
    }

    /// Returns the scenario as the text of a file. Other representations are derived from this one, because each
    /// additional serializer adds compile time.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a scenario is JSON")
    }

    pub fn to_value(&self) -> serde_json::Value {
        serde_json::from_str(&serde_json::to_string(self).expect("a scenario is JSON")).expect("just written")
    }

    /// Returns the scenario with its remedy merged in, or `None` if it has no remedy.
    ///
    /// # Errors
    /// Fails if the merged text is not a valid scenario.
    pub fn remedied(&self) -> Result<Option<Scenario>, LoadError> {
        let Some(remedy) = &self.remedy else { return Ok(None) };
        let mut merged = self.to_value();
        let mut remedy = serde_json::Value::Object(remedy.clone());
        form::rename_old(&mut remedy, form::form());
        merge(&mut merged, &remedy);
        let text = serde_json::to_string_pretty(&merged).expect("a value is JSON");
        load_text(&text, &format!("{} with its fix", self.name)).map(|loaded| Some(loaded.scenario))
    }
}

/// Applies a JSON merge patch (RFC 7396).
pub fn merge(target: &mut serde_json::Value, patch: &serde_json::Value) {
    let serde_json::Value::Object(patch) = patch else {
        *target = patch.clone();
        return;
    };
    if !target.is_object() {
        *target = serde_json::Value::Object(serde_json::Map::new());
    }
    let target = target.as_object_mut().expect("just made one");
    for (key, value) in patch {
        if value.is_null() {
            target.remove(key);
        } else {
            merge(target.entry(key.clone()).or_insert(serde_json::Value::Null), value);
        }
    }
}
