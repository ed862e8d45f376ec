//! Reaches a guest's memory through `/proc/PID/mem` where the host refuses `process_vm_readv`, as Docker 20.10 does.
//!
//! That file ignores the protection of pages. The list of mappings is therefore consulted first, so that a bad pointer fails as on
//! other hosts.

use super::{Buffer, Memory, range_of_mapping};
use crate::host::Trouble;
use nix::unistd::Pid;
use std::cell::RefCell;
use std::collections::btree_map::{BTreeMap, Entry};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

/// Each thread that is known holds a descriptor of the host.
const KNOWN_MAX: usize = 128;
const READ: usize = 0;
const WRITE: usize = 1;

struct Opened {
    file: File,
    /// The sorted ranges that may be read, and those that may be written.
    allowed: [Vec<Range<u64>>; 2],
}

thread_local! {
    static KNOWN: RefCell<BTreeMap<Pid, Opened>> = const { RefCell::new(BTreeMap::new()) };
}

/// Must be called before native calls run. Only those change mappings, or give the id of an ended thread to a new one.
pub(super) fn forget_mappings() {
    KNOWN.with_borrow_mut(BTreeMap::clear);
}

pub(super) fn gather(memory: Memory, buffers: &[Buffer], into: &mut [u8]) -> bool {
    transfer(memory, buffers, (READ, into.len()), |file, part, at| file.read_exact_at(&mut into[part], at))
}

pub(super) fn scatter(memory: Memory, buffers: &[Buffer], bytes: &[u8]) -> bool {
    transfer(memory, buffers, (WRITE, bytes.len()), |file, part, at| file.write_all_at(&bytes[part], at))
}

/// Copies up to the first page that lacks the access, and returns whether all bytes were copied.
fn transfer(
    memory: Memory,
    buffers: &[Buffer],
    (access, length): (usize, usize),
    mut copy: impl FnMut(&File, Range<usize>, u64) -> io::Result<()>,
) -> bool {
    KNOWN.with_borrow_mut(|known| {
        if known.len() > KNOWN_MAX {
            known.clear();
        }
        let Opened { file, allowed } = match known.entry(memory.0) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => match open(memory) {
                Ok(opened) => entry.insert(opened),
                Err(error) if error.kind() == io::ErrorKind::NotFound => return false,
                Err(error) => {
                    Trouble::of_call("process_vm_readv", &error, None).report();
                    return false;
                }
            },
        };
        let ranges = &allowed[access];
        let mut done = 0;
        for buffer in buffers {
            let address = buffer.base as u64;
            let wanted = buffer.len.min(length - done);
            let next = ranges.get(ranges.partition_point(|it| it.end <= address));
            let room = next.filter(|it| it.contains(&address)).map_or(0, |it| (it.end - address) as usize);
            if copy(file, done..done + wanted.min(room), address).is_err() || room < wanted {
                return false;
            }
            done += wanted;
        }
        done == length
    })
}

fn open(memory: Memory) -> io::Result<Opened> {
    let mut allowed: [Vec<Range<u64>>; 2] = Default::default();
    for line in memory.maps()?.lines() {
        let Some(((start, end), letters)) = range_of_mapping(line).zip(line.split(' ').nth(1)) else {
            continue;
        };
        for (ranges, _) in allowed.iter_mut().zip(letters.bytes()).filter(|(_, letter)| *letter != b'-') {
            match ranges.last_mut().filter(|last| last.end == start) {
                Some(last) => last.end = end,
                None => ranges.push(start..end),
            }
        }
    }
    Ok(Opened {
        file: File::options().read(true).write(true).open(format!("/proc/{}/mem", memory.0))?,
        allowed,
    })
}
