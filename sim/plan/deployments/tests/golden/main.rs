//! Tests the discovery of Compose projects with recorded starts, so that no image, server or root is needed.
//!
//! For each deployment, `NAME.jsonl` has the requests of a real start with their answers, and `NAME.txt` has the topology, the
//! choices and the warnings that must follow from them. `UPDATE_GOLDEN=1` renews those texts.
//!
//! The ignored tests start the real containers, with the images of `FIREDRILL_IMAGES`, and check that the recordings are still true.
//! With `UPDATE_GOLDEN=1` they renew the recordings too. To add a deployment, add it to `deployments!` and run them in that way.

mod answers;
mod comparison;
mod outcome;
mod recording;
mod runtime;
mod scrub;
mod startup;

use firedrill_deployments::compose::Config;
use firedrill_deployments::runtime::ContainerRuntime;
use recording::{Exchange, HOW_TO_RECORD};
use runtime::{Recorder, Replay};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Defines two tests for each deployment. A deployment is a folder with a `compose.yaml`, and the values of its variables.
macro_rules! deployments {
    ($($name:ident: $folder:literal $(, $variable:ident = $value:literal)*;)*) => {$(
        mod $name {
            const DEPLOYMENT: super::Deployment = super::Deployment {
                name: stringify!($name),
                folder: $folder,
                variables: &[$((stringify!($variable), $value)),*],
            };

            #[test]
            fn the_recorded_start_gives_the_stored_result() {
                DEPLOYMENT.check_replay();
            }

            #[test]
            #[ignore = "starts real containers"]
            fn a_real_start_agrees_with_the_recording() {
                DEPLOYMENT.check_real_start();
            }
        }
    )*};
}

deployments! {
    sentinel: "examples/compose";
    patroni: "sim/tests/compose/patroni";
    etcd: "examples/references/etcd", IMAGE = "firedrill.test/patroni:15";
    galera: "examples/references/galera", IMAGE = "firedrill.test/galera:10", PASSWORD = "secret-of-tests";
    managed_database: "sim/plan/deployments/tests/golden/managed-database";
    named_replica: "sim/plan/deployments/tests/golden/named-replica";
    read_port: "sim/plan/deployments/tests/golden/read-port";
    redis_cluster: "sim/plan/deployments/tests/golden/redis-cluster";
    risky_redis: "sim/plan/deployments/tests/golden/risky-redis";
    two_primaries: "sim/plan/deployments/tests/golden/two-primaries";
}

struct Deployment {
    name: &'static str,
    /// The path from the top of the repository.
    folder: &'static str,
    variables: &'static [(&'static str, &'static str)],
}

fn renews() -> bool {
    std::env::var_os("UPDATE_GOLDEN").is_some()
}

impl Deployment {
    fn check_replay(&self) {
        let path = self.file("txt");
        let now = self.replay(recording::read(&self.file("jsonl")));
        if renews() {
            return std::fs::write(path, now).expect("the text can be written");
        }
        let stored = std::fs::read_to_string(&path).unwrap_or_default();
        assert!(
            now == stored,
            "{} differs:\n{}If this is intended, renew it with UPDATE_GOLDEN=1.",
            path.display(),
            comparison::changed_lines(&stored, &now)
        );
    }

    fn check_real_start(&self) {
        let recorder = Recorder::default();
        let real = self.discover(&recorder);
        let exchanges = recorder.finish();
        let recording = recording::compact(&exchanges);

        let replayed = self.replay(recording.clone());
        assert!(
            real == replayed,
            "a new recording lacks something that the discovery needs:\n{}",
            comparison::changed_lines(&real, &replayed)
        );

        if renews() {
            std::fs::write(self.file("jsonl"), recording::to_text(&recording))
                .expect("the recording can be written");
            return std::fs::write(self.file("txt"), real).expect("the text can be written");
        }

        let mut differences = comparison::untrue_answers(&recording::read(&self.file("jsonl")), &exchanges);
        let stored =
            comparison::without_chance(&std::fs::read_to_string(self.file("txt")).unwrap_or_default());
        let now = comparison::without_chance(&real);
        if now != stored {
            differences.push(format!("its result differs:\n{}", comparison::changed_lines(&stored, &now)));
        }
        assert!(
            differences.is_empty(),
            "the recording `{}` is no longer true:\n{}\n{HOW_TO_RECORD}",
            self.name,
            differences.join("\n")
        );
    }

    fn file(&self, extension: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(self.name).with_extension(extension)
    }

    fn replay(&self, recording: Vec<Exchange>) -> String {
        self.discover(&Replay::new(self.name, recording))
    }

    fn discover(&self, runtime: &dyn ContainerRuntime) -> String {
        let temporary = tempfile::tempdir().expect("there is room");
        // The name of the folder becomes that of the project.
        let folder = temporary.path().join(self.name);
        self.copy_to(&folder);
        let config = Config {
            files: vec![folder.join("compose.yaml").display().to_string()],
            images: Vec::from_iter(std::env::var("FIREDRILL_IMAGES")),
            variables: self
                .variables
                .iter()
                .map(|(name, value)| (name.to_string(), value.to_string()))
                .collect(),
            size: Some(Default::default()),
            ..Config::default()
        };
        outcome::to_text(config.discover_on(runtime)).replace(&format!("{}/", folder.display()), "")
    }

    /// Gives the files a fixed mode, because the discovery warns of some modes, and a checkout may have any.
    fn copy_to(&self, folder: &Path) {
        std::fs::create_dir(folder).expect("there is room");
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(self.folder);
        for entry in std::fs::read_dir(source).expect("the deployment exists") {
            let entry = entry.expect("it can be listed");
            if entry.path().is_file() && entry.file_name() != ".env" {
                let copy = folder.join(entry.file_name());
                std::fs::copy(entry.path(), &copy).expect("there is room");
                std::fs::set_permissions(copy, PermissionsExt::from_mode(0o755)).expect("the copy is ours");
            }
        }
    }
}
