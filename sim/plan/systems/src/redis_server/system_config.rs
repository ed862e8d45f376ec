//! Holds the methods of [`SystemConfig`] that concern only the systems of Redis servers, `sentinel` and `cluster`.

use super::Real;
use super::programs::usual_program;
use crate::SystemConfig;
use crate::release::Release;
use firedrill_protocols::redis::version::Version;

impl SystemConfig {
    /// The release of Redis, Valkey or Pika that the data nodes have.
    pub(crate) fn redis_release(&self) -> Option<Release<Version>> {
        match self {
            SystemConfig::Sentinel(it) => Some(it.data.options.version.map_or(it.version, Release::from)),
            SystemConfig::Cluster(it) => Some(it.version),
            _ => None,
        }
    }

    /// The setting that would turn the servers' append-only file on, if they keep none.
    pub(crate) fn log_setting_if_off(&self) -> Option<&'static str> {
        match self {
            SystemConfig::Cluster(cluster)
                if !cluster.durability.persistence_of(*cluster.version).has_log() =>
            {
                Some("system.cluster.persistence")
            }
            SystemConfig::Sentinel(sentinel)
                if !sentinel.data.durability.persistence_of(sentinel.version()).has_log() =>
            {
                Some("system.sentinel.data.persistence")
            }
            _ => None,
        }
    }

    /// The same system with the usual program of its release, unless it names a program.
    #[must_use]
    pub fn with_usual_program(&self) -> SystemConfig {
        let mut system = self.clone();
        let version = match self {
            SystemConfig::Sentinel(sentinel) => sentinel.version(),
            SystemConfig::Cluster(cluster) => *cluster.version,
            _ => return system,
        };
        system.set_program(self.program().unwrap_or(usual_program(version)));
        system
    }

    /// Lets a real client library or real HAProxy run beside the real servers; false: this system has no such part.
    pub fn add_companion(&mut self, companion: &str) -> bool {
        let library = serde_json::from_value(companion.into()).ok();
        match (self, library) {
            (SystemConfig::Sentinel(it), None) => it.real.haproxy = Some(companion.to_owned()),
            (SystemConfig::Sentinel(it), client) => it.real.client = client,
            (SystemConfig::Cluster(it), client @ Some(_)) => it.real.client = client,
            _ => return false,
        }
        true
    }

    pub(crate) fn real(&self) -> Option<&Real> {
        match self {
            SystemConfig::Sentinel(it) => Some(&it.real),
            SystemConfig::Cluster(it) => Some(&it.real),
            _ => None,
        }
    }

    /// The companions that `run_with` has set.
    pub fn companions(&self) -> Vec<String> {
        let Some(real) = self.real() else { return Vec::new() };
        let client = serde_json::json!(real.client).as_str().map(str::to_owned);
        client.into_iter().chain(real.haproxy.clone()).collect()
    }

    /// Removes the known bugs and the rules that are switched on in the model, and tells whether there were any.
    pub fn remove_quirks(&mut self) -> bool {
        let before = self.clone();
        match self {
            SystemConfig::Sentinel(it) => (it.quirks, it.data.options.quirks) = Default::default(),
            SystemConfig::Cluster(it) => (it.quirks, it.rules) = Default::default(),
            _ => {}
        }
        *self != before
    }
}
