//! Offers a thread the next bytes of the regular file that it is reading in small pieces, as the C library's streams do.
//! A file of `/proc` is offered as soon as it is opened, because its bytes are at hand.

use crate::guest::Sysno;
use crate::guest::layout::{field, slot};
use crate::linux::calls::Call;
use crate::linux::files::Kind;
use crate::linux::{FileId, Linux, ThreadId};
use linux_raw_sys::general::{IN_ACCESS, O_DIRECT};

/// Larger reads get no bytes in advance, because only a few of them would fit into the page.
const PIECE_MAX: u64 = 16 << 10;
const PIECES_AHEAD: u64 = 16;

/// The `read` at which a thread has stopped last.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    descriptor: i32,
    /// The number of bytes to offer. It is zero after a first read, because many programs read only once.
    ahead: usize,
}

impl Reading {
    pub(super) fn after(call: &Call, last: Option<Reading>) -> Option<Reading> {
        let descriptor = call.arguments[0] as i32;
        let piece = call.arguments[2];
        let goes_on = last.is_some_and(|last| last.descriptor == descriptor) && piece <= PIECE_MAX;
        let ahead = if goes_on { (piece * PIECES_AHEAD) as usize } else { 0 };
        (call.number == Sysno::read.id() as u64).then_some(Reading { descriptor, ahead })
    }
}

impl Linux {
    /// Notes that the thread's present call has opened an entry of `/proc` at this descriptor.
    pub(in crate::linux) fn expect_reading(&mut self, id: ThreadId, descriptor: i32) {
        if self.fast_path.is_enabled {
            let state = &mut self.threads[id].fast_path;
            state.reading = Some(Reading { descriptor, ahead: PIECE_MAX as usize });
            state.habits.last_used = Some(descriptor);
        }
    }

    /// Fills the file's slot, with its bytes at `input`.
    pub(super) fn offer_file(&mut self, id: ThreadId, input: usize) {
        let reading = self.threads[id].fast_path.reading;
        let found = reading.and_then(|reading| {
            Some((reading.descriptor, self.read_ahead(id, reading, field::LOG - input)?))
        });
        self.fast_path.offered_file = found.as_ref().map(|(_, (file, ..))| *file);
        let page = &mut self.supervisor.page;
        let Some((descriptor, (_, bytes, then))) = found else {
            page.write(field::FILE_SLOT, &[0; slot::SIZE]);
            return page.set_u32(field::FILE_SLOT + slot::DESCRIPTOR, u32::MAX);
        };
        page.write(input, &bytes);
        page.set_u32(field::FILE_SLOT + slot::DESCRIPTOR, descriptor as u32);
        page.set_u32(field::FILE_SLOT + slot::INPUT, input as u32);
        page.set_u32(field::FILE_SLOT + slot::INPUT_LEFT, bytes.len() as u32);
        page.set_u32(field::FILE_SLOT + slot::THEN, then);
        // A read can be an event of inotify.
        page.set(field::QUIET_EPOLL, u64::MAX);
        page.set(field::QUIET_AFTER_READ, u64::MAX);
    }

    /// The file, its next bytes, and what follows them.
    fn read_ahead(&mut self, id: ThreadId, reading: Reading, room: usize) -> Option<(FileId, Vec<u8>, u32)> {
        let process = &self.processes[self.threads[id].process];
        let file = process.descriptors.get(reading.descriptor)?.file;
        let open = &self.files[file];
        let wanted = reading.ahead.min(room);
        if let Kind::Text { bytes, offset, .. } = &open.kind
            && open.can_read()
        {
            let rest = bytes.get(*offset as usize..)?;
            let then = if rest.len() <= wanted { slot::THEN_END } else { slot::THEN_MORE };
            return Some((file, rest[..rest.len().min(wanted)].to_vec(), then));
        }
        let faults = &self.nodes[process.node].disk.faults;
        let Kind::Regular { inode, offset, .. } = open.kind else { return None };
        // The thread could change a mapped file without a stop.
        let is_mapped = process.shared_mappings.iter().any(|mapping| mapping.inode == inode);
        if !open.can_read()
            || open.flags & O_DIRECT != 0
            || is_mapped
            || self.has_sample()
            || faults.is_stuck()
            || faults.is_failing()
        {
            return None;
        }
        let content = self.stores[process.node].tree.content(inode)?;
        let bytes = content.read(offset, wanted).ok()?;
        let then =
            if offset + bytes.len() as u64 >= content.len() { slot::THEN_END } else { slot::THEN_MORE };
        Some((file, bytes, then))
    }

    pub(super) fn replay_file_read(&mut self, id: ThreadId, length: usize) {
        let file = self.fast_path.offered_file.and_then(|file| self.files.get_mut(file));
        match file.map(|file| &mut file.kind) {
            Some(Kind::Text { offset, .. }) => *offset = offset.saturating_add(length as u64),
            Some(Kind::Regular { inode, offset, .. }) if length > 0 => {
                *offset = offset.saturating_add(length as u64);
                let inode = *inode;
                self.report_use(self.threads[id].node, inode, IN_ACCESS);
                self.charge_read(id, inode, length);
            }
            _ => {}
        }
    }
}
