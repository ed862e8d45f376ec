//! Handles the calls that read or change a file's metadata (type, owner, permissions and times), and those that list a
//! directory.

use super::paths::At;
use super::{Call, Halt, Reply};
use crate::linux::abi::{encode, read_timespec, read_timeval};
use crate::linux::files::Kind;
use crate::linux::fs::proc::ProcEntry;
use crate::linux::fs::proc_net::socket_inode;
use crate::linux::fs::{Body, Device, Inode, InodeId, Target, sys};
use crate::linux::{Linux, SECOND, USER};
use linux_raw_sys::general::*;
use rustix::io::Errno;

const BLOCK: u64 = 4_096;
/// The blocks of the disk, of which half are free unless a fault has filled it.
const DISK_BLOCKS: u64 = (128 << 30) / BLOCK;

/// The parts of `struct stat` that differ between files.
#[derive(Default)]
struct Status {
    file_system: u64,
    number: u64,
    mode: u32,
    links: u32,
    owner: u32,
    size: u64,
    device: u64,
    modified: i64,
}

fn status_of(id: InodeId, inode: &Inode) -> Status {
    let (size, device) = match &inode.body {
        Body::File(content) => (content.len(), 0),
        Body::Symlink(target) => (target.len() as u64, 0),
        Body::Device(Device::Null) => (0, 0x103),
        Body::Device(Device::Zero) => (0, 0x105),
        Body::Device(Device::Random) => (0, 0x109),
        Body::Device(Device::Terminal) => (0, 0x500),
        Body::Directory(_) => (BLOCK, 0),
        Body::Socket | Body::Fifo | Body::Proc => (0, 0),
    };
    let (mode, owner) = (inode.body.file_type() | inode.permissions, if inode.is_host { 0 } else { USER });
    let file_system = match inode {
        Inode { is_host: true, .. } => sys::ROOT_DEVICE,
        Inode { is_volatile: true, .. } => sys::MEMORY_DEVICE,
        _ => sys::DISK_DEVICE,
    };
    Status {
        file_system,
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
    fn status(&mut self, call: &Call, target: &Target) -> Status {
        let other = |mode: u32, number: u64| Status {
            file_system: sys::PROC_DEVICE,
            mode,
            number: 1 << 32 | number,
            links: 1,
            owner: USER,
            ..Status::default()
        };
        match target {
            Target::Inode(id) => status_of(*id, self.nodes[call.node].tree.inode(*id)),
            Target::Proc(path) => {
                let mode = match self.proc_entry(call.process, path) {
                    Some(ProcEntry::Directory) => S_IFDIR | 0o555,
                    Some(ProcEntry::Link(_) | ProcEntry::Descriptor(_)) => S_IFLNK | 0o777,
                    _ if self.may_change_network(call.node, path) => S_IFREG | 0o644,
                    Some(ProcEntry::File) | None => S_IFREG | 0o444,
                };
                other(mode, xxhash_rust::xxh3::xxh3_64(path.as_bytes()) >> 33)
            }
            Target::Open(id, mode) if mode & S_IFMT == S_IFSOCK => {
                Status { number: socket_inode(*id).into(), ..other(*mode, 0) }
            }
            Target::Open(id, mode) => other(*mode, slotmap::Key::data(id).as_ffi() << 33 >> 33 | 1 << 31),
        }
    }

    pub(super) fn stat(&mut self, call: &Call, at: At, address: u64) -> Reply {
        let target = self.existing(call, at)?;
        let Status { file_system, number, mode, links, owner, size, device, modified } =
            self.status(call, &target);
        let (seconds, nanos) = (modified.div_euclid(SECOND as i64), modified.rem_euclid(SECOND as i64));
        let bytes = encode!(stat {
            st_dev: file_system,
            st_ino: number,
            st_nlink: links,
            st_mode: mode,
            st_uid: owner,
            st_gid: owner,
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
        let magic = if matches!(self.existing(call, at)?, Target::Proc(_)) {
            PROC_SUPER_MAGIC
        } else {
            EXT4_SUPER_MAGIC
        };
        let free = if self.nodes[call.node].disk.faults.is_full() { 0 } else { DISK_BLOCKS / 2 };
        let bytes = encode!(statfs {
            f_type: magic,
            f_bsize: BLOCK,
            f_frsize: BLOCK,
            f_blocks: DISK_BLOCKS,
            f_bfree: free,
            f_bavail: free,
            f_files: 1 << 23,
            f_ffree: 1 << 22,
            f_namelen: NAME_MAX,
        });
        Ok(call.memory.write(address, &bytes).map(|()| 0)?)
    }

    pub(super) fn access(&mut self, call: &Call, at: At, wanted: u32) -> Reply {
        if wanted & !(R_OK | W_OK | X_OK) != 0 {
            return Err(Errno::INVAL.into());
        }
        let target = self.existing(call, at)?;
        let is_executable = self.status(call, &target).mode & 0o111 != 0;
        let is_protected =
            matches!(target, Target::Inode(inode) if self.nodes[call.node].tree.inode(inode).is_read_only());
        if wanted & X_OK != 0 && !is_executable || wanted & W_OK != 0 && is_protected {
            Err(Errno::ACCESS.into())
        } else {
            Ok(0)
        }
    }

    /// Changes the inode behind a path. Pipes, sockets and `/proc` have nothing to change.
    fn change_inode(&mut self, call: &Call, at: At, change: impl FnOnce(&mut Inode)) -> Reply {
        if let Target::Inode(inode) = self.existing(call, at)? {
            change(self.nodes[call.node].tree.inode_mut(inode));
            self.report_use(call.node, inode, IN_ATTRIB);
        }
        Ok(0)
    }

    pub(super) fn chmod(&mut self, call: &Call, at: At, mode: u32) -> Reply {
        self.change_inode(call, at, |inode| inode.permissions = mode & 0o7777)
    }

    /// There is only one user, who is not root and so cannot give a file away.
    pub(super) fn chown(&mut self, call: &Call, at: At, owners: [i32; 2]) -> Reply {
        self.existing(call, at)?;
        let keeps_user = owners.iter().all(|owner| matches!(*owner as u32, USER | u32::MAX));
        if keeps_user { Ok(0) } else { Err(Errno::PERM.into()) }
    }

    pub(super) fn utimensat(&mut self, call: &Call, at: At, address: u64) -> Reply {
        let time =
            match if address == 0 { UTIME_NOW.into() } else { call.memory.read_words::<4>(address)?[3] } {
                nanos if nanos == u64::from(UTIME_NOW) => Some(self.wall(call.node)),
                nanos if nanos == u64::from(UTIME_OMIT) => None,
                _ => Some(read_timespec(call.memory, address + 16)? as i64),
            };
        self.change_inode(call, at, |inode| inode.modified = time.unwrap_or(inode.modified))
    }

    /// `utime`, or `utimes` with its microseconds.
    pub(super) fn utimes(&mut self, call: &Call, at: At, times: u64, has_micros: bool) -> Reply {
        let time = match times {
            0 => self.wall(call.node),
            address if has_micros => read_timeval(call.memory, address.wrapping_add(16))? as i64,
            address => (call.memory.read_words::<2>(address)?[1] as i64).saturating_mul(SECOND as i64),
        };
        self.change_inode(call, at, |inode| inode.modified = time)
    }

    /// The name, inode number and type of each entry.
    fn listing(&mut self, call: &Call, target: &Target) -> Vec<(Vec<u8>, u64, u32)> {
        let mut entries = vec![(b".".to_vec(), target.clone()), (b"..".to_vec(), target.clone())];
        match target {
            Target::Inode(id) => {
                let tree = &mut self.nodes[call.node].tree;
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
        if matches!(target, Target::Inode(inode) if self.nodes[call.node].tree.inode(*inode).links == 0) {
            return Err(Errno::NOENT.into());
        }
        let fresh = entries.is_none().then(|| target.clone()).map(|target| self.listing(call, &target));
        let Kind::Directory { entries, position, .. } = &mut self.files[id].kind else {
            unreachable!("it was checked")
        };
        let entries = entries.get_or_insert_with(|| fresh.unwrap_or_default());
        let (mut bytes, mut next) = (Vec::new(), *position);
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
