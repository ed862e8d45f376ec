//! Tests what the terminal shows of a deployment's drills, and that its last line has the exit code.

use crate::user::Folder;
use serde_json::json;

const RUN: &str = "run sentinel.conf --rto 1s --rpo 0s --drill process-killed --seeds 1";
const ASSUMPTION: &str = "2 replicas and 3 sentinels";

fn deployment(name: &str) -> Folder {
    let folder = Folder::new(name);
    folder.write(
        "sentinel.conf",
        "sentinel monitor a 10.0.0.1 6379 2\nsentinel down-after-milliseconds a 2000\n",
    );
    folder
}

#[test]
fn assumptions_wait_for_verbose_and_stand_in_the_report_and_the_json() {
    let folder = deployment("screen-assumptions");
    let printed = folder.run(&format!("{RUN} --out out"), 1);
    assert!(
        printed.contains("\nwarning  a failure is detected after") && !printed.contains(ASSUMPTION),
        "{printed}"
    );
    for file in ["report.html", "report.md", "summary.json"] {
        let text = folder.read(&format!("out/{file}"));
        assert!(text.contains(ASSUMPTION) && text.contains("used: "), "{file}");
    }
    folder.says(&format!("{RUN} --full"), 1, &[ASSUMPTION]);
    let verbose = folder.says(&format!("{RUN} -v"), 1, &[ASSUMPTION, "longest call"]);
    assert!(!verbose.contains("FAULT"), "{verbose}");
    folder.says(&format!("{RUN} -vv"), 1, &[ASSUMPTION, "FAULT"]);
}

#[test]
fn the_last_line_has_the_exit_code_of_a_file_that_cannot_be_written() {
    let folder = Folder::new("screen-exit");
    folder.scenario("a", &json!({"seeds": "1"}));
    folder.run("run a.json --out out", 0);
    for options in ["--out out --resume", "--save-baseline /proc/baseline.jsonl"] {
        let log = std::fs::File::create(folder.0.join("log")).expect("there is room");
        // The limit leaves room for the log, but not for the report.
        let mut command = std::process::Command::new("sh");
        command.args(["-c", &format!("ulimit -f 20; exec \"$0\" run a.json {options}")]);
        command.arg(env!("CARGO_BIN_EXE_firedrill")).current_dir(&folder.0);
        let status = command.stdout(log.try_clone().expect("it is open")).stderr(log).status();
        assert_eq!(status.expect("the program is built").code(), Some(74), "{options}");
        let printed = folder.read("log");
        let last = "\nERROR  1 scenario passed; then the command failed   exit 74\n";
        assert!(printed.ends_with(last) && !printed.contains("exit 0"), "{options}: {printed}");
    }
}
