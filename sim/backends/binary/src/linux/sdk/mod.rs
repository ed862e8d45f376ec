//! Receives the output of the Antithesis SDKs, and counts the passes and failures of each property.
//!
//! `variables` tells programs where to write, `message` parses their lines, and `templates` finds a project's test commands.
//! `library` offers the shared library that the SDKs prefer to a file, and `edges` records the coverage that arrives through it.
//! `catalog` notices an SDK that has not declared its assertions.

mod catalog;
mod edges;
mod library;
mod message;
mod templates;
mod variables;

pub(super) use library::LIBRARY;
pub use templates::{CATALOG, TEMPLATES};

use super::{Event, Linux, ProcessId, ThreadId};
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::properties::{
    AssertionFailure, Location, Properties, Property, PropertyKind,
};
use message::{Assertion, Message, shortened};
use std::collections::{BTreeMap, BTreeSet};

const LINE_MAX: usize = 16 << 20;
const PROPERTIES_MAX: usize = 10_000;
const EVENTS_MAX: usize = 10_000;
/// In a log, the first key of an object begins like this if the line is from an SDK.
const KEY_PREFIX: &[u8] = b"\"antithesis_";

/// A process may have an incomplete line in each of these.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stream {
    File,
    Output,
    Errors,
}

#[derive(Clone, Default)]
pub struct Sdk {
    pub properties: Properties,
    pub edges: edges::Edges,
    /// A container has the folder `/opt/antithesis`.
    pub is_set_up_for_antithesis: bool,
    pub catalogs: catalog::Catalogs,
    pub is_setup_complete: bool,
    /// The files that the programs' own variables name for the output.
    paths: BTreeSet<Vec<u8>>,
    /// The incomplete last line of each process.
    partial: BTreeMap<(ProcessId, Stream), Vec<u8>>,
    /// The number of custom events in this run.
    events: usize,
    /// The results that have a note already, each with the message of its property.
    noted: BTreeSet<(String, bool)>,
}

impl Sdk {
    /// Lets the next pass and the next failure of each property, and further custom events, have a note again.
    pub fn forget_notes(&mut self) {
        self.noted.clear();
        self.events = 0;
    }

    /// Returns a property, which begins without evaluations. There is none beyond the limit.
    pub fn property(
        &mut self,
        message: &str,
        kind: PropertyKind,
        location: &Location,
    ) -> Option<&mut Property> {
        let at = match self.properties.position(message, kind) {
            Ok(at) => at,
            Err(_) if self.properties.all.len() >= PROPERTIES_MAX => {
                self.properties.add_problem(format!(
                    "the programs have more than {PROPERTIES_MAX} properties. Move the variable parts of messages into the details"
                ));
                return None;
            }
            Err(at) => {
                let new = Property {
                    message: message.to_owned(),
                    kind,
                    location: location.clone(),
                    ..Property::default()
                };
                self.properties.all.insert(at, new);
                at
            }
        };
        Some(&mut self.properties.all[at])
    }
}

fn quoted(line: &[u8]) -> String {
    shortened(&String::from_utf8_lossy(line.trim_ascii()))
}

/// Returns the rest of a line from the first key of its object on.
fn from_first_key(line: &[u8]) -> Option<&[u8]> {
    line.trim_ascii_start().strip_prefix(b"{").map(<[u8]>::trim_ascii_start)
}

fn is_for_sdk(stream: Stream, line: &[u8]) -> bool {
    stream == Stream::File || from_first_key(line).is_some_and(|rest| rest.starts_with(KEY_PREFIX))
}

/// Whether a line is still too short to tell whether it is from an SDK.
fn is_undecided(line: &[u8]) -> bool {
    !line.ends_with(b"\n") && from_first_key(line).is_some_and(|rest| KEY_PREFIX.starts_with(rest))
}

impl Linux {
    /// Returns the properties so far, with a problem for each catalog that is missing.
    pub fn properties(&self) -> Properties {
        let mut properties = self.sdk.properties.clone();
        for node in self.sdk.catalogs.missing() {
            properties.add_problem(format!(
                "the SDK in {} has no catalog, so an assertion that is never reached stays unknown. Put Python sources into \
                 {CATALOG}, and build other programs with the instrumentor of Antithesis",
                self.nodes[node].name
            ));
        }
        properties
    }

    /// Takes bytes that a thread has written to the output of an SDK. The last object needs no line feed.
    pub(super) fn receive_sdk_output(&mut self, thread: ThreadId, bytes: &[u8]) {
        self.receive_sdk_lines(thread, Stream::File, bytes);
    }

