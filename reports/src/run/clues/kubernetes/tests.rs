use crate::result::cause::{ClueKind, Symptom};
use crate::run::clues::tests::{Run, at};
use firedrill_checkers::record::cluster::{
    Budget, Cluster, Container, Deletion, FailedLookups, LookupFailure, Period, Periods, Pod,
};
use firedrill_checkers::record::data::{Work, WorkKind};
use firedrill_checkers::record::{
    Action, CutClient, Fact, Life, LifeEvent, NodeClass, NodeIndex, NodeInfo, Operation, Outcome, Purpose,
    Returned, Role,
};

/// A period that lasts until this second outlasts the run.
const END: u64 = 100;
const OPERATOR: u16 = 6;
const FIRST_NODE: u16 = 7;
const PROBE_FAILS: &str = "the kubelet stops it, because it fails its livenessProbe (status 500)";

fn periods(all: &[(u64, u64)]) -> Periods {
    let period = |&(from, until): &(u64, u64)| Period {
        from: at(from).at,
        until: (until < END).then(|| at(until).at),
    };
    Periods(all.iter().map(period).collect())
}

/// A pod that is ready whenever it runs.
fn pod(name: &str, node: u8, running: &[(u64, u64)]) -> Pod {
    Pod {
        name: name.to_owned(),
        workload: name.split('-').next().unwrap().to_owned(),
        node: format!("node-{node}"),
        containers: vec![Container {
            member: name.to_owned(),
            running: periods(running),
            ..Container::default()
        }],
        ready: periods(running),
        ..Pod::default()
    }
}

fn deleted(pod: Pod, second: u64, is_eviction: bool) -> Pod {
    Pod { deletion: Some(Deletion { at: at(second).at, is_eviction }), ..pod }
}

impl Run {
    /// Adds the operator `boss-1` and three nodes, of which the first two share a zone. Nothing has failed yet.
    fn in_cluster(served: u64, pods: Vec<Pod>) -> Run {
        let mut run = Run::new(&[], served);
        for (name, zone) in [("boss-1", ""), ("node-1", "east"), ("node-2", "east"), ("node-3", "west")] {
            let model = run.records.topology.nodes[0].clone();
            let info =
                NodeInfo { name: name.to_owned(), class: NodeClass::Service, zone: zone.to_owned(), ..model };
            run.records.topology.nodes.push(info);
        }
        run.cluster().pods = pods;
        run.setup().operators = vec!["boss-1".to_owned()];
        run.setup().operator_promotes = true;
        run
    }

    fn cluster(&mut self) -> &mut Cluster {
        self.records
            .programs
            .as_mut()
            .unwrap()
            .witnessed
            .get_or_insert_default()
            .cluster
            .get_or_insert_default()
    }

    fn life(mut self, second: u64, nodes: &[u16], life: Life) -> Run {
        let events = nodes.iter().map(|node| LifeEvent { instant: at(second), node: NodeIndex(*node), life });
        self.records.journal.life.extend(events);
        self.records.journal.life.sort_by_key(|event| event.instant);
        self
    }

    fn without_power(self, nodes: &[u16]) -> Run {
        self.life(10, nodes, Life::HostLost).life(60, nodes, Life::Up)
    }

    fn promotes(self, second: u64) -> Run {
        self.with(second, 1, Fact::Role(Role::Primary))
    }

    /// Lets db-2 end without the writes of these seconds, which db-1 has acknowledged.
    fn loses(mut self, seconds: std::ops::Range<u64>) -> Run {
        let operations = &mut self.records.history.operations;
        let is_lost = |it: &Operation| seconds.contains(&it.invoked.seq);
        operations.iter_mut().filter(|it| is_lost(it)).for_each(|it| it.answered_by = Some(NodeIndex(0)));
        let tail = operations.iter().filter(|it| !is_lost(it)).map(|it| it.invoked.seq).collect();
        operations.push(Operation {
            purpose: Purpose::FinalRead { node: NodeIndex(1) },
            action: Action::Read,
            invoked: at(END),
            completed: Some(at(END)),
            outcome: Outcome::Ok(Returned::List { shared: 0, tail }),
            answered_by: Some(NodeIndex(1)),
            ..operations[0].clone()
        });
        self.measured.rpo.writes = Some(1);
        self.measured.rpo.causes.stale_primary = 1;
        self
    }

    fn fails_to_resolve(mut self, seconds: std::ops::Range<u64>, name: &str, failure: &LookupFailure) -> Run {
        self.cluster().failed_lookups.extend(seconds.map(|second| FailedLookups {
            at: at(second).at,
            count: 2,
            asker: "db-2".to_owned(),
            name: name.to_owned(),
            failure: failure.clone(),
        }));
        self
    }

