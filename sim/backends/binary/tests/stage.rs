//! Compiles the test programs, and runs them in a world or natively.

use firedrill_binary::{Additions, Capability, Command, Deployment, Program, ProgramWorld};
use firedrill_checkers::record::{Life, NodeClass, NodeIndex, SimTime};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::kernel::{Latency, WorldSettings};
use firedrill_simulator::layout::NoModel;
use firedrill_simulator::world::{Action, FaultId, Happening, Host, HostIndex, Layout, Names, Process};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

/// Compiles `programs/NAME.c` once in each run of the tests.
pub fn compiled(name: &str, flags: &[&str]) -> PathBuf {
    static DONE: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    let file = format!("guest-{name}{}", flags.concat());
    // An emulated machine gets the programs from a cross compiler.
    if let Some(folder) = std::env::var_os("FIREDRILL_TEST_PROGRAMS") {
        return Path::new(&folder).join(file);
    }
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/programs/{name}.c"));
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join(file);
    let mut done = DONE.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    if done.insert(program.clone()) {
        // Other test processes may be running the old file.
        let fresh = program.with_extension(std::process::id().to_string());
        let mut cc = std::process::Command::new("cc");
        let output =
            cc.args(["-O1", "-w", "-pthread", "-o"]).arg(&fresh).arg(source).args(flags).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        std::fs::rename(fresh, &program).unwrap();
    }
    program
}

/// A program whose lines all become notes. It sees its own file at a fixed path.
pub fn program(file: &Path, arguments: &[&str]) -> Program {
    let mut program = Program::new(Command::new(["/opt/test/program"].iter().chain(arguments).copied()));
    program.mounts.push((file.to_owned(), "/opt/test/program".into()));
    program.log = Box::new(|| Box::new(|line| vec![(Shard(0), Observation::Note(line.to_owned()))]));
    program
}

/// A deployment whose first program has these additions.
pub fn first_with(change: impl FnOnce(&mut Additions)) -> Deployment {
    let mut deployment = Deployment::default();
    change(deployment.additions.entry(0).or_default());
    deployment
}

/// A deployment in which these programs may change the network.
pub fn privileged(nodes: &[usize]) -> Deployment {
    let mut deployment = Deployment::default();
    for node in nodes {
        deployment.additions.entry(*node).or_default().capabilities =
            vec![Capability::NetAdmin, Capability::NetRaw];
    }
    deployment
}

/// The lines that a program prints when it runs natively in an empty folder.
pub fn natively(file: &Path) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    let output = std::process::Command::new(file)
        .current_dir(&folder)
        .stdin(std::process::Stdio::null())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}: {}", output.status, String::from_utf8_lossy(&output.stdout));
    String::from_utf8_lossy(&output.stdout).lines().map(|line| line.trim_end().to_owned()).collect()
}

/// What `programs/NAME.sh` prints when it runs in the new namespaces that these options of `unshare` make.
pub fn script_output(name: &str, namespaces: &[&str], arguments: &[String], needs: &str) -> String {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/programs/{name}.sh"));
    let mut unshare = std::process::Command::new("unshare");
    unshare.args(namespaces).arg("sh").arg(script).args(arguments).stdin(std::process::Stdio::null());
    let output = unshare.output().expect("this test needs `unshare`, from the package util-linux");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{name}.sh needs {needs}. It failed with {arguments:?}:\n{errors}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// A world in which each program has a machine of its own, `node-0` at 10.1.0.0 and so on, 1 ms from the others.
pub type Stage = StageIn<'static>;

pub struct StageIn<'a> {
    pub world: Box<dyn ProgramWorld + 'a>,
    /// What was printed, and when in milliseconds.
    pub said: Vec<(u64, String)>,
    /// Which node has gained or lost which floating address.
    pub addresses: Vec<(NodeIndex, std::net::Ipv4Addr, bool)>,
    running: usize,
}

impl Stage {
    pub fn new(programs: Vec<Program>, seed: u64) -> Stage {
        Stage::with(programs, seed, Deployment::default())
    }

    pub fn with(programs: Vec<Program>, seed: u64, deployment: Deployment) -> Stage {
        Stage::tuned(programs, seed, deployment, |_| {})
    }

