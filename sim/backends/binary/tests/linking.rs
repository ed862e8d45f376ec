//! A program that starts from a loaded copy cannot be told from one that was loaded anew.

use crate::stage::{Stage, compiled, natively, program};
use firedrill_binary::Deployment;

/// The same run with loaded copies, and without them.
fn both_ways(arguments: &[&str], seed: u64) -> [Stage; 2] {
    [false, true].map(|without_fast_path| {
        let programs = vec![program(&compiled("linked", &[]), arguments)];
        let mut stage =
            Stage::with(programs, seed, Deployment { without_fast_path, ..Deployment::default() });
        assert_eq!(stage.finish().problems(), "");
        stage
    })
}

#[test]
fn a_loaded_copy_follows_each_change_of_the_libraries() {
    let native = natively(&compiled("linked", &[]));
    // Some seeds cut time slices short while the linker works.
    for seed in 1..=3 {
        let [copied, loaded] = both_ways(&[], seed);
        assert_eq!(copied.lines(), native, "seed {seed}");
        assert_eq!(copied.digest(), loaded.digest(), "seed {seed}");
    }
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_loaded_copy_saves_the_stops_of_the_dynamic_linker() {
    let [copied, loaded] = both_ways(&["once"], 1).map(|stage| stage.world.report().usage.stops);
    // Five of the starts have a copy, and each of their linkers would stop at least 30 times.
    assert!(copied + 5 * 30 < loaded, "{copied} of {loaded} stops are left");
}
