use super::*;
use crate::trace::TraceHash;
use crate::world::{Action, FaultId, Happening};
use firedrill_checkers::record::Value;
use firedrill_checkers::record::transactions::{Abilities, Statements};
use firedrill_contract::{Inspection, Op, RequestId};
use std::collections::BTreeMap;
use std::time::Duration;

const FIRST_TAG: u64 = 100;
const NODES: [NodeIndex; 2] = [NodeIndex(7), NodeIndex(8)];

/// A server that carries out each transaction at once, and answers a millisecond later.
#[derive(Default)]
struct Server {
    now: SimTime,
    planned: u64,
    due: BTreeMap<(SimTime, u64), Happening>,
    styles: Vec<Style>,
    lists: BTreeMap<u32, Vec<Value>>,
    is_down: bool,
    requests: usize,
    connected: BTreeSet<u16>,
}

impl Server {
    fn plan(&mut self, at: SimTime, happening: Happening) {
        self.planned += 1;
        self.due.insert((at, self.planned), happening);
    }

    fn run(&mut self, steps: &[Step]) -> TransactionAnswer {
        let mut lists = Vec::new();
        for step in steps {
            let list = self.lists.entry(step.key()).or_default();
            match step {
                Step::Read { .. } => lists.push(list.clone()),
                Step::Append { value, .. } => list.push(*value),
            }
        }
        TransactionAnswer::Committed { server: "db:1".to_owned(), lists }
    }
}

impl World for Server {
    fn transact(&mut self, client: TransactionClient, request: TransactionRequest) -> bool {
        let mut takes = 1_000;
        let answer = match request {
            TransactionRequest::Close => return self.connected.remove(&client.number),
            _ if self.is_down => {
                TransactionAnswer::Failed { may_have_written: true, reason: "down".to_owned() }
            }
            TransactionRequest::Prepare(_) => TransactionAnswer::Prepared(Abilities {
                statements: self.styles.iter().map(|style| (*style, Statements::default())).collect(),
                ..Abilities::default()
            }),
            TransactionRequest::Run { steps, stalls, .. } => {
                takes = if stalls { 3_000_000 } else { takes };
                self.run(&steps)
            }
        };
        self.requests += 1;
        self.connected.insert(client.number);
        let happening = Happening::Transacted { client: client.number, answer: Box::new(answer) };
        self.plan(SimTime(self.now.0 + takes), happening);
        true
    }

    fn now(&self) -> SimTime {
        self.now
    }
    fn alarm(&mut self, at: SimTime, tag: u64) {
        self.plan(at, Happening::Alarm(tag));
    }
    fn request(&mut self, _: NodeIndex, _: RequestId, _: Op, _: Duration) {}
    fn act(&mut self, _: FaultId, _: &Action) {}
    fn undo(&mut self, _: FaultId) {}
    fn effects(&self, _: FaultId) -> u64 {
        0
    }
    fn advance(&mut self, _: &mut Vec<Happening>) -> bool {
        false
    }
    fn inspect(&self, _: NodeIndex) -> Vec<Inspection> {
        Vec::new()
    }
    fn messages(&self) -> u64 {
        0
    }
    fn trace(&self) -> Option<TraceHash> {
        None
    }
}

struct Run {
    server: Server,
    transactor: Transactor,
    recorder: Recorder,
}

impl Run {
    fn new(styles: &[Style], stalls: bool) -> Run {
        let settings = Bursts { transactions: 200, stalls, ..Bursts::default() };
        Run {
            server: Server { styles: styles.to_vec(), ..Server::default() },
            transactor: Transactor::new(&settings, &NODES, FIRST_TAG, 1),
            recorder: Recorder::new(Default::default(), 0),
        }
    }

    fn until_quiet(&mut self) {
        let Run { server, transactor, recorder } = self;
        while let Some(((at, _), happening)) = server.due.pop_first() {
            server.now = at;
            match happening {
                Happening::Alarm(tag) => transactor.turn((tag - FIRST_TAG) as usize, recorder, server),
                Happening::Transacted { client, answer } => {
                    transactor.answered(client, *answer, recorder, server)
                }
                other => unreachable!("{other:?}"),
            }
        }
    }

