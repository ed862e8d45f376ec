use super::*;
use crate::result::Seed;
use crate::result::cause::Cause;
use firedrill_checkers::measure::Whole;
use firedrill_checkers::measure::account::{Ending, Outage, Service};
use firedrill_checkers::record::programs::{Crash, Programs};
use firedrill_checkers::record::roll_calls::Flaw;
use firedrill_checkers::record::runbooks::Runbook;
use firedrill_checkers::record::setup::Setting;
use firedrill_checkers::record::{
    Action, Fact, FaultRecord, Instant, KeyIndex, KeyInfo, Life, LifeEvent, Mark, NodeInfo, Observation,
    Operation, Outcome, Purpose, Returned, Shard,
};

const NAMES: [&str; 6] = ["db-1", "db-2", "vote-1", "vote-2", "vote-3", "client"];

/// A run of 100 s in which db-1 is the primary, and loses power from 10 s to 60 s.
pub(super) struct Run {
    pub records: Records,
    pub measured: Measurement,
    known: Knowledge,
}

pub(super) fn at(second: u64) -> Instant {
    Instant { at: SimTime(second * 1_000_000), seq: second }
}

impl Run {
    /// `down` has the nodes that lose power. No write succeeds from 10 s until `served`.
    pub fn new(down: &[u16], served: u64) -> Run {
        let mut records =
            Records { end: at(100).at, programs: Some(Programs::default()), ..Records::default() };
        for (name, class) in NAMES.into_iter().zip([0, 0, 1, 1, 1, 2]) {
            let class = [NodeClass::Data, NodeClass::Arbiter, NodeClass::Client][class];
            let name = name.to_owned();
            let none = String::new;
            records.topology.nodes.push(NodeInfo {
                name,
                class,
                host: none(),
                zone: none(),
                region: none(),
                shard: None,
            });
        }
        records.history.keys.push(KeyInfo { name: "k".to_owned(), shard: Shard(0), spine: Vec::new() });
        records.history.operations.extend((0..=10).chain(served..100).map(|second| Operation {
            process: 0,
            client: NodeIndex(5),
            purpose: Purpose::Workload,
            key: KeyIndex(0),
            action: Action::Append(second),
            bytes: 1,
            invoked: at(second),
            completed: Some(at(second)),
            outcome: Outcome::Ok(Returned::Done),
            answered_by: None,
        }));
        let kind = "host_crash".to_owned();
        let targets = down.iter().copied().map(NodeIndex).collect();
        let fault = FaultRecord {
            kind,
            label: String::new(),
            targets,
            began: at(10),
            healed: Some(at(60)),
            effects: 1,
            planned: false,
        };
        records.journal.faults.push(fault);
        let event = |second, node, life| LifeEvent { instant: at(second), node: NodeIndex(node), life };
        records.journal.life.extend((0..6).map(|node| event(0, node, Life::Up)));
        records.journal.life.extend(down.iter().map(|node| event(10, *node, Life::HostLost)));
        records.journal.life.extend(down.iter().map(|node| event(60, *node, Life::Up)));
        let known = Knowledge { strikes_single_machines: true, ..Knowledge::default() };
        let mut measured = Measurement::default();
        measured.account.outages.push(Outage {
            service: Service::Shard(0),
            start_ms: 10e3,
            end_ms: served as f64 * 1e3,
            counted_ms: (served - 10) as f64 * 1e3,
            left_out: None,
            fault: Some(0),
            phases: Default::default(),
            ending: Ending::Recovered,
            only_new_connections: false,
        });
        Run { records, measured, known }.with(0, 0, Fact::Role(Role::Primary))
    }

    pub fn with(mut self, second: u64, node: u16, fact: Fact) -> Run {
        self.records.observations.push(Observation {
            instant: at(second),
            node: NodeIndex(node),
            shard: Shard(0),
            fact,
        });
        self.records.observations.sort_by_key(|seen| seen.instant);
        self
    }

