//! Handles the calls that change a file's length or its blocks, and decides how far a file may grow.

use super::paths::At;
use super::{Call, Halt, Reply};
use crate::linux::files::Kind;
use crate::linux::fs::{InodeId, Target};
use crate::linux::signals::SignalInfo;
use crate::linux::table::cases;
use crate::linux::{FileId, Linux};
use linux_raw_sys::general::*;
use rustix::io::Errno;
use std::io;
use std::ops::Range;

/// Files are real, so a guest must not fill the host's disk with one of them.
pub(super) const FILE_SIZE_MAX: u64 = 16 << 30;
/// Either of these seals forbids new writes.
pub(super) const WRITE_SEALS: u32 = F_SEAL_WRITE | F_SEAL_FUTURE_WRITE;

impl Linux {
    /// Fails unless the caller may make a file this long.
    fn check_length(&mut self, call: &Call, length: u64) -> Result<(), Errno> {
        let process = &self.processes[call.process];
        if length > process.limits[RLIMIT_FSIZE as usize].0 {
            let signal = SignalInfo::of_process(SIGXFSZ, SI_USER as i32, process.sender(), 0);
            self.send_signal(call.process, Some(call.thread), signal);
            return Err(Errno::FBIG);
        }
        if length > FILE_SIZE_MAX {
            self.meet(cases::HUGE_FILE);
            return Err(Errno::FBIG);
        }
        Ok(())
    }

    /// The first part of a range for which a file has blocks or can get them.
    fn fitting_part(&mut self, call: &Call, inode: InodeId, range: Range<u64>) -> io::Result<Range<u64>> {
        if self.finds_space(call.node, inode, &|tree| tree.fitting_end(inode, range.clone()) == range.end)? {
            return Ok(range);
        }
        Ok(range.start..self.stores[call.node].tree.fitting_end(inode, range))
    }

    /// How many bytes of a write fit.
    pub(super) fn writable_length(
        &mut self,
        call: &Call,
        inode: InodeId,
        start: u64,
        length: u64,
    ) -> Result<u64, Halt> {
        self.check_length(call, start + 1)?;
        let limit = self.processes[call.process].limits[RLIMIT_FSIZE as usize].0.min(FILE_SIZE_MAX);
        let length = length.min(limit - start);
        let grows = start + length > self.length_of(call.node, inode);
        if self.is_sealed(call, inode, WRITE_SEALS | if grows { F_SEAL_GROW } else { 0 }) {
            return Err(Errno::PERM.into());
        }
        let part = self.fitting_part(call, inode, start..start + length)?;
        if part.is_empty() { Err(Errno::NOSPC.into()) } else { Ok(part.end - start) }
    }

    pub(super) fn is_sealed(&self, call: &Call, inode: InodeId, seals: u32) -> bool {
        self.stores[call.node].tree.inode(inode).seals & seals != 0
    }

    pub(super) fn truncate(&mut self, call: &Call, at: At, length: u64) -> Reply {
        if (length as i64) < 0 {
            return Err(Errno::INVAL.into());
        }
        match self.existing(call, at)? {
            target if self.is_directory(call.process, &target) => Err(Errno::ISDIR.into()),
            Target::Inode(inode) => {
                self.check_access(call.process, inode, W_OK)?;
                self.set_length(call, inode, length)
            }
            _ => Err(Errno::INVAL.into()),
        }
    }

    pub(super) fn ftruncate(&mut self, call: &Call, descriptor: i32, length: u64) -> Reply {
        if (length as i64) < 0 {
            return Err(Errno::INVAL.into());
        }
        let file = &self.files[self.file(call, descriptor)?];
        match file.kind {
            Kind::Regular { inode, .. } if file.can_write() => self.set_length(call, inode, length),
            _ => Err(Errno::INVAL.into()),
        }
    }

