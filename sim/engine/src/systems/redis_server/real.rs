//! Defines the setting `real` of the Sentinel and cluster systems, which only the backend `binary` uses. It holds the
//! user's own configuration files, and names the client program and the HAProxy that run beside the real servers.

use crate::systems::programs::description::{ClientProgram, Text};
use firedrill_protocols::settings;
use std::collections::BTreeMap;

settings! {
    /// Additional input for real programs on the backend `binary`. The models ignore it.
    #[non_exhaustive]
    pub struct Real {
        /// The configuration file of each node, by node name. Firedrill replaces the addresses, paths, passwords and
        /// process options in it, and any setting in which the scenario differs from the file.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        files: BTreeMap<String, Text> = BTreeMap::new(),
        /// The entries of `not_simulated` that concern options in these files. They are ignored when real servers run.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        covers: Vec<String> = Vec::new(),
        /// A client program that runs instead of the modelled clients: `redis-py`, `ioredis`, or your own. `--with`
        /// sets this.
        #[serde(skip_serializing_if = "Option::is_none")]
        client: Option<ClientProgram> = None,
        /// The program that runs instead of the model of HAProxy. `--with haproxy` sets this.
        #[serde(skip_serializing_if = "Option::is_none")]
        haproxy: Option<String> = None,
    }
}

impl Real {
    pub(in crate::systems) fn is_empty(&self) -> bool {
        *self == Real::default()
    }
}
