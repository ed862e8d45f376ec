//! Runs scripts with the imitation and with the real dash and bash. The files must be equal, or the script must be reported.
//!
//! The scripts come from `grammar.txt`. They use only relative paths, and run in a temporary folder.

use crate::translation::containers::Container;
use crate::translation::containers::files::{Chunk, Mount, Source, Text, Volume, Volumes};
use crate::translation::containers::image::Image;
use crate::translation::containers::script::{Answers, Shell};
use crate::translation::formats::dotenv::Variable;
use crate::translation::input::{Ledger, Place, unknown};
use crate::translation::redis::line::Origin;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{RngSeed, TestRunner};
use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};

const FILES: [(&str, &str); 7] = [
    (
        "a.conf",
        "# a comment\nappendonly no\nmin-replicas-to-write 1\n\n  save 900 1\nsave 300 10\nhz\t10\nhost a.b:6379:x\n",
    ),
    ("b.conf", "appendonly yes\nMaxMemory 1gb\nx=1,,3 a\\tb (a|b)+ [x]*"),
    ("empty", ""),
    ("vars", "A=one\nB=two\n"),
    ("template", "a $A ${B} $AB ${C:-c} $E$\nlast $1"),
    ("d/x.conf", "hz 20"),
    ("d/.y.conf", "hz 30\n"),
];

/// The value that the real shell gets for `U`, which the imitation does not know.
const VALUES_OF_U: [&str; 4] = ["", "1", "yes", "a b"];

type Files = BTreeMap<String, String>;

#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Equal,
    Reported,
    Different(String),
}

fn folder_with_files() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("there is room");
    std::fs::create_dir(folder.path().join("d")).expect("there is room");
    FILES
        .iter()
        .for_each(|(name, text)| std::fs::write(folder.path().join(name), text).expect("there is room"));
    folder
}

fn read_tree(root: &Path, inner: &str, files: &mut Files) {
    for entry in std::fs::read_dir(root.join(inner)).expect("it is a folder").flatten() {
        let path = format!("{inner}{}", entry.file_name().to_string_lossy());
        match std::fs::read(entry.path()) {
            Ok(bytes) => drop(files.insert(path, String::from_utf8_lossy(&bytes).into_owned())),
            Err(_) if entry.file_type().is_ok_and(|kind| kind.is_dir()) => {
                read_tree(root, &format!("{path}/"), files)
            }
            Err(_) => {}
        }
    }
}

/// Returns the files that the imitation leaves, or `None` if it reports the script.
fn imitated(folder: &Path, shell: &str, script: &str) -> Option<BTreeMap<String, Text>> {
    let (ledger, mut volumes) = (Ledger::default(), Volumes::default());
    let mounts = vec![
        Mount { is_layer: true, ..volumes.mount("/", Volume::default()) },
        volumes.mount("/work", Volume { source: Source::Disk(folder.to_owned()), ..Volume::default() }),
    ];
    let variables = [("E", "from the environment".to_owned()), ("U", unknown::placeholder("U"))];
    let variables = variables
        .into_iter()
        .map(|(name, value)| (name.to_owned(), Variable { value, entry: None }))
        .collect();
    let image = Image::of("redis:7.2", &variables);
    let container =
        Container { image, variables, mounts, working_dir: Some("/work".to_owned()), ..Container::default() };
    let mut imitation = Shell::new(&ledger, &container, &mut volumes, Answers::None);
    imitation.run_alone(&[shell, "-c", script].map(|word| Chunk::new(word, &Place::default()))).ok()?;
    if !imitation.finish().unfollowed.is_empty() {
        return None;
    }
    let (mut files, mut folders) = (BTreeMap::new(), vec![String::new()]);
    while let Some(inner) = folders.pop() {
        for name in volumes.entries(&container.mounts, &format!("/work/{inner}")) {
            let path = format!("/work/{inner}{name}");
            match volumes.exists(&container.mounts, &path) {
                true => drop(files.insert(
                    format!("{inner}{name}"),
                    volumes.read(&ledger, &container.mounts, &path).ok()??,
                )),
                false => folders.push(format!("{inner}{name}/")),
            }
        }
    }
    Some(files)
}

/// Whether the real lines are the imitated ones, without some of the conditional ones. Those may be written any number of times.
fn has_certain_lines(ours: &Text, real: &str) -> bool {
    let (conditional, certain): (Vec<_>, Vec<_>) =
        ours.lines().into_iter().partition(|line| line.origin == Origin::Conditional);
    let is_certain = |line: &&str| !conditional.iter().any(|own| own.text == *line);
    let is_joined = ours.chunks.iter().any(|chunk| !chunk.text.is_empty() && !chunk.text.ends_with('\n'));
    is_joined || real.lines().filter(is_certain).eq(certain.iter().map(|line| &*line.text).filter(is_certain))
}

