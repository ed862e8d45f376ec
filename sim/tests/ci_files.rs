//! Runs the files in `ci/` with the environment that each CI service and workflow engine sets.

use crate::campaigns::{fresh, short};
use crate::program::{ends, text};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

pub(crate) const CI: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../ci");

/// Run a script where `firedrill` is in the path.
pub(crate) fn shell(script: &str, folder: &Path, environment: &[(&str, &str)]) -> Output {
    let program = Path::new(env!("CARGO_BIN_EXE_firedrill")).parent().expect("it is in one");
    let path = format!("{}:{}:{}", text(folder), text(program), std::env::var("PATH").unwrap_or_default());
    let mut shell = Command::new("bash");
    shell.args(["-c", script]).current_dir(folder).env("PATH", path).envs(environment.iter().copied());
    shell.output().expect("bash is there")
}

/// Two parts of a small campaign, made by `run_part`, are merged. The first one is killed, and run again.
fn parts_merge(folder: &Path, run_part: impl Fn(usize) -> Output) {
    for part in [1, 2, 1] {
        let output = run_part(part);
        assert!(output.status.success(), "part {part}: {}", String::from_utf8_lossy(&output.stderr));
        let runs = folder.join("part-1/runs.jsonl");
        if part == 2 {
            let bytes = std::fs::read(&runs).expect("it has runs");
            std::fs::write(&runs, &bytes[..bytes.len() / 2]).expect("there is room");
        }
    }
    let [one, two, all] = ["part-1", "part-2", "all"].map(|name| folder.join(name));
    ends(&["merge", text(&one), text(&two), "--out", text(&all)], 3, &[]);
}

fn small_campaign(name: &str) -> (PathBuf, String) {
    let folder = fresh(name);
    let scenario = short(&folder, "bad", "rto.max <= 1ms");
    (folder, format!("{scenario} --seeds 1..3"))
}

#[test]
fn pods_of_an_indexed_job_make_the_parts_of_a_campaign() {
    let manifest = std::fs::read_to_string(format!("{CI}/kubernetes.yaml")).expect("it is there");
    let (_, script) = manifest.split_once("            - |\n").expect("it has a script");
    let script: String = script
        .lines()
        .map_while(|line| line.strip_prefix("              "))
        .map(|line| line.to_owned() + "\n")
        .collect();
    assert!(script.contains("--resume") && script.trim_end().ends_with("esac"), "{script}");
    let (folder, drills) = small_campaign("kubernetes");
    symlink(env!("CARGO_BIN_EXE_firedrill"), folder.join("firedrill")).expect("it can be linked");
    parts_merge(&folder, |part| {
        let index = (part - 1).to_string();
        let environment = [
            ("JOB_COMPLETION_INDEX", &*index),
            ("PARTS", "2"),
            ("DRILLS", &drills),
            ("RESULTS", text(&folder)),
        ];
        shell(&script, &folder, &environment)
    });
    let environment =
        [("JOB_COMPLETION_INDEX", "0"), ("PARTS", "2"), ("DRILLS", "no.json"), ("RESULTS", text(&folder))];
    let code = shell(&script, &folder, &environment).status.code();
    assert_eq!(code, Some(2), "a missing scenario fails the job instead of being tried again");
}

#[test]
fn tasks_of_a_slurm_array_make_the_parts_of_a_campaign() {
    let (folder, drills) = small_campaign("slurm");
    parts_merge(&folder, |part| {
        let id = part.to_string();
        let environment = [
            ("SLURM_ARRAY_TASK_ID", &*id),
            ("SLURM_ARRAY_TASK_COUNT", "1"),
            ("SLURM_SUBMIT_DIR", text(&folder)),
            ("PARTS", "2"),
            ("DRILLS", &drills),
        ];
        shell(&format!("sh {CI}/slurm.sh"), &folder, &environment)
    });
}

#[test]
fn gnu_parallel_runs_all_parts_and_merges_them() {
    let (folder, drills) = small_campaign("parallel");
    // What it does with its command: a shell runs it for each line, and the exit code is the number of failures.
    let parallel = "#!/bin/bash\nfailed=0\nwhile read -r part; do bash -c \"${*//\\{\\}/$part}\" < /dev/null || ((++failed)); done\n\
                    exit $failed\n";
    let path = folder.join("parallel");
    std::fs::write(&path, parallel).expect("there is room");
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).expect("it is ours");
    let run = |drills: &str| {
        let ended = shell(&format!("sh {CI}/parallel.sh"), &folder, &[("PARTS", "2"), ("DRILLS", drills)]);
        (ended.status.code(), String::from_utf8_lossy(&ended.stderr).into_owned())
    };
    let (code, told) = run(&drills);
    assert_eq!(code, Some(3), "{told}");
    assert!(folder.join("all/report.html").is_file());
    // Parts of another campaign are not merged as if they were new.
    let (code, told) = run(&drills.replace("1..3", "1..4"));
    assert!(code == Some(2) && told.contains("part-1 contains another test run"), "{code:?}: {told}");
}

/// The commands in a text, which begin with the program's name and end with a seed.
fn replays(text: &str) -> Vec<String> {
    let text = text.replace("&#39;", "'").replace("&quot;", "\"");
    let seeded = |rest: &str| {
        let (command, after) = rest.split_once(" --seed ")?;
        let digits: String = after.chars().take_while(char::is_ascii_digit).collect();
        Some(format!("firedrill replay {command} --seed {digits}"))
    };
    text.split("firedrill replay ").skip(1).filter_map(seeded).collect()
}

