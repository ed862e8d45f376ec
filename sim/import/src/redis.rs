//! The configuration of Redis, Valkey and Pika servers: its syntax and its options.

pub(crate) mod foreign;
pub(crate) mod options;
pub(crate) mod printed;
pub(crate) mod secrecy;
pub(crate) mod sides;
pub(crate) mod source;
pub(crate) mod text;
