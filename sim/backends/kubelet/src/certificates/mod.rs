//! Stands in for cert-manager, in a cluster whose manifests expect it.
//!
//! The `controller` follows the `objects` of cert-manager, and has `issuing` make the files of each Secret. That writes `x509`
//! certificates, and derives each `key` from the name of its Certificate, so that every run has the same keys. `rcgen` is
//! not used, because it makes no keys of `rsa`, which is cert-manager's default, and cannot read an authority without further crates.

mod controller;
#[cfg_attr(not(feature = "tls"), path = "no_issuing.rs")]
mod issuing;
#[cfg(feature = "tls")]
mod key;
mod objects;
#[cfg(feature = "tls")]
mod rsa;
#[cfg(feature = "tls")]
mod x509;

pub(crate) use controller::CertManager;
pub use objects::{GROUP, definitions};

/// The namespace in which a usual installation keeps the Secrets of ClusterIssuers.
pub const OWN_NAMESPACE: &str = "cert-manager";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StandIn {
    /// Whether definitions or APIServices want an authority too, and not only webhooks.
    pub injects_definitions: bool,
}

/// The entries of a Secret.
type Files = std::collections::BTreeMap<String, Vec<u8>>;

/// The issuer that signs a certificate.
#[cfg_attr(not(feature = "tls"), allow(dead_code, reason = "only a build with TLS signs"))]
enum Authority {
    SelfSigned,
    Secret(Files),
    /// One authority takes the place of all issuers that are absent or outside the cluster.
    StandIn,
}
