//! Lets other threads run while one waits for them without a system call. Only one thread runs at a time, so such a loop would
//! never end. There are three kinds of them:
//!
//! - A short loop around `pause` is recognised when its code is loaded, and has a breakpoint from the start (`traps`).
//! - A loop that changes nothing is noticed by the watchdog. The thread then sleeps in a state that does not depend on how long
//!   it has spun. Its place is remembered for all later runs, which only saves their wait for the watchdog.
//! - A loop that counts its turns has by then reached a number that depends on the host. The run ends, and is repeated with a
//!   breakpoint there. Other runs must not use that place, because they would depend on this one.
//!
//! Any other thread is taken to compute, and goes on.

use super::fs::{Follow, Target, Tree};
use super::table::cases;
use super::traps::Trap;
use super::{Linux, ProcessId, SECOND, ThreadId};
use crate::BusyLoop;
use crate::guest::loops::{self, Activity, BREAKPOINT};
use crate::guest::{Stop, function_at};
use linux_raw_sys::general::SIGTRAP;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// A thread is followed for this many instructions.
const STEPS: usize = 4_000;
/// A loop that has only counted for this much CPU time is taken to wait.
const COUNTS_FOR: u64 = SECOND;
/// No server computes this long without a system call, so the thread must wait in a way that was not recognised.
const COMPUTES_FOR: u64 = 600 * SECOND;
/// A remembered place that a thread passes this often without spinning loses its breakpoint.
const PASSES_MAX: u32 = 64;

/// The offsets of the loops that change nothing, in each file of the host.
static REMEMBERED: Mutex<BTreeMap<PathBuf, BTreeSet<u64>>> = Mutex::new(BTreeMap::new());

pub(super) fn remembered_spins(file: &Path) -> BTreeSet<u64> {
    REMEMBERED.lock().unwrap_or_else(PoisonError::into_inner).get(file).cloned().unwrap_or_default()
}

impl Linux {
    /// Runs a real thread to its next stop. [`Stop::Busy`] means that it spins. Nothing else that happens here may be visible in
    /// the simulation, because it depends on the host's speed and on earlier runs.
    pub(super) fn run_real_thread(&mut self, id: ThreadId) -> io::Result<Stop> {
        if let Some(spin) = self.threads[id].spin.take() {
            let activity = match spin.goes_on(&mut self.threads[id].tracee) {
                true => Activity::Spins(spin),
                false => self.follow(id, 4 * spin.length + 16)?,
            };
            if self.keeps_spin(id, activity) {
                return Ok(Stop::Busy);
            }
        }
        let (mut busy_from, mut alarms, mut passes) = (None, 0_u32, 0);
        loop {
            let activity = match self.supervisor.run(&mut self.threads[id].tracee)? {
                Stop::Busy => {
                    alarms += 1;
                    let used = self.threads[id].tracee.cpu_nanos().unwrap_or(u64::from(alarms) * SECOND / 4);
                    self.judge_busy_thread(id, alarms, used - *busy_from.get_or_insert(used))?
                }
                stop @ Stop::Fault(fault) if fault.signal == SIGTRAP => {
                    match self.pass_remembered(id, &mut passes)? {
                        Some(activity) => activity,
                        None => return Ok(stop),
                    }
                }
                stop => return Ok(stop),
            };
            if self.keeps_spin(id, activity) {
                return Ok(Stop::Busy);
            }
        }
    }

    /// How long a spinning thread sleeps. It is longer the longer the thread spins, so that a long wait stays affordable.
    pub(super) fn spin_sleep(&mut self, id: ThreadId) -> super::calls::Call {
        self.meet(cases::BUSY_WAIT);
        let busy_for = self.threads[id].busy_since.map_or(0, |since| self.now - since);
        self.sleeping_call(id, (busy_for / 100).clamp(10_000, 1_000_000))
    }

    fn keeps_spin(&mut self, id: ThreadId, activity: Activity) -> bool {
        let Activity::Spins(spin) = activity else { return false };
        self.threads[id].spin = Some(spin);
        true
    }

    fn follow(&mut self, id: ThreadId, steps: usize) -> io::Result<Activity> {
        let thread = &mut self.threads[id];
        let traps = &self.processes[thread.process].traps;
        let hidden =
            |address| if let Some(Trap::Spin(byte)) = traps.get(&address) { Some(*byte) } else { None };
        loops::follow(&mut thread.tracee, steps, &hidden)
    }

