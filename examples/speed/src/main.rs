//! Lets the simulators take turns, and prints the median of each. They are separate programs, because two of them replace the C library's
//! clock.

use std::process::Command;

const SIMULATORS: [&str; 4] = ["on-firedrill", "on-madsim", "on-moonpool", "on-turmoil"];
const ROUNDS: usize = 5;

/// Returns the speed, the requests and the heartbeats.
fn measure(simulator: &str, load: &str) -> [u64; 3] {
    let program = std::env::current_exe().expect("this program has a file").with_file_name(simulator);
    let output =
        Command::new(program).arg(load).output().expect("`cargo build --release` has built all programs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let figures: Vec<u64> =
        String::from_utf8_lossy(&output.stdout).split_whitespace().flat_map(str::parse).collect();
    figures.try_into().expect("three figures")
}

fn main() {
    println!("load  simulator     simulated s per CPU-s  requests  heartbeats");
    for load in ["busy", "idle"] {
        let rounds = [(); ROUNDS].map(|()| SIMULATORS.map(|simulator| measure(simulator, load)));
        for (at, simulator) in SIMULATORS.iter().enumerate() {
            let mut results = rounds.map(|round| round[at]);
            results.sort_unstable();
            let [speed, requests, heartbeats] = results[ROUNDS / 2];
            println!("{load}  {simulator:<12} {speed:>22} {requests:>9} {heartbeats:>11}");
        }
    }
}
