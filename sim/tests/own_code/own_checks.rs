//! Tests what the records keep of a server's log, panics, assertions and invariants.

use super::one_run::{OneRun, lines, log_of, sleep_ms};
use firedrill::own::assertions as antithesis_sdk;
use firedrill::own::{Env, Invariant};
use firedrill_checkers::record::properties::{Properties, Standing};
use firedrill_engine::system::own::Ran;
use std::future::pending;

fn properties(ran: &Ran) -> &Properties {
    ran.outcome
        .records
        .programs
        .as_ref()
        .and_then(|programs| programs.properties.as_ref())
        .expect("it has properties")
}

#[test]
fn a_tracing_line_is_recorded_with_its_node_and_its_simulated_time() {
    let ran = OneRun::default().of(async |env: Env| {
        sleep_ms(1_500 + env.number() as u64).await;
        tracing::debug!("too detailed");
        tracing::warn!(term = 7, "{} lost the lease", env.name());
        pending().await
    });
    assert_eq!(log_of(&ran.outcome.records, "one"), [(1_500, "WARN one lost the lease term=7".to_owned())]);
    assert_eq!(log_of(&ran.outcome.records, "two"), [(1_501, "WARN two lost the lease term=7".to_owned())]);
}

#[test]
fn a_panic_is_a_crash_of_one_process_and_the_run_goes_on() {
    let ran = OneRun::default().of(async |env: Env| {
        for _ in 0..3 {
            let fails = env.name() == "one";
            tokio::spawn(async move {
                sleep_ms(2_000).await;
                assert!(!fails, "a bug in a task");
            });
        }
        sleep_ms(3_000).await;
        tracing::info!("alive");
        pending().await
    });
    let place = format!("own_checks.rs:{}", line!() - 7);
    let records = &ran.outcome.records;
    let [crash] = &records.programs.as_ref().expect("it has crashed").crashes[..] else {
        panic!("{records:?}")
    };
    assert_eq!((&*crash.node, crash.at.0), ("one", 2_000_000));
    assert!(
        crash.last_lines[0].contains(&place) && crash.last_lines[0].contains("a bug in a task"),
        "{crash:?}"
    );
    assert_eq!(log_of(records, "one"), [(2_000, crash.last_lines[0].clone())]);
    assert_eq!(log_of(records, "two"), [(3_000, "INFO alive".to_owned())]);
}

#[test]
fn assertions_give_the_same_properties_in_every_run() {
    let server = async |env: Env| {
        for term in [1, 2, 1] {
            sleep_ms(100).await;
            antithesis_sdk::assert_always!(term > 0, "terms are positive");
            antithesis_sdk::assert_always!(term < 2 || env.name() == "one", "only one leads", &[term]);
            antithesis_sdk::assert_sometimes!(term == 2, "a second term");
            antithesis_sdk::assert_sometimes!(term == 3, "a third term");
            if term > 3 {
                antithesis_sdk::assert_reachable!("a late term");
                antithesis_sdk::assert_unreachable!("too late a term");
            }
        }
        pending().await
    };
    let ran = OneRun::default().of(server);
    let standings: Vec<_> =
        properties(&ran).all.iter().map(|property| (&*property.message, property.standing())).collect();
    let expected = [
        ("a late term", Standing::NeverReached),
        ("a second term", Standing::Passed),
        ("a third term", Standing::NeverTrue),
        ("only one leads", Standing::Failed),
        ("terms are positive", Standing::Passed),
        ("too late a term", Standing::Passed),
    ];
    assert_eq!(standings, expected);
    let (_, failure) = properties(&ran).first_failure().expect("one has failed");
    assert_eq!((&*failure.node, failure.at.0, &*failure.details), ("two", 200_000, "[2]"));
    assert_eq!(properties(&ran), properties(&OneRun::default().of(server)));
}

#[test]
fn an_invariant_sees_the_latest_values_of_the_running_servers() {
    struct Leads(bool);
    let one_leader = Invariant::new("one leader", |nodes| {
        let leaders: Vec<_> =
            nodes.published::<Leads>().filter(|(_, leads)| leads.0).map(|(name, _)| name).collect();
        if leaders.len() > 1 { Err(leaders.join(" and ")) } else { Ok(()) }
    });
    let failure = |faults: &str, steps_down: bool| {
        let ran = OneRun { invariants: vec![one_leader.clone()], ..OneRun::with(faults) }.of(
            async move |env: Env| {
                env.publish(Leads(env.name() == "one"));
                sleep_ms(2_000).await;
                if steps_down {
                    env.publish(Leads(false));
                }
                sleep_ms(1_000).await;
                if env.name() == "two" {
                    env.publish(Leads(true));
                }
                pending().await
            },
        );
        properties(&ran).first_failure().map(|(_, failure)| (failure.at.0, failure.details.clone()))
    };
    assert_eq!(failure("", false), Some((3_000_000, "one and two".to_owned())));
    assert_eq!(failure("", true), None);
    assert_eq!(
        failure(r#"{"crash": {"target": "one", "at": "2s", "restart_after": "1500ms"}}"#, false)
            .map(|(at, _)| at),
        Some(3_500_000)
    );
}

#[test]
fn an_invariant_that_was_never_checked_is_no_evidence() {
    let invariants = vec![Invariant::new("anything", |_| true)];
    let ran = OneRun { invariants, ..OneRun::with("") }.of(async |_: Env| pending().await);
    let problems = ran.outcome.records.programs.expect("an invariant is a property").problems;
    assert!(problems[0].contains("no invariant was checked"), "{problems:?}");
}

#[test]
fn an_error_of_the_server_ends_its_other_tasks() {
    let ran = OneRun::with("").of(async |_: Env| {
        tokio::spawn(async {
            sleep_ms(500).await;
            tracing::info!("still here");
        });
        Err(std::io::Error::other("no configuration"))
    });
    assert!(!lines(&ran).iter().any(|line| line.contains("still here")));
}

#[test]
fn a_server_that_returns_after_sigterm_ends_its_other_tasks() {
    let log = |faults: &str, waits: bool| {
        lines(&OneRun::with(faults).of(async move |env: Env| {
            if env.incarnation() > 1 {
                return pending().await;
            }
            tokio::spawn(async {
                sleep_ms(3_000).await;
                tracing::info!("still here");
            });
            if waits {
                env.terminated().await;
            }
            Ok(())
        }))
    };
    assert_eq!(log("", false), ["still here"]);
    assert_eq!(log(r#"{"terminate": {"target": "one", "at": "2s", "restart_after": "2s"}}"#, true), [""; 0]);
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
fn a_panic_that_our_hook_does_not_see_is_a_crash_too() {
    let ran = OneRun::default().of(async |_: Env| {
        // This skips the hook as a replacement would, which other tests must not get.
        tokio::spawn(async { std::panic::resume_unwind(Box::new(())) });
        pending().await
    });
    let crashes = ran.outcome.records.programs.expect("they have crashed").crashes;
    assert!(crashes.len() == 2 && crashes[0].last_lines[0].contains("panic hook"), "{crashes:?}");
}

#[test]
fn assertions_are_known_before_any_of_them_has_run() {
    let declared = antithesis_sdk::declared(|file| file.ends_with("own_checks.rs"));
    let late = declared.all.iter().find(|property| property.message == "a late term");
    assert_eq!(late.map(|property| property.standing()), Some(Standing::NeverReached));
    assert_eq!(antithesis_sdk::declared(|file| file.ends_with("another.rs")).all, []);
}
