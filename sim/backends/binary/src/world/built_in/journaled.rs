//! Keeps the inputs of a built-in client, whose futures cannot be cloned.

use crate::world::journal::Journal;
use firedrill_clients::{
    Address, Client, ConnectionId, Effect, Event, Failure, Reply, Request, SessionSettings,
};
use std::rc::Rc;
use std::time::Duration;

pub(super) struct JournaledClient {
    client: Client,
    /// The settings, the seed and the date.
    origin: (SessionSettings, u64, Duration),
    journal: Journal<Input>,
}

#[derive(Clone)]
enum Input {
    Begin(Rc<Request>, Duration),
    Poll(Duration),
    Connected(ConnectionId),
    Received(ConnectionId, Rc<[u8]>),
    Ended(ConnectionId, std::io::ErrorKind),
    Directions(ConnectionId, Option<Rc<Address>>),
}

impl JournaledClient {
    pub(super) fn new(settings: SessionSettings, seed: u64, date: Duration) -> JournaledClient {
        JournaledClient {
            client: Client::new(settings.clone(), seed).with_date(date).with_scouts(),
            origin: (settings, seed, date),
            journal: Journal::new(),
        }
    }

    pub(super) fn state(&self) -> &Client {
        &self.client
    }

    pub(super) fn settings(&self) -> &SessionSettings {
        &self.origin.0
    }

    pub(super) fn can_be_cloned(&self) -> bool {
        self.journal.is_complete()
    }

    /// A value in the request has about `bytes` bytes.
    pub(super) fn begin(&mut self, request: Request, deadline: Duration, bytes: usize) {
        self.journal.add(size_of::<Request>() + bytes, || Input::Begin(request.clone().into(), deadline));
        self.client.begin(request, deadline);
    }

    pub(super) fn poll(&mut self, now: Duration) -> (Option<Result<Reply, Failure>>, Vec<Effect>) {
        self.journal.add(0, || Input::Poll(now));
        (self.client.poll_exactly(now), self.client.take_effects())
    }

    pub(super) fn deliver(&mut self, id: ConnectionId, event: Event<'_>) {
        match event {
            Event::Connected => self.journal.add(0, || Input::Connected(id)),
            Event::Received(bytes) => self.journal.add(bytes.len(), || Input::Received(id, bytes.into())),
            Event::Ended(why) => self.journal.add(0, || Input::Ended(id, why)),
            Event::Directions(primary) => {
                self.journal.add(0, || Input::Directions(id, primary.cloned().map(Rc::new)))
            }
        }
        self.client.deliver(id, event);
    }

    pub(super) fn close(self) -> Vec<Effect> {
        self.client.close()
    }
}

impl Clone for JournaledClient {
    fn clone(&self) -> JournaledClient {
        let mut client =
            Client::new(self.origin.0.clone(), self.origin.1).with_date(self.origin.2).with_scouts();
        for input in self.journal.inputs() {
            match input {
                Input::Begin(request, deadline) => client.begin(Request::clone(request), *deadline),
                Input::Poll(now) => _ = (client.poll_exactly(*now), client.take_effects()),
                Input::Connected(id) => client.deliver(*id, Event::Connected),
                Input::Received(id, bytes) => client.deliver(*id, Event::Received(bytes)),
                Input::Ended(id, why) => client.deliver(*id, Event::Ended(*why)),
                Input::Directions(id, primary) => client.deliver(*id, Event::Directions(primary.as_deref())),
            }
        }
        JournaledClient { client, origin: self.origin.clone(), journal: self.journal.clone() }
    }
}
