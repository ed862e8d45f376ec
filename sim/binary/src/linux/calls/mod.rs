//! Implements the system calls, with one file for each family. [`Linux::dispatch`] lists every known call.
//!
//! A handler may run several times for one call: it returns [`Halt::Block`] through `Linux::wait`, and runs again from
//! its start when the thread is woken. The [`Call`] holds any state that the handler needs between attempts.

mod descriptors;
mod futex;
mod interfaces;
mod io;
mod locks;
mod mappings;
mod memory;
mod messages;
mod metadata;
mod paths;
mod poll;
mod processes;
mod signals;
mod socket_options;
mod sockets;
mod space;
mod sync;
mod system;
mod time;
mod timers;
mod unix;

pub use mappings::SharedMapping;
pub use memory::Segment;

use super::processes::Thread;
use super::waiting::{OnSignal, Timeout};
use super::{FileId, Linux, ProcessId, ThreadId, USER};
use crate::guest::Memory;
use crate::guest::layout::CALL_YIELD;
use rustix::io::Errno;
use syscalls::Sysno;

/// A system call of a thread.
pub struct Call {
    pub thread: ThreadId,
    pub process: ProcessId,
    pub node: usize,
    pub tid: i32,
    pub memory: Memory,
    pub number: u64,
    pub arguments: [u64; 6],
    /// When it gives up waiting. It is set by the first wait.
    pub timeout: Option<Timeout>,
    /// The bytes that it has transferred before it had to wait, or the id of the child that it has started.
    progress: usize,
    /// A digest of the bytes that it has written.
    pub written: u64,
    /// The bits of a futex wait. A wake clears them.
    futex_bits: u32,
    sync: Option<sync::Ticket>,
    /// The record lock that it waits for.
    lock: Option<super::fs::Lock>,
    /// The end of a named pipe that it has opened while it waits for the other end. It is closed if the call never returns it.
    pub held: Option<super::files::Ends>,
}

/// Why a handler returns no value.
pub enum Halt {
    Errno(Errno),
    /// The call or one of its options is not simulated. It fails with this errno, and the run is inconclusive.
    Unsupported(String, Errno),
    /// The host has failed us, so that the process cannot go on.
    Host(std::io::Error),
    /// The thread waits.
    Block,
    /// The call is tried again at the thread's next turn.
    Yield,
    /// A signal handler runs first, and then the thread makes the call again.
    Restart,
    /// The handler has ended the thread, or has set its registers itself.
    Done,
}

pub type Reply = Result<u64, Halt>;

impl From<Errno> for Halt {
    fn from(errno: Errno) -> Halt {
        Halt::Errno(errno)
    }
}

impl From<std::io::Error> for Halt {
    fn from(error: std::io::Error) -> Halt {
        Halt::Host(error)
    }
}

fn unsupported(what: impl Into<String>) -> Halt {
    Halt::Unsupported(what.into(), Errno::INVAL)
}

impl Call {
    pub(super) fn new(thread: &Thread, id: ThreadId, number: u64, arguments: [u64; 6]) -> Call {
        let (process, node, tid, memory) = (thread.process, thread.node, thread.tid, thread.tracee.memory());
        Call {
            thread: id,
            process,
            node,
            tid,
            memory,
            number,
            arguments,
            timeout: None,
            progress: 0,
            written: 0,
            futex_bits: 0,
            sync: None,
            lock: None,
            held: None,
        }
    }

    pub fn int(&self, at: usize) -> i32 {
        self.arguments[at] as i32
    }

    fn flags(&self, at: usize) -> u32 {
        self.arguments[at] as u32
    }

    /// The call's timeout. `read` is asked only before the first wait, because the guest may reuse that memory.
    fn timeout(&self, read: impl FnOnce() -> Result<Timeout, Errno>) -> Result<Timeout, Errno> {
        self.timeout.map_or_else(read, Ok)
    }

    fn note_written(&mut self, bytes: &[u8]) {
        self.written = self.written.rotate_left(1) ^ xxhash_rust::xxh3::xxh3_64(bytes);
    }
}

impl Linux {
    /// The open file behind one of the caller's descriptors.
    fn file(&self, call: &Call, descriptor: i32) -> Result<FileId, Errno> {
        self.processes[call.process].descriptors.get(descriptor).map(|found| found.file).ok_or(Errno::BADF)
    }

    /// A call that only sleeps, and leaves the thread's registers alone.
    pub(super) fn sleeping_call(&self, thread: ThreadId, nanos: u64) -> Call {
        Call::new(&self.threads[thread], thread, CALL_YIELD, [nanos, 0, 0, 0, 0, 0])
    }

