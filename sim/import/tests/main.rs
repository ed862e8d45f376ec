//! Tests of the importer through its public interface.

mod objectives;
mod project;
