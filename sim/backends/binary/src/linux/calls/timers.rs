//! Timers that send a signal, and timers that are read as files.

use super::time::{ClockKind, clock_kind};
use super::{Call, Reply};
use crate::guest::Memory;
use crate::linux::abi::{read_timespec, read_timeval, timespec_of, timeval_of};
use crate::linux::clocks::{Alarm, Interval};
use crate::linux::files::{Kind, TimerFile};
use crate::linux::processes::SignalTimer;
use crate::linux::signals::SIGNALS;
use crate::linux::table::cases;
use crate::linux::{Linux, SECOND};
use linux_raw_sys::general::*;
use rustix::io::Errno;

/// The id of the timer that `alarm` and `setitimer` share. It survives `exec`, unlike those of `timer_create`.
const ALARM: i32 = -1;

/// The period of a timer, and the time of its first expiry, which is zero if it is to be stopped.
type Setting = (u64, u64);

/// Reads an `itimerspec` or an `itimerval`, unless its address is null.
fn read_setting(
    memory: Memory,
    address: u64,
    read: fn(Memory, u64) -> Result<u64, Errno>,
) -> Result<Option<Setting>, Errno> {
    (address != 0).then(|| Ok((read(memory, address)?, read(memory, address.wrapping_add(16))?))).transpose()
}

impl Linux {
    /// Applies a setting, if there is one. Returns the timer's new state, and its period and remaining time before.
    fn reset(
        &mut self,
        node: usize,
        timer: Interval,
        setting: Option<Setting>,
        base: Option<ClockKind>,
        alarm: Alarm,
    ) -> (Interval, Setting) {
        let now = self.monotonic(node);
        let before = (timer.period, timer.next.map_or(0, |(due, _)| due.saturating_sub(now).max(1)));
        let Some((period, first)) = setting else { return (timer, before) };
        self.cancel_timer(node, timer.next);
        let due = match base {
            Some(ClockKind::Wall) => self.monotonic_at(node, first),
            Some(_) => first,
            None => now.saturating_add(first),
        };
        let next = (first != 0).then(|| self.set_timer(node, due, alarm));
        (Interval { next, period, follows_wall: base == Some(ClockKind::Wall) }, before)
    }

    fn reset_signal_timer(
        &mut self,
        call: &Call,
        id: i32,
        setting: Option<Setting>,
        is_absolute: bool,
    ) -> Result<Setting, Errno> {
        let timer = *self.processes[call.process].timers.get(&id).ok_or(Errno::INVAL)?;
        let kind = clock_kind(timer.clock)?;
        let setting = match kind {
            ClockKind::Wall | ClockKind::Monotonic => setting,
            ClockKind::ProcessCpu | ClockKind::ThreadCpu => self.ignore_cpu_timer(setting),
        };
        let (interval, before) = self.reset(
            call.node,
            timer.interval,
            setting,
            is_absolute.then_some(kind),
            Alarm::Signal(call.process, id),
        );
        self.processes[call.process].timers.insert(id, SignalTimer { interval, ..timer });
        Ok(before)
    }

    fn ignore_cpu_timer(&mut self, setting: Option<Setting>) -> Option<Setting> {
        if setting.is_some_and(|(_, first)| first != 0) {
            self.meet(cases::CPU_TIMER);
        }
        None
    }

    fn reset_alarm(&mut self, call: &Call, setting: Option<Setting>) -> Result<Setting, Errno> {
        self.processes[call.process]
            .timers
            .entry(ALARM)
            .or_insert(SignalTimer { signal: SIGALRM, ..SignalTimer::default() });
        self.reset_signal_timer(call, ALARM, setting, false)
    }

    pub(super) fn alarm(&mut self, call: &Call, seconds: u32) -> Reply {
        let (_, left) = self.reset_alarm(call, Some((0, u64::from(seconds) * SECOND)))?;
        Ok(((left + SECOND / 2) / SECOND).max(left.min(1)))
    }

    pub(super) fn itimer(&mut self, call: &Call, which: u32, new: u64, old: u64) -> Reply {
        let setting = read_setting(call.memory, new, read_timeval)?;
        let (period, left) = match which {
            ITIMER_REAL => self.reset_alarm(call, setting)?,
            ITIMER_VIRTUAL | ITIMER_PROF => self.ignore_cpu_timer(setting).unwrap_or_default(),
            _ => return Err(Errno::INVAL.into()),
        };
        Ok(call.memory.write_optional(old, &[timeval_of(period), timeval_of(left)].concat()).map(|()| 0)?)
    }

