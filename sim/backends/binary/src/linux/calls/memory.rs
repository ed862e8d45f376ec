//! Handles `mmap`, `brk` and System V shared memory.

use super::addresses::aligned;
use super::mappings::{SharedMapping, pages};
use super::space::{FILE_SIZE_MAX, WRITE_SEALS};
use super::{Call, Halt, Reply};
use crate::guest::Sysno;
use crate::guest::layout::{LOADER_CACHE, PAGE_SIZE, page_up};
use crate::guest::{Area, Backing, Change, NativeCall};
use crate::linux::abi::encode;
use crate::linux::files::Kind;
use crate::linux::fs::{Device, InodeId};
use crate::linux::table::{cases, options};
use crate::linux::{FileId, Linux};
use linux_raw_sys::general::*;
use nix::libc::{
    IPC_CREAT, IPC_EXCL, IPC_PRIVATE, IPC_RMID, IPC_SET, IPC_STAT, SHM_LOCK, SHM_RDONLY, SHM_UNLOCK, shmid_ds,
};
use rustix::io::Errno;
use std::os::unix::ffi::OsStrExt;

/// A segment of System V shared memory.
#[derive(Clone, Copy)]
pub struct Segment {
    key: i32,
    pub inode: InodeId,
    size: u64,
}

/// The arguments of `mmap`, apart from the file.
#[derive(Clone, Copy)]
pub(super) struct Mapping {
    pub(super) address: u64,
    pub(super) length: u64,
    pub(super) protection: u32,
    pub(super) flags: u32,
    pub(super) offset: u64,
}

impl Linux {
    pub(super) fn mmap(&mut self, call: &Call, mapping: Mapping, descriptor: i32) -> Reply {
        let Mapping { address, length, protection, flags, offset } = mapping;
        let is_shared = flags & MAP_SHARED != 0;
        if flags & MAP_HUGETLB != 0 {
            return Err(self.refuse(cases::HUGE_PAGES));
        }
        let id = if flags & MAP_ANONYMOUS == 0 { Some(self.file(call, descriptor)?) } else { None };
        match id.map(|id| &self.files[id]).map(|file| (&file.kind, file.can_read(), file.can_write())) {
            None | Some((Kind::Device(Device::Zero, _), ..)) if !is_shared => self.map_private(call, mapping),
            None | Some((Kind::Device(Device::Zero, _), ..)) => {
                let placed = self.place(call, mapping, Backing::SharedMemory)?;
                // Futexes in the memory are found by its inode, and a snapshot copies it like any file.
                let inode = self.anonymous_file(call, 0)?;
                let tree = &mut self.stores[call.node].tree;
                tree.content(inode).expect("it is a regular file").keep_in_memory();
                tree.resize(inode, placed.length)?;
                self.map_file(call, (inode, None), true, Mapping { offset: 0, ..placed })
            }
            Some((Kind::Regular { .. }, can_read, can_write))
                if !can_read || is_shared && !can_write && protection & PROT_WRITE != 0 =>
            {
                Err(Errno::ACCESS.into())
            }
            Some((Kind::Regular { inode, path, .. }, _, can_write)) => {
                let inode = *inode;
                let path = path.clone();
                let writes = is_shared && protection & PROT_WRITE != 0;
                let is_sealed = self.is_sealed(call, inode, WRITE_SEALS);
                if writes && is_sealed {
                    return Err(Errno::PERM.into());
                }
                let writer = if is_shared && can_write && !is_sealed { id } else { None };
                let address =
                    if address == 0 && path == b"/etc/ld.so.cache" { LOADER_CACHE } else { address };
                let start =
                    self.map_file(call, (inode, writer), writer.is_some(), Mapping { address, ..mapping })?;
                if writes {
                    self.stores[call.node].tree.watch(inode)?;
                }
                if protection & PROT_EXEC != 0 {
                    let content = self.stores[call.node].tree.content(inode).expect("it is a regular file");
                    let end = start + length.min(content.len().saturating_sub(offset));
                    let real = content.real_path(false)?.to_owned();
                    self.code_mapped(call.thread, (start, end, offset), &path, &real)?;
                }
                Ok(start)
            }
            Some(_) => Err(Errno::NODEV.into()),
        }
    }

    /// Has the guest open the real file, map it, and close it again. A file that may change must be the node's own.
    fn map_file(
        &mut self,
        call: &Call,
        (inode, writer): (InodeId, Option<FileId>),
        may_change: bool,
        wanted: Mapping,
    ) -> Reply {
        let Mapping { address, length, protection, flags, offset } =
            self.place(call, wanted, Backing::File { offset: wanted.offset })?;
        let memory = self.memory_mut(call.process);
        let mut area = memory.space.new_view(protection);
        if flags & MAP_SHARED != 0 {
            area = memory.watched(Area { is_shared: true, is_read_only: !may_change, ..area });
        }
        let content = self.stores[call.node].tree.content(inode).expect("it is a regular file");
        let path = content.real_path(may_change)?.to_owned();
        let is_of_host = content.host_path().is_some();
        let calls = vec![
            NativeCall::open(if may_change { O_RDWR } else { O_RDONLY }),
            NativeCall::new(
                Sysno::mmap,
                &[address, length, area.real_protection(), flags.into(), NativeCall::DESCRIPTOR, offset],
            ),
            NativeCall::new(Sysno::close, &[NativeCall::DESCRIPTOR]),
        ];
        self.change_guest(call.thread, Change::calls_with(path.as_os_str().as_bytes(), calls))?;
        if may_change {
            self.charge_file(call.node, inode, 0)?;
        }
        if !is_of_host {
            self.forbid_copy(call.thread);
        }
        self.memory_mut(call.process).space.add(address..address + length, area);
        if flags & MAP_SHARED != 0 {
            self.remember_mapping(
                call,
                SharedMapping { start: address, end: pages(address, length).end, inode, offset, writer },
            );
        }
        Ok(address)
    }

