//! Tests the import of histories as other tools and people leave them, with named clients, missing fields,
//! concatenated logs and folders.

use crate::importing::{error, parse, verdict};
use firedrill_checkers::import::{self, Format, Options};
use firedrill_checkers::linear::{self, Overall};

/// In Knossos's registers a read of nil is legal whatever they hold.
#[test]
fn a_read_of_nil_shows_nothing_in_jepsens_formats() {
    let lost = "{:process 0, :type :invoke, :f :write, :value 4}\n{:process 0, :type :ok, :f :write, :value 4}\n\
                {:process 1, :type :invoke, :f :read, :value nil}\n{:process 1, :type :ok, :f :read, :value nil}\n";
    let told = |nil_reads_tell| {
        let options = Options { nil_reads_tell, ..Options::default() };
        let history = import::parse("h", lost.into(), &options).expect("a history");
        (history.nil_reads_ignored, linear::check_imported(&history, &linear::Options::default()).verdict)
    };
    assert_eq!(told(None), (1, Overall::Holds));
    assert_eq!(told(Some(true)), (0, Overall::Violated));
    assert_eq!(
        verdict(&lost.replace(", :value", ", :key 1, :value")),
        Overall::Violated,
        "as in Porcupine's EDN"
    );
    let own = lost.replace(", :", ", \"").replace("{:", "{\"");
    let own =
        own.replace("process ", "process\": ").replace("type :", "type\": \"").replace("f :", "f\": \"");
    let own = own.replace(", \"f", "\", \"f").replace(", \"value ", "\", \"value\": ").replace("nil", "null");
    assert_eq!(verdict(&own), Overall::Violated, "{own}");
}

#[test]
fn clients_may_have_names_or_numbers_in_quotes() {
    let history = |writer: &str, reader: &str| {
        format!(
            "{{\"process\": {writer}, \"type\": \"invoke\", \"f\": \"write\", \"value\": 5}}\n\
             {{\"process\": {writer}, \"type\": \"ok\", \"f\": \"write\"}}\n\
             {{\"process\": {reader}, \"type\": \"invoke\", \"f\": \"read\"}}\n\
             {{\"process\": {reader}, \"type\": \"ok\", \"f\": \"read\", \"value\": null}}\n"
        )
    };
    for (writer, reader) in [("0", "\"1\""), ("\"c1\"", "\"client 7\""), ("\"1\"", "1")] {
        let history = parse(&history(writer, reader)).expect("a history");
        let report = linear::check_imported(&history, &linear::Options::default());
        assert_eq!(report.verdict, Overall::Violated, "{writer} {reader}");
        assert!(report.to_human().contains(&format!("process {}: read", reader.trim_matches('"'))));
    }
    // Beside clients with numbers those with names are none, which is told.
    for (other, told) in [("\"nemesis\"", 0), ("\"setup\"", 2)] {
        let skipped = parse(&history("0", other)).expect("a history");
        assert_eq!((skipped.operations, skipped.events_ignored, skipped.named_ignored), (1, 2, told));
    }
    let other = history("0", "\"chaos\"").replace("\"read\"", "\"cut\"");
    assert_eq!(parse(&other).expect("a history").named_ignored, 2);
}

#[test]
fn events_without_a_process_are_paired_by_what_they_do() {
    let steps = "{:type :invoke, :value [[:append 1 1]]} {:type :ok, :value [[:append 1 1]]}\n\
                 {:type :invoke, :value [[:r 1 nil]]} {:type :ok, :value [[:r 1 [1]]]}";
    let history = |text: &str| parse(text).expect("a history").transactions.expect("transactions");
    let judged = |text: &str| history(text).check(&linear::Options::default()).verdict;
    assert_eq!(judged(steps), Overall::Holds);
    assert_eq!(judged(&steps.replace("[:r 1 [1]]", "[:r 1 []]")), Overall::Violated);
    assert_eq!(
        judged(
            "{:type :invoke, :f :read, :value [[:r 1 nil]]} {:type :ok, :f :read, :value [[:r 1 5]]}\n\
                       {:type :invoke, :f :read, :value [[:r 1 nil]]} {:type :ok, :f :read, :value [[:r 1 4]]}"
        ),
        Overall::Violated
    );
    // A read is open all the time, and the writes end in another order than they began.
    let open = "{:type :invoke, :f :read} {:type :invoke, :f :write, :value 1} {:type :invoke, :f :write, :value 2}\n\
                {:type :ok, :f :write, :value 2} {:type :ok, :f :write, :value 1} {:type :ok, :f :read, :value 3}";
    assert_eq!(verdict(open), Overall::Violated);
    assert_eq!(verdict(&open.replace(":value 3", ":value 1")), Overall::Holds);
    let two = "{:type :invoke, :f :read} {:type :invoke, :f :read}\n{:type :ok, :f :read, :value 2}";
    assert!(
        error(two).starts_with("h:2:1: several operations are open that this event may end"),
        "{}",
        error(two)
    );
}

