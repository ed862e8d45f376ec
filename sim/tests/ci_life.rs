//! Plays the life of a project with the commands of each template in `ci/`. Every job gets a new checkout, and only its caches.

use crate::campaigns::fresh;
use crate::ci_files::{CI, shell};
use crate::program::text;
use std::fs;
use std::path::{Path, PathBuf};

const PROJECT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../xtask/bench/changes");
const MODEL: &str = "sentinel.conf redis.conf --runs 3";
const CONTAINERS: &str = "compose.yaml --real";
const OPTIONS: &str = "--drill frozen\n--rto 20s --title 'The shop'";

/// Returns the lines of a template between two texts.
fn part(template: &str, from: &str, to: &str) -> String {
    let all = fs::read_to_string(format!("{CI}/{template}")).expect("the template exists");
    all.split_once(from).and_then(|(_, rest)| rest.split_once(to)).expect("it has a script").0.to_owned()
}

/// Returns a script that makes a job as its service would, and leaves the artefact in `results`.
fn job_of(service: &str) -> String {
    let merge = r#"[ ! -f ~/base ] || MERGE="$MERGE --baseline $HOME/base"; [ $BRANCH != main ] || MERGE="$MERGE --save-baseline $HOME/base""#;
    match service {
        "github" => format!(
            "trap 'mv firedrill-results results' EXIT; [ $BRANCH != main ] || export IS_BASELINE=true
            PROGRAM=firedrill SCENARIOS= ARGUMENTS=$DRILLS KNOWN=known BASELINE=~/base GITHUB_STEP_SUMMARY=summary {CI}/github.sh"
        ),
        "gitlab" => format!(
            "mkdir -p ~/kept/bin; ln -sf $(command -v firedrill) ~/kept/bin; ln -s ~/kept .firedrill
            CI_COMMIT_BRANCH=$BRANCH CI_DEFAULT_BRANCH=main\n{}",
            part("gitlab.yml", "  script:\n    - |", "  artifacts:")
        ),
        "jenkins" => format!("trap 'mv firedrill-results results' EXIT; JOB_NAME=shop/$BRANCH BRANCH_NAME=$BRANCH DEFAULT_BRANCH=main\n{}", part("Jenkinsfile", "sh '''", "'''")),
        _ => format!(
            "DRILLS=${{DRILLS/--title \\'The shop\\'}}; for part in 1 2; do PARTS=2 SLURM_ARRAY_TASK_ID=$part sh {CI}/slurm.sh; done > parts.log
            {merge}; firedrill merge part-* --out results $MERGE"
        ),
    }
}

fn checkout(home: &Path, name: &str, down_after: u32) -> PathBuf {
    let folder = home.join(name);
    fs::create_dir_all(&folder).expect("there is room");
    for file in ["compose.yaml", "redis.conf", "sentinel.conf"] {
        let content = fs::read_to_string(format!("{PROJECT}/{file}")).expect("the project exists");
        fs::write(folder.join(file), content.replace("sessions 5000", &format!("sessions {down_after}")))
            .expect("there is room");
    }
    fs::write(folder.join("risks.yaml"), "frozen: {reason: The network is slow, rto: fault + 60s}\n")
        .expect("there is room");
    folder
}

fn life(service: &str, files: &str) {
    let first = files.split(' ').next().unwrap_or_default();
    let home = fresh(&format!("life-{service}-{first}"));
    let run = |script: &str, folder: &Path, [branch, more]: [&str; 2], code: i32| {
        // The command `test` finds the Compose file itself.
        let (subcommand, named) =
            if files == CONTAINERS && service != "parts" { ("test", "") } else { ("run", files) };
        let drills = format!("{named} {OPTIONS} {more}");
        let merge = if files == CONTAINERS { "--real" } else { "" };
        let environment = [
            ("HOME", text(&home)),
            ("BRANCH", branch),
            ("DRILLS", &drills),
            ("SUBCOMMAND", subcommand),
            ("MERGE", merge),
        ];
        let output = shell(&format!("set -e\n{script}"), folder, &environment);
        let said = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "{service}, {branch}: {said}");
        said
    };
    let job = |branch: &str, down_after, more, code| {
        run(&job_of(service), &checkout(&home, branch, down_after), [branch, more], code)
    };
    let result = |branch: &str, file: &str| {
        fs::read_to_string(home.join(branch).join("results").join(file)).expect("it is written")
    };
    job("main", 5_000, "", 0);
    // The recovery is slower, but within the objective.
    let said = job("slower", 11_000, "", 7);
    assert!(said.contains("gets more seeds") && said.contains("but worse than the baseline"), "{said}");
    assert!(result("slower", "report.md").contains("frozen: longest outage went from"));
    assert!(result("slower", "annotations.txt").starts_with(&format!("::error file={first},")));

    let said = job("too-slow", 21_000, "", 3);
    let laptop = checkout(&home, "laptop", 21_000);
    let out = if ["github", "jenkins"].contains(&service) { "firedrill-results" } else { "results" };
    fs::rename(home.join("too-slow/results"), laptop.join(out)).expect("the job has an artefact");
    fs::remove_dir_all(home.join("too-slow")).expect("it is ours");
    let replay = said.lines().find_map(|line| line.find("firedrill replay ").map(|at| &line[at..]));
    let is_checked = |command: &&str| command.contains("--digest") || command.contains("/capsules/");
    let replay = replay.filter(is_checked).unwrap_or_else(|| panic!("no replay: {said}"));
    let replayed = run(replay, &laptop, ["replay", ""], 3);
    assert!(!replayed.contains("differs from the original"), "{replayed}");

    job("accepted", 21_000, "--accept risks.yaml", 0);
    assert!(result("accepted", "report.md").contains("The network is slow"));
}

