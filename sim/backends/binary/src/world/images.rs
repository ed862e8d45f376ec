//! Prepares the initial disk image of a program from its files and its set-up commands. Set-up is the same for all
//! seeds, so each image is prepared once and cached in memory.

use super::last_lines::LastLines;
use crate::guest::Cpu;
use crate::linux::fs::Tree;
use crate::linux::{Event, HostFiles, JobId, Linux, NAME_SERVER, NodeSpec, SECOND};
use crate::{Command, Error, Exit, KnownLoop, LoneFailure, Program, Sandbox, Start};
use firedrill_simulator::activity::{self, Activity, Phase};
use firedrill_simulator::kernel::{Latency, WorldSettings};
use firedrill_simulator::trace::StableHasher;
use firedrill_simulator::world::{Data, Host, HostIndex};
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// A set-up command may take this long, in virtual time.
const SET_UP_WITHIN: u64 = 600 * SECOND;
/// Older images that no world uses are dropped, so that memory does not grow with the number of scenarios.
const IMAGES_KEPT: usize = 8;

/// A disk, and the host's files with which it was prepared.
type Image = (Arc<Tree>, HostFiles);

/// The CPU of a world, and the refusals that it accepts.
type Kernel<'a> = (&'a Cpu, &'a [String]);

/// The files that tell a machine its own name and address.
fn names_of(Host { name, ip, .. }: &Host) -> [(&'static str, String); 2] {
    [
        ("/etc/hostname", format!("{name}\n")),
        (
            "/etc/hosts",
            format!("127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n{ip} {name}\n"),
        ),
    ]
}

pub(super) fn name_machine(tree: &mut Tree, host: &Host) {
    names_of(host).into_iter().for_each(|(path, text)| tree.put_file(path, text.as_bytes()));
}

fn lone_host(name: &str, ip: [u8; 4]) -> Host {
    Host { name: name.to_owned(), zone: String::new(), region: String::new(), ip: ip.into() }
}

pub(super) fn files_of(program: &Program) -> Tree {
    let mut tree = Tree::new(PathBuf::new());
    let (in_place, moved): (Vec<_>, Vec<_>) = program.mounts.iter().partition(|(from, at)| from == at);
    in_place.into_iter().chain(moved).for_each(|(from, at)| tree.mount(from, at));
    // The real path of an installation has any number of folders, which must not change the numbers of later inodes.
    tree.round_inode_numbers();
    program.files.iter().for_each(|(path, bytes)| tree.put_file(path, bytes));
    tree
}

/// The machine on which a program runs alone, and its command there.
fn lone_start(program: &Program) -> (Host, Command) {
    let host = lone_host("host", [10, 1, 0, 0]);
    let command =
        (program.launch)(&Start { ip: host.ip, is_first: true, is_replaced: false, data: Data::Kept })
            .command;
    (host, command)
}

pub(crate) fn run_alone(
    program: &Program,
    seed: u64,
    output: &mut dyn FnMut(bool, &[u8]),
) -> io::Result<Exit> {
    let (host, command) = lone_start(program);
    let mut tree = files_of(program);
    name_machine(&mut tree, &host);
    run_to_end(&|| alone(&tree, "host", &host, seed), &|linux| linux.start_job(0, &command, false), output)
}

pub(crate) fn run_container(
    sandbox: &Sandbox,
    command: &Command,
    seed: u64,
    output: &mut dyn FnMut(bool, &[u8]),
) -> io::Result<Exit> {
    let host = lone_host(&sandbox.host_name, [172, 17, 0, 2]);
    let start = |linux: &mut Linux| {
        let resolver = ("/etc/resolv.conf", format!("nameserver {}\n", NAME_SERVER.ip()));
        names_of(&host)
            .into_iter()
            .chain([resolver])
            .for_each(|(path, text)| linux.put_file(0, path, text.as_bytes()));
        linux.start_container(0, command)
    };
    run_to_end(&|| Linux::small(&[(&host.name, &host, Some(sandbox))], seed), &start, output)
}

/// Runs the program with which `doctor` checks the host.
pub(crate) fn digest_of_probe() -> io::Result<String> {
    let mut linux = alone(&Tree::new(PathBuf::new()), "host", &lone_host("host", [10, 1, 0, 0]), 1)?;
    linux.tree(0).put_program("/probe", &crate::guest::probe::program());
    let job = linux.start_job(0, &Command::new(["/probe"]), false)?;
    match (linux.run_job(job, SECOND, &mut |_, _| {}), linux.problems().first()) {
        (Some(Exit::Code(0)), None) => Ok(linux.tracer.hash().hex()),
        (_, Some(problem)) => Err(io::Error::other(problem.clone())),
        (exit, None) => {
            Err(io::Error::other(exit.map_or("it hangs".to_owned(), |it| format!("it exited with {it:#}"))))
        }
    }
}

fn run_to_end(
    new: &dyn Fn() -> io::Result<Linux>,
    start: &dyn Fn(&mut Linux) -> io::Result<JobId>,
    output: &mut dyn FnMut(bool, &[u8]),
) -> io::Result<Exit> {
    let mut passed_on = 0;
    let attempt = |linux: &mut Linux| {
        // A repetition begins with the output that has been passed on already.
        let mut printed = 0;
        let job = start(linux)?;
        let ended = linux.run_job(job, u64::MAX, &mut |is_error, bytes| {
            output(is_error, &bytes[bytes.len().min(passed_on - printed)..]);
            printed += bytes.len();
            passed_on = passed_on.max(printed);
        });
        match (linux.problems().first(), ended) {
            (Some(problem), _) => Err(io::Error::other(problem.clone())),
            (None, Some(exit)) => Ok(exit),
            (None, None) => Err(io::Error::other("it waits for something that can never happen")),
        }
    };
    past_busy_loops(new, attempt).map_err(|error| io::Error::other(Error::Host(error)))?
}

pub(crate) fn output_of(program: &Program) -> Result<String, LoneFailure> {
    static KNOWN: Mutex<BTreeMap<u64, Result<String, LoneFailure>>> = Mutex::new(BTreeMap::new());
    let (host, command) = lone_start(program);
    let ask = || {
        let _listed = activity::begin(Activity::default());
        // The text after `python3 -c` names no program.
        let shown = if command.program().ends_with("sh") { command.shown() } else { command.program() };
        activity::enter(Phase::Command(shown.to_owned()));
        let mut linux = alone(&files_of(program), "host", &host, StableHasher::digest(&"host"))
            .map_err(LoneFailure::cannot_run)?;
        // The answer is no part of a run, and the program may refuse to start without some feature.
        linux.cpu = Cpu::complete();
        run(&mut linux, &command)
    };
    let key = StableHasher::digest(&(&program.files, &program.mounts, &command));
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner).entry(key).or_insert_with(ask).clone()
}

