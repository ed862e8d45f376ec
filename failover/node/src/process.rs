//! This module runs a node as a process, and handles its configuration, files, log and shutdown.

use crate::children::Children;
pub use crate::config::Config;
use crate::resp::RespWire;
use crate::resp::about::Process;
use firedrill_contract::*;
use firedrill_driver::disk::{Disk, Folder};
use firedrill_driver::driver::{
    Clock, Driver, Gate, Handle, Limits, Reports, Resolved, Resolver, Setup, TokioNet, Wire,
};
pub use firedrill_driver::host::{live, machine_clock};
use firedrill_driver::tls::{Tls, TlsNet};
use firedrill_protocols::sentinel::SentinelSystem;
use std::cell::OnceCell;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use tokio::signal::unix::{SignalKind, signal};

/// All that a process needs to be a node of any system.
pub struct Post<S: System> {
    pub node: Box<dyn Node<S>>,
    pub wire: Rc<dyn Wire<S>>,
    /// Its ports; the first is the one others know it by.
    pub ports: Vec<(SocketAddrV4, S::Kind)>,
    /// The address it dials from, where its host has several.
    pub source: Option<Ipv4Addr>,
    /// Folder of its files.
    pub data: PathBuf,
    /// Folder of its certificates, if its streams are encrypted.
    pub tls: Option<PathBuf>,
    /// What host names mean.
    pub resolver: Resolver,
}

impl Config {
    fn post(&self) -> Post<SentinelSystem> {
        Post {
            node: self.node(),
            wire: Rc::new(RespWire { process: Some(Rc::new(Process::new(self.listen.port()))) }),
            ports: vec![(self.listen, self.kind())],
            source: None,
            data: self.data.clone(),
            tls: self.tls.clone(),
            resolver: Box::new(|_, _| Resolved::AskNetwork),
        }
    }
}

/// Hands on what the node announces, and runs the programs it starts.
struct Machine<S: System, F> {
    hear: F,
    children: Children,
    /// The node itself, once there is one: it is told how they end.
    node: Rc<OnceCell<Handle<S>>>,
}

impl<S: System, F: FnMut(Observation)> Reports<S> for Machine<S, F> {
    fn complete(&mut self, _: RequestId, _: Outcome, _: Option<SocketAddrV4>) {}

    fn observe(&mut self, _: Shard, fact: Observation) {
        (self.hear)(fact);
    }

    fn run(&mut self, child: ChildId, program: &str, arguments: &[String]) {
        let node = self.node.clone();
        self.children.run(child, program, arguments, move |ended| {
            if let Some(node) = node.get() {
                node.child_ended(child, ended);
            }
        });
    }

    fn kill_child(&mut self, child: ChildId) {
        self.children.kill(child);
    }
}

/// Writes a line to standard error, with the time in UTC.
fn log(clock: &Clock, text: &str) {
    eprintln!("{} {text}", utc(clock.wall()));
}

/// A fact in words.
fn told(fact: &Observation) -> String {
    match fact {
        Observation::Role(role) => format!("is {role:?} now").to_lowercase(),
        Observation::Epoch(epoch) => format!("epoch {epoch}"),
        Observation::Writable(true) => "acknowledges writes".to_owned(),
        Observation::Writable(false) => "acknowledges no writes".to_owned(),
        Observation::Mark { mark, about: Some(node) } => format!("{mark:?}: {node}").to_lowercase(),
        Observation::Mark { mark, about: None } => format!("{mark:?}").to_lowercase(),
        Observation::Gauge { name, value } => format!("{name} {value}"),
        Observation::Note(text) => text.clone(),
    }
}

/// A wall clock's time as ISO 8601 writes it, in milliseconds.
pub fn utc(wall: WallTime) -> String {
    format!(
        "{:.3}",
        jiff::Timestamp::from_millisecond(wall.0.div_euclid(1_000)).unwrap_or(jiff::Timestamp::MAX)
    )
}

/// Be this node until SIGTERM or SIGINT; it then ends in good order.
///
/// # Errors
/// The port cannot be bound, or a folder not be used.
pub fn run(config: &Config) -> io::Result<()> {
    serve(config.post())
}

