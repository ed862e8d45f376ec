//! Creates the blank process, of which every guest is a copy. It is traced and runs under our seccomp filter, and its
//! address space holds only the stub, the shared page and an empty stack. It begins as a copy of this program, but
//! never executes any of this program's instructions.

use super::Sysno;
use super::arch::{self, Roles};
use super::layout::{self, SHARED, SHARED_SIZE, STACK_GUARD, STACK_SIZE, STACK_TOP, STUB, USER_END};
use super::stub;
use super::tracee::checked;
use super::{NativeCall, Page, Tracee, seccomp, vdso};
use crate::host::Trouble;
use linux_raw_sys::general::{
    MAP_ANONYMOUS, MAP_FIXED, MAP_NORESERVE, MAP_PRIVATE, MAP_SHARED, PROT_EXEC, PROT_NONE, PROT_READ,
    PROT_WRITE,
};
use linux_raw_sys::prctl::{PR_SET_NO_NEW_PRIVS, PR_SET_SECCOMP, PR_SET_THP_DISABLE};
use linux_raw_sys::ptrace::SECCOMP_MODE_FILTER;
use nix::libc::siginfo_t;
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::SigSet;
use nix::unistd::Pid;
use rustix::process::{Resource, Rlimit, Signal, getrlimit, set_parent_process_death_signal, setrlimit};
use std::collections::BTreeSet;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

const PRIVATE: u64 = (MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE) as u64;
const READ_WRITE: u64 = (PROT_READ | PROT_WRITE) as u64;

/// The code and the address of a fault.
pub(super) fn fault_of(info: &siginfo_t) -> (i32, u64) {
    // SAFETY: the kernel has filled the whole structure, and any bytes are a valid pointer as long as nothing follows it.
    (info.si_code, unsafe { info.si_addr() } as u64)
}

pub(super) fn create(page: &mut Page) -> io::Result<Tracee> {
    let mut command = Command::new("/proc/self/exe");
    // A process group of its own keeps the terminal's Ctrl-C away from guests.
    command.arg0("firedrill-guest").env_clear().current_dir("/").process_group(0);
    command.stdin(page.file()?).stdout(Stdio::null()).stderr(Stdio::null());
    // Linux lays out the address space differently under an unlimited stack.
    let maximum = getrlimit(Resource::Stack).maximum;
    let stack = Rlimit { current: Some(maximum.unwrap_or(u64::MAX).min(8 << 20)), maximum };
    // SAFETY: the closure only makes four system calls, which is safe between `fork` and `exec`.
    unsafe {
        command.pre_exec(move || {
            setrlimit(Resource::Stack, stack)?;
            set_parent_process_death_signal(Some(Signal::KILL))?;
            // A blocked SIGTRAP would let the new process run past its first stop.
            SigSet::empty().thread_set_mask()?;
            Ok(ptrace::traceme()?)
        });
    }
    let refused = |error| Trouble::of_tracing(&error).report();
    let process = Pid::from_raw(command.spawn().map_err(refused)?.id() as i32);
    let mut blank = Tracee::adopt(process, process)?;
    match prepare(&mut blank, page) {
        Ok(()) => Ok(blank),
        Err(error) => {
            Tracee::kill_process(&[&blank]);
            Err(error)
        }
    }
}

