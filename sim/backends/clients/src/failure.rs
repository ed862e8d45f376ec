//! Describes why a request has not succeeded.

use crate::{Action, Address};

pub(crate) type Result<T> = std::result::Result<T, Failure>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub cause: Cause,
    /// A phrase for the user. It never holds a password.
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The connection has ended, or the server is late or has answered with an error.
    Outage,
    /// The server is known to serve no client: its port is closed, or it is starting or stopping.
    Down,
    /// A concurrent operation has won. The connection is still good.
    Conflict,
    /// The client's settings are probably wrong, as with a refused password. A server that is still being set up can cause this too.
    Denied,
    /// The client's settings are certainly wrong, so that trying again is useless.
    Mistake,
    /// The login has expired, and the operation can be repeated after a new one.
    Expired,
    Redirected(Box<Redirect>),
    /// The server has not answered in time.
    Timeout,
    /// The client and the server have not agreed on TLS. Another password would not help.
    Tls(TlsProblem),
    /// The server needs a protocol or a login method that the client lacks.
    Unsupported,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsProblem {
    /// This build lacks the feature `tls`.
    NotBuilt,
    /// The server does not speak TLS.
    NotOffered,
    /// The server speaks only TLS.
    Demanded,
    /// The server's certificate comes from no authority that the client trusts.
    UnknownAuthority,
    /// The server's certificate cannot be read, or is not valid at this time.
    InvalidCertificate,
    /// One side has refused the other for any other reason.
    Refused,
}

/// A server's advice to repeat an operation elsewhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Redirect {
    pub(crate) to: Address,
    /// The path of an HTTP redirect.
    pub(crate) path: Option<String>,
    /// Redis Cluster is still migrating the key's slot, so the advice holds for this operation only.
    pub(crate) is_migrating: bool,
}

impl Cause {
    /// Whether the client's settings are probably wrong, including those of TLS.
    pub fn is_denial(&self) -> bool {
        matches!(self, Cause::Denied | Cause::Tls(_) | Cause::Unsupported) && !self.is_mistake()
    }

    /// Whether trying again is useless.
    pub fn is_mistake(&self) -> bool {
        matches!(self, Cause::Mistake | Cause::Tls(TlsProblem::NotBuilt))
    }

    pub(crate) fn because(self, reason: impl Into<String>) -> Failure {
        Failure { cause: self, reason: reason.into() }
    }
}

impl Failure {
    /// Replaces a hidden cause with the documented one that covers it, which is what users of the library compare with.
    pub fn with_general_cause(self) -> Failure {
        let cause = match self.cause {
            Cause::Timeout => Cause::Outage,
            cause if cause.is_mistake() => Cause::Mistake,
            cause if cause.is_denial() => Cause::Denied,
            cause => cause,
        };
        Failure { cause, ..self }
    }

    /// A reply that does not follow the protocol, which usually means that the port belongs to another kind of server.
    pub(crate) fn garbled(protocol: &str) -> Failure {
        Cause::Unsupported.because(format!("the reply is not in the protocol of {protocol}"))
    }

    pub(crate) fn needs_workload(workload: &str, action: &Action) -> Failure {
        Cause::Mistake
            .because(format!("its protocol has no `{}`: use the workload `{workload}`", action.name()))
    }

    pub(crate) fn at(self, server: &Address) -> Failure {
        Failure { reason: format!("{server}: {}", self.reason), ..self }
    }

    /// Joins the failures of several servers. A denial takes precedence, because the user has to act on it.
    pub(crate) fn of_all(mut failures: Vec<Failure>) -> Failure {
        failures.sort_by_key(|failure| (!failure.cause.is_denial(), failure.reason.clone()));
        let reasons: Vec<&str> = failures.iter().map(|failure| failure.reason.as_str()).collect();
        match failures.first() {
            Some(first) => first.cause.clone().because(reasons.join("; ")),
            None => Cause::Mistake.because("the client has no servers"),
        }
    }
}

/// Decodes text that a server has sent.
pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