pub(super) fn of(program: &Program, node: &str, host: &Host, kernel: Kernel<'_>) -> Result<Image, Error> {
    static PREPARED: Mutex<VecDeque<(u64, Image)>> = Mutex::new(VecDeque::new());
    let mut tree = files_of(program);
    if program.set_up.is_empty() {
        return Ok((Arc::new(tree), HostFiles::default()));
    }
    name_machine(&mut tree, host);
    let key = StableHasher::digest(&(
        &program.files,
        &program.mounts,
        &program.set_up,
        node,
        &host.name,
        host.ip,
        kernel,
    ));
    // Other worlds wait here for the image that they need too.
    let mut prepared = PREPARED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, image)) = prepared.iter().find(|(known, _)| *known == key) {
        return Ok(image.clone());
    }
    let image = set_up(&tree, &program.set_up, node, host, kernel)?;
    prepared.push_front((key, image.clone()));
    let mut unused = 0;
    prepared.retain(|(_, (tree, _))| {
        let is_used = Arc::strong_count(tree) > 1;
        unused += usize::from(!is_used);
        is_used || unused < IMAGES_KEPT
    });
    Ok(image)
}

/// A world of one node.
fn alone(tree: &Tree, node: &str, host: &Host, seed: u64) -> io::Result<Linux> {
    let mut linux = Linux::small(&[(node, host, None)], seed)?;
    linux.replace_tree(0, tree);
    Ok(linux)
}

/// Repeats work in a new world for each busy loop that counts its turns, as a run is repeated.
fn past_busy_loops<T>(
    new: impl Fn() -> io::Result<Linux>,
    mut work: impl FnMut(&mut Linux) -> T,
) -> io::Result<T> {
    let mut known = Vec::new();
    loop {
        let mut linux = new()?;
        linux.busy_loops.clone_from(&known);
        let result = work(&mut linux);
        match linux
            .new_busy_loop
            .take()
            .filter(|found| !known.contains(found) && known.len() < KnownLoop::MAX)
        {
            Some(found) => known.push(found),
            None => return Ok(result),
        }
    }
}

