//! Gives a type to the verdicts that the JSON of `compare` has as words.

use super::{SideMetric, Sides};

/// How B stands against A.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    Better,
    Worse,
    Equal,
    TradeOff,
    Unsure,
}

impl Standing {
    pub fn name(self) -> &'static str {
        match self {
            Standing::Better => "better",
            Standing::Worse => "worse",
            Standing::Equal => "equal",
            Standing::TradeOff => "trade-off",
            Standing::Unsure => "unsure",
        }
    }

    /// The fields are public, so they can hold any word. An unknown word claims nothing.
    fn from_name(name: &str) -> Standing {
        let certain = [Standing::Better, Standing::Worse, Standing::Equal, Standing::TradeOff];
        certain.into_iter().find(|standing| standing.name() == name).unwrap_or(Standing::Unsure)
    }
}

impl Sides {
    pub(super) fn standing(&self) -> Standing {
        Standing::from_name(self.verdict)
    }
}

impl SideMetric {
    pub(super) fn standing(&self) -> Standing {
        Standing::from_name(self.verdict)
    }
}
