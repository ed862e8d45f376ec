//! Turns the names and options of a command into scenarios with their seeds and their backend.

pub mod backend;
pub mod changes;
pub mod drills;
pub mod drills_folder;
pub mod fit_to_programs;
pub mod images;
pub mod project;
pub mod seeds;
pub mod select;
