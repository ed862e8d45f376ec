//! Firedrill tests failover in a deterministic simulation. A *drill* runs servers under load while faults strike, and
//! checks recovery time, lost writes and split-brain. The same seed always gives the same run.
//!
//! This is a complete test of a small tokio server. It is killed under load and restarted, with three seeds:
//!
//! ```
//! use firedrill::own::{Asker, Drill, Env, Failure, Op, Outcome};
//! use std::{cell::RefCell, collections::BTreeMap, future::ready, io};
//!
//! const CRASH: &str = r#"{
//!   "version": 1, "name": "mine/crash", "story": "The server is killed under load and restarted.",
//!   "system": { "own": { "servers": ["one"] } },
//!   "workload": { "append": { "clients": 3, "rate": "60/s", "op_timeout": "500ms" } },
//!   "duration": "20s",
//!   "faults": [{ "crash": { "target": "primary", "at": "5s..7s", "restart_after": "1s" } }],
//!   "expect": ["rto.max <= 2s", "rpo.writes_max == 0", "linearizable"],
//!   "seeds": "1..20"
//! }"#;
//!
//! /// Stores one list for each key. Clients append to the lists and read them.
//! async fn serve(env: Env) -> io::Result<()> {
//!     env.announce_leader(true);
//!     // `keep` makes the lists survive a crash. Without it, the drill would report lost writes.
//!     let lists = env.keep(RefCell::<BTreeMap<_, Vec<_>>>::default);
//!     env.serve(move |op| {
//!         let mut lists = lists.borrow_mut();
//!         ready(match op {
//!             Op::Append { key, value, .. } => {
//!                 lists.entry(key).or_default().push(value);
//!                 Outcome::Done
//!             }
//!             Op::Read { key } | Op::ReadAt { key, .. } => {
//!                 Outcome::List(lists.entry(key).or_default().as_slice().into())
//!             }
//!             _ => Outcome::Fail(Failure::Rejected),
//!         })
//!     })
//!     .await
//! }
//!
//! fn main() {
//!     Drill::text(CRASH, "crash", serve, |env| Asker::new(env, |op| op)).hold("1..3");
//! }
//! ```
//!
//! [`own::Drill`] tests your own tokio server, and [`testing::hold`] runs a scenario file of a built-in system. Add this crate with
//! `default-features = false` to compile neither the command line nor those systems. The feature `systems` brings them back.

#[cfg(feature = "cli")]
#[macro_use(eprintln)]
extern crate firedrill_engine;
// A program knows the built-in systems if it links this crate.
#[cfg(feature = "systems")]
extern crate firedrill_systems;
#[cfg(feature = "cli")]
#[macro_use(print, println)]
extern crate firedrill_workflow;

#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod cli;

pub use firedrill_engine::{own, testing};
