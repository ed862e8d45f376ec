//! Tests that the runner fails when it must, with cases that need only a shell and jq.

use crate::{Options, files, process};
use clap::Parser;
use serde_json::Value;
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use tempfile::TempDir;

const HEAD: &str = "labels = ['gate']\ntimeout = '5m'\n";

/// This step prints JSON, and leaves results as a drill does.
const DRILL: &str = "[[step]]\nrun = 'sh drill.sh --out results'\n";
const SCRIPT: &str = r#"
mkdir $2
echo '{"scenarios": [{"name": "a", "verdict": "ok", "expectations": [], "cause": {"clues": [{"kind": "slow"}]}}]}' > $2/summary.json
printf '{"scenario": "a", "seed": %s, "trace_hash": "%s"}\n' 1 ${HASH:-x} 2 y > $2/runs.jsonl
printf '{"lost":\n  3}'
exit ${CODE:-0}
"#;

struct Checkout(TempDir);

impl Checkout {
    fn with(case: &str) -> Self {
        let checkout = Self(TempDir::new().unwrap());
        checkout.write("../../needs.toml", "");
        checkout.write("one/drill.sh", SCRIPT);
        checkout.write("one/case.toml", case);
        checkout
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("system-tests/cases/group").join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    /// Returns how many cases have passed and failed.
    fn run(&self, arguments: &str) -> Result<(u64, u64), String> {
        let line = format!("cases --program /bin/true --logfile /dev/null {arguments}");
        let conclusion = crate::run(Options::parse_from(line.split_whitespace()), self.0.path());
        conclusion.map(|end| (end.num_passed, end.num_failed)).map_err(|error| format!("{error:#}"))
    }

    fn last_record(&self) -> Value {
        let text = files::read(&self.0.path().join("target/cases/results.jsonl")).unwrap();
        serde_json::from_str(text.lines().last().unwrap()).unwrap()
    }

    #[track_caller]
    fn assert_fails(&self, reason: &str) {
        assert_eq!(self.run("one"), Ok((0, 1)), "{reason}");
        let error = self.last_record()["error"].to_string();
        assert!(error.contains(reason), "{error}");
    }

    fn shell(&self, script: &str) -> String {
        process::output(Command::new("sh").args(["-ec", script]).current_dir(self.0.path())).unwrap()
    }
}

#[test]
fn a_wrong_exit_code_fails() {
    Checkout::with(&format!("{HEAD}{DRILL}exit = 3")).assert_fails("the exit code is 0 instead of 3");
}

#[test]
fn each_expectation_passes_when_it_is_met_and_fails_otherwise() {
    for (key, right, wrong, reason) in [
        ("says", "[': 3']", "[': 4']", "is missing"),
        ("never_says", "['kept']", "['lost']", "must not appear"),
        ("json", "['.lost == 3']", "['.lost == 4']", "is not met"),
        ("json", "['.lost | numbers | . < 9']", "['.kept | numbers | . < 9']", "is not met"),
        ("contains.results", "['slow']", "['fast']", "is missing"),
        ("lacks.results", "['fast']", "['slow']", "must not appear"),
        ("lacks", "{results = ['fast']}", "{absent = ['fast']}", "cannot read"),
        ("verdicts", "{a = 'ok'}", "{a = 'stuck'}", "the verdicts are"),
        ("cause", "'slow'", "'fast'", "without fast"),
        ("summary", "['.scenarios != []']", "['.scenarios']", "is not met"),
        ("runs", "['.seed > 0']", "['.seed == 2']", "is not met"),
        ("runs", "['.seed > 0']", "['.seed == 2 or .seed[0]']", "jq has failed"),
    ] {
        let case = |value| Checkout::with(&format!("{HEAD}{DRILL}exit = 0\n{key} = {value}"));
        assert_eq!(case(right).run("one"), Ok((1, 0)), "{key} = {right}");
        case(wrong).assert_fails(reason);
    }
}

#[test]
fn a_condition_fails_without_output_and_on_the_results_of_an_earlier_step() {
    let steps = format!("{HEAD}{DRILL}exit = 0\n[[step]]\nrun = 'firedrill --out results'\nexit = 0\n");
    Checkout::with(&format!("{steps}json = ['true']")).assert_fails("is not met");
    Checkout::with(&format!("{steps}cause = 'slow'")).assert_fails("cannot read");
}

#[test]
fn runs_with_another_digest_differ() {
    let first = DRILL.replace("results", "first");
    let case = format!("{HEAD}{first}exit = 0\n{DRILL}exit = 0\nsame_runs_as = 'first'\n");
    assert_eq!(Checkout::with(&case).run("one"), Ok((1, 0)));
    Checkout::with(&format!("{case}env.HASH = 'z'")).assert_fails("the runs differ");
}

#[test]
fn a_case_that_exceeds_its_timeout_fails() {
    let case = "labels = ['gate']\ntimeout = '100ms'\n[[step]]\nrun = 'sleep 60'\nexit = 0";
    Checkout::with(case).assert_fails("exceeded its timeout");
}

#[test]
fn stored_results_are_compared_and_renewed_but_an_error_is_not_stored() {
    let case = format!("{HEAD}{DRILL}stored_verdicts = 'verdicts.txt'\nstored_digests = 'digests.txt'\n");
    let checkout = Checkout::with(&case);
    checkout.assert_fails("cannot read");
    assert_eq!([checkout.run("one --renew"), checkout.run("one")], [Ok((1, 0)), Ok((1, 0))]);
    checkout.write("one/case.toml", &format!("{case}env.HASH = 'z'"));
    checkout.assert_fails("found    a 1 z");
    checkout.write("one/verdicts.txt", "a stuck\nexit 0\n");
    checkout.assert_fails("expected a stuck");
    checkout.write("one/case.toml", &format!("{case}env.CODE = '70'"));
    assert_eq!(checkout.run("one --renew"), Ok((0, 1)));
}

#[test]
fn mistakes_in_a_case_or_in_the_selection_are_errors() {
    let valid = format!("{DRILL}exit = 0\n");
    for (case, arguments, reason) in [
        ("", "one", "expects nothing"),
        (DRILL, "one", "give either `exit`"),
        (&format!("{DRILL}exit = [3, 4]"), "one", "invalid type"),
        (&format!("{valid}say = ['a']"), "one", "unknown field `say`"),
        (&format!("{valid}tries = 2"), "one", "only for cases in real time"),
        (&format!("needs.tools = ['absent']\n{valid}"), "one", "no tool absent"),
        (&format!("inputs = ['absent']\n{valid}"), "one", "does not exist"),
        ("[[step]]\nrun = 'true'\nexit = 0\ncause = 'slow'", "one", "need `--out FOLDER`"),
        ("[[step]]\nrun = 'true --out ../a'\nexit = 0", "one", "only letters"),
        (&valid, "two", "no case is selected"),
        (&valid, "--label nightly", "no case is selected"),
        (&valid, "", "name a case"),
    ] {
        let error = Checkout::with(&format!("{HEAD}{case}")).run(arguments).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_tool_is_installed_once_and_its_failure_stops_only_its_cases() {
    let checkout = Checkout::with(&format!("{HEAD}needs.tools = ['good']\n{DRILL}exit = 0"));
    checkout
        .write("two/case.toml", &format!("{HEAD}needs.tools = ['bad']\n[[step]]\nrun = 'true'\nexit = 0"));
    checkout.write(
        "../../needs.toml",
        "[tools]\ngood.commands = ['echo once >> $ROOT/log']\nbad.commands = ['false']",
    );
    assert_eq!([checkout.run("group"), checkout.run("one")], [Ok((1, 1)), Ok((1, 0))]);
    assert_eq!(checkout.shell("cat log"), "once\n");
}

#[test]
fn a_run_continues_after_a_failure_and_resumes_until_the_sources_change() {
    let checkout = Checkout::with(&format!("{HEAD}{DRILL}exit = 1"));
    checkout.write("two/case.toml", &format!("{HEAD}[[step]]\nrun = 'true'\nexit = 0"));
    let commit =
        "git add . && git -c user.name=a -c user.email=a@example.com commit -qm a && git rev-parse HEAD";
    let first = checkout.shell(&format!("echo target > .gitignore && git init -q && {commit}"));
    let resume = || checkout.run("--label gate --resume --test-threads 1");
    assert_eq!([resume(), resume()], [Ok((1, 1)), Ok((0, 1))]);
    assert_eq!(checkout.last_record()["commit"], first.trim());
    for change in ["echo a > new", "echo b > new", commit, "echo c > new"] {
        checkout.shell(change);
        assert_eq!([resume(), resume()], [Ok((1, 1)), Ok((0, 1))], "{change}");
    }
    checkout.write("two/case.toml", &format!("{HEAD}[[step]]\nrun = 'touch ${{ROOT}}/edited'\nexit = 0"));
    assert_eq!(checkout.run("two"), Ok((1, 0)));
    assert!(checkout.last_record()["commit"].is_null());
}

#[test]
fn a_rust_test_that_fails_or_a_filter_that_selects_none_fails_the_case() {
    let case = |tests| format!("{HEAD}[[rust]]\nprogram = 'small'\ntests = {tests}");
    let checkout = Checkout::with(&case("['good']"));
    let manifest =
        "package.name = 'small'\npackage.edition = '2024'\nprofile.gate.inherits = 'dev'\n[workspace]";
    checkout.write("../../../Cargo.toml", manifest);
    checkout.write(
        "../../../src/lib.rs",
        "#[test] #[ignore] fn good() {} #[test] #[ignore] fn bad() { panic!() }",
    );
    assert_eq!(checkout.run("one"), Ok((1, 0)));
    for (tests, reason) in [("['bad']", "a test has failed"), ("['good', 'renamed']", "selects no test")] {
        checkout.write("one/case.toml", &case(tests));
        checkout.assert_fails(reason);
    }
}

#[test]
fn only_a_step_that_showed_nothing_gets_another_try() {
    for (first, passed_and_failed) in [(0, (1, 0)), (74, (0, 1))] {
        let checkout = Checkout::with(&format!(
            "{HEAD}time = 'real'\n[[step]]\nrun = 'sh race.sh'\nexit = 4\ntries = 2"
        ));
        checkout.write("one/race.sh", &format!("[ -e tried ] && exit 4; touch tried; exit {first}"));
        assert_eq!(checkout.run("one"), Ok(passed_and_failed));
    }
}