    pub(super) fn dispatch(&mut self, call: &mut Call) -> Reply {
        if call.timeout.is_some() {
            self.note_activity(call.node)?;
        }
        let reply = self.handle(call);
        if matches!(reply, Err(Halt::Block)) {
            self.storage(call.node);
        }
        reply
    }

    fn handle(&mut self, call: &mut Call) -> Reply {
        if call.number == CALL_YIELD {
            self.wait(call, &[], Timeout::After(call.arguments[0]), OnSignal::Defer)?;
            return Err(Halt::Done);
        }
        let unknown = |name: String| Halt::Unsupported(format!("the system call `{name}`"), Errno::NOSYS);
        let number = Sysno::new(call.number as usize).ok_or_else(|| unknown(call.number.to_string()))?;
        let families =
            [Linux::file_call, Linux::path_call, Linux::network_call, Linux::process_call, Linux::other_call];
        let reply = families.into_iter().find_map(|family| family(self, number, call));
        reply.or_else(|| fixed_answer(number)).unwrap_or_else(|| Err(unknown(number.name().to_owned())))
    }

    /// Calls on descriptors.
    fn file_call(&mut self, number: Sysno, call: &mut Call) -> Option<Reply> {
        use Sysno::*;
        use linux_raw_sys::general::{F_ADD_SEALS, F_GET_SEALS};
        let [_, b, c, ..] = call.arguments;
        Some(match number {
            read | readv | pread64 | preadv | preadv2 => self.read(call, number),
            write | writev | pwrite64 | pwritev | pwritev2 => self.write(call, number),
            sendfile => self.sendfile(call),
            lseek => self.lseek(call),
            epoll_wait => self.epoll_wait(call, 0),
            epoll_pwait => self.epoll_wait(call, call.arguments[4]),
            epoll_create if call.int(0) <= 0 => Err(Errno::INVAL.into()),
            epoll_create => self.epoll_create(call, 0),
            epoll_create1 => self.epoll_create(call, call.flags(0)),
            epoll_ctl => self.epoll_ctl(call),
            poll | ppoll => self.poll(call, number == ppoll),
            select | pselect6 => self.select(call, number == pselect6),
            close => self.close(call),
            close_range => self.close_range(call),
            dup => self.duplicate(call, 0, false),
            dup2 | dup3 => self.duplicate_to(call, (number == dup3).then_some(c as u32)),
            fcntl if matches!(b as u32, F_ADD_SEALS | F_GET_SEALS) => self.seals(call),
            fcntl => self.fcntl(call),
            ioctl => self.ioctl(call),
            flock => self.flock(call),
            pipe => self.pipe(call, 0),
            pipe2 => self.pipe(call, b as u32),
            eventfd => self.eventfd(call, 0),
            eventfd2 => self.eventfd(call, b as u32),
            fsync | fdatasync => self.fsync(call, number == fsync),
            sync => self.sync_all(call),
            syncfs => self.syncfs(call),
            sync_file_range => self.sync_file_range(call),
            ftruncate => self.ftruncate(call),
            fallocate => self.fallocate(call),
            getdents64 => self.getdents(call),
            fadvise64 | readahead => self.file(call, call.int(0)).map(|_| 0).map_err(Halt::from),
            _ => return None,
        })
    }

