//! Creating, copying, configuring and closing descriptors.

use super::{Call, Halt, Reply};
use crate::linux::files::{Descriptor, Ends, Kind};
use crate::linux::pipes::{PIPE_CAPACITY, Pipe};
use crate::linux::table::{cases, options};
use crate::linux::{FileId, Linux};
use linux_raw_sys::general::*;
use linux_raw_sys::ioctl::{FICLONE, FIOASYNC, FIOCLEX, FIONBIO, FIONCLEX, FIONREAD, TIOCOUTQ};
use linux_raw_sys::net::SOCK_DGRAM;
use rustix::io::Errno;
use std::ops::RangeInclusive;

/// The status flags that `F_SETFL` changes.
const SETTABLE: u32 = O_APPEND | O_NONBLOCK | O_DIRECT | O_NOATIME;
const CLOSE_RANGE_UNSHARE: u32 = 2;
const CLOSE_RANGE_CLOEXEC: u32 = 4;

impl Linux {
    /// Opens a file that has no name under the lowest free descriptor. `flags` may hold `O_NONBLOCK` and `O_CLOEXEC`.
    pub(super) fn new_descriptor(&mut self, call: &Call, kind: Kind, flags: u32) -> Reply {
        let file = self.open_file(call.process, kind, flags & !O_CLOEXEC);
        Ok(self.install(call.process, Descriptor { file, closes_on_exec: flags & O_CLOEXEC != 0 }, 0)?)
    }

    /// Opens two files, and stores their descriptors at `address`.
    pub(super) fn new_pair(&mut self, call: &Call, files: [(Kind, u32); 2], address: u64) -> Reply {
        let numbers = files.map(|(kind, flags)| self.new_descriptor(call, kind, flags).ok());
        let result = match numbers {
            [Some(first), Some(second)] => call.memory.write(address, &(second << 32 | first).to_le_bytes()),
            _ => Err(Errno::MFILE),
        };
        if result.is_err() {
            numbers
                .into_iter()
                .flatten()
                .for_each(|number| _ = self.replace_descriptor(call.process, number as usize, None));
        }
        Ok(result.map(|()| 0)?)
    }

    pub(super) fn pipe(&mut self, call: &Call, address: u64, flags: u32) -> Reply {
        if flags & !(O_CLOEXEC | O_NONBLOCK | O_DIRECT) != 0 {
            return Err(Errno::INVAL.into());
        }
        let mut pipe = Pipe::new(PIPE_CAPACITY, flags & O_DIRECT != 0);
        pipe.created = self.wall(call.node);
        let pipe = Some(self.pipes.insert(pipe));
        let reader = (Kind::Pipe(Ends { input: pipe, output: None }), flags & !O_DIRECT | O_RDONLY);
        let writer = (Kind::Pipe(Ends { input: None, output: pipe }), flags | O_WRONLY);
        self.new_pair(call, [reader, writer], address)
    }

    pub(super) fn eventfd(&mut self, call: &Call, value: u32, flags: u32) -> Reply {
        if flags & !(O_CLOEXEC | O_NONBLOCK | EFD_SEMAPHORE) != 0 {
            return Err(Errno::INVAL.into());
        }
        let counter = Kind::Counter { value: value.into(), is_semaphore: flags & EFD_SEMAPHORE != 0 };
        self.new_descriptor(call, counter, flags & !EFD_SEMAPHORE | O_RDWR)
    }

    pub(super) fn close(&mut self, call: &mut Call, descriptor: i32) -> Reply {
        self.linger(call, descriptor)?;
        if self.replace_descriptor(call.process, descriptor as u32 as usize, None) {
            Ok(0)
        } else {
            Err(Errno::BADF.into())
        }
    }

    pub(super) fn close_range(&mut self, call: &Call, range: RangeInclusive<u32>, flags: u32) -> Reply {
        if range.is_empty() || flags & !(CLOSE_RANGE_UNSHARE | CLOSE_RANGE_CLOEXEC) != 0 {
            return Err(Errno::INVAL.into());
        }
        if flags & CLOSE_RANGE_CLOEXEC == 0 {
            self.close_descriptors(call.process, |number, _| range.contains(&(number as u32)));
            return Ok(0);
        }
        let open: Vec<i32> =
            self.processes[call.process].descriptors.open().map(|(number, _)| number).collect();
        for number in open.into_iter().filter(|number| range.contains(&(*number as u32))) {
            self.set_close_on_exec(call, number, true)?;
        }
        Ok(0)
    }

    fn set_close_on_exec(&mut self, call: &Call, number: i32, closes: bool) -> Reply {
        self.processes[call.process].descriptors.get_mut(number).ok_or(Errno::BADF)?.closes_on_exec = closes;
        Ok(0)
    }

    fn descriptor_limit(&self, call: &Call) -> u64 {
        self.processes[call.process].limits[RLIMIT_NOFILE as usize].0
    }

    pub(super) fn duplicate(
        &mut self,
        call: &Call,
        descriptor: i32,
        lowest: u32,
        closes_on_exec: bool,
    ) -> Reply {
        let file = self.file_or_path(call, descriptor)?;
        if u64::from(lowest) >= self.descriptor_limit(call) {
            return Err(Errno::INVAL.into());
        }
        let descriptor = Descriptor { file: self.retain_file(file), closes_on_exec };
        Ok(self.install(call.process, descriptor, lowest as usize)?)
    }