#[test]
fn the_order_of_lines_counts_and_a_time_that_disagrees_is_told() {
    let line = |process, kind: &str, f: &str, value: &str, time: u32| {
        format!(
            "{{\"process\": {process}, \"type\": \"{kind}\", \"f\": \"{f}\", \"value\": {value}, \"time\": {time}}}\n"
        )
    };
    let reader = [line(1, "invoke", "read", "null", 5_000), line(1, "ok", "read", "null", 6_000)].concat();
    let writer = [line(0, "invoke", "write", "1", 1_000), line(0, "ok", "write", "1", 2_000)].concat();
    for (text, times, expected) in [
        ([writer.clone(), reader.clone()].concat(), import::Times::InOrder, Overall::Violated),
        ([reader.clone(), writer.clone()].concat(), import::Times::Backwards(3), Overall::Holds),
    ] {
        assert_eq!(parse(&text).expect("a history").times, times);
        assert_eq!(verdict(&text), expected);
    }
    let indexed = [reader, writer].concat().replace("\"type\"", "\"index\": 1, \"type\"");
    assert_eq!(parse(&indexed).expect("a history").times, import::Times::InOrder);
}

#[test]
fn only_fields_that_are_missing_are_taken_for_misspelt() {
    let text = |more: &str| {
        format!(
            "{{\"process\": 0, \"type\": \"invoke\", \"f\": \"write\", \"value\": 1{more}}}\n\
             {{\"process\": 0, \"type\": \"ok\", \"f\": \"write\"{more}}}\n"
        )
    };
    for more in ["session", "code", "mode", "errno", "currency", "values", "types", "progress", "codes"] {
        assert_eq!(verdict(&text(&format!(", \"{more}\": 7"))), Overall::Holds, "{more}");
    }
    let key = text(", \"kye\": \"x\"");
    assert!(error(&key).ends_with("did you mean `key`?"), "{}", error(&key));
    assert_eq!(
        verdict(&text("").replace("\"value\"", "\"Value\"").replace("write", "Write")),
        Overall::Holds
    );
}

#[test]
fn jepsens_text_files_mean_what_its_edn_means() {
    let operations = "0\t:invoke\t:write\t[1 4]\n0\t:ok\t:write\t[1 4]\n:nemesis\t:info\t:start\tnil\n\
                      1\t:invoke\t:cas\t[1 [4 5]]\n1\t:fail\t:cas\t[1 [4 5]]\t:not-found\n\
                      2\t:invoke\t:read\t[1 nil]\n2\t:ok\t:read\t[1 READ]\n";
    let log = |mark: &str| {
        let line =
            |line: &str| format!("2026-01-02 03:04:05,678{{GMT}}\tINFO\t[jepsen worker 0] {mark}: {line}\n");
        let lines: String = operations.lines().map(line).collect();
        format!(
            "2026-01-02 03:04:05,600{{GMT}}\tINFO\t[main] jepsen.core: Running test:\n {{:nodes [\"n1\"]}}\n{lines}"
        )
    };
    for text in [operations.to_owned(), log("jepsen.util"), log("jepsen.print")] {
        let history = parse(&text.replace("READ", "4")).expect("a history");
        assert_eq!(
            (history.format, history.operations, history.refusals_ignored),
            (Format::JepsenText, 3, 1)
        );
        assert_eq!(verdict(&text.replace("READ", "4")), Overall::Holds);
        assert_eq!(verdict(&text.replace("READ", "nil")), Overall::Holds);
        assert_eq!(verdict(&text.replace("READ", "5")), Overall::Violated);
    }
}

