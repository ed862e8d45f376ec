//! Creates the blank process, of which every guest is a copy. It is traced and runs under our seccomp filter, and its
//! address space holds only the stub, the shared page and an empty stack. It begins as a copy of this program, but
//! never executes any of this program's instructions.

use super::layout::{self, SHARED, SHARED_SIZE, STACK_GUARD, STACK_SIZE, STACK_TOP, STUB, USER_END};
use super::stub::{self, Entry};
use super::tracee::{CARRIER, CARRIER_ON_ALTERNATE_STACK, checked};
use super::{NativeCall, Page, Tracee, seccomp, vdso};
use linux_raw_sys::general::{
    MAP_ANONYMOUS, MAP_FIXED, MAP_NORESERVE, MAP_PRIVATE, MAP_SHARED, PROT_EXEC, PROT_NONE, PROT_READ,
    PROT_WRITE, SA_NODEFER, SA_ONSTACK, SA_RESTORER, SA_SIGINFO, SIG_SETMASK,
};
use linux_raw_sys::prctl::{
    PR_SET_NO_NEW_PRIVS, PR_SET_SECCOMP, PR_SET_THP_DISABLE, PR_SET_TSC, PR_TSC_SIGSEGV,
};
use linux_raw_sys::ptrace::SECCOMP_MODE_FILTER;
use nix::libc::{siginfo_t, user_regs_struct};
use nix::sys::ptrace::{self, Options};
use nix::unistd::Pid;
use rustix::process::{Resource, Rlimit, Signal, getrlimit, set_parent_process_death_signal, setrlimit};
use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use syscalls::Sysno;

const PRIVATE: u64 = (MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE) as u64;
const READ_WRITE: u64 = (PROT_READ | PROT_WRITE) as u64;

/// The code and the address of a fault.
pub(super) fn fault_of(info: &siginfo_t) -> (i32, u64) {
    // SAFETY: the kernel has filled the whole structure, and any bytes are a valid pointer as long as nothing follows it.
    (info.si_code, unsafe { info.si_addr() } as u64)
}

/// The limit on the address space in bytes, if it is below what a guest reserves.
pub fn too_small_address_space() -> Option<u64> {
    getrlimit(Resource::As).current.filter(|limit| *limit < USER_END - STUB)
}

pub(super) fn create(page: &mut Page) -> io::Result<Tracee> {
    let mut command = Command::new("/proc/self/exe");
    // A process group of its own keeps the terminal's Ctrl-C away from guests.
    command.arg0("firedrill-guest").env_clear().current_dir("/").process_group(0);
    command.stdin(page.file()?).stdout(Stdio::null()).stderr(Stdio::null());
    // Linux lays out the address space differently under an unlimited stack.
    let maximum = getrlimit(Resource::Stack).maximum;
    let stack = Rlimit { current: Some(maximum.unwrap_or(u64::MAX).min(8 << 20)), maximum };
    // SAFETY: the closure only makes three system calls, which is safe between `fork` and `exec`.
    unsafe {
        command.pre_exec(move || {
            setrlimit(Resource::Stack, stack)?;
            set_parent_process_death_signal(Some(Signal::KILL))?;
            Ok(ptrace::traceme()?)
        });
    }
    let refused =
        |error: io::Error| io::Error::new(error.kind(), format!("cannot trace a child process: {error}"));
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
    install_carriers(blank, page)?;
    let filter = seccomp::filter();
    let program = [(filter.len() as u64).to_le_bytes(), (NativeCall::DATA + 16).to_le_bytes()];
    let prctl = |option: u32, arguments: [u64; 2]| {
        NativeCall::new(Sysno::prctl, &[option.into(), arguments[0], arguments[1]])
    };
    let calls = [
        // Huge pages would multiply the memory of programs that reserve much and use little.
        prctl(PR_SET_THP_DISABLE, [1, 0]),
        prctl(PR_SET_TSC, [PR_TSC_SIGSEGV.into(), 0]),
        prctl(PR_SET_NO_NEW_PRIVS, [1, 0]),
        prctl(PR_SET_SECCOMP, [SECCOMP_MODE_FILTER.into(), NativeCall::DATA]),
    ];
    blank.native_all(page, &[program.as_flattened(), filter.as_flattened()].concat(), &calls).map(drop)
}

