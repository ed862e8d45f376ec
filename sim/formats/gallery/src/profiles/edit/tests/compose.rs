//! Tests changes in Compose projects.

use super::Case;

const AOF: &str = "appendonly yes";
const FILE: &str = "/p/compose.yaml";

/// Asserts the change in a project whose service `db` has these lines, beside a `cache` with the same server.
#[track_caller]
fn in_service(words: &str, lines: &str, old: &str, new: &str) {
    let lines = lines.replace('\n', "\n    ");
    let text = format!(
        "services:\n  db:\n    {lines}\n  cache:\n    image: redis\n    command: redis-server --appendonly no\n"
    );
    Case::new(words, &[(FILE, &text)]).of(&["db"], &["cache"]).replaces(old, new);
}

#[test]
fn an_option_that_no_file_mentions_joins_the_command() {
    for (command, old, new) in [
        ("redis-server /a.conf # é", "/a.conf", "/a.conf --appendonly yes"),
        ("\"redis-server --port 1\"", "--port 1", "--port 1 --appendonly yes"),
        ("'--port 1'", "--port 1", "--port 1 --appendonly yes"),
        (">\n  redis-server\n  --port 1", "--port 1", "--port 1 --appendonly yes"),
        ("[redis-server, /é.conf]", ".conf]", ".conf, \"--appendonly\", \"yes\"]"),
        ("[redis-server, --save, '']", "'']", "'', \"--appendonly\", \"yes\"]"),
        ("\n  - redis-server\n  - /a.conf", "/a.conf", "/a.conf\n      - \"--appendonly\"\n      - \"yes\""),
        ("\n- redis-server", "- redis-server", "- redis-server\n    - \"--appendonly\"\n    - \"yes\""),
        ("sh -c 'sleep 1; redis-server /a.conf'", "/a.conf", "/a.conf --appendonly yes"),
        ("[sh, -c, \"exec redis-server /a.conf 2> /log\"]", "/a.conf", "/a.conf --appendonly yes"),
        (
            "\n- sh\n- -c\n- |\n  redis-server -v\n  exec redis-server \\\n    /a.conf --port 1",
            "/a.conf",
            "/a.conf --appendonly yes",
        ),
        ("\n- sh\n- -c\n- >\n  exec redis-server\n  /a.conf", "/a.conf", "/a.conf --appendonly yes"),
    ] {
        in_service(AOF, &format!("image: own\ncommand: {command}"), old, new);
    }
}

#[test]
fn a_service_without_a_command_gets_one_only_with_a_known_image() {
    in_service(
        AOF,
        "image: redis:7",
        "redis:7",
        "redis:7\n    command: [\"redis-server\", \"--appendonly\", \"yes\"]",
    );
    let text = "services:\n  db: {image: bitnami/redis}\n";
    assert_eq!(Case::new(AOF, &[(FILE, text)]).of(&["db"], &[]).after(), "Nowhere");
    let files = [(FILE, "services:\n  db: {image: 'mariadb:10'}\n")];
    let case = Case { server: Some("mariadb"), ..Case::new("sync_binlog", &files) };
    case.of(&["db"], &[]).replaces("'}", "', command: [\"mariadbd\", \"--sync_binlog=1\"]}");
}

#[test]
fn the_running_value_decides_on_an_option_that_no_file_mentions() {
    let files = [(FILE, "services:\n  db:\n    image: postgres\n    command: postgres -c a=b\n")];
    let case = || Case::new("`synchronous_commit=on`", &files).of(&["db"], &[]);
    assert_eq!(case().after(), "Needless");
    case().running("synchronous_commit", "off").replaces("a=b", "a=b -c synchronous_commit=on");
    assert_eq!(
        Case::new("sync_binlog", &files).of(&["db"], &[]).running("sync_binlog", "1").after(),
        "Needless"
    );
}

#[test]
fn an_option_goes_into_a_mounted_file_or_a_mounted_script() {
    let compose = "services:\n  db: {image: own, volumes: ['./conf:/etc/conf:ro']}\n";
    let files = [
        (FILE, compose),
        ("/p/conf/my.cnf", "[client]\r\n[mysqld]\r\nport = 1\r\n"),
        ("/p/my.cnf", "[mysqld]\n"),
    ];
    Case::new("sync_binlog", &files).of(&["db"], &[]).replaces("port", "sync_binlog = 1\r\nport");
    let script = "chown mysql /d\nx=$(mysqld --version)\nmysqld --defaults-file=/a $more --user a &\n";
    let files = [(FILE, compose), ("/p/conf/start.sh", script)];
    Case::new("sync_binlog", &files).of(&["db"], &[]).replaces("$more", "$more --sync_binlog=1");
    let files = [(FILE, compose), ("/p/conf/haproxy.cfg", "defaults\n    mode tcp\n")];
    let line = "defaults\n    default-server on-marked-down shutdown-sessions";
    Case::new("on-marked-down", &files).of(&["db"], &[]).replaces("defaults", line);
}

#[test]
fn a_data_folder_moves_from_a_tmpfs_to_a_volume() {
    let words = "instead of the tmpfs";
    let old = "tmpfs:\n      - /data:size=1g";
    in_service(words, "image: own\ntmpfs:\n  - /data:size=1g", old, "volumes: [/data]");
    in_service(words, "image: own\ntmpfs: /data", "tmpfs: /data", "volumes: [/data]");
    in_service(words, "volumes: [./a:/a]\ntmpfs: [/data]", "/a]\n    tmpfs: [/data]", "/a, /data]");
    let old = "/a]\n    tmpfs:\n      - /data\n";
    in_service(words, "volumes: [./a:/a]\ntmpfs:\n  - /data\n  - /run", old, "/a, /data]\n    tmpfs:\n");
}

