//! Describes the test that runs on this thread: its name, its folder under `target`, and the command that runs it again.

use firedrill_engine::campaign::stem_of;
use firedrill_reports::text::shell_word;
use std::path::{Path, PathBuf};

const SEED: &str = "FIREDRILL_SEED";
const DRILL: &str = "FIREDRILL_DRILL";

/// The options of `cargo test` that decide what is built. A filter, or an option of the test runner, is not among them.
const BUILD_FLAGS: &str = "--all-features --no-default-features --release -r --workspace --all --lib --tests";
const BUILD_OPTIONS: &str =
    "--features -F --package -p --exclude --test --profile --target --target-dir --manifest-path --config";

#[derive(Clone)]
pub(super) struct CargoTest {
    /// It is `None` outside a test.
    name: Option<String>,
    /// The command that runs only this test, and shows its output.
    command: String,
}

impl CargoTest {
    pub fn current() -> CargoTest {
        let name = std::thread::current().name().filter(|name| *name != "main").map(str::to_owned);
        let mut words = Vec::new();
        if let Ok(flags) = std::env::var("RUSTFLAGS") {
            words.push(format!("RUSTFLAGS={}", shell_word(&flags)));
        }
        words.push("cargo test".to_owned());
        words.extend(build_options(&arguments_of_cargo()).iter().map(|word| shell_word(word)));
        words.push(name.as_ref().map_or("--".to_owned(), |name| format!("{} -- --exact", shell_word(name))));
        CargoTest { name, command: words.join(" ") + " --include-ignored --nocapture" }
    }

    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or("main")
    }

    /// Returns the command that replays one run, and prints its whole timeline.
    pub fn replay(&self, drill: &str, seed: u64) -> String {
        format!("{SEED}={seed} {DRILL}={} {}", shell_word(drill), self.command)
    }

    /// Returns `target/firedrill/PACKAGE/TEST_PROGRAM/TEST`, because tests of several programs can have the same name.
    pub fn folder(&self) -> PathBuf {
        let program = std::env::current_exe().unwrap_or_default();
        let given = std::env::var_os("CARGO_TARGET_DIR").map(PathBuf::from).filter(|path| path.is_absolute());
        // Cargo tags its folder as a cache.
        let is_target = |folder: &&Path| folder.join("CACHEDIR.TAG").is_file() || folder.ends_with("target");
        let tagged = || program.ancestors().find(is_target).map(Path::to_owned);
        let stem = program.file_stem().unwrap_or_default().to_string_lossy();
        let without_hash = stem.rsplit_once('-').map_or(&*stem, |(name, _)| name);
        let mut folder = given.or_else(tagged).unwrap_or_else(|| "target".into()).join("firedrill");
        folder.extend(std::env::var_os("CARGO_PKG_NAME"));
        folder.join(without_hash).join(stem_of(&self.name().replace("::", "-")))
    }
}

/// Whether a source file lies in a package's folder `tests`.
pub(super) fn is_test_file(file: &Path) -> bool {
    file.iter().rfind(|folder| *folder == "tests" || *folder == "src").is_some_and(|folder| folder == "tests")
}

/// Returns the seed that the user has asked to replay.
pub(super) fn seed_to_replay() -> Option<u64> {
    let text = std::env::var(SEED).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{SEED}={text} is not a seed; write a number")))
}

/// Whether the user has asked to replay one drill.
pub(super) fn replays_one_drill() -> bool {
    std::env::var_os(DRILL).is_some()
}

/// Whether a drill is to run. A test can have several clusters, so it is no error if a replay names none of these drills.
pub(super) fn is_selected(drill: &str) -> bool {
    std::env::var_os(DRILL).is_none_or(|wanted| wanted == drill)
}

/// Cargo tells a test neither its features nor its profile, but on Linux its command line can be read.
fn arguments_of_cargo() -> Vec<String> {
    let parent = rustix::process::getppid().map_or(0, |id| id.as_raw_nonzero().get());
    let line = std::fs::read_to_string(format!("/proc/{parent}/cmdline")).unwrap_or_default();
    let arguments: Vec<String> = line.split('\0').map(str::to_owned).collect();
    let is_cargo =
        Path::new(&arguments[0]).file_name().is_some_and(|it| it == "cargo" || it == "cargo-nextest");
    if is_cargo { arguments } else { Vec::new() }
}

fn build_options(arguments: &[String]) -> Vec<&str> {
    let is_among = |list: &str, word: &str| list.split(' ').any(|known| known == word);
    // The profile of nextest is none of Cargo.
    let is_nextest = arguments.iter().take(2).any(|word| word == "nextest");
    let mut words = arguments.iter().map(String::as_str).take_while(|word| *word != "--");
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        let option = word.split_once('=').map_or(word, |(option, _)| option);
        if is_among(BUILD_FLAGS, word) {
            kept.push(word);
        } else if is_among(BUILD_OPTIONS, option) && !(is_nextest && option == "--profile") {
            kept.push(word);
            if option == word {
                kept.extend(words.next());
            }
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_folder_says_whether_a_file_is_a_test() {
        let files =
            ["tests/kv.rs", "/src/kv/tests/all/glue.rs", "src/lib.rs", "tests/server/src/lib.rs", "lib.rs"];
        assert_eq!(files.map(|file| is_test_file(Path::new(file))), [true, true, false, false, false]);
    }

    #[test]
    fn a_replay_keeps_what_selects_the_build_and_drops_the_filter() {
        let kept = |line: &str| build_options(&Vec::from_iter(line.split(' ').map(str::to_owned))).join(" ");
        assert_eq!(
            kept("cargo test -q --features kv/sim lease --test=all --release -j 2 -- --test 1"),
            "--features kv/sim --test=all --release"
        );
        assert_eq!(kept("cargo-nextest nextest run --profile ci -p kv"), "-p kv");
    }
}
