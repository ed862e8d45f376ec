//! Ends a run in which one node takes too much of the host, with its memory, its files or its log.
//!
//! These limits are Firedrill's own, so the run is inconclusive. A thread can fill a mapping without a system call, so memory is also
//! counted in real time. The moment at which such a run ends therefore depends on the host, and its message has no measured figure.

use crate::linux::fs::Content;
use crate::linux::{Event, JobId, Linux, MEMORY_BYTES, SECOND};
use std::io;
use std::sync::LazyLock;

const VARIABLE: &str = "FIREDRILL_CONTAINER_MIB";
/// A node may hold this much memory, and this much in files.
pub(super) const DEFAULT_BYTES: u64 = 2 << 30;
/// A container may pass its own memory limit by this much, so that the repeatable kill for that limit usually comes first.
const BEYOND_MEMORY_LIMIT: u64 = 1 << 30;
/// A log may be this far ahead of [`LOG_BYTES_PER_SECOND`].
const LOG_BYTES_AT_ONCE: u64 = 32 << 20;
const LOG_BYTES_PER_SECOND: u64 = 256 << 10;
/// Each line is matched against patterns, so a short one costs as much as this many bytes.
const LINE_BYTES: u64 = 128;

/// The value of [`VARIABLE`] in bytes. It is `None` if that is not valid.
static HOST_LIMIT: LazyLock<Option<u64>> = LazyLock::new(|| {
    let given = std::env::var_os(VARIABLE).unwrap_or_default();
    if given.is_empty() {
        return Some(DEFAULT_BYTES);
    }
    given.to_str()?.trim().parse::<u64>().ok().filter(|it| *it > 0).map(|it| it.saturating_mul(1 << 20))
});

/// Returns the factor by which [`VARIABLE`] raises the limits of a log.
fn log_scale() -> u64 {
    (HOST_LIMIT.unwrap_or(DEFAULT_BYTES) / DEFAULT_BYTES).max(1)
}

/// Limits a log by its rate in virtual time, so that a long run may print more than a short one.
#[derive(Clone, Default)]
pub(super) struct LogAllowance {
    /// The time at which the allowed rate will have caught up with the log.
    caught_up_at: u64,
}

impl LogAllowance {
    /// Returns whether these bytes fit.
    fn take(&mut self, bytes: &[u8], now: u64) -> bool {
        let lines = bytes.iter().filter(|byte| **byte == b'\n').count() as u64;
        let time_for = |bytes: u64| bytes * SECOND / LOG_BYTES_PER_SECOND;
        let cost = (bytes.len() as u64).max(lines * LINE_BYTES);
        self.caught_up_at = self.caught_up_at.max(now) + time_for(cost) / log_scale();
        self.caught_up_at - now <= time_for(LOG_BYTES_AT_ONCE)
    }
}

impl Linux {
    /// The error continues a sentence that names the program and its node.
    fn reach_limit(&mut self, what: &str, next_step: &str) -> io::Error {
        // The world must learn this before the end of the process, which it would otherwise record as a crash.
        self.events.push(Event::Abandoned);
        io::Error::other(format!(
            "{what}. That is Firedrill's own limit, and not a problem of the deployment. {next_step}"
        ))
    }

    pub(in crate::linux) fn enforce_host_limits(&mut self, node: usize) -> io::Result<()> {
        let host_limit = HOST_LIMIT.ok_or_else(|| {
            io::Error::other(format!("{VARIABLE} must be a whole number of MiB above 0, such as 4096"))
        })?;
        let own_limit = self.memory_limit(node);
        let with_margin = own_limit.map_or(0, |limit| limit.saturating_add(BEYOND_MEMORY_LIMIT));
        let memory_max = host_limit.max(with_margin.min(MEMORY_BYTES));
        let name = self.nodes[node].name.clone();
        if self.holds_more_memory_than(node, memory_max) {
            let below = own_limit.filter(|limit| *limit < memory_max);
            let own = below.map(|limit| format!(", far above its memory limit of {} MiB", limit >> 20));
            let what = format!(
                "{name} holds more than {} MiB of memory{}",
                memory_max >> 20,
                own.unwrap_or_default()
            );
            let next_step =
                format!("Look for a leak or a large heap setting. If it needs that much, raise {VARIABLE}");
            return Err(self.reach_limit(&what, &next_step));
        }
        if self.has_more_in_files_than(node, host_limit) {
            let what = format!("the files of {name} take more than {} MiB", host_limit >> 20);
            return Err(self.reach_limit(&what, &format!("Give it less data, or raise {VARIABLE}")));
        }
        Ok(())
    }