#[test]
fn an_option_can_become_a_variable() {
    for (lines, old, new) in [
        ("image: own", "own", "own\n    environment: {ETCD_QUOTA_BACKEND_BYTES: \"8589934592\"}"),
        ("environment:\n  A: b", "A: b", "A: b\n      ETCD_QUOTA_BACKEND_BYTES: \"8589934592\""),
        ("environment: [A=b]", "A=b", "A=b, ETCD_QUOTA_BACKEND_BYTES=8589934592"),
    ] {
        in_service("quota-backend-bytes", lines, old, new);
    }
}

#[test]
fn a_variable_is_changed_where_its_value_is_written() {
    in_service(AOF, "command: a --appendonly ${AOF:-no}", ":-no", ":-yes");
    in_service(AOF, "command: a --appendonly ${APPENDONLY:-no}", ":-no", ":-yes");
    in_service(AOF, "command: a --appendonly ${OFF:-yes}", "${OFF:-yes}", "yes");
    in_service(AOF, "command: a --appendonly $$LOG\nenvironment: {LOG: 'no'}", "'no'", "'yes'");
    in_service(AOF, "command: a --appendonly $$LOG\nenvironment: ['LOG=${AOF:-no}']", ":-no", ":-yes");
    in_service(AOF, "command: a --appendonly $$X --rdbchecksum $$X\nenvironment: {X: 'no'}", "$$X", "yes");
    let db = "services:\n  db: {command: 'a --appendonly ${AOF:-yes}'}\n";
    let variables = ("/p/.env", "MY_AOF=no\nAOF=no\n");
    Case::new(AOF, &[(FILE, db), variables]).of(&["db"], &[]).replaces("\nAOF=no", "\nAOF=yes");
    let both = format!("{db}  cache: {{command: 'a --appendonly $AOF'}}\n");
    Case::new(AOF, &[(FILE, &both), variables]).of(&["db"], &["cache"]).replaces("${AOF:-yes}", "yes");
}

#[test]
fn a_bystander_keeps_what_it_shares() {
    let anchored =
        "x-a: &a\n  command: redis-server --appendonly no\nservices:\n  db:\n    <<: *a\n  cache: {<<: *a}\n";
    let files = [(FILE, anchored)];
    Case::new(AOF, &files).of(&["db", "cache"], &[]).replaces("only no", "only yes");
    Case::new(AOF, &files)
        .of(&["db"], &["cache"])
        .replaces("*a\n", "*a\n    command: redis-server --appendonly yes\n");
    let service = |name, file| format!("  {name}: {{command: redis-server /c/{file}, volumes: [./c:/c]}}\n");
    let conf = "appendonly no\n";
    let shared = format!("services:\n{}{}", service("db", "redis.conf"), service("cache", "redis.conf"));
    let files = [(FILE, &*shared), ("/p/c/redis.conf", conf)];
    Case::new(AOF, &files).of(&["db"], &["cache"]).replaces(".conf,", ".conf --appendonly yes,");
    let apart = format!("services:\n{}{}", service("db", "db.conf"), service("cache", "redis.conf"));
    let files = [(FILE, &*apart), ("/p/c/db.conf", conf), ("/p/c/redis.conf", conf)];
    Case::new(AOF, &files).of(&["db"], &["cache"]).replaces("only no", "only yes");
}

#[test]
fn the_last_file_with_a_command_gets_the_change() {
    let files = [
        (FILE, "services:\n  db: {command: redis-server --appendonly no}\n"),
        ("/p/more.yaml", "services:\n  db: {command: redis-server --port 1}\n"),
    ];
    Case::new(AOF, &files).of(&["db"], &[]).replaces("--port 1", "--port 1 --appendonly yes");
}

#[test]
fn a_restart_policy_is_added_or_replaced_but_never_weakened() {
    let words = "restart: unless";
    in_service(
        words,
        "image: a # b\ndepends_on:\n  c:\n    restart: true",
        "# b",
        "# b\n    restart: unless-stopped",
    );
    in_service(words, "restart: \"no\"", "\"no\"", "\"unless-stopped\"");
    in_service(words, "restart: on-failure:3", "on-failure:3", "unless-stopped");
    let text =
        "x-a: &a {restart: 'no'}\nservices:\n  db: {<<: *a}\n  job: {<<: *a}\n  up: {restart: always}\n";
    Case::new(words, &[(FILE, text)])
        .of(&["db", "up"], &["job"])
        .replaces("*a}", "*a, restart: unless-stopped}");
}

#[test]
fn a_password_is_copied_as_it_is_written() {
    in_service(
        "masterauth",
        "command: redis-server --requirepass ${WORD}",
        "--req",
        "--masterauth ${WORD} --req",
    );
}

#[test]
fn a_repair_runs_before_the_server() {
    let repair = "echo y | redis-check-aof --fix appendonlydir/appendonly.aof.manifest \
                  || echo y | redis-check-aof --fix appendonlydir/*.incr.aof || true";
    in_service("check-aof", "command: [sh, -c, 'a; exec redis-server']", "exec", &format!("{repair}; exec"));
    let wrapped = format!("sh -c '{repair}; exec docker-entrypoint.sh \"$$@\"' sh redis-server");
    in_service("check-aof", "image: redis\ncommand: redis-server", "redis-server", &wrapped);
    let wrapped = format!(r#"["sh", "-c", "{repair}; exec \"$$@\"", "sh", redis"#);
    in_service("check-aof", "command: [redis-server]", "[redis", &wrapped);
}
