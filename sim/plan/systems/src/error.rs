//! Defines the reasons for which real programs cannot run a system.

use firedrill_binary::LoneFailure;
use firedrill_deployments::error::{ContainersError, UnreadFile};
use firedrill_deployments::programs::SetUpError;
use firedrill_protocols::redis::version::Version;

/// The real programs of a system cannot be prepared. Each variant is displayed as a complete message for the user.
#[derive(Debug, thiserror::Error)]
pub enum ProgramsError {
    #[error("no real program can run the system `{0}`: run its model")]
    OnlyModel(&'static str),
    #[error(transparent)]
    Containers(#[from] ContainersError),
    #[error(transparent)]
    SetUp(#[from] SetUpError),
    #[error(transparent)]
    UnreadFile(#[from] UnreadFile),

    #[error("`run` names no program: write it like `redis-server`")]
    EmptyRun,
    #[error("there is no program `{0}`: install it{package}, or name its file with --run", package = package_of(.0))]
    NoServer(String),
    #[error("`{needed_by}` needs `redis-cli`: install it (Debian's package `redis-tools`)")]
    NoCli { needed_by: String },
    #[error(
        "the deployment has {wanted}, but `{run}` is {found}: name the program of your release with --run, or remove \
         `real.release` from the deployment to test this one in its place"
    )]
    OtherRelease { wanted: String, run: String, found: String },
    /// `kind` begins the name of a node that exists.
    #[error("`{name}` in `real.files` is not a node: write a name such as `{kind}-1`")]
    FileOfNoNode { name: String, kind: String },
    #[error("real servers have no setting `{}`: leave that out, or run the model", .0.join("`, `"))]
    SettingsOfModel(Vec<String>),
    #[error("a real client knows one group: leave out `groups`")]
    SeveralGroups,

    #[error("it has no HAProxy to run: add `\"proxy\": {{\"haproxy\": {{}}}}` to its system")]
    UnexpectedHaproxy,
    #[error("a cluster has no HAProxy: leave `real.haproxy` out")]
    HaproxyInCluster,
    #[error("there is no program `{0}`: the package `haproxy` provides it")]
    NoHaproxy(String),

    #[error("the scenario describes {0}: set `version` to `pika-4` to run Pika")]
    UnexpectedPika(Version),
    #[error("the scenario describes Pika, and `{0}` is another server: use `--run pika`")]
    NotPika(String),
    #[error("Pika takes no arguments: name only its file with --run")]
    PikaWithArguments,
    #[error("there is no program `{0}`: build Pika, which has no package, and name its file with --run")]
    NoPika(String),
    #[error("`{name} -v` {failure}")]
    UnknownReleaseOfPika { name: String, failure: LoneFailure },
    #[error("Pika's sentinels are `redis-server`: install the package of that name")]
    NoSentinelForPika,
}

/// Returns a remark that says where a server comes from, or nothing if that is unknown.
fn package_of(program: &str) -> &'static str {
    match program {
        "redis-server" => " (the package `redis-server` of Debian, Ubuntu or conda-forge)",
        "valkey-server" => " (the package `valkey-server` of conda-forge, or of newer Debian and Ubuntu)",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_names_the_package_or_the_settings() {
        let missing = |name: &str| ProgramsError::NoServer(name.to_owned()).to_string();
        assert_eq!(missing("a"), "there is no program `a`: install it, or name its file with --run");
        assert!(missing("redis-server").contains("install it (the package `redis-server` of Debian"));
        assert_eq!(
            ProgramsError::SettingsOfModel(vec!["a".to_owned(), "b".to_owned()]).to_string(),
            "real servers have no setting `a`, `b`: leave that out, or run the model"
        );
        assert_eq!(
            ProgramsError::UnexpectedHaproxy.to_string(),
            r#"it has no HAProxy to run: add `"proxy": {"haproxy": {}}` to its system"#
        );
    }
}
