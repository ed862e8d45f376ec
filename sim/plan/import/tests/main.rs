//! Tests of the importer through its public interface.

mod accounting;
mod chaos_mesh;
mod copies;
mod drills;
mod fuzz;
mod golden;
mod limits;
mod memgraph;
mod objectives;
mod other_software;
mod project;
mod real_tools;
mod redis;
mod releases;
mod reservations;
mod samples;
mod secrets;
mod shards;
mod systems;
