//! Waiting for several files: `poll`, `select` and epoll.

use super::{Call, Halt, Reply};
use crate::linux::Linux;
use crate::linux::abi::{decode, encode, read_timespec, read_timeval, timespec_of, timeval_of};
use crate::linux::files::{Kind, READABLE, WRITABLE};
use crate::linux::waiting::{Channel, OnSignal, Timeout};
use linux_raw_sys::general::*;
use rustix::io::Errno;

/// The bits of an interest that go together with `EPOLLEXCLUSIVE`.
const WITH_EXCLUSIVE: u32 = EPOLLEXCLUSIVE | EPOLLIN | EPOLLOUT | EPOLLERR | EPOLLHUP | EPOLLWAKEUP | EPOLLET;

/// A timeout as a call passes it: a number, which is negative for none, or an address, which is null for none.
#[derive(Clone, Copy)]
pub(super) enum Limit {
    Millis(i32),
    Timeval(u64),
    Timespec(u64),
}

impl Limit {
    fn read(self, call: &Call) -> Result<Timeout, Errno> {
        call.timeout(|| match self {
            Limit::Millis(..0) | Limit::Timeval(0) | Limit::Timespec(0) => Ok(Timeout::Never),
            Limit::Millis(millis) => Ok(Timeout::After(millis as u64 * 1_000_000)),
            Limit::Timeval(address) => read_timeval(call.memory, address).map(Timeout::After),
            Limit::Timespec(address) => read_timespec(call.memory, address).map(Timeout::After),
        })
    }
}

impl Linux {
    /// Waits with the signal mask at `mask`, unless that is null. Returns `Ok` when the time is over.
    fn wait_with_mask(
        &mut self,
        call: &mut Call,
        channels: &[Channel],
        timeout: Timeout,
        mask: u64,
    ) -> Result<(), Halt> {
        self.use_mask_while_waiting(call, mask)?;
        self.wait(call, channels, timeout, OnSignal::Fail)
    }

    /// Unlike `epoll_pwait`, `ppoll` and `pselect` let a signal through even if they have no time to wait.
    fn wait_or_take_signal(
        &mut self,
        call: &mut Call,
        channels: &[Channel],
        timeout: Timeout,
        mask: u64,
    ) -> Result<(), Halt> {
        self.wait_with_mask(call, channels, timeout, mask)?;
        if mask != 0 && self.interruption(call.thread).is_some() { Err(Errno::INTR.into()) } else { Ok(()) }
    }

    /// Tells the caller how much of its time is left. Linux ignores an address that it cannot write to.
    fn report_time_left(&self, call: &Call, limit: Limit) {
        let Some(Timeout::Monotonic(due)) = call.timeout else { return };
        let left = due.saturating_sub(self.monotonic(call.node));
        let _ = match limit {
            Limit::Millis(_) => Ok(()),
            Limit::Timeval(address) => call.memory.write(address, &timeval_of(left)),
            Limit::Timespec(address) => call.memory.write(address, &timespec_of(left)),
        };
    }

    pub(super) fn poll(
        &mut self,
        call: &mut Call,
        address: u64,
        count: u32,
        limit: Limit,
        mask: u64,
    ) -> Reply {
        let timeout = limit.read(call)?;
        if u64::from(count) > self.processes[call.process].limits[RLIMIT_NOFILE as usize].0 {
            return Err(Errno::INVAL.into());
        }
        let mut entries = call.memory.read(address, count as usize * size_of::<pollfd>())?;
        let mut ready = 0;
        let mut channels = Vec::new();
        for entry in entries.as_chunks_mut::<{ size_of::<pollfd>() }>().0 {
            let descriptor = decode!(entry, pollfd, fd) as i32;
            let wanted = decode!(entry, pollfd, events) as u32;
            let events = match self.file(call, descriptor) {
                _ if descriptor < 0 => 0,
                Ok(file) => {
                    channels.extend(self.channels_of(file, call.process));
                    self.events_of(file, call.process) & (wanted | POLLERR | POLLHUP)
                }
                Err(_) => POLLNVAL,
            };
            entry.copy_from_slice(&encode!(pollfd { fd: descriptor, events: wanted, revents: events }));
            ready += u64::from(events != 0);
        }
        let waited =
            if ready == 0 { self.wait_or_take_signal(call, &channels, timeout, mask) } else { Ok(()) };
        if !matches!(waited, Err(Halt::Block)) {
            self.report_time_left(call, limit);
        }
        waited?;
        self.restore_mask(call);
        call.memory.write(address, &entries)?;
        Ok(ready)
    }

