//! Defines the errors that other crates get from this one. Each is displayed as a complete message for the user.

use std::path::{Path, PathBuf};

/// This machine cannot simulate real programs.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("{0}")]
pub struct HostError(pub &'static firedrill_binary::Error);

/// The user's files do not describe containers that can run. A message names its file and line, if they are known.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    /// A Compose file or a manifest is missing or invalid.
    #[error("{0}")]
    Files(String),
    /// A hint is invalid, or a check or a file that it names.
    #[error("{0}")]
    Hints(String),
    /// One of the user's own server profiles is invalid.
    #[error("{0}")]
    Profile(String),
    /// Each message is about one image that is missing or unusable.
    #[error("{}", .0.join("\n"))]
    Images(Vec<String>),
    /// The files have changed so much that the stored drills no longer fit them.
    #[error("{0}")]
    Outdated(String),
}

/// The first start of a deployment has not shown its roles.
#[derive(Debug, thiserror::Error)]
pub enum DiscoveryError {
    #[error(transparent)]
    Host(#[from] HostError),
    #[error(transparent)]
    Input(#[from] InputError),
    /// The containers or their clients could not be created. The message has no passwords.
    #[error("{0}")]
    SetUp(String),
    /// The containers have started, but have formed no cluster that takes writes. `logs` is a new folder with their output.
    #[error("{}{}", problems.join("\n"), line_about_logs(logs.as_deref()))]
    NoCluster { problems: Vec<String>, logs: Option<PathBuf> },
}

fn line_about_logs(folder: Option<&Path>) -> String {
    let Some(folder) = folder else { return String::new() };
    format!("\n  help: the log of each container is in {}/NAME.log", folder.display())
}

/// The containers of a Compose project or of manifests cannot be prepared for a simulated start.
#[derive(Debug, thiserror::Error)]
pub enum ContainersError {
    #[error(transparent)]
    Input(#[from] InputError),
    /// A container, its upgrade, a standby or the control plane cannot be created.
    #[error("{0}")]
    Containers(String),
    /// The clients, or the watch over the start, cannot be prepared.
    #[error("{0}")]
    Clients(String),
}

/// A real engine cannot run a Compose project.
#[derive(Debug, thiserror::Error)]
pub enum EngineError {
    #[error(transparent)]
    Input(#[from] InputError),
    #[error(
        "the containers reach each other through ports of the host {0}, and no port is published on Docker. Simulate with --real"
    )]
    UsesHostPorts(firedrill_contract::Ipv4Addr),
    /// The containers or their clients could not be prepared.
    #[error("{0}")]
    SetUp(String),
}

/// A value of `--check`, `--test` or `--invariant` cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CheckOptionError {
    /// The message begins with the name of the option.
    #[error("--{0}")]
    Form(String),
    #[error("--{option}: {why}")]
    UnreadableFile { option: &'static str, why: String },
    /// `variable` ends a sentence that says which variables the user can write in the place of the secret.
    #[error(
        "--{option} would write a password or a token into the drills\n  help: use a variable {variable}, or the setting `{option}`"
    )]
    Secret { option: &'static str, variable: &'static str },
}

/// This machine lacks a program of a description.
#[derive(Debug, thiserror::Error)]
pub enum ProgramError {
    #[error("there is no program `{0}`")]
    NotFound(String),
    #[error("`{name}` is not among the programs that it needs: {}", needs.join(", "))]
    NotNeeded { name: String, needs: Vec<String> },
    #[error("`{name}` is not installed: the package `{package}` provides it")]
    NotInstalled { name: String, package: String },
}

/// A text of a description names a file, which only the loading of a scenario's file replaces with its content.
#[derive(Debug, thiserror::Error)]
#[error("`{path}` can only be read for a scenario that is loaded from a file")]
pub struct UnreadFile {
    pub path: String,
}

/// Kubernetes would refuse this name for a namespace.
#[derive(Debug, thiserror::Error)]
#[error(
    "`{}` is not a valid namespace name: use up to 63 lower-case letters, digits and inner hyphens",
    .0.escape_debug()
)]
pub struct InvalidNamespace(pub String);
