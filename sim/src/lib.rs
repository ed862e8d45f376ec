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
//! # The recommended API
//!
//! | task | start at |
//! |---|---|
//! | test your own tokio server | [`own::Drill`] |
//! | run a scenario file from a test | [`testing::hold`] |
//! | write a protocol as a model | [`firedrill_contract`] and [`systems::SystemUnderTest`] |
//! | check a recorded history | [`firedrill_checkers`] |
//! | read or render results | [`firedrill_reports::result::Campaign`] and [`firedrill_reports::Report`] |
//!
//! `firedrill_protocols`, `firedrill_checkers` and `firedrill_reports` are separate crates, which you add as dependencies.
//! Add this crate with `default-features = false` to leave the command line out. The other modules are what the program
//! itself is made of. They keep compiling in later releases, but they are not designed for other callers.

#[cfg(feature = "cli")]
#[macro_use(eprintln)]
extern crate firedrill_engine;

#[cfg(feature = "cli")]
pub mod cli;

pub use firedrill_engine::scenario;
pub use firedrill_engine::scenario::{faults, units};
pub use firedrill_engine::{own, testing};
pub use firedrill_files::input::nearest;
pub use firedrill_gallery as gallery;
pub use firedrill_simulator::shared::certificates;
pub use firedrill_simulator::{kernel, trace, view, world};
pub use firedrill_systems as systems;