    pub fn logs(self, seconds: impl IntoIterator<Item = u64>, node: u16, text: &str) -> Run {
        seconds.into_iter().fold(self, |run, second| run.with(second, node, Fact::Note(text.to_owned())))
    }

    fn unhealthy(mut self, member: &str) -> Run {
        let mut whole = Whole::default();
        whole.flaws.push(Flaw::new(member, format!("{member} does not replicate")));
        self.measured.whole = Some(whole);
        self
    }

    pub fn setup(&mut self) -> &mut Setup {
        self.records.programs.as_mut().unwrap().setup.get_or_insert_default()
    }

    fn with_sign(mut self, text: &str, means: &str) -> Run {
        let sign = Sign {
            kind: "own".to_owned(),
            texts: vec![text.to_owned()],
            means: means.to_owned(),
            explains: vec![Symptom::Redundancy],
        };
        self.known.signs.push(sign);
        self
    }

    pub fn with_exit(mut self, second: u64, node: u16) -> Run {
        let crash = Crash {
            node: NAMES[usize::from(node)].to_owned(),
            at: at(second).at,
            how: "exit code 1".to_owned(),
            ..Crash::default()
        };
        self.records.programs.as_mut().unwrap().crashes.push(crash);
        self
    }

    pub fn clues(&self) -> Vec<Clue> {
        let mut measured = self.measured.clone();
        measured.account.losses =
            firedrill_checkers::meter::measure(&self.records, &Default::default()).account.losses;
        clues(&self.records, &measured, &self.known)
    }

    pub fn cause(&self, symptom: Symptom) -> String {
        Cause::of(Seed(1), &self.clues(), &[symptom]).sentences().remove(0)
    }
}

#[test]
fn a_lost_majority_names_its_members_and_only_a_single_machine_counts_as_shared() {
    let mut run = Run::new(&[0, 2, 3], 62);
    let majority = "which left 1 of 3 arbiters, and that is not a majority.";
    assert_eq!(
        run.cause(Symptom::Outage),
        format!("vote-1 and vote-2 shared the machine that lost power at 10.0 s, {majority}")
    );
    run.known.strikes_single_machines = false;
    assert_eq!(
        run.cause(Symptom::Outage),
        format!("vote-1 and vote-2 were unavailable from 10.0 s on, {majority}")
    );
    assert_eq!(
        Run::new(&[0, 2], 62).cause(Symptom::Outage),
        "db-1 was down from 10.0 s on, but db-2 did not take over."
    );
}

#[test]
fn a_member_in_a_crash_loop_is_away_from_its_first_crash_on() {
    let mut run = Run::new(&[0, 2, 3], 62);
    run.known.strikes_single_machines = false;
    let life = &mut run.records.journal.life;
    for (second, what) in [(12, Life::Up), (13, Life::HostLost), (20, Life::Up), (21, Life::HostLost)] {
        life.push(LifeEvent { instant: at(second), node: NodeIndex(3), life: what });
    }
    life.sort_by_key(|event| event.instant);
    let cause = run.cause(Symptom::Outage);
    assert!(cause.starts_with("vote-1 and vote-2 were unavailable from 10.0 s on"), "{cause}");
}

#[test]
fn the_cause_names_a_killed_service_and_the_spare_that_did_not_replace_it() {
    let mut run = Run::new(&[2], 62).logs([30], 5, "no answer in time");
    run.records.topology.nodes[2..5].iter_mut().for_each(|node| node.class = NodeClass::Service);
    run.setup();
    let killed = "vote-1 was down from 10.0 s until 60.0 s. Clients could not write";
    assert!(!run.cause(Symptom::Outage).starts_with(killed), "a power loss may take more than the container");
    run.records.journal.faults[0].kind = "crash".to_owned();
    assert!(run.cause(Symptom::Outage).starts_with(killed), "{}", run.cause(Symptom::Outage));

    let proxies = [("vote-1", "PgBouncer"), ("vote-2", "HAProxy"), ("vote-3", "PgBouncer")];
    let proxies = proxies.map(|(name, server)| (name.to_owned(), server.to_owned()));
    run.setup().proxies = proxies[..2].to_vec();
    assert_eq!(run.clues()[0].clue_kind(), ClueKind::ProxyDown);
    run.setup().proxies = proxies.to_vec();
    assert_eq!(run.clues()[0].clue_kind(), ClueKind::SpareUnused);
    assert!(run.clues()[0].text.ends_with("vote-3 did not take its place"));
}

