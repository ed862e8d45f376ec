//! Handles the calls that read or change a file's metadata (type, owner, permissions and times), and those that list a
//! directory.

use super::paths::{At, Purpose};
use super::{Call, Halt, Reply};
use crate::linux::abi::{encode, read_timespec, read_timeval};
use crate::linux::credentials::{Owner, UNCHANGED, permit};
use crate::linux::files::Kind;
use crate::linux::fs::proc::ProcEntry;
use crate::linux::fs::proc_net::socket_inode;
use crate::linux::fs::{Body, Device, Inode, InodeId, Mounted, Space, Target, sys};
use crate::linux::permissions::without_set_id;
use crate::linux::{Linux, SECOND, USER};
use linux_raw_sys::general::*;
use rustix::io::Errno;

/// `ST_VALID`, which says that `statfs` has filled in the flags.
const HAS_FLAGS: u32 = 0x20;
const BLOCK: u64 = 4_096;

/// The parts of `struct stat` that differ between files.
#[derive(Default)]
struct Status {
    file_system: u64,
    number: u64,
    mode: u32,
    links: u32,
    owner: Owner,
    size: u64,
    device: u64,
    modified: i64,
}

fn status_of(id: InodeId, inode: &Inode, mounted: Option<Mounted>) -> Status {
    let (size, device) = match &inode.body {
        Body::File(content) => (content.len(), 0),
        Body::Symlink(target) => (target.len() as u64, 0),
        Body::Device(Device::Null) => (0, 0x103),
        Body::Device(Device::Zero) => (0, 0x105),
        Body::Device(Device::Full) => (0, 0x107),
        Body::Device(Device::Random) => (0, 0x109),
        Body::Device(Device::Terminal) => (0, 0x500),
        Body::Device(Device::Watchdog) => (0, 0xa82),
        Body::Directory(_) => (BLOCK, 0),
        Body::Socket | Body::Fifo | Body::Proc => (0, 0),
    };
    let mode = inode.body.file_type() | inode.permissions;
    let owner = inode.owner;
    let file_system = match inode {
        Inode { is_host: true, .. } => sys::ROOT_DEVICE,
        Inode { is_volatile: true, .. } => sys::MEMORY_DEVICE,
        _ => sys::DISK_DEVICE,
    };
    Status {
        file_system: mounted.map_or(file_system, Mounted::device),
        number: id.0,
        mode,
        links: inode.links,
        owner,
        size,
        device,
        modified: inode.modified,
    }
}

impl Linux {
    fn mount_in_container(&self, node: usize, inode: InodeId) -> Option<Mounted> {
        self.sandbox(node).and_then(|_| self.nodes[node].mounts.of(&self.stores[node].tree, inode))
    }

    fn status(&mut self, call: &Call, target: &Target) -> Status {
        let owner = || match target {
            Target::Proc(path) => self.proc_owner(call.process, path),
            Target::Open(id, _) if self.files.contains_key(*id) => self.files[*id].owner,
            _ => self.caller(call).owner(),
        };
        let other = |mode: u32, number: u64| Status {
            file_system: sys::PROC_DEVICE,
            mode,
            number: 1 << 32 | number,
            links: 1,
            owner: owner(),
            ..Status::default()
        };
        match target {
            Target::Inode(id) => status_of(
                *id,
                self.stores[call.node].tree.inode(*id),
                self.mount_in_container(call.node, *id),
            ),
            Target::Proc(path) => {
                let mode = match self.proc_entry(call.process, path) {
                    Some(ProcEntry::Directory) => S_IFDIR | 0o555,
                    Some(ProcEntry::Link(_) | ProcEntry::Descriptor(_)) => S_IFLNK | 0o777,
                    _ if self.may_change_network(call.node, path) => S_IFREG | 0o644,
                    _ if self.is_container(call.node) && crate::sysctls::find(path).is_some() => {
                        S_IFREG | 0o644
                    }
                    Some(ProcEntry::File) | None => S_IFREG | 0o444,
                };
                other(mode, xxhash_rust::xxh3::xxh3_64(path.as_bytes()) >> 33)
            }
            Target::Open(id, mode) if mode & S_IFMT == S_IFSOCK => {
                Status { number: socket_inode(*id).into(), ..other(*mode, 0) }
            }
            Target::Open(id, mode) => {
                let ends = self.files.get(*id).and_then(|file| file.ends());
                let pipe = ends.and_then(|ends| ends.input.or(ends.output));
                let modified = pipe.map_or(0, |pipe| self.pipes[pipe].created);
                Status { modified, ..other(*mode, slotmap::Key::data(id).as_ffi() << 33 >> 33 | 1 << 31) }
            }
        }
    }

