//! Describes an unpacked image. Its tree is in memory, and only the contents of its files are on the host's disk.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Debug)]
pub struct Image {
    /// The digest of its configuration, as `sha256:...`. Docker calls it the image id, and no way of storing the image changes it.
    pub digest: String,
    pub config: Config,
    /// The root folder, with all layers and their whiteouts applied.
    pub root: Entry,
}

/// The defaults that an image gives to its containers. An empty text means that the image has no such default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    pub entrypoint: Vec<String>,
    pub command: Vec<String>,
    pub environment: BTreeMap<String, String>,
    pub user: String,
    pub working_directory: String,
    pub volumes: Vec<String>,
    /// The exposed TCP ports.
    pub ports: Vec<u16>,
    pub stop_signal: String,
    pub health_check: Option<HealthCheck>,
}

/// A health check. A field that is empty or `None` takes the next default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HealthCheck {
    /// It begins with `NONE`, `CMD` or `CMD-SHELL`.
    pub test: Vec<String>,
    pub interval: Option<Duration>,
    pub timeout: Option<Duration>,
    pub start_period: Option<Duration>,
    pub start_interval: Option<Duration>,
    pub retries: Option<u32>,
}

#[derive(Clone, Debug)]
pub struct Entry {
    pub kind: Kind,
    /// The permissions, with the set-id and sticky bits.
    pub mode: u32,
    pub user: u32,
    pub group: u32,
    /// Seconds since 1970.
    pub modified: i64,
}

#[derive(Clone, Debug)]
pub enum Kind {
    /// `content` is a file of the host that never changes. Entries with the same `content` are hard links of one file.
    File {
        content: PathBuf,
        size: u64,
    },
    Directory(Arc<BTreeMap<Vec<u8>, Entry>>),
    Symlink(Vec<u8>),
    Fifo,
    /// A file that Firedrill has written for a host.
    Text(Arc<str>),
    /// A file, link or folder of the programs that are installed on this machine. It is read at its first use, and belongs to root.
    Installed(PathBuf),
}

impl Image {
    pub fn new(digest: String, config: Config, root: Entry) -> Image {
        Image { digest, config, root }
    }
}

impl Entry {
    /// An entry that belongs to root.
    pub fn new(kind: Kind, mode: u32) -> Entry {
        Entry { kind, mode, user: 0, group: 0, modified: 0 }
    }
}
