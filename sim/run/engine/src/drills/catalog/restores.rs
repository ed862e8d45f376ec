//! Lists the drills that restore a backup.

use super::Planner::One;
use super::needs::require;
use super::{Drill, Evidence, Group, Need, OnModels, Pitfall, Topic};
use crate::drills::expect::Expect;
use crate::drills::fault::{self, Fault, Target, Timed, at};
use crate::drills::fit::{Fit, Load, Plan};
use crate::drills::platform::Reason;
use crate::drills::profile::millis;
use crate::drills::standard::{RESTART_MS, in_words};
use crate::scenario::Span;
use crate::scenario::faults::{DiskHarm, Restore, Runbook};

/// A drill leaves the commands of a restore this many ms.
const COMMANDS_WITHIN_MS: u64 = 1_000_000;

pub(super) const GROUP: Group = Group {
    title: "Restores",
    about: "All data nodes lose their volumes, and an operator [restores the backup](disasters.md).",
    needs: &[Need::Restore],
    drills: &[RESTORE, LATE, AFTER_FAILOVER, AFTER_OUTAGE, AFTER_FULL_ARCHIVE, AFTER_CRASH, TO_POINT],
};

/// A fault that comes before the last backups, with its length in ms.
type Earlier = Option<(Fault, u64)>;

fn cycle(fit: &Fit<'_>) -> Result<u64, Reason> {
    Ok(millis(fit.restore()?.every))
}

/// Plans the restore of the latest state, or of the state at the time `point`.
fn plan(fit: &Fit<'_>, description: &str, earlier: Earlier, point: Option<u64>) -> Result<Plan, Reason> {
    let restore = fit.restore()?;
    let cycle = cycle(fit)?;
    // A job that has stopped after its first backup must have missed two, and each seed meets another moment of the cycle.
    let rounds = 3
        + (2 * restore.backup_ms.unwrap_or(0)) / cycle
        + earlier.as_ref().map_or(0, |(_, lasts)| lasts.div_ceil(cycle));
    let last_cycle = fit.latest_start() + rounds * cycle;
    let from = last_cycle + cycle / 10;
    let until = last_cycle + cycle * 9 / 10;
    let (start, back, loss) = match point {
        // The mistake is archived by then, so a restore of the latest state would bring it back.
        Some(point) => (at::time(point + cycle + 10_000), Some(cycle + 10_000), 5_000 + restore.pause_ms()),
        None => (at::between(from, until), None, restore.usual_loss_ms()),
    };
    let mut faults = Vec::new();
    if !restore.backup.is_empty() {
        let mut backups = Runbook::new(restore.backup.clone());
        backups.times = rounds as u32 + 1;
        backups.every = Some(restore.every);
        faults.push(backups.starting(fit.after(0)));
    }
    faults.extend(earlier.map(|(fault, _)| fault));
    let mut disaster = Restore::new(restore.commands.clone(), restore.every);
    disaster.before_start.clone_from(&restore.before_start);
    disaster.calculated = restore.calculated_ms().or(restore.backup_ms.map(|_| 0)).map(Span::millis);
    disaster.destroy = fit.platform.destroy_command();
    disaster.back = back.map(Span::millis);
    faults.push(disaster.starting(start));
    let mut expect = vec![Expect::RunbookSucceeds, Expect::RestoredState, Expect::RestoreLoss(loss)];
    if fit.objectives.rto_ms.is_some() {
        let has_size = restore.calculated_ms().or(restore.backup_ms).is_some();
        expect.push(if has_size { Expect::RestoreTime } else { Expect::LeastRestoreTime });
    }
    // A cycle may last for hours, and about 200 writes in each are enough.
    Ok(Plan {
        load: Load::Sparse(restore.pause_ms()),
        ..fit.plan(
            description,
            faults,
            until + COMMANDS_WITHIN_MS + fit.rebuild() + fit.topology.size.restore_time().as_millis() as u64,
            &expect,
        )
    })
}

/// Plans a restore after a failure of this length, which begins in the middle of the first cycle.
fn after(fit: &Fit<'_>, what: &str, failure: Option<(Fault, u64)>) -> Result<Plan, Reason> {
    let description =
        format!("After {what}, all data nodes lose their volumes, and an operator restores the backup.");
    let start = fit.after(cycle(fit)? / 2);
    plan(fit, &description, failure.map(|(fault, lasts)| (fault.starting(start), lasts)), None)
}

const RESTORE: Drill = Drill {
    name: "restore",
    title: "A backup is restored",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The clients first write until at least three backups have been due.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[Evidence::DataGone, Evidence::Inventory],
    pitfalls: &[Pitfall::LateFailure],
    plan: One(|fit| after(fit, "several backups", None)),
};

