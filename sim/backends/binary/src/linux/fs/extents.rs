//! Holds the bytes of a file in memory, without its empty pages. Databases allocate files that are large and almost empty.

use firedrill_simulator::shared::disk::PAGE;
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

/// The stretches of bytes with their offsets, in order. All other bytes are zero.
#[derive(Default)]
pub(super) struct Extents(Vec<(u64, Arc<Vec<u8>>)>);

/// The different stretches of one snapshot. Replicas mostly hold the same bytes, so their files share these.
pub type Stretches = BTreeSet<Arc<Vec<u8>>>;

/// A stretch that grew without a limit would be moved in memory again and again.
const STRETCH_MAX: usize = 256 << 10;

impl Extents {
    pub(super) fn of(bytes: &[u8]) -> Extents {
        Extents(vec![(0, bytes.to_vec().into())])
    }

    /// Adds bytes behind all earlier ones.
    pub(super) fn push(&mut self, offset: u64, bytes: &[u8]) {
        match self
            .0
            .last_mut()
            .filter(|(at, last)| at + last.len() as u64 == offset && last.len() < STRETCH_MAX)
        {
            Some((_, last)) => Arc::make_mut(last).extend_from_slice(bytes),
            None => self.0.push((offset, bytes.to_vec().into())),
        }
    }

    /// Replaces its stretches by equal ones that are known, and returns the size of the others.
    pub(super) fn share(&mut self, known: &mut Stretches) -> u64 {
        let mut size = 0;
        for (_, bytes) in &mut self.0 {
            if let Some(equal) = known.get(bytes) {
                *bytes = equal.clone();
            } else {
                size += bytes.len() as u64;
                known.insert(bytes.clone());
            }
        }
        size
    }

    /// Fills a buffer that holds zeros.
    pub(super) fn read(&self, offset: u64, into: &mut [u8]) {
        let first = self.0.partition_point(|(at, bytes)| at + bytes.len() as u64 <= offset);
        let end = offset + into.len() as u64;
        for (at, bytes) in self.0[first..].iter().take_while(|(at, _)| *at < end) {
            let from = offset.max(*at);
            let to = end.min(at + bytes.len() as u64);
            into[(from - offset) as usize..(to - offset) as usize]
                .copy_from_slice(&bytes[(from - at) as usize..(to - at) as usize]);
        }
    }

    pub(super) fn write_to(&self, file: &File) -> io::Result<()> {
        self.0.iter().try_for_each(|(at, bytes)| file.write_all_at(bytes, *at))
    }

    /// Returns the stored pages. Each stretch of a file begins with a page.
    pub(super) fn pages(&self) -> impl Iterator<Item = &[u8]> {
        self.0.iter().flat_map(|(_, bytes)| bytes.chunks(PAGE as usize))
    }

    pub(super) fn size(&self) -> u64 {
        self.0.iter().map(|(_, bytes)| bytes.len() as u64).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_range_reads_as_in_the_whole_file() {
        let whole = b"\0\0abcd\0e\0\0";
        let mut extents = Extents::default();
        [(2, "ab"), (4, "cd"), (7, "e")].into_iter().for_each(|(at, text)| extents.push(at, text.as_bytes()));
        for (from, to) in (0..whole.len()).flat_map(|from| (from..=whole.len()).map(move |to| (from, to))) {
            let mut read = vec![0; to - from];
            extents.read(from as u64, &mut read);
            assert_eq!(read, whole[from..to]);
        }
    }

    #[test]
    fn equal_stretches_take_memory_once() {
        let mut known = Stretches::new();
        assert_eq!(Extents::of(b"abc").share(&mut known), 3);
        let mut extents = Extents::default();
        extents.push(1, b"abc");
        extents.push(5, b"ab");
        assert_eq!(extents.share(&mut known), 2);
        let mut read = [0; 7];
        extents.read(0, &mut read);
        assert_eq!(&read, b"\0abc\0ab");
    }
}
