//! Lets a thread write or read the single byte with which Go, Python and many others wake an event loop through a pipe.

use super::answers::NONE;
use crate::guest::layout::field;
use crate::linux::files::{Ends, Kind};
use crate::linux::{FileId, Linux, PipeId, ThreadId};

impl Linux {
    /// The pipe at a descriptor, if it is a plain stream with both ends open and with room, and the descriptor has only this end.
    fn plain_pipe(&self, id: ThreadId, reads: bool) -> Option<(u64, FileId, PipeId)> {
        let habits = &self.threads[id].fast_path.habits;
        let (descriptor, file, kind) =
            self.open_at(id, if reads { habits.pipe_input } else { habits.pipe_output })?;
        let pipe = match *kind {
            Kind::Pipe(Ends { input: Some(pipe), output: None }) if reads => pipe,
            Kind::Pipe(Ends { input: None, output: Some(pipe) }) if !reads => pipe,
            _ => return None,
        };
        let it = &self.pipes[pipe];
        let is_plain = it.has_room() && !it.keeps_boundaries && !it.has_ended() && !it.is_broken();
        is_plain.then_some((descriptor, file, pipe))
    }

    pub(super) fn offer_self_pipe(&mut self, id: ThreadId) {
        let output = self.plain_pipe(id, false).map_or(NONE, |(descriptor, ..)| descriptor);
        self.supervisor.page.set(field::PIPE_OUTPUT, output);
        let Some((input, file, pipe)) =
            self.plain_pipe(id, true).filter(|(.., pipe)| self.pipes[*pipe].len() == 1)
        else {
            return self.supervisor.page.set(field::PIPE_INPUT, NONE);
        };
        let quiet = self.quiet_epoll(id, Some(file));
        let page = &mut self.supervisor.page;
        page.set(field::PIPE_INPUT, input);
        page.set(field::BYTE_TO_READ, self.pipes[pipe].next()[0].into());
        page.set(field::QUIET_AFTER_READ, quiet.unwrap_or(NONE));
    }

    pub(super) fn replay_pipe_read(&mut self, id: ThreadId) {
        if let Some((.., pipe)) = self.plain_pipe(id, true).filter(|(.., pipe)| self.pipes[*pipe].len() == 1)
        {
            self.take_from_pipe(pipe, 1);
        }
    }

    /// Returns the digest of the byte.
    pub(super) fn replay_pipe_write(&mut self, id: ThreadId) -> u64 {
        let byte = [self.supervisor.page.get(field::BYTE_WRITTEN) as u8];
        if let Some((.., pipe)) = self.plain_pipe(id, false) {
            self.push_to_pipe(pipe, &byte, Vec::new());
        }
        xxhash_rust::xxh3::xxh3_64(&byte)
    }
}
