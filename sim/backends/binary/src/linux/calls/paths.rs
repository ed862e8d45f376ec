//! Handles the calls that open, create, link, rename and remove files. `linux::permissions` says who may do so.

use super::sync::opener;
use super::{Call, Halt, Reply};
use crate::linux::credentials::permit;
use crate::linux::files::{Descriptor, Ends, Kind};
use crate::linux::fs::{Body, Device, Follow, InodeId, Resolved, Restrictions, Target};
use crate::linux::pipes::{PIPE_CAPACITY, Pipe};
use crate::linux::sdk::LIBRARY;
use crate::linux::table::cases;
use crate::linux::waiting::{Channel, OnSignal};
use crate::linux::{FileId, Linux, ProcessId};
use firedrill_simulator::shared::disk::WHOLE;
use linux_raw_sys::general::*;
use rustix::io::Errno;

/// The flags of `open` that `F_GETFL` does not return.
const CREATION_FLAGS: u32 = O_CREAT | O_EXCL | O_NOCTTY | O_TRUNC | O_CLOEXEC;
/// The flags of `open` that count together with `O_PATH`.
pub(super) const PATH_FLAGS: u32 = O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;

/// A path as the calls that end in `at` take it.
#[derive(Clone, Copy)]
pub(super) struct At {
    directory: i32,
    /// The address of the path. `None` stands for the descriptor itself.
    path: Option<u64>,
    flags: u32,
    limits: Restrictions,
    purpose: Purpose,
}

/// The reason for which a call names a file. Only calls that change nothing find the library for Antithesis.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Inspect,
    Read,
    Other,
}

impl At {
    pub(super) fn new(directory: i32, path: u64) -> At {
        At { directory, path: Some(path), flags: 0, limits: Restrictions::default(), purpose: Purpose::Other }
    }

    pub(super) fn here(path: u64) -> At {
        At::new(AT_FDCWD, path)
    }

    pub(super) fn descriptor(descriptor: i32) -> At {
        At { path: None, flags: AT_EMPTY_PATH, ..At::new(descriptor, 0) }
    }

    fn text(self, call: &Call) -> Result<Vec<u8>, Errno> {
        self.path.map_or(Ok(Vec::new()), |address| call.memory.read_string(address, PATH_MAX as usize))
    }

    /// With `AT_SYMLINK_NOFOLLOW` or `AT_EMPTY_PATH`.
    pub(super) fn with(self, flags: u32) -> At {
        At { flags, ..self }
    }

    pub(super) fn to(self, purpose: Purpose) -> At {
        At { purpose, ..self }
    }

    pub(super) fn within(self, limits: Restrictions) -> At {
        At { limits, ..self }
    }

    /// As [`At::with`] for a caller's flags, among which the call knows those two and `others`.
    pub(super) fn checked(self, flags: u32, others: u32) -> Result<At, Errno> {
        let known = AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH | others;
        if flags & !known == 0 { Ok(self.with(flags)) } else { Err(Errno::INVAL) }
    }
}

/// The last name of a path that a call creates, removes or renames.
struct Name {
    /// It is `None` for `.`, `..`, `/` and the entries of `/proc`.
    place: Option<(InodeId, Vec<u8>)>,
    target: Option<Target>,
    /// The last component as it was written.
    text: Vec<u8>,
    ends_with_slash: bool,
}

impl Name {
    /// Its folder, its text and what it stands for, if a call can change that.
    fn entry(&self) -> Option<(InodeId, Vec<u8>, Option<InodeId>)> {
        let (directory, name) = self.place.clone()?;
        match self.target {
            None => Some((directory, name, None)),
            Some(Target::Inode(inode)) => Some((directory, name, Some(inode))),
            Some(_) => None,
        }
    }
}

/// The permissions that `open` needs with these flags.
fn needed_for(flags: u32) -> u32 {
    let reads = if flags & O_ACCMODE == O_WRONLY { 0 } else { R_OK };
    reads | if flags & (O_ACCMODE | O_TRUNC) == O_RDONLY { 0 } else { W_OK }
}

