//! inotify, which tells a process about changes to its node's files.

use super::paths::At;
use super::{Call, Halt, Reply};
use crate::linux::abi::Buffers;
use crate::linux::files::Kind;
use crate::linux::fs::{InodeId, Target};
use crate::linux::table::cases;
use crate::linux::waiting::Channel;
use crate::linux::{FileId, Linux};
use linux_raw_sys::general::*;
use rustix::io::Errno;
use std::collections::{BTreeMap, VecDeque};

/// The default of `fs.inotify.max_queued_events`.
const QUEUE_MAX: usize = 16_384;
const OPTIONS: u32 = IN_ONLYDIR | IN_DONT_FOLLOW | IN_EXCL_UNLINK | IN_MASK_CREATE | IN_MASK_ADD | IN_ONESHOT;
const HEADER: usize = 16;

/// One instance. Its watches are kept by its node.
#[derive(Clone, Default)]
pub struct Inotify {
    /// Each is a `struct inotify_event` with its name.
    pub events: VecDeque<Vec<u8>>,
    last_watch: i32,
}

/// The watches of a node: for each inode and instance, the watch's number and mask.
#[derive(Clone, Default)]
pub struct Watches {
    by_inode: BTreeMap<InodeId, BTreeMap<FileId, (i32, u32)>>,
    last_cookie: u32,
}

impl Watches {
    pub fn forget(&mut self, instance: FileId) {
        self.by_inode.retain(|_, watches| {
            watches.remove(&instance);
            !watches.is_empty()
        });
    }
}

fn event(watch: i32, mask: u32, cookie: u32, name: &[u8]) -> Vec<u8> {
    let length = if name.is_empty() { 0 } else { (name.len() + 1).next_multiple_of(HEADER) };
    let mut bytes =
        [[watch as u32, mask, cookie, length as u32].map(u32::to_le_bytes).as_flattened(), name].concat();
    bytes.resize(HEADER + length, 0);
    bytes
}

impl Linux {
    pub(super) fn inotify_init(&mut self, call: &Call, flags: u32) -> Reply {
        if flags & !(O_CLOEXEC | O_NONBLOCK) != 0 {
            return Err(Errno::INVAL.into());
        }
        self.new_descriptor(call, Kind::Inotify(Inotify::default()), flags)
    }

    fn instance(&self, call: &Call, descriptor: i32) -> Result<FileId, Errno> {
        let id = self.file(call, descriptor)?;
        if matches!(self.files[id].kind, Kind::Inotify(_)) { Ok(id) } else { Err(Errno::INVAL) }
    }

    fn inotify(&mut self, id: FileId) -> &mut Inotify {
        let Kind::Inotify(inotify) = &mut self.files[id].kind else { unreachable!("the caller has checked") };
        inotify
    }

    pub(super) fn add_watch(&mut self, call: &Call, descriptor: i32, path: u64, mask: u32) -> Reply {
        let known = IN_ALL_EVENTS | OPTIONS | IN_UNMOUNT | IN_Q_OVERFLOW | IN_IGNORED | IN_ISDIR;
        if mask == 0 || mask & !known != 0 || mask & IN_MASK_ADD != 0 && mask & IN_MASK_CREATE != 0 {
            return Err(Errno::INVAL.into());
        }
        let id = self.instance(call, descriptor)?;
        let at = At::here(path).with(if mask & IN_DONT_FOLLOW == 0 { 0 } else { AT_SYMLINK_NOFOLLOW });
        let inode = match self.existing(call, at)? {
            target if mask & IN_ONLYDIR != 0 && !self.is_directory(call.process, &target) => {
                return Err(Errno::NOTDIR.into());
            }
            Target::Inode(inode) => inode,
            _ => return Err(self.refuse(cases::WATCH_IN_PROC)),
        };
        let unused = self.inotify(id).last_watch + 1;
        let watches = self.stores[call.node].watches.by_inode.entry(inode).or_default();
        let (watch, before) = watches.entry(id).or_insert((unused, 0));
        if *watch != unused && mask & IN_MASK_CREATE != 0 {
            return Err(Errno::EXIST.into());
        }
        *before = if mask & IN_MASK_ADD == 0 { mask } else { mask | *before };
        let watch = *watch;
        self.inotify(id).last_watch = watch.max(unused - 1);
        Ok(watch as u64)
    }

    pub(super) fn remove_watch(&mut self, call: &Call, descriptor: i32, watch: i32) -> Reply {
        let id = self.instance(call, descriptor)?;
        let mut all = self.stores[call.node].watches.by_inode.iter();
        let (inode, _) =
            all.find(|(_, watches)| watches.get(&id).is_some_and(|it| it.0 == watch)).ok_or(Errno::INVAL)?;
        self.end_watch(call.node, *inode, id);
        Ok(0)
    }

    fn end_watch(&mut self, node: usize, inode: InodeId, id: FileId) {
        let by_inode = &mut self.stores[node].watches.by_inode;
        let Some((watch, _)) = by_inode.get_mut(&inode).and_then(|watches| watches.remove(&id)) else {
            return;
        };
        by_inode.retain(|_, watches| !watches.is_empty());
        self.queue_event(id, event(watch, IN_IGNORED, 0, b""));
    }