const LATE: Drill = Drill {
    name: "restore-late",
    title: "A backup is restored late",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The operator begins ten backup intervals after the loss, and at most a day. Meanwhile the failing job must not destroy the \
            backups. Only the restored data is judged, and not the time.",
    needs: &[Need::BackupJob],
    on_models: OnModels::Never,
    evidence: &[Evidence::DataGone, Evidence::Inventory],
    pitfalls: &[Pitfall::LateFailure],
    plan: One(|fit| {
        require(fit.platform.destroy_command().is_none(), "Kubernetes starts new data nodes at once")?;
        let wait = (10 * cycle(fit)?).min(86_400_000);
        let description = format!(
            "All data nodes lose their volumes, and an operator restores the backup only after {}.",
            in_words(wait)
        );
        let mut plan = plan(fit, &description, None, None)?;
        if let Some(Fault::Restore(disaster)) = plan.faults.last_mut() {
            disaster.delay = Some(Span::millis(wait));
            disaster.calculated = None;
        }
        plan.expect.retain(|it| !matches!(it, Expect::RestoreTime | Expect::LeastRestoreTime));
        Ok(Plan { lasts: plan.lasts + wait, ..plan })
    }),
};

const AFTER_FAILOVER: Drill = Drill {
    name: "restore-after-failover",
    title: "A backup is restored after a failover",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The primary first loses power.",
    needs: &[Need::Failover, Need::BackupJob],
    on_models: OnModels::Never,
    evidence: &[Evidence::Failover, Evidence::DataGone, Evidence::Inventory],
    pitfalls: &[Pitfall::LateFailure],
    plan: One(|fit| {
        let down = fit.long();
        after(fit, "a failover", Some((fault::host_crash(&Target::Primary, down).into(), down)))
    }),
};

const AFTER_OUTAGE: Drill = Drill {
    name: "restore-after-outage",
    title: "A backup is restored after an outage of the archive",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The archive is first unreachable for two backup intervals.",
    needs: &[Need::Archive],
    on_models: OnModels::Never,
    evidence: &[Evidence::DataGone, Evidence::Inventory],
    pitfalls: &[Pitfall::LateFailure],
    plan: One(|fit| {
        let target = Target::named(fit.archive()?);
        let lasts = 2 * cycle(fit)?;
        after(fit, "the archive was unreachable", Some((fault::cut(&target, lasts).into(), lasts)))
    }),
};

const AFTER_FULL_ARCHIVE: Drill = Drill {
    name: "restore-after-full-archive",
    title: "A backup is restored after the archive was full",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The archive's disk is first full for two backup intervals.",
    needs: &[Need::Archive],
    on_models: OnModels::Never,
    evidence: &[Evidence::DataGone, Evidence::Inventory],
    pitfalls: &[Pitfall::LateFailure],
    plan: One(|fit| {
        let target = Target::named(fit.archive()?);
        let lasts = 2 * cycle(fit)?;
        after(fit, "the archive was full", Some((fault::disk(&target, DiskHarm::Full, lasts).into(), lasts)))
    }),
};

const AFTER_CRASH: Drill = Drill {
    name: "restore-after-crash",
    title: "A backup is restored after a crash of the archive",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The archive is first killed when it next sends something, as in a backup, and restarts. What it leaves behind, such as a lock, must not stop the \
            later backups.",
    needs: &[Need::Archive, Need::BackupJob],
    on_models: OnModels::Never,
    evidence: &[Evidence::DataGone, Evidence::Inventory],
    pitfalls: &[Pitfall::LateFailure],
    plan: One(|fit| {
        // Two cycles hold a transfer even if the job's own work lengthens its period.
        let from = fit.latest_start();
        let lasts = 2 * cycle(fit)?;
        let crash = fault::crash(&Target::named(fit.archive()?), RESTART_MS);
        let description = "After the archive has crashed while it was sending, all data nodes lose their volumes, and an operator restores the backup.";
        plan(
            fit,
            description,
            Some((crash.starting(at::first_send(fit.archive()?, from, from + lasts)), lasts)),
            None,
        )
    }),
};

const TO_POINT: Drill = Drill {
    name: "restore-to-point",
    title: "A mistake is undone",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The commands of `mistake` delete data, and the next backup includes that. The state just before the mistake is restored.",
    needs: &[Need::Mistake],
    on_models: OnModels::Never,
    evidence: &[Evidence::DataGone, Evidence::Inventory],
    pitfalls: &[Pitfall::LateFailure],
    plan: One(|fit| {
        let point = fit.latest_start() + 2 * cycle(fit)?;
        let mistake = Runbook::new(fit.restore()?.mistake.clone()).starting(at::time(point + 1_000));
        let description =
            "Data is deleted by mistake, and an operator later restores the moment before that.";
        plan(fit, description, Some((mistake, 10_000)), Some(point))
    }),
};
