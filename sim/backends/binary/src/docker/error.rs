//! Defines the reasons for which a project cannot start on Docker.

use std::net::Ipv4Addr;
use std::path::PathBuf;

/// A project cannot start on Docker. Each variant is displayed as a sentence without its full stop.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The engine is remote, does not answer, or has refused a request.
    #[error("{0}")]
    Engine(String),
    #[error("drills on Docker need an engine that runs on this machine's own Linux")]
    NotLinux,
    /// Compose is not installed, or cannot read the user's files.
    #[error("{0}")]
    Compose(String),
    /// The project has something that its harmless copy cannot have, such as a mount of the engine's socket.
    #[error("{0}")]
    UnfitProject(String),
    #[error(
        "the Docker engine lacks the image `{image}`. Get it with `docker compose pull {service}`, `docker compose build {service}` or `docker load`"
    )]
    MissingImage { image: String, service: String },
    #[error(
        "the project's fixed subnet {address}/{prefix} is in use by the Docker network `{network}`. Stop the project that has that network, \
         or test a copy of the file with another subnet"
    )]
    SubnetInUse { address: Ipv4Addr, prefix: u32, network: String },
    #[error("cannot create {}: {source}", folder.display())]
    Folder { folder: PathBuf, source: std::io::Error },
    /// The mounted files cannot be copied, or Compose cannot start the containers.
    #[error("{0}")]
    Containers(String),
    /// The observer or a client cannot start in its container.
    #[error("{0}")]
    Agent(String),
}