    pub(super) fn brk(&mut self, call: &Call, wanted: u64) -> Reply {
        let (start, end) = self.processes[call.process].heap;
        if wanted < start || wanted - start > 1 << 40 {
            return Ok(end);
        }
        let old = page_up(end);
        let new = page_up(wanted);
        let flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE;
        let changed = match new.cmp(&old) {
            std::cmp::Ordering::Greater => self.map_private(
                call,
                Mapping {
                    address: old,
                    length: new - old,
                    protection: PROT_READ | PROT_WRITE,
                    flags,
                    offset: 0,
                },
            ),
            std::cmp::Ordering::Less => self.munmap(call, new, old - new),
            std::cmp::Ordering::Equal => Ok(0),
        };
        match changed {
            Ok(_) => self.processes[call.process].heap.1 = wanted,
            Err(Halt::Errno(_)) => return Ok(end),
            Err(other) => return Err(other),
        }
        Ok(wanted)
    }

    /// Every mapped page appears to be in memory, whatever the host has done with it.
    pub(super) fn mincore(&mut self, call: &Call, address: u64, length: u64, vector: u64) -> Reply {
        self.must_be_mapped(call, aligned(address, length)?)?;
        let count = length.div_ceil(PAGE_SIZE);
        let ones = [1; PAGE_SIZE as usize];
        for done in (0..count).step_by(ones.len()) {
            call.memory.write(vector.wrapping_add(done), &ones[..(count - done).min(PAGE_SIZE) as usize])?;
        }
        Ok(0)
    }

    pub(super) fn shmget(&mut self, call: &Call, key: i32, size: u64, flags: i32) -> Reply {
        let segments = &self.nodes[call.node].segments;
        match segments.iter().find(|(_, segment)| key != IPC_PRIVATE && segment.key == key) {
            Some(_) if flags & IPC_CREAT != 0 && flags & IPC_EXCL != 0 => Err(Errno::EXIST.into()),
            Some((_, segment)) if size > segment.size => Err(Errno::INVAL.into()),
            Some((id, _)) => Ok(*id as u64),
            None if key != IPC_PRIVATE && flags & IPC_CREAT == 0 => Err(Errno::NOENT.into()),
            None if size == 0 || size > FILE_SIZE_MAX => Err(Errno::INVAL.into()),
            None => {
                let inode = self.anonymous_file(call, page_up(size))?;
                self.stores[call.node].tree.hold(inode);
                self.nodes[call.node].segments.insert(inode.0 as i32, Segment { key, inode, size });
                Ok(inode.0)
            }
        }
    }

    fn segment(&self, call: &Call, id: i32) -> Result<Segment, Errno> {
        self.nodes[call.node].segments.get(&id).copied().ok_or(Errno::INVAL)
    }

    pub(super) fn shmat(&mut self, call: &Call, id: i32, address: u64, flags: i32) -> Reply {
        let Segment { inode, size, .. } = self.segment(call, id)?;
        let protection = if flags & SHM_RDONLY != 0 { PROT_READ } else { PROT_READ | PROT_WRITE };
        let flags = MAP_SHARED | if address == 0 { 0 } else { MAP_FIXED_NOREPLACE };
        self.map_file(
            call,
            (inode, None),
            true,
            Mapping { address, length: size, protection, flags, offset: 0 },
        )
    }

    pub(super) fn shmdt(&mut self, call: &Call, address: u64) -> Reply {
        let mappings = &self.processes[call.process].shared_mappings;
        let end = mappings.iter().find(|mapping| mapping.start == address).ok_or(Errno::INVAL)?.end;
        self.forget_mappings(call, address..end);
        self.munmap(call, address, end - address)
    }

    pub(super) fn shmctl(&mut self, call: &Call, id: i32, command: i32, address: u64) -> Reply {
        // These two have the numbers of other commands of `semctl`. Nothing is ever swapped, so they have nothing to do.
        if [SHM_LOCK, SHM_UNLOCK].contains(&command) {
            return Ok(self.segment(call, id).map(|_| 0)?);
        }
        self.admit(&options::IPC, command as u32)?;
        let Segment { key, inode, size } = self.segment(call, id)?;
        match command {
            IPC_RMID => {
                self.nodes[call.node].segments.remove(&id);
                self.stores[call.node].tree.release(inode);
            }
            IPC_STAT => {
                // PostgreSQL learns from this count whether processes of an earlier server still run.
                let mappings = self.nodes[call.node]
                    .processes
                    .values()
                    .flat_map(|id| &self.processes[*id].shared_mappings);
                let attached = mappings.filter(|mapping| mapping.inode == inode).count() as u64;
                let status = encode!(shmid_ds {
                    shm_perm.__key: key,
                    shm_perm.uid: self.processes[call.process].credentials.user.effective,
                    shm_perm.gid: self.processes[call.process].credentials.group.effective,
                    shm_perm.cuid: self.processes[call.process].credentials.user.effective,
                    shm_perm.cgid: self.processes[call.process].credentials.group.effective,
                    shm_perm.mode: 0o600,
                    shm_segsz: size,
                    shm_nattch: attached,
                });
                call.memory.write(address, &status)?;
            }
            IPC_SET => {}
            _ => return Err(Errno::INVAL.into()),
        }
        Ok(0)
    }
}
