//! Counts the memory that a guest uses.

use super::Memory;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;

const PAGE: usize = 4_096;
/// The pages that one read of the host's page map covers.
const BATCH: usize = 512;
/// Only a program itself touches all pages of an aligned block of this size, as `memset` does.
const BLOCK: u64 = 256 << 10;
/// The bits in the last byte of an entry of that map for a page that is resident or swapped.
const EXISTS: u8 = 0xc0;

impl Memory {
    /// The bytes that the host holds for it outside files, in memory or in swap.
    pub fn anonymous_bytes(self) -> u64 {
        self.size_in("status", ["RssAnon:", "VmRSS:"], "VmSwap:")
    }

    /// As [`Memory::anonymous_bytes`], but a shared page is divided among its users. The host walks all pages for that.
    pub fn anonymous_share(self) -> u64 {
        self.size_in("smaps_rollup", ["Pss_Anon:", "Pss:"], "SwapPss:")
    }

    /// Adds two sizes in a file of `/proc`. Older kernels have only the second name of the resident one.
    fn size_in(self, file: &str, resident: [&str; 2], swapped: &str) -> u64 {
        let bytes = std::fs::read(format!("/proc/{}/{file}", self.0)).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let size = |name| {
            text.lines()
                .find_map(|line| line.strip_prefix(name)?.trim_end_matches("kB").trim().parse::<u64>().ok())
        };
        (resident.into_iter().find_map(size).unwrap_or(0) + size(swapped).unwrap_or(0)) << 10
    }

    /// Returns the aligned addresses in some ranges that hold a number other than zero.
    pub fn places_of(self, number: u32, ranges: impl Iterator<Item = Range<u64>>) -> Vec<u64> {
        let map = File::open(format!("/proc/{}/pagemap", self.0)).ok();
        let mut places = Vec::new();
        for page in ranges.flat_map(|range| touched_pages(map.as_ref(), range)) {
            let bytes = self.read(page, PAGE).unwrap_or_default();
            let words = bytes.as_chunks::<4>().0.iter().zip((page..).step_by(4));
            places
                .extend(words.filter(|(word, _)| **word == number.to_le_bytes()).map(|(_, address)| address));
        }
        places
    }

    /// Returns a digest of the address and the content of each page that holds anything but zeros. With `counts_zeros`, wholly
    /// touched blocks count too. Single pages of zeros never do, because the supervisor's own accesses touch some, and not in every repetition.
    pub fn pages_in_use(self, ranges: impl Iterator<Item = Range<u64>>, counts_zeros: bool) -> Vec<u64> {
        let map = File::open(format!("/proc/{}/pagemap", self.0)).ok();
        let mut digests = Vec::new();
        for range in ranges {
            let touched = touched_pages(map.as_ref(), range);
            // Reading an untouched page would make it a touched one.
            let is_in_block =
                |first: &u64, next: &u64| *next == first + PAGE as u64 && !next.is_multiple_of(BLOCK);
            for pages in touched.chunk_by(is_in_block) {
                let bytes = self.read(pages[0], pages.len() * PAGE).unwrap_or_default();
                let is_whole = counts_zeros && map.is_some() && bytes.len() as u64 == BLOCK;
                let used = bytes.chunks(PAGE).zip(pages).filter(|(page, _)| is_whole || **page != [0; PAGE]);
                digests.extend(used.map(|(page, address)| xxhash_rust::xxh3::xxh3_64(page) ^ address));
            }
        }
        digests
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
