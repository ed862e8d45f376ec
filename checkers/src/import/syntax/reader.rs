//! Reads the text of a history event by event. The order of the lines is the order in which the events
//! happened.

use super::events::{self, Event};
use super::layout::Layout;
use super::log;
use super::scan::Cursor;
use super::words::Dialect;
use crate::import::Format;
use crate::import::error::Problem;
use crate::import::operations::clients::Clients;

/// A text of a known format.
#[derive(Debug)]
pub(crate) struct HistoryText {
    pub text: Vec<u8>,
    pub format: Format,
    /// Whether events of a process with a name are skipped, as in our own lines, where clients have numbers.
    pub skips_names: bool,
}

/// The parts of a history that are not client operations.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OtherEvents {
    /// Lines and events that were skipped.
    pub events: u64,
    /// Those among them whose process has another name than `nemesis`.
    pub named: u64,
}

impl HistoryText {
    pub fn new(text: Vec<u8>, format: Format) -> HistoryText {
        HistoryText { text, format, skips_names: false }
    }

    /// Feeds every event of a client to `sink`.
    pub fn each<'a>(
        &'a self,
        aside: &mut OtherEvents,
        mut sink: impl FnMut(&Event<'a>) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        let mut clients = Clients::default();
        let mut cursor = Cursor::new(&self.text);
        let mut event = Event::new();
        let mut layout = Layout::new();
        let mut pass = |event: &mut Event<'a>| {
            if event.is_unnumbered() {
                clients.number(event)?;
            }
            sink(event)
        };
        match self.format {
            Format::JsonLines => {
                while events::json(&mut cursor, &mut layout, aside, &mut event)? {
                    if self.skips_names && event.is_named() {
                        event.skipped(aside);
                    } else {
                        pass(&mut event)?;
                    }
                }
            }
            Format::Edn => {
                while events::edn(&mut cursor, &mut layout, aside, &mut event)? {
                    pass(&mut event)?;
                }
            }
            // Operations, not events: read by [`crate::import::etcd`].
            Format::EtcdRobustness => {}
            Format::JepsenLog | Format::JepsenText => {
                while log::next(&mut cursor, aside, &mut event)? {
                    pass(&mut event)?;
                }
            }
        }
        Ok(())
    }

    /// Whether the order of the lines is right whatever `time` says. Jepsen's events have an index: its order is right where a
    /// clock that several threads read is not.
    pub fn is_numbered(&self) -> bool {
        let dialect = match self.format {
            Format::JsonLines => Dialect::Json,
            Format::Edn => Dialect::Edn,
            Format::EtcdRobustness | Format::JepsenLog | Format::JepsenText => return true,
        };
        let mut first = None;
        // The error ends the scan.
        let _ = self.each(&mut OtherEvents::default(), |event| {
            first = Some(event.offset);
            Err(Problem::new(event.offset, ""))
        });
        first.is_some_and(|at| events::has_index(&self.text, at, dialect))
    }
}

/// Watches whether `time` runs backwards, and whether clients have names.
#[derive(Debug, Default)]
pub(crate) struct EventMonitor<'a> {
    last: &'a [u8],
    /// Whether a client has a name and no number.
    pub has_names: bool,
    /// Where the first event stands that is earlier than the one before it.
    pub behind: Option<usize>,
}

impl<'a> EventMonitor<'a> {
    /// Looks at the next event. Texts are compared first: few are not in order.
    #[inline(always)]
    pub fn event(&mut self, event: &Event<'a>) {
        self.has_names |= event.is_named();
        let last = self.last;
        let now = event.time;
        self.last = now;
        if (now.len(), now) < (last.len(), last) {
            self.compare(last, event);
        }
    }

    #[cold]
    fn compare(&mut self, last: &[u8], event: &Event<'a>) {
        let is_earlier = event.ns().zip(events::ns(last)).is_some_and(|(now, last)| now < last);
        if is_earlier && self.behind.is_none() {
            self.behind = Some(event.offset);
        }
    }
}
