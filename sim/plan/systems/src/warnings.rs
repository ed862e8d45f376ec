//! Warns about settings of a system that do not fit its scenario.

use crate::SystemConfig;
use firedrill_checkers::record::NodeClass;
use firedrill_engine::scenario::faults::{DiskHarm, Fault};
use firedrill_engine::scenario::{Scenario, clients_of};

pub(crate) fn all(scenario: &Scenario) -> Vec<String> {
    waiting_probe(scenario)
        .into_iter()
        .chain(disk_without_log(scenario))
        .chain(turned_away(scenario))
        .collect()
}

/// Warns if the probes cannot reach their resolution, because a client program handles one operation at a time.
fn waiting_probe(scenario: &Scenario) -> Option<String> {
    let SystemConfig::Programs(system) = SystemConfig::of(scenario) else { return None };
    scenario.probe.resolution?;
    let client = serde_json::to_value(system.client.as_ref()?).ok()?;
    client["protocol"].is_null().then(|| {
        format!(
            "Recovery times include the timeouts of the client program, up to {}. A built-in client (`protocol` in `client`) \
             measures to `probe.resolution`.",
            scenario.probe.deadline
        )
    })
}

/// Warns about a disk fault on servers without an append-only file, which it affects only while they save a snapshot.
/// Two cases get no warning: a full disk is aimed at snapshots, and a disk fault beside another fault is aimed at the
/// files that sentinels and cluster nodes sync during a failover.
fn disk_without_log(scenario: &Scenario) -> Option<String> {
    let is_for_logs = |fault: &Fault| matches!(fault, Fault::Disk(disk) if disk.harm != DiskHarm::Full);
    if scenario.faults.is_empty() || !scenario.faults.iter().all(is_for_logs) {
        return None;
    }
    let setting = SystemConfig::of(scenario).log_setting_if_off()?;
    Some(format!(
        "`faults[0].disk` may have no effect: the servers keep no append-only file, as by default, and use the disk \
         only to save snapshots. `{setting}: \"log_every_second\"` turns the file on (`appendonly yes`)."
    ))
}

/// Warns if the data nodes of the system `agent` accept fewer connections than there are clients.
fn turned_away(scenario: &Scenario) -> Option<String> {
    let SystemConfig::Agent(agent) = SystemConfig::of(scenario) else { return None };
    let served = agent.routing.max_connections as usize;
    let clients = clients_of(scenario).iter().filter(|client| client.class != NodeClass::Service).count();
    (0 < served && served < clients).then(|| {
        format!(
            "`max_connections` is {served}, and {clients} clients connect (those of the workload, and the probe that \
             measures outages). A data node serves the first {served}, and refuses the others until one of them disconnects."
        )
    })
}
