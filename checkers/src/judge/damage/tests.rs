use super::*;
use crate::measure::Whole;
use crate::measure::account::damage::Shortfall;
use crate::record::programs::Programs;
use crate::record::roll_calls::{Growth, RollCalls};
use crate::record::state::{Counts, LivenessKill, NodeData};
use crate::record::witnessed::Witnessed;
use crate::record::{FaultRecord, Instant, KeyInfo, NodeInfo, Observation, RETURNED_ERROR, SENT_AGAIN};

const A: NodeIndex = NodeIndex(0);
const B: NodeIndex = NodeIndex(1);
const C: NodeIndex = NodeIndex(2);
const WORKER: NodeIndex = NodeIndex(3);

struct Run {
    records: Records,
    terms: Terms,
    measured: Measurement,
}

fn instant(seconds: u64) -> Instant {
    Instant { at: SimTime(seconds * 1_000_000), seq: 0 }
}

fn orders(rows: u64) -> Counts {
    [("orders".to_owned(), rows)].into()
}

fn samples(node: NodeIndex, before: &[u64]) -> NodeData {
    let mut data = NodeData::new(node, "shop", &orders(before[0]));
    before[1..].iter().for_each(|rows| data.add_before(&orders(*rows)));
    data
}

fn shortfall(before: u64, after: u64) -> Vec<Shortfall> {
    vec![Shortfall { part: "orders".to_owned(), before, after: Some(after) }]
}

impl Run {
    /// The primary `a` crashes at 10 s, and `b` takes over. The deployment has fully recovered when the run ends at 60 s.
    fn failover() -> Run {
        let mut run =
            Run { records: Records::default(), terms: Terms::default(), measured: Measurement::default() };
        run.measured.whole = Some(Whole { holds: Some(true), ..Whole::default() });
        run.records.end = instant(60).at;
        run.records.roll_calls = Some(RollCalls::default());
        run.records.programs =
            Some(Programs { witnessed: Some(Witnessed::default()), ..Programs::default() });
        for name in ["a", "b", "c"] {
            run.add_node(name, NodeClass::Data);
        }
        run.add_node("worker", NodeClass::Service);
        for (seconds, node, role) in [
            (0, A, Role::Primary),
            (0, B, Role::Replica),
            (0, C, Role::Replica),
            (15, B, Role::Primary),
            (20, A, Role::Replica),
        ] {
            run.observe(seconds, node, 0, Fact::Role(role));
        }
        run.records.journal.faults.push(FaultRecord {
            kind: "crash".to_owned(),
            label: String::new(),
            targets: vec![A],
            began: instant(10),
            healed: Some(instant(20)),
            effects: 1,
            planned: false,
        });
        run
    }

    fn add_node(&mut self, name: &str, class: NodeClass) -> NodeIndex {
        let [name, host, zone, region] = [name, name, "", ""].map(str::to_owned);
        self.records.topology.nodes.push(NodeInfo { name, class, host, zone, region, shard: None });
        NodeIndex(self.records.topology.nodes.len() as u16 - 1)
    }

    fn observe(&mut self, seconds: u64, node: NodeIndex, shard: u16, fact: Fact) {
        let all = &mut self.records.observations;
        let at = all.partition_point(|seen| seen.instant <= instant(seconds));
        all.insert(at, Observation { instant: instant(seconds), node, shard: Shard(shard), fact });
    }

    fn witnessed(&mut self) -> &mut Witnessed {
        self.records.programs.as_mut().unwrap().witnessed.as_mut().unwrap()
    }

    /// Gives `a`, `b` and `c` their rows before the fault and at the end.
    fn with_rows(mut self, rows: [(&[u64], u64); 3]) -> Run {
        for (node, (before, after)) in [A, B, C].into_iter().zip(rows) {
            let mut data = samples(node, before);
            data.add_after(&orders(after));
            self.witnessed().state.data.push(data);
        }
        self
    }

    fn damage(&self) -> Vec<Damage> {
        find(&self.records, &self.terms, &self.measured)
    }
}

#[test]
fn the_new_primary_needs_the_data_of_the_old_one() {
    assert_eq!(Run::failover().with_rows([(&[500], 500); 3]).damage(), []);
    let only_on_primary = Run::failover().with_rows([(&[500], 0), (&[0], 0), (&[0], 0)]);
    assert!(seems_lost(&only_on_primary.records));
    assert_eq!(
        only_on_primary.damage(),
        [Damage::LostData { node: "b".to_owned(), parts: shortfall(500, 0) }]
    );
}

#[test]
fn a_loss_on_all_nodes_is_one_entry() {
    assert_eq!(Run::failover().with_rows([(&[500], 499); 3]).damage().len(), 1);
}

