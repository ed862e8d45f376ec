//! Defines the drill that replaces all containers, which shows whether the data is on volumes.

use super::Planner::One;
use super::needs::require;
use super::{Drill, Group, Need, OnModels, Pitfall, Topic};
use crate::drills::expect::Expect::RecoveryAfterLag;
use crate::drills::expect::Loss;
use crate::drills::fault::{Timed, at};

pub(super) const GROUP: Group = Group {
    title: "New containers",
    about: "In Compose, this is what `docker compose up` does after a change of all services. Each container gets its `stop_grace_period`, and \
            the new ones follow `depends_on`. They keep their named volumes, their anonymous volumes including those of the image, and their bind \
            mounts. All other files are lost, and so is the host name unless `hostname` sets it. Jobs that have finished do not run again.\n\n\
            In Kubernetes, the pods of the data nodes, arbiters and proxies are deleted, and their successors keep only the claims.",
    needs: &[Need::Containers],
    drills: &[RECREATED],
};

const RECREATED: Drill = Drill {
    name: "recreated",
    title: "All containers are replaced",
    topic: Topic::Operations,
    failure_rank: None,
    about: "All are stopped together, and new ones start with the same volumes. Without `--rto`, the limit includes the time that the \
            platform gives them to stop and start.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::LateFailure, Pitfall::SideService],
    plan: One(|fit| {
        let (others, of_data) = fit.platform.recreate_all()?;
        require(!fit.profile.without.contains_key("all-restart"), "`all-restart` is left out")?;
        let repair = fit.repair("recreated").or(fit.repair("all-restart"));
        let outage = RecoveryAfterLag(of_data.lasts.saturating_sub(fit.recovery));
        // A replica may stop before its primary, and lead afterwards.
        let loss = fit.lost(Loss::Failures(1));
        let mut plan = fit.once(of_data, repair, &[outage, loss]);
        if fit.topology.managed.is_some() {
            // The application's checks judge the outage.
            plan.expect = vec![fit.lost(Loss::None)];
        }
        // A repair runs on the targets of the fault before it, so the data nodes come last.
        for fault in others {
            plan.faults[0].set_start(at::after_start(0));
            plan.faults.insert(0, fault.starting(fit.start()));
        }
        Ok(plan)
    }),
};
