//! Evaluates the times and conditions in a server's folder, which may depend on the server's settings.

use super::expressions::Expressions;
use firedrill_contract::units::Span;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::time::Duration;

/// A longer promise would make a single run take hours.
const SECONDS_MAX: f64 = 86_400.0;

/// A constant, or a Jinja expression such as `2 * ttl + 10`. Times count in seconds.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Formula(pub(crate) Value);

/// The reason why a formula has no value of the expected type. Each variant has the formula.
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum FormulaError {
    #[error("cannot evaluate `{text}`: {cause}")]
    Evaluation { text: String, cause: String },
    #[error("{0} is neither true nor false")]
    NotCondition(Value),
    #[error("{0} is not a number of bytes")]
    NotBytes(Value),
    #[error("{0} is not a time of at most 24h")]
    NotTime(Value),
    #[error("{0} is not a time between 1ms and 24h")]
    NotPositiveTime(Value),
}

/// The search gives all reasons for an unusable description as text.
impl From<FormulaError> for String {
    fn from(error: FormulaError) -> String {
        error.to_string()
    }
}

/// The variables that formulas can name.
pub struct Scope(Expressions);

/// Reads a number of seconds, or a time such as `2m`.
pub fn seconds_in(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| Some(value.as_str()?.parse::<Span>().ok()?.0.as_secs_f64()))
}

impl Scope {
    pub fn new(variables: &Value) -> Scope {
        Scope(Expressions::new(variables))
    }

    fn text(&self, Formula(formula): &Formula) -> Result<String, FormulaError> {
        match (seconds_in(formula), formula) {
            (Some(seconds), _) => Ok(seconds.to_string()),
            (_, Value::String(text)) => {
                self.0.evaluate(text).map_err(|cause| FormulaError::Evaluation { text: text.clone(), cause })
            }
            (_, Value::Null) => Ok(String::new()),
            _ => Ok(formula.to_string()),
        }
    }

    /// A formula without a value is false.
    pub fn condition(&self, formula: &Formula) -> Result<bool, FormulaError> {
        match self.text(formula)?.as_str() {
            "true" => Ok(true),
            "false" | "" => Ok(false),
            _ => Err(FormulaError::NotCondition(formula.0.clone())),
        }
    }

    /// Returns a number of bytes, or `None` for a formula without a value.
    pub fn bytes(&self, formula: &Formula) -> Result<Option<u64>, FormulaError> {
        let text = self.text(formula)?;
        match text.parse::<f64>() {
            Ok(bytes @ 0.0..) => Ok(Some(bytes as u64)),
            _ if text.is_empty() => Ok(None),
            _ => Err(FormulaError::NotBytes(formula.0.clone())),
        }
    }

    /// Unlike a promise, a time of the drills must have a value, and may be zero.
    pub(crate) fn time(&self, formula: &Formula) -> Result<Span, FormulaError> {
        match self.text(formula)?.parse::<f64>() {
            Ok(seconds @ 0.0..=SECONDS_MAX) => {
                Ok(Span(Duration::from_micros((seconds * 1e6).round() as u64)))
            }
            _ => Err(FormulaError::NotTime(formula.0.clone())),
        }
    }

    /// Returns a promised time in milliseconds, or `None` for a formula that promises nothing.
    pub fn promised_millis(&self, formula: &Formula) -> Result<Option<u64>, FormulaError> {
        let text = self.text(formula)?;
        match text.parse::<f64>() {
            Ok(seconds @ 0.001..=SECONDS_MAX) => Ok(Some((seconds * 1e3) as u64)),
            _ if text.is_empty() || text == "false" => Ok(None),
            _ => Err(FormulaError::NotPositiveTime(formula.0.clone())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_formula_follows_the_settings_and_refuses_unknown_names() {
        let scope = Scope::new(&json!({"down-after": "1500ms", "nodes": 2}));
        let millis = |text: &str| scope.promised_millis(&Formula(text.into()));
        assert_eq!(millis("2 * down_after + 1"), Ok(Some(4_000)));
        assert_eq!(millis("2m"), Ok(Some(120_000)));
        assert_eq!(millis("5 if nodes > 2"), Ok(None));
        assert!(millis("dwon_after").is_err() && millis("1 - nodes").is_err());
        assert!(scope.condition(&Formula("nodes".into())).is_err());
    }

    #[test]
    fn a_slot_with_a_hyphen_is_not_the_slot_with_an_underscore() {
        let scope = Scope::new(&json!({"manager": {"loop-wait": 1, "slots": {"db-1": {}, "db_2": {}}}}));
        let holds = |text: &str| scope.condition(&Formula(text.into())).unwrap();
        assert!(holds("manager.loop_wait == 1") && holds("'db_2' in manager.slots"));
        assert!(!holds("'db_1' in manager.slots"));
    }
}
