//! The resharder moves slots from one primary to another under load, as `redis-cli --cluster reshard` does.
//!
//! It sets each slot to importing at the target and to migrating at the source, and moves the keys in batches until
//! none is left. It then announces the new owner to the target, the source and all other primaries, in that order. It
//! sends one command at a time. Like the real tool, it stops at an error or a lost connection and leaves the slot open.
//!
//! Since Valkey 9, the source can run the whole migration. The resharder then only starts it and polls its progress.

use crate::cluster::bus::NodeId;
use crate::cluster::node::Ctx;
use crate::cluster::{Cluster, Kind, Message, Timer};
use crate::contract::{Closed, DiskImage, Duration, Node, Opened, SessionId, SocketAddrV4, Unfinished};
use crate::flat::FlatMap;
use crate::redis::auth::login::Login;
use crate::redis::wire::message::{Command, Message as Redis, Reply};
use crate::redis::wire::request::admin::{ClusterCommand, SlotState};
use crate::redis::wire::request::slot_migration::SlotMigration;
use crate::redis::wire::values::{Datum, Key};
use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResharderSettings {
    /// The first and the last slot to move.
    pub slots: (u16, u16),
    /// The node that gives them.
    pub from: (NodeId, SocketAddrV4),
    /// The node that takes them.
    pub to: (NodeId, SocketAddrV4),
    /// The other primaries, which are told who owns a slot.
    pub others: Vec<SocketAddrV4>,
    pub begins_after: Duration,
    /// Keys of one MIGRATE.
    pub batch: u32,
    /// Time of one MIGRATE.
    pub timeout: Duration,
    /// By CLUSTER MIGRATESLOTS.
    pub atomic: bool,
    /// What it says to each node first.
    pub login: Login,
}

/// From one question for the state of a migration to the next.
const WATCH: Duration = Duration::from_millis(500);

/// The question that is open.
#[derive(Clone, Debug, PartialEq, Eq)]
enum PendingCommand {
    /// The target is told that it imports the slot.
    Importing,
    /// The source is told that it migrates the slot.
    Migrating,
    /// Which keys are left.
    Keys,
    /// Some keys are moved.
    Move(Vec<Key>),
    /// The owner is told: to the target, the source, and the others in turn.
    Own(usize),
    /// The source is told to move all slots at once.
    All,
    /// Whether it has.
    Watch,
}

#[derive(Clone, Debug)]
pub struct Resharder {
    settings: Arc<ResharderSettings>,
    slot: u16,
    step: PendingCommand,
    /// Connections by address, and whether they are open.
    sessions: FlatMap<SocketAddrV4, (SessionId, bool)>,
    /// What waits for its connection.
    unsent: Option<Command>,
    /// Connections whose next answer is that to the password.
    logging_in: Vec<SessionId>,
    keys_moved: usize,
    done: bool,
    /// Why it gave up, if it did.
    failure: Option<String>,
}

impl Resharder {
    /// A resharder with this task.
    pub fn new(settings: Arc<ResharderSettings>) -> Resharder {
        Resharder {
            slot: settings.slots.0,
            step: if settings.atomic { PendingCommand::All } else { PendingCommand::Importing },
            settings,
            sessions: FlatMap::new(),
            unsent: None,
            logging_in: Vec::new(),
            keys_moved: 0,
            done: false,
            failure: None,
        }
    }

    /// The node that the present step asks, and its command.
    fn question(&self) -> (SocketAddrV4, Command) {
        let settings = &self.settings;
        let (source, target) = (settings.from.1, settings.to.1);
        let set = |state| Command::Cluster(ClusterCommand::SetSlot { slot: self.slot, state });
        let migration = |said| Command::Cluster(ClusterCommand::Migration(Box::new(said)));
        match &self.step {
            PendingCommand::All => {
                let moves = vec![(vec![settings.slots], settings.to.0.run_id())];
                (source, migration(SlotMigration::Start(moves)))
            }
            PendingCommand::Watch => (source, migration(SlotMigration::List)),
            PendingCommand::Importing => (target, set(SlotState::Importing(settings.from.0.run_id()))),
            PendingCommand::Migrating => (source, set(SlotState::Migrating(settings.to.0.run_id()))),
            PendingCommand::Keys => {
                let ask = ClusterCommand::GetKeysInSlot { slot: self.slot, count: settings.batch };
                (source, Command::Cluster(ask))
            }
            PendingCommand::Move(keys) => {
                (source, Command::Migrate { to: target, keys: keys.clone(), timeout: settings.timeout })
            }
            PendingCommand::Own(told) => {
                let told = [target, source].into_iter().chain(settings.others.iter().copied()).nth(*told);
                (told.unwrap_or(target), set(SlotState::Node(settings.to.0.run_id())))
            }
        }
    }

    fn ask(&mut self, cx: &mut Ctx<'_>) {
        let (whom, command) = self.question();
        match self.sessions.get(&whom) {
            Some(&(session, true)) => cx.send(session, Message::Redis(command.into())),
            Some(_) => self.unsent = Some(command),
            None => {
                self.sessions.insert(whom, (cx.open(whom, Kind::Client), false));
                self.unsent = Some(command);
            }
        }
    }

