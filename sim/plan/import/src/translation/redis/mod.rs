//! The configuration of Redis, Valkey and Pika servers: its syntax, its options, and what `redis-cli` prints of it.

pub(crate) mod conf;
pub(crate) mod directives;
pub(crate) mod foreign;
pub(crate) mod line;
pub(crate) mod options;
pub(crate) mod pika;
pub(crate) mod printed;
pub(crate) mod release;
pub(crate) mod sides;
pub(crate) mod stated;
