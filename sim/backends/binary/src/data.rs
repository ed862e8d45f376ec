//! Defines how the bytes of a deployment take time, and the *sample* that stands for its real data.
//!
//! The sample consists of ordinary values in the database. Each KiB of them has a numbered mark, which the simulated kernel finds in
//! the bytes of system calls. A mark costs the time of its share of the real data, whichever program moves it.

use firedrill_checkers::record::data::{DataUse, WorkKind};
use firedrill_contract::{Random, stream};
use std::collections::BTreeSet;

/// A longer mark would let LZ4 shorten a value, which would hide its marks.
pub(crate) const MARK: &[u8] = b"fD~s^P";
/// The number behind a mark has three digits to the base 32, with the lowest first.
pub(crate) const DIGITS: usize = 3;
pub(crate) const BYTES_PER_MARK: usize = 1_024;
pub const MARKS_PER_VALUE: u64 = 32;
pub const VALUES_MAX: u64 = 1_024;

/// Returns one value of the sample. Its letters need no quotes in SQL or JSON, and are too random for the servers' own compression.
pub fn sample_value(number: u64) -> String {
    let letters = Vec::from_iter((b'#'..b'~').filter(|letter| !b"',\\".contains(letter)));
    let mut random = stream(number, 0, 0, 0);
    let mut value = Vec::new();
    for mark in number * MARKS_PER_VALUE..(number + 1) * MARKS_PER_VALUE {
        value.extend(MARK);
        value.extend((0..DIGITS).map(|digit| b'0' + (mark >> (5 * digit) & 31) as u8));
        value.resize_with(value.len().next_multiple_of(BYTES_PER_MARK), || {
            letters[random.between(0, letters.len() as u64 - 1) as usize]
        });
    }
    String::from_utf8(value).expect("it is ASCII")
}

/// The costs of data during a run. All rates are in bytes per second.
#[derive(Clone, Debug, Default)]
pub struct Costs {
    pub disk: u64,
    pub link: u64,
    /// The rate of the server's own part of a full copy.
    pub copy: Option<u64>,
    /// The rate at which the server reads its files, if it keeps all data in memory. Any other server uses its own files all the time,
    /// so the marks in them cost it nothing.
    pub load: Option<u64>,
    /// The rate at which the server executes a dump.
    pub import: Option<u64>,
    /// The bytes for which each mark stands. It is 0 without a sample.
    pub weight: u64,
    /// Whether TLS hides the marks on connections.
    pub is_encrypted: bool,
    /// The names with which the server is started, and the nodes that are known to hold none of its data.
    pub programs: Vec<String>,
    pub other_nodes: BTreeSet<usize>,
    pub data_nodes: BTreeSet<usize>,
    /// The arguments that the server gets in addition to its own.
    pub arguments: Vec<String>,
    /// Parts of the paths of its logs. A real log holds only recent writes, so the marks in it cost nothing.
    pub logs: Vec<String>,
    /// The ports at which the members of a group pass their recent writes on. As in a log, the marks there cost nothing.
    pub group_ports: Vec<u16>,
    pub tail: Option<Tail>,
    pub steps: Vec<CalculatedWork>,
    /// The facts that the records get.
    pub known: DataUse,
}

/// The log that a server executes after it has loaded a file. Its time is spread over the marks of that file, because a real server
/// answers its clients meanwhile.
#[derive(Clone, Debug)]
pub struct Tail {
    /// A part of the path of that file.
    pub after: String,
    /// The rate at which that file is loaded, with the time of the log.
    pub load: u64,
}

/// Work whose length is calculated, because no system call shows its bytes. The thread that begins it stands still for that time.
#[derive(Clone, Debug)]
pub struct CalculatedWork {
    pub kind: WorkKind,
    pub begins: Trigger,
    /// The program that does it, unless that is the server.
    pub program: Option<String>,
    pub bytes: u64,
    pub rate: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// The program writes this text.
    Logs(String),
    /// The program opens a file for writing whose path ends like this, and which is large enough to hold a sample.
    Opens(String),
    Forks,
}
