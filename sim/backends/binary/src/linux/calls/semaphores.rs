//! System V semaphores. Each node has its own, as a container does.

use super::{Call, Reply};
use crate::linux::abi::{encode, read_timespec};
use crate::linux::table::options;
use crate::linux::waiting::{Channel, OnSignal, Timeout};
use crate::linux::{Linux, ProcessId};
use nix::libc::{
    GETALL, GETNCNT, GETPID, GETVAL, GETZCNT, IPC_CREAT, IPC_EXCL, IPC_NOWAIT, IPC_PRIVATE, IPC_RMID,
    IPC_STAT, SEM_UNDO, SETALL, SETVAL, semid_ds,
};
use rustix::io::Errno;
use std::collections::BTreeMap;

/// Linux's `SEMMSL`, `SEMMNI`, `SEMOPM` and `SEMVMX`.
const SET_SIZE_MAX: usize = 32_000;
const SETS_MAX: usize = 32_000;
const OPERATIONS_MAX: u32 = 500;
const VALUE_MAX: i32 = 32_767;

#[derive(Clone, Default)]
pub struct Semaphores {
    sets: BTreeMap<i32, Set>,
    next_id: i32,
}

#[derive(Clone)]
struct Set {
    key: i32,
    mode: u16,
    values: Vec<i32>,
    /// The process that has changed each value last.
    pids: Vec<i32>,
    /// How often each value has been changed to zero.
    zeros: Vec<u64>,
    /// The amount that is added to a value when a process ends, by that process and the index.
    undo: BTreeMap<(ProcessId, usize), i32>,
}

/// The operation at which a call waits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Awaited {
    set: i32,
    index: usize,
    for_zero: bool,
    /// How often the value had become zero, if the call does nothing but wait for that.
    zeros: Option<u64>,
}

/// A `struct sembuf`.
struct Operation {
    index: usize,
    change: i32,
    flags: i32,
}

impl Set {
    fn store(&mut self, index: usize, value: i32) {
        self.values[index] = value;
        self.zeros[index] += u64::from(value == 0);
    }

    /// Carries out all operations, or else none and returns the one that must wait.
    fn apply<'a>(
        &mut self,
        operations: &'a [Operation],
        process: ProcessId,
    ) -> Result<Option<&'a Operation>, Errno> {
        let mut changed = BTreeMap::new();
        for operation in operations {
            let value = changed.entry(operation.index).or_insert(self.values[operation.index]);
            match *value + operation.change {
                new if new < 0 || operation.change == 0 && new != 0 => return Ok(Some(operation)),
                new if new > VALUE_MAX => return Err(Errno::RANGE),
                new => *value = new,
            }
        }
        changed.into_iter().for_each(|(index, value)| self.store(index, value));
        for operation in operations.iter().filter(|operation| operation.flags & SEM_UNDO != 0) {
            let undo = self.undo.entry((process, operation.index)).or_default();
            *undo = undo.saturating_sub(operation.change);
        }
        Ok(None)
    }

    fn take_undo(&mut self, process: ProcessId) -> Vec<(usize, i32)> {
        let own = self
            .undo
            .range((process, 0)..=(process, usize::MAX))
            .map(|((_, index), change)| (*index, *change))
            .collect();
        self.undo.retain(|(owner, _), _| *owner != process);
        own
    }

    /// Sets values from one index on. Linux then forgets what processes would undo there.
    fn set(&mut self, first: usize, values: &[i32], pid: i32) -> Result<(), Errno> {
        if values.iter().any(|value| !(0..=VALUE_MAX).contains(value)) {
            return Err(Errno::RANGE);
        }
        let range = first..first + values.len();
        range.clone().zip(values).for_each(|(index, value)| self.store(index, *value));
        self.pids[range.clone()].fill(pid);
        self.undo.retain(|(_, index), _| !range.contains(index));
        Ok(())
    }
}

impl Linux {
    pub(super) fn semget(&mut self, call: &Call, key: i32, count: i32, flags: i32) -> Reply {
        let count = usize::try_from(count).ok().filter(|count| *count <= SET_SIZE_MAX).ok_or(Errno::INVAL)?;
        let Semaphores { sets, next_id } = &mut self.nodes[call.node].semaphores;
        match sets.iter().find(|(_, set)| key != IPC_PRIVATE && set.key == key) {
            Some(_) if flags & IPC_CREAT != 0 && flags & IPC_EXCL != 0 => Err(Errno::EXIST.into()),
            Some((_, set)) if count > set.values.len() => Err(Errno::INVAL.into()),
            Some((id, _)) => Ok(*id as u64),
            None if key != IPC_PRIVATE && flags & IPC_CREAT == 0 => Err(Errno::NOENT.into()),
            None if count == 0 => Err(Errno::INVAL.into()),
            None if sets.len() == SETS_MAX => Err(Errno::NOSPC.into()),
            None => {
                let mode = flags as u16 & 0o777;
                let values = vec![0; count];
                sets.insert(
                    *next_id,
                    Set {
                        key,
                        mode,
                        pids: values.clone(),
                        zeros: vec![0; count],
                        values,
                        undo: BTreeMap::new(),
                    },
                );
                *next_id += 1;
                Ok(*next_id as u64 - 1)
            }
        }
    }

