//! Words the results of one scenario. `account` words those of a whole campaign.

pub(crate) mod figures;
pub(crate) mod goals;
pub(crate) mod outcome;
