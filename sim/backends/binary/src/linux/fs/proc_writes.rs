//! Handles the writes to the files of a process in `/proc`.

use crate::linux::table::cases;
use crate::linux::{Linux, ProcessId};
use rustix::io::Errno;

/// Linux knows nine kinds of mappings, and ignores the higher bits.
const COREDUMP_BITS: u32 = 0x1ff;

/// Reads a number as the kernel's `kstrtouint` does when the prefix gives the base.
fn unsigned(text: &str) -> Result<u32, Errno> {
    let text = text.strip_suffix('\n').unwrap_or(text);
    let text = text.strip_prefix('+').unwrap_or(text);
    let hexadecimal = text.strip_prefix("0x").or(text.strip_prefix("0X"));
    let (digits, base) = match hexadecimal {
        Some(digits) => (digits, 16),
        None if text.starts_with('0') => (text, 8),
        None => (text, 10),
    };
    if digits.is_empty() || !digits.chars().all(|digit| digit.is_digit(base)) {
        return Err(Errno::INVAL);
    }
    u32::from_str_radix(digits, base).map_err(|_| Errno::RANGE)
}

impl Linux {
    pub(in crate::linux) fn write_process_file(
        &mut self,
        writer: ProcessId,
        path: &str,
        text: &str,
    ) -> Result<(), Errno> {
        match self.proc_subject(writer, path) {
            Some((process, "coredump_filter")) => {
                self.processes[process].coredump_filter = unsigned(text)? & COREDUMP_BITS
            }
            _ => self.meet(cases::WRITE_TO_PROC),
        }
        Ok(())
    }
}