#[test]
fn only_a_step_that_was_observed_is_blamed_for_a_slow_failover() {
    let promoted = |second| Run::new(&[0], 45).with(second, 1, Fact::Role(Role::Primary));
    assert_eq!(
        promoted(44).cause(Symptom::Outage),
        "db-1 was down from 10.0 s on, and db-2 took over only 34.0 s later."
    );
    let suspected = Fact::Mark { mark: Mark::Suspected, about: Some(NodeIndex(0)) };
    let slow = promoted(44).logs([40], 2, "+sdown db-1").with(40, 2, suspected).cause(Symptom::Outage);
    assert_eq!(slow, "db-1 was down from 10.0 s on, and vote-1 needed 30.0 s to notice that: “+sdown db-1”.");
    let refused = promoted(12)
        .logs([12], 5, "db-1:1: no answer in time")
        .logs([30], 5, "db-2:1: NOREPLICAS")
        .cause(Symptom::Outage);
    assert_eq!(
        refused,
        "db-2 took over at 12.0 s, but clients could not write until 45.0 s, and client reported: “db-2:1: NOREPLICAS”."
    );
}

#[test]
fn a_crash_loop_is_quoted_by_its_gravest_line_without_the_date() {
    let mut run = Run::new(&[0], 12).unhealthy("db-1").logs([61], 0, "Cannot parse meminfo");
    run = run.logs([61], 0, "2026-01-01 00:01:01.5 UTC [7] FATAL: lock file is empty").logs(
        [61],
        0,
        "shutting down",
    );
    for second in [61, 62, 64] {
        let crash = Crash {
            node: "db-1".to_owned(),
            at: at(second).at,
            how: "exit code 1".to_owned(),
            ..Crash::default()
        };
        run.records.programs.as_mut().unwrap().crashes.push(crash);
    }
    let expected =
        "db-1 exited 3 times from 61.0 s on, first with exit code 1. It logged: “FATAL: lock file is empty”.";
    assert_eq!(run.cause(Symptom::Redundancy), expected);
}

#[test]
fn an_error_is_trouble_only_if_it_began_with_the_fault_and_outlasts_it() {
    let trouble = |seconds: std::ops::Range<u64>| {
        let clues = Run::new(&[0], 12).logs(seconds, 1, "ERROR: archive command failed").clues();
        clues.into_iter().find(|clue| clue.is_trouble).map(|clue| clue.text)
    };
    assert_eq!(
        trouble(20..100).unwrap(),
        "db-2 logged an error 80 times from 20.0 s on, and had not stopped at the end"
    );
    assert_eq!([trouble(20..65), trouble(2..100)], [None, None]);
}

#[test]
fn the_first_error_of_the_last_chain_is_quoted() {
    let run = Run::new(&[0], 12)
        .unhealthy("db-1")
        .logs([70], 0, "cannot open an earlier file")
        .logs([80], 0, "cannot read this format")
        .logs([80], 0, "failed to load the copy");
    let cause = run.cause(Symptom::Redundancy);
    assert!(cause.ends_with("At 80.0 s, it logged: “cannot read this format”."), "{cause}");
}