    pub(super) fn stat(&mut self, call: &Call, at: At, address: u64) -> Reply {
        let target = self.existing(call, at.to(Purpose::Inspect))?;
        let Status { file_system, number, mode, links, owner, size, device, modified } =
            self.status(call, &target);
        let seconds = modified.div_euclid(SECOND as i64);
        let nanos = modified.rem_euclid(SECOND as i64);
        let bytes = encode!(stat {
            st_dev: file_system,
            st_ino: number,
            st_nlink: links,
            st_mode: mode,
            st_uid: owner.user,
            st_gid: owner.group,
            st_rdev: device,
            st_size: size,
            st_blksize: BLOCK,
            st_blocks: size.next_multiple_of(BLOCK) / 512,
            st_atime: seconds,
            st_atime_nsec: nanos,
            st_mtime: seconds,
            st_mtime_nsec: nanos,
            st_ctime: seconds,
            st_ctime_nsec: nanos,
        });
        Ok(call.memory.write(address, &bytes).map(|()| 0)?)
    }

    pub(super) fn statfs(&mut self, call: &Call, at: At, address: u64) -> Reply {
        self.release_unmapped_files(call.node);
        let (magic, inode) = match self.existing(call, at)? {
            Target::Proc(_) => (PROC_SUPER_MAGIC, None),
            Target::Inode(id) => (EXT4_SUPER_MAGIC, Some(id)),
            Target::Open(..) => (EXT4_SUPER_MAGIC, None),
        };
        let mounted = inode.and_then(|id| self.mount_in_container(call.node, id));
        let space: Space =
            inode.and_then(|id| self.stores[call.node].tree.space(id).cloned()).unwrap_or_default();
        let bytes = encode!(statfs {
            f_type: mounted.map_or(magic, |it| it.format.magic),
            f_flags: mounted.map_or(0, |it| HAS_FLAGS | u32::from(it.is_read_only)),
            f_bsize: BLOCK,
            f_frsize: BLOCK,
            f_blocks: space.size(),
            f_bfree: space.free(),
            f_bavail: space.free(),
            f_files: 1 << 23,
            f_ffree: 1 << 22,
            f_namelen: NAME_MAX,
        });
        Ok(call.memory.write(address, &bytes).map(|()| 0)?)
    }

    pub(super) fn access(&mut self, call: &Call, at: At, wanted: u32, flags: u32) -> Reply {
        if flags & AT_EACCESS != 0 || !self.is_container(call.node) {
            return self.effective_access(call, at, wanted);
        }
        let real = self.caller(call).as_real_user();
        let own = std::mem::replace(&mut self.processes[call.process].credentials, real);
        let reply = self.effective_access(call, at, wanted);
        self.processes[call.process].credentials = own;
        reply
    }

    fn effective_access(&mut self, call: &Call, at: At, wanted: u32) -> Reply {
        if wanted & !(R_OK | W_OK | X_OK) != 0 {
            return Err(Errno::INVAL.into());
        }
        let target = self.existing(call, at.to(Purpose::Inspect))?;
        self.check_target(call.process, &target, wanted)?;
        let is_checked = self.is_container(call.node) && matches!(target, Target::Inode(_));
        let is_executable = is_checked || self.status(call, &target).mode & 0o111 != 0;
        if wanted & X_OK != 0 && !is_executable { Err(Errno::ACCESS.into()) } else { Ok(0) }
    }

    /// A file whose metadata a call is about to change, with its present status.
    fn changeable(&mut self, call: &Call, at: At) -> Result<(Target, Status), Errno> {
        let target = self.existing(call, at)?;
        if let Target::Inode(inode) = target {
            self.check_mount(call.node, inode)?;
        }
        let status = self.status(call, &target);
        Ok((target, status))
    }

    /// Stores an owner, permissions and a time. The files of `/proc` have nothing to change.
    fn set_status(
        &mut self,
        call: &Call,
        target: &Target,
        Status { owner, mode, modified, .. }: Status,
    ) -> Reply {
        match *target {
            Target::Inode(id) => {
                let inode = self.stores[call.node].tree.inode_mut(id);
                inode.owner = owner;
                inode.permissions = mode & 0o7777;
                inode.modified = modified;
                self.report_use(call.node, id, IN_ATTRIB);
            }
            Target::Open(id, _) if self.is_container(call.node) && self.files.contains_key(id) => {
                self.files[id].owner = owner;
                self.files[id].permissions = mode & 0o7777;
            }
            _ => {}
        }
        Ok(0)
    }

    pub(super) fn chmod(&mut self, call: &Call, at: At, mut mode: u32) -> Reply {
        let (target, status) = self.changeable(call, at)?;
        if let Some(caller) = self.confined(call.process) {
            permit(caller.owns(status.owner))?;
            if !caller.keeps_set_group(status.owner) {
                mode &= !S_ISGID;
            }
        }
        self.set_status(call, &target, Status { mode, ..status })
    }

