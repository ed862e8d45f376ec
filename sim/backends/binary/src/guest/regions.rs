//! Reads the host's list of a guest's mappings, with the details that decide how each can be copied.

use super::{Memory, range_of_mapping};
use linux_raw_sys::general::{PROT_EXEC, PROT_READ, PROT_WRITE};
use std::io;

/// One entry of `/proc/PID/smaps`.
#[derive(Clone, Default)]
pub struct Region {
    pub start: u64,
    pub length: u64,
    pub protection: u32,
    pub is_shared: bool,
    pub offset: u64,
    /// The host's path of its file. It is empty for anonymous memory.
    pub path: String,
    /// The bytes that no other process shares, and the bytes that no file holds.
    pub private: u64,
    pub anonymous: u64,
    flags: String,
}

impl Region {
    fn parse(line: &str) -> Option<Region> {
        let (start, end) = range_of_mapping(line)?;
        let mut fields = line.splitn(6, ' ').skip(1);
        let access = fields.next()?;
        let bits = [('r', PROT_READ), ('w', PROT_WRITE), ('x', PROT_EXEC)];
        Some(Region {
            start,
            length: end - start,
            protection: bits.iter().filter(|(letter, _)| access.contains(*letter)).map(|(_, bit)| bit).sum(),
            is_shared: access.ends_with('s'),
            offset: u64::from_str_radix(fields.next()?, 16).ok()?,
            path: fields.nth(2).unwrap_or_default().trim_start().trim_end_matches(" (deleted)").to_owned(),
            ..Region::default()
        })
    }

    /// Whether `VmFlags` has these two letters.
    pub(super) fn has_flag(&self, flag: &str) -> bool {
        self.flags.split(' ').any(|own| own == flag)
    }

    /// Whether its file was opened for writing, so that stores could reach that file.
    pub fn may_change_file(&self) -> bool {
        self.is_shared && self.has_flag("mw")
    }
}

impl Memory {
    pub fn regions(self) -> io::Result<Vec<Region>> {
        let bytes = |value: &str| value.trim_end_matches("kB").trim().parse::<u64>().unwrap_or(0) << 10;
        let mut regions = Vec::<Region>::new();
        for line in String::from_utf8_lossy(&std::fs::read(format!("/proc/{}/smaps", self.0))?).lines() {
            match (line.split_once(':'), regions.last_mut()) {
                (Some(("Private_Dirty", value)), Some(last)) => last.private = bytes(value),
                (Some(("Anonymous" | "Swap", value)), Some(last)) => last.anonymous += bytes(value),
                (Some(("VmFlags", flags)), Some(last)) => flags.clone_into(&mut last.flags),
                _ if line.starts_with(|first: char| first.is_ascii_uppercase()) => {}
                _ => regions.extend(Region::parse(line)),
            }
        }
        Ok(regions)
    }
}
