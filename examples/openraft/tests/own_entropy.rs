//! A program that defines `getrandom` itself links, keeps its own, and repeats a run from it.

use firedrill::own::{Client, Drill, Env, Failure, Op, Outcome, Role};
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU8, Ordering};
use std::{cell::Cell, io, time::Duration};

/// Each run has a new thread, whose random numbers begin with this one.
static FIRST: AtomicU8 = AtomicU8::new(0);

thread_local!(static NEXT: Cell<u8> = Cell::new(FIRST.load(Ordering::Relaxed)));

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, _flags: u32) -> isize {
    let next = NEXT.get();
    // SAFETY: as the C library's function of this name, it is called with a buffer and its length.
    unsafe { buffer.write_bytes(next, length) };
    NEXT.set(next.wrapping_add(1));
    length as isize
}

async fn serve(env: Env) -> io::Result<()> {
    tokio::time::sleep(Duration::from_millis(RandomState::new().hash_one(0) % 1_000)).await;
    env.announce_role(Role::Primary);
    std::future::pending().await
}

struct Nobody;

impl Client for Nobody {
    async fn call(&mut self, _: Op) -> Outcome {
        Outcome::Fail(Failure::Rejected)
    }
}

/// The digest of a run whose random numbers begin with this one.
fn run(first: u8) -> String {
    FIRST.store(first, Ordering::Relaxed);
    let text = r#"{
      "version": 1, "name": "entropy", "story": "A server that draws a random number.",
      "system": { "own": { "servers": ["one"] } },
      "workload": { "append": { "clients": 1, "rate": "1/s", "op_timeout": "1s" } },
      "duration": "10s", "expect": ["linearizable"], "seeds": "1"
    }"#;
    Drill::text(text, "entropy", serve, |_| Nobody).run("1").scenarios[0].lines[0].trace_hash.clone()
}

#[test]
fn a_run_repeats_with_the_random_numbers_of_the_program() {
    assert_eq!(run(1), run(1));
    assert_ne!(run(1), run(100));
}