    pub(super) fn timer_create(&mut self, call: &Call, clock: u32, event: u64, address: u64) -> Reply {
        clock_kind(clock)?;
        let id =
            (0..).find(|id| !self.processes[call.process].timers.contains_key(id)).expect("an id is free");
        // `struct sigevent` begins with the value, the signal, the kind of notification, and a thread id.
        let [value, how, tid] =
            if event == 0 { [id as u64, SIGALRM.into(), 0] } else { call.memory.read_words(event)? };
        let (signal, thread) = match (how >> 32) as u32 {
            SIGEV_NONE => (0, None),
            _ if !(1..=SIGNALS).contains(&(how as u32)) => return Err(Errno::INVAL.into()),
            SIGEV_THREAD_ID => {
                (how as u32, Some(self.thread_numbered(call.node, tid as i32).ok_or(Errno::INVAL)?))
            }
            _ => (how as u32, None),
        };
        call.memory.write(address, &id.to_le_bytes())?;
        let timer = SignalTimer { interval: Interval::default(), signal, value, thread, clock };
        self.processes[call.process].timers.insert(id, timer);
        Ok(0)
    }

    pub(super) fn timer_settime(
        &mut self,
        call: &Call,
        id: i32,
        (flags, new): (u32, u64),
        old: u64,
    ) -> Reply {
        let id = Some(id).filter(|id| *id != ALARM).ok_or(Errno::INVAL)?;
        let (period, left) = self.reset_signal_timer(
            call,
            id,
            read_setting(call.memory, new, read_timespec)?,
            flags & TIMER_ABSTIME != 0,
        )?;
        Ok(call.memory.write_optional(old, &[timespec_of(period), timespec_of(left)].concat()).map(|()| 0)?)
    }

    pub(super) fn timer_delete(&mut self, call: &Call, id: i32) -> Reply {
        let id = Some(id).filter(|id| *id != ALARM).ok_or(Errno::INVAL)?;
        let timer = self.processes[call.process].timers.remove(&id).ok_or(Errno::INVAL)?;
        self.cancel_timer(call.node, timer.interval.next);
        Ok(0)
    }

    pub(super) fn timerfd_create(&mut self, call: &Call, clock: u32, flags: u32) -> Reply {
        let kind = clock_kind(clock)?;
        if flags & !(O_CLOEXEC | O_NONBLOCK) != 0
            || ![CLOCK_REALTIME, CLOCK_MONOTONIC, CLOCK_BOOTTIME].contains(&clock)
        {
            return Err(Errno::INVAL.into());
        }
        let timer = TimerFile { is_wall: kind == ClockKind::Wall, ..TimerFile::default() };
        self.new_descriptor(call, Kind::Timer(timer), flags | O_RDWR)
    }

    pub(super) fn timerfd_settime(
        &mut self,
        call: &Call,
        descriptor: i32,
        (flags, new): (u32, u64),
        old: u64,
    ) -> Reply {
        if flags & !(TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET) != 0 {
            return Err(Errno::INVAL.into());
        }
        let setting = read_setting(call.memory, new, read_timespec)?;
        let id = self.file(call, descriptor)?;
        let Kind::Timer(timer) = self.files[id].kind else { return Err(Errno::INVAL.into()) };
        let base = (flags & TFD_TIMER_ABSTIME != 0).then_some(if timer.is_wall {
            ClockKind::Wall
        } else {
            ClockKind::Monotonic
        });
        let (interval, (period, left)) =
            self.reset(call.node, timer.interval, setting, base, Alarm::TimerFile(id));
        if setting.is_some() {
            let cancels_on_set = interval.follows_wall && flags & TFD_TIMER_CANCEL_ON_SET != 0;
            self.files[id].kind = Kind::Timer(TimerFile {
                interval,
                is_wall: timer.is_wall,
                cancels_on_set,
                ..TimerFile::default()
            });
            // Linux sets the timer, and still reports a step that no read has reported.
            if cancels_on_set && timer.is_cancelled && interval.next.is_some() {
                return Err(Errno::CANCELED.into());
            }
        }
        Ok(call.memory.write_optional(old, &[timespec_of(period), timespec_of(left)].concat()).map(|()| 0)?)
    }
}