#[test]
fn a_sign_explains_the_end_only_on_an_unhealthy_member_or_if_it_lasts() {
    let cause = |node, seconds: std::ops::Range<u64>| {
        let mut run = Run::new(&[0], 12).unhealthy("db-1").logs(seconds, node, "said NOAUTH");
        let texts = vec!["NOAUTH".to_owned()];
        let explains = vec![Symptom::Redundancy];
        let sign = Sign { kind: "no-login".to_owned(), texts, means: "cannot log in".to_owned(), explains };
        run.known.signs.push(sign);
        run.cause(Symptom::Redundancy)
    };
    assert_eq!(cause(0, 61..62), "db-1 cannot log in. It logged at 61.0 s: “said NOAUTH”.");
    assert_eq!(cause(1, 61..62), "At the end, db-1 does not replicate. It had restarted at 60.0 s.");
    assert!(cause(1, 61..99).starts_with("db-2 cannot log in. It logged 38 times"));
}

#[test]
fn a_remark_of_the_simulation_is_never_quoted_as_a_log_line() {
    let remarks = [
        "the kubelet sends its stop signal",
        "a restart must wait 10 s (CrashLoopBackOff)",
        "is unhealthy (its check failed)",
        "its check fails: error 500",
    ];
    for remark in remarks {
        let exited = Run::new(&[], 11).unhealthy("db-2").with_exit(20, 1).logs([20], 1, remark);
        let stuck = Run::new(&[0], 12).unhealthy("db-1").logs(61..99, 0, remark);
        for run in [exited, stuck] {
            let clues = run.clues();
            assert!(!clues.is_empty());
            assert!(clues.iter().all(|clue| clue.line.is_empty()), "{clues:?}");
        }
    }
}

#[test]
fn a_new_address_does_not_explain_an_exit_with_another_reason() {
    let blames_address = |last_words: &str| {
        let run = Run::new(&[0], 12)
            .unhealthy("db-1")
            .logs([60], 0, "returned with the new address 10.0.0.9 in the place of 10.0.0.1")
            .logs([61], 0, last_words)
            .with_exit(61, 0);
        run.clues().iter().any(|clue| clue.clue_kind() == ClueKind::NewAddress)
    };
    assert!(!blames_address("fatal: the data file has an unknown format"));
    assert!(blames_address("fatal: cannot assign requested address"));
    assert!(blames_address("fatal: the join has timed out"));
}

#[test]
fn new_addresses_explain_a_lasting_outage_only_if_no_data_node_has_kept_its_own() {
    let cause = |moved: &[u16], ending| {
        let mut run = Run::new(&[0], 100).logs([70], 5, "the cluster is down");
        run.records.journal.life.last_mut().unwrap().instant = at(12);
        run.measured.account.outages[0].ending = ending;
        run.records.topology.nodes[2..5].iter_mut().for_each(|node| node.class = NodeClass::Service);
        let moves = |run: Run, node: &u16| {
            run.logs([12], *node, "returned with the new address 10.0.0.9 in the place of 10.0.0.1")
        };
        moved.iter().fold(run, moves).clues()[0].clue_kind()
    };
    assert_eq!(cause(&[0, 1], Ending::Never), ClueKind::NewAddress);
    assert_eq!(cause(&[0], Ending::Never), ClueKind::AfterReturn);
    assert_eq!(cause(&[0, 1], Ending::Recovered), ClueKind::AfterReturn);
}

#[test]
fn a_failed_hook_is_trouble_and_a_run_without_clues_has_an_unknown_cause() {
    let hook =
        Run::new(&[], 11).logs([11], 0, "its preStop hook has failed: it cannot run").clues().remove(0);
    assert!(
        hook.is_trouble
            && hook.sentence()
                == "At 11.0 s, db-1 was asked to stop: “its preStop hook has failed: it cannot run”."
    );
    assert!(Run::new(&[], 40).cause(Symptom::Outage).starts_with("The cause is unknown"));
}

