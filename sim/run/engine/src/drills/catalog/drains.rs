//! Writes the commands that drain nodes, and that wait for a rollout with much data.

use crate::drills::fault::Target;
use crate::drills::fit::Fit;
use crate::drills::platform::Reason;
use crate::drills::standard::ms;
use crate::scenario::faults::Runbook;

pub(super) const DRAIN: &str = "kubectl drain $NODE --ignore-daemonsets --delete-emptydir-data --force";

/// A runbook repeats a failed command for this long, and gives a command up after the second time. Both grow with the data.
const REPEATED_FOR_MS: u64 = 60_000;
const COMMAND_MAX_MS: u64 = 900_000;
/// A drain that waits for a budget is looked at this often, but at most 20 times.
const LOOK_EVERY_MS: u64 = 15_000;

/// Returns the time limit for a command of a runbook that may have to wait for all data pods.
fn time_limit(fit: &Fit<'_>) -> Result<u64, Reason> {
    let for_data = fit.rebuild() + fit.topology.size.restore_time().as_millis() as u64;
    // A command that has used up its time is not repeated, and it has a minute left to say why it has failed.
    let limit =
        fit.cluster()?.rollout().clamp(REPEATED_FOR_MS + for_data, COMMAND_MAX_MS - 60_000 + for_data);
    Ok(limit.next_multiple_of(1_000))
}

/// Returns a script that drains `$NODE`, and then lets it take pods again. The script has no single quotes.
fn drain_script(limit: u64) -> String {
    // An evicted pod with a local volume can only return to this node. If a budget waits for it, the node must take it back early.
    let release = format!(
        "(while sleep {}; do tail -n 1 drain.log | grep -q \"will retry\" && \
         kubectl get pods --all-namespaces --field-selector spec.nodeName= --output name | grep -q . && \
         kubectl uncordon $NODE && break; done) > /dev/null 2>&1 &",
        LOOK_EVERY_MS.max(limit / 20) / 1_000
    );
    // Only the details of the refusal name the budget, and kubectl shows them only in its log.
    let budget = format!(
        "{DRAIN} --dry-run=server --timeout 2s -v 8 2>&1 | grep -o -m 1 \"The disruption budget [^\\\"]*\""
    );
    format!(
        "{release} {DRAIN} --timeout {} > drain.log 2>&1; code=$?; kill $! 2> /dev/null; \
         [ $code = 0 ] || echo \"error: $NODE cannot be drained. $({budget} || grep -m 1 ^error drain.log)\"; \
         kubectl uncordon $NODE && exit $code",
        ms(limit)
    )
}

/// Returns the runbook that drains each node in turn, and the time that it may take. The primary's node comes last, when the other
/// copies have had the least time to return.
pub(super) fn of_all_nodes(fit: &Fit<'_>) -> Result<(Runbook, u64), Reason> {
    let count = fit.cluster()?.pods.nodes.len();
    let limit = time_limit(fit)?;
    let primary = fit.primary().target;
    let prepare = format!(
        "{primary} kubectl get nodes --output name | cut -d / -f 2 | grep -vx $NODE > nodes || true; echo $NODE >> nodes; \
         echo '{}' > drain.sh",
        drain_script(limit)
    );
    // Each node has a command of its own, because the time limit applies to a command.
    let drain = |number| {
        format!(
            "{primary} kubectl cordon $(sed -n {number}p nodes); NODE=$(sed -n {number}p nodes) sh drain.sh"
        )
    };
    let commands = [prepare].into_iter().chain((1..=count).map(drain));
    Ok((Runbook::new(commands.collect()), count as u64 * (limit + 10_000)))
}

/// Returns a runbook that ends with a rollout or with the time for it, and that time. `status` is the command that waits.
pub(super) fn await_rollout(fit: &Fit<'_>, status: &str) -> Result<(Runbook, u64), Reason> {
    let limit = time_limit(fit)?;
    let count = fit.cluster()?.rollout().div_ceil(limit);
    let wait = format!("{} {status} --timeout {} || true", Target::Same, ms(limit));
    Ok((Runbook::new(vec![wait; count as usize]), count * (limit + 10_000)))
}
