//! Sends the output of a container, as `kubectl logs` asks for it.

use super::{Refusal, Request};
use crate::SECOND;
use crate::object::timestamp;
use firedrill_binary::orchestration::Runtime;
use std::time::Duration;

#[derive(Clone)]
pub(super) struct Logs {
    node: usize,
    is_previous: bool,
    follows: bool,
    shows_times: bool,
    since: Duration,
    next_line: usize,
    bytes_left: usize,
}

impl Logs {
    pub(super) fn begin(
        runtime: &dyn Runtime,
        request: &Request,
        (node, starts): (usize, u64),
        output: &mut Vec<u8>,
    ) -> Result<Logs, Refusal> {
        // A container that waits for its restart is its own predecessor.
        let is_previous = request.flag("previous") && runtime.state(node).is_running;
        if is_previous && starts < 2 {
            return Err(Refusal::Invalid("the container has not been restarted".to_owned()));
        }
        let seconds = |count: u64| Duration::from_secs(count);
        let time = request.values("sinceTime").flat_map(str::parse::<jiff::Timestamp>).next();
        let since = time.map(|time| seconds(time.as_second().max(0) as u64).saturating_sub(runtime.date()));
        let ago =
            request.number("sinceSeconds").map(|count| runtime.now().saturating_sub(seconds(count as u64)));
        output.extend(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n");
        Ok(Logs {
            node,
            is_previous,
            follows: request.flag("follow") && !is_previous,
            shows_times: request.flag("timestamps"),
            since: since.or(ago).unwrap_or_default(),
            next_line: runtime
                .output(node, is_previous)
                .count()
                .saturating_sub(request.number("tailLines").unwrap_or(usize::MAX)),
            bytes_left: request.number("limitBytes").unwrap_or(usize::MAX),
        })
    }

    /// Returns whether the reply is complete.
    pub(super) fn step(&mut self, runtime: &mut dyn Runtime, output: &mut Vec<u8>) -> bool {
        let log = runtime.output(self.node, self.is_previous);
        let mut text = Vec::new();
        for (time, line) in log.lines_from(self.next_line).filter(|(time, _)| *time >= self.since) {
            let prefix =
                if self.shows_times { timestamp(runtime.date() + *time) + " " } else { String::new() };
            text.extend(format!("{prefix}{line}\n").bytes());
        }
        text.truncate(self.bytes_left);
        self.next_line = log.count();
        self.bytes_left -= text.len();
        if !text.is_empty() {
            output.extend([format!("{:x}\r\n", text.len()).as_bytes(), &text, b"\r\n"].concat());
        }
        let goes_on = self.follows && self.bytes_left > 0 && runtime.state(self.node).is_running;
        match goes_on {
            true => runtime.wake_at(runtime.now() + SECOND / 10),
            false => output.extend(b"0\r\n\r\n"),
        }
        !goes_on
    }
}