#[test]
fn a_replica_needs_what_all_replicas_had() {
    let mut run = Run::failover().with_rows([(&[9], 2), (&[9], 9), (&[9], 9)]);
    assert_eq!(run.damage(), [Damage::IncompleteCopy { node: "a".to_owned(), parts: shortfall(9, 2) }]);
    run.measured.whole = Some(Whole { holds: Some(false), ..Whole::default() });
    assert_eq!(run.damage(), []);
    assert_eq!(Run::failover().with_rows([(&[9], 9), (&[9], 9), (&[0], 0)]).damage(), []);
}

#[test]
fn a_login_that_sees_less_shows_no_loss() {
    let mut run = Run::failover().with_rows([(&[9], 9), (&[0], 0), (&[0], 0)]);
    run.witnessed().state.data[0].user = "root".to_owned();
    assert_eq!(run.damage(), []);
}

#[test]
fn entries_that_also_go_without_a_fault_are_not_lost() {
    let is_lost = |without_faults: &[u64], left| {
        let mut run = Run::failover().with_rows([(&[500], left); 3]);
        let twins = [A, B, C].map(|node| samples(node, without_faults));
        run.witnessed().state.data_without_faults = Some(twins.into());
        !run.damage().is_empty()
    };
    assert!(!is_lost(&[500, 300, 100], 0));
    assert!(!is_lost(&[500, 498, 501], 496));
    assert!(is_lost(&[500, 498, 501], 3));
    assert!(is_lost(&[500, 500, 600], 499));
}

#[test]
fn the_limit_on_lost_writes_judges_the_newest_entries_and_a_total_loss() {
    let mut run = Run::failover().with_rows([(&[500, 520], 510); 3]);
    assert_eq!(run.damage().len(), 1);
    run.measured.rpo.writes = Some(4);
    assert_eq!(run.damage(), []);

    let mut run = Run::failover().with_rows([(&[500], 0); 3]);
    run.measured.rpo.writes = Some(40);
    run.measured.rpo.everything = true;
    assert_eq!(run.damage().len(), 1);
    run.terms.expectations.push("rpo.longest <= 1s".parse().unwrap());
    assert_eq!(run.damage(), []);
}

#[test]
fn a_shard_may_give_away_only_a_spare_replica() {
    let after_migration = |nodes_of_other_shard: usize| {
        let mut run = Run::failover();
        run.records.history.keys = [0, 1].map(|it| KeyInfo { shard: Shard(it), ..KeyInfo::default() }).into();
        for _ in 0..nodes_of_other_shard {
            let node = run.add_node("other", NodeClass::Data);
            run.observe(0, node, 1, Fact::Role(Role::Replica));
        }
        run.observe(30, C, 1, Fact::Role(Role::Replica));
        run.damage()
    };
    assert_eq!(after_migration(2), []);
    assert_eq!(after_migration(3), [Damage::FewerReplicas { shard: 0, before: 2, after: 1 }]);
}

#[test]
fn a_grown_list_is_damage_unless_its_profile_calls_it_harmless() {
    let mut run = Run::failover();
    run.witnessed().grown = vec![Growth::default(), Growth { is_harmless: true, ..Growth::default() }];
    assert_eq!(run.damage(), [Damage::GrownList(Growth::default())]);
}

#[test]
fn a_liveness_probe_may_kill_the_target_of_a_fault_and_cure_a_service() {
    let is_damage = |fault: &str, containers: &[&str]| {
        let mut run = Run::failover();
        fault.clone_into(&mut run.records.journal.faults[0].kind);
        let kill = |name: &&str| LivenessKill {
            container: (*name).to_owned(),
            at: instant(30).at,
            result: String::new(),
        };
        run.witnessed().state.liveness_kills = containers.iter().map(kill).collect();
        !run.damage().is_empty()
    };
    assert!(!is_damage("pause", &["a", "a", "worker"]));
    assert!(is_damage("command", &["a"]));
    assert!(is_damage("pause", &["c"]));
    assert!(is_damage("pause", &["worker", "worker"]));
}

#[test]
fn a_duplicate_counts_unless_a_queue_a_modelled_library_or_the_scenario_allows_it() {
    let damage = |change: fn(&mut Run)| {
        let mut run = Run::failover();
        run.measured.rpo.duplicates = 2;
        run.measured.rpo.probe_duplicates = 1;
        change(&mut run);
        run.damage()
    };
    assert_eq!(damage(|_| {}), [Damage::Duplicates { writes: 3 }]);
    assert_eq!(damage(|run| run.records.is_queue = true), []);
    assert_eq!(damage(|run| run.records.programs = None), []);
    assert_eq!(damage(|run| run.terms.expectations.push("duplicates <= 5".parse().unwrap())), []);
    let resend = |run: &mut Run| {
        run.observe(12, WORKER, 0, Fact::Gauge { name: SENT_AGAIN.to_owned(), value: 7.0 });
        run.measured.rpo.sent_again = 2;
    };
    assert_eq!(damage(resend), []);
}

