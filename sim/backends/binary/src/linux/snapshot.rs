//! Freezes a simulated Linux, and makes copies that go on exactly as it would have.
//!
//! The state of the kernel is plain data. The files move into memory, and a copy gets a real file again when it first changes or
//! maps one. Each process becomes a [`Template`]. A frozen Linux therefore holds nothing that outlives this program.

use super::fs::{InodeId, RunFolder, Stretches};
use super::{Linux, ProcessId};
use crate::Usage;
use crate::guest::{Region, Template, Tracee};
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

/// The mappings of all processes, from which [`Linux::freeze`] works.
pub struct Mappings(Vec<(ProcessId, Vec<Region>, MappedFiles)>);

/// The regions of a process that show files of its node.
type MappedFiles = Vec<(Region, InodeId)>;

/// The parts of a frozen Linux that a running one does not have.
pub struct Frozen {
    /// The number is the place of the leader among the threads of the process.
    processes: Vec<(ProcessId, Template, MappedFiles, usize)>,
    /// About this much memory is used by the snapshot alone.
    pub bytes: u64,
}

impl Linux {
    /// Whether a process is between `vfork` and `exec`, where it cannot be copied.
    pub fn lends_memory(&self) -> bool {
        self.processes.values().any(|process| process.borrows_memory)
    }

    /// Prepares a snapshot without changing anything, or says why there can be none.
    pub fn mappings_for_snapshot(&self) -> Result<Mappings, String> {
        let folder = self.folder.name();
        let own = |path: &str| Some(path.split_once(&folder)?.1.to_owned());
        let files = self.stores.trees().flat_map(|tree| tree.own_paths());
        let files: BTreeMap<_, _> =
            files.filter_map(|(path, id)| Some((own(&path.to_string_lossy())?, id))).collect();
        let mut all = Vec::new();
        for (id, process) in &self.processes {
            let Some(memory) = self.memory_of(id) else { continue };
            let refusal = |what: &str| {
                format!(
                    "{} on {} {what}",
                    String::from_utf8_lossy(&process.name),
                    self.nodes[process.node].name
                )
            };
            if process.borrows_memory {
                return Err(refusal("shares the memory of its parent"));
            }
            let regions =
                memory.regions().map_err(|error| refusal(&format!("has no list of mappings ({error})")))?;
            let holds_code = |it: &&Region| {
                process.code.iter().any(|(start, ..)| (it.start..it.start + it.length).contains(start))
            };
            let programs: Vec<&String> = regions.iter().filter(holds_code).map(|it| &it.path).collect();
            let mut mapped = MappedFiles::new();
            for region in &regions {
                match own(&region.path).map(|path| files.get(&path)) {
                    Some(None) if region.is_shared => {
                        return Err(refusal("shares a file that no longer exists"));
                    }
                    // The copies can share a file that does not change: one of the host, a deleted one, or a loaded program.
                    None | Some(None) => {}
                    Some(_) if !region.is_shared && programs.contains(&&region.path) => {}
                    Some(_) if !region.is_shared && region.anonymous > 0 => {
                        return Err(refusal("has changed a private mapping of a data file"));
                    }
                    Some(Some(inode)) => mapped.push((region.clone(), *inode)),
                }
            }
            all.push((id, regions, mapped));
        }
        Ok(Mappings(all))
    }

    /// Afterwards, this Linux can only be copied or dropped. After an error it can only be dropped.
    pub fn freeze(&mut self, Mappings(mappings): Mappings) -> io::Result<Frozen> {
        let mut frozen = Frozen { processes: Vec::new(), bytes: 0 };
        for (id, regions, files) in mappings {
            let own = self
                .threads
                .values_mut()
                .filter(|thread| thread.process == id)
                .map(|thread| &mut thread.tracee);
            let mut threads: Vec<&mut Tracee> = own.chain(&mut self.processes[id].exited_leader).collect();
            let leader = threads.iter().position(|it| it.is_leader()).expect("the leader ends last");
            threads.swap(0, leader);
            let replaced: Vec<&Region> = files.iter().map(|(region, _)| region).collect();
            let template = Template::new(&mut threads, &mut self.supervisor.page, &regions, &replaced)?;
            frozen.bytes += regions.iter().map(|it| it.private.min(it.anonymous)).sum::<u64>();
            frozen.processes.push((id, template, files, leader));
        }
        let mut stretches = Stretches::new();
        for tree in self.stores.trees_mut() {
            frozen.bytes += tree.load(&mut stretches)?;
        }
        self.nodes.iter_mut().for_each(|node| node.host_cpu = Default::default());
        self.folder.remove();
        self.supervisor.rest();
        Ok(frozen)
    }

