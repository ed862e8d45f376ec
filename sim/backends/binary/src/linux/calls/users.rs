//! Handles the calls that read and change the users and groups of a process.

use super::socket_addresses::word_at;
use super::{Call, Reply};
use crate::linux::credentials::{Change, Credentials, Ids, UNCHANGED, permit};
use crate::linux::{Linux, USER};
use firedrill_contract::terms::CompactSort;
use linux_raw_sys::general::{CAP_SETGID, NGROUPS_MAX};
use rustix::io::Errno;

/// `getresuid` and `getresgid`.
pub(super) fn write_ids(call: &Call, addresses: [u64; 3], ids: Ids) -> Reply {
    let mut pairs = addresses.into_iter().zip(ids.three());
    Ok(pairs
        .try_for_each(|(address, id)| call.memory.write_optional(address, &id.to_le_bytes()))
        .map(|()| 0)?)
}

impl Linux {
    pub(super) fn caller(&self, call: &Call) -> &Credentials {
        &self.processes[call.process].credentials
    }

    pub(super) fn set_user(&mut self, call: &Call, change: Change) -> Reply {
        let before = self.caller(call).user.for_files;
        self.processes[call.process].credentials.change_user(change)?;
        Ok(if matches!(change, Change::ForFiles(_)) { before.into() } else { 0 })
    }

    pub(super) fn set_group(&mut self, call: &Call, change: Change) -> Reply {
        let before = self.caller(call).group.for_files;
        self.processes[call.process].credentials.change_group(change)?;
        Ok(if matches!(change, Change::ForFiles(_)) { before.into() } else { 0 })
    }

    pub(super) fn getgroups(&self, call: &Call, size: i32, address: u64) -> Reply {
        let groups = &self.caller(call).groups;
        if size != 0 && size < groups.len() as i32 {
            return Err(Errno::INVAL.into());
        }
        if size != 0 && !groups.is_empty() {
            call.memory.write(address, &groups.iter().flat_map(|it| it.to_le_bytes()).collect::<Vec<_>>())?;
        }
        Ok(groups.len() as u64)
    }

    pub(super) fn setgroups(&mut self, call: &Call, count: u32, address: u64) -> Reply {
        if !self.is_container(call.node) {
            // A server that needs capabilities usually runs as root. keepalived calls this before each of its scripts, and if
            // the call fails, it takes the script for a success without running it.
            permit(self.caller(call).permitted != 0)?;
            return Ok(
                permit(count == 0 || count == 1 && call.memory.read_u32(address)? == USER).map(|()| 0)?
            );
        }
        permit(self.caller(call).has(CAP_SETGID))?;
        if count > NGROUPS_MAX {
            return Err(Errno::INVAL.into());
        }
        let bytes = call.memory.read(address, 4 * count as usize)?;
        let mut groups: Vec<u32> = bytes.chunks(4).flat_map(|word| word_at(word, 0)).collect();
        if groups.contains(&UNCHANGED) {
            return Err(Errno::INVAL.into());
        }
        groups.compact_sort();
        self.processes[call.process].credentials.groups = groups;
        Ok(0)
    }
}
