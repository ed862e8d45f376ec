//! Evaluates the selectors of labels, for nodes, pods and namespaces.

use crate::object::Object;
use serde_json::Value;

/// Whether a label with this value, or a missing label, meets one of the `matchExpressions`.
pub fn meets(expression: &Value, label: Option<&str>) -> bool {
    let is_listed = label.is_some_and(|label| expression["values"].items().iter().any(|it| it == label));
    let number = |text: &str| text.parse::<i64>().ok();
    let numbers = label.and_then(number).zip(number(expression["values"][0].text()));
    match expression["operator"].text() {
        "In" => is_listed,
        "NotIn" => !is_listed,
        "Exists" => label.is_some(),
        "DoesNotExist" => label.is_none(),
        "Gt" => numbers.is_some_and(|(own, limit)| own > limit),
        "Lt" => numbers.is_some_and(|(own, limit)| own < limit),
        _ => false,
    }
}

/// Whether a selector with `matchLabels` and `matchExpressions` selects these labels. An empty one selects all.
pub fn selects(selector: &Value, labels: &Value) -> bool {
    selector["matchLabels"].fields().all(|(key, value)| labels[key] == *value)
        && selector["matchExpressions"].items().iter().all(|it| meets(it, labels[it["key"].text()].as_str()))
}
