//! Copies a process with all its threads.
//!
//! The process becomes a template, which never runs again. `fork` copies its private memory, and the threads are created
//! anew with their saved registers. The caller maps the files that each copy must have for itself.

use super::Sysno;
use super::tracee::Sharing;
use super::{NativeCall, Page, Region, Tracee, affinity, arch};
use linux_raw_sys::general::{
    MADV_DOFORK, MADV_DONTFORK, MADV_KEEPONFORK, MADV_WIPEONFORK, MAP_ANONYMOUS, MAP_FIXED, MAP_NORESERVE,
    MAP_PRIVATE, MAP_SHARED, O_RDONLY, O_RDWR, PROT_NONE,
};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// The flags of regions that `fork` would not copy, each with the advice that clears it and the advice that sets it.
const NOT_INHERITED: [(&str, u32, u32); 2] =
    [("dc", MADV_DOFORK, MADV_DONTFORK), ("wf", MADV_KEEPONFORK, MADV_WIPEONFORK)];

pub struct Template {
    process: Tracee,
    /// The leader comes first.
    threads: Vec<SavedThread>,
    /// The calls that give a copy the flags of [`NOT_INHERITED`] back.
    advice: Vec<NativeCall>,
}

struct SavedThread {
    registers: arch::Registers,
    /// The vector registers, and any others that a stop does not show.
    further_state: Vec<u8>,
}

impl SavedThread {
    fn of(tracee: &mut Tracee) -> io::Result<SavedThread> {
        Ok(SavedThread {
            registers: *tracee.registers(),
            further_state: arch::further_state(tracee.memory().0)?,
        })
    }

    fn restore(&self, tracee: &mut Tracee) -> io::Result<()> {
        *tracee.registers() = self.registers;
        Ok(arch::set_further_state(tracee.memory().0, &self.further_state)?)
    }
}

impl Template {
    /// Takes over the process with these threads, the leader first. All of them stand for the leader afterwards, which the
    /// caller still has to kill. `replaced` are the regions that it will map anew in each copy.
    pub fn new(
        threads: &mut [&mut Tracee],
        page: &mut Page,
        regions: &[Region],
        replaced: &[&Region],
    ) -> io::Result<Template> {
        let saved = threads.iter_mut().map(|tracee| SavedThread::of(tracee)).collect::<io::Result<_>>()?;
        let mut process = threads[0].clone();
        let mut calls = Vec::new();
        let mut advice = Vec::new();
        // Idle threads would count against the host's limit on processes.
        threads[1..].iter_mut().for_each(|tracee| std::mem::replace(*tracee, process.clone()).exit(page));
        for (flag, clears, sets) in NOT_INHERITED {
            for Region { start, length, .. } in regions.iter().filter(|region| region.has_flag(flag)) {
                calls.push(NativeCall::new(Sysno::madvise, &[*start, *length, clears.into()]));
                advice.push(NativeCall::new(Sysno::madvise, &[*start, *length, sets.into()]));
            }
        }
        // A mapping would keep its file on the host's disk.
        let flags = (MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE).into();
        let reserve =
            |it: &&Region| NativeCall::new(Sysno::mmap, &[it.start, it.length, PROT_NONE.into(), flags]);
        calls.extend(replaced.iter().map(reserve));
        process.native_all(page, &[], &calls)?;
        Ok(Template { process, threads: saved, advice })
    }

    /// Returns the threads of a new copy, the leader first. Each region of `files` shows the file at its path there.
    pub fn copy(&self, page: &mut Page, files: &[(&Region, PathBuf)]) -> io::Result<Vec<Tracee>> {
        affinity::share_with(self.process.process());
        let mut threads = vec![self.process.clone().fork(page, Sharing::Nothing)?];
        let mut complete = || {
            files.iter().try_for_each(|(region, path)| map(&mut threads[0], page, region, path))?;
            threads[0].native_all(page, &[], &self.advice)?;
            // The leader has inherited all its state.
            for saved in &self.threads[1..] {
                let thread = threads[0].fork(page, Sharing::Process)?;
                threads.push(thread);
                saved.restore(threads.last_mut().expect("it was just added"))?;
            }
            Ok(())
        };
        let result = complete();
        if result.is_err() {
            Tracee::kill_process(&threads.iter().collect::<Vec<_>>());
        }
        result.map(|()| threads)
    }

    /// The CPU time that the template has used, mostly for its copies, in nanoseconds.
    pub fn cpu_nanos(&self) -> u64 {
        self.process.cpu_nanos().unwrap_or(0)
    }
}

fn map(tracee: &mut Tracee, page: &mut Page, region: &Region, path: &Path) -> io::Result<()> {
    let Region { start, length, protection, offset, .. } = *region;
    let access = if region.may_change_file() { O_RDWR } else { O_RDONLY };
    let flags = MAP_FIXED | MAP_NORESERVE | if region.is_shared { MAP_SHARED } else { MAP_PRIVATE };
    let calls = [
        NativeCall::open(access),
        NativeCall::new(
            Sysno::mmap,
            &[start, length, protection.into(), flags.into(), NativeCall::DESCRIPTOR, offset],
        ),
        NativeCall::new(Sysno::close, &[NativeCall::DESCRIPTOR]),
    ];
    tracee.native_all(page, &[path.as_os_str().as_bytes(), &[0]].concat(), &calls).map(drop)
}