    /// As [`Stage::with`], after `tune` has changed the settings.
    pub fn tuned(
        programs: Vec<Program>,
        seed: u64,
        deployment: Deployment,
        tune: impl FnOnce(&mut WorldSettings),
    ) -> Stage {
        let (layout, mut settings, deployment) = parts(programs, seed, deployment);
        tune(&mut settings);
        Stage::of(firedrill_binary::start(layout, &settings, None, deployment).unwrap())
    }
}

pub fn parts(
    programs: Vec<Program>,
    seed: u64,
    deployment: Deployment,
) -> (Layout<NoModel>, WorldSettings, Deployment) {
    let host = |at: usize| Host {
        name: format!("node-{at}"),
        zone: "z".into(),
        region: "r".into(),
        ip: [10, 1, 0, at as u8].into(),
    };
    let process = |at: usize| Process::<NoModel> {
        name: format!("node-{at}"),
        class: NodeClass::Data,
        host: HostIndex(at as u16),
        listens: Vec::new(),
        shard: None,
        starts_at: SimTime(0),
        make: Box::new(|| unreachable!("a program runs in its place")),
        server: None,
    };
    let layout = Layout {
        hosts: (0..programs.len()).map(host).collect(),
        processes: (0..programs.len()).map(process).collect(),
        names: Names::default(),
        programs: Default::default(),
        shards: 1,
        keyless: Default::default(),
    };
    let latency = |micros| Latency::constant(Duration::from_micros(micros));
    let settings = WorldSettings {
        seed,
        latencies: vec![latency(1_000)],
        links: Vec::new(),
        loopback: latency(20),
        sync: latency(2_000),
        syn_linear_timeouts: 0,
        tcp_user_timeout: None,
        certificates: None,
        timer_lateness: None,
        record_messages: false,
        notes: true,
    };
    let deployment = Deployment { programs: programs.into_iter().enumerate().collect(), ..deployment };
    (layout, settings, deployment)
}

impl<'a> StageIn<'a> {
    pub fn of(world: Box<dyn ProgramWorld + 'a>) -> Self {
        StageIn { world, said: Vec::new(), addresses: Vec::new(), running: 0 }
    }

    /// Runs until this many milliseconds, or until the world ends. With `to_the_end`, it also stops when no program runs.
    fn run(&mut self, millis: u64, to_the_end: bool) {
        self.world.alarm(SimTime(millis * 1_000), millis);
        let mut happenings = Vec::new();
        let mut is_done = false;
        while !is_done && self.world.advance(&mut happenings) {
            for happening in happenings.drain(..) {
                match happening {
                    Happening::Alarm(tag) => is_done |= tag == millis,
                    Happening::Observed { fact: Observation::Note(line), .. } => {
                        self.said.push((self.world.now().0 / 1_000, line))
                    }
                    Happening::Address { node, address, is_held } => {
                        self.addresses.push((node, address, is_held))
                    }
                    Happening::Life { life: Life::Up, .. } => self.running += 1,
                    Happening::Life { life: Life::Exited | Life::Killed | Life::HostLost, .. } => {
                        self.running -= 1;
                        is_done |= to_the_end && self.running == 0;
                    }
                    _ => {}
                }
            }
        }
    }

    pub fn until(&mut self, millis: u64) -> &mut Self {
        self.run(millis, false);
        self
    }

    pub fn finish(&mut self) -> &mut Self {
        self.run(3_600_000, true);
        self
    }

    pub fn act(&mut self, fault: u32, action: Action) -> &mut Self {
        self.world.act(FaultId(fault), &action);
        self
    }

    pub fn undo(&mut self, fault: u32) -> &mut Self {
        self.world.undo(FaultId(fault));
        self
    }

    pub fn lines(&self) -> Vec<String> {
        self.said.iter().map(|(_, line)| line.clone()).collect()
    }

    /// When a line was first printed.
    pub fn when(&self, wanted: &str) -> u64 {
        self.said
            .iter()
            .find(|(_, line)| line == wanted)
            .unwrap_or_else(|| panic!("no {wanted:?} in {:?}", self.said))
            .0
    }

    pub fn digest(&self) -> String {
        self.world.trace().unwrap().hex()
    }

    pub fn problems(&self) -> String {
        self.world.report().problems.join("\n")
    }
}
