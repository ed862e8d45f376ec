//! This module secures every connection of a node with mutual TLS 1.3.
//!
//! A node has a folder with two files. `identity.pem` holds its key and its certificate chain, with its own certificate
//! first. `trust.pem` holds the certificates of the authorities that it trusts. Changed files are reloaded before the
//! next handshake, so certificates can be rotated without affecting open connections. If a file is invalid, the error
//! is counted and the last valid files stay in use.
//!
//! The client checks that the server's certificate names the address that it connected to. The server checks that the
//! client's certificate names the connection's source address, as etcd does for its peers (etcd documentation,
//! "Transport security model"). Validity periods are checked against the node's own wall clock. Sessions are never
//! resumed, so every connection authenticates again (RFC 8446, section 4.6.1 allows a server to send no tickets).
//!
//! Datagrams are not protected, because DTLS is not implemented.

#[cfg_attr(not(feature = "tls"), path = "absent.rs")]
mod streams;

pub use crate::refusal::Refusal;
pub use streams::Tls;

use crate::driver::{Datagrams, Listener, Net, Opening, Stream};
use async_trait::async_trait;
use firedrill_contract::{Ipv4Addr, SocketAddrV4};
use std::io;
use std::path::PathBuf;
use std::rc::Rc;

/// File of a node's certificates and key.
pub const IDENTITY: &str = "identity.pem";
/// File of the authorities a node believes.
pub const TRUST: &str = "trust.pem";

/// The files cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Unusable {
    /// A file cannot be read, or is no PEM.
    #[error("{0}: {1}")]
    File(PathBuf, String),
    /// What they hold does not fit together.
    #[error("the certificates cannot be used: {0}")]
    Content(String),
    #[error("this program was built without TLS; enable the feature `tls` of the crate firedrill")]
    NotBuilt,
}

impl From<Unusable> for io::Error {
    fn from(unusable: Unusable) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidInput, unusable)
    }
}

/// A network with TLS on every stream if there are certificates.
#[derive(Clone)]
pub struct TlsNet {
    pub net: Rc<dyn Net>,
    /// The certificates; without them streams are plain.
    pub tls: Option<Tls>,
}

#[async_trait(?Send)]
impl Net for TlsNet {
    async fn bind(&self, addr: SocketAddrV4) -> io::Result<Box<dyn Listener>> {
        self.net.bind(addr).await
    }

    async fn connect(&self, from: Option<Ipv4Addr>, to: SocketAddrV4) -> io::Result<Stream> {
        self.net.connect(from, to).await
    }

    fn round_trips(&self) -> u32 {
        // RFC 8446, section 2: keys are agreed on in one round trip, and the dialler may speak after it.
        u32::from(self.tls.is_some())
    }

    async fn secure(&self, stream: Stream, opening: Opening) -> io::Result<Stream> {
        match &self.tls {
            Some(tls) => Ok(Box::new(tls.secure(stream, opening).await?)),
            None => Ok(stream),
        }
    }

    async fn bind_datagrams(&self, addr: SocketAddrV4) -> io::Result<Rc<dyn Datagrams>> {
        self.net.bind_datagrams(addr).await
    }

    async fn resolve(&self, name: &str, port: u16) -> Option<SocketAddrV4> {
        self.net.resolve(name, port).await
    }
}