impl Linux {
    fn locate(&mut self, call: &Call, at: At, follow: Follow) -> Result<Resolved, Errno> {
        let path = at.text(call)?;
        let start = match at.directory {
            _ if path.is_empty() && at.flags & AT_EMPTY_PATH == 0 => return Err(Errno::NOENT),
            _ if path.starts_with(b"/") && at.limits.0 & RESOLVE_IN_ROOT == 0 => {
                Target::Inode(self.processes[call.process].root)
            }
            AT_FDCWD if at.path.is_some() => Target::Inode(self.processes[call.process].directory),
            descriptor => self.target_of(self.file_or_path(call, descriptor)?),
        };
        if path.is_empty() {
            return Ok(Resolved { place: None, target: Some(start) });
        }
        if at.purpose != Purpose::Other && self.is_path_of_library(call.process, &start, &path) {
            // The SDKs of Go and C++ abort if they see the library and cannot load it. Otherwise they write to a file.
            let is_there = at.purpose == Purpose::Read || self.can_load_libraries(call.process);
            let target = is_there.then(|| Target::Inode(self.library_file(call.node)));
            return Ok(Resolved { place: None, target });
        }
        self.resolve_within(call.process, start, &path, follow, at.limits)
    }

    /// What a path stands for, which must exist.
    pub(super) fn existing(&mut self, call: &Call, at: At) -> Result<Target, Errno> {
        let follow = if at.flags & AT_SYMLINK_NOFOLLOW == 0 { Follow::Yes } else { Follow::No };
        self.locate(call, at, follow)?.target.ok_or(Errno::NOENT)
    }

    fn last_name(&mut self, call: &Call, at: At) -> Result<Name, Errno> {
        let Resolved { place, target } = self.locate(call, at, Follow::Never)?;
        let path = at.text(call)?;
        let text =
            path.rsplit(|byte| *byte == b'/').find(|name| !name.is_empty()).unwrap_or_default().to_vec();
        Ok(Name { place, target, text, ends_with_slash: path.ends_with(b"/") })
    }

    /// The place of a new name. Only that of a new folder may end with a slash.
    fn vacancy(&mut self, call: &Call, at: At, is_directory: bool) -> Result<(InodeId, Vec<u8>), Errno> {
        let name = self.last_name(call, at)?;
        if name.target.is_some() {
            return Err(Errno::EXIST);
        }
        let place = name.place.ok_or(Errno::EXIST)?;
        let is_removed = self.stores[call.node].tree.inode(place.0).links == 0;
        if is_removed || name.ends_with_slash && !is_directory { Err(Errno::NOENT) } else { Ok(place) }
    }

    /// Creates an inode under a name.
    pub(super) fn create(
        &mut self,
        call: &Call,
        (directory, name): (InodeId, Vec<u8>),
        body: Body,
        mode: u32,
    ) -> Result<InodeId, Halt> {
        let now = self.wall(call.node);
        let umask = self.processes[call.process].umask;
        self.check_entry(call.process, directory, None)?;
        let parent = self.stores[call.node].tree.inode(directory);
        let is_volatile = parent.is_volatile;
        if parent.links == 0 {
            return Err(Errno::NOENT.into());
        }
        let blocks = body.blocks(is_volatile);
        if !self.finds_space(call.node, directory, &|tree| blocks <= tree.free_blocks(directory))? {
            return Err(Errno::NOSPC.into());
        }
        let permissions = if matches!(body, Body::Symlink(_)) { 0o777 } else { mode & 0o7777 & !umask };
        let is_file = matches!(body, Body::File(_));
        let tree = self.storage(call.node);
        let inode = tree.create(body, permissions, now);
        tree.adopt(directory, inode);
        tree.take_blocks(inode, blocks);
        self.assign_owner(call.process, directory, inode);
        let entries = vec![(directory, name, Some(inode))];
        self.report_names(call.node, &entries);
        let tree = &mut self.stores[call.node].tree;
        tree.change(entries, now);
        if is_file && !is_volatile {
            tree.volume(inode).create(inode.0);
        }
        Ok(inode)
    }

    /// A file in memory that has no name.
    pub(super) fn anonymous_file(&mut self, call: &Call, length: u64) -> Result<InodeId, Halt> {
        let now = self.wall(call.node);
        let owner = self.caller(call).owner();
        let tree = &mut self.stores[call.node].tree;
        let inode = tree.create(tree.file_with(&[]), 0o777, now);
        let file = tree.inode_mut(inode);
        file.is_volatile = true;
        file.owner = owner;
        file.file_system = inode;
        tree.resize(inode, length)?;
        Ok(inode)
    }

