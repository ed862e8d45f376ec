//! Lets a thread change an epoll instance's interests in the offered sockets. Java's selectors do that several times for a request.

use super::answers::NONE;
use crate::guest::layout::{field, slot};
use crate::linux::epoll::Key;
use crate::linux::files::Kind;
use crate::linux::{FileId, Linux, ThreadId};
use linux_raw_sys::general::EPOLL_CTL_DEL;

impl Linux {
    fn edited_epoll(&self, id: ThreadId) -> Option<(u64, FileId)> {
        let (descriptor, file, kind) = self.open_at(id, self.threads[id].fast_path.habits.edited)?;
        matches!(kind, Kind::Epoll(_)).then_some((descriptor, file))
    }

    fn key_of_slot(&self, id: ThreadId, at: usize) -> Option<Key> {
        let descriptor = self.supervisor.page.get_u32(at + slot::DESCRIPTOR) as i32;
        let (_, file, kind) = self.open_at(id, Some(descriptor))?;
        matches!(kind, Kind::Tcp(_)).then_some((descriptor, file))
    }

    /// The slots of the sockets must be filled first.
    pub(super) fn offer_interests(&mut self, id: ThreadId) {
        let (descriptor, epoll) = self.edited_epoll(id).unzip();
        self.supervisor.page.set(field::EDITED_EPOLL, descriptor.unwrap_or(NONE));
        let Some(epoll) = epoll else { return };
        for at in (field::SLOTS..).step_by(slot::SIZE).take(self.fast_path.offered.len()) {
            let key = self.key_of_slot(id, at).filter(|key| !self.is_exclusive(epoll, *key));
            let interest = key.map_or(u32::MAX, |key| self.has_interest(epoll, key).into());
            self.supervisor.page.set_u32(at + slot::INTEREST, interest);
        }
    }

    /// `change` is the offset of the bytes behind the call's record.
    pub(super) fn replay_interest(&mut self, id: ThreadId, slot: usize, change: usize) {
        let Some(((_, epoll), key)) = self.edited_epoll(id).zip(self.key_of_slot(id, slot)) else { return };
        // The new interest must not hear of what the thread's earlier calls have caused.
        self.notify_sockets();
        let page = &self.supervisor.page;
        match (page.get_u32(change), page.get_u32(change + 4), page.get(change + 8)) {
            (EPOLL_CTL_DEL, ..) => self.remove_interest(epoll, key),
            (_, events, data) => self.set_interest(epoll, key, (events, data), self.threads[id].process),
        }
    }
}