    fn queue_event(&mut self, id: FileId, event: Vec<u8>) {
        let events = &mut self.inotify(id).events;
        let event = if events.len() < QUEUE_MAX { event } else { self::event(-1, IN_Q_OVERFLOW, 0, b"") };
        // Linux merges an event with an equal one that has not been read yet.
        if events.back() != Some(&event) {
            events.push_back(event);
            self.notify(Channel::File(id));
        }
    }

    pub(super) fn read_events(
        &mut self,
        call: &mut Call,
        id: FileId,
        buffers: &Buffers,
    ) -> Result<usize, Halt> {
        let events = &mut self.inotify(id).events;
        let mut bytes = Vec::new();
        if events.is_empty() {
            return Err(self.would_block(call, id, 0, false));
        }
        while events.front().is_some_and(|event| bytes.len() + event.len() <= buffers.len()) {
            bytes.extend(events.pop_front().into_iter().flatten());
        }
        if bytes.is_empty() { Err(Errno::INVAL.into()) } else { Ok(buffers.fill(&bytes)?) }
    }

    /// Tells the watches of one inode about an event, which concerns the inode itself or one of its entries.
    fn notify_watches(&mut self, node: usize, inode: InodeId, mask: u32, (cookie, name): (u32, &[u8])) {
        let Some(watches) = self.stores[node].watches.by_inode.get(&inode).cloned() else { return };
        for (id, (watch, wanted)) in watches {
            let is_wanted = wanted & mask & IN_ALL_EVENTS != 0;
            if is_wanted {
                self.queue_event(id, event(watch, mask, cookie, name));
            }
            if mask == IN_DELETE_SELF || is_wanted && wanted & IN_ONESHOT != 0 {
                self.end_watch(node, inode, id);
            }
        }
    }

    fn kind_of(&self, node: usize, inode: InodeId) -> u32 {
        if self.stores[node].tree.directory(inode).is_some() { IN_ISDIR } else { 0 }
    }

    /// Reports that a file was opened, read, changed or closed.
    pub(in crate::linux) fn report_use(&mut self, node: usize, inode: InodeId, mask: u32) {
        let tree = &self.stores[node].tree;
        let watched = &self.stores[node].watches.by_inode;
        if watched.is_empty() {
            return;
        }
        let names = |folder: &InodeId| tree.name_of(*folder, inode).map(|name| (*folder, name.to_owned()));
        let names: Vec<_> = watched.keys().filter_map(names).collect();
        let mask = mask | self.kind_of(node, inode);
        names.into_iter().for_each(|(folder, name)| self.notify_watches(node, folder, mask, (0, &name)));
        self.notify_watches(node, inode, mask, (0, b""));
    }

    /// Reports new, removed or renamed entries, before the tree is changed. A rename has the source first.
    pub(in crate::linux) fn report_names(
        &mut self,
        node: usize,
        entries: &[(InodeId, Vec<u8>, Option<InodeId>)],
    ) {
        if self.stores[node].watches.by_inode.is_empty() {
            return;
        }
        let tree = &mut self.stores[node].tree;
        let before: Vec<Option<InodeId>> =
            entries.iter().map(|(folder, name, _)| tree.look_up(*folder, name)).collect();
        match (entries, &before[..]) {
            ([(folder, name, Some(inode))], _) => {
                self.notify_watches(node, *inode, IN_ATTRIB, (0, b""));
                self.notify_watches(node, *folder, IN_CREATE | self.kind_of(node, *inode), (0, name));
            }
            ([(folder, name, None)], [Some(inode)]) => {
                self.report_unlinked(node, *inode, true);
                self.notify_watches(node, *folder, IN_DELETE | self.kind_of(node, *inode), (0, name));
            }
            ([(source, from, swapped), (target, to, Some(moved))], [_, replaced]) => {
                let replaced = if swapped.is_none() { *replaced } else { None };
                self.report_move(node, *moved, [(*source, from), (*target, to)], replaced);
                swapped
                    .iter()
                    .for_each(|other| self.report_move(node, *other, [(*target, to), (*source, from)], None));
                if let Some(inode) = replaced {
                    self.report_unlinked(node, inode, false);
                }
            }
            _ => {}
        }
    }

    fn report_move(
        &mut self,
        node: usize,
        inode: InodeId,
        places: [(InodeId, &[u8]); 2],
        replaced: Option<InodeId>,
    ) {
        self.stores[node].watches.last_cookie += 1;
        let cookie = self.stores[node].watches.last_cookie;
        let kind = self.kind_of(node, inode);
        for ((folder, name), mask) in places.into_iter().zip([IN_MOVED_FROM, IN_MOVED_TO]) {
            self.notify_watches(node, folder, mask | kind, (cookie, name));
        }
        replaced
            .into_iter()
            .for_each(|replaced| self.notify_watches(node, replaced, IN_ATTRIB | kind, (0, b"")));
        self.notify_watches(node, inode, IN_MOVE_SELF, (0, b""));
    }

    /// Reports that an inode is about to lose a name.
    fn report_unlinked(&mut self, node: usize, inode: InodeId, reports_count: bool) {
        if reports_count && self.kind_of(node, inode) == 0 {
            self.notify_watches(node, inode, IN_ATTRIB, (0, b""));
        }
        if self.stores[node].tree.inode(inode).links == 1 {
            self.notify_watches(node, inode, IN_DELETE_SELF, (0, b""));
        }
    }
}
