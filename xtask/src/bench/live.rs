//! Starts a node as a separate process on real sockets, so that benchmarks can measure it.

use crate::tcp::Network;
use firedrill_engine::files::TemporaryFolder;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// It ends, and its files go, when this does.
pub(super) struct Node {
    child: Child,
    address: SocketAddrV4,
    _data: TemporaryFolder,
    _network: Network,
}

impl Node {
    /// `firedrill node` with these arguments, in which HOST stands for the address it gets and N for its network. It is dialled at
    /// `port`.
    pub(super) fn start(arguments: &[&str], port: u16) -> io::Result<Node> {
        let network = Network::take()?;
        let [a, b] = network.bytes();
        let host = Ipv4Addr::new(a, b, 0, 0);
        let data = TemporaryFolder::new("bench")?;
        let arguments = arguments.iter().map(|word| match *word {
            "N" => b.to_string(),
            word => word.replace("HOST", &host.to_string()),
        });
        let child = Command::new(std::env::current_exe()?)
            .arg("node")
            .args(arguments)
            .arg("--data")
            .arg(data.path())
            .stderr(Stdio::null())
            .spawn()?;
        Ok(Node { child, address: SocketAddrV4::new(host, port), _data: data, _network: network })
    }

    /// A connection, once the node listens.
    #[expect(clippy::disallowed_methods, reason = "a real process takes real time to listen")]
    pub(super) fn dial(&self) -> io::Result<TcpStream> {
        for _ in 0..200 {
            if let Ok(stream) = TcpStream::connect(self.address) {
                return Ok(stream);
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        TcpStream::connect(self.address)
    }

    /// Its memory in MiB; not a number once it has ended.
    pub(super) fn resident(&self) -> f64 {
        super::memory::field(self.child.id(), "VmRSS:").unwrap_or(f64::NAN)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
