//! Tests the checkers against definitions, recorded histories and planted violations.

mod against_the_definition;
mod as_found;
mod bursts;
mod dialects;
mod documentation;
mod generated;
mod importing;
mod levels;
mod locks;
mod metamorphic;
mod models;
mod online;
mod planted_violations;
mod recorded_histories;
mod rule;
mod runs;
mod searches;
mod sets;
mod stores;
mod transactions;
