//! Guards the appends to a list with `WATCH`, and with a key that expires as a lock. Neither needs scripts.

use super::{Frame, Session, WAIT_MS, garbled, text_of};
use crate::failure::{Cause, Failure, Redirect, Result};
use crate::guarded::{self, Guard, Store, statements};
use crate::io::{Connection, Io};
use crate::transaction::{Abilities, Choices, Style, Transaction};
use std::time::Duration;

const LOCK_MS: u64 = 2000;

/// Servers and proxies use these words for a command that they lack.
const LACKS: [&str; 4] = ["unknown command", "unsupported command", "not supported", "not allowed"];

/// The braces put a list and its lock into one slot of a cluster.
fn name_of(key: &str) -> String {
    format!("firedrill-{{{key}}}")
}

fn lock_of(key: &str) -> String {
    format!("{}-lock", name_of(key))
}

/// Whether this key of the workload is a lock, and so has an expiry.
pub(super) fn is_lock(name: &str) -> bool {
    name.ends_with("}-lock")
}

fn is_migration(failure: &Failure) -> bool {
    matches!(&failure.cause, Cause::Redirected(redirect) if redirect.is_migrating)
}

impl Session {
    pub(crate) fn abilities(&self, choices: &Choices) -> Abilities {
        if self.graph.is_some() {
            return Abilities::default();
        }
        let list = name_of("{key}");
        let lock = lock_of("{key}");
        let get = format!("GET {list}");
        let mut set = format!("SET {list} $list,{{value}}");
        let mut atomic = format!("MULTI; {set}; EXEC");
        if self.wait_replicas > 0 {
            let wait = format!("; WAIT {} {WAIT_MS}", self.wait_replicas);
            set += &wait;
            atomic += &wait;
        }
        let check = format!("WATCH {lock}; if GET {lock} is $token:");
        let locked = if choices.has_unfenced_locks { set } else { format!("{check} {atomic}") };
        let take = format!("SET {lock} $token NX PX {LOCK_MS}");
        let release = format!("{check} MULTI; DEL {lock}; EXEC");
        let styles = [
            (Style::Read, statements(&[], &get, "", &[])),
            (Style::CompareAndSet, statements(&[&format!("WATCH {list}")], &get, &atomic, &[])),
            (Style::Lock, statements(&[&take], &get, &locked, &[&release])),
        ];
        guarded::abilities(choices, None, styles)
    }

    pub(crate) async fn transact(
        &mut self,
        transaction: &Transaction,
        choices: &Choices,
        redirect: Option<&Redirect>,
    ) -> Result<Vec<Vec<String>>> {
        if self.graph.is_some() {
            return Err(Cause::Mistake.because("a graph has no transactions on lists"));
        }
        let is_asking = redirect.is_some_and(|redirect| redirect.is_migrating);
        match guarded::transact(&mut Attempt { session: self, is_asking }, transaction, choices).await {
            // An `ASK` is about one key. The importing node would grant the lock, and show an empty list until that has moved too.
            Err(failure) if transaction.style == Style::Lock && is_migration(&failure) => {
                Err(Cause::Conflict.because("the slot of the list and its lock is being migrated"))
            }
            outcome => outcome,
        }
    }
}

/// A transaction on one node.
struct Attempt<'a> {
    session: &'a mut Session,
    /// The node is importing the slot, and serves it only after `ASKING`.
    is_asking: bool,
}