    /// Pages of zeros count here, because they cost the host as much as any other.
    fn holds_more_memory_than(&mut self, node: usize, limit: u64) -> bool {
        let own = self.memories_of(node);
        let Some(room) = limit.checked_sub(self.bytes_of_files(node, true, Content::stored_bytes)) else {
            return true;
        };
        let resident = Vec::from_iter(own.iter().map(|(_, memory)| memory.anonymous_bytes()));
        // The sum of the resident sizes has a page once for each fork that shares it.
        resident.iter().sum::<u64>() > room
            && (resident.iter().any(|bytes| *bytes > room)
                || own.iter().map(|(_, memory)| memory.anonymous_share()).sum::<u64>() > room)
    }

    /// A snapshot holds all files in memory, and the simulated disk holds the former bytes of those that are not durable yet.
    fn has_more_in_files_than(&mut self, node: usize, limit: u64) -> bool {
        let files = self.files_of(node, false);
        let tree = &mut self.stores[node].tree;
        let former: u64 = files.into_iter().map(|id| tree.volume(id).bytes_of_history(id.0)).sum();
        former + self.bytes_of_files(node, false, |content| content.len()) > limit
            && former + self.bytes_of_files(node, false, Content::stored_bytes) > limit
    }

    fn bytes_of_files(&mut self, node: usize, is_in_memory: bool, measure: fn(&mut Content) -> u64) -> u64 {
        let files = self.files_of(node, is_in_memory);
        let tree = &mut self.stores[node].tree;
        files.into_iter().map(|id| tree.content(id).map_or(0, measure)).sum()
    }

    /// Counts the output of a job if it is the log of a container. The output of a further command there is not.
    pub(in crate::linux) fn charge_log(&mut self, node: usize, job: JobId, bytes: &[u8]) -> io::Result<()> {
        let is_log = self.first_process(node).is_some_and(|first| self.processes[first].job == job);
        let now = self.now;
        if !is_log || self.account(node).log.take(bytes, now) {
            return Ok(());
        }
        let what = format!(
            "the log of {} has grown by more than {} MiB or {} lines in a short time",
            self.nodes[node].name,
            (LOG_BYTES_AT_ONCE >> 20) * log_scale(),
            LOG_BYTES_AT_ONCE / LINE_BYTES * log_scale()
        );
        Err(self.reach_limit(
            &what,
            &format!("Lower its log level, end the loop that prints, or raise {VARIABLE}"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_may_keep_its_rate_without_end_but_not_twice_that() {
        let second_of_refusal = |bytes: u64| {
            let mut log = LogAllowance::default();
            let text = vec![b'x'; bytes as usize];
            (0..200).find(|second| !log.take(&text, second * SECOND))
        };
        assert_eq!(second_of_refusal(LOG_BYTES_PER_SECOND), None);
        assert_eq!(second_of_refusal(2 * LOG_BYTES_PER_SECOND), Some(127));
    }

    #[test]
    fn a_quiet_time_saves_no_allowance_and_short_lines_count_in_full() {
        let mut log = LogAllowance::default();
        assert!(log.take(&vec![b'\n'; (LOG_BYTES_AT_ONCE / LINE_BYTES) as usize], 9_000 * SECOND));
        assert!(!log.take(b"\n", 9_000 * SECOND));
    }
}
