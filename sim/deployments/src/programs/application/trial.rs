//! Repeats a check of the application before the run, until it has passed several times in a row.

use firedrill_binary::Startup;
use firedrill_binary::application::{Check, Way};
use firedrill_clients::{Action, Operation, Request};
use std::collections::BTreeSet;
use std::time::Duration;

/// A check reaches the database if a node sends that something during all but one of this many attempts.
const ATTEMPTS: usize = 5;
/// An application may write after it has answered.
const AFTERMATH: Duration = Duration::from_millis(100);
const RETRIES_AFTER: Duration = Duration::from_secs(1);
const COMMAND_WITHIN: Duration = Duration::from_secs(120);
const GIVES_UP_AFTER: Duration = Duration::from_secs(150);

/// An operation on a key that the workload never uses.
pub(crate) fn on_test_key(action: Action) -> Operation {
    Operation { key: "firedrill-ready".to_owned(), action }
}

pub(crate) struct Trial {
    /// The node that sends the requests, and the nodes through which the database is reached.
    client: usize,
    database: Vec<usize>,
    began: Duration,
    /// The time from the beginning to the end of the last attempt.
    pub(crate) age: Duration,
    has_world_ended: bool,
    /// For each attempt since the last failure, the nodes that have used the database.
    users: Vec<Vec<usize>>,
}

impl Trial {
    pub(crate) fn new(world: &dyn Startup, client: usize, database: Vec<usize>) -> Trial {
        Trial {
            client,
            database,
            began: world.now(),
            age: Duration::ZERO,
            has_world_ended: false,
            users: Vec::new(),
        }
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.users.len() > ATTEMPTS
    }

    pub(crate) fn is_hopeless(&self) -> bool {
        self.has_world_ended || self.age > GIVES_UP_AFTER
    }

    /// Tries the check once, and learns its usual time. Any of `candidates` may use the database meanwhile.
    pub(crate) fn attempt(
        &mut self,
        world: &mut dyn Startup,
        check: &mut Check,
        candidates: &[usize],
    ) -> Result<(), String> {
        let sent = |world: &dyn Startup, node: usize| world.bytes_sent(&[node], &self.database);
        let (before, start) =
            (Vec::from_iter(candidates.iter().map(|node| (*node, sent(world, *node)))), world.now());
        let (result, now) = (self.carry_out(world, check), world.now());
        // The first attempt may have to connect, or to fill a cache.
        check.usual = if self.users.len() > 1 { check.usual.max(now - start) } else { now - start };
        self.age = now - self.began;
        self.has_world_ended =
            !world.wait(if result.is_ok() { AFTERMATH } else { RETRIES_AFTER.max(self.age / 4) });
        let users = before.into_iter().filter(|(node, bytes)| sent(world, *node) != *bytes);
        match result {
            Ok(()) => self.users.push(users.map(|(node, _)| node).collect()),
            Err(_) => self.users.clear(),
        }
        result
    }

    /// Returns the nodes that have used the database. There are none unless the check reaches it reliably.
    pub(crate) fn users(&self) -> Vec<usize> {
        // Replicas take turns, so it need not be the same node each time.
        let counted = self.users.iter().skip(1);
        let reaches = counted.clone().filter(|users| users.is_empty()).count() <= 1;
        Vec::from_iter(BTreeSet::from_iter(counted.flatten().copied().filter(|_| reaches)))
    }

    fn carry_out(&self, world: &mut dyn Startup, check: &Check) -> Result<(), String> {
        match check.way.clone() {
            Way::Request(settings) => {
                // The attempts of the run count from 1, and a body with `{{ value }}` must never repeat.
                let value = world.now().as_micros().to_string();
                let request = Request::Perform(on_test_key(Action::Append(value)));
                world.request(self.client, settings, request).map(drop).map_err(|it| it.reason)
            }
            Way::Command(node, command) => match world.run(node, command, COMMAND_WITHIN) {
                Some((true, _)) => Ok(()),
                Some((false, output)) => {
                    Err(format!("it fails with `{}`", output.trim().lines().last().unwrap_or_default()))
                }
                None => Err(format!(
                    "its container does not run it, or it takes more than {} s",
                    COMMAND_WITHIN.as_secs()
                )),
            },
            _ => unreachable!("no deployment makes another check"),
        }
    }
}
