//! Measures what happened to the data: the final state, lost writes, and stale or dirty reads.

pub(crate) mod final_state;
pub(crate) mod reads;
mod reads_of_lists;
pub(crate) mod rpo;
mod unread;