    fn position_of(&self, kind: ClueKind) -> Option<usize> {
        self.clues().iter().position(|clue| clue.clue_kind() == kind)
    }
}

/// db-1 and the operator's first pod lose power on node-1.
fn operator_lost_with_primary(served: u64, operators: Vec<Pod>) -> Run {
    let data = vec![pod("db-1", 1, &[(0, 10), (60, END)]), pod("db-2", 2, &[(0, END)])];
    Run::in_cluster(served, [data, operators].concat()).without_power(&[0, OPERATOR, FIRST_NODE])
}

#[test]
fn a_failover_that_waited_for_the_only_operator_names_the_shared_node() {
    let operator =
        Pod { holds_lease: periods(&[(0, 75), (75, END)]), ..pod("boss-1", 1, &[(0, 10), (60, END)]) };
    assert_eq!(
        operator_lost_with_primary(78, vec![operator]).promotes(77).cause(Symptom::Outage),
        "No operator was running or reachable from 10.0 s until 60.0 s, and boss-1 then waited for the leader election until 75.0 s. \
         The failover waited for it, so db-2 took over only at 77.0 s. \
         The operator's only pod, boss-1, ran on node-1 beside db-1, and that node lost power at 10.0 s."
    );
}

#[test]
fn a_standby_operator_is_blamed_only_if_its_election_held_the_failover_up() {
    let run = |promoted: u64| {
        let leader = Pod { holds_lease: periods(&[(0, 26)]), ..pod("boss-1", 1, &[(0, 10), (60, END)]) };
        let standby = Pod { holds_lease: periods(&[(26, END)]), ..pod("boss-2", 3, &[(0, END)]) };
        operator_lost_with_primary(promoted + 1, vec![leader, standby]).promotes(promoted)
    };
    let cause = run(28).cause(Symptom::Outage);
    let election = "No operator was active from 10.0 s until 26.0 s, because boss-2 first had to win the leader election.";
    assert!(cause.starts_with(election), "{cause}");
    assert_eq!(run(58).position_of(ClueKind::OperatorAbsent), None);
}

#[test]
fn an_absent_operator_is_no_cause_if_the_servers_fail_over_by_themselves() {
    let run = |served| operator_lost_with_primary(served, vec![pod("boss-1", 1, &[(0, 10), (60, END)])]);
    assert_eq!(run(41).promotes(40).position_of(ClueKind::OperatorAbsent), None);
    let mut stalled = run(62);
    assert_eq!(stalled.position_of(ClueKind::OperatorAbsent), Some(0));
    stalled.setup().operator_promotes = false;
    assert_eq!(stalled.position_of(ClueKind::OperatorAbsent), None);
}

#[test]
fn a_partition_takes_all_pods_of_its_node_unless_it_isolates_only_one() {
    let cause = |cut: &[&str]| {
        let pods = ["db-1", "vote-1", "vote-2"].map(|name| {
            let cut_off = periods(if cut.contains(&name) { &[(10, 60)] } else { &[] });
            Pod { cut_off, ..pod(name, 1, &[(0, END)]) }
        });
        let run = Run::in_cluster(61, pods.into());
        run.life(10, &[0], Life::Isolated).life(60, &[0], Life::Rejoined).cause(Symptom::Outage)
    };
    assert_eq!(
        cause(&["db-1", "vote-1", "vote-2"]),
        "vote-1 and vote-2 shared node-1 when it was isolated at 10.0 s, which left 1 of 3 arbiters, and that is not a majority."
    );
    assert_eq!(cause(&["db-1"]), "db-1 was cut off from 10.0 s on, but db-2 did not take over.");
}

#[test]
fn a_zone_is_named_only_if_the_other_zones_stayed_up() {
    let cause = |nodes: &[u16]| {
        let pods = vec![pod("db-1", 1, &[(0, 10)]), pod("db-2", 2, &[(0, 10)])];
        Run::in_cluster(61, pods).without_power(&[0, 1]).without_power(nodes).cause(Symptom::Outage)
    };
    assert!(cause(&[7, 8]).starts_with("db-1 and db-2 shared east when it lost power at 10.0 s"));
    assert!(!cause(&[7, 8, 9]).contains("east"));
}

#[test]
fn a_lost_proxy_is_named_with_its_node() {
    let mut run =
        Run::in_cluster(61, vec![pod("boss-1", 1, &[(0, 10)])]).without_power(&[OPERATOR, FIRST_NODE]);
    run.setup().proxies = vec![("boss-1".to_owned(), "HAProxy".to_owned())];
    assert!(run.cause(Symptom::Outage).ends_with("It ran on node-1, and that node lost power at 10.0 s."));
}

