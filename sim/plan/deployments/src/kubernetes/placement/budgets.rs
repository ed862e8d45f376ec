//! Warns about disruption budgets that let drains evict a quorum or all copies, and about those that let no drain end.

use super::groups::{Group, Pod, names_of, warn_once};
use firedrill_checkers::text::listed;
use firedrill_engine::topology::NodeRole;
use firedrill_kubelet::object::Object;
use firedrill_kubelet::selector::selects;
use serde_json::Value;

const MAX_UNAVAILABLE: &str = "maxUnavailable";
const MIN_AVAILABLE: &str = "minAvailable";

/// A PodDisruptionBudget.
pub(super) struct Budget {
    name: String,
    namespace: String,
    spec: Value,
    /// Whether the manifests have it. Otherwise an operator has made it.
    is_written: bool,
}

/// Reads a number, or a percentage of `total`, which the disruption controller rounds up.
fn scaled(value: &Value, total: usize) -> Option<usize> {
    let share = || Some((value.as_str()?.strip_suffix('%')?.parse::<usize>().ok()? * total).div_ceil(100));
    value.as_u64().map(|number| number as usize).or_else(share)
}

impl Budget {
    pub(super) fn new(object: &Value, namespace: &str, is_written: bool) -> Budget {
        Budget {
            name: object.name().to_owned(),
            namespace: namespace.to_owned(),
            spec: object["spec"].clone(),
            is_written,
        }
    }

    pub(super) fn is(&self, object: &Value) -> bool {
        self.name == object.name() && self.namespace == object.namespace()
    }

    /// A missing selector selects nothing, and an empty one the whole namespace.
    fn selects(&self, pod: &Pod) -> bool {
        let selector = &self.spec["selector"];
        pod.object.namespace() == self.namespace
            && selector.is_object()
            && selects(selector, &pod.object["metadata"]["labels"])
    }

    fn selected(&self, pods: &[Pod]) -> Vec<usize> {
        (0..pods.len()).filter(|at| self.selects(&pods[*at])).collect()
    }

    /// Returns the number of evictions that it allows while all its pods are ready. Without a limit, the controller allows none.
    fn allowance(&self, pods: &[Pod]) -> usize {
        let total = self.selected(pods).len();
        let beyond_minimum = || Some(total.saturating_sub(scaled(&self.spec[MIN_AVAILABLE], total)?));
        scaled(&self.spec[MAX_UNAVAILABLE], total).or_else(beyond_minimum).unwrap_or(0)
    }

    fn in_words(&self) -> String {
        let field = [MAX_UNAVAILABLE, MIN_AVAILABLE].into_iter().find(|it| !self.spec[it].is_null());
        let limit = field.map(|it| format!("`{it}: {}`", self.spec[it]).replace('"', ""));
        format!("the PodDisruptionBudget {} has {}", self.name, limit.as_deref().unwrap_or("no limit"))
    }
}

pub(super) fn warnings(pods: &[Pod], groups: &[Group], budgets: &[Budget]) -> Vec<String> {
    let mut warnings = warn_once(pods, groups, &|group| allows_too_much(pods, group, budgets));
    warnings.extend(budgets.iter().filter_map(|budget| allows_nothing(pods, budget)));
    warnings.extend(overlap(pods, budgets));
    warnings
}

fn budgets_of<'a>(pod: &Pod, budgets: &'a [Budget]) -> Vec<&'a Budget> {
    budgets.iter().filter(|budget| budget.selects(pod)).collect()
}

fn allows_too_much(pods: &[Pod], group: &Group, budgets: &[Budget]) -> Option<String> {
    let with_budgets = |count: usize| {
        Vec::from_iter(group.pods.iter().copied().filter(|at| budgets_of(&pods[*at], budgets).len() == count))
    };
    let unprotected = with_budgets(0);
    // The API server refuses to evict a pod with several budgets.
    let protected = with_budgets(1);
    let mut count = unprotected.len();
    let mut causes = Vec::new();
    for budget in budgets {
        let evicted =
            protected.iter().filter(|at| budget.selects(&pods[**at])).count().min(budget.allowance(pods));
        count += evicted;
        causes.extend((evicted > 0).then(|| budget.in_words()));
    }
    if !unprotected.is_empty() {
        causes.push(format!("no disruption budget selects {}", names_of(pods, &unprotected)));
        let idle = budgets.iter().filter(|budget| budget.selected(pods).is_empty());
        causes.extend(
            idle.map(|it| format!("the PodDisruptionBudget {} in {} selects no pod", it.name, it.namespace)),
        );
    }
    let names = if unprotected == group.pods { "them".to_owned() } else { names_of(pods, &group.pods) };
    (count > group.tolerates).then(|| {
        format!(
            "drains may evict {} at once{}: {}. Let one budget with `maxUnavailable: 1` select {names} (`firedrill manual helm`)",
            group.loss_in_words(count),
            group.consequence(),
            listed(&causes)
        )
    })
}

fn allows_nothing(pods: &[Pod], budget: &Budget) -> Option<String> {
    let selected = budget.selected(pods);
    // An operator holds its primary like this, and switches over when the node is cordoned.
    let has_successor =
        |at: usize| (0..pods.len()).any(|other| other != at && pods[other].has(NodeRole::Data));
    let holds_primary = !budget.is_written
        && matches!(selected[..], [at] if pods[at].has(NodeRole::Data) && has_successor(at));
    (!selected.is_empty() && budget.allowance(pods) == 0 && !holds_primary).then(|| {
        format!(
            "no drain can evict {}, so an upgrade of the cluster cannot finish: {}. Let it allow one disruption",
            names_of(pods, &selected),
            budget.in_words()
        )
    })
}

fn overlap(pods: &[Pod], budgets: &[Budget]) -> Option<String> {
    let (pod, own) = pods.iter().map(|pod| (pod, budgets_of(pod, budgets))).find(|(_, own)| own.len() > 1)?;
    Some(format!(
        "no drain can evict the pod {}, because the PodDisruptionBudgets {} all select it. Let only one budget select each pod",
        pod.name,
        listed(&Vec::from_iter(own.iter().map(|it| &it.name)))
    ))
}
