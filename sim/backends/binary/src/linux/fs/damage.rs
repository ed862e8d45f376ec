//! Damages a file behind the back of its program.

use super::{Body, InodeId, Tree};
use firedrill_contract::terms::CompactSort;
use firedrill_simulator::world::FileHarm;
use std::io;

const SECTOR: u64 = 512;
/// A file is searched for its last data in pieces of this size.
const PIECE: u64 = 1 << 20;

impl Tree {
    /// Returns the files that programs have written on these disks, and whose paths contain a text, in the order of their paths.
    fn written_files(&self, journals: &[usize], part: &str) -> Vec<(String, InodeId)> {
        let mut files = Vec::new();
        for (folder, entries) in
            self.inodes.keys().filter_map(|id| Some((*id, &self.directory(*id)?.entries)))
        {
            let places = std::iter::successors(self.place_of(folder), |(parent, _)| self.place_of(*parent));
            let path = places
                .fold(String::new(), |below, (_, name)| format!("/{}{below}", String::from_utf8_lossy(name)));
            for (name, id) in entries.iter().filter_map(|(name, id)| Some((name, (*id)?))) {
                let inode = self.inode(id);
                let path = format!("{path}/{}", String::from_utf8_lossy(name));
                let is_written = matches!(&inode.body, Body::File(content) if content.host_path().is_none() && content.len() > 0);
                if is_written
                    && !inode.is_volatile
                    && journals.contains(&inode.journal)
                    && path.contains(part)
                {
                    files.push((path, id));
                }
            }
        }
        files.compact_sort();
        files
    }

    /// Servers preallocate their logs, and damage among those zeros would test nothing.
    fn length_without_trailing_zeros(&mut self, id: InodeId) -> io::Result<u64> {
        let content = self.file(id).0;
        for start in (0..content.len().div_ceil(PIECE)).rev().map(|piece| piece * PIECE) {
            if let Some(last) = content.read(start, PIECE as usize)?.iter().rposition(|byte| *byte != 0) {
                return Ok(start + last as u64 + 1);
            }
        }
        Ok(0)
    }

    /// Returns the place of the damage in words, or `None` if no such file has any data.
    pub fn damage(
        &mut self,
        journals: &[usize],
        part: &str,
        (harm, choice): (FileHarm, u64),
    ) -> io::Result<Option<String>> {
        let mut files = self.written_files(journals, part);
        while !files.is_empty() {
            let (path, id) = files.remove(choice as usize % files.len());
            let Some(at) = (choice >> 16).checked_rem(self.length_without_trailing_zeros(id)?) else {
                continue;
            };
            let content = self.file(id).0;
            let byte = content.read(at, 1)?[0];
            let sector = at / SECTOR * SECTOR;
            let zeros = vec![0; SECTOR.min(content.len() - sector) as usize];
            match harm {
                FileHarm::FlippedBit => self.write(id, at, &[byte ^ 1 << ((choice >> 8) % 8)])?,
                FileHarm::ZeroedSector => self.write(id, sector, &zeros)?,
                _ => self.resize(id, at)?,
            }
            return Ok(Some(format!("{path} at byte {at}")));
        }
        Ok(None)
    }
}
