//! Imports a Compose file whose server starts with a script, and checks the result as its user sees it.

use crate::{Options, import};

const BASE: &str = "appendonly no\nmin-replicas-to-write 1\n";

/// Returns the server's options and what is not understood. The variables `UNSET` and `PASSWORD` have no known value.
fn imported(image: &str, script: &str) -> (String, String) {
    let folder = tempfile::tempdir().expect("there is room");
    let compose = format!(
        "services:\n  primary:\n    image: '{image}'\n    entrypoint: [sh, /start.sh]\n    environment: [UNSET=$UNSET, PASSWORD=$PASSWORD]\n    \
         volumes: ['./base.conf:/base.conf', './start.sh:/start.sh']\n  other: {{image: '{image}', command: --replicaof primary 6379}}\n"
    );
    let script =
        format!(": $UNSET $PASSWORD; cp /base.conf /r.conf\n{script}\nexec redis-server /r.conf $FLAGS\n");
    for (name, text) in [("compose.yaml", &*compose), ("base.conf", BASE), ("start.sh", &script)] {
        std::fs::write(folder.path().join(name), text).expect("there is room");
    }
    let options = Options {
        from: vec![folder.path().join("compose.yaml")],
        out: folder.path().join("out"),
        ..Options::default()
    };
    let report = import(&options).unwrap_or_else(|error| panic!("{script}\n{error}")).to_json();
    let entries = report["not_understood"]
        .as_array()
        .expect("it is a list")
        .iter()
        .filter(|entry| entry["may_matter"] == true);
    let entries: Vec<String> = entries
        .map(|entry| format!("{}: {}: {}", entry["line"], entry["name"], entry["why"]).replace('"', ""))
        .collect();
    (report["nodes"][0]["lines"].to_string(), entries.join("\n"))
}

fn assert_reported(image: &str, cases: &[(&str, &str)]) {
    let is_missed = |(script, expected): &(&str, &str)| {
        let (_, entries) = imported(image, script);
        (!entries.contains(expected)).then(|| format!("{script}\n  lacks {expected:?} in {entries:?}"))
    };
    let missed: Vec<String> = cases.iter().filter_map(is_missed).collect();
    assert!(missed.is_empty(), "{}", missed.join("\n"));
}

#[test]
fn an_option_that_is_not_implemented_is_named_with_its_line() {
    assert_reported(
        "redis:7.2",
        &[
            ("grep -o 'appendonly.*' /base.conf > /r.conf", "2: grep -o: we do not imitate"),
            ("cp -n /dev/null /r.conf", "2: cp -n"),
            ("sed -z -i s/no/yes/ /r.conf", "2: sed -z"),
            ("set -o noclobber", "2: set -o noclobber"),
            ("env -i true", "2: env -i"),
            ("sort -o /r.conf /base.conf", "2: sort"),
        ],
    );
}

#[test]
fn what_an_unknown_condition_may_change_is_reported() {
    let condition = "under a condition";
    assert_reported(
        "redis:7.2",
        &[
            ("[ -n \"$UNSET\" ] && echo 'min-replicas-to-write 2' >> /r.conf", condition),
            ("[ \"$UNSET\" = a ] && grep -v min /base.conf > /r.conf", condition),
            ("[ \"$UNSET\" = a ] && sed -i /min/d /r.conf", condition),
            ("[ \"$UNSET\" = a ] && echo 'requirepass something' >> /r.conf", condition),
            ("f() { [ \"$UNSET\" = a ] && return; echo 'appendonly yes' >> /r.conf; }; f", condition),
            (
                "FLAGS='--appendonly yes'; [ \"$UNSET\" = a ] && FLAGS=; set -- --hz 5; FLAGS=\"$* $FLAGS\"",
                "`FLAGS`",
            ),
            ("V=no; [ \"$(id -u)\" = 0 ] && V=yes; echo appendonly $V >> /r.conf", "`V`"),
            ("[ \"$UNSET\" = a ] && exec redis-server", "its options depend on a condition"),
            ("echo 'appendonly yes' > \"$UNSET\"", "its name is not known"),
            (
                "[ \"$UNSET\" = a ] && echo 'timeout client 1s' > /h.cfg; haproxy -f /h.cfg &",
                "haproxy: a script writes",
            ),
            ("echo port $((12758 / 2)) >> /r.conf", "`arithmetic`"),
            ("(sleep 5; echo 'appendonly yes' >> /r.conf) &", "in the background"),
        ],
    );
}