    pub(super) fn memfd_create(&mut self, call: &Call, name: u64, flags: u32) -> Reply {
        let path = [b"/memfd:", &call.memory.read_string(name, 250)?[..]].concat();
        let inode = self.anonymous_file(call, 0)?;
        if flags & MFD_ALLOW_SEALING != 0 {
            self.stores[call.node].tree.inode_mut(inode).seals = 0;
        }
        let flags = O_RDWR | O_LARGEFILE | if flags & MFD_CLOEXEC != 0 { O_CLOEXEC } else { 0 };
        self.new_descriptor(call, Kind::Regular { inode, offset: 0, path }, flags)
    }

    pub(super) fn open(&mut self, call: &mut Call, at: At, given: u32, mode: u32) -> Reply {
        let flags = if given & O_PATH == 0 { given | O_LARGEFILE } else { given & PATH_FLAGS };
        // The path may stand for something else by the time that the other end of a named pipe is opened.
        if let Some(ends) = call.held {
            let kind = self.await_other_end(call, ends)?;
            return self.new_descriptor(call, kind, flags & !CREATION_FLAGS | flags & O_CLOEXEC);
        }
        if flags & __O_TMPFILE != 0 {
            return Err(self.refuse(cases::TEMPORARY_FILE));
        }
        self.free_descriptor(call.process, 0)?;
        let must_be_new = flags & (O_CREAT | O_EXCL) == O_CREAT | O_EXCL;
        let follows = !must_be_new && flags & O_NOFOLLOW == 0;
        let follow = match flags & O_CREAT != 0 {
            true if follows || at.text(call)?.ends_with(b"/") => Follow::ToCreate,
            _ if follows => Follow::Yes,
            _ => Follow::No,
        };
        let only_reads = flags & (O_ACCMODE | O_CREAT | O_TRUNC) == O_RDONLY;
        let purpose = if only_reads { Purpose::Read } else { Purpose::Other };
        let Resolved { place, target } = self.locate(call, at.to(purpose), follow)?;
        let library = self.stores[call.node].tree.library;
        let path = match (&place, &target) {
            (Some((directory, name)), _) => self.path_for(call.process, *directory, Some(name)),
            (None, Some(Target::Inode(inode))) if library == Some(*inode) => LIBRARY.into(),
            (None, _) => Vec::new(),
        };
        if let Some(Target::Inode(inode)) = target
            && flags & O_ACCMODE != O_RDONLY
        {
            self.charge_work_of_open(call, inode, &path);
        }
        let is_new = target.is_none();
        call.opens_empty_file = is_new || flags & O_TRUNC != 0;
        let target = match (target, place) {
            (Some(_), _) if must_be_new => return Err(Errno::EXIST.into()),
            (Some(target), _) => target,
            (None, Some(place)) if flags & O_CREAT != 0 => {
                let body = self.stores[call.node].tree.file_with(&[]);
                Target::Inode(self.create(call, place, body, mode)?)
            }
            (None, _) => return Err(Errno::NOENT.into()),
        };
        let is_of_proc = matches!(target, Target::Proc(_));
        let descriptor = self.open_target(call, (target, path), flags, is_new)?;
        if is_of_proc && let Some(address) = at.path {
            self.expect_reading(call.thread, descriptor as i32);
            self.learn_own_file(call, address, given);
        }
        Ok(descriptor)
    }

    /// Returns the path that a container shows for a file that it opens, and records it during the start.
    pub(in crate::linux) fn note_open(
        &mut self,
        call: &Call,
        target: &Target,
        path: &[u8],
    ) -> Option<Vec<u8>> {
        if !self.is_container(call.node) {
            return None;
        }
        let shown = match target {
            Target::Inode(folder) if self.is_directory(call.process, target) => {
                self.path_for(call.process, *folder, None)
            }
            Target::Proc(name) => [b"/proc", name.as_bytes()].concat(),
            _ => path.to_vec(),
        };
        if self.learns_passwords {
            self.opened_at_start.insert((call.node, shown.clone()));
        }
        Some(shown)
    }

