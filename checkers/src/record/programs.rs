//! Defines what a run on the backend `binary` records about its real programs, apart from their roles and the
//! clients' history.

use super::{Sentence, SimTime};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The key of the digest that covers the variables of the shell.
pub const SHELL: &str = "a variable of the shell";

/// Begins the keys of those digests that are the mode of a mounted file or folder.
pub const MODE: &str = "the mode of ";

/// The beginning of the note about a program that starts with another address than before.
pub const NEW_ADDRESS: &str = "returned with the new address ";

/// A digest of all data of one node at the end of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Digest {
    /// The name of the node.
    pub node: String,
    /// The shard whose data it holds.
    pub shard: u16,
    /// The output of the command, or its error.
    pub text: String,
    /// Whether the command has succeeded.
    pub is_ok: bool,
}

impl Digest {
    /// Whether the command has answered with an error. A missing answer says nothing about the data.
    pub fn has_failed(&self) -> bool {
        use super::Reason;
        let is_silent = matches!(Reason::parse(&self.text), Reason::NotAnswered | Reason::CommandKilled);
        !self.is_ok && !self.text.is_empty() && !is_silent
    }
}

/// The real programs of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Programs {
    /// What ran, as `Redis 7.0.15`.
    pub software: String,
    /// The rules by which its disks lose data, as `ext4` or `strict`. It is empty in the results of earlier releases.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub disk_mode: String,
    /// The real engine that ran the containers, as `Docker 28.2.2 with Compose 2.36.2`. It is empty for a simulated run.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub engine: String,
    /// What the run depends on beside its seed.
    pub fingerprints: Fingerprints,
    /// Why the run is no evidence, such as a system call that is not simulated.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<String>,
    /// The programs that ended with an error or a fatal signal although no fault had ended them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub crashes: Vec<Crash>,
    /// A sentence for each client program that had stopped answering when the run ended.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hanging_clients: Vec<String>,
    /// The places at which threads waited without a system call, and were made to sleep.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub busy_loops: Vec<String>,
    /// The number of starts from which all runs of the deployment branch. It is 0 if each run has its own.
    #[serde(skip_serializing_if = "is_zero")]
    pub starts: u32,
    /// Why the run had to start its servers itself, although it should have branched from a snapshot.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_copied: Option<String>,
    /// How the configuration files that the servers got differ from the user's.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<String>,
    /// The names of the system calls, options and situations that the simulation has only approximated.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub approximated: BTreeSet<String>,
    /// The names of the system calls, options and situations that the simulation has refused.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub refused: BTreeSet<String>,
    /// The approximations and refusals that can affect the verdict, each with its difference from Linux.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub caveats: BTreeMap<String, String>,
    /// The value of each metric such as `log /denied/` whose lines no longer match, because a password is masked in them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub counts_before_masking: BTreeMap<String, u64>,
    /// The checks of the user's application. Only records have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<super::application::Application>,
    /// Only the records of a scenario with `probe.evidence` have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub witnessed: Option<super::witnessed::Witnessed>,
    /// Only records have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<super::data::DataUse>,
    /// Only the records of containers have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setup: Option<super::setup::Setup>,
    /// Only the records of a scenario with `probe.steady_state` have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub behaviour: Option<super::behaviour::Behaviour>,
    /// The assertions and the test commands, if a program has used an Antithesis SDK. A summary has those of all its runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub properties: Option<super::properties::Properties>,
    /// The holds of the fault `delay_threads`. Only records have this field.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub holds: Vec<super::holds::Hold>,
    /// The code that instrumented programs have reached. Only records have this field.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub code: Vec<super::code::Module>,
    /// Only the records of a run that keeps its logs have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections: Option<super::connections::Connections>,
}

pub(super) fn is_zero<N: Default + PartialEq>(number: &N) -> bool {
    *number == N::default()
}

impl Programs {
    /// Adds the differences from Linux that another run has met.
    pub fn add_deviations_of(&mut self, other: &Programs) {
        self.approximated.extend(other.approximated.iter().cloned());
        self.refused.extend(other.refused.iter().cloned());
        self.caveats.extend(other.caveats.clone());
    }

    /// A copy for a measurement. A program in Python reads hundreds of files, whose fingerprints only records and capsules keep.
    pub(crate) fn measured(&self) -> Programs {
        let mut copy = self.clone();
        copy.fingerprints.shorten();
        copy.application = None;
        copy.witnessed = None;
        copy.data = None;
        copy.setup = None;
        copy.behaviour = None;
        copy.holds = Vec::new();
        copy.code = Vec::new();
        copy.connections = None;
        copy
    }
}

/// Digests of the files that a run has read, and the properties of its host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Fingerprints {
    /// The digest of each program and library, by its path.
    pub files: BTreeMap<String, String>,
    /// The digest of each other file of the host that the programs opened, such as a script or a module.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub read: BTreeMap<String, String>,
    /// The CPU's name, and a digest of its features.
    pub cpu: String,
    /// The mode of each entry of a bind mount that a container has looked up or listed, as `644`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub modes: BTreeMap<String, String>,
    /// One digest of these files and entries, and one of their modes. Results keep only these.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of_read_files: Option<[String; 2]>,
    /// The host's kernel, as `Linux 6.1.0`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub kernel: String,
    /// The name of the Compose project, which by default is that of its folder.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub project: String,
    /// Further properties of the host by their names, such as its seccomp filter. Results do not keep them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub surroundings: BTreeMap<String, String>,
}