fn set_up(
    tree: &Tree,
    commands: &[Command],
    node: &str,
    host: &Host,
    (cpu, accepted): Kernel<'_>,
) -> Result<Image, Error> {
    // Identifiers that the commands draw must differ between nodes, as they would on real machines.
    let new = || alone(tree, node, host, StableHasher::digest(&node));
    past_busy_loops(new, |linux| {
        linux.cpu = cpu.clone();
        linux.accepted_refusals = accepted.to_vec();
        for command in commands {
            activity::enter(Phase::SetUp { node: node.to_owned(), command: command.shown().to_owned() });
            let failed = |why: String| {
                Error::SetUp(format!("the set-up command `{}` of {node} {why}", command.shown()))
            };
            run(linux, command).map_err(|failure| failed(failure.why))?;
        }
        linux.kill(0, None);
        Ok((Arc::new(linux.tree(0).snapshot()?), linux.host_files()))
    })?
}

impl Linux {
    /// A Linux without a world, in which each of these nodes has a machine of its own.
    pub(crate) fn small(nodes: &[(&str, &Host, Option<&Sandbox>)], seed: u64) -> io::Result<Linux> {
        let latency = Latency::constant(Duration::from_micros(20));
        let settings = WorldSettings {
            seed,
            latencies: vec![latency.clone()],
            links: Vec::new(),
            loopback: latency.clone(),
            sync: latency,
            syn_linear_timeouts: 0,
            tcp_user_timeout: None,
            certificates: None,
            timer_lateness: None,
            record_messages: false,
            notes: false,
        };
        let specs = nodes.iter().zip(0..).map(|(&(name, _, sandbox), at)| NodeSpec {
            name: name.to_owned(),
            host: HostIndex(at),
            blocks_writes_after: None,
            capabilities: Vec::new(),
            sandbox: sandbox.cloned(),
        });
        let hosts: Vec<Host> = nodes.iter().map(|&(_, host, _)| host.clone()).collect();
        Linux::new(&settings, &hosts, specs.collect(), true)
    }

    /// Runs for at most `limit` nanoseconds of virtual time, and returns how a job ended, if it did.
    pub(crate) fn run_job(
        &mut self,
        started: JobId,
        limit: u64,
        output: &mut dyn FnMut(bool, &[u8]),
    ) -> Option<Exit> {
        let began = self.now();
        let mut events = Vec::new();
        let mut ended = None;
        let deadline = began.saturating_add(limit);
        while ended.is_none() {
            let next = if self.run_slice(None) { Some(self.now()) } else { self.next_event() };
            activity::reach(Duration::from_nanos(self.now() - began));
            let Some(next) = next.filter(|next| *next <= deadline) else { break };
            self.advance(next);
            self.take_events(&mut events);
            for event in events.drain(..) {
                match event {
                    Event::Output { bytes, is_error, .. } => output(is_error, &bytes),
                    Event::Abandoned => return None,
                    Event::Ended { job, exit } if job == started => ended = Some(exit),
                    _ => {}
                }
            }
        }
        ended
    }
}

fn run(linux: &mut Linux, command: &Command) -> Result<String, LoneFailure> {
    let mut output = Vec::new();
    let job = linux.start_job(0, command, false).map_err(LoneFailure::cannot_run)?;
    let ended = linux.run_job(job, SET_UP_WITHIN, &mut |_, bytes| output.extend_from_slice(bytes));
    let why = match (linux.problems().first(), ended) {
        (None, Some(Exit::Code(0))) => return Ok(String::from_utf8_lossy(&output).into_owned()),
        (Some(problem), _) => format!("cannot be simulated: {problem}"),
        (None, Some(exit)) => format!("exited with {exit:#}"),
        (None, None) => format!("did not exit within {} s", SET_UP_WITHIN / SECOND),
    };
    let mut lines = LastLines::default();
    String::from_utf8_lossy(&output).lines().for_each(|line| lines.push(line, 0));
    let exit = if linux.problems().is_empty() { ended } else { None };
    Err(LoneFailure { exit, why: why + &lines.explanation(&linux.take_refused(0)) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_images_of_a_world_with_many_nodes_are_prepared_once() {
        let mut program = Program::new(Command::new(["true"]));
        program.set_up.push(Command::new(["true"]));
        let host =
            Host { name: "host".into(), zone: "z".into(), region: "r".into(), ip: [10, 1, 0, 0].into() };
        let world = || {
            let images: Vec<Image> = (0..=IMAGES_KEPT)
                .map(|at| of(&program, &format!("node-{at}"), &host, (&Cpu::default(), &[])).unwrap())
                .collect();
            images.iter().map(|(tree, _)| Arc::downgrade(tree)).collect::<Vec<_>>()
        };
        let first = world();
        let second = world();
        assert!(first.iter().zip(&second).all(|(first, second)| first.ptr_eq(second)));
    }
}
