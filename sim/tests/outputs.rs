//! Tests that no command destroys a user's file, or lets text from a file control a terminal or a CI service.

use crate::user::Folder;
use serde_json::json;

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn no_text_of_a_file_acts_on_the_terminal_or_a_ci_service() {
    let folder = Folder::new("injection");
    let text = "::warning::a\n::error::b ##[group]c";
    // A scenario with a control character is refused, and the message quotes it.
    let coloured = format!("{text} \u{1b}[31m");
    let name = "::warning::a ##[group]c";
    folder
        .scenario("bad", &json!({"name": name, "story": text, "note": text, "expect": ["rpo.writes == 0"]}));
    folder.scenario("unknown", &json!({"not_simulated": [text]}));
    folder.scenario("broken", &json!({&coloured: 1}));
    let event = |process, kind, f, value| {
        format!("{}\n", json!({"process": process, "type": kind, "f": f, "value": value}))
    };
    let history = [
        event(0, "invoke", "write", &*coloured),
        event(0, "ok", "write", &*coloured),
        event(1, "invoke", "read", ""),
        event(1, "ok", "read", name),
    ];
    folder.write("history.jsonl", &history.concat());
    for line in [
        "check history.jsonl",
        "run bad.json -v --out out",
        "run bad.json unknown.json --full",
        "run bad.json --format markdown",
        "run bad.json --format junit",
        "report out --format html",
        "replay bad.json --seed 1",
        "list --plain bad.json",
        "validate broken.json",
        "availability bad.json unknown.json",
        "sweep bad.json unknown.json --vary down_after=1s --runs 1",
        "compare bad.json --b down_after=2s --runs 1",
        "hunt bad.json --runs 2",
        "shrink bad.json",
        "why bad.json --runs 1",
    ] {
        let output = folder.command(line).output().expect("the program is built");
        let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let acts = |line: &str| {
            line.trim_start().starts_with("::") || line.contains('\u{1b}') || line.contains("##[")
        };
        let is_refused = printed.starts_with("error: ");
        assert_eq!(is_refused, line.contains("broken"), "{line}:\n{printed}");
        assert!(printed.contains("warning") && !printed.lines().any(acts), "{line}:\n{printed}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_flag_overwrites_only_a_file_of_its_own_kind() {
    let folder = Folder::new("overwrite");
    folder.scenario("a", &json!({"seeds": "1"}));
    folder.scenario("b", &json!({"seeds": "1"}));
    let before = folder.read("a.json");
    let replay = "replay b.json --seed 1";
    let flags = ["capsule", "records", "trace", "page"].map(|flag| format!("{replay} --{flag}"));
    for (at, command) in
        flags.into_iter().chain(["run b.json --out out --save-baseline".to_owned()]).enumerate()
    {
        folder.says(&format!("{command} a.json"), 2, &["would overwrite a.json"]);
        (0..2).for_each(|_| drop(folder.run(&format!("{command} own-{at}"), 0)));
    }
    folder.says("report out --format json --output a.json", 2, &["would overwrite a.json"]);
    assert_eq!(folder.read("a.json"), before);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn an_earlier_result_in_the_same_folder_is_kept() {
    let folder = Folder::new("earlier");
    folder.scenario("a", &json!({}));
    folder.scenario("b", &json!({}));
    for (command, code, newest, kept) in [
        ("hunt --runs 2", 0, "worst.capsule", "worst.1.capsule"),
        ("sweep --vary down_after=1s --runs 1", 0, "sweep.json", "sweep.1.json"),
        ("compare --b down_after=2s --runs 1", 6, "compare.json", "compare.1.json"),
    ] {
        folder.run(&format!("{command} a.json --out out"), code);
        let first = folder.read(&format!("out/{newest}"));
        let again = folder.run(&format!("{command} a.json --out out"), code);
        assert!(!again.contains("earlier"), "it is the same");
        folder.says(&format!("{command} b.json --out out"), code, &[kept]);
        assert!(
            folder.read(&format!("out/{kept}")) == first && folder.read(&format!("out/{newest}")) != first
        );
    }
}

#[test]
fn files_are_written_although_the_reader_has_gone() {
    let folder = Folder::new("pipe");
    folder.scenario("a", &json!({"seeds": "1"}));
    for (line, file) in [
        ("sweep a.json --vary down_after=1s --runs 1 --out out", "out/sweep.json"),
        ("compare a.json --b down_after=2s --runs 1 --out out", "out/compare.json"),
        ("replay a.json --seed 1 --capsule kept.json", "kept.json"),
        ("run a.json --out results --save-baseline base.jsonl", "base.jsonl"),
    ] {
        let (reader, writer) = std::io::pipe().expect("there are pipes");
        drop(reader);
        let status = folder.command(line).stdout(writer).status().expect("the program is built");
        assert!(status.code() == Some(141) && !folder.read(file).is_empty(), "{line}: {status}");
    }
}

#[test]
fn runs_that_were_made_with_other_settings_are_not_merged_or_resumed() {
    let folder = Folder::new("foreign");
    folder.scenario("a", &json!({"system": {"sentinel": {"down-after-milliseconds": 3000}}}));
    folder.run("run a.json --partition slice:2/2 --out other", 0);
    folder.scenario("a", &json!({}));
    (1..=2).for_each(|part| {
        drop(folder.run(&format!("run a.json --partition slice:{part}/2 --out part-{part}"), 0))
    });
    folder.run("merge part-1 part-2 --out all", 0);
    folder.write("part-2/runs.jsonl", &folder.read("other/runs.jsonl"));
    folder.says("merge part-1 part-2 --out all", 65, &["part-2/runs.jsonl", "other settings"]);
    folder.says("run a.json --partition slice:2/2 --out part-2 --resume", 65, &["other settings"]);
}
