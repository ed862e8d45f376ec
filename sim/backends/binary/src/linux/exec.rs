//! Loads a program into a process, as `execve` does. The simulated process keeps its identity, but the real process
//! behind it is replaced.

use super::calls::Halt;
use super::fs::{Follow, InodeId, Target};
use super::memory::ProcessMemory;
use super::signals::{Action, IGNORE};
use super::{Linux, ProcessId, ThreadId, fast_path};
use crate::guest::host_instructions;
use crate::guest::loader::{Executable, Plan, Start};
use linux_raw_sys::general::X_OK;
use rustix::io::Errno;

/// Linux follows this many interpreters of scripts.
const SCRIPTS_MAX: usize = 4;
/// Linux keeps this many bytes of a process's name.
const PROCESS_NAME_MAX: usize = 15;
/// The virtual time that starting a program takes. A script that starts programs in a loop would otherwise take none.
const START_TIME: std::time::Duration = std::time::Duration::from_millis(1);

/// The arguments of `execve`.
#[derive(Default)]
pub struct Exec {
    pub path: Vec<u8>,
    pub arguments: Vec<Vec<u8>>,
    pub environment: Vec<Vec<u8>>,
}

/// A program that was found.
struct Found {
    executable: Executable,
    inode: InodeId,
    /// It is a file of the host or of an image, which the node has not changed.
    is_of_host: bool,
    /// Its path in the node's tree, without symbolic links.
    path: Vec<u8>,
}

fn process_name(path: &[u8]) -> Vec<u8> {
    let file_name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
    file_name[..file_name.len().min(PROCESS_NAME_MAX)].to_vec()
}

impl Linux {
    /// Replaces the program of a process, and returns its one new thread. The old program goes on if this fails with an errno.
    pub(super) fn exec(&mut self, id: ProcessId, mut exec: Exec, mask: u64) -> Result<ThreadId, Halt> {
        self.learn_passwords_of(&exec);
        self.add_arguments_for_sample(self.processes[id].node, &mut exec);
        let started_as = exec.path.clone();
        let program = self.find_program(id, &mut exec)?;
        let interpreter =
            program.executable.interpreter.as_ref().map(|path| self.find_executable(id, path)).transpose()?;
        let node = self.processes[id].node;
        self.direct_sdk_output(&mut exec, &program.executable, program.is_of_host);
        let random = self.random_bytes(node, 16).try_into().expect("sixteen bytes");
        let credentials = self.credentials_for(id, program.inode);
        let start = Start {
            arguments: &exec.arguments,
            environment: &exec.environment,
            path: &started_as,
            random,
            users: [credentials.user.real, credentials.user.effective],
            groups: [credentials.group.real, credentials.group.effective],
            cpu: &self.cpu,
        };
        // The new program is loaded into a new real process, so a failure leaves the old program intact.
        let plan = Plan::new(&program.executable, interpreter.as_ref().map(|it| &it.executable), &start);
        let is_of_host = interpreter.iter().chain([&program]).all(|file| file.is_of_host);
        let (tracee, linking) = self.start_real_process(id, &plan, is_of_host)?;

        // From here on, the old program is gone.
        self.leave_program(id);
        let process = &mut self.processes[id];
        process.name = process_name(&started_as);
        process.executable = program.path.clone();
        process.memory = self.memories.insert(ProcessMemory::new(plan.space));
        process.arguments =
            (plan.first_argument, exec.arguments.iter().map(|argument| argument.len() + 1).sum());
        process.heap = (plan.heap, plan.heap);
        process.signal_frames = 0;
        process.fast_path = fast_path::ProcessState::new(plan.trampolines);
        process.credentials = credentials;
        process.started_with = exec.into();
        let pid = process.pid;
        let thread = self.add_thread(id, tracee, pid, mask);
        self.threads[thread].linking = linking;
        self.threads[thread].call = Some(self.sleeping_call(thread, START_TIME));
        self.register_code(thread, &program, plan.base)?;
        if let Some(interpreter) = &interpreter {
            self.register_code(thread, interpreter, plan.interpreter_base)?;
        }
        self.see_program(id, &started_as);
        Ok(thread)
    }

    /// Treats the executable segments that the loader has placed at `base` as if the program had mapped them.
    fn register_code(&mut self, thread: ThreadId, file: &Found, base: u64) -> Result<(), Halt> {
        let Found { executable, path, .. } = file;
        for segment in
            executable.segments.iter().filter(|it| it.protection & linux_raw_sys::general::PROT_EXEC != 0)
        {
            let start = base + segment.address;
            self.code_mapped(
                thread,
                (start, start + segment.file_size, segment.offset),
                path,
                executable.path(),
            )?;
        }
        Ok(())
    }