#[test]
#[ignore = "it takes a minute"]
fn each_template_goes_from_green_over_red_to_an_accepted_risk() {
    ["github", "gitlab", "jenkins", "parts"].into_iter().for_each(|service| life(service, MODEL));
}

#[test]
fn each_template_tests_a_change_with_fixed_seeds_and_adds_new_ones_at_night() {
    let echo = r#"mkdir ~/bin; printf '#!/bin/sh\necho "$@"' > ~/bin/firedrill; chmod +x ~/bin/firedrill; PATH=~/bin:$PATH"#;
    for (service, night) in [
        ("github", "FOR=60m"),
        ("gitlab", "CI_PIPELINE_SOURCE=schedule NIGHTLY_FOR=60m"),
        ("jenkins", "FOR=60m"),
    ] {
        let command = |variables: &str| {
            let home = fresh(&format!("seeds-{service}"));
            std::fs::create_dir(&home).expect("its parent exists");
            let script = format!(
                "{echo}\nexport BRANCH=change SUBCOMMAND=test DRILLS= {variables}\n{}",
                job_of(service)
            );
            String::from_utf8_lossy(&shell(&script, &home, &[("HOME", text(&home))]).stdout).into_owned()
        };
        let of_change = command("");
        assert!(
            of_change.starts_with("test --known ") && !of_change.contains("--for"),
            "{service}: {of_change}"
        );
        assert!(command(night).contains(" --for 60m"), "{service}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_slower_recovery_within_the_objective_fails_against_three_seeds() {
    let folder = checkout(&fresh("slower"), "project", 5_000);
    let run = format!("firedrill run {MODEL} --drill frozen --rto 12s");
    let output = shell(
        &format!("{run} --save-baseline base && sed -i s/5000/9000/ sentinel.conf && {run} --baseline base"),
        &folder,
        &[],
    );
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.code() == Some(7) && said.contains("worse in 9 of 9 runs"), "{said}");
}

#[test]
#[ignore = "needs the image of Redis"]
fn a_compose_file_does_so_in_one_job_and_in_several() {
    ["github", "parts"].into_iter().for_each(|service| life(service, CONTAINERS));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn stored_drills_are_refused_when_a_setting_has_changed_but_not_for_a_comment() {
    let folder = checkout(&fresh("stale"), "project", 5_000);
    let after = |change: &str| {
        let output =
            shell(&format!("{change} && firedrill run drills/short-stall.json --seeds 1"), &folder, &[]);
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    let new = "echo 'include more.conf' >> redis.conf; echo 'hz 10' > more.conf; firedrill new --from sentinel.conf redis.conf --out drills";
    assert_eq!(after(new).0, Some(0));
    assert_eq!(
        after("echo '# A comment.' >> sentinel.conf; sed -i 's/$/\\r/' redis.conf"),
        (Some(0), String::new())
    );
    let (code, said) = after("echo 'repl-timeout 30' >> more.conf");
    assert!(code == Some(65) && said.contains("a change of more.conf,"), "{said}");
    // Earlier releases stored no digests.
    assert_eq!(
        after("firedrill new --update --out drills; sed -i 's/\"sources\"/\"unknown\"/' drills/import.lock")
            .0,
        Some(0)
    );
    assert_eq!(after("sed -i s/5000/9000/ sentinel.conf").0, Some(65));
    assert_eq!(after("rm sentinel.conf").0, Some(6));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_detection_that_has_become_too_eager_meets_the_stall_of_its_baseline() {
    let folder = checkout(&fresh("eager"), "project", 5_000);
    let code = |before: &str, more: &str| {
        let script =
            format!("{before} firedrill run - --drill short-stall --seeds 1 {more} < sentinel.conf > said");
        shell(&script, &folder, &[]).status.code()
    };
    assert_eq!(code("", "--save-baseline base --out results"), Some(0));
    assert_eq!(code("sed -i s/5000/1000/ sentinel.conf;", "--baseline base --out results"), Some(1));
    assert_eq!(code("firedrill new --from sentinel.conf --out mine/drills;", "--out mine"), Some(2));
}
