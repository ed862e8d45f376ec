//! Computes the figures of a campaign and puts them into words. All formats use these modules, so that they agree.

pub(crate) mod account;
pub(crate) mod application;
pub(crate) mod broken;
pub mod clients;
pub(crate) mod consistency;
pub mod cover;
pub mod damage;
pub(crate) mod data_size;
pub(crate) mod full_recovery;
pub(crate) mod headline;
pub(crate) mod outage;
pub(crate) mod properties;
pub(crate) mod restore;
mod risks;
pub(crate) mod scenario;
pub(crate) mod seed_choice;
pub mod side_by_side;
pub(crate) mod steady_state;
pub mod summarise;
pub mod targets;
pub mod transactions;
pub(crate) mod verdict;
