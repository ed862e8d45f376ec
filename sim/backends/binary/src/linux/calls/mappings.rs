//! Keeps track of the shared mappings of processes, and handles the calls that move, protect or sync them.

use super::addresses::aligned;
use super::sync::Request;
use super::{Call, Reply};
use crate::guest::Backing;
use crate::guest::layout::PAGE_SIZE;
use crate::linux::fs::{InodeId, Tree};
use crate::linux::{FileId, Linux, ProcessId};
use firedrill_simulator::shared::disk::{PageSet, Scope};
use linux_raw_sys::general::{MREMAP_DONTUNMAP, MS_ASYNC, MS_INVALIDATE, MS_SYNC, PROT_WRITE};
use rustix::io::Errno;
use std::ops::Range;

/// A range of a process's memory that shows a file to other processes too. It keeps the inode alive.
#[derive(Clone, Copy)]
pub struct SharedMapping {
    pub start: u64,
    pub end: u64,
    pub inode: InodeId,
    pub offset: u64,
    /// The open file through which it may change a regular file. That may have been closed since.
    pub(super) writer: Option<FileId>,
}

impl SharedMapping {
    /// The part of it that lies in a range of addresses.
    fn within(&self, range: &Range<u64>) -> Option<SharedMapping> {
        let start = self.start.max(range.start);
        let end = self.end.min(range.end);
        (start < end).then(|| SharedMapping {
            start,
            end,
            offset: self.offset + (start - self.start),
            ..*self
        })
    }
}

/// The addresses that a call means by a start and a length.
pub(super) fn pages(start: u64, length: u64) -> Range<u64> {
    start..start.saturating_add(length.checked_next_multiple_of(PAGE_SIZE).unwrap_or(u64::MAX))
}

impl Linux {
    pub(super) fn remember_mapping(&mut self, call: &Call, new: SharedMapping) {
        self.stores[call.node].tree.hold(new.inode);
        self.forget_mappings(call, new.start..new.end);
        self.processes[call.process].shared_mappings.insert(0, new);
    }

    pub(super) fn forget_mappings(&mut self, call: &Call, range: Range<u64>) {
        self.keep_mappings(call.process, &[0..range.start, range.end..u64::MAX]);
    }

    /// Cuts the shared mappings of a process down to their parts in some ranges.
    fn keep_mappings(&mut self, id: ProcessId, ranges: &[Range<u64>]) {
        let process = &mut self.processes[id];
        let tree = &mut self.stores[process.node].tree;
        let old = std::mem::take(&mut process.shared_mappings);
        for mapping in old {
            let parts: Vec<_> = ranges.iter().filter_map(|range| mapping.within(range)).collect();
            parts.iter().skip(1).for_each(|part| tree.hold(part.inode));
            if parts.is_empty() {
                tree.release(mapping.inode);
            }
            process.shared_mappings.extend(parts);
        }
    }

    /// An untimed `munmap` must not release files, so the shared mappings that are gone are forgotten whenever that matters.
    pub(in crate::linux) fn forget_unmapped(&mut self, id: ProcessId) {
        let Some(memory) = self.memories.get(self.processes[id].memory) else { return };
        let mut shared = PageSet::default();
        memory.space.areas().filter(|(_, it)| it.is_shared).for_each(|(range, _)| shared.insert(range));
        self.keep_mappings(id, &Vec::from_iter(shared.ranges_before(u64::MAX)));
    }

    /// The parts of the caller's shared mappings in a range, of those that meet a condition.
    fn mappings_in(
        &mut self,
        call: &Call,
        range: Range<u64>,
        matters: fn(&Tree, &SharedMapping) -> bool,
    ) -> Vec<SharedMapping> {
        let find = |linux: &Linux| -> Vec<SharedMapping> {
            let all = linux.processes[call.process].shared_mappings.iter();
            all.filter_map(|it| it.within(&range))
                .filter(|it| matters(&linux.stores[call.node].tree, it))
                .collect()
        };
        if !find(self).is_empty() {
            self.forget_unmapped(call.process);
        }
        find(self)
    }

    pub(super) fn is_mapped_for_writing(&mut self, node: usize, inode: InodeId) -> bool {
        for id in self.nodes[node].processes.values().copied().collect::<Vec<_>>() {
            self.forget_unmapped(id);
            if self.processes[id].shared_mappings.iter().any(|it| it.inode == inode && it.writer.is_some()) {
                return true;
            }
        }
        false
    }

    pub(super) fn mremap(
        &mut self,
        call: &Call,
        address: u64,
        [old_length, new_length]: [u64; 2],
        flags: u32,
        target: u64,
    ) -> Reply {
        let moved = self.mappings_in(call, pages(address, 1), |_, _| true).pop();
        let backing = moved.map_or(Backing::Private, |it| Backing::File { offset: it.offset });
        let start = self.remap(call, aligned(address, old_length)?, new_length, (flags, target), backing)?;
        let Some(moved) = moved else { return Ok(start) };
        self.stores[call.node].tree.hold(moved.inode);
        if flags & MREMAP_DONTUNMAP == 0 {
            self.forget_mappings(call, pages(address, old_length));
        }
        self.remember_mapping(call, SharedMapping { start, end: pages(start, new_length).end, ..moved });
        self.stores[call.node].tree.release(moved.inode);
        Ok(start)
    }

    pub(super) fn mprotect(&mut self, call: &Call, address: u64, length: u64, protection: u32) -> Reply {
        let range = pages(address, if protection & PROT_WRITE == 0 { 0 } else { length });
        for mapping in
            self.mappings_in(call, range, |tree, it| it.writer.is_some() && !tree.is_watched(it.inode))
        {
            self.stores[call.node].tree.watch(mapping.inode)?;
        }
        self.protect(call, address, length, protection)
    }

    /// It is an `fdatasync` of the mapped ranges. Linux skips the mappings of files that were opened only for reading.
    pub(super) fn msync(&mut self, call: &mut Call, address: u64, length: u64, flags: u32) -> Reply {
        if call.sync.is_none() {
            if ![0, MS_SYNC, MS_ASYNC].contains(&(flags & !MS_INVALIDATE)) {
                return Err(Errno::INVAL.into());
            }
            // Linux syncs the mapped parts of a range that has gaps.
            call.progress = self.must_be_mapped(call, aligned(address, length)?).is_err().into();
            let range = pages(address, if flags & MS_SYNC == 0 { 0 } else { length });
            for it in self
                .mappings_in(call, range, |tree, it| it.writer.is_some() && !tree.inode(it.inode).is_volatile)
            {
                if call.sync.is_none() {
                    self.begin_request(call, Request::Sync, Some(it.inode));
                }
                self.cover(
                    call,
                    Scope::Data(it.inode.0, it.offset..it.offset + (it.end - it.start)),
                    it.writer,
                )?;
            }
        }
        if call.sync.is_some() {
            self.await_device(call)?;
        }
        if call.progress > 0 { Err(Errno::NOMEM.into()) } else { Ok(0) }
    }
}