    pub(super) fn select(
        &mut self,
        call: &mut Call,
        count: i32,
        addresses: [u64; 3],
        limit: Limit,
        mask: u64,
    ) -> Reply {
        const WANTED: [u32; 3] = [READABLE | POLLHUP | POLLERR, WRITABLE | POLLERR, POLLPRI];
        let timeout = limit.read(call)?;
        let count = usize::try_from(count).map_err(|_| Errno::INVAL)?.min(1 << 16);
        let mut ready = 0;
        let mut channels = Vec::new();
        let mut sets = Vec::new();
        for (address, wanted) in addresses.into_iter().zip(WANTED).filter(|(address, _)| *address != 0) {
            let asked = call.memory.read(address, count.div_ceil(64) * 8)?;
            let mut found = vec![0_u8; asked.len()];
            for number in (0..count).filter(|number| asked[number / 8] >> (number % 8) & 1 != 0) {
                let file = self.file(call, number as i32)?;
                channels.extend(self.channels_of(file, call.process));
                if self.events_of(file, call.process) & wanted != 0 {
                    found[number / 8] |= 1 << (number % 8);
                    ready += 1;
                }
            }
            sets.push((address, found));
        }
        let mask = if mask != 0 && ready == 0 { call.memory.read_words::<1>(mask)?[0] } else { 0 };
        let waited =
            if ready == 0 { self.wait_or_take_signal(call, &channels, timeout, mask) } else { Ok(()) };
        if !matches!(waited, Err(Halt::Block)) {
            self.report_time_left(call, limit);
        }
        waited?;
        self.restore_mask(call);
        sets.into_iter().try_for_each(|(address, found)| call.memory.write(address, &found))?;
        Ok(ready)
    }

    pub(super) fn epoll_create(&mut self, call: &Call, flags: u32) -> Reply {
        if flags & !O_CLOEXEC != 0 {
            return Err(Errno::INVAL.into());
        }
        let descriptor = self.new_descriptor(call, Kind::Epoll(Default::default()), flags | O_RDWR)?;
        self.expect_interests(call.thread, descriptor as i32);
        Ok(descriptor)
    }

    pub(super) fn epoll_ctl(
        &mut self,
        call: &Call,
        epoll: i32,
        operation: u32,
        descriptor: i32,
        event: u64,
    ) -> Reply {
        let event = if operation == EPOLL_CTL_DEL {
            vec![0; size_of::<epoll_event>()]
        } else {
            call.memory.read(event, size_of::<epoll_event>())?
        };
        let epoll = self.file(call, epoll)?;
        let file = self.file(call, descriptor)?;
        if !self.files[file].kind.can_be_watched() {
            return Err(Errno::PERM.into());
        }
        if epoll == file || !matches!(self.files[epoll].kind, Kind::Epoll(_)) {
            return Err(Errno::INVAL.into());
        }
        let key = (descriptor, file);
        let interest = (decode!(event, epoll_event, events) as u32, decode!(event, epoll_event, data));
        let is_exclusive = interest.0 & EPOLLEXCLUSIVE != 0;
        let may_be_exclusive =
            interest.0 & !WITH_EXCLUSIVE == 0 && !matches!(self.files[file].kind, Kind::Epoll(_));
        match (operation, self.has_interest(epoll, key)) {
            (EPOLL_CTL_ADD, _) if is_exclusive && !may_be_exclusive => return Err(Errno::INVAL.into()),
            (EPOLL_CTL_MOD, _) if is_exclusive || self.is_exclusive(epoll, key) => {
                return Err(Errno::INVAL.into());
            }
            (EPOLL_CTL_ADD, true) => return Err(Errno::EXIST.into()),
            (EPOLL_CTL_ADD, false) if !self.may_watch(epoll, file) => return Err(Errno::LOOP.into()),
            (EPOLL_CTL_MOD | EPOLL_CTL_DEL, false) => return Err(Errno::NOENT.into()),
            (EPOLL_CTL_ADD | EPOLL_CTL_MOD, _) => self.set_interest(epoll, key, interest, call.process),
            (EPOLL_CTL_DEL, _) => self.remove_interest(epoll, key),
            _ => return Err(Errno::INVAL.into()),
        }
        Ok(0)
    }

    pub(super) fn epoll_wait(
        &mut self,
        call: &mut Call,
        epoll: i32,
        (address, count): (u64, i32),
        millis: i32,
        mask: u64,
    ) -> Reply {
        let limit = usize::try_from(count).ok().filter(|limit| *limit > 0).ok_or(Errno::INVAL)?;
        let epoll = self.file(call, epoll)?;
        if !matches!(self.files[epoll].kind, Kind::Epoll(_)) {
            return Err(Errno::INVAL.into());
        }
        let found = self.take_epoll_events(epoll, limit, call.process);
        if found.is_empty() {
            call.fails_after_stop = true;
            self.wait_with_mask(call, &[Channel::File(epoll)], Limit::Millis(millis).read(call)?, mask)?;
        }
        self.restore_mask(call);
        let mut bytes = Vec::with_capacity(found.len() * size_of::<epoll_event>());
        for (descriptor, events, data) in &found {
            self.expect_use(call.thread, *descriptor);
            bytes.extend(encode!(epoll_event { events: *events, data: *data }));
        }
        self.threads[call.thread].tracee.write_output(address, bytes)?;
        Ok(found.len() as u64)
    }
}
