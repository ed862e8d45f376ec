//! Counts the memory that a guest uses.

use super::Memory;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;

const PAGE: usize = 4_096;
/// The pages that one read of the host's page map covers.
const BATCH: usize = 512;
/// The bits in the last byte of an entry of that map for a page that is resident or swapped.
const EXISTS: u8 = 0xc0;

impl Memory {
    /// The bytes that the host holds for it outside files, in memory or in swap.
    pub fn anonymous_bytes(self) -> u64 {
        let status =
            String::from_utf8_lossy(&std::fs::read(format!("/proc/{}/status", self.0)).unwrap_or_default())
                .into_owned();
        let size = |name| {
            status
                .lines()
                .find_map(|line| line.strip_prefix(name)?.trim_end_matches("kB").trim().parse::<u64>().ok())
        };
        (size("RssAnon:").or_else(|| size("VmRSS:")).unwrap_or(0) + size("VmSwap:").unwrap_or(0)) << 10
    }

    /// Returns the aligned addresses in some ranges that hold a number other than zero.
    pub fn places_of(self, number: u32, ranges: impl Iterator<Item = Range<u64>>) -> Vec<u64> {
        let map = File::open(format!("/proc/{}/pagemap", self.0)).ok();
        let mut places = Vec::new();
        for page in ranges.flat_map(|range| touched_pages(map.as_ref(), range)) {
            let bytes = self.read(page, PAGE).unwrap_or_default();
            let words = bytes.chunks_exact(4).zip((page..).step_by(4));
            places
                .extend(words.filter(|(word, _)| **word == number.to_le_bytes()).map(|(_, address)| address));
        }
        places
    }

    /// Returns a digest of the address and the content of each page that holds anything but zeros.
    /// The host's page map only saves the reading of untouched ones.
    pub fn pages_in_use(self, range: Range<u64>) -> Vec<u64> {
        let map = File::open(format!("/proc/{}/pagemap", self.0));
        let in_batch = |start: u64| {
            let count = BATCH.min((range.end - start) as usize / PAGE);
            let entries = &mut [0; 8 * BATCH][..8 * count];
            let is_known =
                map.as_ref().is_ok_and(|map| map.read_exact_at(entries, start / PAGE as u64 * 8).is_ok());
            if is_known && entries.chunks(8).all(|entry| entry[7] & EXISTS == 0) {
                return Vec::new();
            }
            self.read(start, count * PAGE)
                .unwrap_or_default()
                .chunks(PAGE)
                .zip((start..).step_by(PAGE))
                .filter(|(page, _)| **page != [0; PAGE])
                .map(|(page, address)| xxhash_rust::xxh3::xxh3_64(page) ^ address)
                .collect()
        };
        range.clone().step_by(BATCH * PAGE).flat_map(in_batch).collect()
    }
}

/// The pages of a range that may hold anything but zeros. Without the host's page map, these are all.
fn touched_pages(map: Option<&File>, range: Range<u64>) -> Vec<u64> {
    let in_batch = |start: u64| {
        let mut entries = vec![0; 8 * BATCH.min((range.end - start) as usize / PAGE)];
        if map.is_none_or(|map| map.read_exact_at(&mut entries, start / PAGE as u64 * 8).is_err()) {
            entries.fill(EXISTS);
        }
        let pages = entries.chunks(8).zip((start..).step_by(PAGE));
        Vec::from_iter(pages.filter(|(entry, _)| entry[7] & EXISTS != 0).map(|(_, page)| page))
    };
    range.clone().step_by(BATCH * PAGE).flat_map(in_batch).collect()
}
