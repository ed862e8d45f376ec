//! Lets a thread open, read and close a file of `/proc` in which it looks up its own process. Servers do that at each tick of a
//! timer, so the file is offered when a wait has timed out.

use super::answers::NONE;
use crate::guest::layout::{field, slot};
use crate::linux::calls::Call;
use crate::linux::files::Kind;
use crate::linux::fs::{Follow, InodeId, Target};
use crate::linux::{Linux, ThreadId};
use linux_raw_sys::general::{O_CLOEXEC, O_LARGEFILE};

/// These files of a process cannot change while its thread runs without a stop.
const STEADY: [&str; 4] = ["io", "stat", "statm", "status"];
/// A file is forgotten after this many offers in a row that the thread has not taken.
const OFFERS_MAX: u8 = 8;

/// The file that a thread has opened last, and how it has asked for it.
#[derive(Clone)]
pub(super) struct OwnFile {
    name: &'static str,
    /// The path with its terminating zero.
    path: [u8; field::OWN_PATH_SIZE],
    /// The number of the call. Another call would have to stop once, so that the run meets its row of the table.
    number: u64,
    flags: u32,
    root: InodeId,
    offers_left: u8,
}

impl Linux {
    /// Notes that a call has opened an entry of `/proc` by the path at `address`. `flags` are the caller's own.
    pub(in crate::linux) fn learn_own_file(&mut self, call: &Call, address: u64, flags: u32) {
        if !self.fast_path.is_enabled
            || !super::HAS_FURTHER_ANSWERS
            || flags & !(O_CLOEXEC | O_LARGEFILE) != 0
        {
            return;
        }
        let Ok(given) = call.memory.read_string(address, field::OWN_PATH_SIZE) else { return };
        let process = &self.processes[call.process];
        let by_number = format!("/proc/{}/", process.pid);
        let rest = given.strip_prefix(b"/proc/self/").or_else(|| given.strip_prefix(by_number.as_bytes()));
        let Some(name) = STEADY.into_iter().find(|name| Some(name.as_bytes()) == rest) else { return };
        let mut path = [0; field::OWN_PATH_SIZE];
        path[..given.len()].copy_from_slice(&given);
        self.threads[call.thread].fast_path.own_file = Some(OwnFile {
            name,
            path,
            number: call.number,
            flags,
            root: process.root,
            offers_left: OFFERS_MAX,
        });
    }

    /// Offers the file with its bytes at `input`, unless the file's slot has put others there.
    pub(super) fn offer_own_file(&mut self, id: ThreadId, input: usize) {
        self.supervisor.page.set(field::OWN_CALL, NONE);
        self.fast_path.own_text = None;
        let has_timed_out = std::mem::take(&mut self.threads[id].fast_path.has_timed_out);
        if !has_timed_out || self.fast_path.offered_file.is_some() {
            return;
        }
        let Some((file, descriptor)) = self.expected_own_file(id) else { return };
        let text = self.process_text(self.threads[id].process, file.name);
        if input + text.len() > field::LOG {
            return;
        }
        let page = &mut self.supervisor.page;
        page.write(input, &text);
        page.write(field::OWN_PATH, &file.path);
        page.set(field::OWN_CALL, file.number << 32 | u64::from(file.flags));
        page.set_u32(field::OWN_SLOT + slot::DESCRIPTOR, descriptor as u32);
        page.set_u32(field::OWN_SLOT + slot::INPUT, input as u32);
        page.set_u32(field::OWN_SLOT + slot::INPUT_LEFT, text.len() as u32);
        page.set_u32(field::OWN_SLOT + slot::THEN, slot::THEN_END);
        self.fast_path.own_text = Some(text);
    }

    /// Counts an offer. Returns the file and its future descriptor, if the thread can still open it by the same path.
    fn expected_own_file(&mut self, id: ThreadId) -> Option<(OwnFile, usize)> {
        let process = self.threads[id].process;
        let root = self.processes[process].root;
        // A lookup in another root could import an inode, and so change the numbers of later ones.
        let file = self.threads[id].fast_path.own_file.as_mut().filter(|file| file.root == root)?;
        file.offers_left = file.offers_left.checked_sub(1)?;
        let file = file.clone();
        let found = self.resolve(process, Target::Inode(root), b"/proc", Follow::No).ok()?.target?;
        let descriptor = self.free_descriptor(process, 0).ok()?;
        (found == Target::Proc(String::new())).then_some((file, descriptor))
    }

    /// Opens the offered file, which the thread may go on to read and to close before its next stop.
    pub(super) fn replay_own_open(&mut self, id: ThreadId) {
        let thread = &mut self.threads[id];
        let Some((file, bytes)) = thread.fast_path.own_file.as_mut().zip(self.fast_path.own_text.take())
        else {
            return;
        };
        file.offers_left = OFFERS_MAX;
        let flags = file.flags | O_LARGEFILE;
        let target = Target::Proc(format!("/{}/{}", self.processes[thread.process].pid, file.name));
        let call = Call::new(thread, id, 0, [0; 6]);
        let shown = self.note_open(&call, &target, &[]);
        let Ok(descriptor) = self.finish_open(&call, Kind::Text { target, bytes, offset: 0 }, flags, shown)
        else {
            return;
        };
        self.threads[id].fast_path.habits.last_used = Some(descriptor as i32);
        self.fast_path.offered_file = self.open_at(id, Some(descriptor as i32)).map(|(_, file, _)| file);
    }
}
