//! Reads and changes capabilities. All processes of a plain node have the node's, as ambient capabilities.

use super::socket_addresses::word_at;
use super::{Call, Reply};
use crate::Capability;
use crate::linux::Linux;
use crate::linux::credentials::{
    ALL_CAPABILITIES, Credentials, KEEP_CAPABILITIES, NO_AMBIENT_RAISE, number_of, permit,
};
use linux_raw_sys::general::{
    _LINUX_CAPABILITY_VERSION_1, _LINUX_CAPABILITY_VERSION_2, _LINUX_CAPABILITY_VERSION_3, CAP_LAST_CAP,
    CAP_SETPCAP,
};
use linux_raw_sys::prctl::*;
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

fn bit_of(capability: u64) -> Result<u64, Errno> {
    if capability <= CAP_LAST_CAP.into() { Ok(1 << capability) } else { Err(Errno::INVAL) }
}

impl Credentials {
    /// Answers an option of `prctl`, if it is about capabilities.
    pub(super) fn control(&mut self, option: u32, value: u64, second: u64) -> Result<Option<u64>, Errno> {
        let answer = |is_set: bool| Ok(Some(is_set.into()));
        match (option, u32::try_from(value).unwrap_or(u32::MAX)) {
            (PR_GET_KEEPCAPS, _) => return answer(self.secure_bits & KEEP_CAPABILITIES != 0),
            (PR_GET_NO_NEW_PRIVS, _) => return answer(self.no_new_privileges),
            (PR_CAPBSET_READ, _) => return answer(self.bounding & bit_of(value)? != 0),
            (PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET) => return answer(self.ambient & bit_of(second)? != 0),
            (PR_GET_SECUREBITS, _) => return Ok(Some(self.secure_bits)),
            (PR_SET_KEEPCAPS, 0 | 1) => {
                permit(self.secure_bits & KEEP_CAPABILITIES << 1 == 0)?;
                self.secure_bits = self.secure_bits & !KEEP_CAPABILITIES | (value * KEEP_CAPABILITIES);
            }
            (PR_SET_NO_NEW_PRIVS, 1) => self.no_new_privileges = true,
            (PR_CAPBSET_DROP, _) => self.bounding &= !permit(self.has(CAP_SETPCAP)).and(bit_of(value))?,
            (PR_SET_SECUREBITS, _) => {
                let locks = self.secure_bits & 0xaa;
                permit(
                    self.has(CAP_SETPCAP)
                        && value <= 0xff
                        && (value ^ self.secure_bits) & (locks | locks >> 1) == 0,
                )?;
                self.secure_bits = value;
            }
            (PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL) => self.ambient = 0,
            (PR_CAP_AMBIENT, PR_CAP_AMBIENT_LOWER) => self.ambient &= !bit_of(second)?,
            (PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE) => {
                let bit = bit_of(second)?;
                permit(
                    self.permitted & self.inheritable & bit != 0 && self.secure_bits & NO_AMBIENT_RAISE == 0,
                )?;
                self.ambient |= bit;
            }
            (PR_SET_KEEPCAPS | PR_SET_NO_NEW_PRIVS | PR_CAP_AMBIENT, _) => return Err(Errno::INVAL),
            _ => return Ok(None),
        }
        Ok(Some(0))
    }
}

impl Linux {
    pub(super) fn require(&self, call: &Call, capability: Capability) -> Result<(), Errno> {
        permit(self.caller(call).has(number_of(capability)))
    }

    pub(super) fn capget(&self, call: &Call, header: u64, data: u64) -> Reply {
        let words = match words_for(call, header) {
            // This is how a program asks for the version.
            Ok(_) | Err(Errno::INVAL) if data == 0 => return Ok(0),
            words => words?,
        };
        let process = match call.memory.read_u32(header + 4)? as i32 {
            tid if tid == 0 || !self.is_container(call.node) => call.process,
            ..0 => return Err(Errno::INVAL.into()),
            tid => self
                .thread_numbered(call.node, tid)
                .map_or(self.process_or_own(call, tid), |it| Ok(self.threads[it].process))?,
        };
        let Credentials { effective, permitted, inheritable, .. } = self.processes[process].credentials;
        let halves = [0, 32].map(|shift| {
            [effective, permitted, inheritable].map(|set| ((set >> shift) as u32).to_le_bytes())
        });
        Ok(call.memory.write(data, &halves.as_flattened()[..words].concat()).map(|()| 0)?)
    }

    pub(super) fn capset(&mut self, call: &Call, header: u64, data: u64) -> Reply {
        let wanted = call.memory.read(data, 4 * words_for(call, header)?)?;
        let word = |at: usize| u64::from(word_at(&wanted, 4 * at).unwrap_or(0));
        let [effective, permitted, inheritable] =
            [0, 1, 2].map(|at| (word(at) | word(at + 3) << 32) & ALL_CAPABILITIES);
        if !self.is_container(call.node) {
            return Ok(permit((effective | permitted | inheritable) & !self.caller(call).permitted == 0)
                .map(|()| 0)?);
        }
        permit([0, call.tid as u32].contains(&call.memory.read_u32(header + 4)?))?;
        let own = &mut self.processes[call.process].credentials;
        let may_inherit =
            own.inheritable | own.bounding & if own.has(CAP_SETPCAP) { u64::MAX } else { own.permitted };
        permit(inheritable & !may_inherit | permitted & !own.permitted | effective & !permitted == 0)?;
        own.effective = effective;
        own.permitted = permitted;
        own.inheritable = inheritable;
        own.ambient &= permitted & inheritable;
        Ok(0)
    }
}
