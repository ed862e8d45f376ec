//! Reads many small values that lie close together in a guest, such as its variables, with one call of the host for each page.

use super::Memory;
use super::layout::{PAGE_SIZE, page_down};
use rustix::io::{Errno, Result};

/// The guest must not run while this exists, because it keeps the last page.
pub struct PageReader {
    memory: Memory,
    /// The address of that page. It is `None` before the first read.
    page: Option<u64>,
    bytes: Vec<u8>,
}

impl PageReader {
    pub fn new(memory: Memory) -> PageReader {
        PageReader { memory, page: None, bytes: Vec::new() }
    }

    fn rest_of_page(&mut self, address: u64) -> Result<&[u8]> {
        let page = page_down(address);
        if self.page != Some(page) {
            self.bytes = self.memory.read(page, PAGE_SIZE as usize)?;
            self.page = Some(page);
        }
        Ok(&self.bytes[(address - page) as usize..])
    }

    pub fn word(&mut self, address: u64) -> Result<u64> {
        let memory = self.memory;
        let bytes = self.rest_of_page(address)?.first_chunk().copied();
        // A word that is not aligned may reach into the next page.
        bytes.map_or_else(|| memory.read_array(address), Ok).map(u64::from_le_bytes)
    }

    /// As [`Memory::read_string`].
    pub fn string(&mut self, address: u64, limit: usize) -> Result<Vec<u8>> {
        let rest = self.rest_of_page(address)?;
        match rest.iter().position(|byte| *byte == 0) {
            Some(length) if length < limit => Ok(rest[..length].to_vec()),
            Some(_) => Err(Errno::NAMETOOLONG),
            None => self.memory.read_string(address, limit),
        }
    }
}
