//! Creates the clients' queue or stream, with every data node as a possible member.

use super::accounts::DatabaseAccount;
use super::{Formation, INCOMPLETE_FOR, Obstacle, Server, Watch};
use crate::programs::application::on_test_key;
use firedrill_clients::{Action, Failure, Request, SessionSettings};
use std::time::Duration;

/// The wait for further members must be shorter than [`super::STALLED_AFTER`], or the start would fail first.
const MEMBERS_WITHIN: Duration = Duration::from_secs(210);

#[derive(Default)]
pub(super) enum Queue {
    #[default]
    Unknown,
    /// Some data nodes have been ready for it since this time.
    Due(Duration),
    /// These were the data nodes then.
    Created(Vec<usize>),
}

impl Watch<'_> {
    /// Creates the clients' queue by writing to it, and fails unless each data node sees that write. A queue gets its
    /// members when it is created, so all nodes must have joined the cluster by then.
    pub(super) fn create_queue(&mut self, data: &[Server], formation: &Formation) -> Result<(), Obstacle> {
        self.check_members_have_started(data, &formation.silent)?;
        let protocol = data[0].protocol().expect("a server with a queue has a protocol");
        let servers: Vec<_> = data.iter().map(|server| self.address(server)).collect();
        let client = |account: &DatabaseAccount| SessionSettings {
            servers: servers.clone(),
            ..account.settings(protocol.clone())
        };
        let written = self.write_with_any_login(&data[0], &formation.servers, &client);
        let refusal = |watch: &Self, why: Failure| {
            watch.obstacle(data[0].node, &format!("takes no write: {}", why.reason))
        };
        let account = written.map_err(|why| refusal(self, why))?;
        for server in data {
            self.memory.accounts.insert((server.node, server.port), account.clone());
            if !self.has_trial_write(server, formation) {
                let what = format!(
                    "is not in one cluster with {}. {advice}",
                    self.name(data[0].node),
                    advice = self.subject.wording().how_to_set_up()
                );
                return Err(self.obstacle(server.node, &what));
            }
        }
        let append = Request::Perform(on_test_key(Action::Append("1".to_owned())));
        self.world
            .request_exactly(self.clients.start, client(&account), append)
            .map_err(|why| refusal(self, why))?;
        self.memory.queue = Queue::Created(data.iter().map(|it| it.node).collect());
        Ok(())
    }

    /// Fails while a container may still start a server, for at most [`MEMBERS_WITHIN`]. A data node that appears after
    /// the queue was created is a final obstacle, because a queue with too few members would fail drills that the
    /// deployment survives.
    fn check_members_have_started(&mut self, data: &[Server], silent: &[usize]) -> Result<(), Obstacle> {
        let now = self.world.now();
        let since = match &self.memory.queue {
            Queue::Due(since) => *since,
            Queue::Created(members) if data.iter().any(|it| members.contains(&it.node)) => {
                if data.len() <= members.len() {
                    return Ok(());
                }
                let Some(late) = data.iter().find(|it| !members.contains(&it.node)) else { return Ok(()) };
                let what = format!(
                    "has started its server too late to hold a copy of the clients' queue. Give it {}, so that it is awaited",
                    self.subject.wording().hint("role: data")
                );
                return Err(Obstacle { node: None, is_final: true, ..self.obstacle(late.node, &what) });
            }
            // Another database may have taken the place of the one that started first.
            Queue::Unknown | Queue::Created(_) => now,
        };
        self.memory.queue = Queue::Due(since);
        for node in silent {
            if now < (since.max(self.last_activity(*node)) + INCOMPLETE_FOR).min(since + MEMBERS_WITHIN) {
                return Err(self.obstacle(*node, "may still start a server"));
            }
        }
        Ok(())
    }
}
