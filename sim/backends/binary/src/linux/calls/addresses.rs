//! Changes the address space of a process. The supervisor chooses the addresses and decides all errors, as Linux 6.1 would. The host
//! gets only calls that are valid on every release, so a refusal is its own trouble, and never an answer for the program.

use super::mappings::pages;
use super::memory::Mapping;
use super::{Call, Reply};
use crate::guest::Sysno;
use crate::guest::arch::MAP_32BIT;
use crate::guest::layout::{
    PAGE_SIZE, SHARED, SHARED_SIZE, STACK_SIZE, STACK_TOP, STUB, USER_END, USER_START,
};
use crate::guest::{AddressSpace, Area, Backing, Change, NativeCall, checked, range_of_mapping};
use crate::linux::table::cases;
use crate::linux::{Linux, ThreadId};
use linux_raw_sys::general::*;
use rustix::io::Errno;
use std::io;
use std::ops::Range;

const ACCESS: u32 = PROT_READ | PROT_WRITE | PROT_EXEC;
/// The flags that `MAP_SHARED_VALIDATE` accepts on ext4 without DAX.
const VALID_FLAGS: u32 = MAP_SHARED_VALIDATE
    | MAP_FIXED
    | MAP_32BIT
    | MAP_DENYWRITE
    | MAP_EXECUTABLE
    | MAP_GROWSDOWN
    | MAP_LOCKED
    | MAP_NORESERVE
    | MAP_POPULATE
    | MAP_NONBLOCK
    | MAP_STACK;

/// The pages that a call means. They must begin at the boundary of a page.
pub(super) fn aligned(address: u64, length: u64) -> Result<Range<u64>, Errno> {
    address.is_multiple_of(PAGE_SIZE).then(|| pages(address, length)).ok_or(Errno::INVAL)
}

/// Checks an address on which the program insists.
fn fixed(address: u64, length: u64) -> Result<u64, Errno> {
    match aligned(address, length)?.end {
        end if end > USER_END || end > STUB && address < SHARED + SHARED_SIZE => Err(Errno::NOMEM),
        _ if address < USER_START => Err(Errno::PERM),
        _ => Ok(address),
    }
}

fn on_range(number: Sysno, range: &Range<u64>, third: u64) -> NativeCall {
    NativeCall::new(number, &[range.start, range.end - range.start, third])
}

impl Linux {
    fn on_host(&mut self, thread: ThreadId, calls: &[NativeCall]) -> io::Result<()> {
        self.change_guest(thread, Change::Calls { data: Vec::new(), calls: calls.to_vec() })
    }

    fn address_space(&mut self, call: &Call) -> &mut AddressSpace {
        &mut self.memory_mut(call.process).space
    }

    pub(super) fn must_be_mapped(&mut self, call: &Call, range: Range<u64>) -> Reply {
        if self.address_space(call).is_mapped(range) { Ok(0) } else { Err(Errno::NOMEM.into()) }
    }

    /// Returns a mapping as the host gets it: with a fixed address, and without the flags whose effect depends on the host's memory.
    pub(super) fn place(&mut self, call: &Call, wanted: Mapping, backing: Backing) -> Result<Mapping, Errno> {
        let Mapping { address, flags, offset, .. } = wanted;
        if flags & MAP_GROWSDOWN != 0 {
            self.meet(cases::GROWING_MAPPING);
        }
        let length = pages(0, wanted.length).end;
        let space = self.address_space(call);
        let address = match flags & (MAP_FIXED | MAP_FIXED_NOREPLACE) {
            _ if length == 0 || !offset.is_multiple_of(PAGE_SIZE) => return Err(Errno::INVAL),
            0 if flags & MAP_32BIT != 0 => space.place_low(address, length).ok_or(Errno::NOMEM)?,
            0 => space.place(address, length, backing).ok_or(Errno::NOMEM)?,
            MAP_FIXED => fixed(address, length)?,
            _ if space.is_free(fixed(address, length)?, length) => address,
            _ => return Err(Errno::EXIST),
        };
        let kind = match (flags & MAP_TYPE, backing) {
            (_, Backing::File { .. }) if offset > i64::MAX as u64 - length => return Err(Errno::OVERFLOW),
            (MAP_SHARED_VALIDATE, Backing::File { .. }) if flags & !VALID_FLAGS != 0 => {
                return Err(Errno::OPNOTSUPP);
            }
            (MAP_SHARED_VALIDATE, Backing::File { .. }) => MAP_SHARED,
            (kind @ (MAP_PRIVATE | MAP_SHARED), _) => kind,
            _ => return Err(Errno::INVAL),
        };
        let protection = wanted.protection & ACCESS;
        let flags = kind | MAP_FIXED | MAP_NORESERVE;
        Ok(Mapping { address, length, protection, flags, offset })
    }

