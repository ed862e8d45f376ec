//! Compares the times of TCP under faults between two real network namespaces and in the simulation.
//!
//! `programs/timing.c` has the cases. The real runs mostly sleep, so they run side by side.

use crate::stage::{Stage, compiled, program, script_output};
use firedrill_binary::Deployment;
use firedrill_simulator::kernel::Latency;
use firedrill_simulator::world::{Action, Degradation, HostIndex};
use std::collections::BTreeMap;
use std::time::Duration;

/// A figure may differ from the real one by a constant plus a share of the real one.
#[derive(Clone, Copy)]
struct Tolerance(f64, f64);

/// Linux lets a long timer fire up to an eighth late. A wrong number of retransmissions halves or doubles a time.
const TIMERS: Tolerance = Tolerance(150.0, 0.125);

const CASES: [(&str, Tolerance); 9] = [
    ("connect", TIMERS),
    ("back-off", TIMERS),
    ("one-way", TIMERS),
    ("user-timeout", TIMERS),
    ("keepalive", TIMERS),
    ("window-timeout", TIMERS),
    ("window-probes", TIMERS),
    ("nagle", Tolerance(5.0, 0.2)),
    // For 2,000 exchanges, this is at least four standard deviations of the difference between two runs.
    ("loss", Tolerance(2.0, 0.25)),
];
/// A busy host can spoil a real run, so a case fails only if it differs in each of so many.
const ATTEMPTS: usize = 3;

type Figures = BTreeMap<String, f64>;

fn figures<'a>(lines: impl Iterator<Item = &'a str>) -> Figures {
    let figures = lines.filter_map(|line| line.strip_prefix("figure ")?.split_once(": "));
    figures.map(|(name, value)| (name.to_owned(), value.parse().unwrap())).collect()
}

/// Linux repeats its first connection requests without backing off since version 6.5.
fn syn_linear_timeouts() -> u8 {
    std::fs::read_to_string("/proc/sys/net/ipv4/tcp_syn_linear_timeouts").map_or(0, |_| 4)
}

fn real(case: &str) -> Figures {
    let file = compiled("timing", &[]).display().to_string();
    let arguments = [file, case.to_owned(), syn_linear_timeouts().to_string()];
    let namespaces = ["--net", "--mount", "--pid", "--kill-child"];
    let needs = "root, veth devices and the packages iproute2 and nftables";
    figures(script_output("tcp", &namespaces, &arguments, needs).lines())
}

fn simulated(case: &str) -> Figures {
    let programs = ["client", "server"].map(|role| program(&compiled("timing", &[]), &[case, role]));
    let mut stage = Stage::tuned(programs.into(), 1, Deployment::default(), |settings| {
        settings.latencies = vec![Latency::constant(Duration::from_micros(30))];
        settings.syn_linear_timeouts = syn_linear_timeouts();
    });
    let inbound = (HostIndex(1), HostIndex(0));
    let outbound = (HostIndex(0), HostIndex(1));
    let loss = Degradation { loss_ppm: 100_000, ..Degradation::default() };
    let mut lines = Vec::new();
    for millis in (10..200_000).step_by(10) {
        for (_, line) in std::mem::take(&mut stage.until(millis).said) {
            match line.as_str() {
                "fault inbound" => _ = stage.act(1, Action::Block(vec![inbound])),
                "fault both" => _ = stage.act(1, Action::Block(vec![inbound, outbound])),
                "fault loss" => _ = stage.act(1, Action::Degrade(vec![inbound, outbound], loss)),
                "fault heal" => _ = stage.undo(1),
                "done" => return figures(lines.iter().map(String::as_str)),
                _ => lines.push(line),
            }
        }
    }
    panic!("{case} does not end in the simulation: {lines:?} {}", stage.problems())
}

fn agrees(case: &str, Tolerance(constant, share): Tolerance) -> bool {
    let simulated = simulated(case);
    (0..ATTEMPTS).any(|_| {
        let real = real(case);
        println!("{case}\n  Linux:     {real:?}\n  simulated: {simulated:?}");
        let is_close = |(real, simulated): (&f64, &f64)| (real - simulated).abs() <= constant + share * real;
        !real.is_empty()
            && real.keys().eq(simulated.keys())
            && real.values().zip(simulated.values()).all(is_close)
    })
}

#[test]
#[ignore = "it needs root, iproute2 and nftables, and measures real time"]
fn tcp_takes_as_long_under_faults_as_on_linux() {
    let differing: Vec<&str> = std::thread::scope(|scope| {
        let runs =
            CASES.map(|(case, tolerance)| scope.spawn(move || (!agrees(case, tolerance)).then_some(case)));
        runs.into_iter().filter_map(|run| run.join().unwrap()).collect()
    });
    assert!(differing.is_empty(), "these cases differ from Linux: {differing:?}");
}
