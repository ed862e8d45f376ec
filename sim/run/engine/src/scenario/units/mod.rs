//! Parses the quantities and times in scenarios, which are written as text with a unit.

mod at;
mod length;
mod trigger;

pub use at::HEALED;
pub use at::{At, BEGAN, EVENTS, READY, WHOLE};
pub use firedrill_contract::units::{Bytes, Chance, Rate, Span};
pub use length::Length;
pub use trigger::Trigger;