    pub(super) fn map_private(&mut self, call: &Call, wanted: Mapping) -> Reply {
        let Mapping { address, length, protection, flags, .. } =
            self.place(call, wanted, Backing::Private)?;
        let area = self.memory_mut(call.process).watched(Area::anonymous(protection));
        let arguments = [address, length, area.real_protection(), (flags | MAP_ANONYMOUS).into()];
        self.on_host(call.thread, &[NativeCall::new(Sysno::mmap, &arguments)])?;
        self.address_space(call).add(address..address + length, area);
        Ok(address)
    }

    pub(super) fn munmap(&mut self, call: &Call, address: u64, length: u64) -> Reply {
        let range = aligned(address, length)?;
        if length == 0 || range.end > USER_END {
            return Err(Errno::INVAL.into());
        }
        let areas = self.address_space(call).areas_in(range.clone());
        self.on_host(
            call.thread,
            &Vec::from_iter(areas.iter().map(|(it, _)| on_range(Sysno::munmap, it, 0))),
        )?;
        self.address_space(call).remove(range);
        Ok(0)
    }

    /// Gives some mapped ranges new properties, of which the host must know only the protection.
    pub(in crate::linux) fn change_areas(
        &mut self,
        thread: ThreadId,
        areas: &[(Range<u64>, Area)],
    ) -> io::Result<()> {
        let space = &mut self.memory_mut(self.threads[thread].process).space;
        areas.iter().for_each(|(range, area)| space.add(range.clone(), *area));
        let calls =
            areas.iter().map(|(range, area)| on_range(Sysno::mprotect, range, area.real_protection()));
        self.on_host(thread, &Vec::from_iter(calls))
    }

    pub(super) fn protect(&mut self, call: &Call, address: u64, length: u64, protection: u32) -> Reply {
        let mut range = aligned(address, length)?;
        let stack = STACK_TOP - STACK_SIZE..STACK_TOP;
        match protection & !(ACCESS | PROT_SEM) {
            _ if range.end == u64::MAX => return Err(Errno::NOMEM.into()),
            0 => {}
            PROT_GROWSDOWN if stack.contains(&address) => range.start = stack.start,
            _ => return Err(Errno::INVAL.into()),
        }
        let process = &self.processes[call.process];
        let memory = &self.memories[process.memory];
        // Linux changes the pages up to the first gap, or the first file that must not be written.
        let mut areas = memory.space.areas_in(range.start..memory.space.end_of_mapped(range.clone()));
        let forbidden = areas.iter().position(|(_, it)| it.is_read_only && protection & PROT_WRITE != 0);
        areas.truncate(forbidden.unwrap_or(usize::MAX));
        for (part, area) in &mut areas {
            *area = memory.watched(Area { protection: protection & ACCESS, ..*area });
            area.is_withheld &=
                !process.code.iter().any(|(start, end, ..)| *start < part.end && part.start < *end);
        }
        self.change_areas(call.thread, &areas)?;
        if forbidden.is_some() { Err(Errno::ACCESS.into()) } else { self.must_be_mapped(call, range) }
    }

    /// Carries out `mremap`, whose `target` counts only with some flags.
    pub(super) fn remap(
        &mut self,
        call: &Call,
        old: Range<u64>,
        length: u64,
        (flags, target): (u32, u64),
        backing: Backing,
    ) -> Reply {
        let size = old.end - old.start;
        let length = pages(0, length).end;
        let must_move = flags & !MREMAP_MAYMOVE != 0;
        let keeps_old = flags & MREMAP_DONTUNMAP != 0;
        if flags & !(MREMAP_MAYMOVE | MREMAP_FIXED | MREMAP_DONTUNMAP) != 0
            || !(1..=USER_END).contains(&length)
            || keeps_old && length != size
            || must_move
                && (flags & MREMAP_MAYMOVE == 0 || target < old.end && old.start < pages(target, length).end)
        {
            return Err(Errno::INVAL.into());
        }
        let space = self.address_space(call);
        let kept = pages(old.start, size.min(length));
        let first = space.areas_in(pages(old.start, size.max(1))).into_iter().next();
        let (first, area) = first.filter(|(it, _)| it.start == old.start).ok_or(Errno::FAULT)?;
        let start = match flags & MREMAP_FIXED {
            _ if !must_move && length <= size => old.start,
            _ if size == 0 && !area.is_shared => return Err(Errno::INVAL.into()),
            _ if keeps_old && area.view.is_some() => return Err(self.refuse(cases::KEPT_VIEW)),
            _ if first.end < kept.end => return Err(Errno::FAULT.into()),
            0 if !must_move && space.is_free(old.end, length - size) => old.start,
            0 if flags & MREMAP_MAYMOVE == 0 => return Err(Errno::NOMEM.into()),
            0 => space.place(if must_move { target } else { 0 }, length, backing).ok_or(Errno::NOMEM)?,
            _ if target == old.start => return Err(Errno::FAULT.into()),
            _ => fixed(target, length)?,
        };
        if length < size {
            self.munmap(call, kept.end, size - length)?;
        }
        if start != old.start {
            self.move_on_host(call, kept.clone(), start..start + length, flags)?;
            self.address_space(call).remove(if keeps_old { 0..0 } else { kept });
            let view = area.view.and(self.address_space(call).new_view(area.protection).view);
            self.address_space(call).add(start..start + length, Area { view, ..area });
        } else if length > size {
            let last = old.end - PAGE_SIZE..old.end;
            self.on_host(call.thread, &[on_range(Sysno::mremap, &last, PAGE_SIZE + length - size)])?;
            self.address_space(call).add(old.end..start + length, area);
        }
        Ok(start)
    }

