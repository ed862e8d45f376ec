//! Futexes, within a process and in memory that processes share. Waiters are woken in the order in which they came.

use super::{Call, Halt, Reply};
use crate::linux::abi::{nanos, read_timespec};
use crate::linux::table::options;
use crate::linux::waiting::{Channel, FutexKey, OnSignal, Timeout};
use crate::linux::{Linux, ProcessId, SECOND};
use firedrill_simulator::kernel::lateness::Wake;
use linux_raw_sys::general::*;
use rustix::io::Errno;

impl Linux {
    pub(super) fn futex_key(&self, id: ProcessId, address: u64, is_private: bool) -> Channel {
        if is_private {
            return Channel::Futex(FutexKey::Private(id, address));
        }
        let process = &self.processes[id];
        let mut mappings = process.shared_mappings.iter();
        Channel::Futex(match mappings.find(|mapping| (mapping.start..mapping.end).contains(&address)) {
            Some(mapping) => FutexKey::Shared(
                self.stores.key(process.node),
                mapping.inode,
                address - mapping.start + mapping.offset,
            ),
            None => FutexKey::Private(id, address),
        })
    }

    /// For a requeue, `time` is the number of waiters to move. The second value is a set of bits, or what a requeue expects.
    pub(super) fn futex(
        &mut self,
        call: &mut Call,
        addresses: [u64; 2],
        operation: u32,
        [value, other]: [u32; 2],
        time: u64,
    ) -> Reply {
        let address = addresses[0];
        let command = operation & FUTEX_CMD_MASK as u32;
        let count = (value as i32).max(1) as usize;
        self.admit(&options::FUTEX, command)?;
        if !address.is_multiple_of(4) {
            return Err(Errno::INVAL.into());
        }
        let [key, second] =
            addresses.map(|at| self.futex_key(call.process, at, operation & FUTEX_PRIVATE_FLAG != 0));
        let word = (key, address, value);
        match command {
            FUTEX_WAIT_BITSET | FUTEX_WAKE_BITSET if other == 0 => Err(Errno::INVAL.into()),
            FUTEX_WAIT => self.futex_wait(call, word, u32::MAX, time, Timeout::After),
            FUTEX_WAIT_BITSET if operation & FUTEX_CLOCK_REALTIME != 0 => {
                self.futex_wait(call, word, other, time, Timeout::Wall)
            }
            FUTEX_WAIT_BITSET => self.futex_wait(call, word, other, time, Timeout::Monotonic),
            FUTEX_WAKE => Ok(self.futex_wake(key, count, u32::MAX)),
            FUTEX_WAKE_BITSET => Ok(self.futex_wake(key, count, other)),
            FUTEX_LOCK_PI2 if operation & FUTEX_CLOCK_REALTIME == 0 => {
                self.futex_lock(call, (key, address), time, Timeout::Monotonic)
            }
            FUTEX_LOCK_PI | FUTEX_LOCK_PI2 => self.futex_lock(call, (key, address), time, Timeout::Wall),
            FUTEX_TRYLOCK_PI => self.futex_try_lock(call, address)?.then_some(0).ok_or(Errno::AGAIN.into()),
            FUTEX_UNLOCK_PI => self.futex_unlock(call, key, address),
            FUTEX_CMP_REQUEUE if call.memory.read_u32(address)? != other => Err(Errno::AGAIN.into()),
            _ => {
                let woken = self.futex_wake(key, (value as i32).max(0) as usize, u32::MAX);
                Ok(woken + self.futex_requeue(key, second, time as u32 as usize))
            }
        }
    }

    fn futex_wait(
        &mut self,
        call: &mut Call,
        (key, address, expected): (Channel, u64, u32),
        bits: u32,
        time: u64,
        timeout_of: fn(u64) -> Timeout,
    ) -> Reply {
        let has_waited = call.timeout.is_some();
        let (word, given) = if has_waited { (None, None) } else { self.copied_futex().unzip() };
        let timeout = call.timeout(|| match given {
            _ if time == 0 => Ok(Timeout::Never),
            Some([seconds, fraction]) => nanos(seconds, fraction, SECOND).map(timeout_of),
            None => read_timespec(call.memory, time).map(timeout_of),
        })?;
        if has_waited && call.futex_bits == 0 {
            return Ok(0);
        }
        // After any other wake-up the thread was in no queue for a moment, so the value is checked again, as Linux does.
        let has_expired = self.has_expired(call);
        if !has_expired && word.map_or_else(|| call.memory.read_u32(address), Ok)? != expected {
            return Err(Errno::AGAIN.into());
        }
        call.futex_bits = bits;
        self.wait(call, &[key], timeout, if time == 0 { OnSignal::Restart } else { OnSignal::Fail })?;
        Err(Halt::Errno(Errno::TIMEDOUT))
    }