    /// Looks at a thread that the watchdog has stopped for this time, after so much CPU time.
    fn judge_busy_thread(&mut self, id: ThreadId, alarms: u32, used: u64) -> io::Result<Activity> {
        // Following costs a tenth of a second, which would slow a long computation down.
        if alarms > 8 && !alarms.is_multiple_of(8) {
            return Ok(Activity::Computes);
        }
        let (activity, process) = (self.follow(id, STEPS)?, self.threads[id].process);
        match &activity {
            Activity::Spins(spin) => self.remember_spin(process, spin.address)?,
            Activity::Counts(address) if used >= COUNTS_FOR => {
                self.new_busy_loop = self.place_of(process, *address);
                return Err(self.endless(process, *address, "waits in a loop that counts its turns"));
            }
            _ if used >= COMPUTES_FOR => {
                let address = self.threads[id].tracee.registers().rip;
                let what = format!("has computed for {} minutes", COMPUTES_FOR / SECOND / 60);
                return Err(self.endless(process, address, &what));
            }
            _ => {}
        }
        Ok(activity)
    }

    fn endless(&mut self, process: ProcessId, address: u64, what: &str) -> io::Error {
        self.meet(cases::ENDLESS_LOOP);
        io::Error::other(format!(
            "a thread {what} without a system call, at {}. Only one thread runs at a time here, so switch off the option that \
             makes this one wait actively",
            self.describe_address(process, address)
        ))
    }

    /// Takes a thread past the breakpoint of a remembered place, if that is where it has stopped.
    fn pass_remembered(&mut self, id: ThreadId, passes: &mut u32) -> io::Result<Option<Activity>> {
        let thread = &mut self.threads[id];
        let (address, traps) =
            (thread.tracee.registers().rip.wrapping_sub(1), &mut self.processes[thread.process].traps);
        let Some(&Trap::Spin(original)) = traps.get(&address) else { return Ok(None) };
        thread.tracee.registers().rip = address;
        *passes += 1;
        match *passes {
            PASSES_MAX.. => {
                traps.remove(&address);
                thread.tracee.memory().poke(address, &[original])?;
            }
            // A thread that does not have to wait passes only once or twice.
            4 | 32 => return self.follow(id, STEPS).map(Some),
            _ => _ = loops::step_over(&mut thread.tracee, address, original)?,
        }
        Ok(Some(Activity::Computes))
    }

    /// Sets a breakpoint in a loop that changes nothing, in this process and in all that load its file later. Generated code gets
    /// none, because it may be replaced at any time.
    fn remember_spin(&mut self, id: ProcessId, address: u64) -> io::Result<()> {
        let Some((path, offset)) = self.code_at(id, address) else { return Ok(()) };
        let Some(file) = self.real_file(id, &path) else { return Ok(()) };
        if !file.starts_with(self.folder.path()) {
            REMEMBERED.lock().unwrap_or_else(PoisonError::into_inner).entry(file).or_default().insert(offset);
        }
        let (memory, process) =
            (self.memory_of(id).expect("a thread of it has run"), &mut self.processes[id]);
        if !process.borrows_memory && !process.traps.contains_key(&address) {
            process.traps.insert(address, Trap::Spin(memory.read(address, 1)?[0]));
            memory.poke(address, &[BREAKPOINT])?;
        }
        Ok(())
    }

    /// The path of the file from which an instruction was loaded, and its offset there.
    fn code_at(&self, id: ProcessId, address: u64) -> Option<(Vec<u8>, u64)> {
        let (start, _, offset, path) =
            self.processes[id].code.iter().find(|(start, end, ..)| (*start..*end).contains(&address))?;
        Some((path.clone(), address - start + offset))
    }

    fn real_file(&mut self, id: ProcessId, path: &[u8]) -> Option<PathBuf> {
        let Target::Inode(inode) =
            self.resolve(id, Target::Inode(Tree::ROOT), path, Follow::Yes).ok()?.target?
        else {
            return None;
        };
        Some(self.tree_of(id).content(inode)?.real_path(false).ok()?.to_owned())
    }

    fn place_of(&mut self, id: ProcessId, address: u64) -> Option<BusyLoop> {
        let (path, offset) = self.code_at(id, address)?;
        let function = self.real_file(id, &path).and_then(|file| function_at(&file, offset));
        Some(BusyLoop { file: String::from_utf8_lossy(&path).into_owned(), offset, function })
    }

    /// The place of an instruction, as ``/usr/bin/redis-server+0x1a2b in `IOThreadMain` ``.
    pub(super) fn describe_address(&mut self, id: ProcessId, address: u64) -> String {
        self.place_of(id, address).map_or_else(|| format!("{address:#x}"), |place| place.to_string())
    }
}
