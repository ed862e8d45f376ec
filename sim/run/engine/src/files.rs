//! Recognises Firedrill's files by their contents, where no list names them: in a folder of an earlier release, and at a path
//! that the user has given for a single file. The writers come from `firedrill_files`.

pub use firedrill_files::*;

use flate2::read::GzDecoder;
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;

/// The description of a picture stands before its colours, and can be this long.
const BEGINNING_BYTES: u64 = 16 << 10;

/// Every page, picture and style sheet defines this colour.
const OUR_COLOUR: &str = "--ground:";

/// A kind of file that Firedrill writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Lines of runs, as in a baseline.
    Runs,
    Capsule,
    Records,
    Trace,
    Page,
    Picture,
    StyleSheet,
    /// A report in any other format.
    Report,
}

impl Kind {
    /// Returns `None` if the file is of no kind of ours, or cannot be read.
    pub fn of(path: &Path) -> Option<Kind> {
        if holds_records(path) {
            return Some(Kind::Records);
        }
        let text = beginning(path);
        let matches = |start: &str, part: &str| text.starts_with(start) && text.contains(part);
        let kind = SIGNATURES.iter().find(|(_, start, part)| matches(start, part)).map(|(kind, ..)| *kind);
        let build = text.strip_prefix("Build").and_then(|rest| rest.split_once(':'));
        let has_build = build.is_some_and(|(id, _)| id.len() == 16 && u64::from_str_radix(id, 16).is_ok());
        kind.or(has_build.then_some(Kind::Report))
    }
}

/// How each kind begins, and what else its [`beginning`] has.
const SIGNATURES: [(Kind, &str, &str); 15] = [
    (Kind::Runs, "{\"run\":", "\"scenario_hash\":"),
    (Kind::Runs, "{\"scenario\":\"", "\"scenario_hash\":"),
    // Git has left a conflict in its first line.
    (Kind::Runs, "<<<<<<<", "\"scenario_hash\":"),
    (Kind::Capsule, "{\"capsule\":", ""),
    (Kind::Trace, "{\"displayTimeUnit\":\"ms\",\"traceEvents\":", ""),
    (Kind::Page, "<!doctypehtml><htmllang=\"en\">", "content=\"default-src'none';style-src"),
    (Kind::Picture, "<svg", OUR_COLOUR),
    (Kind::StyleSheet, ":root{", OUR_COLOUR),
    (Kind::Report, "##Firedrill", ""),
    (Kind::Report, "Thefirstpass:", ""),
    (Kind::Report, "{\"schema\":", "\"scenarios\":"),
    (Kind::Report, "<?xml", "<testsuitesname=\"firedrill\""),
    (Kind::Report, "[", "\"check_name\":\"firedrill\""),
    (Kind::Report, "::", "title="),
    (Kind::Report, "#[Scenario=", ""),
];

/// Returns the first bytes of a file as text, without white space.
pub fn beginning(path: &Path) -> String {
    let mut bytes = Vec::new();
    // A pipe would lose what is read. If a file cannot be read, the code that opens it next reports the reason.
    if path.is_file() {
        let _ = File::open(path).and_then(|file| file.take(BEGINNING_BYTES).read_to_end(&mut bytes));
    }
    firedrill_files::input::encoding::decode_lossy(&bytes).chars().filter(char::is_ascii_graphic).collect()
}

/// How a recorded run begins.
pub(crate) const RECORDS_BEGINNING: &[u8] = b"{\"recorded_run\":";

/// The first bytes of a compressed file.
pub(crate) const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Returns whether a file contains a recorded run. Pipes are not inspected, because reading would consume their data.
pub fn holds_records(path: &Path) -> bool {
    path.is_file() && File::open(path).is_ok_and(|file| begin_records(BufReader::new(file)))
}

/// Returns whether the input, compressed or not, begins like a recorded run. No other file of ours and no line of a
/// history begins that way.
pub(crate) fn begin_records(mut file: impl BufRead) -> bool {
    let begins = |file: &mut dyn Read| {
        let mut first = [0; RECORDS_BEGINNING.len()];
        // Recorded runs of the first release begin with the seed.
        file.read_exact(&mut first).is_ok()
            && (first == *RECORDS_BEGINNING || first.starts_with(b"{\"seed\":\""))
    };
    let is_packed = file.fill_buf().is_ok_and(|bytes| bytes.starts_with(&GZIP_MAGIC));
    if is_packed { begins(&mut GzDecoder::new(file)) } else { begins(&mut file) }
}