#[test]
fn a_folder_of_jepsens_store_is_a_history() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let store = temporary.path();
    let run = store.join("register").join("20260102T030405.000Z");
    std::fs::create_dir_all(&run).expect("a folder");
    let text = "0\t:invoke\t:write\t4\n0\t:ok\t:write\t4\n";
    std::fs::write(run.join("jepsen.log"), "nothing").expect("a file");
    assert!(import::open(&run, &Options::default()).is_err());
    std::fs::write(run.join("history.txt"), text).expect("a file");
    assert_eq!(import::open(&run, &Options::default()).expect("history.txt").format, Format::JepsenText);
    let edn = "{:process 0, :type :invoke, :f :write, :value 4}{:process 0, :type :ok, :f :write, :value 4}";
    std::fs::write(run.join("history.edn"), edn).expect("a file");
    assert_eq!(import::open(&run, &Options::default()).expect("history.edn").format, Format::Edn);
    let above =
        import::open(&store.join("register"), &Options::default()).expect_err("several runs").to_string();
    assert!(above.contains("check one of them, such as") && above.contains("030405"), "{above}");
}

#[test]
fn two_elements_are_a_value_unless_reads_ask_by_key() {
    let json = |key: &str, write: &str, read: &str| {
        format!(
            "{{\"process\":0,\"type\":\"invoke\",\"f\":\"write\"{key},\"value\":{write}}}\n\
             {{\"process\":0,\"type\":\"ok\",\"f\":\"write\"{key},\"value\":{write}}}\n\
             {{\"process\":1,\"type\":\"invoke\",\"f\":\"read\"{key}}}\n\
             {{\"process\":1,\"type\":\"ok\",\"f\":\"read\"{key},\"value\":{read}}}\n"
        )
    };
    for key in ["", ",\"key\":\"x\""] {
        for value in ["[1,2]", "[1,2,3]", "[\"Anna\",\"Berlin\"]", "[1,[2,3]]", "[1,null]"] {
            assert_eq!(verdict(&json(key, value, value)), Overall::Holds, "{key} {value}");
            assert_eq!(verdict(&json(key, value, "[1,5]")), Overall::Violated, "{key} {value}");
        }
    }
    let cas = |from: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :cas, :value [nil [1 2]]}} {{:process 0, :type :ok, :f :cas, :value [nil [1 2]]}}\n\
             {{:process 0, :type :invoke, :f :cas, :value [{from} [3 4]]}} {{:process 0, :type :ok, :f :cas, :value [{from} [3 4]]}}\n\
             {{:process 1, :type :invoke, :f :read, :value nil}} {{:process 1, :type :ok, :f :read, :value [3 4]}}"
        )
    };
    assert_eq!(verdict(&cas("[1 2]")), Overall::Holds);
    assert_eq!(verdict(&cas("[1 3]")), Overall::Violated);
}

#[test]
fn a_history_may_be_pasted_from_a_page() {
    let lines = ["0 :invoke :write 1", "0 :ok :write 1", ":nemesis :info :start nil", "0 :invoke :read nil"];
    let history = |end: &str, numbered: bool, gap: &str| -> String {
        let lines = lines.iter().copied().chain([end]).zip(1..);
        lines
            .map(|(line, n)| {
                let number = if numbered { format!("{n:>6}\t") } else { String::new() };
                format!("{number}{}\n", line.replace(' ', gap))
            })
            .collect()
    };
    for (numbered, gap) in [(false, " "), (false, "  \t"), (true, " "), (true, "\t")] {
        assert_eq!(verdict(&history("0 :ok :read 1", numbered, gap)), Overall::Holds, "{numbered} {gap:?}");
        assert_eq!(
            verdict(&history("0 :ok :read 2", numbered, gap)),
            Overall::Violated,
            "{numbered} {gap:?}"
        );
    }
    assert!(error("3 wishes\n0 invoke write 1\n").contains("not a history"));
}

