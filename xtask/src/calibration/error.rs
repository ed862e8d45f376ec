//! Defines the reasons for which a measured set gives no scenario.

use firedrill_engine::scenario::LoadError;

/// A measured set gives no scenario. Each variant is displayed as the reason for leaving the set out.
#[derive(Debug, thiserror::Error)]
pub enum UnusableSet {
    #[error("it does not say which fault")]
    NoFault,
    /// The description lacks the value of this option.
    #[error("it does not state {0}")]
    NoTimeout(&'static str),
    #[error("the model has no setting `{0}`")]
    UnknownSetting(String),
    #[error("the service `{0}` is unknown")]
    UnknownService(String),
    #[error("the fault `{0}` is unknown")]
    UnknownFault(String),
    #[error("its settings do not give a valid scenario: {0}")]
    InvalidScenario(#[from] LoadError),
}
