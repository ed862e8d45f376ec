//! Fits an advice to a deployment and to the user's objectives.

use crate::profiles::formula::{Formula, Scope};
use crate::profiles::{KnownFix, OptionValues};
use serde::Serialize;

/// The facts that the formulas of an advice can name.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Situation {
    /// The objectives in seconds.
    pub rto: f64,
    pub rpo: f64,
    /// The number of replicas that a primary has.
    pub replicas: usize,
    /// The names of the profiles of the servers that run, such as `galera`.
    pub profiles: Vec<String>,
    /// The settings that a data node has reported. A model has none.
    pub settings: OptionValues,
}

/// A number that follows from the situation, and stands in the texts of an advice as `{name}`.
#[derive(Clone, Debug)]
pub(crate) struct Derived {
    pub name: String,
    /// The value where no situation is known, as on a model.
    pub usual: String,
    pub formula: Formula,
}

impl Situation {
    fn scope(&self) -> Scope {
        Scope::new(&serde_json::json!(self))
    }

    fn fulfils(&self, condition: Option<&Formula>) -> bool {
        condition.is_none_or(|it| self.scope().condition(it).unwrap_or(false))
    }
}

impl KnownFix {
    /// Returns the advice with the values that suit a situation, or `None` if it does not apply there.
    pub fn fitted(&self, situation: &Situation) -> Option<KnownFix> {
        if !situation.fulfils(self.needs.as_ref()) {
            return None;
        }
        let value = |it: &Derived| match situation.scope().bytes(&it.formula) {
            Ok(Some(number)) => number.to_string(),
            _ => it.usual.clone(),
        };
        Some(self.template.as_ref().map_or_else(|| self.clone(), |it| it.filled(&value)))
    }

    /// Whether the change can reach the objectives at all. One that cannot may still lessen the damage.
    pub fn can_suffice(&self, situation: &Situation) -> bool {
        situation.fulfils(self.suffices.as_ref())
    }

    /// Returns the names that follow `settings.` in its condition `needs`.
    pub(crate) fn needed_settings(&self) -> impl Iterator<Item = &str> {
        let condition = self.needs.as_ref().and_then(|formula| formula.0.as_str()).unwrap_or_default();
        let rests = condition.split("settings.").skip(1);
        rests.filter_map(|rest| rest.split(|c: char| !c.is_alphanumeric() && c != '_').next())
    }

    /// Returns a message if one of its formulas cannot be evaluated.
    pub(crate) fn mistake_in_formulas(&self) -> Option<String> {
        let scope = Situation { rto: 30.0, ..Situation::default() }.scope();
        let conditions = self.needs.iter().chain(&self.suffices).map(|it| scope.condition(it).err());
        let values = self.values.iter().map(|it| scope.bytes(&it.formula).err());
        conditions.chain(values).flatten().next().map(|error| error.to_string())
    }

    /// Puts the usual values into its texts, and keeps the original for other values.
    pub(crate) fn with_usual_values(self) -> KnownFix {
        if self.values.is_empty() {
            return self;
        }
        KnownFix { template: Some(Box::new(self.clone())), ..self.filled(&|it| it.usual.clone()) }
    }

    fn filled(&self, value: &dyn Fn(&Derived) -> String) -> KnownFix {
        let mut advice = self.clone();
        let of_edits = advice
            .edits
            .iter_mut()
            .flat_map(|it| [&mut it.to].into_iter().chain(&mut it.above).chain(&mut it.below));
        let sentences =
            [&mut advice.change, &mut advice.cost].into_iter().chain(&mut advice.with_one_replica);
        let values = Vec::from_iter(self.values.iter().map(|it| (format!("{{{}}}", it.name), value(it))));
        let of_rollout = advice.rollout.iter_mut().flat_map(|it| [&mut it.requires, &mut it.steps]);
        for text in sentences.chain(of_rollout).chain(of_edits) {
            *text = values.iter().fold(text.clone(), |text, (name, value)| text.replace(name, value));
        }
        advice
    }
}
