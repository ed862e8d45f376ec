//! The kernel's structures as bytes. Offsets and sizes come from `linux_raw_sys`, so no layout is written down here.

use super::SECOND;
use crate::guest::{Buffer, Memory};
use linux_raw_sys::general::{UIO_MAXIOV, timespec, timeval};
use rustix::io::{Errno, Result};

/// The bytes of a structure with these fields, and zeros elsewhere.
macro_rules! encode {
    ($type:ty { $($($field:ident).+ : $value:expr),* $(,)? }) => {{
        let mut bytes = vec![0_u8; size_of::<$type>()];
        $(
            let size = $crate::linux::abi::size_of_field(|it: $type| it.$($field).+);
            let value = i128::from($value).to_le_bytes();
            bytes[std::mem::offset_of!($type, $($field).+)..][..size].copy_from_slice(&value[..size]);
        )*
        bytes
    }};
}

/// A field of a structure in these bytes, extended with zeros to 64 bits.
macro_rules! decode {
    ($bytes:expr, $type:ty, $($field:ident).+) => {{
        let size = $crate::linux::abi::size_of_field(|it: $type| it.$($field).+);
        let mut value = [0_u8; 8];
        value[..size].copy_from_slice(&$bytes[std::mem::offset_of!($type, $($field).+)..][..size]);
        u64::from_le_bytes(value)
    }};
}

pub(super) use {decode, encode};

pub fn size_of_field<T, F>(_: fn(T) -> F) -> usize {
    size_of::<F>()
}

/// Longer waits never end within a run, and would overflow.
const LONGEST_SECONDS: u64 = 1 << 33;

pub fn nanos(seconds: u64, fraction: u64, per_second: u64) -> Result<u64> {
    if (seconds as i64) < 0 || fraction >= per_second {
        return Err(Errno::INVAL);
    }
    Ok(seconds.min(LONGEST_SECONDS) * SECOND + fraction * (SECOND / per_second))
}

/// Reads a `struct timespec` as nanoseconds.
pub fn read_timespec(memory: Memory, address: u64) -> Result<u64> {
    let [seconds, fraction] = memory.read_words(address)?;
    nanos(seconds, fraction, SECOND)
}

/// Reads a `struct timeval` as nanoseconds.
pub fn read_timeval(memory: Memory, address: u64) -> Result<u64> {
    let [seconds, fraction] = memory.read_words(address)?;
    nanos(seconds, fraction, 1_000_000)
}

pub fn timespec_of(nanos: u64) -> Vec<u8> {
    encode!(timespec { tv_sec: nanos / SECOND, tv_nsec: nanos % SECOND })
}

pub fn timeval_of(nanos: u64) -> Vec<u8> {
    encode!(timeval { tv_sec: nanos / SECOND, tv_usec: nanos % SECOND / 1_000 })
}

/// The places in a guest that one read fills, or that one write takes its bytes from.
#[derive(Clone)]
pub struct Buffers {
    memory: Memory,
    parts: Vec<Buffer>,
}

impl Buffers {
    pub fn single(memory: Memory, address: u64, length: u64) -> Buffers {
        Buffers {
            memory,
            parts: vec![Buffer { base: address as usize, len: length.min(i32::MAX as u64) as usize }],
        }
    }

    /// Reads an array of `struct iovec`.
    pub fn vector(memory: Memory, address: u64, count: u64) -> Result<Buffers> {
        if count > UIO_MAXIOV.into() {
            return Err(Errno::INVAL);
        }
        let word = |bytes: &[u8]| usize::from_le_bytes(bytes.try_into().expect("eight bytes"));
        let part = |iovec: &[u8; 16]| match word(&iovec[8..]) {
            len if (len as isize) < 0 => Err(Errno::INVAL),
            len => Ok(Buffer { base: word(&iovec[..8]), len: len.min(i32::MAX as usize) }),
        };
        let parts = memory
            .read(address, 16 * count as usize)?
            .as_chunks::<16>()
            .0
            .iter()
            .map(part)
            .collect::<Result<_>>()?;
        Ok(Buffers { memory, parts })
    }

    pub fn len(&self) -> usize {
        self.parts.iter().map(|part| part.len).sum()
    }

    /// Whether each buffer begins and ends at a multiple of this size.
    pub fn is_aligned(&self, size: usize) -> bool {
        self.parts.iter().all(|part| part.len == 0 || (part.base | part.len).is_multiple_of(size))
    }

    /// The buffers without their first bytes.
    pub fn skip(&self, mut bytes: usize) -> Buffers {
        let rest = |part: &Buffer| {
            let skipped = bytes.min(part.len);
            bytes -= skipped;
            Buffer { base: part.base.wrapping_add(skipped), len: part.len - skipped }
        };
        Buffers { memory: self.memory, parts: self.parts.iter().map(rest).collect() }
    }

    /// The buffers without all that follows these first bytes.
    pub fn first(mut self, mut bytes: usize) -> Buffers {
        for part in &mut self.parts {
            part.len = part.len.min(bytes);
            bytes -= part.len;
        }
        self
    }

    /// The first bytes in the buffers, at most `limit`.
    pub fn read(&self, limit: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; self.len().min(limit)];
        self.memory.gather(&self.parts, &mut bytes)?;
        Ok(bytes)
    }

    /// Stores as many of the bytes as fit, and returns their number.
    pub fn fill(&self, bytes: &[u8]) -> Result<usize> {
        let length = self.len().min(bytes.len());
        self.memory.scatter(&self.parts, &bytes[..length])?;
        Ok(length)
    }
}
