//! What a program notices of its machine, and what a run records about the simulation.

use crate::generated::many_seeds;
use crate::stage::{Stage, compiled, program};
use firedrill_binary::Deployment;
use firedrill_checkers::record::NodeIndex;
use firedrill_simulator::world::{Action, ClockFault, Data, HostIndex};
use std::collections::BTreeSet;

const HOST: HostIndex = HostIndex(0);

fn stage(case: &str, deployment: Deployment) -> Stage {
    let mut program = program(&compiled("machine", &[]), &[case]);
    program.files.push(("/run/image/file".into(), Vec::new()));
    Stage::with(vec![program], 1, deployment)
}

fn reboot(stage: &mut Stage) -> &mut Stage {
    stage.act(1, Action::LoseHost(HOST)).act(1, Action::Start { node: NodeIndex(0), data: Data::Kept })
}

#[test]
fn absolute_timers_follow_a_step_of_the_wall_clock_and_relative_ones_do_not() {
    for (seconds, ends) in [(60, 2), (5, 15), (-10, 30)] {
        let mut stage = stage("step", Deployment::default());
        stage.until(2_000).act(1, Action::Clock(HOST, ClockFault::Jump(seconds * 1_000_000))).finish();
        let when = ["file 0", "signal 0", "relative 0", "cancelled 125"].map(|line| stage.when(line) / 1_000);
        assert_eq!(when, [ends, ends, 20, 2], "after a step of {seconds} s");
    }
}

#[test]
fn a_boot_restarts_the_monotonic_clock_empties_run_and_reuses_process_ids() {
    let mut stage = stage("boot", Deployment::default());
    for boot in 1..=12 {
        reboot(stage.until(boot * 100_000));
    }
    let lines = stage.lines();
    let boots: Vec<Vec<&str>> = lines.iter().step_by(2).map(|line| line.split(' ').collect()).collect();
    let column = |at: usize| boots.iter().map(move |words| words[at].parse::<i64>().unwrap());
    assert_eq!(boots.len(), 12);
    assert!(column(0).chain(column(1)).all(|is_so| is_so == 1), "{lines:?}");
    assert!(column(2).skip(1).all(|monotonic| monotonic <= 20), "{lines:?}");
    assert!(column(3).zip(column(3).skip(1)).all(|(wall, next)| next - wall == 100), "{lines:?}");
    assert!((2..8).contains(&column(4).collect::<BTreeSet<_>>().len()), "{lines:?}");
    assert_eq!(boots.iter().map(|words| words[5]).collect::<BTreeSet<_>>().len(), 12);
    assert!(stage.said.chunks(2).all(|boot| boot[1].0 / 100 - boot[0].0 / 100 == 10), "{:?}", stage.said);
}

#[test]
fn every_host_shows_the_same_cpu_unless_more_features_are_asked_for() {
    let (usual, feature, with_feature) = match std::env::consts::ARCH {
        "x86_64" => (["306f2 20800", "0 0 8388608", "xgetbv 7"], "rdrand", "0 1 8388608"),
        _ => {
            (["413fd0c1 100010211120 8444c004 4 1000000000", "1197fb 0", "signed 1000"], "cpuid", "119ffb 0")
        }
    };
    assert_eq!(stage("cpu", Deployment::default()).finish().lines(), usual);
    let more = Deployment { cpu_features: vec![feature.into()], ..Deployment::default() };
    assert_eq!(stage("cpu", more).finish().lines()[1], with_feature);
}

#[test]
fn the_mtu_decides_the_size_of_packets() {
    let size = |mtu| stage("mtu", Deployment { mtu, ..Deployment::default() }).finish().lines().concat();
    assert_eq!([None, Some(9_001)].map(size), ["1448", "8949"]);
}

#[test]
fn a_run_names_its_approximations_and_refusals_and_the_files_that_it_has_read() {
    let report = stage("deviate", Deployment::default()).finish().world.report();
    let found = |name: &str| {
        report.deviations.iter().find(|it| it.name == name).map(|it| (it.is_refusal, it.can_affect_verdict))
    };
    assert_eq!(found("io_uring_setup"), Some((true, true)));
    assert_eq!(found("getxattr"), Some((true, false)));
    assert_eq!(found("a timer on a CPU clock"), Some((false, true)));
    assert_eq!((found("getpid"), found("a failed sync"), report.problems.len()), (None, None, 0));
    assert!(report.read.contains(&std::fs::canonicalize("/etc/os-release").unwrap()), "{:?}", report.read);
}

#[test]
fn an_installation_at_a_second_path_is_the_same_folder_and_its_links_still_lead_out_of_it() {
    let host = tempfile::tempdir().unwrap();
    let root = host.path().join("app");
    std::fs::create_dir(&root).unwrap();
    std::fs::write(host.path().join("outside"), "linked\n").unwrap();
    std::os::unix::fs::symlink("../outside", root.join("link")).unwrap();
    let mut shell = program("/bin/true".as_ref(), &[]);
    let script = format!("#!/bin/sh\ncd {}\npwd -P\ncat /opt/fixed/added /opt/fixed/link", root.display());
    shell.files.extend([
        ("/opt/test/program".into(), script.into()),
        (format!("{}/added", root.display()), b"added\n".into()),
    ]);
    shell.mounts.extend([(root, "/opt/fixed".into()), (host.path().into(), host.path().into())]);
    assert_eq!(Stage::new(vec![shell], 1).finish().lines(), ["/opt/fixed", "added", "linked"]);
}

#[test]
fn a_long_chain_of_sockets_in_flight_is_released() {
    assert_eq!(stage("chain", Deployment::default()).finish().lines(), ["before -1", "after 0"]);
}

fn make_random_calls(seeds: std::ops::RangeInclusive<u64>) {
    for seed in seeds {
        println!("seed {seed}");
        let mut stage = Stage::new(vec![program(&compiled("random_calls", &[]), &[&seed.to_string()])], seed);
        // The power fails among the calls, and the program then begins again on what its disk has kept.
        let earlier = reboot(stage.until(200 + seed % 10 * 100)).said.len();
        let lines = stage.until(120_000).lines().split_off(earlier);
        // Options that are not simulated are reported, and the calls go on.
        let problems = stage.problems();
        assert!(problems.lines().all(|problem| problem.contains("which is not simulated")), "{problems}");
        assert_eq!((lines.len(), lines.last().map(String::as_str)), (5, Some("done")), "{lines:?}");
        for round in &lines[..4] {
            let succeeded = round.strip_prefix("0 2000 ").and_then(|count| count.parse::<u32>().ok());
            assert!(
                succeeded.is_some_and(|count| count > 100),
                "a round has ended early or done little: {lines:?}"
            );
        }
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn random_calls_do_not_upset_the_supervisor() {
    make_random_calls(1..=2);
}

#[test]
#[ignore = "it takes minutes"]
fn many_random_calls_do_not_upset_the_supervisor() {
    let (first, last) = many_seeds((3, 200));
    make_random_calls(first..=last);
}
