//! Draws the details of a fault.

use crate::dice::Dice;
use crate::kinds::Kind::{self, *};
use crate::step::{Step, span};
use crate::variant::Variant;
use serde_json::{Value, json};

impl Kind {
    pub fn step(self, target: &str, variant: &Variant, dice: &mut Dice) -> Step {
        Step { source: self.name(), ..self.details(target, variant, dice) }
    }

    fn details(self, target: &str, variant: &Variant, dice: &mut Dice) -> Step {
        // Only one arbiter ever loses its disk, so that a majority keeps its memory.
        let wiped = variant
            .arbiters
            .iter()
            .cycle()
            .nth(dice.favourite as usize % 60)
            .filter(|_| self == WipedArbiter);
        let (fault, fields) = match self {
            WipedArbiter if wiped.is_some() => ("crash", json!({ "data": "wiped" })),
            Crash | WipedArbiter => ("crash", json!({})),
            NameVanishes => ("crash", json!({ "name_vanishes": true })),
            NewAddress => {
                let loses_power = !dice.one_in(2) && variant.kinds.contains(&HostCrash);
                (if loses_power { "host_crash" } else { "crash" }, json!({ "new_address": true }))
            }
            HostCrash => ("host_crash", json!({})),
            Upgrade => return Step { lasts: 1_000, ..Step::new("upgrade", target, json!({})) },
            Terminate => ("terminate", json!({})),
            Pause => ("pause", json!({})),
            Suspend => ("suspend", json!({})),
            Cut => ("cut", json!({})),
            Reset if dice.one_in(2) => return Step::new("reset", target, json!({})),
            Reset => return Step::new("reset", target, json!({ "from": dice.peer_of(target, variant) })),
            PartialCut => ("cut", partial_cut(target, variant, dice)),
            SlowLink => ("slow", slow_link(target, variant, dice)),
            SlowDisk if dice.one_in(3) => ("disk", json!({ "harm": "stuck" })),
            SlowDisk => ("disk", json!({ "harm": { "slow": span(dice.scale(20, 2_000)) } })),
            DiskError => ("disk", json!({ "harm": dice.pick(&["full", "failing", "failing_once"]) })),
            Clock => (
                "clock",
                json!({ *dice.pick(&["jump", "jump_back"]): span(dice.scale(100, 4 * variant.detection)) }),
            ),
            Dns => ("dns", json!({ "harm": dice.pick(&["failing", "silent"]) })),
        };
        Step { lasts: dice.length(variant), ..Step::new(fault, wiped.map_or(target, String::as_str), fields) }
    }
}

fn partial_cut(target: &str, variant: &Variant, dice: &mut Dice) -> Value {
    match dice.below(5) {
        4 if !variant.arbiters.is_empty() => json!({ "from": "arbiters" }),
        0 => json!({ "direction": dice.pick(&["inbound", "outbound"]) }),
        1 => json!({ "from": dice.peer_of(target, variant) }),
        _ if variant.nodes().count() == 1 => json!({ "from": "clients" }),
        2 if variant.majority_may_fail && !variant.has_pods() => json!({ "shape": "bridge" }),
        // Clients still reach the target, so a deposed primary can acknowledge their writes.
        _ => json!({ "from": if variant.arbiters.is_empty() { "data" } else { "data+arbiters" } }),
    }
}

fn slow_link(target: &str, variant: &Variant, dice: &mut Dice) -> Value {
    let mut fields = match dice.one_in(3) {
        true => json!({ "loss": format!("{}%", dice.scale(2, 40)) }),
        false => {
            json!({ "delay": span(dice.scale(10, variant.detection)), "jitter": span(dice.scale(1, 1_000)) })
        }
    };
    if dice.one_in(2) {
        fields["from"] = dice.peer_of(target, variant).into();
    }
    fields
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn other_ends(target: &str, nodes: &[&str]) -> Vec<String> {
        let variant = Variant { data: nodes.iter().map(|it| it.to_string()).collect(), ..Variant::default() };
        let draw = |number| {
            [Reset, PartialCut, SlowLink].map(|it| it.step(target, &variant, &mut Dice::new(1, 0, number)))
        };
        let ends = (0..200).flat_map(draw).filter_map(|step| step.fields["from"].as_str().map(str::to_owned));
        Vec::from_iter(BTreeSet::from_iter(ends))
    }

    #[test]
    fn a_named_or_lone_node_gets_no_fault_on_a_link_to_itself() {
        assert_eq!(other_ends("a", &["a", "b", "c"]), ["b", "c", "data"]);
        for target in ["a", "primary"] {
            assert_eq!(other_ends(target, &["a"]), ["clients"]);
        }
    }
}
