//! Keeps the alternate stack on which a thread's signal handlers may run.

use super::{Call, Reply};
use crate::guest::arch::{RED_ZONE, frame_below};
use crate::linux::Linux;
use linux_raw_sys::general::{MINSIGSTKSZ, SS_AUTODISARM, SS_DISABLE, SS_ONSTACK};
use rustix::io::Errno;

/// It is disabled while its size is zero.
#[derive(Clone, Copy, Default)]
pub struct SignalStack {
    start: u64,
    size: u64,
    /// It is disabled while a handler runs.
    disarms: bool,
}

impl SignalStack {
    fn holds(self, pointer: u64) -> bool {
        pointer > self.start && pointer - self.start <= self.size
    }

    fn is_in_use(self, pointer: u64) -> bool {
        !self.disarms && self.holds(pointer)
    }

    /// Returns it as a `stack_t`.
    pub fn to_words(self) -> [u64; 3] {
        let mode = if self.size == 0 { SS_DISABLE } else { 0 };
        [self.start, (mode | if self.disarms { SS_AUTODISARM } else { 0 }).into(), self.size]
    }

    /// Replaces it by a `stack_t`, unless the thread's stack pointer is on it.
    pub(super) fn set(&mut self, [start, flags, size]: [u64; 3], pointer: u64) -> Result<(), Errno> {
        let disarms = flags as u32 & SS_AUTODISARM != 0;
        *self = match flags as u32 & !SS_AUTODISARM {
            _ if self.is_in_use(pointer) => return Err(Errno::PERM),
            SS_DISABLE => SignalStack { start: 0, size: 0, disarms },
            0 | SS_ONSTACK if size < MINSIGSTKSZ.into() => return Err(Errno::NOMEM),
            0 | SS_ONSTACK => SignalStack { start, size, disarms },
            _ => return Err(Errno::INVAL),
        };
        Ok(())
    }

    /// Returns the address below which a handler's frame goes, unless that would overflow the alternate stack.
    pub fn enter(&mut self, pointer: u64, is_wanted: bool) -> Option<u64> {
        let below = pointer.wrapping_sub(RED_ZONE);
        let switches = is_wanted && self.size > 0 && !self.is_in_use(below);
        let top = if switches { self.start.wrapping_add(self.size) } else { below };
        let overflows = (switches || self.is_in_use(pointer)) && !self.holds(frame_below(top));
        if self.disarms {
            *self = SignalStack::default();
        }
        (!overflows).then_some(top)
    }
}

impl Linux {
    pub(super) fn sigaltstack(&mut self, call: &Call, new: u64, old: u64) -> Reply {
        let thread = &mut self.threads[call.thread];
        let pointer = thread.tracee.stack_pointer();
        let mut before = thread.signal_stack.to_words();
        if thread.signal_stack.is_in_use(pointer) {
            before[1] |= u64::from(SS_ONSTACK);
        }
        if new != 0 {
            thread.signal_stack.set(call.memory.read_words(new)?, pointer)?;
        }
        Ok(call.memory.write_optional(old, before.map(u64::to_le_bytes).as_flattened()).map(|()| 0)?)
    }
}
