//! Each program makes system calls with good and bad arguments, and prints their results. The real kernel says what is right.

use crate::stage::{Stage, compiled, natively, program};
use firedrill_binary::Deployment;

fn behaves_as_on_linux(name: &str, flags: &[&str]) {
    let file = compiled(name, flags);
    let native = natively(&file);
    assert_eq!(native.last().map(String::as_str), Some("done"));
    // The seeds give different orders of threads.
    for seed in 1..=4 {
        let digests = [false, true].map(|without_fast_path| {
            let mut stage = Stage::with(
                vec![program(&file, &[])],
                seed,
                Deployment { without_fast_path, ..Deployment::default() },
            );
            let simulated = stage.finish().lines();
            let pairs = native.iter().zip(&simulated).filter(|(native, simulated)| native != simulated);
            let differences: Vec<String> = pairs
                .take(20)
                .map(|(native, simulated)| format!("native:    {native}\nsimulated: {simulated}"))
                .collect();
            assert!(differences.is_empty(), "seed {seed}:\n{}", differences.join("\n"));
            assert_eq!(stage.problems(), "");
            assert_eq!(simulated.len(), native.len(), "it stopped after {:?}", simulated.last());
            stage.digest()
        });
        assert_eq!(digests[0], digests[1], "the fast path changes nothing");
    }
}

macro_rules! programs {
    ($($test:ident: $name:literal,)*) => {$(
        #[test]
        fn $test() {
            behaves_as_on_linux($name, &[]);
        }
    )*};
}

programs! {
    files_behave_as_on_linux: "files",
    syncs_holes_mappings_seals_and_limits_behave_as_on_linux: "storage",
    names_and_metadata_behave_as_on_linux: "paths",
    restricted_paths_behave_as_on_linux: "openat2",
    descriptors_pipes_and_polling_behave_as_on_linux: "descriptors",
    tcp_and_udp_behave_as_on_linux: "inet",
    unix_sockets_behave_as_on_linux: "unix",
    waits_end_as_on_linux: "wakes",
    frequent_calls_behave_as_on_linux: "frequent",
    processes_behave_as_on_linux: "processes",
    threads_and_futexes_behave_as_on_linux: "threads",
    signals_behave_as_on_linux: "signals",
    stops_robust_mutexes_and_priorities_behave_as_on_linux: "jobs",
    semaphores_pidfds_subreapers_aio_and_inotify_behave_as_on_linux: "services",
    signal_stacks_and_frames_behave_as_on_linux: "handlers",
    changes_of_the_address_space_behave_as_on_linux: "addresses",
    clocks_and_timers_behave_as_on_linux: "time",
    memory_and_the_machine_behave_as_on_linux: "system",
}

#[test]
fn a_statically_linked_program_at_a_fixed_address_runs() {
    behaves_as_on_linux("bare", &["-static", "-no-pie", "-nostdlib", "-fno-stack-protector"]);
}

#[test]
fn a_dynamically_linked_program_at_a_fixed_address_runs() {
    behaves_as_on_linux("threads", &["-no-pie"]);
}

#[test]
fn shell_scripts_run() {
    let script = "#!/bin/sh\necho \"$1\" | tr a-z A-Z > out\ncat out\nsleep 100 &\nkill $!\nwait $! 2> /dev/null\necho $?\nsleep 60\necho done";
    let mut shell = program("/bin/true".as_ref(), &["word"]);
    shell.files.push(("/opt/test/program".into(), script.into()));
    let mut stage = Stage::new(vec![shell], 1);
    assert_eq!(stage.finish().lines(), ["WORD", "143", "done"]);
    assert!((60_000..60_100).contains(&stage.when("done")));
    assert_eq!(stage.problems(), "");
}

#[test]
fn an_unknown_call_or_option_is_named_and_makes_the_run_inconclusive() {
    let mut stage = Stage::new(vec![program(&compiled("odd", &[]), &["unknown"])], 1);
    let problems = stage.finish().problems();
    assert!(problems.contains("program uses the system call `acct`, which is not simulated"), "{problems}");
    assert!(problems.contains("the option `SO_RCVLOWAT` of the level `SOL_SOCKET`"), "{problems}");
}

#[test]
fn a_program_that_fails_at_its_start_shows_its_last_lines() {
    let mut stage = Stage::new(vec![program(&compiled("odd", &[]), &["refuse"])], 1);
    assert_eq!(
        stage.finish().problems(),
        "node-0 ended with exit code 1 before any fault. Its last lines:\n  bad option in line 3"
    );
}

#[test]
fn a_missing_program_is_named() {
    let mut stage = Stage::new(vec![program("/nowhere/at/all".as_ref(), &[])], 1);
    assert!(stage.finish().problems().starts_with("node-0 cannot run `/opt/test/program`"));
}

#[test]
fn the_removed_parent_of_a_removed_folder_is_not_found() {
    let mut stage = Stage::new(vec![program(&compiled("odd", &[]), &["orphan"])], 1);
    assert!(stage.finish().lines()[0].ends_with("fails with 2"));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_thread_that_polls_for_a_minute_makes_few_calls() {
    let mut stage = Stage::new(vec![program(&compiled("odd", &[]), &["poll"])], 1);
    assert_eq!(stage.finish().lines(), ["done"]);
    assert!(stage.world.report().usage.stops < 1_000_000);
}
