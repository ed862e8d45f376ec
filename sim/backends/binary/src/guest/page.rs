//! The memory that the supervisor shares with all guests of a world. One page serves them all, because only one runs at a time.

use super::layout::SHARED_SIZE;
use rustix::fs::{MemfdFlags, ftruncate, memfd_create};
use rustix::mm::{MapFlags, ProtFlags, mmap, munmap};
use std::io;
use std::os::fd::OwnedFd;

const SIZE: usize = SHARED_SIZE as usize;

/// A guest may have written anything here, so every offset that is read from the page must be checked before it is used.
pub struct Page(*mut u8, OwnedFd);

impl Page {
    pub(super) fn create() -> io::Result<Page> {
        let file = memfd_create("firedrill", MemfdFlags::CLOEXEC)?;
        ftruncate(&file, SHARED_SIZE)?;
        Page::map(file)
    }

    /// The file through which a guest can map the page.
    pub(super) fn file(&self) -> io::Result<OwnedFd> {
        self.1.try_clone()
    }

    /// Maps the page again for a copy of a frozen world. It holds nothing between two time slices, and a `Page` cannot leave
    /// its thread, so the worlds cannot disturb each other.
    pub(super) fn share(&self) -> io::Result<Page> {
        Page::map(self.file()?)
    }

    fn map(file: OwnedFd) -> io::Result<Page> {
        let protection = ProtFlags::READ | ProtFlags::WRITE;
        // SAFETY: a new mapping at an address of the kernel's choice affects no existing memory.
        let address = unsafe { mmap(std::ptr::null_mut(), SIZE, protection, MapFlags::SHARED, &file, 0)? };
        Ok(Page(address.cast(), file))
    }

    #[inline]
    pub fn bytes(&self) -> &[u8] {
        // SAFETY: the mapping lives as long as `self`. Guests write to it only while the supervisor waits for them, and
        // everything that lets a guest run takes the page, or the `Supervisor` that owns it, by `&mut`.
        unsafe { std::slice::from_raw_parts(self.0, SIZE) }
    }

    #[inline]
    pub fn bytes_mut(&mut self) -> &mut [u8] {
        // SAFETY: as in `bytes`, and `&mut self` excludes other references.
        unsafe { std::slice::from_raw_parts_mut(self.0, SIZE) }
    }

    #[inline]
    pub fn get(&self, at: usize) -> u64 {
        u64::from_le_bytes(self.bytes()[at..at + 8].try_into().expect("eight bytes"))
    }

    #[inline]
    pub fn get_u32(&self, at: usize) -> u32 {
        u32::from_le_bytes(self.bytes()[at..at + 4].try_into().expect("four bytes"))
    }

    #[inline]
    pub fn set(&mut self, at: usize, value: u64) {
        self.write(at, &value.to_le_bytes());
    }

    #[inline]
    pub fn set_u32(&mut self, at: usize, value: u32) {
        self.write(at, &value.to_le_bytes());
    }

    #[inline]
    pub fn write(&mut self, at: usize, bytes: &[u8]) {
        self.bytes_mut()[at..at + bytes.len()].copy_from_slice(bytes);
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        // SAFETY: this is the mapping from `map`, and no reference to it outlives `self`.
        let _ = unsafe { munmap(self.0.cast(), SIZE) };
    }
}
