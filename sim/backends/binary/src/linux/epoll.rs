//! The state of epoll instances. As in Linux, a wait looks only at the interests whose files were notified, so that its cost
//! does not grow with the number of idle connections.

use super::files::{Kind, OpenFile};
use super::waiting::Channel;
use super::{FileId, Linux, ProcessId};
use linux_raw_sys::general::{EPOLLERR, EPOLLET, EPOLLEXCLUSIVE, EPOLLHUP, EPOLLONESHOT, EPOLLOUT};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The longest chain of epoll instances in which each watches the next.
const CHAIN_MAX: usize = 5;

/// An interest belongs to a descriptor number together with the open file that it stood for.
pub type Key = (i32, FileId);

#[derive(Clone, Default)]
pub struct Epoll {
    interests: BTreeMap<Key, Interest>,
    /// The interests that may have events, in the order in which they were notified.
    candidates: VecDeque<Key>,
    /// Whether any interest has ever had `EPOLLEXCLUSIVE`, which is rare.
    has_had_exclusive: bool,
}

impl Epoll {
    pub(super) fn is_empty(&self) -> bool {
        self.interests.is_empty()
    }

    fn is_exclusive(&self, key: Key) -> bool {
        self.has_had_exclusive && self.interests.get(&key).is_some_and(|it| it.events & EPOLLEXCLUSIVE != 0)
    }
}

#[derive(Clone)]
struct Interest {
    events: u32,
    data: u64,
    is_candidate: bool,
    channels: Vec<Channel>,
}

/// A file, its neighbours, their neighbours and so on, in a graph without loops.
fn levels(start: FileId, neighbours: impl Fn(&FileId) -> Vec<FileId>) -> Vec<BTreeSet<FileId>> {
    let next = |level: &BTreeSet<FileId>| Some(level.iter().flat_map(&neighbours).collect());
    std::iter::successors(Some([start].into()), next).take_while(|level| !level.is_empty()).collect()
}

impl Linux {
    fn epoll(&mut self, id: FileId) -> &mut Epoll {
        let Kind::Epoll(epoll) = &mut self.files[id].kind else { unreachable!("callers check the kind") };
        epoll
    }

    pub(super) fn has_interest(&mut self, epoll: FileId, key: Key) -> bool {
        self.epoll(epoll).interests.contains_key(&key)
    }

    pub(super) fn is_exclusive(&mut self, epoll: FileId, key: Key) -> bool {
        self.epoll(epoll).is_exclusive(key)
    }

    /// Whether an instance has an interest in `file`, which belongs to the key. The answer is `None` for an exclusive interest.
    pub(super) fn plain_interest(&self, epoll: FileId, key: Key, file: &OpenFile) -> Option<bool> {
        let is_exclusive = matches!(&self.files[epoll].kind, Kind::Epoll(it) if it.is_exclusive(key));
        (!is_exclusive).then(|| file.watched_by.contains(&(epoll, key)))
    }

    /// Whether an instance may watch a file. Instances must form neither a loop nor a long chain.
    pub(super) fn may_watch(&self, epoll: FileId, file: FileId) -> bool {
        let is_instance = |id: &FileId| matches!(self.files[*id].kind, Kind::Epoll(_));
        let watchers = |id: &FileId| self.files[*id].watched_by.iter().map(|(epoll, _)| *epoll).collect();
        let watched = |id: &FileId| match &self.files[*id].kind {
            Kind::Epoll(epoll) => epoll.interests.keys().map(|key| key.1).filter(is_instance).collect(),
            _ => Vec::new(),
        };
        if !is_instance(&file) {
            return true;
        }
        let above = levels(epoll, watchers);
        !above.iter().any(|level| level.contains(&file))
            && above.len() + levels(file, watched).len() <= CHAIN_MAX
    }

    pub(super) fn set_interest(
        &mut self,
        epoll: FileId,
        key: Key,
        (events, data): (u32, u64),
        process: ProcessId,
    ) {
        self.remove_interest(epoll, key);
        let mut channels = self.channels_of(key.1, process);
        // A read of an eventfd is no edge for an interest in its input.
        channels.retain(|channel| events & EPOLLOUT != 0 || !matches!(channel, Channel::CounterRoom(_)));
        channels.iter().for_each(|channel| self.watchers.entry(*channel).or_default().push((epoll, key)));
        self.files[key.1].watched_by.push((epoll, key));
        let events = events | EPOLLERR | EPOLLHUP;
        self.epoll(epoll).has_had_exclusive |= events & EPOLLEXCLUSIVE != 0;
        self.epoll(epoll).interests.insert(key, Interest { events, data, is_candidate: false, channels });
        if self.events_of(key.1, process) & events != 0 {
            self.nominate(epoll, key);
        }
    }