    /// Makes a running copy of this Linux, which `frozen` has come from.
    pub fn copy(&self, frozen: &Frozen) -> io::Result<Linux> {
        let mut copy = self.without_processes()?;
        copy.stores.trees_mut().for_each(|tree| tree.move_into(copy.folder.path()));
        let mut processes = self.processes.clone();
        let mut threads = self.threads.clone();
        let mut made = Vec::new();
        for (id, template, files, leader) in &frozen.processes {
            let kill_all = |_: &io::Error| {
                made.iter()
                    .for_each(|all: &Vec<Tracee>| _ = Tracee::kill_process(&all.iter().collect::<Vec<_>>()))
            };
            let mut tracees =
                copy.copy_process(processes[*id].node, template, files).inspect_err(kill_all)?;
            tracees.swap(0, *leader);
            let own =
                threads.values_mut().filter(|thread| thread.process == *id).map(|thread| &mut thread.tracee);
            own.chain(&mut processes[*id].exited_leader)
                .zip(&tracees)
                .for_each(|(old, new)| old.clone_from(new));
            made.push(tracees);
        }
        for thread in threads.values_mut() {
            if let Some(call) = &mut thread.call {
                call.memory = thread.tracee.memory();
            }
        }
        // Dropping a Linux kills its processes, so the copy gets them only when none refers to a template any more.
        copy.processes = processes;
        copy.threads = threads;
        Ok(copy)
    }

    fn copy_process(
        &mut self,
        node: usize,
        template: &Template,
        files: &MappedFiles,
    ) -> io::Result<Vec<Tracee>> {
        let tree = &mut self.stores[node].tree;
        let before = template.cpu_nanos();
        let mut paths = Vec::new();
        for (region, inode) in files {
            paths.push((region, tree.content(*inode).expect("it was mapped").real_path(true)?.to_owned()));
        }
        let threads = template.copy(&mut self.supervisor.page, &paths)?;
        self.usage.guest_cpu += Duration::from_nanos(template.cpu_nanos().saturating_sub(before));
        Ok(threads)
    }

    fn without_processes(&self) -> io::Result<Linux> {
        Ok(Linux {
            opened_at_start: self.opened_at_start.clone(),
            net: self.net.clone(),
            tracer: self.tracer.clone(),
            machines: self.machines.clone(),
            nodes: self.nodes.clone(),
            stores: self.stores.clone(),
            volumes: self.volumes.clone(),
            sysctls: self.sysctls.clone(),
            pod_machines: self.pod_machines.clone(),
            shared_ids: self.shared_ids.clone(),
            memories: self.memories.clone(),
            files: self.files.clone(),
            pipes: self.pipes.clone(),
            discarded: self.discarded.clone(),
            added_addresses: self.added_addresses.clone(),
            jobs: self.jobs.clone(),
            runnable: self.runnable.clone(),
            waiters: self.waiters.clone(),
            watchers: self.watchers.clone(),
            schedule: self.schedule.clone(),
            late_wakes: self.late_wakes.clone(),
            sync_latency: self.sync_latency.clone(),
            fast_path: self.fast_path.clone(),
            holds: self.holds.clone(),
            watched: self.watched.clone(),
            observation: self.observation.clone(),
            sdk: self.sdk.clone(),
            examiner: self.examiner.clone(),
            disk_history: self.disk_history.clone(),
            events: self.events.clone(),
            effects: self.effects.clone(),
            problems: self.problems.clone(),
            host_files: self.host_files.clone(),
            deviations: self.deviations.clone(),
            accepted_refusals: self.accepted_refusals.clone(),
            cpu: self.cpu.clone(),
            busy_loops: self.busy_loops.clone(),
            new_busy_loop: self.new_busy_loop.clone(),
            processes: Default::default(),
            threads: Default::default(),
            usage: Usage::default(),
            false_alarms: BTreeMap::new(),
            costs: self.costs.clone(),
            census: self.census.for_copy(),
            loaded_copies: self.loaded_copies.clone(),
            start_counts: self.start_counts.clone(),
            supervisor: self.supervisor.copy()?,
            folder: RunFolder::create()?,
            ..*self
        })
    }
}