    fn burst(&mut self) {
        self.transactor.begin_burst(&mut self.server);
        self.until_quiet();
    }

    fn keys(&self, is_chosen: impl Fn(&Transaction) -> bool) -> BTreeSet<u32> {
        let chosen = self.transactor.record.all.iter().filter(|it| is_chosen(it));
        chosen.flat_map(|it| it.steps.iter().map(Step::key)).collect()
    }

    fn count(&self, place: Place) -> usize {
        self.transactor.record.all.iter().filter(|it| it.place == place).count()
    }
}

#[test]
fn a_burst_before_any_fault_reads_its_lists_and_keeps_its_connections() {
    let mut run = Run::new(&[Style::Transaction, Style::Read], false);
    run.burst();
    assert_eq!(run.count(Place::Primary), 200);
    assert_eq!(run.keys(|it| it.place == Place::Final), run.keys(|it| it.place == Place::Primary));
    assert_eq!(run.server.connected.len(), 4);
}

#[test]
fn the_lists_of_a_burst_after_a_fault_are_new_and_are_read_only_at_the_end() {
    let mut run = Run::new(&[Style::CompareAndSet, Style::Lock, Style::Read], false);
    run.burst();
    run.transactor.see_fault();
    run.burst();
    assert!(run.server.connected.is_empty());
    let later = run.keys(|it| it.burst == 1);
    assert!(later.is_disjoint(&run.keys(|it| it.burst == 0)));
    assert!(later.is_disjoint(&run.keys(|it| it.place == Place::Final)));

    run.transactor.read_finally(NodeIndex(9), &mut run.recorder, &mut run.server);
    assert!(run.transactor.is_reading_finally());
    run.until_quiet();
    assert_eq!(run.keys(|it| it.client == NodeIndex(9)), later);
    assert!(!run.transactor.is_reading_finally());
}

#[test]
fn clients_that_have_failed_wait_for_a_success_of_the_workload_on_their_machine() {
    let mut run = Run::new(&[Style::Transaction, Style::Read], false);
    run.burst();
    let before = run.server.requests;
    run.server.is_down = true;
    run.transactor.see_fault();
    run.burst();
    assert_eq!(run.server.requests, before + 3);

    run.server.is_down = false;
    run.transactor.see_success(NODES[0], &mut run.server);
    run.until_quiet();
    assert_eq!(run.count(Place::Primary), 400);
    let of_burst = || run.transactor.record.all.iter().filter(|it| it.burst == 1);
    let unknown =
        BTreeSet::from_iter(of_burst().filter(|it| it.ending == Ending::Unknown).map(|it| it.process));
    assert_eq!(unknown, BTreeSet::from([0, 1, 2]));
    assert!(of_burst().skip(3).all(|it| !unknown.contains(&it.process)));
}

#[test]
fn rivals_try_for_the_lock_of_a_stalled_holder() {
    let mut run = Run::new(&[Style::Lock, Style::Read], true);
    run.burst();
    let all = &run.transactor.record.all;
    let [holder] = Vec::from_iter(all.iter().filter(|it| it.stalls))[..] else { panic!("one client stalls") };
    let is_rival = |it: &&Transaction| {
        it.style == Style::Lock && !it.stalls && it.steps[0].key() == holder.steps[0].key()
    };
    assert_eq!(all.iter().filter(is_rival).filter(|it| it.completed < holder.completed).count(), RIVALS);
    assert_eq!(run.count(Place::Primary), 1 + RIVALS + 200);
}

#[test]
fn a_server_that_cannot_be_prepared_gives_the_reason_and_is_not_asked_for_ever() {
    let mut run = Run::new(&[Style::Transaction], false);
    run.server.is_down = true;
    for _ in 0..10 {
        run.burst();
    }
    assert_eq!(run.server.requests, FAILURES_MAX as usize);
    assert_eq!(run.transactor.record.why_untested.as_deref(), Some("down"));
}
