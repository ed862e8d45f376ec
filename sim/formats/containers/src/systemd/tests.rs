use super::*;

fn parse(name: &str, texts: &[&str]) -> Unit {
    let fragment =
        |(text, number): (&&str, u32)| Fragment { file: format!("file-{number}"), text: (*text).to_owned() };
    Unit::parse(name, "db1.example.org", &[], &Vec::from_iter(texts.iter().zip(1..).map(fragment)))
}

fn arguments(unit: &Unit) -> Vec<Vec<String>> {
    unit.lines(Step::Start).iter().map(|line| line.arguments(&unit.execution.environment)).collect()
}

#[test]
fn a_drop_in_overrides_values_and_resets_lists() {
    let packaged = "[Service]\nExecStart=/bin/old\nRestart=always\nTimeoutSec=1min 30s\nEnvironment=A=1 B=2";
    let own = "\u{feff}[Service]\r\nExecStart=\r\nExecStart=/bin/new \\\r\n# a comment\r\n  ${B}\r\nTimeoutStopSec=0\r\nEnvironment=B=3\r\n";
    let unit = parse("a.service", &[packaged, own]);
    assert_eq!(arguments(&unit), [["/bin/new", "3"]]);
    assert_eq!((unit.start_timeout, unit.stop_timeout), (Some(Duration::from_secs(90)), None));
    assert_eq!(unit.restart, Restart::Always);
    assert_eq!(unit.refused, []);
}

#[test]
fn variables_become_words_by_the_way_in_which_they_are_written() {
    let text = r#"[Service]
Environment="LIST=-a 'b c'" EMPTY=
ExecStart=run $LIST ${LIST} $EMPTY ${EMPTY} x$LIST $$HOME \; ; -:@/bin/sh name $LIST"#;
    let unit = parse("a.service", &[text]);
    let expected = [&["run", "-a", "b c", "-a 'b c'", "", "x$LIST", "$HOME", ";"][..], &["name", "$LIST"]];
    assert_eq!(arguments(&unit), expected);
    let second = &unit.lines(Step::Start)[1];
    assert!(second.may_fail && second.program == "/bin/sh");
}

#[test]
fn a_template_gets_its_instance_and_its_host() {
    let unit = parse(
        "db@15-main.service",
        &["[Service]\nExecStart=/bin/%p %i %I %H %l 5%%\nRuntimeDirectory=db-%i"],
    );
    assert_eq!(arguments(&unit), [["/bin/db", "15-main", "15/main", "db1.example.org", "db1", "5%"]]);
    assert_eq!(unit.folders[0].path, "/run/db-15-main");
}

#[test]
fn a_directive_is_never_dropped_in_silence() {
    let text = "[Unit]\nDescription=a\nUpholds=b.service\n[Service]\nType=dbus\nRestart=sometimes\nRestartSteps=3\nExecStart=/bin/a %m\n\
                SystemCallFilter=@system-service\nStartLimitIntervalSec=0\nStartLimitBurst=2\nNice=1\nLogsDirectory=a";
    let unit = parse("a.service", &[text]);
    let lines =
        |all: &[Omission]| Vec::from_iter(all.iter().map(|it| format!("{} {}", it.place.line, it.name)));
    assert_eq!(lines(&unit.refused), ["3 Upholds", "5 Type", "6 Restart", "7 RestartSteps", "8 ExecStart"]);
    assert_eq!(lines(&unit.unenforced), ["9 SystemCallFilter", "10 StartLimitIntervalSec"]);
    assert_eq!((unit.start_interval, unit.start_burst, unit.folders.len()), (Duration::from_secs(10), 2, 1));
}

#[test]
fn the_manager_sets_the_defaults() {
    let text = "[Manager]\nDefaultTimeoutStopSec=5s\nDefaultTimeoutStartSec=7s\nRuntimeWatchdogSec=30\nLogLevel=info".to_owned();
    let own = Fragment { file: String::new(), text: "[Service]\nType=oneshot\nExecStart=/bin/a".to_owned() };
    let unit = Unit::parse("a.service", "", &[Fragment { file: String::new(), text }], &[own]);
    assert_eq!((unit.stop_timeout, unit.start_timeout), (Some(Duration::from_secs(5)), None));
    assert_eq!(Vec::from_iter(unit.refused.iter().map(|it| &it.name)), ["RuntimeWatchdogSec"]);
}

#[test]
fn each_policy_restarts_after_the_ends_that_the_manual_lists() {
    let outcomes =
        [Outcome::Success, Outcome::ExitCode, Outcome::Signal, Outcome::Timeout, Outcome::Watchdog];
    for (policy, expected) in [
        ("no", "-----"),
        ("always", "XXXXX"),
        ("on-success", "X----"),
        ("on-failure", "-XXXX"),
        ("on-abnormal", "--XXX"),
        ("on-abort", "--X--"),
        ("on-watchdog", "----X"),
    ] {
        let unit = parse("a.service", &[&format!("[Service]\nRestart={policy}")]);
        let marks =
            String::from_iter(outcomes.map(|it| if unit.restarts_after(it, None) { 'X' } else { '-' }));
        assert_eq!(marks, expected, "{policy}");
    }
    assert!(
        !parse("a.service", &["[Service]\nRestart=always\nRestartPreventExitStatus=1 SIGKILL"])
            .restarts_after_kill()
    );
    assert!(
        !parse("a.service", &["[Service]\nRestart=on-failure\nSuccessExitStatus=KILL"]).restarts_after_kill()
    );
}

#[test]
fn one_triggering_condition_is_enough() {
    let unit = parse(
        "a.service",
        &["[Unit]\nConditionPathExists=|/a\nConditionPathExists=|/b\nAssertPathExists=!/c"],
    );
    let unmet = |existing: &str| unit.unmet_condition(|_, path| existing.contains(path)).map(|it| &*it.path);
    assert_eq!([unmet("/b"), unmet(""), unmet("/a /c")], [None, Some("/a"), Some("/c")]);
}

#[test]
fn an_environment_file_is_no_shell_script() {
    let text = "# A=1\r\nexport B=2\nC = \"x \\\"y\\\" $D\"\nE=a \"b\" # c \nF='1\n2'\nG=a\\\nb\nH=";
    let read =
        Vec::from_iter(environment_file(text).into_iter().map(|(name, value)| format!("{name}={value}")));
    assert_eq!(read, ["C=x \"y\" $D", "E=a \"b\" # c", "F=1\n2", "G=ab", "H="]);
}