#[test]
fn commands_that_fail_in_the_container_are_reported() {
    assert_reported(
        "redis:7.2",
        &[
            ("sed -i s/no/yes/ /base.conf", "mounted by itself"),
            ("[[ a = a ]] && echo 'appendonly yes' >> /r.conf", "lacks `[[`"),
            ("echo -e 'appendonly yes' >> /r.conf", "`echo`"),
            ("set -e; grep -q none /r.conf", "2: a script: as far as we can tell, it fails here"),
            ("redis-server --port 7000", "only after the previous server"),
        ],
    );
}

#[test]
fn the_image_decides_how_sh_reads_backslashes() {
    let script = "echo '# a\\nappendonly yes' >> /r.conf";
    assert!(imported("redis:7.2", script).0.contains("appendonly yes"));
    assert!(!imported("redis:7.2-alpine", script).0.contains("appendonly yes"));
    assert_reported("example/own-redis:1", &[(script, "`echo`")]);
}

#[test]
fn unknown_values_that_change_nothing_that_matters_are_not_reported() {
    for script in [
        "[ -n \"$PASSWORD\" ] && echo \"masterauth $PASSWORD\" >> /r.conf",
        "[ \"$UNSET\" = 1 ] && echo 'loglevel debug' >> /r.conf && date >> /tmp/log",
        "[ \"$(id -u)\" = 0 ] && exec gosu redis redis-server /r.conf",
        "[ -n \"$UNSET\" ] || { echo 'it is not set' >&2; exit 1; }",
        "printf '%-10s\\n' starting; command -v redis-server > /dev/null",
        "until redis-cli -h other info | grep -o 'role.*'; do N=$((N + 1)); sleep 1; done",
        "A=$(until getent hosts primary | awk '{ print $1; exit }' | grep .; do sleep 1; done); echo replica-announce-ip $A >> /r.conf",
        "ln -sf /usr/share/zoneinfo/UTC /etc/localtime && echo 'appendonly no' >> /r.conf",
        "T=$(mktemp); grep -v '^#' /r.conf > \"$T\"; mv \"$T\" /r.conf",
        "echo \"replica-announce-ip $(hostname -i | awk '{print $1}')\" >> /r.conf; sed -i 's/^port .*//' /r.conf",
    ] {
        let (lines, entries) = imported("redis:7.2", script);
        assert_eq!(entries, "", "{script}");
        assert!(lines.contains("min-replicas-to-write 1"), "{script}\n{lines}");
    }
}

#[test]
fn a_command_on_a_path_that_may_be_missing_is_not_taken_to_succeed() {
    let condition = "under a condition";
    assert_reported(
        "redis:7.2",
        &[
            ("if cd /data/overrides 2>/dev/null; then echo 'appendonly yes' >> /r.conf; fi", condition),
            ("if chown redis appendonly.aof; then echo 'appendonly yes' >> /r.conf; fi", condition),
            ("chgrp redis /r.conf /var/lib/redis && echo 'appendonly yes' >> /r.conf", condition),
            ("cd /; cd /data/more || true; echo 'appendonly yes' >> r.conf", "its name is not known"),
            ("cd /; cd /data/more 2>/dev/null; echo 'appendonly yes' >> r.conf", "its name is not known"),
            ("cd /; if ! cd /data/more; then echo 'appendonly yes' >> r.conf; fi", condition),
            ("set -e; chmod 600 missing.conf", "it fails here"),
            ("set -e; dos2unix /missing.conf", "it fails here"),
            ("set -e; cd /tmp/missing", "it fails here"),
        ],
    );
    let (lines, entries) =
        imported("redis:7.2", "chmod 600 /tmp/missing && echo 'appendonly yes' >> /r.conf");
    assert!(entries.is_empty() && !lines.contains("appendonly yes"), "{entries}{lines}");
}

#[test]
fn a_script_may_rely_on_the_folders_of_its_image() {
    for script in [
        "chown -R redis:redis /data /r.conf && chmod -x /r.conf && cd /data && echo 'appendonly yes' >> /r.conf",
        "set -e; chown redis /var/log; cd /usr/local/etc; echo 'appendonly yes' > a; cat a >> /r.conf",
        "cd /usr/local/etc || exit 1; echo 'appendonly yes' > a; cat /usr/local/etc/a >> /r.conf",
        "if ! cd /usr/local/etc; then exit 1; fi; echo 'appendonly yes' > a; cat /usr/local/etc/a >> /r.conf",
        "cd /usr/local/etc && true && touch a || exit 1; touch b; echo 'appendonly yes' >> /r.conf",
        "chown redis /data/dump.rdb || true; echo 'appendonly yes' >> /r.conf",
    ] {
        let (lines, entries) = imported("redis:7.2", script);
        assert!(entries.is_empty() && lines.contains("appendonly yes"), "{script}\n{entries}\n{lines}");
    }
}
