//! Programs find the library for Antithesis, and report their assertions and their coverage through it.

use crate::stage::{Stage, StageIn, compiled, parts, program};
use firedrill_binary::{Branching, Command, Deployment, Program, Snapshots};
use std::time::Duration;

/// The script finds the test program at `/opt/test/program`.
fn script(text: &str) -> Program {
    let Program { mounts, log, .. } = program(&compiled("instrumented", &[]), &[]);
    Program { mounts, log, ..Program::new(Command::new(["/bin/sh", "-c", text])) }
}

fn run(text: &str, seed: u64) -> Stage {
    let mut stage = Stage::new(vec![script(text)], seed);
    assert_eq!(stage.finish().problems(), "");
    stage
}

/// Lists the name and the size of each module, and its edges with the second of their first hit.
fn reached(stage: &StageIn<'_>) -> Vec<String> {
    let describe = |it: &firedrill_checkers::record::code::Module| {
        let edges = Vec::from_iter(it.reached.iter().map(|(edge, at)| (edge, at.0 / 1_000_000)));
        format!("{} {} {edges:?}", it.name, it.edges)
    };
    stage.world.report().code.iter().map(describe).collect()
}

const REACHED: [&str; 2] =
    ["server.sym.tsv 70 [(3, 0), (70, 2), (35, 2)]", "/opt/test/program 5 [(4, 2), (1, 2)]"];

#[test]
fn each_edge_is_recorded_once_with_its_first_time() {
    let stage = run("/opt/test/program cover; /opt/test/program cover", 1);
    let lines = stage.lines();
    let results = Vec::from_iter(lines[..7].iter().filter_map(|line| line.rsplit(' ').next()));
    assert_eq!(results, ["0", "1", "2", "1", "2", "1", "done"], "{lines:?}");
    assert_eq!(reached(&stage), REACHED);
}

#[test]
fn a_run_from_a_snapshot_has_the_same_edges_and_can_load_the_library_again() {
    let mut snapshots = Snapshots::default();
    let digests = [false, true].map(|is_copy| {
        let programs = vec![script("/opt/test/program cover; /opt/test/program random")];
        let (layout, settings, deployment) = parts(programs, 1, Deployment::default());
        let branching = Branching {
            at: Duration::from_secs(1),
            deployment: Some(String::new()),
            bytes_max: u64::MAX,
            ..Branching::default()
        };
        let mut stage =
            StageIn::of(snapshots.start(layout, &settings, None, deployment, &branching).unwrap());
        assert_eq!(stage.finish().problems(), "");
        assert_eq!(stage.world.report().is_from_snapshot, is_copy);
        assert_eq!(reached(&stage), REACHED);
        assert_eq!(stage.lines().iter().filter(|line| *line == "done").count(), 2);
        stage.digest()
    });
    assert_eq!(digests[0], digests[1]);
}

#[test]
fn an_assertion_counts_although_the_node_has_a_file_at_the_path() {
    let stage = run("echo stub > /usr/lib/libvoidstar.so && /opt/test/program assert", 1);
    let properties = stage.world.report().properties.unwrap();
    let (property, failure) = properties.first_failure().unwrap();
    assert_eq!(property.message, "terms only grow");
    let frames = &failure.stack.as_ref().unwrap().frames;
    assert!(frames.iter().any(|it| it.function.as_deref() == Some("check_term")), "{frames:?}");
    assert!(frames.iter().all(|it| it.kind == firedrill_checkers::record::stacks::FrameKind::Call));
}

#[test]
fn random_numbers_follow_the_seed() {
    let [first, again, other] = [1, 1, 2].map(|seed| run("/opt/test/program random", seed).lines().remove(0));
    assert!(first == again && first != other, "{first} {again} {other}");
    assert!(first.split_once(' ').is_some_and(|(one, next)| one != next));
}

#[test]
fn lost_reports_are_named() {
    let text = "cp /usr/lib/libvoidstar.so /data; for mode in malformed huge elsewhere; do /opt/test/program $mode; done";
    let properties = run(text, 1).world.report().properties.unwrap();
    assert!(properties.problems.first().unwrap().contains("because it is not JSON"));
    let warnings = Vec::from_iter(properties.warnings);
    assert!(warnings[0].starts_with("node-0 has loaded /data/libvoidstar.so"), "{warnings:?}");
    assert!(warnings[1].starts_with("the coverage of huge is not recorded"), "{warnings:?}");
}

#[test]
fn a_listing_and_a_static_program_do_not_see_the_library() {
    let programs = vec![program(&compiled("instrumented", &["-static"]), &["random"])];
    assert_eq!(Stage::new(programs, 1).finish().lines(), ["no library"]);
    let listed = run("test -r /usr/lib/libvoidstar.so && ls /usr/lib | grep -c voidstar; true", 1);
    assert_eq!(listed.lines(), ["0"]);
}
