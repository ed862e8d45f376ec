//! A guest's memory. Addresses in it are plain numbers, so that the supervisor cannot dereference one by mistake.

use super::layout::PAGE_SIZE;
use super::memory_file;
use nix::errno::Errno::{EACCES, ENOSYS, EPERM};
use nix::sys::ptrace;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
use rustix::io::{Errno, Result};
use std::io::{IoSlice, IoSliceMut};

/// A range of a guest's memory.
pub type Buffer = RemoteIoVec;

/// Every access fails with `EFAULT` where the guest's own call would.
#[derive(Clone, Copy)]
pub struct Memory(pub(super) Pid);

fn buffer(address: u64, len: usize) -> Buffer {
    Buffer { base: address as usize, len }
}

impl Memory {
    /// Fills `into` from the buffers, which must hold at least as many bytes.
    pub fn gather(self, buffers: &[Buffer], into: &mut [u8]) -> Result<()> {
        let wanted = into.len();
        let is_whole = wanted == 0
            || match process_vm_readv(self.0, &mut [IoSliceMut::new(into)], buffers) {
                Err(EPERM | EACCES | ENOSYS) => memory_file::gather(self, buffers, into),
                result => result == Ok(wanted),
            };
        if is_whole { Ok(()) } else { Err(Errno::FAULT) }
    }

    /// Writes `bytes` into the buffers, which must have room for them.
    pub fn scatter(self, buffers: &[Buffer], bytes: &[u8]) -> Result<()> {
        let is_whole = bytes.is_empty()
            || match process_vm_writev(self.0, &[IoSlice::new(bytes)], buffers) {
                Err(EPERM | EACCES | ENOSYS) => memory_file::scatter(self, buffers, bytes),
                result => result == Ok(bytes.len()),
            };
        if is_whole { Ok(()) } else { Err(Errno::FAULT) }
    }

    pub fn read(self, address: u64, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.gather(&[buffer(address, length)], &mut bytes)?;
        Ok(bytes)
    }

    pub fn write(self, address: u64, bytes: &[u8]) -> Result<()> {
        self.scatter(&[buffer(address, bytes.len())], bytes)
    }

    /// Writes unless the address is null, as calls do with results that the caller may not want.
    pub fn write_optional(self, address: u64, bytes: &[u8]) -> Result<()> {
        if address == 0 { Ok(()) } else { self.write(address, bytes) }
    }

    pub fn read_words<const N: usize>(self, address: u64) -> Result<[u64; N]> {
        let mut words = [[0; 8]; N];
        self.gather(&[buffer(address, 8 * N)], words.as_flattened_mut())?;
        Ok(words.map(u64::from_le_bytes))
    }

    pub fn read_array<const N: usize>(self, address: u64) -> Result<[u8; N]> {
        let mut bytes = [0; N];
        self.gather(&[buffer(address, N)], &mut bytes)?;
        Ok(bytes)
    }

    pub fn read_u32(self, address: u64) -> Result<u32> {
        self.read_array(address).map(u32::from_le_bytes)
    }

    /// Reads a string up to its terminating zero. One of `limit` bytes or more fails with `ENAMETOOLONG`.
    pub fn read_string(self, address: u64, limit: usize) -> Result<Vec<u8>> {
        let mut text = Vec::new();
        while text.len() < limit {
            // The string may end right before an unmapped page.
            let at = address.wrapping_add(text.len() as u64);
            let piece = self.read(at, (PAGE_SIZE - at % PAGE_SIZE).min(512) as usize)?;
            let end = piece.iter().position(|byte| *byte == 0);
            text.extend_from_slice(&piece[..end.unwrap_or(piece.len())]);
            if end.is_some() && text.len() < limit {
                return Ok(text);
            }
        }
        Err(Errno::NAMETOOLONG)
    }

    /// Writes into memory that the guest cannot write itself, such as its code.
    pub fn poke(self, address: u64, bytes: &[u8]) -> Result<()> {
        let start = address & !7;
        let mut words =
            self.read(start, (address - start + bytes.len() as u64).next_multiple_of(8) as usize)?;
        words[(address - start) as usize..][..bytes.len()].copy_from_slice(bytes);
        for (word, at) in words.as_chunks::<8>().0.iter().zip((start..).step_by(8)) {
            let word = i64::from_le_bytes(*word);
            ptrace::write(self.0, at as ptrace::AddressType, word).map_err(|_| Errno::FAULT)?;
        }
        Ok(())
    }

    /// The process's mappings, as `/proc/PID/maps` of the host lists them.
    pub fn maps(self) -> std::io::Result<String> {
        let path = format!("/proc/{}/maps", self.0);
        std::fs::read(&path)
            .map_err(crate::host::in_file(path.as_ref()))
            .map(|text| String::from_utf8_lossy(&text).into_owned())
    }
}

/// The start and the end of a line of [`Memory::maps`].
pub fn range_of_mapping(line: &str) -> Option<(u64, u64)> {
    let (start, end) = line.split(' ').next()?.split_once('-')?;
    u64::from_str_radix(start, 16).ok().zip(u64::from_str_radix(end, 16).ok())
}
