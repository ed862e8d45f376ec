//! Delivers signals to a simulated process, with the names of `tokio::signal`. Only SIGTERM is ever sent.

use super::net::here;
use std::future::poll_fn;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

/// The signals that a process has been sent since its start.
#[derive(Clone, Default)]
pub(super) struct Signals(Arc<Mutex<State>>);

#[derive(Default)]
pub(super) struct State {
    handled: bool,
    sent: u64,
    waiting: Vec<Waker>,
}

impl Signals {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Send SIGTERM; whether the process handles it. Otherwise it ends, as by default.
    pub(super) fn terminate(&self) -> bool {
        let mut state = self.lock();
        state.sent += 1;
        state.waiting.drain(..).for_each(Waker::wake);
        state.handled
    }

    pub(super) fn has_been_terminated(&self) -> bool {
        self.lock().sent > 0
    }

    /// From now on the process handles SIGTERM.
    pub(super) fn handle(&self) -> unix::Signal {
        let mut state = self.lock();
        state.handled = true;
        unix::Signal { signals: Some(self.clone()), seen: state.sent }
    }
}

/// Waits for Ctrl-C, which never arrives in a simulation.
pub async fn ctrl_c() -> io::Result<()> {
    std::future::pending().await
}

/// Signals of Unix.
pub mod unix {
    use super::*;

    /// A kind of signal.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    pub struct SignalKind(i32);

    macro_rules! kinds {
        ($($name:ident $number:literal)*) => {$(
            #[doc = concat!("Number ", $number, " on Linux.")]
            pub const fn $name() -> SignalKind {
                SignalKind($number)
            }
        )*};
    }

    impl SignalKind {
        kinds!(hangup 1 interrupt 2 quit 3 user_defined1 10 user_defined2 12 pipe 13 alarm 14 terminate 15 child 17 window_change 28 io 29);

        /// The signal of this number.
        pub const fn from_raw(signum: i32) -> SignalKind {
            SignalKind(signum)
        }

        /// Its number.
        pub const fn as_raw_value(&self) -> i32 {
            self.0
        }
    }

    /// The signals of one kind.
    pub struct Signal {
        pub(super) signals: Option<Signals>,
        pub(super) seen: u64,
    }

    impl std::fmt::Debug for Signal {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.debug_struct("Signal").finish_non_exhaustive()
        }
    }

    /// Handle signals of a kind from now on.
    pub fn signal(kind: SignalKind) -> io::Result<Signal> {
        let signals = here()?.signals;
        Ok(if kind == SignalKind::terminate() { signals.handle() } else { Signal { signals: None, seen: 0 } })
    }

    impl Signal {
        /// Wait for the next one.
        pub async fn recv(&mut self) -> Option<()> {
            poll_fn(|cx| self.poll_recv(cx)).await
        }

        /// Wait for the next one.
        pub fn poll_recv(&mut self, cx: &mut Context<'_>) -> Poll<Option<()>> {
            let Some(signals) = &self.signals else { return Poll::Pending };
            let mut state = signals.lock();
            if state.sent > self.seen {
                self.seen = state.sent;
                return Poll::Ready(Some(()));
            }
            state.waiting.push(cx.waker().clone());
            Poll::Pending
        }
    }
}
