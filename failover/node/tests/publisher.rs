//! This small server is used to test the driver. It answers requests in order and pushes published messages to
//! subscribers.

use firedrill_contract::*;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub struct Publisher;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Message {
    Get,
    Subscribe,
    Publish(String),
    /// The answer to `Get`.
    Nothing,
    /// How many subscribers there are.
    Subscribers(usize),
    Push(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    Client,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {}

impl System for Publisher {
    const NAME: &'static str = "publisher";
    type Message = Message;
    type Kind = Kind;
    type Timer = Timer;
    type Record = ();

    fn wire_size(message: &Message) -> usize {
        16 + match message {
            Message::Publish(text) | Message::Push(text) => text.len(),
            _ => 0,
        }
    }
}

#[derive(Default)]
pub struct Server {
    subscribers: BTreeSet<SessionId>,
}

impl Node<Publisher> for Server {
    fn start(&mut self, _cx: &mut Cx<'_, Publisher>, _disk: &DiskImage<Publisher>) {}

    fn on_open(&mut self, _cx: &mut Cx<'_, Publisher>, _session: SessionId, _opened: Opened<Kind>) {}

    fn on_message(&mut self, cx: &mut Cx<'_, Publisher>, session: SessionId, message: Message) {
        let answer = match message {
            Message::Get => Message::Nothing,
            Message::Subscribe => {
                self.subscribers.insert(session);
                Message::Subscribers(self.subscribers.len())
            }
            Message::Publish(text) => {
                for &subscriber in &self.subscribers {
                    cx.send(subscriber, Message::Push(text.clone()));
                }
                Message::Subscribers(self.subscribers.len())
            }
            Message::Nothing | Message::Subscribers(_) | Message::Push(_) => return cx.close(session),
        };
        cx.send(session, answer);
    }

    fn on_close(&mut self, _cx: &mut Cx<'_, Publisher>, session: SessionId, _why: Closed) {
        self.subscribers.remove(&session);
    }

    fn on_timer(&mut self, _cx: &mut Cx<'_, Publisher>, timer: Timer) {
        match timer {}
    }
}
