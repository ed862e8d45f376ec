//! Evaluates Jinja expressions over a server's settings.

use super::formula::seconds_in;
use minijinja::{Environment, UndefinedBehavior};
use serde_json::{Map, Value};

/// The variables and their fields are settings. Deeper keys are names that a user has chosen, such as `db-2` in `manager.slots`.
const LEVELS_OF_SETTINGS: usize = 2;

pub(super) struct Expressions {
    environment: Environment<'static>,
    variables: minijinja::Value,
}

impl Expressions {
    pub fn new(variables: &Value) -> Expressions {
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment.set_fuel(Some(10_000));
        Expressions { environment, variables: minijinja::value::Serde(&as_variable(variables, 0)).into() }
    }

    /// Returns the value as text in lower case, or the kind of the error.
    pub fn evaluate(&self, expression: &str) -> Result<String, String> {
        let result = self.environment.render_str(&format!("{{{{ {expression} }}}}"), self.variables.clone());
        result.map(|text| text.to_lowercase()).map_err(|error| error.kind().to_string())
    }
}

/// Makes settings fit for arithmetic: `failover-timeout: 3m` becomes `failover_timeout: 180`.
fn as_variable(value: &Value, depth: usize) -> Value {
    match value {
        Value::Object(fields) => {
            let key = |name: &String| {
                if depth < LEVELS_OF_SETTINGS { name.replace('-', "_") } else { name.clone() }
            };
            Map::from_iter(fields.iter().map(|(name, it)| (key(name), as_variable(it, depth + 1)))).into()
        }
        Value::String(_) => seconds_in(value).map_or_else(|| value.clone(), Value::from),
        _ => value.clone(),
    }
}
