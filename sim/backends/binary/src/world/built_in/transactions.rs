//! Lets built-in clients carry out the transactions of the bursts.

use super::User;
use crate::world::{BinaryWorld, Task, owner};
use firedrill_checkers::record::transactions::{Abilities, Place, Statements, Step, Style, key_name};
use firedrill_checkers::record::{GARBLED, NodeClass};
use firedrill_clients::transaction::{self as sent, ReadsFrom, Target, Transaction};
use firedrill_clients::{Address, Cause, Failure, Reply, Request, SessionSettings};
use firedrill_contract::Role;
use firedrill_files::secrets::run::mask;
use firedrill_simulator::world::{Happening, TransactionAnswer, TransactionClient, TransactionRequest};

const STYLES: [(Style, sent::Style); 4] = [
    (Style::Transaction, sent::Style::Transaction),
    (Style::CompareAndSet, sent::Style::CompareAndSet),
    (Style::Lock, sent::Style::Lock),
    (Style::Read, sent::Style::Read),
];

#[derive(Clone, Default)]
pub(super) struct Client {
    /// The deadline of its open request.
    deadline: Option<u64>,
    reads_replicas: bool,
    /// It turns to another replica after each failure.
    failures: usize,
}

fn step_for_client(step: &Step) -> sent::Step {
    match *step {
        Step::Read { key, .. } => sent::Step::Read { key: key_name(key) },
        Step::Append { key, value } => sent::Step::Append { key: key_name(key), value: value.to_string() },
    }
}

fn abilities_for_record(mut abilities: sent::Abilities, reads_replicas: bool) -> Abilities {
    let statements = STYLES.into_iter().filter_map(|(style, of_client)| {
        let sent::Statements { begin, read, append, commit } = abilities.statements.remove(&of_client)?;
        Some((style, Statements { begin, read, append, commit }))
    });
    Abilities {
        statements: statements.collect(),
        settings: abilities.settings,
        reads_replicas,
        has_transactions_on_replicas: abilities.has_transactions_on_replicas,
    }
}

fn not_sent(reason: &str) -> TransactionAnswer {
    TransactionAnswer::Failed { may_have_written: false, reason: reason.to_owned() }
}

impl BinaryWorld {
    pub(in crate::world) fn begin_transaction(
        &mut self,
        client: TransactionClient,
        request: TransactionRequest,
    ) {
        let TransactionClient { number, node } = client;
        let node = usize::from(node.0);
        let user = User::Transactions(number);
        let deadline = self.shared.linux.now() + request.timeout().as_nanos() as u64;
        let settings = self.programs.get(&node).and_then(|real| real.built_in.as_ref());
        let (request, settings) = match (request, settings) {
            (TransactionRequest::Close, _) => {
                self.built_in.transactions.remove(&number);
                return self.stop_built_in(user);
            }
            (_, None) => return self.report_answer(number, not_sent("transactions need a built-in client")),
            (TransactionRequest::Prepare(names), Some(settings)) => (Request::Prepare(names), settings),
            (TransactionRequest::Run { style, place, steps, stalls, pause, rolls_back }, Some(settings)) => {
                let Some(target) = self.target_of(number, place, settings) else {
                    return self.report_answer(number, not_sent("no replica runs"));
                };
                let (_, style) =
                    STYLES.into_iter().find(|(own, _)| *own == style).expect("all styles are listed");
                let steps = steps.iter().map(step_for_client).collect();
                (
                    Request::Transact(Box::new(Transaction {
                        style,
                        steps,
                        target,
                        stalls,
                        pause,
                        rolls_back,
                    })),
                    settings,
                )
            }
        };
        let state = self.built_in.transactions.entry(number).or_default();
        state.deadline = Some(deadline);
        state.reads_replicas = settings.login.choices.reads_from != ReadsFrom::Primary;
        if !self.built_in.drivers.contains_key(&user) {
            let mut settings = SessionSettings { keeps_sessions: false, ..settings.clone() };
            // Where every server takes writes, the clients of one machine spread over them.
            let turns = usize::from(number / 2) % settings.servers.len().max(1);
            settings.servers.rotate_left(turns);
            self.start_built_in(user, settings, (node, owner::MODEL | node as u16));
        }
        self.begin_request(user, request, deadline);
        self.plan(deadline, Task::TransactionDeadline(number));
    }

