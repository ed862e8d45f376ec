//! Defines the setting `real` of the Sentinel and cluster systems, which only the backend `binary` uses. It holds the
//! user's own configuration files, and names the client program and the HAProxy that run beside the real servers.

use crate::ProgramsError;
use firedrill_contract::settings;
use firedrill_deployments::programs::description::{ClientProgram, Text};
use std::collections::BTreeMap;

settings! {
    /// Additional input for real programs on the backend `binary`. The models ignore it.
    pub struct Real {
        /// The configuration file of each node, by node name. Firedrill replaces the addresses, paths, passwords and
        /// process options in it, and any setting in which the scenario differs from the file.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        files: BTreeMap<String, Text> = BTreeMap::new(),
        /// The entries of `not_simulated` that concern options in these files. They are ignored when real servers run.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        covers: Vec<String> = Vec::new(),
        /// The server and release that the real program must be, such as `Redis 5.0`. The patch number is not compared.
        /// `firedrill new` sets this for a release that the model does not describe.
        #[serde(skip_serializing_if = "Option::is_none")]
        release: Option<String> = None,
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
    pub(crate) fn is_empty(&self) -> bool {
        *self == Real::default()
    }

    /// Fails unless `software`, such as `Redis 7.0.15`, is of the wanted release. Otherwise the installed program would pass
    /// in the place of the user's.
    pub(crate) fn check_release(&self, run: &str, software: &str) -> Result<(), ProgramsError> {
        let Some(wanted) = &self.release else { return Ok(()) };
        let mut found = software.split([' ', '.']);
        let is_next = |part: &str| found.next().is_some_and(|own| own.eq_ignore_ascii_case(part));
        if wanted.split([' ', '.']).take(3).all(is_next) {
            return Ok(());
        }
        Err(ProgramsError::OtherRelease {
            wanted: wanted.clone(),
            run: run.to_owned(),
            found: software.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_must_have_the_wanted_product_and_minor_release() {
        let fits = |wanted: &str, software: &str| {
            Real { release: Some(wanted.to_owned()), ..Real::default() }
                .check_release("server", software)
                .is_ok()
        };
        assert!(fits("Redis 5", "Redis 5.0.14") && fits("Redis 6.0.9", "Redis 6.0.16"));
        assert!(
            !fits("Redis 6.0", "Redis 6.2.6")
                && !fits("Redis 9", "Valkey 9.1.0")
                && !fits("Valkey 1", "Valkey 10.0.0")
        );
        assert!(Real::default().check_release("server", "Redis 7.0.15").is_ok());
    }
}