    fn open_target(
        &mut self,
        call: &mut Call,
        (target, path): (Target, Vec<u8>),
        flags: u32,
        is_new: bool,
    ) -> Reply {
        let is_directory = self.is_directory(call.process, &target);
        let shown = self.note_open(call, &target, &path);
        let kind = match target {
            _ if flags & O_DIRECTORY != 0 && !is_directory => return Err(Errno::NOTDIR.into()),
            _ if flags & O_PATH != 0 => Kind::Path(target),
            _ if is_directory && flags & (O_ACCMODE | O_CREAT | O_TRUNC) != O_RDONLY => {
                return Err(Errno::ISDIR.into());
            }
            _ if is_directory => {
                self.check_target(call.process, &target, R_OK)?;
                Kind::Directory { target, entries: None, position: 0 }
            }
            _ if self.link_of(call.process, &target).is_some() => return Err(Errno::LOOP.into()),
            // The permissions of a new file, and `O_TRUNC`, do not apply to the call that creates it.
            Target::Inode(inode) if is_new => Kind::Regular { inode, offset: 0, path },
            Target::Inode(inode) => self.open_inode(call, inode, path, flags)?,
            Target::Proc(name) => self.open_proc(call, name, flags)?,
            Target::Open(file, _) if !self.files.contains_key(file) => return Err(Errno::NXIO.into()),
            Target::Open(file, _) => {
                self.check_target(call.process, &target, needed_for(flags))?;
                if let Some(ends) = self.other_ends_of_pipe(file, flags) {
                    return self.finish_open(call, Kind::Pipe(ends), flags, None);
                }
                self.meet(cases::REOPENING);
                let descriptor =
                    Descriptor { file: self.retain_file(file), closes_on_exec: flags & O_CLOEXEC != 0 };
                return Ok(self.install(call.process, descriptor, 0)?);
            }
        };
        self.finish_open(call, kind, flags, shown)
    }

    /// Opens a pipe in another mode than its present file has. Shell scripts sleep by reading a pipe whose writer they are too.
    fn other_ends_of_pipe(&mut self, file: FileId, flags: u32) -> Option<Ends> {
        let Kind::Pipe(present) = self.files[file].kind else { return None };
        let pipe = present.input.or(present.output)?;
        let reads = flags & O_ACCMODE != O_WRONLY;
        let writes = flags & O_ACCMODE != O_RDONLY;
        if present.input.is_some() == reads && present.output.is_some() == writes {
            return None;
        }
        self.pipes[pipe].open_ends(reads, writes);
        Some(Ends { input: reads.then_some(pipe), output: writes.then_some(pipe) })
    }

    fn open_proc(&mut self, call: &Call, name: String, flags: u32) -> Result<Kind, Errno> {
        if flags & O_ACCMODE != O_RDONLY && name.starts_with("/sys/") {
            self.check_setting(call.process, &name)?;
        }
        self.meet(cases::FILE_OF_PROC);
        Ok(Kind::Text { bytes: self.proc_text(call.process, &name), target: Target::Proc(name), offset: 0 })
    }

    pub(in crate::linux) fn finish_open(
        &mut self,
        call: &Call,
        kind: Kind,
        flags: u32,
        path: Option<Vec<u8>>,
    ) -> Reply {
        let descriptor = self.new_descriptor(call, kind, flags & !CREATION_FLAGS | flags & O_CLOEXEC)?;
        let file = self.file_or_path(call, descriptor as i32)?;
        self.files[file].path = path;
        if let Kind::Pipe(Ends { input: Some(pipe), .. }) = self.files[file].kind
            && self.pipes[pipe].writers == 0
        {
            self.files[file].writers_before = Some(self.pipes[pipe].writers_ever);
        }
        if let Some(inode) = self.files[file].inode() {
            self.stores[call.node].tree.volume(inode).open(inode.0, opener(file));
            if flags & O_PATH == 0 {
                self.report_use(call.node, inode, IN_OPEN);
            }
        }
        Ok(descriptor)
    }

