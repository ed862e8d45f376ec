//! One reader for each kind of input.

pub(crate) mod chart;
pub(crate) mod cluster_nodes;
pub(crate) mod compose;
pub(crate) mod external;
pub(crate) mod files;
pub(crate) mod haproxy;
pub(crate) mod memgraph;
pub(crate) mod operator;
pub(crate) mod yaml;