    fn target_of(&self, number: u16, place: Place, settings: &SessionSettings) -> Option<Target> {
        let failures = self.built_in.transactions.get(&number).map_or(0, |client| client.failures);
        let choose = |all: &[Address]| all.get((usize::from(number) + failures) % all.len().max(1)).cloned();
        match (place, &settings.login.choices.reads_from) {
            (Place::Replica, ReadsFrom::Replicas) => choose(&self.replicas()).map(Target::Copy),
            (Place::Replica, ReadsFrom::Endpoints(all)) => choose(all).map(Target::Endpoint),
            _ => Some(Target::Primary),
        }
    }

    /// Returns the running data nodes that are replicas, or whose role is not known.
    fn replicas(&self) -> Vec<Address> {
        let runs =
            |real: &crate::world::programs::RealNode| real.job.is_some() || self.shared.real_time.is_some();
        let replicas = self.programs.iter().filter(|(node, real)| {
            let is_data = self.shared.members[**node].class == NodeClass::Data;
            is_data && runs(real) && real.role.is_none_or(|role| role == Role::Replica)
        });
        let address = |node: &usize| {
            let member = &self.shared.members[*node];
            Some(Address { host: member.name.clone(), port: *member.ports.first()? })
        };
        replicas.filter_map(|(node, _)| address(node)).collect()
    }

    pub(super) fn take_answer_of_transaction(&mut self, number: u16, answer: Result<Reply, Failure>) {
        let may_have_written = !self.is_without_effect(User::Transactions(number));
        let client = self.built_in.transactions.entry(number).or_default();
        client.deadline = None;
        client.failures += usize::from(answer.as_ref().is_err_and(|it| it.cause != Cause::Conflict));
        let answer = match answer {
            Ok(Reply::Prepared(abilities)) => {
                TransactionAnswer::Prepared(abilities_for_record(*abilities, client.reads_replicas))
            }
            Ok(Reply::Committed(server, lists)) => {
                let values =
                    |list: Vec<String>| list.iter().map(|it| it.parse().unwrap_or(GARBLED)).collect();
                let lists = lists.into_iter().map(values).collect();
                TransactionAnswer::Committed { server: server.to_string(), lists }
            }
            Ok(other) => unreachable!("{other:?} is no answer to a transaction"),
            Err(Failure { cause: Cause::Conflict, .. }) if !may_have_written => TransactionAnswer::Conflict,
            Err(Failure { reason, .. }) => {
                TransactionAnswer::Failed { may_have_written, reason: mask(&reason).to_string() }
            }
        };
        self.report_answer(number, answer);
    }

    /// Ends a client whose request is overdue, so that it can never send its commit later.
    pub(in crate::world) fn meet_deadline_of_transaction(&mut self, number: u16) {
        let deadline = self.built_in.transactions.get(&number).and_then(|client| client.deadline);
        if deadline.is_some_and(|deadline| deadline <= self.shared.linux.now()) {
            let user = User::Transactions(number);
            let reason = self.why_late(user).unwrap_or_else(|| "no answer in time".to_owned());
            self.take_answer_of_transaction(number, Err(Failure { cause: Cause::Timeout, reason }));
            self.stop_built_in(user);
        }
    }

    fn report_answer(&mut self, client: u16, answer: TransactionAnswer) {
        self.shared.trace("transacted", client.into(), &format!("{answer:?}"));
        self.shared.happenings.push(Happening::Transacted { client, answer: Box::new(answer) });
    }
}
