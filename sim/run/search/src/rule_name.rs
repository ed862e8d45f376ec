//! Lists the kinds of promises that a search checks.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The kind of promise that a rule checks. Files, folders and the output have it in snake case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RuleName {
    Assertion,
    Crash,
    NoRestart,
    SplitBrain,
    LostWrites,
    Linearizability,
    NoRecovery,
    Divergence,
    NotWhole,
    /// A rule of the system's own description.
    Expectation,
    Switchover,
    Failover,
}

use RuleName::*;

impl RuleName {
    /// The rules that need not hold after a risky command. A server must still not crash, and must be able to start.
    pub const AT_RISK: [RuleName; 9] = [
        SplitBrain,
        LostWrites,
        Linearizability,
        NoRecovery,
        Divergence,
        NotWhole,
        Expectation,
        Switchover,
        Failover,
    ];
}

impl fmt::Display for RuleName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(formatter)
    }
}

#[cfg(test)]
mod tests {
    use super::RuleName::{self, *};

    #[test]
    fn rules_are_printed_and_stored_under_their_released_names() {
        let all = [
            (Assertion, "assertion"),
            (Crash, "crash"),
            (NoRestart, "no_restart"),
            (SplitBrain, "split_brain"),
            (LostWrites, "lost_writes"),
            (Linearizability, "linearizability"),
            (NoRecovery, "no_recovery"),
            (Divergence, "divergence"),
            (Expectation, "expectation"),
            (Switchover, "switchover"),
            (Failover, "failover"),
        ];
        for (name, text) in all {
            assert_eq!(name.to_string(), text);
            assert_eq!(serde_json::from_value::<RuleName>(text.into()).unwrap(), name);
        }
    }
}
