//! Describes third-party servers, which run as real processes on this machine in place of a system's nodes.

use firedrill_contract::{Observation, Shard, SocketAddrV4};
use std::fmt;
use std::sync::Arc;

/// A server that is started by its command line.
///
/// In the words of the command and in the configuration, `{ip}` and `{port}` are the address to listen on, `{data}` is the folder
/// for its data, and `{config}` the configuration file.
///
/// A line on its output that begins with [`MEANS`] gives a host name another address.
pub struct Server {
    pub command: Vec<String>,
    /// Written before the first start and after a loss of its data: servers write into theirs what must survive.
    pub config: String,
    /// Further files in the folder of its data, written with the configuration; scripts, which begin with `#!`, can be run. The world
    /// keeps one called [`HOSTS`] up to date, and the server sees it as `/etc/hosts`.
    pub files: Vec<(&'static str, String)>,
    /// What its log, on standard output, says; made anew for each start.
    pub log: Box<dyn Fn() -> Log>,
    /// Whether it, at this address, serves and has found the servers that it works with.
    pub is_ready: Box<dyn Fn(SocketAddrV4) -> bool>,
    /// What only a question to the server shows, such as whether it accepts writes; asked ten times a second.
    pub look: Option<(Shard, Look)>,
    /// It listens at another address, and what others send to its known one goes through the links of the world.
    pub relayed: bool,
}

/// The file of a server that looks up names.
pub const HOSTS: &str = "hosts";

/// A name and what it means from now on follow, with a space in between.
pub const MEANS: &str = "firedrill: this name means: ";

/// Reads a line of a log.
pub type Log = Box<dyn FnMut(&str) -> Vec<(Shard, Observation)> + Send>;

/// Asks the server at this address.
pub type Look = Arc<dyn Fn(SocketAddrV4) -> Option<Observation> + Send + Sync>;

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server").field("command", &self.command).finish_non_exhaustive()
    }
}
