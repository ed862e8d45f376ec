//! Tells processes their capabilities. All processes of a node have the node's, as ambient capabilities.

use super::socket_addresses::word_at;
use super::{Call, Reply};
use crate::Capability;
use crate::linux::{Linux, USER};
use linux_raw_sys::general::{
    _LINUX_CAPABILITY_VERSION_1, _LINUX_CAPABILITY_VERSION_2, _LINUX_CAPABILITY_VERSION_3, CAP_NET_ADMIN,
    CAP_NET_RAW,
};
use rustix::io::Errno;

/// How many words the caller's version has: the effective, permitted and inheritable sets, once or twice. An unknown version is
/// replaced by the kernel's own.
fn words_for(call: &Call, header: u64) -> Result<usize, Errno> {
    match call.memory.read_u32(header)? {
        _LINUX_CAPABILITY_VERSION_1 => Ok(3),
        _LINUX_CAPABILITY_VERSION_2 | _LINUX_CAPABILITY_VERSION_3 => Ok(6),
        _ => call.memory.write(header, &_LINUX_CAPABILITY_VERSION_3.to_le_bytes()).and(Err(Errno::INVAL)),
    }
}

impl Linux {
    pub(super) fn require(&self, call: &Call, capability: Capability) -> Result<(), Errno> {
        if self.nodes[call.node].capabilities.contains(&capability) { Ok(()) } else { Err(Errno::PERM) }
    }

    /// The words of `capget`. No capability that a node can have is in the upper three.
    fn capability_words(&self, node: usize) -> [u32; 6] {
        let bit = |capability: &Capability| match capability {
            Capability::NetAdmin => 1 << CAP_NET_ADMIN,
            Capability::NetRaw => 1 << CAP_NET_RAW,
        };
        let set = self.nodes[node].capabilities.iter().map(bit).fold(0, |set, bit| set | bit);
        [set, set, set, 0, 0, 0]
    }

    pub(super) fn capget(&self, call: &Call, header: u64, data: u64) -> Reply {
        let words = match words_for(call, header) {
            // This is how a program asks for the version.
            Err(Errno::INVAL) if data == 0 => return Ok(0),
            words => words?,
        };
        let bytes = self.capability_words(call.node).map(u32::to_le_bytes)[..words].concat();
        Ok(call.memory.write_optional(data, &bytes).map(|()| 0)?)
    }

    /// A server that needs capabilities usually runs as root. keepalived calls this before each of its scripts, and if the call
    /// fails, it takes the script for a success without running it.
    pub(super) fn setgroups(&self, call: &Call, count: u32, groups: u64) -> Reply {
        let is_privileged = !self.nodes[call.node].capabilities.is_empty();
        match count {
            0 if is_privileged => Ok(0),
            1 if is_privileged && call.memory.read_u32(groups)? == USER => Ok(0),
            _ => Err(Errno::PERM.into()),
        }
    }

    pub(super) fn capset(&self, call: &Call, header: u64, data: u64) -> Reply {
        let wanted = call.memory.read(data, 4 * words_for(call, header)?)?;
        let mut held = self.capability_words(call.node).into_iter().enumerate();
        let gains = held.any(|(at, held)| word_at(&wanted, 4 * at).is_ok_and(|wanted| wanted & !held != 0));
        if gains { Err(Errno::PERM.into()) } else { Ok(0) }
    }
}
