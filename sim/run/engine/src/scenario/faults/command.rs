//! Defines operator commands, such as a planned switchover, a forced takeover or a change of settings.

use super::{Injectable, Plan, named};
use crate::scenario::units::Span;
use firedrill_checkers::record::Sentence;
use firedrill_contract::Duration;
use firedrill_files::secrets::without_passwords;
use firedrill_simulator::view::View;
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// An operator sends a command, in the system's own syntax, to a node.
    pub struct Command {
        /// The node that receives the command.
        pub target: String,
        /// The command, such as `sentinel failover mymaster` or `cluster failover takeover`. `eval 8s` runs a script
        /// for 8 s, and `eval 8s write` runs one that writes first. A node name before a port is replaced by the node's
        /// current address, as in `replicaof data-2 6379`. Arguments are quoted as in redis-cli: `config set save ''`.
        /// After `redis:`, any commands of a real Redis, Valkey or sentinel can follow, with `;` between them.
        pub words: String,
        /// Whether every node that matches `target` receives the command, instead of only the first.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub each: bool,
        /// Whether the command repairs or breaks something instead of being a planned switchover. No switchover figures
        /// are then expected.
        #[serde(default)]
        pub unplanned: bool,
    }
}

/// Publish and subscribe, in servers like Redis.
const MESSAGING: [&str; 9] = [
    "publish",
    "spublish",
    "subscribe",
    "ssubscribe",
    "psubscribe",
    "unsubscribe",
    "sunsubscribe",
    "punsubscribe",
    "pubsub",
];

impl Command {
    /// How long the operator waits for an answer.
    pub const PATIENCE: Duration = Duration::from_secs(30);

    /// Whether the words go to a real server in the Redis protocol, whatever the system's own syntax is.
    pub fn is_for_real_redis(&self) -> bool {
        self.words.starts_with(firedrill_simulator::world::REDIS_WORDS)
    }

    pub(crate) fn as_sent(&self, view: &View) -> String {
        with_addresses(view, &self.words)
    }
}

impl Injectable for Command {
    fn planned(&self) -> bool {
        !self.unplanned
    }
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let first = self.words.split_whitespace().next().unwrap_or_default().to_ascii_lowercase();
        MESSAGING.contains(&first.as_str()).then_some((
            "channels for messages, sharded ones too, are not simulated",
            "leave it out: subscribers lose what is published during an outage, and clients must subscribe again",
        ))
    }
    fn over_after(&self) -> Option<Span> {
        Some(Span::default())
    }
    fn stays(&self) -> bool {
        // It prepares the system, or breaks it, and is no switch that somebody measures.
        self.unplanned
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let mut targets = view.resolve(&self.target, random);
        if !self.each {
            targets.truncate(1);
        }
        let words = self.as_sent(view);
        Plan {
            label: Sentence::Command.with(&[&named(view, &targets), &without_passwords(&self.words)]),
            commands: targets.iter().map(|node| (*node, words.clone())).collect(),
            targets,
            heal_after: Some(Span::default()),
            ..Plan::default()
        }
    }
}

/// An operator's words with addresses in place of names that stand before a port.
pub fn with_addresses(view: &View, words: &str) -> String {
    let mut rest = words;
    // Blanks stay as they are: they may be part of a quoted argument.
    let replace = |piece: &str| {
        rest = &rest[piece.len()..];
        let is_port = rest.split_whitespace().next().is_some_and(|next| next.parse::<u16>().is_ok());
        let name = piece.trim_end();
        match view.named(name) {
            Some(node) if is_port => format!("{}{}", view.address(node).ip(), &piece[name.len()..]),
            _ => piece.to_owned(),
        }
    };
    words.split_inclusive(char::is_whitespace).map(replace).collect()
}
