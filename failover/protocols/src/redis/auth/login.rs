//! This module is the client's side of authentication, which replicas and sentinels use too.

use crate::redis::wire::message::{Command, Error, Reply};
use alloc::sync::Arc;

/// Options of data nodes and sentinels whose value is a password.
pub const OPTIONS: &[&str] = firedrill_contract::terms::REDIS_PASSWORD_OPTIONS;

/// The login that starts a connection: the name of a user, if it is not the default one, and a password. Without a password
/// they say nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Login {
    user: Arc<str>,
    password: Arc<str>,
}

impl Login {
    pub fn new(user: &str, password: &str) -> Login {
        Login { user: user.into(), password: password.into() }
    }

    /// AUTH.
    pub fn command(&self) -> Option<Command> {
        let said = [&*self.user, &*self.password];
        let words = core::iter::once("AUTH").chain(said.into_iter().skip(usize::from(self.user.is_empty())));
        let words = words.map(|word| word.as_bytes().into()).collect();
        (!self.password.is_empty()).then_some(Command::Other(words))
    }
}

/// Whether a server refused a command for want of the right password or of the right to run it.
pub fn is_refusal(reply: &Reply) -> bool {
    let refusals = ["NOAUTH", "WRONGPASS", "NOPERM"];
    matches!(reply, Reply::Error(Error::Other(text)) if refusals.iter().any(|refusal| text.starts_with(refusal)))
}
