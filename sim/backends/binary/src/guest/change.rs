//! Describes a change of a guest's memory as plain data, so that it can be planned, compared and repeated.

use super::{NativeCall, Page, Tracee};
use std::io;

#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Change {
    /// Native calls that must all succeed. `data` lies at [`NativeCall::DATA`] meanwhile.
    Calls {
        data: Vec<u8>,
        calls: Vec<NativeCall>,
    },
    Write {
        address: u64,
        bytes: Vec<u8>,
    },
    /// A write into memory that the guest cannot write itself, such as its code.
    Poke {
        address: u64,
        bytes: Vec<u8>,
    },
}

impl Change {
    /// Native calls that refer to one text, such as a path.
    pub fn calls_with(text: &[u8], calls: Vec<NativeCall>) -> Change {
        Change::Calls { data: [text, &[0]].concat(), calls }
    }

    /// About this much memory holds it.
    pub fn bytes(&self) -> usize {
        let held = match self {
            Change::Calls { data, calls } => data.len() + size_of_val(&calls[..]),
            Change::Write { bytes, .. } | Change::Poke { bytes, .. } => bytes.len(),
        };
        size_of::<Change>() + held
    }

    pub fn apply(&self, tracee: &mut Tracee, page: &mut Page) -> io::Result<()> {
        match self {
            Change::Calls { data, calls } => tracee.native_all(page, data, calls).map(drop),
            Change::Write { address, bytes } => Ok(tracee.memory().write(*address, bytes)?),
            Change::Poke { address, bytes } => Ok(tracee.memory().poke(*address, bytes)?),
        }
    }
}
