//! Runs one process of a scenario's system as a standalone server, outside any drill, so that real clients can connect.

use crate::SystemConfig;
use crate::{SystemSettings, Visit};
use firedrill_contract::{SocketAddrV4, System};
use firedrill_driver::driver::{Resolved, Resolver};
use firedrill_engine::scenario::Scenario;
use firedrill_node::process::{Post, serve};
use firedrill_simulator::world::{Layout, Resolution};
use std::io;
use std::path::PathBuf;

/// Name and first address of every process of a scenario's system, with its host's names, in the network 127.N.0.0/16.
pub fn processes(scenario: &Scenario, network: u8) -> Vec<(String, SocketAddrV4)> {
    SystemConfig::of(scenario).addresses([127, network])
}

/// Runs the process of this name until SIGTERM or SIGINT, with addresses that begin with the two bytes of `network`. Its files are in
/// `data`, and its certificates in `tls` if its streams are to be encrypted.
///
/// # Errors
/// The system has no such process, or the machine lacks its address.
pub fn be_alone_in(
    scenario: &Scenario,
    name: &str,
    network: [u8; 2],
    data: PathBuf,
    tls: Option<PathBuf>,
) -> io::Result<()> {
    struct RunNode<'a>(&'a str, [u8; 2], PathBuf, Option<PathBuf>);
    impl Visit for RunNode<'_> {
        type Out = io::Result<()>;
        fn visit<T: SystemSettings>(self, system: &T) -> io::Result<()> {
            let RunNode(name, network, data, tls) = self;
            let layout = system.layout(network, &[]);
            let wire = system.wire().ok_or_else(no_wire)?;
            let process = layout.processes.iter().find(|process| process.name == name);
            let process = process.ok_or_else(|| io::Error::other(format!("there is no process {name}")))?;
            let host = &layout.hosts[usize::from(process.host.0)];
            let at = |port: u16| SocketAddrV4::new(host.ip, port);
            serve(Post {
                node: (process.make)(),
                wire,
                ports: process.listens.iter().map(|(port, kind)| (at(*port), *kind)).collect(),
                source: Some(host.ip),
                data,
                tls,
                resolver: resolver(&layout, &host.zone),
            })
        }
    }
    SystemConfig::of(scenario).accept(RunNode(name, network, data, tls)).unwrap_or_else(|| Err(no_wire()))
}

pub fn no_wire() -> io::Error {
    io::Error::other("this system cannot run on real sockets")
}

fn resolver<S: System>(layout: &Layout<S>, zone: &str) -> Resolver {
    let names = layout.names.clone();
    let zone = zone.to_owned();
    Box::new(move |name, port| match names.resolve(&zone, name) {
        Resolution::Ip(ip) => Resolved::Host(SocketAddrV4::new(ip, names.port(name, port))),
        Resolution::Unknown => Resolved::AskNetwork,
        Resolution::BlackHole => Resolved::BlackHole,
    })
}