    /// Takes a futex with priority inheritance, whose value is the id of its owner, or else makes that owner call us to unlock it.
    fn futex_try_lock(&mut self, call: &Call, address: u64) -> Result<bool, Halt> {
        let word = call.memory.read_u32(address)?;
        let own = self.threads[call.thread].tid as u32;
        let owner = word & FUTEX_TID_MASK;
        if owner == own {
            // A thread that has waited has been handed the lock.
            return if call.timeout.is_some() { Ok(true) } else { Err(Errno::DEADLK.into()) };
        }
        call.memory.write(address, &(word | if owner == 0 { own } else { FUTEX_WAITERS }).to_le_bytes())?;
        let mut threads =
            self.nodes[call.node].processes.values().flat_map(|it| &self.processes[*it].threads);
        if owner != 0 && !threads.any(|it| self.threads[*it].tid as u32 == owner) {
            return Err(Errno::SRCH.into());
        }
        Ok(owner == 0)
    }

    fn futex_lock(
        &mut self,
        call: &mut Call,
        (key, address): (Channel, u64),
        time: u64,
        timeout_of: fn(u64) -> Timeout,
    ) -> Reply {
        if self.futex_try_lock(call, address)? {
            return Ok(0);
        }
        let timeout = call.timeout(|| match time {
            0 => Ok(Timeout::Never),
            _ => read_timespec(call.memory, time).map(timeout_of),
        })?;
        call.futex_bits = u32::MAX;
        Err(match self.wait(call, &[key], timeout, OnSignal::Restart) {
            Ok(()) => Halt::Errno(Errno::TIMEDOUT),
            // Linux repeats this call even after a handler without SA_RESTART.
            Err(Halt::Errno(Errno::INTR)) => Halt::Restart,
            Err(other) => other,
        })
    }

    fn futex_unlock(&mut self, call: &Call, key: Channel, address: u64) -> Reply {
        if call.memory.read_u32(address)? & FUTEX_TID_MASK != self.threads[call.thread].tid as u32 {
            return Err(Errno::PERM.into());
        }
        let next = self.waiters.get(&key).and_then(|all| all.first());
        let word = next.map_or(0, |thread| self.threads[*thread].tid as u32 | FUTEX_WAITERS);
        call.memory.write(address, &word.to_le_bytes())?;
        self.futex_wake(key, 1, u32::MAX);
        Ok(0)
    }

    pub(in crate::linux) fn futex_wake(&mut self, key: Channel, limit: usize, bits: u32) -> u64 {
        let matches =
            |thread: &_| self.threads[*thread].call.as_ref().is_some_and(|call| call.futex_bits & bits != 0);
        let woken: Vec<_> =
            self.waiters.get(&key).into_iter().flatten().copied().filter(matches).take(limit).collect();
        for thread in &woken {
            if let Some(call) = &mut self.threads[*thread].call {
                call.futex_bits = 0;
            }
            self.unblock(*thread, Wake::Arrival);
        }
        woken.len() as u64
    }

    fn futex_requeue(&mut self, from: Channel, to: Channel, limit: usize) -> u64 {
        let mut waiters = self.waiters.remove(&from).unwrap_or_default();
        let moved: Vec<_> = waiters.drain(..limit.min(waiters.len())).collect();
        if !waiters.is_empty() {
            self.waiters.insert(from, waiters);
        }
        for thread in &moved {
            self.threads[*thread]
                .channels
                .iter_mut()
                .filter(|channel| **channel == from)
                .for_each(|channel| *channel = to);
            self.waiters.entry(to).or_default().push(*thread);
        }
        moved.len() as u64
    }
}
