//! This module lists the reasons for refusing an untrusted connection. [`crate::tls`] reports them, and the driver
//! counts them.

use std::io;
#[cfg(feature = "tls")]
use tokio_rustls::rustls::{self, AlertDescription, CertificateError, PeerIncompatible};

/// Why a peer is not spoken to.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// By the clock of this node.
    #[error("its certificate has expired")]
    Expired,
    /// By the clock of this node.
    #[error("its certificate is not valid yet")]
    NotYetValid,
    /// No trusted authority signed its certificate.
    #[error("its certificate is from an authority that is not trusted here")]
    UnknownAuthority,
    /// The address dialled belongs to another name than the certificate.
    #[error("its certificate is for another name")]
    WrongName,
    #[error("it shows no certificate")]
    NoCertificate,
    /// What it sends is no TLS.
    #[error("it does not speak TLS")]
    NotTls,
    /// It knows only older versions.
    #[error("it does not speak TLS 1.3")]
    OldVersion,
    /// It does not want us, and says why.
    #[error("it refuses us: {0}")]
    ByPeer(String),
    #[error("{0}")]
    Other(String),
}

impl Refusal {
    /// What an error of a stream says about trust; `None` if it is about something else.
    pub fn of(error: &io::Error) -> Option<Refusal> {
        let inner = error.get_ref()?;
        if let Some(refusal) = inner.downcast_ref::<Refusal>() {
            return Some(refusal.clone());
        }
        refusal_in(inner)
    }
}

/// What an error inside an [`io::Error`] says about trust.
#[cfg(feature = "tls")]
fn refusal_in(inner: &(dyn std::error::Error + Send + Sync + 'static)) -> Option<Refusal> {
    inner.downcast_ref::<rustls::Error>().map(named)
}

#[cfg(feature = "tls")]
fn named(error: &rustls::Error) -> Refusal {
    match error {
        rustls::Error::InvalidCertificate(why) => match why {
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => Refusal::Expired,
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
                Refusal::NotYetValid
            }
            CertificateError::UnknownIssuer | CertificateError::BadSignature => Refusal::UnknownAuthority,
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
                Refusal::WrongName
            }
            other => Refusal::Other(other.to_string()),
        },
        rustls::Error::NoCertificatesPresented => Refusal::NoCertificate,
        rustls::Error::InvalidMessage(_) => Refusal::NotTls,
        rustls::Error::PeerIncompatible(
            PeerIncompatible::SupportedVersionsExtensionRequired
            | PeerIncompatible::Tls13RequiredForQuic
            | PeerIncompatible::Tls12NotOffered
            | PeerIncompatible::Tls12NotOfferedOrEnabled
            | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig,
        ) => Refusal::OldVersion,
        rustls::Error::AlertReceived(alert) => Refusal::ByPeer(said(*alert)),
        other => Refusal::Other(other.to_string()),
    }
}

/// An alert in words.
#[cfg(feature = "tls")]
fn said(alert: AlertDescription) -> String {
    match alert {
        AlertDescription::CertificateExpired => "our certificate has expired".to_owned(),
        AlertDescription::UnknownCA => "our certificate's authority is unknown to it".to_owned(),
        AlertDescription::CertificateRequired => "it wants a certificate".to_owned(),
        AlertDescription::ProtocolVersion => "it speaks another version".to_owned(),
        other => format!("{other:?}"),
    }
}

#[cfg(not(feature = "tls"))]
fn refusal_in(_inner: &(dyn std::error::Error + Send + Sync + 'static)) -> Option<Refusal> {
    None
}

#[cfg(feature = "tls")]
impl From<&rustls::Error> for Refusal {
    fn from(error: &rustls::Error) -> Refusal {
        named(error)
    }
}
