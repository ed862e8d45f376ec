//! Runs the timers of a connection. A socket has one event in the queue, for the earliest of them, and a timer that is
//! cancelled usually leaves no event behind.

use super::segments::Content;
use super::sender::Expiry;
use super::{Event, Net, SocketId};
use std::io::ErrorKind;

/// What happens to a connection before its program has it, or after its program has closed it.
#[derive(Clone, Copy)]
pub(super) enum Alarm {
    RepeatSyn {
        attempt: u8,
    },
    /// A listener with `TCP_DEFER_ACCEPT` has waited long enough for the first bytes.
    Admit {
        listener: SocketId,
    },
    Forget,
}

impl Net {
    /// Leaves the event of a timer in the queue when that timer is cancelled or postponed, which most packets do. The event then only
    /// sets the next one. Connections behave alike and cost less, but [`Net::next_event`] may name a time at which nothing happens.
    pub(crate) fn keep_early_timers(&mut self) {
        self.keeps_early_timers = true;
    }

    pub(super) fn set_timer(&mut self, id: SocketId) {
        let Some(stream) = self.stream(id) else { return };
        // This runs for each packet, and an iterator over the options takes several times as long.
        let earlier =
            |one: Option<u64>, other: Option<u64>| one.zip(other).map(|(a, b)| a.min(b)).or(one).or(other);
        let of_packets = earlier(stream.sender.deadline(), stream.receiver.acknowledge_at);
        let at = earlier(of_packets, earlier(stream.alarm.map(|(at, _)| at), stream.keepalive_at));
        let old = stream.timer;
        let is_early = old.is_some_and(|(old, _)| at.is_none_or(|at| old < at));
        if old.map(|(at, _)| at) != at && !(is_early && self.keeps_early_timers) {
            self.events.cancel_timer(old);
            let key = at.map(|at| self.schedule(at, Event::Timer(id)));
            self.stream_mut(id).expect("it has timers").timer = key;
        }
    }

    pub(super) fn set_alarm(&mut self, id: SocketId, at: u64, alarm: Alarm) {
        if let Some(stream) = self.stream_mut(id) {
            stream.alarm = Some((at, alarm));
            self.set_timer(id);
        }
    }

    pub(super) fn run_timers(&mut self, id: SocketId) {
        let now = self.now;
        let user_timeout = self.user_timeout(id);
        let is_due = |at: Option<u64>| at.is_some_and(|at| at <= now);
        let Some(stream) = self.stream_mut(id) else { return };
        let key = stream.timer.take();
        let alarm = stream.alarm.filter(|(at, _)| *at <= now);
        // The program has not answered in time, so the next acknowledgements do not wait for it.
        stream.receiver.is_interactive &= !is_due(stream.receiver.acknowledge_at);
        let expiry = match is_due(stream.sender.deadline()) {
            true => stream.sender.expire(now, user_timeout, stream.closed),
            false => Expiry::Nothing,
        };
        let keeps_alive = stream.keepalive_at.take_if(|at| *at <= now).is_some();
        // A timer that a suspension has held up may have been replaced meanwhile.
        self.events.cancel_timer(key);
        match expiry {
            Expiry::Nothing => {}
            Expiry::Send(piece) => self.send_piece(id, piece),
            Expiry::Probe => self.send_segment(id, Content::Probe),
            Expiry::GiveUp => return self.fail(id, ErrorKind::TimedOut),
        }
        match alarm {
            None => {}
            Some((_, Alarm::RepeatSyn { attempt })) => self.send_syn(id, attempt),
            Some((_, Alarm::Admit { .. })) => self.admit(id),
            Some((_, Alarm::Forget)) => return self.release(id),
        }
        if keeps_alive {
            self.keep_alive(id);
        }
        self.transmit(id);
    }

    /// `TCP_USER_TIMEOUT`.
    pub(super) fn user_timeout(&self, id: SocketId) -> Option<u64> {
        self.options(id).user_timeout.map(|timeout| timeout.as_micros() as u64)
    }

    pub(super) fn arm_keepalive(&mut self, id: SocketId) {
        let now = self.now;
        let keepalive = self.options(id).keepalive;
        let Some(stream) = self.stream_mut(id).filter(|stream| stream.is_open()) else { return };
        stream.keepalive_at =
            keepalive.enabled.then(|| now.max(stream.heard + keepalive.idle.as_micros() as u64));
        self.set_timer(id);
    }

    /// Probes an idle connection (`tcp_keepalive_timer` in Linux).
    fn keep_alive(&mut self, id: SocketId) {
        let now = self.now;
        let keepalive = self.options(id).keepalive;
        let user_timeout = self.user_timeout(id);
        let Some(stream) = self.stream_mut(id).filter(|stream| stream.is_open()) else { return };
        let idle = keepalive.idle.as_micros() as u64;
        let silence = now - stream.heard;
        let probes = stream.sender.unanswered;
        if stream.is_finished() || stream.closed && stream.sender.is_done() {
            return;
        }
        if stream.sender.deadline().is_some() {
            stream.keepalive_at = Some(now + idle);
        } else if silence < idle {
            stream.keepalive_at = Some(stream.heard + idle);
        } else if user_timeout.map_or(probes >= keepalive.probes, |limit| probes > 0 && silence >= limit) {
            self.reset_peer(id);
            self.fail(id, ErrorKind::TimedOut);
        } else {
            stream.sender.unanswered += 1;
            stream.keepalive_at = Some(now + keepalive.interval.as_micros() as u64);
            self.send_segment(id, Content::Probe);
        }
    }
}