/// Maps the stub and the shared page. Until the stub is there, calls run from the process's entry point.
fn map_stub(blank: &mut Tracee) -> io::Result<()> {
    const SYSCALL_AND_BREAKPOINT: [u8; 3] = [0x0f, 0x05, 0xcc];
    let registers = *blank.registers();
    blank.memory().poke(registers.rip, &SYSCALL_AND_BREAKPOINT)?;
    let run = |call: Sysno, [rdi, rsi, rdx, r10]: [u64; 4]| {
        let rax = call.id() as u64;
        // The fifth argument of `mmap` is the descriptor, and the shared file is the standard input.
        blank.run_to_breakpoint(user_regs_struct { rax, rdi, rsi, rdx, r10, r8: 0, r9: 0, ..registers })?;
        checked(call, ptrace::getregs(blank.process())?.rax as i64)
    };
    run(Sysno::mmap, [STUB, SHARED - STUB, READ_WRITE, PRIVATE])?;
    blank.memory().write(STUB, &vdso::headers())?;
    blank.memory().write(layout::CODE, &stub::CODE)?;
    run(Sysno::mprotect, [STUB, SHARED - STUB, (PROT_READ | PROT_EXEC).into(), 0])?;
    run(Sysno::mmap, [SHARED, SHARED_SIZE, READ_WRITE, (MAP_SHARED | MAP_FIXED).into()]).map(drop)
}

/// Unmaps this program, maps the stack, and reserves all addresses above the shared page.
fn clear_address_space(blank: &Tracee) -> io::Result<Vec<NativeCall>> {
    let reserve =
        |from: u64, to: u64| NativeCall::new(Sysno::mmap, &[from, to - from, PROT_NONE.into(), PRIVATE]);
    let stack = STACK_TOP - STACK_SIZE;
    let mut calls = vec![
        NativeCall::new(Sysno::munmap, &[0, STUB]),
        NativeCall::new(Sysno::mmap, &[stack, STACK_SIZE, READ_WRITE, PRIVATE]),
        reserve(stack - STACK_GUARD, stack),
    ];
    // Newer kernels may seal the real vDSO, so it stays where it is. No guest learns its address.
    let maps = blank.memory().maps()?;
    let kept = maps.lines().filter(|line| line.ends_with("[vdso]") || line.contains("[vvar"));
    let mut from = SHARED + SHARED_SIZE;
    for (start, end) in kept.filter_map(super::memory::range_of_mapping).chain([(USER_END, USER_END)]) {
        calls.extend((start > from).then(|| reserve(from, start)));
        from = from.max(end);
    }
    Ok(calls)
}

/// Closes the standard streams, and whatever this program has inherited.
fn close_descriptors(blank: &mut Tracee, page: &mut Page) -> io::Result<()> {
    let open = std::fs::read_dir(format!("/proc/{}/fd", blank.process()))?;
    let numbers = open.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<u64>().ok());
    let calls: Vec<NativeCall> = numbers.map(|number| NativeCall::new(Sysno::close, &[number])).collect();
    blank.native(page, &[], &calls).map(drop)
}

/// Installs handlers for the signals of [`Tracee::push_signal_frame`], and unblocks all signals.
fn install_carriers(blank: &mut Tracee, page: &mut Page) -> io::Result<()> {
    let never_runs = Entry::Breakpoint.address();
    let action =
        |flags: u32| [never_runs, (flags | SA_SIGINFO | SA_NODEFER | SA_RESTORER).into(), never_runs, 0];
    let data: Vec<u8> = [action(0), action(SA_ONSTACK), [0; 4]]
        .as_flattened()
        .iter()
        .flat_map(|word| word.to_le_bytes())
        .collect();
    let calls = [
        NativeCall::new(Sysno::rt_sigaction, &[CARRIER as u64, NativeCall::DATA, 0, 8]),
        NativeCall::new(
            Sysno::rt_sigaction,
            &[CARRIER_ON_ALTERNATE_STACK as u64, NativeCall::DATA + 32, 0, 8],
        ),
        NativeCall::new(Sysno::rt_sigprocmask, &[SIG_SETMASK.into(), NativeCall::DATA + 64, 0, 8]),
    ];
    blank.native_all(page, &data, &calls).map(drop)
}