    /// A longer file only gets a hole, which needs no space.
    pub(super) fn set_length(&mut self, call: &Call, inode: InodeId, length: u64) -> Reply {
        let present = self.stores[call.node].tree.content(inode).ok_or(Errno::INVAL)?.len();
        if length > present {
            self.check_length(call, length)?;
        }
        if length != present
            && self.is_sealed(call, inode, if length > present { F_SEAL_GROW } else { F_SEAL_SHRINK })
        {
            return Err(Errno::PERM.into());
        }
        self.storage(call.node).resize(inode, length)?;
        self.touch(call, inode);
        Ok(0)
    }

    pub(super) fn fallocate(
        &mut self,
        call: &Call,
        descriptor: i32,
        mode: u32,
        offset: u64,
        length: u64,
    ) -> Reply {
        let file = &self.files[self.file(call, descriptor)?];
        let inode = match file.kind {
            _ if (offset as i64) < 0 || length as i64 <= 0 => Err(Errno::INVAL),
            _ if !file.can_write() => Err(Errno::BADF),
            Kind::Regular { .. } if ((offset + length) as i64) < 0 => Err(Errno::FBIG),
            Kind::Regular { inode, .. } => Ok(inode),
            Kind::Pipe(_) | Kind::Output { .. } => Err(Errno::SPIPE),
            _ => Err(Errno::NODEV),
        }?;
        let range = offset..offset + length;
        let keeps_size = mode & FALLOC_FL_KEEP_SIZE != 0;
        let (clears, allocates) = match mode & !FALLOC_FL_KEEP_SIZE {
            0 => (false, true),
            FALLOC_FL_PUNCH_HOLE if keeps_size => (true, false),
            FALLOC_FL_ZERO_RANGE if !self.stores[call.node].tree.inode(inode).is_volatile => (true, true),
            FALLOC_FL_COLLAPSE_RANGE | FALLOC_FL_INSERT_RANGE => {
                return Err(self.refuse(cases::SHIFTING_ALLOCATION));
            }
            _ => return Err(Errno::OPNOTSUPP.into()),
        };
        if clears && self.is_sealed(call, inode, WRITE_SEALS) {
            return Err(Errno::PERM.into());
        }
        if allocates && range.end > FILE_SIZE_MAX {
            return Err(self.refuse(cases::HUGE_FILE));
        }
        let part = if allocates { self.fitting_part(call, inode, range.clone())? } else { range.clone() };
        // ext4 keeps the blocks that it has found before the space ran out, and tmpfs gives them back.
        if part.is_empty() || part != range && self.stores[call.node].tree.inode(inode).is_volatile {
            return Err(Errno::NOSPC.into());
        }
        if !keeps_size && part.end > self.length_of(call.node, inode) {
            self.set_length(call, inode, part.end)?;
        }
        if clears && part == range {
            self.storage(call.node).punch(inode, range.clone())?;
            self.touch(call, inode);
        }
        if allocates {
            self.storage(call.node).allocate(inode, part.clone());
            self.charge_file(call.node, inode, part.end - part.start)?;
        }
        if part == range { Ok(0) } else { Err(Errno::NOSPC.into()) }
    }

    /// `F_ADD_SEALS` and `F_GET_SEALS` of `fcntl`.
    pub(super) fn seals(&mut self, call: &Call, id: FileId, command: u32, added: u32) -> Reply {
        const KNOWN: u32 = F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | WRITE_SEALS;
        let file = &self.files[id];
        if command == F_ADD_SEALS && !file.can_write() {
            return Err(Errno::PERM.into());
        }
        let inode = match file.kind {
            Kind::Regular { inode, .. } if self.stores[call.node].tree.inode(inode).is_volatile => inode,
            _ => return Err(Errno::INVAL.into()),
        };
        let seals = self.stores[call.node].tree.inode(inode).seals;
        match command {
            F_GET_SEALS => Ok(seals.into()),
            _ if added & !KNOWN != 0 => Err(Errno::INVAL.into()),
            _ if seals & F_SEAL_SEAL != 0 => Err(Errno::PERM.into()),
            _ if added & !seals & F_SEAL_WRITE != 0 && self.is_mapped_for_writing(call.node, inode) => {
                Err(Errno::BUSY.into())
            }
            _ => {
                self.stores[call.node].tree.inode_mut(inode).seals |= added;
                Ok(0)
            }
        }
    }
}