    /// Makes the instances that watch a file follow it to its new channels, as when a socket gets connected.
    pub(super) fn renew_interests(&mut self, file: FileId, process: ProcessId) {
        for (epoll, key) in self.files[file].watched_by.clone() {
            let Interest { events, data, .. } = self.epoll(epoll).interests[&key];
            self.set_interest(epoll, key, (events, data), process);
            // An interest that has had its one shot stays off.
            self.epoll(epoll).interests.entry(key).and_modify(|interest| interest.events = events);
        }
    }

    pub(super) fn remove_interest(&mut self, epoll: FileId, key: Key) {
        let Some(interest) = self.epoll(epoll).interests.remove(&key) else { return };
        if interest.is_candidate {
            self.epoll(epoll).candidates.retain(|candidate| *candidate != key);
        }
        self.files[key.1].watched_by.retain(|watcher| *watcher != (epoll, key));
        for channel in interest.channels {
            let Some(watchers) = self.watchers.get_mut(&channel) else { continue };
            watchers.retain(|watcher| *watcher != (epoll, key));
            if watchers.is_empty() {
                self.watchers.remove(&channel);
            }
        }
    }

    /// Removes a file that is being closed from all instances, and empties it if it is an instance itself.
    pub(super) fn forget_interests(&mut self, file: FileId) {
        let mut interests = self.files[file].watched_by.clone();
        if let Kind::Epoll(epoll) = &self.files[file].kind {
            interests.extend(epoll.interests.keys().map(|key| (file, *key)));
        }
        interests.into_iter().for_each(|(epoll, key)| self.remove_interest(epoll, key));
    }

    pub(super) fn notify_watchers(&mut self, channel: Channel) {
        let mut at = 0;
        while let Some((epoll, key)) =
            self.watchers.get(&channel).and_then(|watchers| watchers.get(at)).copied()
        {
            self.nominate(epoll, key);
            at += 1;
        }
    }

    fn nominate(&mut self, id: FileId, key: Key) {
        let epoll = self.epoll(id);
        if let Some(interest) = epoll.interests.get_mut(&key)
            && !std::mem::replace(&mut interest.is_candidate, true)
        {
            epoll.candidates.push_back(key);
        }
        self.notify(Channel::File(id));
    }

    pub(super) fn has_ready_interest(&mut self, id: FileId, process: ProcessId) -> bool {
        self.has_ready_interest_beside(id, process, None)
    }

    pub(super) fn has_ready_interest_beside(
        &mut self,
        id: FileId,
        process: ProcessId,
        file: Option<FileId>,
    ) -> bool {
        (0..self.epoll(id).candidates.len()).any(|at| {
            let key = self.epoll(id).candidates[at];
            Some(key.1) != file && self.epoll(id).interests[&key].events & self.events_of(key.1, process) != 0
        })
    }

    /// Takes up to `limit` events, each with its descriptor and its data.
    pub(super) fn take_epoll_events(
        &mut self,
        id: FileId,
        limit: usize,
        process: ProcessId,
    ) -> Vec<(i32, u32, u64)> {
        let mut found = Vec::new();
        for _ in 0..self.epoll(id).candidates.len() {
            if found.len() == limit {
                break;
            }
            let key = self.epoll(id).candidates.pop_front().expect("they were counted");
            let present = self.events_of(key.1, process);
            let Epoll { interests, candidates, .. } = self.epoll(id);
            let interest = interests.get_mut(&key).expect("every candidate is an interest");
            let events = present & interest.events;
            // A level-triggered interest is looked at again by the next wait.
            interest.is_candidate = events != 0 && interest.events & (EPOLLET | EPOLLONESHOT) == 0;
            candidates.extend(interest.is_candidate.then_some(key));
            if events != 0 {
                found.push((key.0, events, interest.data));
                if interest.events & EPOLLONESHOT != 0 {
                    interest.events = 0;
                }
            }
        }
        found
    }
}
