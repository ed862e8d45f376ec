//! Drives a client on real sockets, which it opens to this machine only.

#![expect(clippy::disallowed_methods, reason = "real servers run in real time")]

use crate::{Address, Client, ConnectionId, Effect, Event, Failure, Reply, Request, SessionSettings};
use std::collections::BTreeMap;
use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::time::{Duration, Instant};

/// The client's clock runs this much slower than real time, so that a login does not time out on a busy machine.
const SLOWNESS: u32 = 30;

pub(super) struct Loopback {
    client: Client,
    streams: BTreeMap<ConnectionId, TcpStream>,
    start: Instant,
    slowness: u32,
}

impl Loopback {
    pub(super) fn new(settings: SessionSettings) -> Loopback {
        Loopback { slowness: SLOWNESS, ..Loopback::in_real_time(settings, 1) }
    }

    /// A client that waits for a lock to expire needs the server's clock. The tokens of its locks follow from the seed.
    pub(super) fn in_real_time(settings: SessionSettings, seed: u64) -> Loopback {
        Loopback {
            client: Client::new(settings, seed),
            streams: BTreeMap::new(),
            start: Instant::now(),
            slowness: 1,
        }
    }

    pub(super) fn may_have_written(&self) -> bool {
        self.client.may_have_written()
    }

    pub(super) fn ask(&mut self, request: Request) -> Result<Reply, Failure> {
        self.ask_within(request, Duration::from_secs(2))
    }

    pub(super) fn ask_within(&mut self, request: Request, timeout: Duration) -> Result<Reply, Failure> {
        self.client.begin(request, self.start.elapsed() / self.slowness + timeout);
        loop {
            self.receive();
            let answer = self.client.poll_exactly(self.start.elapsed() / self.slowness);
            self.client.take_effects().into_iter().for_each(|effect| self.execute(effect));
            match answer {
                Some(answer) => return answer,
                None => std::thread::sleep(Duration::from_millis(1)),
            }
        }
    }

    /// MongoDB tells its clients apart by their seeds.
    pub(super) fn with_seed(settings: SessionSettings, seed: u64) -> Loopback {
        Loopback { client: Client::new(settings.clone(), seed), ..Loopback::new(settings) }
    }

    fn receive(&mut self) {
        for (id, stream) in &mut self.streams {
            let mut bytes = Vec::new();
            stream.set_nonblocking(true).unwrap();
            let end = stream
                .read_to_end(&mut bytes)
                .map_or_else(|error| error.kind(), |_| ErrorKind::UnexpectedEof);
            self.client.deliver(*id, Event::Received(&bytes));
            if end != ErrorKind::WouldBlock {
                self.client.deliver(*id, Event::Ended(end));
            }
        }
    }

    fn execute(&mut self, effect: Effect) {
        match effect {
            Effect::Connect(id, Address { host, port }) => {
                assert_eq!(host, "127.0.0.1");
                let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port));
                self.client.deliver(
                    id,
                    stream.as_ref().map_or_else(|error| Event::Ended(error.kind()), |_| Event::Connected),
                );
                self.streams.extend(stream.map(|stream| (id, stream)));
            }
            // An error shows again when the stream is read.
            Effect::Send(id, bytes) => {
                let stream = self.streams.get_mut(&id).unwrap();
                let _ = stream.set_nonblocking(false).and_then(|()| stream.write_all(&bytes));
            }
            Effect::Close(id) => _ = self.streams.remove(&id),
            Effect::Inquire(..) | Effect::SuggestScout => {}
        }
    }
}