#[test]
fn each_symptom_gets_its_own_cause_or_is_said_to_have_none() {
    let run = Run::new(&[0], 62);
    let mut cause = Cause::of(Seed(1), &run.clues(), &[Symptom::Outage, Symptom::Loss]);
    assert_eq!(cause.sentences().last().unwrap(), "The cause of the loss is unknown.");
    assert_eq!(cause.identity(), None);

    let mut other = Run::new(&[0], 22).with(20, 1, Fact::Role(Role::Primary));
    other.measured.failover.count = 1;
    cause.add(Symptom::Failover, Seed(2), &other.clues());
    assert!(cause.sentences().concat().contains("Seed 2: db-2 became the primary at 20.0 s"), "{cause:?}");
}

#[test]
fn a_disk_that_stops_the_writes_is_their_cause_and_a_known_bug_needs_its_release() {
    let mut run = Run::new(&[], 61);
    let fault = &mut run.records.journal.faults[0];
    fault.kind = "disk".to_owned();
    fault.label = "disk of db-1 is stuck".to_owned();
    let name = "db/waits".to_owned();
    let clue = "during-disk".to_owned();
    let bug = KnownBug { name, clue, software: vec!["DB 1.2".to_owned()] };
    run.known.bugs.push(bug);
    for (software, is_named) in [("db 1.2 with etcd 3", true), ("DB 1.20", false)] {
        run.records.programs.as_mut().unwrap().software = software.to_owned();
        let cause = run.cause(Symptom::Outage);
        assert!(cause.contains("disk of db-1 is stuck\u{201d}, and no replica took over"), "{cause}");
        assert_eq!(cause.contains("db/waits"), is_named, "{cause}");
    }
}

#[test]
fn a_cause_quotes_a_command_without_its_placeholder() {
    let mut run = Run::new(&[0], 45).with(44, 1, Fact::Role(Role::Primary));
    run.records.journal.faults[0].label = "operator to vote-1: redis:SENTINEL FAILOVER {group}".to_owned();
    run.measured.failover.count = 1;
    let cause = run.cause(Symptom::Failover);
    assert!(cause.ends_with("“operator to vote-1: redis:SENTINEL FAILOVER”."), "{cause}");
}

#[test]
fn no_clue_quotes_a_line_that_any_member_has_logged_before_the_fault() {
    let quotes = |at_start: &str| {
        let run =
            Run::new(&[0], 12).unhealthy("db-1").logs([0], 1, at_start).with_sign("no cache", "has no cache");
        let run =
            run.logs(61..99, 0, "ERROR: no cache 17").with_exit(61, 0).logs(61..99, 2, "ERROR: no cache 3");
        run.clues().iter().filter(|clue| !clue.line.is_empty()).count()
    };
    assert_eq!([quotes("ERROR: no disk 5"), quotes("1:M 01 Jan 2026 # ERROR: no cache 5")], [2, 0]);

    let restart =
        Run::new(&[0], 12).unhealthy("db-1").logs([61], 0, "FATAL: the database system is starting up");
    assert_eq!(
        restart.cause(Symptom::Redundancy),
        "At the end, db-1 does not replicate. It had restarted at 60.0 s."
    );
}

#[test]
fn a_primary_is_not_blamed_for_an_error_that_it_logs_for_its_replica() {
    let run = Run::new(&[], 11).unhealthy("db-2").with_sign("was removed", "needs a removed log");
    let run = run.logs(61..99, 0, "ERROR: segment was removed").logs(62..99, 1, "FATAL: segment was removed");
    assert!(run.cause(Symptom::Redundancy).starts_with("db-2 needs a removed log"));
}

#[test]
fn a_former_primary_that_restarts_as_a_primary_is_the_guilty_one() {
    let cause = |follows: bool| {
        let mut run = Run::new(&[0], 21).with(0, 0, Fact::Writable(true));
        for (second, node) in [(20, 1), (62, 0)] {
            run = run.with(second, node, Fact::Role(Role::Primary)).with(second, node, Fact::Writable(true));
        }
        if follows {
            run = run.with(61, 0, Fact::Role(Role::Replica));
        }
        run.measured.split_brain.grade = 2;
        run.cause(Symptom::SplitBrain)
    };
    assert_eq!(
        cause(false),
        "db-1 started as a primary again at 60.0 s, although db-2 had taken over at 20.0 s. Both were writable for 38.0 s."
    );
    assert!(cause(true).starts_with("db-1 became writable beside db-2"));
}

