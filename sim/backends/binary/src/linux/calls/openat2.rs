//! Handles `openat2`, which checks its arguments more strictly than `open` and can restrict where a path leads.

use super::paths::{At, PATH_FLAGS};
use super::{Call, Reply};
use crate::guest::layout::PAGE_SIZE;
use crate::linux::Linux;
use crate::linux::fs::Restrictions;
use crate::linux::table::cases;
use linux_raw_sys::general::*;
use rustix::io::Errno;

/// The flags from `O_CREAT` to `O_TMPFILE` leave no gap.
const KNOWN_FLAGS: u32 = O_ACCMODE | (2 * __O_TMPFILE - O_CREAT);
const KNOWN_RESTRICTIONS: u32 = 2 * RESOLVE_CACHED - 1;

/// Reads a `struct open_how`. A longer one comes from a newer program, and must not use its further fields.
fn read_how(call: &Call, address: u64, size: u64) -> Result<[u64; 3], Errno> {
    if size < size_of::<open_how>() as u64 {
        return Err(Errno::INVAL);
    }
    if size > PAGE_SIZE
        || call.memory.read(address, size as usize)?[size_of::<open_how>()..].iter().any(|byte| *byte != 0)
    {
        return Err(Errno::TOOBIG);
    }
    call.memory.read_words(address)
}

fn only(value: u64, known: u32) -> Result<u32, Errno> {
    if value & !u64::from(known) == 0 { Ok(value as u32) } else { Err(Errno::INVAL) }
}

impl Linux {
    pub(super) fn openat2(&mut self, call: &mut Call, at: At, how: u64, size: u64) -> Reply {
        let [flags, mode, limits] = read_how(call, how, size)?;
        let flags = only(flags, if flags as u32 & O_PATH == 0 { KNOWN_FLAGS } else { PATH_FLAGS })?;
        let mode = only(mode, if flags & (O_CREAT | __O_TMPFILE) == 0 { 0 } else { 0o7777 })?;
        let limits = only(limits, KNOWN_RESTRICTIONS)?;
        if limits & RESOLVE_BENEATH != 0 && limits & RESOLVE_IN_ROOT != 0 {
            return Err(Errno::INVAL.into());
        }
        if limits & RESOLVE_CACHED != 0 && flags & (O_CREAT | O_TRUNC | __O_TMPFILE) != 0 {
            return Err(Errno::AGAIN.into());
        }
        if limits & RESOLVE_NO_XDEV != 0 {
            return Err(self.refuse(cases::PATH_ON_ONE_MOUNT));
        }
        self.open(call, at.within(Restrictions(limits)), flags, mode)
    }
}