    fn open_inode(
        &mut self,
        call: &mut Call,
        inode: InodeId,
        path: Vec<u8>,
        flags: u32,
    ) -> Result<Kind, Halt> {
        self.check_opening(call.process, inode, &path, needed_for(flags))?;
        match &mut self.stores[call.node].tree.inode_mut(inode).body {
            Body::File(content) => {
                if !content.is_readable() {
                    return Err(Errno::ACCESS.into());
                }
                self.note_read(call.node, inode);
                if flags & O_TRUNC != 0 {
                    self.set_length(call, inode, 0)?;
                }
                Ok(Kind::Regular { inode, offset: 0, path })
            }
            Body::Device(Device::Terminal) | Body::Socket => Err(Errno::NXIO.into()),
            Body::Device(Device::Watchdog) => {
                self.open_watchdog(call)?;
                Ok(Kind::Device(Device::Watchdog, Target::Inode(inode)))
            }
            Body::Device(device) => Ok(Kind::Device(*device, Target::Inode(inode))),
            Body::Fifo => self.open_fifo(call, inode, flags),
            Body::Directory(_) | Body::Symlink(_) | Body::Proc => {
                unreachable!("the caller has opened or refused these")
            }
        }
    }

    /// Opening one end of a named pipe waits for the other. A thread that waits here counts as an end already.
    fn open_fifo(&mut self, call: &mut Call, inode: InodeId, flags: u32) -> Result<Kind, Halt> {
        let known =
            self.stores[call.node].fifos.get(&inode).copied().filter(|pipe| self.pipes.contains_key(*pipe));
        let reads = flags & O_ACCMODE != O_WRONLY;
        let writes = flags & O_ACCMODE != O_RDONLY;
        if !reads && flags & O_NONBLOCK != 0 && known.is_none_or(|pipe| self.pipes[pipe].readers == 0) {
            return Err(Errno::NXIO.into());
        }
        let id = known.unwrap_or_else(|| self.pipes.insert(Pipe::named(PIPE_CAPACITY)));
        self.stores[call.node].fifos.insert(inode, id);
        let ends = Ends { input: reads.then_some(id), output: writes.then_some(id) };
        let pipe = &mut self.pipes[id];
        let has_partner = (reads || pipe.readers > 0) && (writes || pipe.writers > 0);
        pipe.open_ends(reads, writes);
        call.progress = pipe.partners_ever(reads) as usize;
        self.notify(Channel::PipeData(id));
        if has_partner || flags & O_NONBLOCK != 0 {
            return Ok(Kind::Pipe(ends));
        }
        call.held = Some(ends);
        self.await_other_end(call, ends)
    }

    /// The wait is over even if the other end has been closed again since it was opened.
    fn await_other_end(&mut self, call: &mut Call, ends: Ends) -> Result<Kind, Halt> {
        let id = ends.input.or(ends.output).expect("the call has opened one end");
        if self.pipes[id].partners_ever(ends.input.is_some()) as usize == call.progress {
            return Err(self.wait_for(call, &[Channel::PipeData(id)], OnSignal::Restart));
        }
        call.held = None;
        Ok(Kind::Pipe(ends))
    }

    pub(super) fn mkdir(&mut self, call: &Call, at: At, mode: u32) -> Reply {
        let place = self.vacancy(call, at, true)?;
        self.create(call, place, Body::empty_directory(), mode).map(|_| 0)
    }

    pub(super) fn mknod(&mut self, call: &Call, at: At, mode: u32) -> Reply {
        let place = self.vacancy(call, at, false)?;
        let body = match mode & S_IFMT {
            0 | S_IFREG => self.stores[call.node].tree.file_with(&[]),
            S_IFIFO => Body::Fifo,
            S_IFSOCK => Body::Socket,
            _ => return Err(self.refuse(cases::NEW_DEVICE)),
        };
        self.create(call, place, body, mode).map(|_| 0)
    }

    pub(super) fn symlink(&mut self, call: &Call, text: u64, at: At) -> Reply {
        let target = call.memory.read_string(text, PATH_MAX as usize)?;
        if target.is_empty() {
            return Err(Errno::NOENT.into());
        }
        let place = self.vacancy(call, at, false)?;
        self.create(call, place, Body::Symlink(target), 0).map(|_| 0)
    }

