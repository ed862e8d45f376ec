//! What a drill costs beside turmoil alone, which neither checks nor measures anything: `cargo run -p drill-speed`. It should take
//! less than 10 s, and at most a fifth more than turmoil.

mod alone;
// The example of the manual.
include!("../../../sim/tests/own_code/first.rs");

/// The CPU time that this process has used for itself, in ticks of 10 ms.
fn user_time() -> u64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("this is Linux");
    let after_name = stat.rsplit(')').next().expect("it has a name");
    after_name.split_whitespace().nth(11).expect("it has its times").parse().expect("a number")
}

fn cost(run: impl FnOnce()) -> u64 {
    let began = user_time();
    run();
    user_time() - began
}

/// They take turns, so that a machine that is slow for a while is so for both.
fn main() {
    let test = Drill::text(CRASH, "crash", serve, |env| Asker::new(env, |op| op));
    let mut drill = 0;
    let mut alone = 0;
    for seed in 1..=20 {
        drill += cost(|| _ = test.run(&seed.to_string()));
        alone += cost(|| alone::run(seed));
    }
    println!("20 seeds: {:.2} s, turmoil alone {:.2} s", drill as f64 / 100.0, alone as f64 / 100.0);
}
