//! Adds backups to the system `agent`. An object store, one or two backup agents and a restorer each run on their own
//! machine.

use super::service;
use firedrill_protocols::agent::backup::processes::agent::BackupAgent;
use firedrill_protocols::agent::backup::processes::object_store::ObjectStore;
use firedrill_protocols::agent::backup::processes::restorer::Restorer;
use firedrill_protocols::agent::cdc::process::CdcReader;
use firedrill_protocols::agent::settings::{BackupSettings, OPERATOR_PORT, RESTORE_PORT, STORE_PORT};
use firedrill_protocols::agent::{Agent, AgentConfig, Kind};
use firedrill_simulator::layout::Builder;
use firedrill_simulator::world::HostIndex;
use std::sync::Arc;

pub(super) struct Machines {
    pub(super) store: HostIndex,
    agents: Vec<HostIndex>,
    restorer: HostIndex,
    readers: Vec<HostIndex>,
}

fn reader_name(number: u8) -> String {
    if number == 1 { "cdc".to_owned() } else { format!("cdc-{number}") }
}

impl Machines {
    pub(super) fn new(
        backup: &BackupSettings,
        build: &mut Builder<Agent>,
        zone: &str,
        region: &str,
    ) -> Machines {
        // One reader of changes where `cdc` asks for it, or as many as `capture` says.
        let readers = backup.capture.map_or(u8::from(backup.cdc), |capture| capture.readers);
        Machines {
            store: build.host("store", zone, region),
            agents: (1..=backup.agents).map(|at| build.host(&format!("backup-{at}"), zone, region)).collect(),
            restorer: build.host("restorer", zone, region),
            readers: (1..=readers).map(|at| build.host(&reader_name(at), zone, region)).collect(),
        }
    }

    pub(super) fn processes(&self, build: &mut Builder<Agent>, settings: &Arc<AgentConfig>) {
        let ports =
            [(OPERATOR_PORT, Kind::Client), (STORE_PORT, Kind::Store), (RESTORE_PORT, Kind::RestoreRead)];
        service(build, "store", self.store, &ports, settings, ObjectStore::new);
        for (at, host) in self.agents.iter().enumerate() {
            let number = at as u8 + 1;
            service(build, &format!("backup-{number}"), *host, &[], settings, move |settings| {
                BackupAgent::new(settings, number)
            });
        }
        for (at, host) in self.readers.iter().enumerate() {
            let number = at as u8 + 1;
            service(build, &reader_name(number), *host, &[], settings, move |settings| {
                CdcReader::new(settings, number)
            });
        }
        let ports = [(OPERATOR_PORT, Kind::Client)];
        service(build, "restorer", self.restorer, &ports, settings, Restorer::new);
    }
}
