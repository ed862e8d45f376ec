//! Checks whether the history of a run is linearizable, and explains a violation.

use crate::linear::{self, Overall, Reads};
use crate::measure::Linearizability;
use crate::record::{NodeIndex, Records};

/// Returns the operations of a run that are judged, with the final reads of each shard's surviving primary.
pub fn columns_of_run(records: &Records) -> linear::columns::Columns {
    let history = &records.history;
    linear::columns_with(history, &Reads::of_survivors(history, &crate::meter::survivors(records)))
}

/// Checks the operations of the workload and of the probes, and the final reads of each shard's node in `survivors`.
///
/// A budget of 0 skips the check. The result is unknown if the budget runs out before any key is found violated. A
/// violation names one key, and grades the weaker consistency levels only if the history is small enough.
pub fn linearizability(
    records: &Records,
    survivors: &[Option<NodeIndex>],
    budget_steps: u64,
) -> Linearizability {
    if budget_steps == 0 {
        return Linearizability::NotChecked;
    }
    let history = &records.history;
    let reads = Reads::of_survivors(history, survivors);
    if linear::holds_certainly(history, &reads) {
        return Linearizability::Holds;
    }
    let options = linear::Options { budget_steps, threads: 1 };
    let report = linear::check_columns(&linear::columns_with(history, &reads), records, &options);
    if report.verdict == Overall::Holds {
        return Linearizability::Holds;
    }
    let Some((key, evidence)) = report.strongest() else {
        let linear::Statistics { steps, unknown, keys, .. } = report.statistics;
        let why = format!("search budget exhausted after {steps} steps, {unknown} of {keys} keys undecided");
        return Linearizability::Unknown { why };
    };
    let is_affordable = linear::levels::is_affordable(history);
    Linearizability::Violated {
        key: key.key.clone(),
        why: format!("{}: {}", evidence.name, evidence.summary),
        levels: is_affordable.then(|| Box::new(linear::levels::grade(history, &report))),
    }
}