    fn receive_sdk_lines(&mut self, thread: ThreadId, stream: Stream, bytes: &[u8]) {
        let process = self.threads[thread].process;
        let mut text = self.sdk.partial.remove(&(process, stream)).unwrap_or_default();
        text.extend_from_slice(bytes);
        for line in text.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty()) {
            if !is_for_sdk(stream, line) && !is_undecided(line) {
                continue;
            }
            let may_continue = !line.ends_with(b"\n") && line.len() < LINE_MAX;
            match serde_json::from_slice(line) {
                Err(error) if may_continue && error.is_eof() => {
                    _ = self.sdk.partial.insert((process, stream), line.to_vec())
                }
                parsed => self.receive_sdk_json(thread, line, parsed),
            }
        }
    }

    fn receive_sdk_json(
        &mut self,
        thread: ThreadId,
        text: &[u8],
        parsed: serde_json::Result<serde_json::Value>,
    ) {
        let node = self.node_of_thread(thread);
        let Ok(value) = parsed else { return self.reject_sdk_line(node, text, "it is not JSON") };
        match message::parse(&value) {
            Ok(message) => self.receive_sdk_message(thread, message, text),
            Err(why) => self.reject_sdk_line(node, text, why),
        }
    }

    /// Takes the lines of an SDK from a program's log, if a variable has directed them there.
    pub(super) fn receive_sdk_output_in_log(&mut self, thread: ThreadId, is_error: bool, bytes: &[u8]) {
        if self.sdk.writes_to_log() {
            self.receive_sdk_lines(thread, if is_error { Stream::Errors } else { Stream::Output }, bytes);
        }
    }

    /// Drops the incomplete lines of a process that ends. One that is killed in the middle of a line has made no mistake.
    pub(super) fn end_sdk_output(&mut self, process: ProcessId, has_exited: bool) {
        for stream in [Stream::File, Stream::Output, Stream::Errors] {
            let Some(line) = self.sdk.partial.remove(&(process, stream)) else { continue };
            if has_exited && is_for_sdk(stream, &line) {
                let node = self.processes[process].node;
                self.reject_sdk_line(node, &line, "its process exited before it was complete");
            }
        }
    }

    fn node_of_thread(&self, thread: ThreadId) -> usize {
        self.processes[self.threads[thread].process].node
    }

    fn reject_sdk_line(&mut self, node: usize, line: &[u8], why: &str) {
        let node = &self.nodes[node].name;
        let problem = format!(
            "{node} wrote a line for the Antithesis SDK that cannot be read, because {why}: {}",
            quoted(line)
        );
        self.sdk.properties.add_problem(problem);
    }

    fn receive_sdk_message(&mut self, thread: ThreadId, message: Message, line: &[u8]) {
        let node = self.node_of_thread(thread);
        match message {
            Message::Assertion(assertion) => self.receive_assertion(thread, assertion),
            Message::SetupComplete => {
                if !std::mem::replace(&mut self.sdk.is_setup_complete, true) && self.origin > 0 {
                    let name = &self.nodes[node].name;
                    self.sdk
                        .properties
                        .warn(format!("{name} emitted `setup_complete` only after the run had begun"));
                }
            }
            Message::Version => self.sdk.catalogs.add_sdk(node),
            Message::Guidance => {}
            Message::Event => {
                self.sdk.events += 1;
                if self.sdk.events <= EVENTS_MAX {
                    self.events
                        .push(Event::Note { node, text: format!("Antithesis event: {}", quoted(line)) });
                } else if self.sdk.events == EVENTS_MAX + 1 {
                    let text = format!("Antithesis events after the first {EVENTS_MAX} are left out");
                    self.events.push(Event::Note { node, text });
                }
            }
        }
    }

    fn receive_assertion(&mut self, thread: ThreadId, assertion: Assertion) {
        let Assertion { message, kind, location, has_passed, details } = assertion;
        let node = self.node_of_thread(thread);
        self.sdk.catalogs.add_assertion(node, has_passed.is_some());
        let is_known = self.sdk.property(&message, kind, &location).is_some();
        let Some(has_passed) = has_passed else { return };
        // A fault can wait for such a note, and the search takes it for a sign of a new state.
        if is_known && self.sdk.noted.insert((message.clone(), has_passed)) {
            let result = match (has_passed, kind.is_invariant()) {
                (true, _) => "held",
                (false, true) => "failed",
                (false, false) => "reached",
            };
            self.events.push(Event::Note { node, text: format!("Antithesis assertion {result}: {message}") });
        }
        let failure = (!has_passed).then_some(details);
        if self.count_evaluation(node, (&message, kind), location, failure) {
            self.assertion_failed(thread, &message, kind);
        }
    }

    /// Counts a pass, or a failure with these details. Returns whether that is the first to break the property on this node.
    pub fn count_evaluation(
        &mut self,
        node: usize,
        (message, kind): (&str, PropertyKind),
        location: Location,
        failure: Option<String>,
    ) -> bool {
        let at = SimTime(if self.origin == 0 { 0 } else { self.now.saturating_sub(self.origin) / 1_000 });
        let node = &self.nodes[node].name;
        let Some(property) = self.sdk.property(message, kind, &location) else { return false };
        let Some(details) = failure else {
            property.passes += 1;
            return false;
        };
        property.failures += 1;
        let earlier = &mut property.first_failures;
        let is_first = kind.is_invariant()
            && earlier.len() < Property::FAILURES_MAX
            && earlier.iter().all(|it| it.node != *node);
        if is_first {
            earlier.push(AssertionFailure {
                node: node.clone(),
                at,
                location,
                details,
                ..AssertionFailure::default()
            });
        }
        is_first
    }

    /// A property has failed for the first time on a node. The thread still stands at the call that has reported this.
    fn assertion_failed(&mut self, thread: ThreadId, property: &str, kind: PropertyKind) {
        tracing::debug!(
            node = self.nodes[self.node_of_thread(thread)].name,
            property,
            "an assertion has failed"
        );
        let stack = self.stack_of_assertion(thread, property);
        if let Some(it) = self.sdk.property(property, kind, &Location::default())
            && let Some(failure) = it.first_failures.last_mut()
        {
            failure.stack = stack;
        }
    }
}