    pub(super) fn link(&mut self, call: &Call, [from, to]: [At; 2], flags: u32) -> Reply {
        if flags & !(AT_SYMLINK_FOLLOW | AT_EMPTY_PATH) != 0 {
            return Err(Errno::INVAL.into());
        }
        let follow = if flags & AT_SYMLINK_FOLLOW == 0 { AT_SYMLINK_NOFOLLOW } else { 0 };
        let target = self.existing(call, from.with(follow | flags & AT_EMPTY_PATH))?;
        let (directory, name) = self.vacancy(call, to, false)?;
        match target {
            _ if self.is_directory(call.process, &target) => Err(Errno::PERM.into()),
            Target::Inode(inode) if self.is_on_one_device(call, inode, directory) => {
                if self.stores[call.node].tree.inode(inode).links == 0 {
                    return Err(Errno::NOENT.into());
                }
                self.check_entry(call.process, directory, None)?;
                self.change_names(call, vec![(directory, name, Some(inode))])
            }
            _ => Err(Errno::XDEV.into()),
        }
    }

    fn change_names(&mut self, call: &Call, entries: Vec<(InodeId, Vec<u8>, Option<InodeId>)>) -> Reply {
        let now = self.wall(call.node);
        let tree = self.storage(call.node);
        if entries.iter().any(|(directory, ..)| tree.inode(*directory).links == 0) {
            return Err(Errno::NOENT.into());
        }
        // A rename that replaces a file may write the moved one back, with what was stored through a mapping.
        entries
            .iter()
            .filter_map(|(.., inode)| *inode)
            .try_for_each(|inode| tree.note_stores(inode, WHOLE))?;
        self.report_names(call.node, &entries);
        self.stores[call.node].tree.change(entries, now);
        Ok(0)
    }

    /// The folders in memory are another file system than the disk.
    fn is_on_one_device(&self, call: &Call, one: InodeId, other: InodeId) -> bool {
        let tree = &self.stores[call.node].tree;
        let one = tree.inode(one);
        let other = tree.inode(other);
        (one.is_volatile, one.file_system) == (other.is_volatile, other.file_system)
    }

    /// Fails unless an inode may be removed, or replaced, by a call that is about a directory or about a file.
    fn check_removal(&mut self, call: &Call, inode: InodeId, as_directory: bool) -> Result<(), Errno> {
        let tree = &mut self.stores[call.node].tree;
        match (tree.directory(inode).is_some(), as_directory) {
            (true, false) => Err(Errno::ISDIR),
            (false, true) => Err(Errno::NOTDIR),
            (true, true) if !tree.list(inode).is_empty() => Err(Errno::NOTEMPTY),
            _ => Ok(()),
        }
    }

    pub(super) fn unlink(&mut self, call: &Call, at: At, flags: u32) -> Reply {
        if flags & !AT_REMOVEDIR != 0 {
            return Err(Errno::INVAL.into());
        }
        let last = self.last_name(call, at)?;
        let as_directory = flags != 0;
        let (directory, name, inode) = last.entry().ok_or(match &last.text[..] {
            b"" | b"." | b".." if !as_directory => Errno::ISDIR,
            b"." => Errno::INVAL,
            b".." => Errno::NOTEMPTY,
            _ => Errno::BUSY,
        })?;
        self.check_mount(call.node, directory)?;
        let inode = inode.ok_or(Errno::NOENT)?;
        self.check_entry(call.process, directory, Some(inode))?;
        self.check_removal(call, inode, as_directory)?;
        if last.ends_with_slash && !as_directory {
            return Err(Errno::NOTDIR.into());
        }
        self.change_names(call, vec![(directory, name, None)])
    }

