//! Defines the interface between a client and its driver.

use crate::failure::Result;
use crate::io::Io;
use crate::router::Router;
use crate::{ConnectionId, Effect, Event, Reply, Request, SessionSettings};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// The work on one request. It owns the router until it ends.
type Task = Pin<Box<dyn Future<Output = (Router, Result<Reply>)>>>;

/// A client with its connections. Times are counted from any moment that the driver chooses.
pub struct Client {
    io: Io,
    router: Option<Router>,
    task: Option<Task>,
}

impl Client {
    /// The nonces of logins follow from `seed`.
    pub fn new(settings: SessionSettings, seed: u64) -> Client {
        let io = Io::new(seed);
        Client { router: Some(Router::new(settings, io.clone())), io, task: None }
    }

    /// Sets the time since 1970 at which the driver's count begins. Certificates are checked against it.
    pub fn with_date(self, date: Duration) -> Client {
        self.io.0.borrow_mut().date = date;
        self
    }

    /// Lets the client announce the questions of its search for the primary, so that the driver can answer them from a scout.
    pub fn with_scouts(self) -> Client {
        self.io.0.borrow_mut().has_scouts = true;
        self
    }

    /// Begins a request. Its operation is never sent after the deadline, but the answer may come later.
    ///
    /// # Panics
    /// The previous request has not been answered.
    pub fn begin(&mut self, request: Request, deadline: Duration) {
        let mut router = self.router.take().expect("a client works on one request at a time");
        let mut state = self.io.0.borrow_mut();
        state.deadline = deadline;
        state.is_in_doubt = false;
        state.request += 1;
        state.is_repeatable = false;
        state.was_in_doubt = false;
        self.task = Some(Box::pin(async move {
            let answer = router.answer(&request).await;
            (router, answer)
        }));
    }

    /// Continues the request, and returns its answer once. Call it after `begin`, after `deliver`, and at [`Client::wake_at`].
    pub fn poll(&mut self, now: Duration) -> Option<Result<Reply>> {
        Some(self.poll_exactly(now)?.map_err(crate::Failure::with_general_cause))
    }

    /// Works like `poll`, but a failure may have one of the hidden causes.
    pub fn poll_exactly(&mut self, now: Duration) -> Option<Result<Reply>> {
        self.io.0.borrow_mut().now = now;
        let polled = self.task.as_mut()?.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        let Poll::Ready((router, answer)) = polled else { return None };
        self.router = Some(router);
        self.task = None;
        Some(answer)
    }

    /// Events of a connection that the client has closed are ignored.
    pub fn deliver(&mut self, connection: ConnectionId, event: Event<'_>) {
        self.io.deliver(connection, event);
    }

    pub fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.io.0.borrow_mut().effects)
    }

    /// When the client stops waiting, unless an event comes first.
    pub fn wake_at(&self) -> Option<Duration> {
        self.task.as_ref().and(self.io.0.borrow().limit)
    }

    /// Whether the last request may have changed data. If it has failed or passed its deadline, `false` is final.
    pub fn may_have_written(&self) -> bool {
        let state = self.io.0.borrow();
        state.is_in_doubt || state.was_in_doubt
    }

    /// Ends the client, and returns the effects that close its connections.
    pub fn close(mut self) -> Vec<Effect> {
        self.router = None;
        self.task = None;
        self.take_effects()
    }
}

#[cfg(test)]
mod tests {
    use crate::{Cause, TlsProblem};

    #[test]
    fn users_of_the_library_see_only_the_documented_causes() {
        let exact = [
            Cause::Timeout,
            Cause::Tls(TlsProblem::NotBuilt),
            Cause::Tls(TlsProblem::Refused),
            Cause::Unsupported,
        ];
        let general = exact.map(|cause| cause.because("").with_general_cause().cause);
        assert_eq!(general, [Cause::Outage, Cause::Mistake, Cause::Denied, Cause::Denied]);
    }
}
