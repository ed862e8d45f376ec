//! Gives the drills that lose a node or a zone the worst placements that the manifests allow.

use crate::drills::fault::Target;
use crate::drills::fit::{Fit, Plan};
use crate::drills::platform::{Reason, Victim};
use crate::topology::Placement;
use serde_json::json;

/// The part of a cluster that a drill loses.
#[derive(Clone, Copy)]
pub(super) enum Lost {
    Node,
    Zone,
}

/// Returns a variant as a title states it. The names of the placements would not explain themselves there.
pub(super) fn in_words<'a>(drill: &str, variant: &'a str) -> &'a str {
    match (drill, variant) {
        ("machine-lost" | "zone-lost", "packed") => "with packed pods",
        ("machine-lost" | "zone-lost", "fullest") => "the fullest one instead",
        ("partial-cut", "replicas") => "all its replicas",
        ("partial-cut", "arbiters") => "the arbiters",
        _ => variant,
    }
}

/// Gives a drill a start of its own, in which the scheduler packs the pods.
fn placed(mut plan: Plan, placement: Placement) -> Plan {
    let rules = if placement == Placement::Packed { "required" } else { "required and preferred" };
    plan.description += &format!(" The pods are packed as closely as their {rules} rules allow.");
    // The discovery had the default placement, so this start cannot continue from it.
    let changes = json!({ "placement": placement, "continues_survey": false });
    plan.patches.push(json!({ "system": { "kubernetes": changes } }));
    plan
}

/// Returns a drill and its variants. `of_primary` plans the drill, and `of_victim` the same loss without a repair around another victim.
pub(super) fn variants(
    fit: &Fit<'_>,
    lost: Lost,
    of_primary: &dyn Fn() -> Result<Plan, Reason>,
    of_victim: &dyn Fn(&Victim) -> Result<Plan, Reason>,
) -> Result<Vec<Plan>, Reason> {
    let Some([of_nodes, of_zones]) = fit.topology.pods().map(|pods| &pods.crowding) else {
        return Ok(vec![of_primary()?]);
    };
    let (crowding, drill) = match lost {
        Lost::Node => (of_nodes, "machine-lost-fullest"),
        Lost::Zone => (of_zones, "zone-lost-fullest"),
    };
    let usual = of_primary()?;
    let mut plans = vec![if crowding.is_close_worse { placed(usual, Placement::Close) } else { usual }];
    if crowding.is_packed_worse {
        plans.push(placed(of_primary()?, Placement::Packed).named(Some("packed")));
    }
    if let Some(node) = &crowding.fullest_node {
        let mut plan = of_victim(&Victim::new(Target::named(node), "the most crowded pods"))?;
        fit.repair_last(&mut plan, drill);
        let worst = if crowding.is_packed_worse { Placement::Packed } else { Placement::Close };
        plans.push(placed(plan, worst).named(Some("fullest")));
    }
    Ok(plans)
}