    /// Calls on names and metadata.
    fn path_call(&mut self, number: Sysno, call: &mut Call) -> Option<Reply> {
        use Sysno::*;
        use linux_raw_sys::general::{
            AT_REMOVEDIR, AT_SYMLINK_NOFOLLOW as NOFOLLOW, O_CREAT, O_TRUNC, O_WRONLY,
        };
        use paths::At;
        let [a, b, c, d, e, _] = call.arguments;
        let (at_a, at_b) = (At::new(a, b), At::new(c, d));
        Some(match number {
            open => self.open(call, At::here(a), b as u32, c as u32),
            creat => self.open(call, At::here(a), O_CREAT | O_WRONLY | O_TRUNC, b as u32),
            openat => self.open(call, at_a, c as u32, d as u32),
            memfd_create => self.memfd_create(call),
            mkdir => self.mkdir(call, At::here(a), b as u32),
            mkdirat => self.mkdir(call, at_a, c as u32),
            mknod => self.mknod(call, At::here(a), b as u32),
            mknodat => self.mknod(call, at_a, c as u32),
            unlink => self.unlink(call, At::here(a), 0),
            rmdir => self.unlink(call, At::here(a), AT_REMOVEDIR),
            unlinkat => self.unlink(call, at_a, c as u32),
            rename => self.rename(call, [At::here(a), At::here(b)], 0),
            renameat => self.rename(call, [at_a, at_b], 0),
            renameat2 => self.rename(call, [at_a, at_b], e as u32),
            link => self.link(call, [At::here(a), At::here(b)], 0),
            linkat => self.link(call, [at_a, at_b], e as u32),
            symlink => self.symlink(call, At::here(b)),
            symlinkat => self.symlink(call, At::new(b, c)),
            readlink => self.readlink(call, At::here(a), b, c),
            readlinkat => self.readlink(call, at_a, c, d),
            chdir => self.chdir(call, At::here(a)),
            fchdir => self.chdir(call, At::descriptor(a)),
            getcwd => self.getcwd(call),
            stat => self.stat(call, At::here(a), b),
            lstat => self.stat(call, At::here(a).with(NOFOLLOW), b),
            fstat => self.stat(call, At::descriptor(a), b),
            newfstatat => self.stat(call, at_a.with(d as u32), c),
            statfs => self.statfs(call, At::here(a)),
            fstatfs => self.statfs(call, At::descriptor(a)),
            access => self.access(call, At::here(a), b as u32),
            faccessat => self.access(call, at_a, c as u32),
            faccessat2 => self.access(call, at_a.with(d as u32), c as u32),
            chmod => self.chmod(call, At::here(a), b as u32),
            fchmod => self.chmod(call, At::descriptor(a), b as u32),
            fchmodat => self.chmod(call, at_a, c as u32),
            chown | lchown => {
                self.chown(call, At::here(a).with(if number == lchown { NOFOLLOW } else { 0 }), [b, c])
            }
            fchown => self.chown(call, At::descriptor(a), [b, c]),
            fchownat => self.chown(call, at_a.with(e as u32), [c, d]),
            utimensat => self.utimensat(call, if b == 0 { At::descriptor(a) } else { at_a.with(d as u32) }),
            utime | utimes => self.utimes(call, number == utimes),
            truncate => self.truncate(call),
            umask => Ok(std::mem::replace(&mut self.processes[call.process].umask, a as u32 & 0o777).into()),
            _ => return None,
        })
    }

    fn network_call(&mut self, number: Sysno, call: &mut Call) -> Option<Reply> {
        use Sysno::*;
        Some(match number {
            sendto => self.sendto(call),
            recvfrom => self.recvfrom(call),
            sendmsg => self.sendmsg(call, call.arguments[1], call.flags(2)),
            recvmsg => self.recvmsg(call, call.arguments[1], call.flags(2)),
            sendmmsg | recvmmsg => self.many_messages(call, number == sendmmsg),
            socket => self.socket(call),
            socketpair => self.socketpair(call),
            bind => self.bind(call),
            listen => self.listen(call),
            accept => self.accept(call, 0),
            accept4 => self.accept(call, call.flags(3)),
            connect => self.connect(call),
            shutdown => self.shutdown(call),
            getsockname | getpeername => self.socket_name(call, number == getpeername),
            setsockopt => self.setsockopt(call),
            getsockopt => self.getsockopt(call),
            _ => return None,
        })
    }

    /// Calls on threads, processes and signals.
    fn process_call(&mut self, number: Sysno, call: &mut Call) -> Option<Reply> {
        use Sysno::*;
        use linux_raw_sys::general::{CLONE_VFORK, CLONE_VM, SIGCHLD};
        Some(match number {
            futex => self.futex(call),
            clone => self.clone_task(call, call.arguments),
            fork => self.clone_task(call, [SIGCHLD.into(), 0, 0, 0, 0, 0]),
            vfork => self.clone_task(call, [(SIGCHLD | CLONE_VM | CLONE_VFORK).into(), 0, 0, 0, 0, 0]),
            execve => self.execve(call),
            exit | exit_group => self.exit(call, number == exit_group),
            wait4 => self.wait4(call),
            waitid => self.waitid(call),
            getpid => Ok(self.processes[call.process].pid as u64),
            getppid => Ok(self.parent_pid(call.process) as u64),
            gettid => Ok(call.tid as u64),
            set_tid_address => self.set_tid_address(call),
            getpgrp => Ok(self.processes[call.process].group as u64),
            getpgid | getsid => self.group_of(call, number == getsid),
            setpgid => self.setpgid(call),
            setsid => self.setsid(call),
            prctl => self.prctl(call),
            rt_sigaction => self.sigaction(call),
            rt_sigprocmask => self.sigprocmask(call),
            rt_sigreturn => self.sigreturn(call),
            rt_sigpending => self.sigpending(call),
            rt_sigsuspend => self.sigsuspend(call),
            rt_sigtimedwait => self.sigtimedwait(call),
            pause => Err(self.wait_for(call, &[], OnSignal::Fail)),
            kill => self.kill_processes(call),
            tkill => self.kill_thread(call, None, call.int(0), call.flags(1)),
            tgkill => self.kill_thread(call, Some(call.int(0)), call.int(1), call.flags(2)),
            rt_sigqueueinfo => self.sigqueue(call),
            signalfd => self.signalfd(call, 0),
            signalfd4 => self.signalfd(call, call.flags(3)),
            _ => return None,
        })
    }

