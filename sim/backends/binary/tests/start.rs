//! How a deployment comes up, and what a result says when it does not.

use crate::stage::{Stage, compiled, first_with, program};
use firedrill_binary::{Command, Deployment, Monitor, Program, Query};
use std::time::Duration;

fn shell(script: &str) -> Command {
    Command::new(["/bin/sh", "-c", script])
}

fn server(script: &str) -> Program {
    Program { log: program("/bin/sh".as_ref(), &[]).log, ..Program::new(shell(script)) }
}

fn check(query: Query, wanted: &'static str) -> Option<Monitor<bool>> {
    Some(Monitor {
        query,
        every: Duration::from_millis(200),
        read: Box::new(move |_, reply| reply.contains(wanted)),
    })
}

#[test]
fn commands_run_once_and_in_order_between_readiness_and_the_check_of_the_cluster() {
    let mut node = server(
        "sleep 2; echo up >> steps; echo up; until [ -e formed ]; do sleep 1; done; cat steps; sleep 5; cat steps",
    );
    node.ready = check(Query::Log, "up");
    let deployment = first_with(|it| {
        it.once = [
            "echo try >> steps; [ $(wc -l < steps) = 3 ]",
            "echo second >> steps; (sleep 3; touch formed) &",
        ]
        .map(shell)
        .into();
        it.formed = check(Query::Command(shell("ls")), "formed");
    });
    let mut stage = Stage::with(vec![node], 1, deployment);
    assert_eq!(stage.finish().lines()[1..5], ["up", "try", "try", "second"]);
    assert!(stage.said.last().is_some_and(|(at, _)| (4_700..6_100).contains(at)), "{:?}", stage.said);
    assert_eq!((stage.said.len(), stage.problems()), (9, String::new()));
}

#[test]
fn a_command_that_never_succeeds_is_quoted_with_its_output() {
    let deployment = first_with(|it| {
        it.once
            .push(Command { shown_as: Some("join".into()), ..shell("sleep 30; echo no such peer; exit 3") })
    });
    assert_eq!(
        Stage::with(vec![server("sleep 1000")], 1, deployment).problems(),
        "the command `join` in `once` of node-0 did not succeed within 180 s. It exited with code 3. Its last lines:\n  no such peer"
    );
}

#[test]
fn a_program_that_dies_early_shows_the_calls_that_it_was_refused() {
    let mut stage = Stage::new(vec![program(&compiled("odd", &[]), &["sandbox"])], 1);
    let problems = stage.finish().problems();
    assert!(problems.ends_with("the latest first: io_uring_setup, landlock_create_ruleset"), "{problems}");
    assert!(!problems.contains("not simulated"), "{problems}");
}

#[test]
fn an_accepted_refusal_is_a_caveat_and_no_problem() {
    let deployment = Deployment { accepted_refusals: vec!["acct".into()], ..Deployment::default() };
    let mut stage = Stage::with(vec![program(&compiled("odd", &[]), &["unknown"])], 1, deployment);
    let problems = stage.finish().problems();
    assert!(
        !problems.contains("acct") && problems.contains("add \"SO_RCVLOWAT\" to `accept_refusals`"),
        "{problems}"
    );
    assert!(stage.world.report().deviations.iter().any(|it| it.name == "acct" && it.how.contains("accepts")));
}

#[test]
fn the_disk_has_another_device_than_the_root_folder_and_the_folders_in_memory() {
    let mut stage =
        Stage::new(vec![server("mkdir own; stat -c %d / /data own /run; cat /sys/dev/block/254:16/dev")], 1);
    assert_eq!(stage.finish().lines(), ["65024", "65040", "65040", "24", "254:16"]);
}
