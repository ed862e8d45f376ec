//! Handles the calls that ask about a process's machine and resource limits, and `getrandom`. All
//! machines report the same hardware and kernel release.

use super::io::CHUNK;
use super::{Call, Reply};
use crate::linux::abi::encode;
use crate::linux::table::cases;
use crate::linux::{KERNEL_RELEASE, Linux, MEMORY_BYTES, SECOND};
use linux_raw_sys::general::{
    GRND_INSECURE, GRND_NONBLOCK, GRND_RANDOM, RLIM_NLIMITS, RLIMIT_AS, RLIMIT_CPU, RLIMIT_DATA, RLIMIT_NPROC,
};
use linux_raw_sys::system::sysinfo;
use rustix::io::Errno;

impl Linux {
    pub(super) fn getrandom(&mut self, call: &Call, address: u64, length: u64, flags: u32) -> Reply {
        if flags & !(GRND_NONBLOCK | GRND_RANDOM | GRND_INSECURE) != 0 {
            return Err(Errno::INVAL.into());
        }
        if length > CHUNK as u64 {
            self.meet(cases::LARGE_READ_OF_DEVICE);
        }
        let bytes = self.random_bytes(call.node, length.min(CHUNK as u64) as usize);
        Ok(call.memory.write(address, &bytes).map(|()| bytes.len() as u64)?)
    }

    pub(super) fn uname(&mut self, call: &Call, address: u64) -> Reply {
        const FIELD: usize = 65;
        let fields =
            ["Linux", self.host_name(call.node), KERNEL_RELEASE, "#1", crate::guest::arch::MACHINE, "(none)"];
        let bytes: Vec<u8> = fields
            .iter()
            .flat_map(|text| text.bytes().take(FIELD - 1).chain([0; FIELD]).take(FIELD))
            .collect();
        Ok(call.memory.write(address, &bytes).map(|()| 0)?)
    }

    pub(super) fn sysinfo(&mut self, call: &Call, address: u64) -> Reply {
        let uptime = self.monotonic(call.node) / SECOND;
        let bytes = encode!(sysinfo {
            uptime: uptime,
            totalram: MEMORY_BYTES,
            freeram: MEMORY_BYTES * 3 / 4,
            procs: 1,
            mem_unit: 1
        });
        Ok(call.memory.write(address, &bytes).map(|()| 0)?)
    }

    pub(super) fn prlimit(&mut self, call: &Call, (pid, resource): (i32, u32), new: u64, old: u64) -> Reply {
        if resource >= RLIM_NLIMITS {
            return Err(Errno::INVAL.into());
        }
        let process = self.process_or_own(call, pid)?;
        let limit = &mut self.processes[process].limits[resource as usize];
        let before = [limit.0, limit.1].map(u64::to_le_bytes);
        if new != 0 {
            *limit = match call.memory.read_words(new)? {
                [soft, hard] if soft > hard => return Err(Errno::INVAL.into()),
                [_, hard] if hard > limit.1 => return Err(Errno::PERM.into()),
                [soft, hard] => (soft, hard),
            };
            if limit.0 != u64::MAX && [RLIMIT_AS, RLIMIT_DATA, RLIMIT_NPROC, RLIMIT_CPU].contains(&resource) {
                self.meet(cases::UNENFORCED_LIMIT);
            }
        }
        Ok(call.memory.write_optional(old, before.as_flattened()).map(|()| 0)?)
    }
}

/// Stores a number at each of the addresses that is not null.
pub(super) fn fill_ints(call: &Call, addresses: &[u64], value: u32) -> Reply {
    addresses.iter().try_for_each(|address| call.memory.write_optional(*address, &value.to_le_bytes()))?;
    Ok(0)
}