#[test]
fn an_error_of_a_server_is_quoted_once_unless_its_disk_has_failed() {
    let mut run = Run::failover();
    run.records.roll_calls = None;
    for seconds in [11, 25] {
        run.observe(seconds, A, 0, Fact::Gauge { name: RETURNED_ERROR.to_owned(), value: 1.0 });
        run.observe(seconds, A, 0, Fact::Note("no log".to_owned()));
    }
    let error = Damage::ServerError { node: "a".to_owned(), start_ms: 11_000.0, error: "no log".to_owned() };
    assert_eq!(run.damage(), [error]);
    "disk".clone_into(&mut run.records.journal.faults[0].kind);
    assert_eq!(run.damage(), []);
}

#[test]
fn a_request_that_was_given_up_during_the_start_is_damage_unless_it_is_accepted() {
    let mut run = Run::failover();
    let [container, request, error] = ["worker", "BRPOP jobs", "LOADING"].map(str::to_owned);
    let abandoned = AbandonedRequest { container, request, error };
    let behaviour = run.records.programs.as_mut().unwrap().behaviour.get_or_insert_default();
    behaviour.abandoned.push(abandoned.clone());
    run.terms.watch = Some(crate::judge::Watch::default());
    assert_eq!(run.damage(), [Damage::AbandonedWork(abandoned)]);
    run.terms.watch.as_mut().unwrap().accepted.insert("worker: BRPOP".to_owned(), "Hourly".to_owned());
    assert_eq!(run.damage(), []);
}

#[test]
fn a_side_service_that_pauses_while_one_arbiter_is_away_is_damage() {
    use crate::record::behaviour::{Behaviour, Pattern, Peer, Series, Signal, Tick};
    let damage = |target_class, silent: std::ops::Range<u32>| {
        let mut run = Run::failover();
        run.add_node("victim", target_class);
        run.records.journal.faults[0].targets = vec![NodeIndex(4)];
        run.records.journal.faults[0].healed = Some(instant(50));
        run.terms.watch = Some(crate::judge::Watch { length: instant(60).at, ..Default::default() });
        let ticks = (0..60).step_by(2).filter(|at| !silent.contains(at));
        let series = Series {
            container: "worker".to_owned(),
            signal: Signal::Sent(Peer::Primary),
            pattern: Pattern::default(),
            ticks: ticks.map(|at| Tick { at, events: 1, bytes: 1 }).collect(),
        };
        let behaviour =
            Behaviour { containers: vec!["worker".to_owned()], series: vec![series], ..Behaviour::default() };
        run.records.programs.as_mut().unwrap().behaviour = Some(behaviour);
        run.damage()
    };
    let stalled =
        Damage::StalledWork { container: "worker".to_owned(), start_ms: 11_000.0, end_ms: 50_000.0 };
    assert_eq!(damage(NodeClass::Arbiter, 11..52), [stalled]);
    assert_eq!(damage(NodeClass::Arbiter, 11..35), [], "it has found another arbiter");
    assert_eq!(damage(NodeClass::Arbiter, 11..60), [], "it may have finished its work");
    assert_eq!(damage(NodeClass::Service, 11..52), []);
    assert_eq!(damage(NodeClass::Arbiter, 0..52), [], "it was idle before the fault");
}

#[test]
fn a_container_that_has_given_up_is_damage_unless_the_steady_state_judges_it() {
    use crate::record::application::Finding;
    let mut run = Run::failover();
    let application = run.records.programs.as_mut().unwrap().application.get_or_insert_default();
    application.given_up.push(Finding { member: "worker".to_owned(), ..Finding::default() });
    assert_eq!(run.damage(), [Damage::StoppedWork { container: "worker".to_owned(), events: Vec::new() }]);
    run.terms.watch = Some(crate::judge::Watch { length: instant(60).at, ..Default::default() });
    assert_eq!(run.damage(), []);
}

#[test]
fn a_hung_test_command_is_damage() {
    let mut run = Run::failover();
    let properties = run.measured.programs.get_or_insert_default().properties.get_or_insert_default();
    properties.command("main/finally_check").failed = 1;
    properties.command("main/parallel_driver").hung = 1;
    assert_eq!(run.damage(), [Damage::HungCommand { command: "main/parallel_driver".to_owned() }]);
}
