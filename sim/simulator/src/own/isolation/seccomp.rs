//! Refuses each system call of a thread that names a socket address, and lists the files that it opens for writing.
//!
//! A seccomp filter stops the call, and a supervisor on another thread reads the address and answers. Replacing the C library's
//! functions would miss its own resolver, raw system calls and child processes. This catches mistakes, and is no sandbox for
//! hostile code.

use super::{Address, Attempt, Call, RealFiles, Seen};
use libc::{c_long, c_ulong, seccomp_data, seccomp_notif, seccomp_notif_resp, sock_filter};
use std::io::{self, PipeReader, PipeWriter};
use std::mem::offset_of;
use std::net::SocketAddr;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::sync::mpsc::{Receiver, Sender, channel};

/// Linux's `AUDIT_ARCH_X86_64` and `AUDIT_ARCH_AARCH64`.
const ARCHITECTURE: u32 = if cfg!(target_arch = "x86_64") { 0xc000_003e } else { 0xc000_00b7 };

/// The C library asks these daemons for users and hosts before it reads its files, so a refusal is no mistake of the user.
const NAME_DAEMONS: [&str; 3] = ["/var/run/nscd/", "/run/systemd/userdb/", "/var/lib/sss/pipes/"];

/// A server that tries all addresses of a network must not fill the message.
const ATTEMPTS_MAX: usize = 10;
const FILES_MAX: usize = 3;

/// The calls that open a file, each with the positions of the path and of the flags among its arguments.
const OPENS: &[(c_long, usize, usize)] = &[
    (libc::SYS_openat, 1, 2),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_open, 0, 1),
];
/// The files in these folders store nothing.
const DEVICE_FOLDERS: [&str; 3] = ["/dev/", "/proc/", "/sys/"];

/// The half for the thread that runs the user's code.
pub(super) struct Filter {
    listener: Sender<OwnedFd>,
    running: PipeWriter,
}

/// The half for the thread that waits.
pub(super) struct Supervisor {
    listener: Receiver<OwnedFd>,
    running: PipeReader,
}

pub(super) fn pair() -> (Filter, Supervisor) {
    let (sender, receiver) = channel();
    let (reader, writer) = io::pipe().expect("a pipe");
    (Filter { listener: sender, running: writer }, Supervisor { listener: receiver, running: reader })
}

impl Filter {
    /// Restricts the calling thread. The supervisor works until the result is dropped, and later calls fail with `ENOSYS`.
    pub(super) fn install(self, files: RealFiles) -> PipeWriter {
        // Without the second flag, older kernels slow a filtered thread down to protect it against Spectre.
        let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
        if let Ok(listener) = load(libc::SECCOMP_RET_USER_NOTIF, files, flags) {
            // SAFETY: with the first flag, the call returns a new descriptor.
            _ = self.listener.send(unsafe { OwnedFd::from_raw_fd(listener) });
        // A thread can have only one supervisor, and some container runtimes are that one.
        } else if let Err(error) = load(libc::SECCOMP_RET_ERRNO | libc::EPERM as u32, RealFiles::Ignored, 0) {
            eprintln!(
                "warning: your code can reach the real network, because seccomp does not work here: {error}"
            );
        }
        self.running
    }
}

/// Installs a filter that gives this verdict to the calls that may name an address, and to those that `files` selects.
fn load(verdict: u32, files: RealFiles, flags: c_ulong) -> io::Result<i32> {
    let mut instructions = program(verdict, files);
    let program = libc::sock_fprog { len: instructions.len() as u16, filter: instructions.as_mut_ptr() };
    let unused: c_ulong = 0;
    // SAFETY: both calls change only the calling thread, and the kernel copies the program.
    let result = unsafe {
        libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1 as c_ulong, unused, unused, unused);
        libc::syscall(
            libc::SYS_seccomp,
            c_ulong::from(libc::SECCOMP_SET_MODE_FILTER),
            flags,
            &raw const program,
        )
    };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result as i32) }
}

