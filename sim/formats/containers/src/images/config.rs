//! Reads the configuration of an image. Go writes an empty list or map as `null`, so most fields are optional.

use crate::images::digest::Digest;
use crate::images::error::invalid;
use crate::images::{Config, HealthCheck};
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

#[derive(Deserialize)]
pub(crate) struct Document {
    #[serde(flatten)]
    pub(crate) platform: Platform,
    config: Option<Defaults>,
    rootfs: RootFs,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Platform {
    os: String,
    architecture: String,
    variant: Option<String>,
}

#[derive(Deserialize)]
struct RootFs {
    diff_ids: Option<Vec<Digest>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Defaults {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    user: Option<String>,
    working_dir: Option<String>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    stop_signal: Option<String>,
    healthcheck: Option<Check>,
}

/// The times are in nanoseconds, and 0 means the default.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Check {
    test: Option<Vec<String>>,
    interval: Option<u64>,
    timeout: Option<u64>,
    start_period: Option<u64>,
    start_interval: Option<u64>,
    retries: Option<u32>,
}

impl Platform {
    /// The name of the platform, unless its programs can be simulated.
    pub(crate) fn foreign(&self) -> Option<String> {
        let fits = matches!(&*self.os, "linux" | "")
            && [crate::images::ARCHITECTURE, std::env::consts::ARCH, ""].contains(&&*self.architecture);
        (!fits).then(|| format!("{}/{}", self.os, self.architecture))
    }

    /// BuildKit lists its attestations as images for `unknown/unknown`.
    pub(crate) fn is_attestation(&self) -> bool {
        self.os == "unknown"
    }

    pub(crate) fn needs_newer_processor(&self) -> bool {
        !matches!(self.variant.as_deref(), None | Some("" | "v1"))
    }
}

impl Document {
    pub(crate) fn parse(bytes: &[u8]) -> io::Result<Document> {
        serde_json::from_slice(bytes).map_err(|error| invalid(format!("invalid configuration: {error}")))
    }

    /// The digests of the uncompressed layers, the lowest first.
    pub(crate) fn layers(&self) -> &[Digest] {
        self.rootfs.diff_ids.as_deref().unwrap_or_default()
    }

    /// Returns the defaults that an image gives its containers. A zero in a health check counts as not set, and only
    /// TCP ports are kept.
    pub(crate) fn into_config(self) -> Config {
        let defaults = self.config.unwrap_or_default();
        let variables = defaults.env.iter().flatten().filter_map(|variable| variable.split_once('='));
        let exposed = defaults.exposed_ports.unwrap_or_default();
        let mut ports = std::collections::BTreeSet::new();
        ports.extend(exposed.keys().filter_map(|ports| tcp_ports(ports)).flatten());
        let time = |nanoseconds: Option<u64>| nanoseconds.filter(|time| *time > 0).map(Duration::from_nanos);
        Config {
            entrypoint: defaults.entrypoint.unwrap_or_default(),
            command: defaults.cmd.unwrap_or_default(),
            environment: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            user: defaults.user.unwrap_or_default(),
            working_directory: defaults.working_dir.unwrap_or_default(),
            volumes: defaults.volumes.unwrap_or_default().into_keys().collect(),
            ports: ports.into_iter().collect(),
            stop_signal: defaults.stop_signal.unwrap_or_default(),
            health_check: defaults.healthcheck.map(|check| HealthCheck {
                test: check.test.unwrap_or_default(),
                interval: time(check.interval),
                timeout: time(check.timeout),
                start_period: time(check.start_period),
                start_interval: time(check.start_interval),
                retries: check.retries.filter(|retries| *retries > 0),
            }),
        }
    }
}

fn tcp_ports(text: &str) -> Option<std::ops::RangeInclusive<u16>> {
    let range = text.strip_suffix("/tcp").unwrap_or(text);
    let (first, last) = range.split_once('-').unwrap_or((range, range));
    Some(first.parse().ok()?..=last.parse().ok()?)
}