    /// Ends the old program of a process, with all that `execve` does not keep.
    fn leave_program(&mut self, id: ProcessId) {
        self.abandon_mutexes_of_process(id);
        self.kill_real_process(id);
        self.close_descriptors(id, |_, descriptor| descriptor.closes_on_exec);
        let timers: Vec<_> = self.processes[id].timers.split_off(&0).into_values().collect();
        timers.into_iter().for_each(|timer| self.cancel_timer(self.processes[id].node, timer.interval.next));
        let process = &mut self.processes[id];
        process
            .actions
            .iter_mut()
            .filter(|action| action.handler != IGNORE)
            .for_each(|action| *action = Action::default());
        process.code.clear();
        process.is_hasty = false;
        process.traps.clear();
    }

    /// Finds the ELF file to run. For a script that is its interpreter, and the arguments change accordingly.
    fn find_program(&mut self, id: ProcessId, exec: &mut Exec) -> Result<Found, Halt> {
        for _ in 0..=SCRIPTS_MAX {
            match self.find_executable(id, &exec.path) {
                Err(Halt::Errno(Errno::NOEXEC)) => {}
                found => return found,
            }
            let (inode, _) = self.find_executable_file(id, &exec.path)?;
            self.note_read(self.processes[id].node, inode);
            let content = self.tree_of(id).content(inode).ok_or(Errno::ACCESS)?;
            let start = content.read(0, 256)?;
            let line = start
                .strip_prefix(b"#!")
                .ok_or(Errno::NOEXEC)?
                .split(|byte| *byte == b'\n')
                .next()
                .unwrap_or_default();
            let mut words =
                line.trim_ascii().splitn(2, u8::is_ascii_whitespace).map(|word| word.trim_ascii().to_vec());
            let interpreter = words.next().filter(|word| !word.is_empty()).ok_or(Errno::NOEXEC)?;
            let script = std::mem::replace(&mut exec.path, interpreter.clone());
            let first = [interpreter].into_iter().chain(words).chain([script]);
            exec.arguments.splice(..exec.arguments.len().min(1), first);
        }
        Err(Errno::LOOP.into())
    }

    fn find_executable_file(&mut self, id: ProcessId, path: &[u8]) -> Result<(InodeId, Vec<u8>), Errno> {
        let resolved = self.resolve(id, Target::Inode(self.processes[id].directory), path, Follow::Yes)?;
        match resolved.target.ok_or(Errno::NOENT)? {
            Target::Inode(inode) if self.tree_of(id).inode(inode).permissions & 0o111 != 0 => {
                self.check_access(id, inode, X_OK)?;
                let real = resolved.place.map(|(directory, name)| self.path_for(id, directory, Some(&name)));
                let real = real.unwrap_or_else(|| path.to_vec());
                self.check_restrictions(id, &real, X_OK)?;
                Ok((inode, real))
            }
            _ => Err(Errno::ACCESS),
        }
    }

    fn find_executable(&mut self, id: ProcessId, path: &[u8]) -> Result<Found, Halt> {
        let (inode, path) = self.find_executable_file(id, path)?;
        let content = self.tree_of(id).content(inode).ok_or(Errno::ACCESS)?;
        if !content.is_readable() {
            return Err(Errno::ACCESS.into());
        }
        if content.read(0, 4)? != b"\x7fELF" {
            return Err(Errno::NOEXEC.into());
        }
        let is_of_host = content.host_path().is_some();
        Ok(Found { executable: Executable::read(content.real_path(false)?)?, inode, is_of_host, path })
    }

    /// Notes where the code of a file lies in a process, for messages and for the run's fingerprint, and sets its breakpoints.
    pub(super) fn code_mapped(
        &mut self,
        thread: ThreadId,
        (start, end, offset): (u64, u64, u64),
        path: &[u8],
        real: &std::path::Path,
    ) -> std::io::Result<()> {
        self.processes[self.threads[thread].process].is_hasty |= super::calibration::is_hasty(path);
        self.look_for_stub(thread, path);
        let code = &mut self.processes[self.threads[thread].process].code;
        code.retain(|(other_start, other_end, ..)| *other_end <= start || end <= *other_start);
        code.push((start, end, offset, path.to_vec()));
        self.memory_mut(self.threads[thread].process).locks.replace_code(start..end);
        let is_of_host = !real.starts_with(self.folder.path());
        if is_of_host && !self.stores[self.threads[thread].node].tree.is_of_image(real) {
            self.host_files.loaded.insert(real.to_owned());
        }
        self.set_traps(
            thread,
            (start, end, offset),
            (path, real),
            &host_instructions(real, (offset, end - start), is_of_host)?,
        )
    }
}