fn program(verdict: u32, files: RealFiles) -> Vec<sock_filter> {
    let instruction = |code: u32, k, jt, jf| sock_filter { code: code as u16, jt, jf, k };
    let read = |offset: usize| instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset as u32, 0, 0);
    let skip_if = |value: u32| instruction(libc::BPF_JMP | libc::BPF_JEQ, value, 1, 0);
    let skip_unless = |value: u32| instruction(libc::BPF_JMP | libc::BPF_JEQ, value, 0, 1);
    let answer = |action: u32| instruction(libc::BPF_RET, action, 0, 0);
    let allow = answer(libc::SECCOMP_RET_ALLOW);

    let mut program = vec![read(offset_of!(seccomp_data, arch)), skip_if(ARCHITECTURE), allow];
    program.push(read(offset_of!(seccomp_data, nr)));
    for call in [libc::SYS_connect, libc::SYS_bind, libc::SYS_sendmsg, libc::SYS_sendmmsg] {
        program.extend([skip_unless(call as u32), answer(verdict)]);
    }
    // The operations of a ring would bypass the filter. Libraries expect this error from kernels without rings.
    let unavailable = answer(libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32);
    program.extend([skip_unless(libc::SYS_io_uring_setup as u32), unavailable]);
    let argument = |at: usize| read(offset_of!(seccomp_data, args) + at * size_of::<u64>());
    if files == RealFiles::Listed {
        let skip_unless_writing =
            instruction(libc::BPF_JMP | libc::BPF_JSET, (libc::O_WRONLY | libc::O_RDWR) as u32, 0, 1);
        for (call, _, flags) in OPENS {
            let check = [argument(*flags), skip_unless_writing, answer(verdict), allow];
            program.push(instruction(libc::BPF_JMP | libc::BPF_JEQ, *call as u32, 0, check.len() as u8));
            program.extend(check);
        }
    }
    // A plain `send` is a `sendto` whose last argument, the length of the address, is zero.
    program.extend([skip_if(libc::SYS_sendto as u32), allow]);
    program.extend([argument(5), skip_if(0), answer(verdict), allow]);
    program
}

impl Supervisor {
    /// Answers the stopped calls until the user's code has ended.
    pub(super) fn answer_calls(self) -> Seen {
        let mut seen = Seen::default();
        let Ok(listener) = self.listener.recv() else { return seen };
        while self.awaits_call(&listener) {
            let Some(stopped) = receive(&listener) else { continue };
            let file = opened_file(&stopped);
            let attempt = if file.is_none() { attempt_of(&stopped) } else { None };
            // Linux can let a call continue only since 5.5.
            if attempt.is_some() || !respond(&listener, &stopped, Response::Continue) {
                respond(&listener, &stopped, Response::Refuse);
            }
            if seen.attempts.len() < ATTEMPTS_MAX {
                seen.attempts.extend(attempt.filter(|attempt| !asks_name_daemon(attempt)));
            }
            if seen.written_files.len() < FILES_MAX {
                seen.written_files.extend(file.filter(|path| !is_device(path)));
            }
        }
        seen
    }

    /// Returns false when the user's code has ended, even if a thread that it has left behind keeps calling.
    fn awaits_call(&self, listener: &OwnedFd) -> bool {
        let mut waits = [listener.as_raw_fd(), self.running.as_raw_fd()].map(|fd| libc::pollfd {
            fd,
            events: libc::POLLIN,
            revents: 0,
        });
        // SAFETY: the array has two entries. The call fails only if a signal interrupts it.
        while unsafe { libc::poll(waits.as_mut_ptr(), 2, -1) } < 0 {}
        let [call, end] = waits.map(|wait| wait.revents);
        call & libc::POLLIN != 0 && end == 0
    }
}

fn is_device(path: &str) -> bool {
    DEVICE_FOLDERS.iter().any(|folder| path.starts_with(folder)) && !path.starts_with("/dev/shm/")
}

/// Returns the path of a call that opens a file, and nothing for any other call.
fn opened_file(stopped: &seccomp_notif) -> Option<String> {
    let (_, path, _) = OPENS.iter().find(|(call, ..)| *call == c_long::from(stopped.data.nr))?;
    let bytes = read_memory(stopped.pid, stopped.data.args[*path], libc::PATH_MAX as u32);
    let path = bytes.split(|byte| *byte == 0).next().unwrap_or_default();
    Some(String::from_utf8_lossy(path).into_owned())
}