    fn on_answer(&mut self, cx: &mut Ctx<'_>, reply: &Reply) {
        if let Reply::Error(error) = reply {
            return self.give_up(cx, &format!("{error}"));
        }
        self.step = match (&self.step, reply) {
            (PendingCommand::All, _) => {
                self.step = PendingCommand::Watch;
                return cx.set_timer(Timer::Reshard, WATCH);
            }
            (PendingCommand::Watch, _) => return self.watch(cx, state_of_newest(reply)),
            (PendingCommand::Importing, _) => PendingCommand::Migrating,
            (PendingCommand::Migrating | PendingCommand::Move(_), _) => PendingCommand::Keys,
            (PendingCommand::Keys, Reply::List(keys)) if !keys.is_empty() => {
                self.keys_moved += keys.len();
                PendingCommand::Move(keys.iter().map(key_of).collect())
            }
            (PendingCommand::Keys, _) => PendingCommand::Own(0),
            (PendingCommand::Own(told), _) if *told < self.settings.others.len() + 1 => {
                PendingCommand::Own(told + 1)
            }
            (PendingCommand::Own(_), _) if self.slot < self.settings.slots.1 => {
                self.slot += 1;
                let (first, last) = self.settings.slots;
                if (self.slot - first).is_multiple_of(((last - first) / 4).max(1)) {
                    cx.note(|| format!("has moved slots {first} to {}", self.slot - 1));
                }
                PendingCommand::Importing
            }
            (PendingCommand::Own(_), _) => {
                cx.note(|| format!("moved {} keys", self.keys_moved));
                self.done = true;
                return;
            }
        };
        self.ask(cx);
    }

    fn watch(&mut self, cx: &mut Ctx<'_>, state: Option<&str>) {
        match state {
            Some("success") => {
                cx.note(|| "moved the slots".into());
                self.done = true;
            }
            None | Some("failed" | "cancelled") => self.give_up(cx, "the migration failed"),
            Some(_) => cx.set_timer(Timer::Reshard, WATCH),
        }
    }

    fn give_up(&mut self, cx: &mut Ctx<'_>, why: &str) {
        if !self.done {
            self.done = true;
            cx.note(|| format!("gives up at slot {}: {why}", self.slot));
            self.failure = Some(why.into());
        }
    }
}

/// The state of the first migration in the answer to GETSLOTMIGRATIONS: a list of maps, or of names and values in turn.
fn state_of_newest(reply: &Reply) -> Option<&str> {
    let Reply::Array(migrations) = reply else { return None };
    let value = match migrations.first()? {
        Reply::Map(pairs) => &pairs.iter().find(|(name, _)| is_state(name))?.1,
        Reply::Array(words) => words.iter().skip_while(|word| !is_state(word)).nth(1)?,
        _ => return None,
    };
    if let Reply::Text(state) = value { Some(state) } else { None }
}

fn is_state(name: &Reply) -> bool {
    matches!(name, Reply::Text(name) if **name == *"state")
}

fn key_of(datum: &Datum) -> Key {
    Key::from_bytes(&datum.to_bytes())
}

impl Node<Cluster> for Resharder {
    fn start(&mut self, cx: &mut Ctx<'_>, _disk: &DiskImage<Cluster>) {
        cx.set_timer(Timer::Reshard, self.settings.begins_after);
    }

    fn on_timer(&mut self, cx: &mut Ctx<'_>, _timer: Timer) {
        self.ask(cx);
    }

    fn on_open(&mut self, cx: &mut Ctx<'_>, session: SessionId, _opened: Opened<Kind>) {
        for (open, state) in self.sessions.values_mut() {
            *state |= *open == session;
        }
        let login = self.settings.login.command();
        self.logging_in.extend(login.iter().map(|_| session));
        for command in login.into_iter().chain(self.unsent.take()) {
            cx.send(session, Message::Redis(command.into()));
        }
    }

    fn on_message(&mut self, cx: &mut Ctx<'_>, session: SessionId, message: Message) {
        if let Some(at) = self.logging_in.iter().position(|waiting| *waiting == session) {
            // Refused: the next answer says so, too.
            self.logging_in.remove(at);
        } else if let Message::Redis(Redis::Reply(reply)) = message
            && !self.done
        {
            self.on_answer(cx, &reply);
        }
    }

    fn on_close(&mut self, cx: &mut Ctx<'_>, _session: SessionId, why: Closed) {
        self.give_up(cx, &format!("connection lost ({})", firedrill_contract::terms::in_words(&why)));
    }

    fn unfinished(&self) -> Vec<Unfinished> {
        // Moved at once, they are all left until the last one is.
        let left = self.settings.slots.1 - self.slot + 1;
        match &self.failure {
            Some(why) => vec![Unfinished::GivenUp(format!("{left} slots not moved: {why}"))],
            None if self.done => Vec::new(),
            None => vec![Unfinished::UnderWay(format!("{left} slots left to move"))],
        }
    }
}
