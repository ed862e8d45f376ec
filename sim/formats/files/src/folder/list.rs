//! Reads and writes the list of the files that Firedrill has written into a folder.
//!
//! Each line has the digest of a file's contents, a space, and the file's name. While a command works, it appends a line before
//! each change, so a name may have several digests. After a kill, the list therefore covers both the old and the new file.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{self, Read};
use xxhash_rust::xxh3::Xxh3;

const HEADING: &str = "# Firedrill has written these files. It replaces or removes no others.\n";

/// Identifies the contents that Firedrill has given a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Digest {
    /// The file grows after it was listed, or its digest would help to guess a secret.
    Any,
    Of(u64),
}

impl Digest {
    /// Carriage returns do not count, because Git may change the line ends.
    pub(super) fn of(mut contents: impl Read) -> io::Result<Digest> {
        let mut hasher = Xxh3::new();
        let mut buffer = vec![0; 1 << 16];
        loop {
            match contents.read(&mut buffer)? {
                0 => return Ok(Digest::Of(hasher.digest())),
                length => buffer[..length].split(|byte| *byte == b'\r').for_each(|part| hasher.update(part)),
            }
        }
    }

    fn parse(text: &str) -> Option<Digest> {
        if text == "*" { Some(Digest::Any) } else { u64::from_str_radix(text, 16).ok().map(Digest::Of) }
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Digest::Any => out.write_str("*"),
            Digest::Of(digest) => write!(out, "{digest:016x}"),
        }
    }
}

/// The digests of each file, by its name.
pub(super) type Entries = BTreeMap<String, BTreeSet<Digest>>;

/// Returns `None` if the text is no such list. Anybody may have written it, so a line that is damaged or leads out of the
/// folder is ignored.
pub(super) fn parse(text: &str) -> Option<Entries> {
    let mut lines = text.lines();
    if lines.next().is_some_and(|first| first != HEADING.trim_end()) {
        return None;
    }
    let mut entries = Entries::new();
    for (digest, name) in lines.filter_map(|line| line.split_once(' ')) {
        if let Some(digest) = Digest::parse(digest)
            && is_inside(name)
        {
            entries.entry(name.to_owned()).or_default().insert(digest);
        }
    }
    Some(entries)
}

pub(super) fn to_text(entries: &Entries) -> String {
    let lines = entries.iter().flat_map(|(name, digests)| digests.iter().map(|digest| line(name, *digest)));
    HEADING.to_owned() + &String::from_iter(lines)
}

pub(super) fn line(name: &str, digest: Digest) -> String {
    format!("{digest} {name}\n")
}

/// Whether a name is a path below the folder, and fits on a line of the list.
pub(super) fn is_inside(name: &str) -> bool {
    name != super::LIST
        && !name.contains(['\n', '\r'])
        && name.split('/').all(|part| !["", ".", ".."].contains(&part))
}