    /// The host joins neighbours only in some cases, and most releases move only one mapping at a time.
    fn move_on_host(&mut self, call: &Call, from: Range<u64>, to: Range<u64>, flags: u32) -> io::Result<()> {
        let part = |(start, end): (u64, u64)| {
            let target = to.start + (start - from.start);
            let length = if end == from.end { to.end - target } else { end - start };
            NativeCall::new(
                Sysno::mremap,
                &[start, end - start, length, (flags | MREMAP_FIXED).into(), target],
            )
        };
        let tracee = &mut self.threads[call.thread].tracee;
        let result = tracee.native(&mut self.supervisor.page, &[], &[part((from.start, from.end))])?[0];
        if result != -i64::from(Errno::FAULT.raw_os_error()) {
            return checked(Sysno::mremap, result, &[]).map(drop);
        }
        let maps = call.memory.maps()?;
        let parts = maps
            .lines()
            .filter_map(range_of_mapping)
            .map(|(start, end)| (start.max(from.start), end.min(from.end)));
        self.on_host(call.thread, &Vec::from_iter(parts.filter(|(start, end)| start < end).map(part)))
    }

    /// The host gets only the advice that changes what a program reads.
    pub(super) fn madvise(&mut self, call: &Call, address: u64, length: u64, advice: u32) -> Reply {
        let range = aligned(address, length).ok().filter(|it| it.end < u64::MAX).ok_or(Errno::INVAL)?;
        let for_host = match advice {
            MADV_NORMAL..=MADV_WILLNEED | MADV_MERGEABLE..=MADV_DODUMP | MADV_COLD..=MADV_POPULATE_WRITE => {
                None
            }
            // After `MADV_FREE`, the host would clear a page whenever it needs memory.
            MADV_DONTNEED | MADV_DONTNEED_LOCKED | MADV_FREE => Some(MADV_DONTNEED),
            MADV_REMOVE | MADV_DONTFORK | MADV_DOFORK | MADV_WIPEONFORK | MADV_KEEPONFORK => Some(advice),
            MADV_HWPOISON | MADV_SOFT_OFFLINE => return Err(Errno::PERM.into()),
            _ => return Err(Errno::INVAL.into()),
        };
        for (part, area) in self.address_space(call).areas_in(range.clone()) {
            let lacks = |access| area.protection & access == 0;
            match advice {
                MADV_FREE | MADV_WIPEONFORK if area.view.is_some() => return Err(Errno::INVAL.into()),
                MADV_POPULATE_READ if lacks(PROT_READ) => return Err(Errno::INVAL.into()),
                MADV_POPULATE_WRITE if lacks(PROT_WRITE) => return Err(Errno::INVAL.into()),
                MADV_REMOVE if area.view.is_none() => return Err(Errno::INVAL.into()),
                MADV_REMOVE if !area.is_shared || lacks(PROT_WRITE) => return Err(Errno::ACCESS.into()),
                MADV_DONTFORK | MADV_DOFORK => {
                    self.address_space(call)
                        .add(part.clone(), Area { stays_with_parent: advice == MADV_DONTFORK, ..area });
                }
                _ => {}
            }
            self.on_host(
                call.thread,
                for_host.map(|it| on_range(Sysno::madvise, &part, it.into())).as_slice(),
            )?;
        }
        self.must_be_mapped(call, range)
    }
}