#[test]
fn lookups_that_time_out_are_a_cause_only_if_the_outage_depends_on_them() {
    let run = |served, seconds| {
        let lost = LookupFailure::LostServer("node-1".to_owned());
        Run::in_cluster(served, Vec::new()).without_power(&[0]).fails_to_resolve(seconds, "db-1.db", &lost)
    };
    let stalled = run(END - 1, 11..21).clues();
    assert_eq!(stalled[0].clue_kind(), ClueKind::NoFailover);
    let sentence = "From 11.0 s to 20.0 s, 20 DNS lookups by db-2 timed out, first for db-1.db, because a pod of CoreDNS on node-1";
    assert!(
        stalled[1].text.starts_with(sentence) && stalled[1].text.contains("`dns_pods: 0`"),
        "{stalled:?}"
    );
    assert_eq!(run(58, 11..55).promotes(57).position_of(ClueKind::FailedLookups), Some(1));
    assert_eq!(
        run(41, 11..55).promotes(40).position_of(ClueKind::FailedLookups),
        None,
        "the writes resumed meanwhile"
    );
    assert_eq!(
        run(END - 1, 5..21).position_of(ClueKind::FailedLookups),
        None,
        "they failed before the fault too"
    );
    let without_majority = run(62, 11..55).without_power(&[2, 3]);
    assert_eq!(without_majority.position_of(ClueKind::FailedLookups), None);
}

#[test]
fn a_fault_of_the_dns_comes_before_its_consequences() {
    let run = Run::in_cluster(58, Vec::new()).without_power(&[0]).promotes(57);
    let cause = run.fails_to_resolve(11..55, "db", &LookupFailure::ServerFailure).cause(Symptom::Outage);
    assert_eq!(
        cause,
        "From 11.0 s to 54.0 s, 88 DNS lookups by db-2 failed, first for db, because the DNS server was down."
    );
}

#[test]
fn a_missing_name_is_a_cause_only_while_its_pod_runs() {
    let clues = |running| {
        let pods = vec![Pod { ready: periods(&[(0, 10)]), ..pod("vote-1", 1, &[(0, running)]) }];
        let run = Run::in_cluster(62, pods).without_power(&[0]);
        format!("{:?}", run.fails_to_resolve(11..55, "vote-1.vote", &LookupFailure::NoSuchName).clues())
    };
    assert!(clues(END).contains("because vote-1 was running but not ready"));
    assert!(!clues(10).contains("DNS"));
}

/// db-2 is replaced at 12 s and ready at once. The primary is deleted at 14 s, and db-2 takes over at 20 s.
fn rollout() -> Run {
    let pods = vec![
        deleted(pod("db-1", 1, &[(0, 14)]), 14, false),
        deleted(pod("db-2", 2, &[(0, 10)]), 10, false),
        pod("db-2", 2, &[(12, END)]),
    ];
    let run = Run::in_cluster(21, pods).life(10, &[1], Life::Exited).life(12, &[1], Life::Up);
    run.life(14, &[0], Life::Exited).with(12, 1, Fact::Role(Role::Replica)).promotes(20)
}

#[test]
fn a_pod_that_was_ready_without_its_data_explains_only_the_loss_of_old_writes() {
    assert_eq!(
        rollout().loses(0..11).cause(Symptom::Loss),
        "db-2 was reported ready at 12.0 s, although it still lacked its data when it became the primary at 20.0 s. \
         Kubernetes therefore went on, and deleted db-1 at 14.0 s. The container has no readiness probe."
    );
    assert_eq!(rollout().position_of(ClueKind::EarlyReadiness), None);
    assert_eq!(rollout().loses(9..10).position_of(ClueKind::EarlyReadiness), None);
    let mut lagging = rollout();
    lagging.records.history.operations[10].completed = Some(at(13));
    assert_eq!(lagging.loses(10..11).position_of(ClueKind::EarlyReadiness), None);
}

#[test]
fn a_copy_that_outlasts_the_next_deletion_explains_the_outage_and_names_the_probe() {
    let cause = |until| {
        let mut run = rollout();
        run.cluster().pods[2].containers[0].readiness_probe = Some("tcpSocket 1".to_owned());
        let copy =
            Work { node: 1, kind: WorkKind::Copy, from: at(12).at, until: at(until).at, ..Work::default() };
        run.records.programs.as_mut().unwrap().data.get_or_insert_default().work.push(copy);
        run.cause(Symptom::Outage)
    };
    assert!(cause(20).contains("it was still copying its data until 20.0 s"), "{}", cause(20));
    assert!(cause(20).ends_with("The readiness probe `tcpSocket 1` does not wait for the data."));
    assert!(!cause(13).contains("ready"));
}

