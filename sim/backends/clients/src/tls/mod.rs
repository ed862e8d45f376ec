//! Lets a client speak TLS 1.2 and 1.3 in a way that a seed repeats.
//!
//! It keeps nothing secret, because its random numbers are constants. `certificate` reads PEM files and checks the server's chain,
//! `crypto` has the keys, and `channel` encrypts one connection.

mod certificate;
#[cfg_attr(not(feature = "tls"), path = "without.rs")]
mod channel;
#[cfg(feature = "tls")]
mod crypto;

pub use certificate::{Certificate, PrivateKey};
pub use channel::Channel;
#[cfg(feature = "tls")]
pub use crypto::{Clock, provider};

use std::sync::Arc;

/// The certificates that a client trusts and shows. It does not check host names, because it may know a server by another name than
/// the application does.
#[derive(Clone, Default)]
pub struct Tls {
    /// Without any, the client checks only the dates of the server's certificate.
    pub authorities: Arc<[Certificate]>,
    pub identity: Option<Arc<Identity>>,
    /// The client accepts every certificate, as the probes of a kubelet do.
    pub is_unchecked: bool,
}

/// A client's certificate with those of its issuers, and its key.
pub struct Identity {
    pub chain: Vec<Certificate>,
    #[cfg_attr(not(feature = "tls"), allow(dead_code, reason = "only a build with TLS signs"))]
    key: PrivateKey,
}

impl Identity {
    /// Returns `None` unless the key belongs to the first certificate.
    pub fn new(chain: Vec<Certificate>, key: PrivateKey) -> Option<Identity> {
        (channel::public_key_of(&key)? == chain.first()?.public_key).then_some(Identity { chain, key })
    }
}