#[test]
fn logs_of_several_clients_can_be_put_in_order() {
    let line = |process, kind: &str, f: &str, value: &str, time: u32| {
        format!(
            "{{\"process\": {process}, \"type\": \"{kind}\", \"f\": \"{f}\", \"value\": {value}, \"time\": {time}}}\n"
        )
    };
    let writer = [
        line(0, "invoke", "write", "1", 1_000),
        line(0, "ok", "write", "1", 2_000),
        line(0, "invoke", "write", "2", 5_000),
        line(0, "ok", "write", "2", 6_000),
    ];
    let reader = [line(1, "invoke", "read", "null", 3_000), line(1, "ok", "read", "1", 4_000)].concat();
    let joined = parse(&[writer.concat(), reader].concat()).expect("a history");
    let judged = |history: &import::ImportedHistory| {
        linear::check_imported(history, &linear::Options::default()).verdict
    };
    assert_eq!(judged(&joined), Overall::Violated);
    let sorted = joined.by_time(&Options::default()).expect("each event has a time");
    assert_eq!((judged(&sorted), sorted.times), (Overall::Holds, import::Times::InOrder));
    assert!(sorted.by_time(&Options::default()).is_none());
    // What begins in the instant in which the write ends may still read what was there before.
    let reader = [line(1, "invoke", "read", "null", 2_000), line(1, "ok", "read", "null", 4_000)].concat();
    let joined = parse(&[writer.concat(), reader].concat()).expect("a history");
    let sorted = joined.by_time(&Options::default()).expect("each event has a time");
    assert_eq!((judged(&joined), judged(&sorted)), (Overall::Violated, Overall::Holds));
}

#[test]
fn values_are_taken_as_their_client_means_them() {
    let history = |f: &str, value: &str, end: &str, read: &str| {
        format!(
            "{{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":1}}\n{{\"process\":0,\"type\":\"ok\",\"f\":\"write\"}}\n\
             {{\"process\":0,\"type\":\"invoke\",\"f\":\"{f}\",\"value\":{value}}}\n{{\"process\":0,{end},\"f\":\"{f}\"}}\n\
             {{\"process\":1,\"type\":\"invoke\",\"f\":\"read\"}}\n{{\"process\":1,\"type\":\"ok\",\"f\":\"read\",\"value\":{read}}}\n"
        )
    };
    let ok = "\"type\":\"ok\"";
    for (f, value, end, read, expected) in [
        ("write", "5.0", ok, "5", Overall::Holds),
        ("write", "5.5", ok, "5", Overall::Violated),
        ("write", "\"\"", ok, "\"\"", Overall::Holds),
        ("write", "\"\"", ok, "null", Overall::Violated),
        ("write", "{\"a\":1}", ok, "{\"a\":1}", Overall::Holds),
        // A boolean is the answer: it was refused although 1 was there, or because 1 was not 2.
        ("cas", "[1,3]", "\"type\":\"ok\",\"value\":false", "1", Overall::Violated),
        ("cas", "[2,3]", "\"type\":\"ok\",\"value\":false", "1", Overall::Holds),
        ("cas", "[1,3]", "\"type\":\"ok\",\"value\":true", "3", Overall::Holds),
        ("cas", "[1,3]", "\"type\":\"fail\",\"error\":\"precondition-failed\"", "1", Overall::Violated),
        ("cas", "[1,3]", "\"type\":\"fail\",\"error\":\"timeout\"", "1", Overall::Holds),
    ] {
        let text = history(f, value, end, read);
        assert_eq!(verdict(&text), expected, "{text}");
    }
}

#[test]
fn errors_say_what_it_is_called_here() {
    let line = |f: &str| format!("{{\"process\":0,\"type\":\"invoke\",\"f\":\"{f}\",\"value\":1}}\n");
    assert!(error(&line("set")).ends_with("here it is `write` of a register, or `put` of a string"));
    assert!(error(&line("delete")).ends_with("here it is a `write` of null"));
    let spans = "{\"op\":\"write\",\"start\":1,\"end\":2}\n";
    assert!(error(spans).contains("An operation needs two lines"), "{}", error(spans));
    let cut = format!("{}{{\"process\":0,\"type\":\"ok\",\"f\":\"wri", line("write"));
    assert!(error(&cut).ends_with("remove this last line if it is truncated"), "{}", error(&cut));
}