    pub(super) fn chown(&mut self, call: &Call, at: At, ids: [i32; 2]) -> Reply {
        let (target, status) = self.changeable(call, at)?;
        let [user, group] = ids.map(|id| Some(id as u32).filter(|id| *id != UNCHANGED));
        let Some(caller) = self.confined(call.process) else {
            // The one user of a plain node is not root, and so cannot give a file away.
            return Ok(permit(user.into_iter().chain(group).all(|id| id == USER)).map(|()| 0)?);
        };
        let old = status.owner;
        let owner = Owner { user: user.unwrap_or(old.user), group: group.unwrap_or(old.group) };
        let stays_own = [old.user, owner.user] == [caller.owner().user; 2]
            && (owner.group == old.group || caller.is_in(owner.group));
        permit(caller.has(CAP_CHOWN) || stays_own || user.or(group).is_none())?;
        let mode = if status.mode & S_IFMT == S_IFDIR { status.mode } else { without_set_id(status.mode) };
        permit(mode == status.mode || caller.owns(old))?;
        self.set_status(call, &target, Status { owner, mode, ..status })
    }

    /// The owner of a file may set any time. Others may set the present time if they may write to the file.
    fn set_time(&mut self, call: &Call, at: At, time: Option<i64>, is_now: bool) -> Reply {
        let (target, status) = self.changeable(call, at)?;
        if self.confined(call.process).is_some_and(|caller| !caller.owns(status.owner)) {
            permit(is_now)?;
            self.check_target(call.process, &target, W_OK)?;
        }
        self.set_status(call, &target, Status { modified: time.unwrap_or(status.modified), ..status })
    }

    pub(super) fn utimensat(&mut self, call: &Call, at: At, address: u64) -> Reply {
        let now = u64::from(UTIME_NOW);
        let [_, accessed, _, modified] =
            if address == 0 { [now; 4] } else { call.memory.read_words(address)? };
        let time = match modified {
            nanos if nanos == now => Some(self.wall(call.node)),
            nanos if nanos == u64::from(UTIME_OMIT) => None,
            _ => Some(read_timespec(call.memory, address + 16)? as i64),
        };
        self.set_time(call, at, time, [accessed, modified] == [now; 2])
    }

    /// `utime`, or `utimes` with its microseconds.
    pub(super) fn utimes(&mut self, call: &Call, at: At, times: u64, has_micros: bool) -> Reply {
        let time = match times {
            0 => self.wall(call.node),
            address if has_micros => read_timeval(call.memory, address.wrapping_add(16))? as i64,
            address => (call.memory.read_words::<2>(address)?[1] as i64).saturating_mul(SECOND as i64),
        };
        self.set_time(call, at, Some(time), times == 0)
    }

    /// The name, inode number and type of each entry.
    fn listing(&mut self, call: &Call, target: &Target) -> Vec<(Vec<u8>, u64, u32)> {
        let mut entries = vec![(b".".to_vec(), target.clone()), (b"..".to_vec(), target.clone())];
        match target {
            Target::Inode(id) => {
                let tree = &mut self.stores[call.node].tree;
                entries[1].1 = Target::Inode(tree.directory(*id).map_or(*id, |directory| directory.parent));
                entries.extend(tree.list(*id).into_iter().map(|(name, inode)| (name, Target::Inode(inode))));
            }
            Target::Proc(path) => {
                let names = self.proc_names(call.process, path).into_iter();
                entries
                    .extend(names.map(|name| (name.clone().into(), Target::Proc(format!("{path}/{name}")))));
            }
            Target::Open(..) => {}
        }
        let describe = |(name, target)| {
            let status = self.status(call, &target);
            (name, status.number, status.mode >> 12)
        };
        entries.into_iter().map(describe).collect()
    }

    pub(super) fn getdents(
        &mut self,
        call: &Call,
        descriptor: i32,
        address: u64,
        size: u32,
    ) -> Result<u64, Halt> {
        let id = self.file(call, descriptor)?;
        let Kind::Directory { target, entries, .. } = &self.files[id].kind else {
            return Err(Errno::NOTDIR.into());
        };
        if matches!(target, Target::Inode(inode) if self.stores[call.node].tree.inode(*inode).links == 0) {
            return Err(Errno::NOENT.into());
        }
        let fresh = entries.is_none().then(|| target.clone()).map(|target| self.listing(call, &target));
        let Kind::Directory { entries, position, .. } = &mut self.files[id].kind else {
            unreachable!("it was checked")
        };
        let entries = entries.get_or_insert_with(|| fresh.unwrap_or_default());
        let mut bytes = Vec::new();
        let mut next = *position;
        for (name, number, kind) in entries.iter().skip(next) {
            let name_at = std::mem::offset_of!(linux_dirent64, d_name);
            let length = (name_at + name.len() + 1).next_multiple_of(8);
            if bytes.len() + length > size as usize {
                break;
            }
            next += 1;
            let end = bytes.len() + length;
            let header = [
                &number.to_le_bytes()[..],
                &next.to_le_bytes(),
                &(length as u16).to_le_bytes(),
                &[*kind as u8],
            ];
            bytes.extend(header.into_iter().flatten().chain(name));
            bytes.resize(end, 0);
        }
        if bytes.is_empty() && next < entries.len() {
            return Err(Errno::INVAL.into());
        }
        call.memory.write(address, &bytes)?;
        *position = next;
        Ok(bytes.len() as u64)
    }
}
