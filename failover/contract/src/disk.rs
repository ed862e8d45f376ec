//! A node's disk holds named files, each of which is a sequence of records.

use super::System;
use alloc::vec::Vec;

/// The files that a node finds when it starts. A torn last record fails its checksum and has already been dropped.
#[derive(Clone, Debug)]
pub struct DiskImage<S: System> {
    files: Vec<(&'static str, Vec<S::Record>)>,
    wipes: u32,
}

impl<S: System> Default for DiskImage<S> {
    fn default() -> Self {
        DiskImage { files: Vec::new(), wipes: 0 }
    }
}

impl<S: System> DiskImage<S> {
    /// Creates an image that contains these files.
    pub fn new(files: impl IntoIterator<Item = (&'static str, Vec<S::Record>)>) -> Self {
        DiskImage { files: files.into_iter().collect(), wipes: 0 }
    }

    /// Sets how many times the disk has been wiped.
    #[must_use]
    pub fn after_wipes(self, wipes: u32) -> Self {
        DiskImage { wipes, ..self }
    }

    /// Returns how many times the node has lost all its data. After a wipe, a missing record may once have existed.
    pub fn wipes(&self) -> u32 {
        self.wipes
    }

    /// Returns the records of a file in order, or an empty slice if the file does not exist.
    pub fn records(&self, file: &str) -> &[S::Record] {
        self.files.iter().find(|(name, _)| *name == file).map_or(&[], |(_, records)| records)
    }

    /// Returns the newest record of a file. For a file that is only ever replaced, this is its whole content.
    pub fn last(&self, file: &str) -> Option<&S::Record> {
        self.records(file).last()
    }

    /// Returns whether there are no records, because this is the first start or because nothing survived.
    pub fn is_empty(&self) -> bool {
        self.files.iter().all(|(_, records)| records.is_empty())
    }
}

/// Why a sync failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DiskError {
    /// The device reported an error. Data written since the last successful sync may be lost even if a later sync
    /// succeeds, because the operating system discards the pages that it could not write.
    Failed,
    /// The disk is full. Records written since the last successful sync were not stored.
    Full,
}

impl core::fmt::Display for DiskError {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(match self {
            DiskError::Failed => "an I/O error",
            DiskError::Full => "no space left",
        })
    }
}