fn compare(shell: &str, script: &str, value_of_u: &str) -> Outcome {
    let folder = folder_with_files();
    let script = format!("{script}\necho \"status $?\" > end");
    let Some(ours) = imitated(folder.path(), shell, &script) else { return Outcome::Reported };
    // The limits on time and on the size of files end a script that the imitation wrongly takes to be finite.
    let status = Command::new("timeout")
        .args(["60", shell, "-c", &format!("ulimit -f 200; {script}")])
        .current_dir(folder.path())
        .env_clear()
        .envs([("PATH", "/usr/bin:/bin"), ("E", "from the environment"), ("U", value_of_u)])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .expect("`timeout` is installed");
    let mut real = Files::new();
    read_tree(folder.path(), "", &mut real);
    // A script is taken not to fail under a condition that is not known, because its container would then have no server.
    let may_fail = script.contains("set -e") || script.contains("exit");
    if may_fail
        && !status.success()
        && !real.keys().any(|name| name.ends_with("end"))
        && is_undecided(&script, shell)
    {
        return Outcome::Reported;
    }
    for name in real.keys().chain(ours.keys()) {
        let is_right = match (ours.get(name), real.get(name)) {
            (Some(ours), None) => ours.may_be_absent || ours.missing.is_some(),
            (Some(ours), Some(_)) if unknown::is_in(&ours.string()) => true,
            (Some(ours), Some(real)) if ours.is_conditional() => has_certain_lines(ours, real),
            (Some(ours), Some(real)) => ours.string() == *real,
            (None, _) => false,
        };
        if !is_right {
            return Outcome::Different(format!(
                "{name} is {:?}, but was imitated as {:?}",
                real.get(name),
                ours.get(name).map(Text::string)
            ));
        }
    }
    if ours.values().any(is_open) { Outcome::Reported } else { Outcome::Equal }
}

/// Whether a script meets a status that is not known. Inside a subshell, the imitation does not take it to be a success.
fn is_undecided(script: &str, shell: &str) -> bool {
    let files = imitated(folder_with_files().path(), shell, &format!("(\n{script}\n)"));
    files.is_none_or(|files| files.values().any(is_open))
}

/// Whether the imitation says that it does not know all of a file.
fn is_open(text: &Text) -> bool {
    unknown::is_in(&text.string()) || text.is_conditional() || text.may_be_absent
}

/// The alternatives of each rule.
struct Grammar(BTreeMap<String, Vec<String>>);

impl Grammar {
    fn read() -> Grammar {
        let path =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("src/translation/containers/script/tests/grammar.txt");
        let (text, mut rules, mut name) =
            (std::fs::read_to_string(path).expect("it is there"), BTreeMap::new(), "");
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            match line.strip_prefix("  ") {
                Some(all) => rules
                    .entry(name.to_owned())
                    .or_insert_with(Vec::new)
                    .extend(all.split(" ¦ ").map(|one| one.replace('¶', "\n"))),
                None => name = line,
            }
        }
        Grammar(rules)
    }

    /// Expands a rule. Once the choices are used up, each rule takes its first alternative.
    fn expand(&self, rule: &str, shell: &str, choices: &mut dyn Iterator<Item = u16>) -> String {
        let own = self.0.get(&format!("{rule} in {shell}"));
        let all: Vec<&String> = self.0[rule].iter().chain(own.into_iter().flatten()).collect();
        let pieces = all[usize::from(choices.next().unwrap_or(0)) % all.len()].split('@').enumerate();
        pieces
            .map(|(at, piece)| match (at % 2, piece) {
                (0, _) => piece.to_owned(),
                (_, "") => "@".to_owned(),
                _ => self.expand(piece, shell, choices),
            })
            .collect()
    }
}