fn prepare(blank: &mut Tracee, page: &mut Page) -> io::Result<()> {
    // With EXITKILL, the kernel kills all guests when the supervisor ends, however it ends.
    let options = Options::PTRACE_O_EXITKILL
        | Options::PTRACE_O_TRACESECCOMP
        | Options::PTRACE_O_TRACECLONE
        | Options::PTRACE_O_TRACEFORK
        | Options::PTRACE_O_TRACESYSGOOD;
    ptrace::setoptions(blank.process(), options)?;
    map_stub(blank)?;
    let calls = clear_address_space(blank)?;
    blank.native_all(page, &[], &calls)?;
    close_descriptors(blank, page)?;
    arch::hide_host(blank, page)?;
    let filter = seccomp::filter();
    let program = [(filter.len() as u64).to_le_bytes(), (NativeCall::DATA + 16).to_le_bytes()];
    let prctl = |option: u32, arguments: [u64; 2]| {
        NativeCall::new(Sysno::prctl, &[option.into(), arguments[0], arguments[1]])
    };
    let calls = [
        // Huge pages would multiply the memory of programs that reserve much and use little.
        prctl(PR_SET_THP_DISABLE, [1, 0]),
        prctl(PR_SET_NO_NEW_PRIVS, [1, 0]),
        prctl(PR_SET_SECCOMP, [SECCOMP_MODE_FILTER.into(), NativeCall::DATA]),
    ];
    blank.native_all(page, &[program.as_flattened(), filter.as_flattened()].concat(), &calls).map(drop)
}

/// Maps the stub and the shared page. Until the stub is there, calls run from the process's entry point.
fn map_stub(blank: &mut Tracee) -> io::Result<()> {
    let memory = blank.memory();
    let registers = *blank.registers();
    let entry = blank.pc();
    memory.poke(entry, &arch::CALL_AND_BREAKPOINT)?;
    let mut run = |call: Sysno, [start, length, protection, flags]: [u64; 4]| {
        // The fifth argument of `mmap` is the descriptor, and the shared file is the standard input.
        blank
            .run_to_breakpoint(registers.with_call(call, [start, length, protection, flags, 0, 0]), entry)?;
        checked(call, *ptrace::getregs(blank.process())?.result() as i64, &[])
    };
    run(Sysno::mmap, [STUB, SHARED - STUB, READ_WRITE, PRIVATE])?;
    memory.write(STUB, &vdso::headers())?;
    memory.write(layout::CODE, &stub::CODE)?;
    memory.write(stub::BREAKPOINT, &arch::BREAKPOINT)?;
    run(Sysno::mprotect, [STUB, SHARED - STUB, (PROT_READ | PROT_EXEC).into(), 0])?;
    run(Sysno::mmap, [SHARED, SHARED_SIZE, READ_WRITE, (MAP_SHARED | MAP_FIXED).into()]).map(drop)
}

/// Unmaps this program, and maps the stack.
fn clear_address_space(blank: &Tracee) -> io::Result<Vec<NativeCall>> {
    // Newer kernels may seal the real vDSO, so it stays where it is. No guest learns its address.
    let maps = blank.memory().maps()?;
    let of_host = maps.lines().filter(|line| line.ends_with("[vdso]") || line.contains("[vvar"));
    let mut kept = BTreeSet::from_iter(of_host.filter_map(super::memory::range_of_mapping));
    kept.extend([(STUB, SHARED + SHARED_SIZE), (USER_END, USER_END)]);
    let mut from = 0;
    let mut calls = Vec::new();
    for (start, end) in kept {
        calls.extend((start > from).then(|| NativeCall::new(Sysno::munmap, &[from, start - from])));
        from = end;
    }
    let stack = STACK_TOP - STACK_SIZE;
    calls.push(NativeCall::new(Sysno::mmap, &[stack, STACK_SIZE, READ_WRITE, PRIVATE]));
    calls.push(NativeCall::new(Sysno::mmap, &[stack - STACK_GUARD, STACK_GUARD, PROT_NONE.into(), PRIVATE]));
    Ok(calls)
}

/// Closes the standard streams, and whatever this program has inherited.
fn close_descriptors(blank: &mut Tracee, page: &mut Page) -> io::Result<()> {
    let open = std::fs::read_dir(format!("/proc/{}/fd", blank.process()))?;
    let numbers = open.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<u64>().ok());
    let calls: Vec<NativeCall> = numbers.map(|number| NativeCall::new(Sysno::close, &[number])).collect();
    blank.native(page, &[], &calls).map(drop)
}