    pub(super) fn semop(
        &mut self,
        call: &mut Call,
        id: i32,
        (address, count): (u64, u32),
        timeout: u64,
    ) -> Reply {
        match count {
            0 => return Err(Errno::INVAL.into()),
            _ if count > OPERATIONS_MAX => return Err(Errno::TOOBIG.into()),
            _ => {}
        }
        let operation = |bytes: &[u8]| {
            let [index, change, flags] = [0, 2, 4].map(|at| i16::from_le_bytes([bytes[at], bytes[at + 1]]));
            Operation { index: usize::from(index as u16), change: change.into(), flags: flags.into() }
        };
        let operations: Vec<Operation> =
            call.memory.read(address, 6 * count as usize)?.chunks(6).map(operation).collect();
        let timeout = call.timeout(|| match timeout {
            0 => Ok(Timeout::Never),
            address => read_timespec(call.memory, address).map(Timeout::After),
        })?;
        let missing = if call.semaphore.is_some() { Errno::IDRM } else { Errno::INVAL };
        let set = self.nodes[call.node].semaphores.sets.get_mut(&id).ok_or(missing)?;
        if operations.iter().any(|operation| operation.index >= set.values.len()) {
            return Err(Errno::FBIG.into());
        }
        // The value may have left zero again before this thread could run.
        if call.semaphore.is_some_and(|it| it.zeros.is_some_and(|zeros| zeros != set.zeros[it.index])) {
            return Ok(0);
        }
        let Some(blocked) = set.apply(&operations, call.process)? else {
            operations
                .iter()
                .for_each(|operation| set.pids[operation.index] = self.processes[call.process].pid);
            self.notify(Channel::Semaphores(call.node, id));
            return Ok(0);
        };
        if blocked.flags & IPC_NOWAIT == 0 {
            let zeros = (count == 1 && blocked.change == 0).then(|| set.zeros[blocked.index]);
            call.semaphore =
                Some(Awaited { set: id, index: blocked.index, for_zero: blocked.change == 0, zeros });
            call.fails_after_stop = true;
            self.wait(call, &[Channel::Semaphores(call.node, id)], timeout, OnSignal::Fail)?;
        }
        Err(Errno::AGAIN.into())
    }

    pub(super) fn semctl(
        &mut self,
        call: &Call,
        (id, index): (i32, i32),
        command: i32,
        argument: u64,
    ) -> Reply {
        self.admit(&options::IPC, command as u32)?;
        let sets = &mut self.nodes[call.node].semaphores.sets;
        let pid = self.processes[call.process].pid;
        let set = sets.get_mut(&id).ok_or(Errno::INVAL)?;
        let index = usize::try_from(index).ok().filter(|index| *index < set.values.len()).ok_or(Errno::INVAL);
        match command {
            GETVAL => return Ok(set.values[index?] as u64),
            GETPID => return Ok(set.pids[index?] as u64),
            GETNCNT | GETZCNT => {
                let wanted = Some((id, index?, command == GETZCNT));
                let calls = self.threads.values().filter_map(|thread| thread.call.as_ref());
                return Ok(calls
                    .filter(|other| {
                        other.node == call.node
                            && other.semaphore.map(|it| (it.set, it.index, it.for_zero)) == wanted
                    })
                    .count() as u64);
            }
            GETALL => {
                let bytes: Vec<u8> =
                    set.values.iter().flat_map(|value| (*value as u16).to_le_bytes()).collect();
                call.memory.write(argument, &bytes)?;
            }
            SETVAL => set.set(index?, &[argument as i32], pid)?,
            SETALL => {
                let bytes = call.memory.read(argument, 2 * set.values.len())?;
                let values: Vec<i32> =
                    bytes.chunks(2).map(|it| u16::from_le_bytes([it[0], it[1]]).into()).collect();
                set.set(0, &values, pid)?;
            }
            IPC_STAT => {
                let status = encode!(semid_ds {
                    sem_perm.__key: set.key,
                    sem_perm.uid: self.processes[call.process].credentials.user.effective,
                    sem_perm.gid: self.processes[call.process].credentials.group.effective,
                    sem_perm.cuid: self.processes[call.process].credentials.user.effective,
                    sem_perm.cgid: self.processes[call.process].credentials.group.effective,
                    sem_perm.mode: set.mode,
                    // Programs wait for this time to learn that the creator has prepared the set.
                    sem_otime: set.pids.iter().any(|pid| *pid != 0),
                    sem_nsems: set.values.len() as u64,
                });
                call.memory.write(argument, &status)?;
            }
            IPC_RMID => _ = sets.remove(&id),
            _ => {}
        }
        self.notify(Channel::Semaphores(call.node, id));
        Ok(0)
    }

    /// Takes back the operations with `SEM_UNDO` of a process that has ended.
    pub(in crate::linux) fn undo_semaphores(&mut self, process: ProcessId) {
        let node = self.processes[process].node;
        let mut changed = Vec::new();
        for (id, set) in &mut self.nodes[node].semaphores.sets {
            for (index, change) in set.take_undo(process) {
                set.store(index, set.values[index].saturating_add(change).clamp(0, VALUE_MAX));
                changed.push(*id);
            }
        }
        changed.into_iter().for_each(|id| self.notify(Channel::Semaphores(node, id)));
    }
}
