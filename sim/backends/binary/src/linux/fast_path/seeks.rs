//! Lets a thread move the offset of a regular file. Writers of logs ask for their position before each record.

use super::answers::NONE;
use crate::guest::layout::{field, slot};
use crate::linux::files::Kind;
use crate::linux::{Linux, ThreadId};

impl Linux {
    /// The file's slot must be filled first.
    pub(super) fn offer_seek(&mut self, id: ThreadId) {
        let thread = &self.threads[id];
        let Some((descriptor, _, &Kind::Regular { inode, offset, .. })) =
            self.open_at(id, thread.fast_path.habits.sought)
        else {
            return self.supervisor.page.set(field::SEEKABLE, NONE);
        };
        let length = self.stores[thread.node].tree.content(inode).map_or(0, |content| content.len());
        let page = &mut self.supervisor.page;
        // The stub does not count the bytes that it reads from the slot.
        let may_move = page.get_u32(field::FILE_SLOT + slot::INPUT_LEFT) > 0;
        page.set(field::SEEKABLE, descriptor);
        page.set(field::POSITION, if may_move { NONE } else { offset });
        page.set(field::LENGTH, length);
    }

    pub(super) fn replay_seek(&mut self, id: ThreadId, position: u64) {
        if let Some((_, file, _)) = self.open_at(id, self.threads[id].fast_path.habits.sought)
            && let Kind::Regular { offset, .. } = &mut self.files[file].kind
        {
            *offset = position;
        }
    }
}