/// A program that has failed by itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Crash {
    /// The name of its node.
    pub node: String,
    /// When it ended.
    pub at: SimTime,
    /// How it ended, as `exit code 1` or `signal 11`.
    pub how: String,
    /// The end of its log.
    pub last_lines: Vec<String>,
    /// The fault that gave the program a reason to end, such as an error of its disk. Only measurements have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provoked_by: Option<String>,
    /// Whether a fault was sought for `provoked_by`. Stored runs of earlier releases lack that search.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_examined: bool,
    /// The thread that got the fatal signal, if a signal explains the crash.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stack: Option<super::stacks::Stack>,
}

impl Fingerprints {
    /// Removes the parts that only records and capsules keep.
    pub fn shorten(&mut self) {
        (self.read, self.modes, self.surroundings) = Default::default();
    }

    /// As [`Fingerprints::differences`], for the programs, the libraries and the files of a deployment alone.
    pub fn differences_in_files(&self, earlier: &Fingerprints) -> Vec<String> {
        differences(&self.files, &earlier.files, "loaded")
    }

    /// What differs from the fingerprints of an earlier run, each as the end of a sentence.
    pub fn differences(&self, earlier: &Fingerprints) -> Vec<String> {
        let cpu =
            (self.cpu != earlier.cpu).then(|| format!("the CPU was {}, and is {}", earlier.cpu, self.cpu));
        self.differences_in_files(earlier).into_iter().chain(cpu).collect()
    }

    /// Lists the scripts, modules and other read files that differ from those of an earlier run. The list is empty for a
    /// run of an earlier release, which recorded no such files.
    pub fn differences_in_read_files(&self, earlier: &Fingerprints) -> Vec<String> {
        if earlier.read.is_empty() { Vec::new() } else { differences(&self.read, &earlier.read, "read") }
    }
}

/// A file that has only moved is no difference. Changed files come first, because they often cause the other differences.
fn differences(
    now: &BTreeMap<String, String>,
    earlier: &BTreeMap<String, String>,
    verb: &str,
) -> Vec<String> {
    let name = |path: &str| path.rsplit('/').next().unwrap_or_default().to_owned();
    let mut new = BTreeMap::<String, Vec<(&String, &String)>>::new();
    now.iter()
        .filter(|(path, _)| !earlier.contains_key(*path))
        .for_each(|file| new.entry(name(file.0)).or_default().push(file));
    let mut changed = Vec::new();
    let mut gone = Vec::new();
    for (path, digest) in earlier {
        let namesakes = new.entry(name(path)).or_default();
        match (now.get(path), namesakes.iter().position(|(_, other)| *other == digest)) {
            (Some(other), _) => changed.extend((other != digest).then(|| format!("{path} has changed"))),
            (None, Some(at)) => _ = namesakes.remove(at),
            (None, None) if namesakes.is_empty() => gone.push(format!("{path} was not {verb} this time")),
            (None, None) => changed.push(format!(
                "{path} has been replaced by {}, which differs from it",
                namesakes.remove(0).0
            )),
        }
    }
    let new = new.into_values().flatten().map(|(path, _)| format!("{path} was not {verb} before"));
    changed.into_iter().chain(gone).chain(new).collect()
}

impl Crash {
    /// Describes the crash, with the last lines of the log and the stack indented below.
    pub fn describe(&self) -> String {
        let lines: String = self.last_lines.iter().map(|line| format!("\n  {line}")).collect();
        let what =
            format!("{} exited unexpectedly with {} at {:.3} s", self.node, self.how, self.at.as_ms() / 1e3);
        let what = self.stack.iter().fold(what, |what, stack| what + &stack.clause());
        let text = if lines.is_empty() { what } else { Sentence::LastLines.with(&[&what, &lines]) };
        self.stack.iter().fold(text, |text, stack| stack.below(&text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_difference_of_files_and_cpu_is_named() {
        let of = |files: &[(&str, &str)], cpu: &str| Fingerprints {
            files: files.iter().map(|(path, digest)| ((*path).to_owned(), (*digest).to_owned())).collect(),
            cpu: cpu.to_owned(),
            ..Fingerprints::default()
        };
        let earlier = of(&[("/a", "1"), ("/b", "2"), ("/c", "3")], "old");
        assert_eq!(earlier.differences(&earlier), [""; 0]);
        let moved = of(&[("/x/a", "1"), ("/x/b", "9"), ("/c", "3")], "old");
        assert_eq!(moved.differences(&earlier), ["/b has been replaced by /x/b, which differs from it"]);
        assert_eq!(
            of(&[("/a", "1"), ("/b", "9"), ("/d", "4")], "new").differences(&earlier),
            [
                "/b has changed",
                "/c was not loaded this time",
                "/d was not loaded before",
                "the CPU was old, and is new"
            ]
        );
    }
}