/// Compares generated scripts, and fails with the shortest forms of those that differ.
fn compare_generated(shell: &str, cases: usize, seed: u64) {
    let (grammar, config) =
        (Grammar::read(), ProptestConfig { rng_seed: RngSeed::Fixed(seed), ..ProptestConfig::default() });
    let statements = prop::collection::vec(prop::collection::vec(any::<u16>(), 24), 1..5);
    let (strategy, mut runner) =
        ((statements, prop::sample::select(&VALUES_OF_U[..])), TestRunner::new(config));
    let (mut equal, mut failures) = (0, Vec::new());
    for _ in 0..cases {
        let (choices, value_of_u) = strategy.new_tree(&mut runner).expect("it has no filter").current();
        let mut lines: Vec<String> = choices
            .into_iter()
            .map(|choices| grammar.expand("statement", shell, &mut choices.into_iter()))
            .collect();
        let [start, end] = ["start", "end"].map(|rule| grammar.expand(rule, shell, &mut std::iter::empty()));
        let outcome =
            |lines: &[String]| compare(shell, &format!("{start}\n{}\n{end}", lines.join("\n")), value_of_u);
        match outcome(&lines) {
            Outcome::Equal => equal += 1,
            Outcome::Reported => {}
            Outcome::Different(mut difference) => {
                for at in (0..lines.len()).rev() {
                    let shorter = [&lines[..at], &lines[at + 1..]].concat();
                    if let Outcome::Different(own) = outcome(&shorter) {
                        (lines, difference) = (shorter, own);
                    }
                }
                failures.push(format!("{shell}, U={value_of_u:?}:\n{}\n=> {difference}\n", lines.join("\n")));
            }
        }
    }
    println!("{shell}: {equal} of {cases} scripts are understood completely, and {} differ", failures.len());
    failures.sort_by_key(String::len);
    assert!(failures.is_empty(), "{}", failures[..failures.len().min(60)].join("\n"));
    // An imitation that reports every script would never differ.
    assert!(equal * 100 > cases * 30, "only {equal} of {cases} scripts are understood");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn generated_scripts_leave_the_files_that_dash_leaves_or_are_reported() {
    compare_generated("dash", 300, 1);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn generated_scripts_leave_the_files_that_bash_leaves_or_are_reported() {
    compare_generated("bash", 300, 2);
}

/// Set `FIREDRILL_SHELL_CASES` and `FIREDRILL_SHELL_SEED` for another search.
#[test]
#[ignore = "it takes minutes"]
fn many_generated_scripts_leave_the_real_files_or_are_reported() {
    let number = |name: &str, default: usize| {
        std::env::var(name).map_or(default, |text| text.parse().expect("it is a number"))
    };
    let (cases, seed) = (number("FIREDRILL_SHELL_CASES", 10_000), number("FIREDRILL_SHELL_SEED", 3) as u64);
    std::thread::scope(|scope| {
        for (shell, seed) in [("dash", 2 * seed), ("bash", 2 * seed + 1)] {
            scope.spawn(move || compare_generated(shell, cases, seed));
        }
    });
}

#[test]
fn common_idioms_are_understood_and_leave_the_real_files() {
    let grammar = Grammar::read();
    let mut failures = Vec::new();
    for (shell, rule) in [("dash", "idiom"), ("bash", "idiom"), ("bash", "idiom in bash")] {
        for script in &grammar.0[rule] {
            let outcome = compare(shell, &script.replace("@@", "@"), "");
            failures
                .extend((outcome != Outcome::Equal).then(|| format!("{shell}: {script}\n=> {outcome:?}")));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn expansions_that_can_end_the_script_are_reported() {
    for shell in ["dash", "bash"] {
        for script in ["C='x y'; N=$((C + 1))", "C=08; N=$((C + 1))", "C=; : ${C:?}", "C=$U; : ${C:?}"] {
            assert_eq!(compare(shell, script, ""), Outcome::Reported, "{shell}: {script}");
        }
    }
}

#[test]
fn a_default_that_is_assigned_before_a_command_outlasts_the_command() {
    for shell in ["dash", "bash"] {
        let script = r#"A=a; A=${C:=$A} C=b A=c dash -c 'echo "$A|$C"' > out; echo "$A|$C" >> out"#;
        assert_eq!(compare(shell, script, ""), Outcome::Equal, "{shell}");
    }
}

#[test]
fn fields_and_lines_behind_an_unknown_result_are_not_counted() {
    for script in
        ["echo {3..1} a | awk '{print $2}' > out", r"printf '<%s>\n' {3..1} | { read -r A; cat; } > out"]
    {
        assert_eq!(compare("bash", script, ""), Outcome::Reported, "{script}");
    }
}

#[test]
fn an_exported_array_does_not_reach_programs() {
    let script = "A=(a); export A=b; envsubst < template > out; dash -c 'echo $A' >> out; A=c dash -c 'echo $A' >> out";
    assert_eq!(compare("bash", script, ""), Outcome::Equal);
}

#[test]
fn a_pipeline_that_creates_a_file_which_its_wildcard_matches_is_reported() {
    assert_eq!(compare("dash", "echo d/* | tee d/z", ""), Outcome::Reported);
    assert_eq!(compare("dash", "echo d/*.conf | tee d/z", ""), Outcome::Equal);
}
