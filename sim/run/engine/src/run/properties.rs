//! Relates the programs' own properties to the faults of a run.

use firedrill_checkers::record::properties::Properties;
use firedrill_checkers::record::{FaultKind, FaultRecord, Records};

/// Marks the assertions that have failed after an error of their node's disk. Many servers assert that their disk never fails.
pub(super) fn excuse_disk_errors(properties: &mut Properties, records: &Records) {
    let assertions = properties.all.iter_mut().filter(|property| property.kind.is_assertion());
    for failure in assertions.flat_map(|property| &mut property.first_failures) {
        let is_cause = |fault: &&FaultRecord| {
            let mut targets =
                fault.targets.iter().filter_map(|it| records.topology.nodes.get(usize::from(it.0)));
            fault.spoils_files() && fault.began.at <= failure.at && targets.any(|it| it.name == failure.node)
        };
        failure.provoked_by = records.journal.faults.iter().find(is_cause).map(|fault| fault.label.clone());
    }
}

/// Whether every fault that lasts for some time has ended. The last test command expects a deployment that can recover.
pub fn are_faults_over(records: &Records) -> bool {
    use FaultKind::{Crash, Cut, Disk, Dns, Hang, HostCrash, Pause, Slow, Suspend, Terminate};
    let lasts = |fault: &FaultRecord| {
        matches!(
            fault.fault_kind(),
            Crash | HostCrash | Terminate | Pause | Suspend | Hang | Cut | Slow | Disk | Dns
        )
    };
    !records.journal.faults.iter().any(|fault| fault.healed.is_none() && lasts(fault))
}
