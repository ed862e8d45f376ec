//! Reads and writes the form in which a stored search has the faults of its plans.
//!
//! The digest of a plan is taken over this form, and seeds further draws, so not a byte of it may change. It differs from a scenario
//! file: it has no times of start or end, leaves out most defaults, and gives all durations in milliseconds.

use firedrill_engine::scenario::faults::{Direction, DiskHarm, Fault, Keeps, Shape};
use firedrill_engine::scenario::{Chance, Span};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value, json};

pub(crate) const PPM_PER_PERCENT: u32 = 10_000;

#[derive(Serialize, Deserialize)]
struct StoredFault {
    fault: String,
    fields: Map<String, Value>,
}

pub(crate) fn serialize<S: Serializer>(fault: &Fault, serializer: S) -> Result<S::Ok, S::Error> {
    let fields = fields_of(fault).expect("a plan has only the kinds of faults that a search draws");
    StoredFault { fault: fault.kind().to_owned(), fields }.serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Fault, D::Error> {
    let StoredFault { fault: kind, mut fields } = StoredFault::deserialize(deserializer)?;
    fields.insert("at".to_owned(), json!(Span::default()));
    let fault = serde_json::from_value(json!({ &kind: fields })).map_err(D::Error::custom)?;
    if fields_of(&fault).is_none() {
        return Err(D::Error::custom(format!("a search generates no fault `{kind}` with these fields")));
    }
    Ok(fault)
}

/// Returns `None` for a kind of fault that a search never draws.
fn fields_of(fault: &Fault) -> Option<Map<String, Value>> {
    let mut fields = Fields::default();
    for (name, nodes) in fault.names() {
        fields.set(name, nodes);
    }
    match fault {
        Fault::Crash(crash) => {
            fields.set_unless("data", crash.data, Keeps::Kept);
            fields.set_unless("forever", crash.forever, false);
            fields.set_unless("new_address", crash.new_address, false);
            fields.set_unless("name_vanishes", crash.name_vanishes, false);
        }
        Fault::HostCrash(crash) => {
            fields.set_unless("data", crash.data, Keeps::Kept);
            fields.set_unless("forever", crash.forever, false);
            fields.set_unless("new_address", crash.new_address, false);
        }
        Fault::Cut(cut) => {
            fields.set_unless("direction", cut.direction, Direction::Both);
            fields.set_unless("shape", cut.shape, Shape::Split);
        }
        Fault::Slow(slow) if slow.loss != Chance::default() => {
            fields.set("loss", format!("{}%", slow.loss.ppm / PPM_PER_PERCENT));
        }
        Fault::Slow(slow) => {
            fields.set("delay", in_millis(slow.delay));
            fields.set("jitter", in_millis(slow.jitter));
        }
        Fault::Clock(clock) => {
            fields.set_unless("jump", clock.jump.map(in_millis), None);
            fields.set_unless("jump_back", clock.jump_back.map(in_millis), None);
        }
        Fault::Disk(disk) if disk.path.is_none() && disk.free.is_none() => match disk.harm {
            DiskHarm::Slow(delay) => fields.set("harm", json!({ "slow": in_millis(delay) })),
            harm => fields.set("harm", harm),
        },
        Fault::Dns(dns) => fields.set("harm", dns.harm),
        Fault::Damage(damage) => {
            fields.set("path", &damage.path);
            fields.set("harm", damage.harm);
        }
        Fault::Command(command) => {
            fields.set("words", &command.words);
            fields.set("unplanned", command.unplanned);
            fields.set_unless("each", command.each, false);
        }
        Fault::DelayThreads(delays) => {
            fields.0 = json!(delays).as_object()?.clone();
            fields.0.retain(|name, _| !["at", "for", "every", "times"].contains(&name.as_str()));
        }
        Fault::Pause(_) | Fault::Suspend(_) | Fault::Terminate(_) | Fault::Reset(_) | Fault::Upgrade(_) => {}
        _ => return None,
    }
    Some(fields.0)
}

fn in_millis(span: Span) -> String {
    format!("{}ms", span.0.as_millis())
}

#[derive(Default)]
struct Fields(Map<String, Value>);

impl Fields {
    fn set(&mut self, name: &str, value: impl Serialize) {
        self.0.insert(name.to_owned(), json!(value));
    }

    fn set_unless<T: PartialEq + Serialize>(&mut self, name: &str, value: T, default: T) {
        if value != default {
            self.set(name, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::step::PlanStep;
    use serde_json::json;

    #[test]
    fn a_stored_step_that_no_search_can_have_drawn_is_refused() {
        let load = |fault: &str, fields| {
            serde_json::from_value::<PlanStep>(
                json!({ "fault": fault, "fields": fields, "at": 0, "lasts": 1 }),
            )
        };
        assert!(load("pause", json!({ "target": "a" })).is_ok());
        assert!(load("pause", json!({})).is_err());
        assert!(load("earthquake", json!({ "target": "a" })).is_err());
        assert!(load("disk", json!({ "target": "a", "harm": "full", "path": "/data" })).is_err());
    }
}
