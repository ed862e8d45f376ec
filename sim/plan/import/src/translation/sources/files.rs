//! Holds the input files, sorted by the reader that gets them.

use super::other_software::Software;
use firedrill_files::input::Error;
use firedrill_files::input::yaml::Node;
use std::path::PathBuf;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TextKind {
    /// Nothing but comments.
    Empty,
    /// YAML or JSON, whose documents have kinds of their own.
    Yaml,
    /// `NAME=value`, for a Compose file.
    Variables,
    HaProxy,
    RedisConf,
    PikaConf,
    /// What `redis-cli` printed for one or more commands.
    ClientOutput,
    /// The configuration of software that is not read.
    Other(&'static Software),
}

/// The YAML documents of all inputs by their kind. The loader of Compose projects reads those files itself.
#[derive(Default)]
pub(crate) struct Documents {
    pub compose: Vec<PathBuf>,
    pub resources: Vec<Node>,
    pub values: Vec<Node>,
    pub experiments: Vec<Node>,
    pub patroni: Vec<PathBuf>,
    /// The text of each file with resources or experiments.
    pub manifests: Vec<(PathBuf, String)>,
}

/// The inputs by their kinds.
pub(crate) struct Sorted {
    pub documents: Documents,
    pub texts: Vec<(TextKind, PathBuf, String)>,
    pub env_files: Vec<PathBuf>,
    /// The error for a file of variables without a Compose file.
    pub stray_variables: Option<Error>,
}
