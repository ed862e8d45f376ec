//! Runs real nodes inside the test process. Each node has its own thread, runtime and sockets, like a separate process.
//! Killing a node closes its sockets, as the operating system does for a killed process.

use firedrill_contract::units::Span;
use firedrill_contract::{Ipv4Addr, Observation, SocketAddrV4};
use firedrill_node::config::{Config, Data, Role, Scripts, Watch};
use firedrill_node::process::run_until;
use firedrill_protocols::sentinel::settings::Options;
use std::path::PathBuf;
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::Duration;

pub const GROUP: &str = "mymaster";

pub struct Live {
    pub addr: SocketAddrV4,
    kill: Option<tokio::sync::oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
    data: PathBuf,
}

impl Live {
    /// Start a node; what it announces goes to `facts` with the time of [`micros`].
    pub fn start(addr: SocketAddrV4, role: Role, facts: Option<mpsc::Sender<(u64, Observation)>>) -> Live {
        let data = tempfile::tempdir().expect("a temporary folder").keep();
        let config = Config { listen: addr, data: data.clone(), tls: None, role };
        let (kill, killed) = tokio::sync::oneshot::channel();
        let thread = std::thread::spawn(move || {
            let killed = async move {
                let _ = killed.await;
            };
            let hear = move |fact| {
                if let Some(facts) = &facts {
                    let _ = facts.send((micros(), fact));
                }
            };
            run_until(&config, killed, hear).expect("the node runs");
        });
        Live { addr, kill: Some(kill), thread: Some(thread), data }
    }

    pub fn data(addr: SocketAddrV4, follows: Option<SocketAddrV4>) -> Live {
        Live::start(addr, Role::Data(Box::new(Data { follows, ..Data::default() })), None)
    }

    pub fn sentinel(
        addr: SocketAddrV4,
        primary: SocketAddrV4,
        facts: Option<mpsc::Sender<(u64, Observation)>>,
    ) -> Live {
        Live::sentinel_with(addr, primary, Scripts::default(), facts)
    }

    pub fn sentinel_with(
        addr: SocketAddrV4,
        primary: SocketAddrV4,
        scripts: Scripts,
        facts: Option<mpsc::Sender<(u64, Observation)>>,
    ) -> Live {
        let options = Options {
            down_after: Span::secs(1).into(),
            failover_timeout: Span::secs(6),
            ..Options::default()
        };
        let watch = Watch { group: GROUP.into(), options, scripts, ..Watch::new(primary) };
        Live::start(addr, Role::Sentinel(Box::new(watch)), facts)
    }

    /// End it as SIGKILL would.
    pub fn kill(&mut self) {
        if let Some(kill) = self.kill.take() {
            let _ = kill.send(());
        }
        if let Some(thread) = self.thread.take() {
            thread.join().expect("the node did not panic");
        }
    }
}

impl Drop for Live {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.kill();
        }
        let _ = std::fs::remove_dir_all(&self.data);
    }
}

/// Addresses that nobody uses just now.
pub fn free_addresses(count: usize) -> Vec<SocketAddrV4> {
    let listeners: Vec<_> = (0..count)
        .map(|_| std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port"))
        .collect();
    let addr = |listener: &std::net::TcpListener| match listener.local_addr().expect("bound") {
        std::net::SocketAddr::V4(addr) => addr,
        std::net::SocketAddr::V6(_) => unreachable!("bound to IPv4"),
    };
    listeners.iter().map(addr).collect()
}

/// CLOCK_MONOTONIC in microseconds.
pub fn micros() -> u64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    now.tv_sec as u64 * 1_000_000 + now.tv_nsec as u64 / 1_000
}

pub fn nap(span: Duration) {
    std::thread::park_timeout(span);
}

/// Try until it works; a real deployment takes its time, but not for ever.
pub fn eventually<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    for _ in 0..1200 {
        if let Some(result) = attempt() {
            return result;
        }
        nap(Duration::from_millis(50));
    }
    panic!("within a minute there was no {what}");
}

/// A name and value of a reply that is a map, or a flat array, of strings.
pub fn field(entry: &redis::Value, name: &str) -> Option<String> {
    let text = |value: &redis::Value| redis::from_redis_value::<String>(value.clone()).ok();
    match entry {
        redis::Value::Array(words) => words
            .as_chunks::<2>()
            .0
            .iter()
            .find(|pair| text(&pair[0]).as_deref() == Some(name))
            .and_then(|pair| text(&pair[1])),
        redis::Value::Map(pairs) => pairs
            .iter()
            .find(|(key, _)| text(key).as_deref() == Some(name))
            .and_then(|(_, value)| text(value)),
        _ => None,
    }
}

/// Wait until a sentinel knows both replicas and both peers.
pub fn wait_until_complete(sentinel: SocketAddrV4) {
    let client = redis::Client::open(format!("redis://{sentinel}")).expect("a valid address");
    eventually("sentinel that knows all", || {
        let mut connection = client.get_connection().ok()?;
        let entry: redis::Value =
            redis::cmd("SENTINEL").arg("MASTER").arg(GROUP).query(&mut connection).ok()?;
        let number = |name| field(&entry, name)?.parse::<u32>().ok();
        (number("num-slaves")? == 2 && number("num-other-sentinels")? == 2).then_some(())
    });
}

/// Writes `key`, which the primary at this address serves, and waits until replicas have it, and with it all before it.
/// Replication is asynchronous: only what a replica has acknowledged is promised.
pub fn wait_for_replicas(primary: SocketAddrV4, key: &str, replicas: u64) {
    let client = redis::Client::open(format!("redis://{primary}")).expect("a valid address");
    let mut connection = client.get_connection().expect("it runs");
    let _: () = redis::cmd("SET").arg(key).arg(0).query(&mut connection).expect("it is a primary");
    let reached: u64 = redis::cmd("WAIT").arg(replicas).arg(60_000).query(&mut connection).expect("a number");
    assert_eq!(reached, replicas, "a replica was not in step within a minute");
}
