//! Provides an empty folder in which a test runs the program as a new user would.

use serde_json::{Value, json};
use std::path::{Path, PathBuf};

pub(crate) struct Folder(pub PathBuf);

impl Folder {
    pub(crate) fn new(name: &str) -> Folder {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("user").join(name);
        let _ = std::fs::remove_dir_all(&path);
        std::fs::create_dir_all(&path).expect("it can be made");
        Folder(path)
    }

    /// Writes `NAME.json`: a small Sentinel deployment whose primary is cut off with a client for 8 s, with `patch` merged in.
    pub(crate) fn scenario(&self, name: &str, patch: &Value) {
        let mut scenario = json!({
            "name": name, "system": {"sentinel": {"down-after-milliseconds": 1000}},
            "workload": {"append": {"clients": 2, "rate": "20/s"}}, "duration": "40s",
            "faults": [{"cut": {"target": "primary", "at": "9s..10s", "for": "8s", "with_clients": 1}}],
            "expect": ["rto.max <= 20s"], "seeds": "1..2",
        });
        firedrill_engine::scenario::merge(&mut scenario, patch);
        self.write(&format!("{name}.json"), &scenario.to_string());
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        let path = self.0.join(name);
        std::fs::create_dir_all(path.parent().expect("it is in the folder")).expect("it can be made");
        std::fs::write(path, text).expect("there is room");
    }

    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    /// The program with the words of this line, in which `__` stands for a space: `rto.max__<=__1s`.
    pub(crate) fn command(&self, line: &str) -> std::process::Command {
        let words: Vec<String> = line.split(' ').map(|word| word.replace("__", " ")).collect();
        let mut command = crate::program::program(&words.iter().map(String::as_str).collect::<Vec<_>>());
        command.current_dir(&self.0).env("COLUMNS", "100");
        command
    }

    /// What the program prints to stdout and stderr. It must end with this code.
    #[track_caller]
    pub(crate) fn run(&self, line: &str, code: i32) -> String {
        let output = self.command(line).output().expect("the program is built");
        let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "{line}:\n{printed}");
        printed
    }

    /// The same, and it must say all these words, wherever its lines break.
    #[track_caller]
    pub(crate) fn says(&self, line: &str, code: i32, words: &[&str]) -> String {
        let printed = self.run(line, code).split_whitespace().collect::<Vec<_>>().join(" ");
        words
            .iter()
            .for_each(|word| assert!(printed.contains(word), "{line} does not say {word:?}:\n{printed}"));
        printed
    }

    /// The JSON document that the program prints.
    pub(crate) fn json(&self, line: &str) -> Value {
        let output = self.command(line).output().expect("the program is built");
        serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{line}: {error}"))
    }
}