#[test]
fn evictions_are_named_with_their_budget_only_if_they_overlap() {
    let run = |second_eviction: u64| {
        let budget = Some(Budget { name: "db".to_owned(), limit: "maxUnavailable: 2".to_owned() });
        let pods = vec![
            Pod { budget, ..deleted(pod("db-1", 1, &[(0, 10)]), 10, true) },
            deleted(pod("db-2", 2, &[(0, second_eviction)]), second_eviction, true),
            pod("db-1", 1, &[(20, END)]),
        ];
        Run::in_cluster(41, pods).life(10, &[0], Life::Exited).promotes(40).loses(0..11)
    };
    assert_eq!(
        run(15).cause(Symptom::Loss),
        "The drains evicted db-1 at 10.0 s and db-2 at 15.0 s, before any of them had a successor that was ready, \
         so 2 of 2 pods were unavailable at the same time. The disruption budget db allows that with `maxUnavailable: 2`."
    );
    assert_eq!(run(25).position_of(ClueKind::EvictedTogether), None);
}

/// The isolated db-1 fails its probe at 20 s, and acknowledges writes until it ends.
fn fenced(ends: u64) -> Run {
    let mut old = pod("db-1", 1, &[(0, ends)]);
    old.containers[0].stopping = periods(&[(20, ends)]);
    let run = Run::in_cluster(11, vec![old]).life(10, &[0], Life::Isolated).life(ends, &[0], Life::Exited);
    run.logs([20], 0, PROBE_FAILS).promotes(30).loses(11..ends)
}

#[test]
fn a_slow_fence_replaces_the_clue_that_blames_the_probe() {
    assert_eq!(
        fenced(51).cause(Symptom::Loss),
        "A failed probe made the kubelet stop db-1 at 20.0 s, but it kept its sessions open and went on acknowledging writes \
         for 30.0 s while it shut down. Those writes were lost."
    );
    assert_eq!(
        fenced(25).position_of(ClueKind::SlowFence),
        Some(1),
        "most of the loss came before the signal"
    );
    assert_eq!(fenced(21).position_of(ClueKind::SlowFence), None);
    assert_eq!([51, 21].map(|ends| fenced(ends).position_of(ClueKind::FailedProbe)), [None, None]);
    let mut harmless = fenced(51);
    harmless.measured.rpo.writes = Some(0);
    assert_eq!(harmless.position_of(ClueKind::SlowFence), None);
    assert!(harmless.position_of(ClueKind::FailedProbe).is_some());
}

#[test]
fn a_long_shutdown_is_a_cause_only_if_the_failover_waited_for_it() {
    let run = |promoted| {
        let mut old = deleted(pod("db-1", 1, &[(0, 40)]), 10, false);
        old.containers[0].stopping = periods(&[(10, 40)]);
        Run::in_cluster(43, vec![old]).life(40, &[0], Life::Exited).promotes(promoted)
    };
    assert_eq!(
        run(42).cause(Symptom::Outage),
        "The pod of db-1 was deleted at 10.0 s, and needed 30.0 s to shut down. \
         Clients could not write from 10.0 s on, and db-2 took over only at 42.0 s."
    );
    assert_eq!(run(15).position_of(ClueKind::SlowShutdown), None);
}

#[test]
fn the_lookups_of_a_client_that_is_cut_off_are_no_cause() {
    let mut run = Run::in_cluster(62, Vec::new()).without_power(&[0]);
    run = run.fails_to_resolve(11..55, "db", &LookupFailure::CutOff);
    run.cluster().failed_lookups.iter_mut().for_each(|it| it.asker = "client".to_owned());
    assert!(run.position_of(ClueKind::FailedLookups).is_some());
    run.records.cut_clients.push(CutClient { client: NodeIndex(5), from: at(11).at, until: at(60).at });
    assert_eq!(run.position_of(ClueKind::FailedLookups), None);
}

#[test]
fn a_primary_that_acknowledges_nothing_while_it_stops_is_no_slow_fence() {
    let mut run = fenced(21).with(0, 0, Fact::Writable(true)).with(30, 1, Fact::Writable(true));
    run.records.journal.life.retain(|event| event.life != Life::Exited);
    run.cluster().pods[0].containers[0].stopping = periods(&[(20, 50)]);
    run.measured.split_brain.grade = 2;
    assert_eq!(run.position_of(ClueKind::SlowFence), None);
}