/// The same for a node of any system.
///
/// # Errors
/// The port cannot be bound, or a folder not be used.
pub fn serve<S: System>(post: Post<S>) -> io::Result<()> {
    live(Box::pin(async {
        let (mut terminate, mut interrupt) =
            (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
        let clock = machine_clock();
        let (shown, ended) = (clock.clone(), clock.clone());
        let ports: Vec<String> = post.ports.iter().map(|(port, _)| port.to_string()).collect();
        let begins = format!("listens on {}, keeps its files in {}", ports.join(", "), post.data.display());
        let (mut driver, handle) = prepare(post, clock, move |fact| log(&shown, &told(&fact)))?;
        driver.listen().await?;
        log(&ended, &begins);
        let patient = async move {
            tokio::select! { _ = terminate.recv() => {} _ = interrupt.recv() => {} }
            log(&ended, "shutting down: finishing open requests; signal again to exit now");
            handle.signal(Signal::Terminate);
            tokio::select! { _ = terminate.recv() => {} _ = interrupt.recv() => {} }
            log(&ended, "ends at once");
        };
        tokio::select! {
            biased;
            ended = driver.run() => ended.map(|_| ()),
            () = patient => Ok(()),
        }
    }))
}

/// Be this node until `killed` is resolved: then its sockets close as those of a killed process do. What it announces
/// goes to `hear`.
///
/// # Errors
/// The port cannot be bound, or a folder not be used.
pub fn run_until(
    config: &Config,
    killed: impl Future<Output = ()>,
    hear: impl FnMut(Observation) + 'static,
) -> io::Result<()> {
    live(Box::pin(async {
        let (driver, _handle) = prepare(config.post(), machine_clock(), hear)?;
        tokio::select! {
            biased;
            () = killed => Ok(()),
            ended = driver.run() => ended.map(|_| ()),
        }
    }))
}

type Prepared<S> = (Driver<S>, Handle<S>);

fn prepare<S: System>(
    post: Post<S>,
    clock: Clock,
    hear: impl FnMut(Observation) + 'static,
) -> io::Result<Prepared<S>> {
    let machine = Machine { hear, children: Children::default(), node: Rc::default() };
    let node = machine.node.clone();
    let unusable = |error: io::Error| {
        io::Error::new(error.kind(), format!("cannot keep files in {}: {error}", post.data.display()))
    };
    let folder = Folder::new(&post.data).and_then(Folder::claimed).map_err(unusable)?;
    let setup = Setup {
        net: Rc::new(TlsNet { net: Rc::new(TokioNet), tls: post.tls.as_deref().map(Tls::new).transpose()? }),
        wire: post.wire,
        disk: Disk::new(folder),
        clock,
        gate: Gate::default(),
        // No replay here: every process draws its own.
        random: stream(RandomState::new().hash_one(&post.ports), 1, 0, 0),
        source: post.source,
        ports: post.ports,
        resolver: post.resolver,
        reports: Box::new(machine),
        notes: true,
        limits: Limits { sessions: sessions_max(), ..Limits::default() },
    };
    let (driver, handle) = Driver::new(post.node, setup);
    let _ = node.set(handle.clone());
    Ok((driver, handle))
}

/// File descriptors for anything but peers: files, listeners, connections to others.
const OWN_DESCRIPTORS: u64 = 64;

/// Peers that leave enough file descriptors: without one, a write could not reach the disk.
fn sessions_max() -> usize {
    use rustix::process::{Resource, getrlimit, setrlimit};
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    // Where more is not allowed, what is there must do.
    let _ = setrlimit(Resource::Nofile, limit);
    let most = Limits::default().sessions;
    let descriptors = getrlimit(Resource::Nofile)
        .current
        .map_or(most, |current| usize::try_from(current.saturating_sub(OWN_DESCRIPTORS)).unwrap_or(most));
    most.min(descriptors)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_those_of_the_calendar() {
        for (second, text) in [
            (0, "1970-01-01T00:00:00.007Z"),
            (951_782_400, "2000-02-29T00:00:00.007Z"),
            (1_709_251_199, "2024-02-29T23:59:59.007Z"),
            (4_102_444_800, "2100-01-01T00:00:00.007Z"),
        ] {
            assert_eq!(utc(WallTime(second * 1_000_000 + 7_999)), text);
        }
    }
}