#[test]
fn only_commands_that_promote_a_node_are_blamed_for_a_lack_of_fencing() {
    let is_blamed = |began: u64| {
        let mut run = Run::new(&[0], 21).with(20, 1, Fact::Role(Role::Primary));
        let runbook = Runbook { began: at(began).at, ended: Some(at(began + 1).at), ..Runbook::default() };
        run.records.runbooks.push(runbook);
        run.measured.split_brain.grade = 2;
        run.clues().iter().any(|it| it.clue_kind() == ClueKind::Unfenced)
    };
    // The first commands precede the fault, and the last ones follow the failover.
    assert_eq!([5, 15, 70].map(is_blamed), [false, true, false]);
}

#[test]
fn a_proxy_is_named_unless_it_went_down_with_the_primary_and_another_one_was_left() {
    let cause = |down: &[u16]| {
        let mut run = Run::new(down, 61);
        for node in [2, 3, 4] {
            run.records.topology.nodes[node].class = NodeClass::Service;
        }
        run.setup().proxies =
            ["vote-1", "vote-2"].map(|name| (name.to_owned(), "PgBouncer".to_owned())).into();
        run.cause(Symptom::Outage)
    };
    assert_eq!(
        cause(&[2]),
        "The proxy vote-1 (PgBouncer) was down from 10.0 s on, and clients could not write until 61.0 s."
    );
    assert!(cause(&[0, 2, 3]).starts_with("The proxies vote-1 (PgBouncer) and vote-2 (PgBouncer) were"));
    assert!(!cause(&[0, 2]).contains("PgBouncer"));
}

#[test]
fn witnesses_are_no_majority_and_a_missing_manager_is_named() {
    let mut run = Run::new(&[0, 2, 3], 62);
    run.setup().witnesses = NAMES[2..5].iter().map(|name| (*name).to_owned()).collect();
    assert_eq!(run.cause(Symptom::Outage), "db-1 was down from 10.0 s on, but db-2 did not take over.");
    run.setup().lacks_manager = true;
    assert!(run.cause(Symptom::Outage).ends_with("no program in the deployment that promotes a replica."));
}

#[test]
fn a_clue_states_only_the_settings_of_its_kind_and_of_its_member() {
    let mut run = Run::new(&[0], 45).with(44, 1, Fact::Role(Role::Primary));
    run.setup().settings = vec![
        Setting::new("", "ttl", "30s", "slow-failover"),
        Setting::new("db-1", "delay", "9", "slow-failover"),
        Setting::new("db-2", "fsync", "off", "not-stored"),
    ];
    let cause = run.cause(Symptom::Outage);
    assert!(cause.ends_with("took over only 34.0 s later. The cluster ran with `ttl 30s`."), "{cause}");
}

#[test]
fn a_member_that_stays_down_is_explained_by_its_restart_policy() {
    let mut run = Run::new(&[], 11).unhealthy("db-2").with_exit(20, 1);
    assert!(!run.cause(Symptom::Redundancy).contains("policy"));
    run.setup().without_restart = vec!["db-2".to_owned()];
    assert!(
        run.cause(Symptom::Redundancy).contains("nothing restarted it, because it lacks the restart policy")
    );
}

#[test]
fn an_exit_is_quoted_by_its_own_error_and_not_by_a_refused_client() {
    let run = Run::new(&[0], 12).unhealthy("db-1").logs([61], 0, "FATAL: the database system is starting up");
    let run = run.logs([61], 0, "FATAL: lock file \"postmaster.pid\" already exists").with_exit(61, 0);
    assert!(
        run.cause(Symptom::Redundancy).ends_with("“FATAL: lock file \"postmaster.pid\" already exists”.")
    );
}
