//! Refuses expressions in a build without the template engine. The promises of a user's own server are all constants.

pub(super) struct Expressions;

impl Expressions {
    pub fn new(_variables: &serde_json::Value) -> Expressions {
        Expressions
    }

    pub fn evaluate(&self, _expression: &str) -> Result<String, String> {
        Err("expressions need Firedrill's feature `systems`".to_owned())
    }
}