    /// `dup2`, or `dup3` with its flags.
    pub(super) fn duplicate_to(
        &mut self,
        call: &Call,
        descriptor: i32,
        target: i32,
        flags: Option<u32>,
    ) -> Reply {
        let is_same = descriptor == target;
        let target = u64::from(target as u32);
        if flags.is_some_and(|flags| is_same || flags & !O_CLOEXEC != 0) {
            return Err(Errno::INVAL.into());
        }
        let file = self.file_or_path(call, descriptor)?;
        if target >= self.descriptor_limit(call) {
            return Err(Errno::BADF.into());
        }
        if !is_same {
            let descriptor =
                Descriptor { file: self.retain_file(file), closes_on_exec: flags == Some(O_CLOEXEC) };
            self.replace_descriptor(call.process, target as usize, Some(descriptor));
        }
        Ok(target)
    }

    pub(super) fn fcntl(&mut self, call: &mut Call, number: i32, command: u32, argument: u64) -> Reply {
        let value = argument as u32;
        let Descriptor { file: id, closes_on_exec } =
            self.processes[call.process].descriptors.get(number).ok_or(Errno::BADF)?;
        if ![F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_SETFD, F_GETFL].contains(&command) {
            self.file(call, number)?;
        }
        self.admit(&options::FCNTL, command)?;
        match command {
            F_ADD_SEALS | F_GET_SEALS => self.seals(call, id, command, value),
            F_DUPFD | F_DUPFD_CLOEXEC => self.duplicate(call, number, value, command == F_DUPFD_CLOEXEC),
            F_GETFD => Ok(closes_on_exec.into()),
            F_SETFD => self.set_close_on_exec(call, number, value & FD_CLOEXEC != 0),
            F_GETFL => Ok(self.files[id].flags.into()),
            F_SETFL if value & FASYNC != 0 => Err(self.refuse(cases::SIGNAL_DRIVEN)),
            F_SETFL => {
                self.files[id].flags = self.files[id].flags & !SETTABLE | value & SETTABLE;
                Ok(0)
            }
            F_GETLK | F_SETLK | F_SETLKW | F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW => {
                self.record_lock(call, id, command, argument)
            }
            F_GETPIPE_SZ | F_SETPIPE_SZ => {
                let Kind::Pipe(Ends { input, output }) = self.files[id].kind else {
                    return Err(Errno::BADF.into());
                };
                let pipe = &mut self.pipes[input.or(output).ok_or(Errno::BADF)?];
                if command == F_SETPIPE_SZ {
                    pipe.capacity = (value as usize).clamp(4_096, 1 << 20).next_power_of_two();
                }
                Ok(pipe.capacity as u64)
            }
            _ => Ok(0),
        }
    }

    pub(super) fn ioctl(&mut self, call: &Call, descriptor: i32, request: u32, address: u64) -> Reply {
        let id = self.file(call, descriptor)?;
        let answer =
            |value: usize| Ok(call.memory.write(address, &(value as u32).to_le_bytes()).map(|()| 0)?);
        match request {
            FIOCLEX | FIONCLEX => self.set_close_on_exec(call, descriptor, request == FIOCLEX),
            FIONBIO => {
                let on = call.memory.read_u32(address)? != 0;
                self.files[id].flags = self.files[id].flags & !O_NONBLOCK | if on { O_NONBLOCK } else { 0 };
                Ok(0)
            }
            FIONREAD => answer(self.readable_bytes(id)?),
            TIOCOUTQ if self.files[id].is_socket() => {
                answer(if let Kind::Tcp(socket) = self.files[id].kind {
                    self.net.undelivered(socket)
                } else {
                    self.meet(cases::UNSENT_BYTES);
                    0
                })
            }
            FIOASYNC if matches!(self.files[id].kind, Kind::Unix(_)) => {
                if call.memory.read_u32(address)? != 0 {
                    self.meet(cases::UNIX_ASYNC);
                }
                Ok(0)
            }
            FIOASYNC | FICLONE => self.admit(&options::IOCTL, request).map(|()| 0),
            _ if matches!(self.files[id].kind, Kind::Device(crate::linux::fs::Device::Watchdog, _)) => {
                self.control_watchdog(call, request, address)
            }
            _ if request >> 8 == 0x89 && self.files[id].is_socket() => {
                self.interface_request(call, request, address)
            }
            _ => Err(self.refuse(cases::OTHER_REQUEST)),
        }
    }

    fn readable_bytes(&mut self, id: FileId) -> Result<usize, Halt> {
        let file = &self.files[id];
        Ok(match (&file.kind, file.ends()) {
            (Kind::Tcp(socket), _) if self.net.is_listening(*socket) => return Err(Errno::INVAL.into()),
            (Kind::Unix(socket), _) if socket.backlog.is_some() => return Err(Errno::INVAL.into()),
            (Kind::Unix(socket), _) if socket.socket_type == SOCK_DGRAM => {
                socket.ends.input.map_or(0, |pipe| self.pipes[pipe].next().len())
            }
            (Kind::Inotify(inotify), _) => inotify.events.iter().map(Vec::len).sum(),
            (Kind::Tcp(socket), _) => self.net.unread(*socket).len(),
            (Kind::Datagram(socket), _) => {
                self.net.receive_datagram(*socket, true).map_or(0, |(bytes, _)| bytes.len())
            }
            // The answer is negative behind the end of the file.
            (Kind::Regular { inode, offset, .. }, _) => self.stores[file.node]
                .tree
                .content(*inode)
                .map_or(0, |content| content.len().wrapping_sub(*offset) as usize),
            (_, Some(Ends { input, output })) => input.or(output).map_or(0, |pipe| self.pipes[pipe].len()),
            _ => return Err(Errno::NOTTY.into()),
        })
    }
}
