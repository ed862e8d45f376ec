//! Says what keeps a pod from its work, for the message of a failed step.

use crate::Slot;
use crate::object::Object;
use firedrill_binary::orchestration::Runtime;
use serde_json::Value;

const LINES_MAX: usize = 6;

/// Returns further sentences with the reason for which a pod waits, and with its last lines.
pub(super) fn details(runtime: &dyn Runtime, slots: &[Slot], pod: &Value) -> String {
    let status = &pod["status"];
    let containers =
        status["initContainerStatuses"].items().iter().chain(status["containerStatuses"].items());
    let reasons = containers.map(|it| &it["state"]["waiting"]).chain([pod.condition("PodScheduled")]);
    let mut text = reasons
        .filter_map(|it| it["message"].as_str())
        .find(|message| !message.is_empty())
        .map(|message| format!(". Its status says: {}", message.trim_end_matches('.')))
        .unwrap_or_default();
    let mut lines = Vec::new();
    for node in slots.iter().filter(|it| it.pod.uid() == pod.uid()).flat_map(|it| it.environments.keys()) {
        let output = runtime.output(*node, runtime.output(*node, false).count() == 0);
        lines.extend(output.lines_from(output.count().saturating_sub(LINES_MAX)));
    }
    // A container that has printed later has probably seen the failure.
    let last = std::collections::BTreeMap::from_iter(
        lines.iter().enumerate().map(|(at, (time, line))| ((*time, at), &**line)),
    );
    if !last.is_empty() {
        text += ". Its log ends with:";
        text.extend(last.values().skip(last.len().saturating_sub(LINES_MAX)).flat_map(|line| ["\n  ", line]));
    }
    text
}
