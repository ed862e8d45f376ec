//! Checks the bank workload, in which each append is also a payment and each read also sees every account. The check
//! looks for one order of the payments that explains every read.

use crate::SystemConfig;
use firedrill_checkers::linear::{Ending, Options, Overall};
use firedrill_checkers::measure::Linearizability;
use firedrill_checkers::record::{self, Outcome, Purpose, Records};
use firedrill_checkers::transactions::bank::{self, Action, Bank, Operation};
use firedrill_checkers::transactions::{OPEN, Origin, Report};
use firedrill_contract::Key;
use firedrill_contract::flat::FlatMap;
use firedrill_engine::scenario::Scenario;
use firedrill_protocols::memgraph::client;

/// Checks the accounts of a run. Returns `None` if the run has no accounts or the check passes.
pub(crate) fn judge(scenario: &Scenario, records: &Records) -> Option<Linearizability> {
    let SystemConfig::Memgraph(config) = SystemConfig::of(scenario) else { return None };
    let options = Options { budget_steps: scenario.linearizability_budget, threads: 1 };
    let payments = config.payments()?;
    let check = |database| {
        let report = bank::check(&history(payments, database, records), &options);
        judge_database(&report)
    };
    let found: Vec<Linearizability> = (0..payments.databases).filter_map(check).collect();
    let is_violated = |found: &&Linearizability| matches!(found, Linearizability::Violated { .. });
    found.iter().find(is_violated).or(found.first()).cloned()
}

fn judge_database(report: &Report) -> Option<Linearizability> {
    match report.verdict {
        Overall::Holds => None,
        Overall::Violated => Some(Linearizability::Violated {
            key: "accounts".to_owned(),
            why: report.anomalies.first().map_or(String::new(), |a| format!("{}: {}", a.name, a.summary)),
            levels: None,
        }),
        Overall::Unknown => {
            let why = format!("accounts: budget spent after {} steps", report.statistics.search_steps);
            Some(Linearizability::Unknown { why })
        }
    }
}

/// Builds the history of one database's accounts, which consists of transfers and of reads of all accounts.
fn history(payments: client::Payments, database: u64, records: &Records) -> Bank {
    let audits: FlatMap<u32, &[(u64, u64)]> =
        records.audits.iter().map(|audit| (audit.operation, audit.accounts.as_slice())).collect();
    // An account without payments so far has its initial balance.
    let start = vec![payments.bank.balance as i64; payments.bank.accounts as usize];
    let mut operations = vec![Operation {
        process: -1,
        invoked: 0,
        completed: 0,
        ending: Ending::Ok,
        action: Action::Read(start.clone()),
        origin: Origin::default(),
    }];
    let mut events = Vec::new();
    for (index, asked) in (0..).zip(&records.history.operations) {
        let action = match asked.action {
            // Probes make payments too. Final reads are skipped, because they read one node whatever its role.
            _ if matches!(asked.purpose, Purpose::FinalRead { .. }) => continue,
            _ if payments.database(Key(asked.key.0)) != database => continue,
            record::Action::Append(value) => {
                let (from, to, amount) = payments.transfer(value);
                Action::Transfer { from: from as u32, to: to as u32, amount: amount as i64 }
            }
            record::Action::Read if asked.outcome.is_ok() => {
                let mut seen = start.clone();
                for (account, balance) in audits.get(&index).copied().unwrap_or(&[]) {
                    seen[*account as usize] = *balance as i64;
                }
                Action::Read(seen)
            }
            _ => continue,
        };
        let ending = match asked.outcome {
            Outcome::Ok(_) => Ending::Ok,
            Outcome::Fail(_) => Ending::Failed,
            Outcome::Info(_) => Ending::Unknown,
        };
        events.push((asked.invoked, false, operations.len()));
        if let Some(completed) = asked.completed
            && ending == Ending::Ok
        {
            events.push((completed, true, operations.len()));
        }
        let ms = |at: record::Instant| at.at.as_ms();
        let origin = Origin {
            invoked_ms: Some(ms(asked.invoked)),
            completed_ms: asked.completed.map(ms),
            ..Origin::default()
        };
        let process = i64::from(asked.process);
        operations.push(Operation { process, invoked: 0, completed: OPEN, ending, action, origin });
    }
    events.sort_unstable();
    for (position, (_, is_end, index)) in (1..).zip(events) {
        let place = if is_end { &mut operations[index].completed } else { &mut operations[index].invoked };
        *place = position;
    }
    Bank { accounts: (0..payments.bank.accounts).map(|n| format!("account-{n}")).collect(), operations }
}
