//! Reads and writes the settings of the workload `queue`. They are those of a [`Load`] without the fields about keys and reads,
//! so that a scenario which sets one of those gets an error.

use super::settings::{Load, Phase, UntilWhole, is_one};
use firedrill_contract::units::{Bytes, Chance, Rate, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The number of clients, and the rate and size of their messages.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Producers {
    /// The number of clients. Each has one open operation at a time.
    clients: usize,
    /// The rate of messages of all clients together. A client that still waits for an answer skips its turn.
    rate: Rate,
    /// Other rates for times of the day, as in `append`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    phases: Vec<Phase>,
    /// The time that a client waits after an answer before its next message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pause: Option<Span>,
    /// The longest time for which a client waits after a message without success, as in `append`.
    #[serde(skip_serializing_if = "Option::is_none")]
    backoff: Option<Span>,
    /// The time after which a client gives up a message. Its outcome is then unknown, or failed if it was never sent.
    op_timeout: Span,
    /// The size of a message.
    value: Bytes,
    /// When the load begins. The default leaves the system enough time to form.
    #[serde(skip_serializing_if = "Option::is_none")]
    start: Option<Span>,
    /// The number of clients that are threads of one process and share its connections.
    #[serde(skip_serializing_if = "is_one")]
    threads: usize,
    /// Lets the state of the deployment decide when the load ends, as in `append`.
    #[serde(skip_serializing_if = "Option::is_none")]
    until_whole: Option<UntilWhole>,
}

impl From<Load> for Producers {
    fn from(
        Load {
            clients, rate, phases, pause, backoff, op_timeout, value, start, threads, until_whole, ..
        }: Load,
    ) -> Self {
        Producers { clients, rate, phases, pause, backoff, op_timeout, value, start, threads, until_whole }
    }
}

impl Default for Producers {
    fn default() -> Self {
        Load::default().into()
    }
}

pub(super) fn serialize<S: Serializer>(load: &Load, serializer: S) -> Result<S::Ok, S::Error> {
    Producers::from(load.clone()).serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Load, D::Error> {
    let Producers { clients, rate, phases, pause, backoff, op_timeout, value, start, threads, until_whole } =
        Producers::deserialize(deserializer)?;
    let only_writes = Load { keys: 1, reads: Chance::default(), ..Load::default() };
    Ok(Load {
        clients,
        rate,
        phases,
        pause,
        backoff,
        op_timeout,
        value,
        start,
        threads,
        until_whole,
        ..only_writes
    })
}