    /// Calls on time, memory and the machine.
    fn other_call(&mut self, number: Sysno, call: &mut Call) -> Option<Reply> {
        use Sysno::*;
        let [a, b, c, d, ..] = call.arguments;
        Some(match number {
            clock_gettime => self.clock_gettime(call),
            clock_getres => self.clock_getres(call),
            gettimeofday => self.gettimeofday(call),
            time => self.time(call),
            nanosleep => self.sleep(call, (linux_raw_sys::general::CLOCK_MONOTONIC, 0), a, b),
            clock_nanosleep => self.sleep(call, (a as u32, b as u32), c, d),
            sched_yield => self.wait(call, &[], Timeout::After(1), OnSignal::Defer).map(|()| 0),
            getrusage => self.getrusage(call),
            times => self.times(call),
            alarm => self.alarm(call),
            setitimer => self.itimer(call, b, c),
            getitimer => self.itimer(call, 0, b),
            timer_create => self.timer_create(call),
            timer_settime => self.timer_settime(call, (b as u32, c), d),
            timer_gettime => self.timer_settime(call, (0, 0), b),
            timer_delete => self.timer_delete(call),
            timerfd_create => self.timerfd_create(call),
            timerfd_settime => self.timerfd_settime(call, (b as u32, c), d),
            timerfd_gettime => self.timerfd_settime(call, (0, 0), b),
            mmap => self.mmap(call),
            mremap => self.mremap(call),
            mprotect => self.mprotect(call),
            brk => self.brk(call),
            msync => self.msync(call),
            mincore => self.mincore(call),
            shmget => self.shmget(call),
            shmat => self.shmat(call),
            shmdt => self.shmdt(call),
            shmctl => self.shmctl(call),
            getrandom => self.getrandom(call),
            uname => self.uname(call),
            sysinfo => self.sysinfo(call),
            getrlimit => self.prlimit(call, (0, a), 0, b),
            setrlimit => self.prlimit(call, (0, a), b, 0),
            prlimit64 => self.prlimit(call, (a as i32, b), c, d),
            sched_getaffinity => system::sched_getaffinity(call),
            getcpu => system::fill_ints(call, &[a, b], 0),
            sched_getparam => system::fill_ints(call, &[b], 0),
            getresuid | getresgid => system::fill_ints(call, &[a, b, c], USER),
            setuid | setgid => system::keep_user(&[a]),
            setreuid | setregid => system::keep_user(&[a, b]),
            setresuid | setresgid => system::keep_user(&[a, b, c]),
            capget => system::capget(call),
            _ => return None,
        })
    }
}

/// Calls that always get the same answer. A refusal here is one that real machines give too, and that callers expect.
fn fixed_answer(number: Sysno) -> Option<Reply> {
    use Sysno::*;
    Some(match number {
        getuid | geteuid | getgid | getegid => Ok(USER.into()),
        // The raw call returns 20 minus the nice value.
        getpriority => Ok(20),
        // Priorities, placement and locked memory change nothing where only one thread runs and nothing is swapped.
        setpriority
        | sched_setaffinity
        | sched_setscheduler
        | sched_setparam
        | sched_getscheduler
        | sched_get_priority_max
        | sched_get_priority_min
        | ioprio_set
        | ioprio_get
        | mlock
        | mlock2
        | munlock
        | mlockall
        | munlockall => Ok(0),
        // No other thread runs, so every barrier holds. To the query, zero says that no command is supported.
        membarrier | set_robust_list | getgroups => Ok(0),
        // Older kernels lack these, so libraries fall back to calls that are simulated.
        clone3 | rseq | statx | openat2 | fchmodat2 | epoll_pwait2 | copy_file_range | pidfd_open
        | pidfd_send_signal | io_uring_setup | io_setup | futex_waitv | get_mempolicy | set_mempolicy
        | mbind | pkey_alloc | perf_event_open | sched_getattr | name_to_handle_at => {
            Err(Errno::NOSYS.into())
        }
        // This is the answer for files that do not support them. After ENOSYS, Go would drop the connection.
        splice | tee | vmsplice => Err(Errno::INVAL.into()),
        getxattr | lgetxattr | fgetxattr | setxattr | lsetxattr | fsetxattr | listxattr | llistxattr
        | flistxattr | removexattr | lremovexattr | fremovexattr => Err(Errno::OPNOTSUPP.into()),
        // A user other than root may not do these.
        setgroups | capset | chroot | mount | umount2 | sethostname | settimeofday | clock_settime
        | reboot | unshare | setns | ptrace | syslog => Err(Errno::PERM.into()),
        _ => return None,
    })
}