fn asks_name_daemon(attempt: &Attempt) -> bool {
    matches!(&attempt.address, Address::Unix(path) if NAME_DAEMONS.iter().any(|folder| path.starts_with(folder)))
}

/// Returns nothing if a signal has interrupted the call meanwhile.
fn receive(listener: &OwnedFd) -> Option<seccomp_notif> {
    // SAFETY: the structure consists of integers, and the kernel wants it zeroed before it fills it.
    unsafe {
        let mut stopped: seccomp_notif = std::mem::zeroed();
        (libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut stopped) == 0)
            .then_some(stopped)
    }
}

enum Response {
    Continue,
    Refuse,
}

/// Returns whether the kernel has taken the response.
fn respond(listener: &OwnedFd, stopped: &seccomp_notif, response: Response) -> bool {
    let (error, flags) = match response {
        Response::Continue => (0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32),
        Response::Refuse => (-libc::EPERM, 0),
    };
    let mut response = seccomp_notif_resp { id: stopped.id, val: 0, error, flags };
    // SAFETY: the request takes a structure of this type.
    unsafe { libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut response) == 0 }
}

/// Returns nothing for a call without an address, and for one that only asks the kernel, as the list of interfaces does.
fn attempt_of(stopped: &seccomp_notif) -> Option<Attempt> {
    let read = |pointer, length| read_memory(stopped.pid, pointer, length);
    let arguments = stopped.data.args;
    let (call, bytes) = match c_long::from(stopped.data.nr) {
        libc::SYS_connect => (Call::Connect, read(arguments[1], arguments[2] as u32)),
        libc::SYS_bind => (Call::Bind, read(arguments[1], arguments[2] as u32)),
        libc::SYS_sendto => (Call::Send, read(arguments[4], arguments[5] as u32)),
        // The header of a message begins with the pointer to its address and the length.
        _ => match *read(arguments[1], 12) {
            [0, 0, 0, 0, 0, 0, 0, 0, ..] => return None,
            [ref pointer @ .., a, b, c, d] => {
                let pointer = pointer.try_into().map_or(0, u64::from_ne_bytes);
                (Call::Send, read(pointer, u32::from_ne_bytes([a, b, c, d])))
            }
            _ => (Call::Send, Vec::new()),
        },
    };
    let address = match bytes.split_first_chunk() {
        Some((family, rest)) => match i32::from(u16::from_ne_bytes(*family)) {
            libc::AF_NETLINK => return None,
            family => address_in(family, rest).unwrap_or(Address::Other),
        },
        None => Address::Other,
    };
    Some(Attempt { call, address })
}

/// Reads the part of a `sockaddr` that follows its family.
fn address_in(family: i32, bytes: &[u8]) -> Option<Address> {
    if family == libc::AF_UNIX {
        let path = bytes.split(|byte| *byte == 0).find(|part| !part.is_empty())?;
        return Some(Address::Unix(String::from_utf8_lossy(path).into_owned()));
    }
    let (port, rest) = bytes.split_first_chunk()?;
    let ip = match family {
        libc::AF_INET => (*rest.first_chunk::<4>()?).into(),
        // The flow label comes first.
        libc::AF_INET6 => (*rest.get(4..)?.first_chunk::<16>()?).into(),
        _ => return None,
    };
    Some(Address::Internet(SocketAddr::new(ip, u16::from_be_bytes(*port))))
}

/// Reads at most one path or socket address from the memory of a thread. The result ends where the memory cannot be read.
fn read_memory(thread: u32, pointer: u64, length: u32) -> Vec<u8> {
    let mut bytes = vec![0_u8; (length as usize).min(libc::PATH_MAX as usize)];
    let local = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
    let remote = libc::iovec { iov_base: std::ptr::without_provenance_mut(pointer as usize), ..local };
    // SAFETY: the kernel writes only into `bytes`, and checks the remote address.
    let count = unsafe { libc::process_vm_readv(thread as i32, &local, 1, &remote, 1, 0) };
    bytes.truncate(count.try_into().unwrap_or(0));
    bytes
}