#[test]
fn printed_commands_can_be_pasted_whatever_the_path_is() {
    let folder = fresh("für Kunde A's Netz");
    short(&folder, "bad", "rto.max <= 1ms");
    std::fs::rename(folder.join("bad.json"), folder.join("it's bad.json")).expect("it is ours");
    let ended = shell("firedrill run *.json --seeds 1 --out 'my results'", &folder, &[("COLUMNS", "40")]);
    assert_eq!(ended.status.code(), Some(3), "{}", String::from_utf8_lossy(&ended.stderr));
    let results = folder.join("my results");
    let expected = r"firedrill replay 'it'\''s bad.json' --seed 1";
    let printed = replays(&String::from_utf8_lossy(&ended.stdout));
    assert_eq!(printed, [expected]);
    for file in ["report.html", "report.md", "report.txt", "junit.xml", "annotations.txt"] {
        let found = replays(&std::fs::read_to_string(results.join(file)).expect("it is written"));
        assert!(!found.is_empty() && found.iter().all(|command| command == expected), "{file}: {found:?}");
    }
    // Without results to store, a model computes no digest, and its command must not claim one.
    let pasted = shell("eval \"$(firedrill run *.json --seeds 1 | sed -n 's/^next //p')\"", &folder, &[]);
    assert_eq!(pasted.status.code(), Some(3), "{}", String::from_utf8_lossy(&pasted.stdout));
    let page = format!("{expected} --page run.html");
    let replayed = shell(&page, &folder, &[]);
    assert_eq!(replayed.status.code(), Some(3), "{}", String::from_utf8_lossy(&replayed.stderr));
    let page = std::fs::read_to_string(folder.join("run.html")).expect("it is written");
    // The data of the script have the command too, with the escapes of JSON.
    let (markup, _) = page.split_once("<script").expect("the page has a script");
    assert_eq!(replays(markup), [expected]);
}

#[test]
fn a_failure_is_marked_in_the_change_and_kept_and_run_first_the_next_time() {
    let (folder, _) = small_campaign("github");
    let summary = folder.join("summary.md");
    let run = || {
        let environment = [
            ("PROGRAM", env!("CARGO_BIN_EXE_firedrill")),
            ("SCENARIOS", "bad.json"),
            ("FOR", "1ms"),
            ("KNOWN", "known"),
            ("GITHUB_STEP_SUMMARY", text(&summary)),
            ("GITHUB_SHA", "0123456789abcdef"),
            ("IS_BASELINE", "true"),
        ];
        let output = shell(&format!("{CI}/github.sh"), &folder, &environment);
        assert_eq!(output.status.code(), Some(3), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let told = run();
    let expected = [
        "::error file=bad.json,line=",
        "first seen: now, 20",
        "(commit 01234567)",
        "shrink: firedrill shrink bad.json",
    ];
    for words in expected {
        assert!(told.contains(words), "no {words}: {told}");
    }
    let kept = std::fs::read_dir(folder.join("known")).expect("failures are kept").count();
    assert_eq!(kept, 3);
    run();
    let summary = std::fs::read_to_string(&summary).expect("it is written");
    for words in ["; first seen: now, 20", "; first seen: 20", "Against the baseline: "] {
        assert!(summary.contains(words), "no {words}: {summary}");
    }
}

#[test]
fn two_uses_of_the_action_share_the_build_but_no_baseline_and_no_artefact() {
    let names = |used: &str| -> Vec<String> {
        let root = format!("{CI}/..");
        let environment = [("GITHUB_ACTION_PATH", root.as_str()), ("GITHUB_JOB", "drills"), ("USE", used)];
        let output = shell(&format!("{CI}/github-names.sh"), Path::new(CI), &environment);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
    };
    let first = names("cache");
    let again = names("cache");
    let other = names("queue");
    let equal = |a: &[String], b: &[String]| a.iter().zip(b).map(|(a, b)| a == b).collect::<Vec<_>>();
    assert_eq!(equal(&first, &again), [true, true, false, true], "{first:?}");
    assert_eq!(equal(&first, &other), [true, false, false, false], "{other:?}");
}

#[test]
fn the_build_of_the_action_is_named_by_the_sources_of_the_program_wherever_they_lie() {
    let repository = fresh("action-in-a-subfolder");
    std::fs::create_dir_all(&repository).expect("there is room");
    assert!(shell("git init --quiet .", &repository, &[]).status.success());
    let build = |folder: &str, changed: &str| {
        let action = repository.join(folder);
        for file in ["Cargo.lock", "sim/src/main.rs", "docs/manual/ci.md", "docs/bugs.md", "sim/tests/a.rs"] {
            let path = action.join(file);
            std::fs::create_dir_all(path.parent().expect("it is in a folder")).expect("there is room");
            std::fs::write(path, if file == changed { "new" } else { "old" }).expect("there is room");
        }
        let environment =
            [("GITHUB_ACTION_PATH", text(&action)), ("GITHUB_JOB", "drills"), ("USE", "drills")];
        let output = shell(&format!("{CI}/github-names.sh"), &repository, &environment);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).lines().next().expect("it names the build").to_owned()
    };
    let at_the_top = build("", "");
    for (changed, is_same) in [
        ("", true),
        ("docs/bugs.md", true),
        ("sim/tests/a.rs", true),
        ("sim/src/main.rs", false),
        ("docs/manual/ci.md", false),
    ] {
        assert_eq!(build("tools/fire drill", changed) == at_the_top, is_same, "{changed}");
    }
}
