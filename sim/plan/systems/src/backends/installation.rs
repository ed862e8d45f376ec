//! Tells the command line what this machine has for real programs, and runs one of its programs alone.

use crate::SystemConfig;
use crate::release::{Release, Simulated};
use firedrill_binary::Program;
use firedrill_deployments::installed::Installed;
use firedrill_engine::scenario::Scenario;
use firedrill_protocols::redis::version::Version;
use firedrill_simulator::activity::{self, Activity, Phase};
use firedrill_simulator::world::programs::Exit;
use std::io;

/// Whether the system names no program, or the one that `--real` finds for its release.
pub fn is_usual(system: &SystemConfig) -> bool {
    let mut unnamed = system.clone();
    match &mut unnamed {
        SystemConfig::Sentinel(it) => it.run = None,
        SystemConfig::Cluster(it) => it.run = None,
        _ => return system.program().is_none(),
    }
    system.program().is_none_or(|program| unnamed.with_usual_program().program() == Some(program))
}

/// The file that runs under this name.
pub fn path_of(program: &str) -> Option<String> {
    Installed::find(program).map(|installed| installed.path())
}

/// Says so if the installed server of a Sentinel or cluster scenario is not the release that the scenario describes.
pub fn other_release(scenario: &Scenario) -> Option<String> {
    let wanted = SystemConfig::of(scenario).redis_release()?;
    difference(&wanted, &super::binary::programs_of(scenario).ok()?.software)
}

/// `software` begins with the server's product and release, as `Redis 7.0.15 with redis-py` does.
fn difference(wanted: &Release<Version>, software: &str) -> Option<String> {
    let words: Vec<&str> =
        software.split(' ').take_while(|word| !["with", "behind"].contains(word)).collect();
    let is_same = Version::numbered(&words.join("-")).is_some_and(|found| {
        found.simulated == wanted.simulated
            && words[0] == wanted.product().name()
            && wanted.number().is_none_or(|number| found.number() == Some(number))
    });
    let name = serde_json::json!(wanted);
    let name = name.as_str()?;
    let installed = words.join(" ");
    let installed = if words.len() > 1 { installed } else { format!("an unknown release of {installed}") };
    (!is_same).then(|| {
        format!(
            "the scenario describes {name}, but {installed} is installed, so the results are not about {name}; \
             --run PROGRAM chooses another installation"
        )
    })
}

/// Runs a program of this machine alone on a simulated one, and returns its exit code as a shell reports it. `output`
/// gets what it prints, and whether that is its standard error.
///
/// # Errors
/// The program does not exist ([`io::ErrorKind::NotFound`]), cannot be started, or cannot be simulated to its end.
pub fn run_alone(
    program: &str,
    arguments: &[String],
    seed: u64,
    output: &mut dyn FnMut(bool, &[u8]),
) -> io::Result<u8> {
    let missing =
        || io::Error::new(io::ErrorKind::NotFound, "there is no such program, or it is not executable");
    let installed = Installed::find(program).ok_or_else(missing)?;
    let mut command = installed.command(arguments);
    command.environment = Installed::search_path(std::slice::from_ref(&installed));
    let mut alone = Program::new(command);
    installed.show_to(&mut alone);
    let _listed =
        activity::begin(Activity { phase: Phase::Command(program.to_owned()), ..Activity::default() });
    firedrill_binary::run_alone(&alone, seed, output).map(exit_code)
}

/// The code that a shell reports.
pub(super) fn exit_code(exit: Exit) -> u8 {
    match exit {
        Exit::Code(code) => code,
        Exit::Signal(signal) => 128 + signal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_release_of_the_scenario_passes_without_a_warning() {
        let differs = |wanted: &str, software| {
            difference(&serde_json::from_value(wanted.into()).expect("a release"), software).is_some()
        };
        assert!(!differs("redis-7.0", "Redis 7.0.15 with redis-py"));
        assert!(!differs("redis-6.2.6", "Redis 6.2.6"));
        assert!(!differs("pika-4", "Pika 4.0.1 with sentinels of Redis 7.0.15"));
        assert!(differs("redis-6.2.6", "Redis 6.2.16"));
        assert!(differs("redis-6.2", "Redis 5.0.14"));
        assert!(differs("redis-8", "Redis 7.0.15"));
        assert!(differs("redis-7.2", "Valkey 7.2.5"));
        assert!(differs("redis-7.0", "redis-server with redis-py"));
    }
}