    pub(super) fn rename(&mut self, call: &Call, [from, to]: [At; 2], flags: u32) -> Reply {
        match flags {
            0 | RENAME_NOREPLACE | RENAME_EXCHANGE => {}
            _ if flags & !RENAME_NOREPLACE == RENAME_WHITEOUT => return Err(self.refuse(cases::WHITEOUT)),
            _ => return Err(Errno::INVAL.into()),
        }
        let from = self.last_name(call, from)?;
        let to = self.last_name(call, to)?;
        let keeps = flags == RENAME_NOREPLACE;
        let swaps = flags == RENAME_EXCHANGE;
        let (source, source_name, moved) = from.entry().ok_or(Errno::BUSY)?;
        let (target, target_name, replaced) =
            to.entry().ok_or(if keeps { Errno::EXIST } else { Errno::BUSY })?;
        if !self.is_on_one_device(call, source, target) {
            return Err(Errno::XDEV.into());
        }
        self.check_mount(call.node, source)?;
        let moved = moved.ok_or(Errno::NOENT)?;
        let tree = &self.stores[call.node].tree;
        let is_directory = tree.directory(moved).is_some();
        // A slash asks for a folder: under the new name, the one that a swap takes from there, or else the one that moves.
        let target_is_directory = match replaced {
            Some(replaced) if swaps => tree.directory(replaced).is_some(),
            _ => is_directory,
        };
        match replaced {
            None if swaps || tree.inode(target).links == 0 => Err(Errno::NOENT),
            Some(_) if keeps => Err(Errno::EXIST),
            _ if from.ends_with_slash && !is_directory || to.ends_with_slash && !target_is_directory => {
                Err(Errno::NOTDIR)
            }
            _ if tree.contains(moved, target) => Err(Errno::INVAL),
            Some(it) if tree.contains(it, source) => Err(if swaps { Errno::INVAL } else { Errno::NOTEMPTY }),
            Some(replaced) if replaced == moved => return Ok(0),
            _ => Ok(()),
        }?;
        self.check_entry(call.process, source, Some(moved))?;
        self.check_entry(call.process, target, replaced)?;
        // A folder that moves to another parent gets a new entry `..`.
        if is_directory && source != target {
            self.check_access(call.process, moved, W_OK)?;
        }
        let left = match replaced {
            Some(replaced) if !swaps => self.check_removal(call, replaced, is_directory).map(|()| None)?,
            other => other,
        };
        self.change_names(call, vec![(source, source_name, left), (target, target_name, Some(moved))])
    }

    pub(super) fn readlink(&mut self, call: &Call, at: At, address: u64, size: i32) -> Reply {
        let limit = usize::try_from(size).ok().filter(|limit| *limit > 0).ok_or(Errno::INVAL)?;
        let target =
            self.existing(call, at.with(AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH).to(Purpose::Inspect))?;
        self.check_inspection(call.process, &target)?;
        let Some(mut link) = self.link_of(call.process, &target) else {
            return Err(if at.text(call)?.is_empty() { Errno::NOENT } else { Errno::INVAL }.into());
        };
        link.truncate(limit);
        call.memory.write(address, &link)?;
        Ok(link.len() as u64)
    }

    fn folder_to_enter(&mut self, call: &Call, at: At) -> Result<InodeId, Halt> {
        match self.existing(call, at)? {
            target if !self.is_directory(call.process, &target) => Err(Errno::NOTDIR.into()),
            Target::Inode(inode) => Ok(self.check_access(call.process, inode, X_OK).map(|()| inode)?),
            _ => Err(self.refuse(cases::DIRECTORY_IN_PROC)),
        }
    }

    pub(super) fn chdir(&mut self, call: &Call, at: At) -> Reply {
        let folder = self.folder_to_enter(call, at)?;
        self.change_directory(call.process, folder);
        Ok(0)
    }

    pub(super) fn chroot(&mut self, call: &Call, at: At) -> Reply {
        permit(self.caller(call).has(CAP_SYS_CHROOT))?;
        let folder = self.folder_to_enter(call, at)?;
        let before = std::mem::replace(&mut self.processes[call.process].root, folder);
        self.tree_of(call.process).hold(folder);
        self.tree_of(call.process).release(before);
        Ok(0)
    }

    pub(in crate::linux) fn change_directory(&mut self, process: ProcessId, to: InodeId) {
        let before = std::mem::replace(&mut self.processes[process].directory, to);
        self.tree_of(process).hold(to);
        self.tree_of(process).release(before);
    }

    pub(super) fn getcwd(&mut self, call: &Call, address: u64, size: u64) -> Reply {
        let tree = &self.stores[call.node].tree;
        let directory = self.processes[call.process].directory;
        let path = [&self.path_for(call.process, directory, None)[..], &[0]].concat();
        match path.len() as u64 {
            _ if tree.inode(directory).links == 0 => Err(Errno::NOENT.into()),
            length if length > size => Err(Errno::RANGE.into()),
            length => Ok(call.memory.write(address, &path).map(|()| length)?),
        }
    }
}
