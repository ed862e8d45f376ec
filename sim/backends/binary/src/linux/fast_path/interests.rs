//! Lets a thread change an epoll instance's interests in the offered sockets. Java's selectors do that several times for a request.
//! A thread may also fill an instance that it has just created, as PostgreSQL does for a single wait.

use super::answers::NONE;
use crate::guest::layout::{field, slot};
use crate::linux::epoll::Key;
use crate::linux::files::Kind;
use crate::linux::{FileId, Linux, ThreadId};
use linux_raw_sys::general::EPOLL_CTL_DEL;

impl Linux {
    /// The descriptor and the file of the instance in which the thread may change the interests in its sockets.
    pub(super) fn edited_epoll(&self, id: ThreadId) -> Option<(u64, FileId)> {
        let (descriptor, file, kind) = self.open_at(id, self.threads[id].fast_path.habits.edited)?;
        matches!(kind, Kind::Epoll(_)).then_some((descriptor, file))
    }

    fn key_of_slot(&self, id: ThreadId, at: usize) -> Option<Key> {
        let descriptor = self.supervisor.page.get_u32(at + slot::DESCRIPTOR) as i32;
        let (_, file, kind) = self.open_at(id, Some(descriptor))?;
        matches!(kind, Kind::Tcp(_)).then_some((descriptor, file))
    }

    /// Notes that the thread's present call has created an epoll instance at this descriptor.
    pub(in crate::linux) fn expect_interests(&mut self, id: ThreadId, descriptor: i32) {
        if self.fast_path.is_enabled {
            self.threads[id].fast_path.created_epoll = Some(descriptor);
        }
    }

    /// Offers the instance that the thread has just created, unless another thread has used or closed it since.
    pub(super) fn offer_new_epoll(&mut self, id: ThreadId) {
        let created = self.threads[id].fast_path.created_epoll.take();
        let (descriptor, epoll) = match self.open_at(id, created) {
            Some((descriptor, file, Kind::Epoll(epoll))) if epoll.is_empty() => (descriptor, Some(file)),
            _ => (NONE, None),
        };
        self.fast_path.new_epoll = epoll;
        self.supervisor.page.set(field::NEW_EPOLL, descriptor);
        if epoll.is_none() {
            return;
        }
        let open = self.processes[self.threads[id].process].descriptors.open();
        let addable = open.take_while(|(number, _)| *number < u64::BITS as i32).filter(|(_, it)| {
            let kind = &self.files[it.file].kind;
            kind.can_be_watched() && !matches!(kind, Kind::Epoll(_))
        });
        self.supervisor.page.set(field::ADDABLE, addable.map(|(number, _)| 1_u64 << number).sum());
    }

    /// `subject` is the offset of a slot, or a descriptor for the new instance. `change` is the offset of the bytes behind the record.
    pub(super) fn replay_interest(&mut self, id: ThreadId, subject: usize, change: usize) {
        let found = if subject < u64::BITS as usize {
            let key = self.open_at(id, Some(subject as i32)).map(|(_, file, _)| (subject as i32, file));
            let epoll = self.fast_path.new_epoll.filter(|epoll| self.files.contains_key(*epoll));
            epoll.zip(key.filter(|(_, file)| !matches!(self.files[*file].kind, Kind::Epoll(_))))
        } else if subject < field::NATIVE_CALLS {
            self.edited_epoll(id).map(|(_, epoll)| epoll).zip(self.key_of_slot(id, subject))
        } else {
            None
        };
        let Some((epoll, key)) = found else { return };
        // The new interest must not hear of what the thread's earlier calls have caused.
        self.notify_sockets();
        let page = &self.supervisor.page;
        match (page.get_u32(change), page.get_u32(change + 4), page.get(change + 8)) {
            (EPOLL_CTL_DEL, ..) => self.remove_interest(epoll, key),
            (_, events, data) => self.set_interest(epoll, key, (events, data), self.threads[id].process),
        }
    }
}