impl Attempt<'_> {
    async fn call(&self, words: &[&str]) -> Result<Frame> {
        let message = match self.session.exchange(words).await? {
            Frame::Error(message) => message,
            reply => return Ok(reply),
        };
        let cause = if LACKS.iter().any(|words| message.to_ascii_lowercase().contains(words)) {
            Cause::Denied
        } else if message.starts_with("EXECABORT") {
            if message.contains("NOPERM") { Cause::Denied } else { Cause::Outage }
        } else {
            return Err(self.session.failure(message));
        };
        self.session.connection.rule_out_effect();
        Err(cause.because(message.split(", with args").next().unwrap_or_default()))
    }

    /// `ASKING` holds for one command, or from `MULTI` to `EXEC`.
    async fn call_in_slot(&self, words: &[&str]) -> Result<Frame> {
        if self.is_asking {
            self.call(&["ASKING"]).await?;
        }
        self.call(words).await
    }

    async fn value_of(&self, name: &str) -> Result<String> {
        match self.call_in_slot(&["GET", name]).await? {
            Frame::Null => Ok(String::new()),
            value => text_of(&value).ok_or_else(garbled),
        }
    }

    /// Sends the command that ends a `WATCH` or a `MULTI` after a failure, because the session may be used again.
    async fn undo<T>(&self, command: &str, outcome: Result<T>) -> Result<T> {
        if let Err(failure) = &outcome
            && guarded::is_in_step(&self.session.connection, failure)
        {
            self.call(&[command]).await?;
        }
        outcome
    }

    async fn watch(&self, name: &str) -> Result<String> {
        self.call_in_slot(&["WATCH", name]).await?;
        self.undo("UNWATCH", self.value_of(name).await).await
    }

    /// Watches the lock if it still has this token. An expiry before `WATCH` aborts no `EXEC`, so the token is read after it.
    /// Before Redis 6.0.9 a later expiry aborts none either, but the `SET` of the next holder does.
    async fn watch_own(&self, key: &str, token: &str) -> Result<bool> {
        let is_own = self.watch(&lock_of(key)).await? == token;
        if !is_own {
            self.call(&["UNWATCH"]).await?;
        }
        Ok(is_own)
    }

    /// Waits for the reply to `MULTI` first, because after its refusal the command would run unguarded.
    async fn queue(&self, words: &[&str]) -> Result<()> {
        self.undo("UNWATCH", self.call_in_slot(&["MULTI"]).await).await?;
        let reply = self.undo("DISCARD", self.call(words).await).await?;
        if text_of(&reply).as_deref() != Some("QUEUED") {
            // A proxy that spreads a client over several connections may have run the command.
            self.session.io.0.borrow_mut().is_in_doubt = true;
            return Err(garbled());
        }
        Ok(())
    }

    /// Returns false if a watched key has changed.
    async fn execute(&self) -> Result<bool> {
        match self.call(&["EXEC"]).await? {
            Frame::Null => Ok(false),
            Frame::Array(mut replies) => match replies.pop() {
                Some(Frame::Error(message)) => Err(self.session.failure(message)),
                Some(_) => Ok(true),
                None => Err(garbled()),
            },
            _ => Err(garbled()),
        }
    }
}

impl Store for Attempt<'_> {
    /// The server remembers the watched keys.
    type Version = ();
    /// A lock is known by its token.
    type Lock = String;

    fn io(&self) -> &Io {
        &self.session.io
    }

    fn connection(&self) -> &Connection {
        &self.session.connection
    }

    async fn get(&mut self, key: &str) -> Result<(String, ())> {
        Ok((self.value_of(&name_of(key)).await?, ()))
    }

    async fn get_for_comparison(&mut self, key: &str) -> Result<(String, ())> {
        Ok((self.watch(&name_of(key)).await?, ()))
    }

    async fn put(&mut self, key: &str, list: &str, guard: Guard<'_, Self>) -> Result<bool> {
        let set = ["SET", &name_of(key), list];
        if let Guard::Holding(token) = guard
            && !self.watch_own(key, token).await?
        {
            return Ok(false);
        }
        let is_written = if matches!(guard, Guard::Blind) {
            guarded::begin_write(self.connection())?;
            self.call(&set).await.map(|_| true)?
        } else {
            self.queue(&set).await?;
            self.undo("DISCARD", guarded::begin_write(self.connection())).await?;
            self.execute().await?
        };
        if is_written && self.session.wait_replicas > 0 {
            self.session.await_replicas().await?;
        }
        Ok(is_written)
    }

    async fn lock(&mut self, key: &str) -> Result<Option<(String, Duration)>> {
        let token = hex::encode(&self.io().nonce()[..16]);
        let reply = self.call(&["SET", &lock_of(key), &token, "NX", "PX", &LOCK_MS.to_string()]).await?;
        Ok((reply != Frame::Null).then_some((token, Duration::from_millis(LOCK_MS))))
    }

    async fn release(&mut self, key: &str, token: &String) -> Result<()> {
        if self.watch_own(key, token).await? {
            self.queue(&["DEL", &lock_of(key)]).await?;
            self.execute().await?;
        }
        Ok(())
    }

    fn abandon(&mut self) {
        self.session.is_abandoned = true;
    }
}
