//! Tests that the clients and the monitors neither flood a server with logins nor delay its shutdown.

use firedrill_checkers::record::{Fact, Records};
use firedrill_engine::backends::Backend;
use firedrill_engine::run::Detail;
use firedrill_engine::scenario::load_text;
use serde_json::json;

/// A server that speaks just enough of Redis's protocol. `db-1` is the primary, except from its 3rd to its 9th second. After
/// SIGTERM, it refuses new logins and waits for its sessions, as PostgreSQL does. `EACH_TURN` runs before it serves a socket.
const SERVER: &str = r#"
use IO::Socket; use IO::Select; $| = 1;
$number = $ARGV[0]; $began = time;
$SIG{TERM} = sub { $refuses = 1; $stops = 1 };
$listener = IO::Socket::INET->new(LocalPort => 1, Listen => 99, ReuseAddr => 1);
$all = IO::Select->new($listener);
until ($stops && $all->count == 1) {
    for $socket ($all->can_read(1)) {
        $age = time - $began;
        EACH_TURN;
        if ($socket == $listener) { $new = $listener->accept; $refuses ? $new->close : $all->add($new); print "login\n"; next }
        if (!sysread $socket, $_, 9999) { $all->remove($socket); $socket->close; next }
        print "request during the shutdown\n" if $stops;
        $role = $number == 1 && ($age < 3 || $age >= 9) ? "master" : "slave";
        $info = "role:$role\r\n";
        print "write after the outage\n" if /RPUSH/ && $age >= 9;
        syswrite $socket, /ROLE/ ? "*1\r\n+$role\r\n" : /INFO/ ? "\$" . length($info) . "\r\n$info\r\n"
            : $role eq "slave" ? "-READONLY no\r\n" : /RPUSH/ ? ":1\r\n" : "*0\r\n";
    }
}
print "has shut down\n"; sleep
"#;

/// Runs two of those servers for 12 s, with a probe every 50 ms during the outage.
fn run(each_turn: &str) -> Records {
    let script = format!("{{% raw %}}{}{{% endraw %}}", SERVER.replace("EACH_TURN", each_turn));
    let process = json!({
        "port": 1, "command": ["perl", "-e", script, "{{ number }}"], "status": {"protocol": "redis", "every": "200ms"},
    });
    let scenario = json!({
        "name": "a", "workload": {"append": {"clients": 1, "rate": "5/s"}}, "duration": "12s", "seeds": "1",
        "probe": {"every": "100ms", "deadline": "1s", "resolution": "100ms"},
        "system": {"programs": {"machines": {"db": {"count": 2, "processes": {"db": process}}}, "client": {"protocol": "redis"}}},
    });
    let scenario = load_text(&scenario.to_string(), "a.json").unwrap().scenario;
    Backend::Binary.run(&scenario, 1, &Detail { notes: true, ..Detail::default() }).records
}

fn count(records: &Records, line: &str) -> usize {
    records.observations.iter().filter(|it| matches!(&it.fact, Fact::Note(text) if text == line)).count()
}

#[test]
fn an_outage_costs_a_few_logins_however_many_probes_it_gets() {
    let records = run("");
    assert!(count(&records, "write after the outage") > 0);
    assert!((1..=40).contains(&count(&records, "login")), "{}", count(&records, "login"));
}

#[test]
fn a_kept_session_gets_no_write_if_the_new_primary_refuses_logins() {
    assert_eq!(count(&run("$refuses = $age >= 6"), "write after the outage"), 0);
}

#[test]
fn no_monitor_or_scout_delays_a_shutdown_that_begins_inside_the_machine() {
    let records = run("kill TERM => $$ if $number == 2 && $age >= 6 && !$stops");
    assert_eq!(count(&records, "has shut down"), 1);
    // The requests that were under way still arrive.
    assert!(count(&records, "request during the shutdown") <= 3);
}

#[test]
fn a_loop_that_repeats_a_failed_lookup_cannot_spin() {
    let lookups = r#"if ($number == 2 && $age >= 2 && !$count) {
        $end = time + 2; 1 while !gethostbyname("nowhere") && ++$count < 1500 && time < $end;
        print "paced\n" if $count < 1500 }"#;
    assert_eq!(count(&run(lookups), "paced"), 1);
}
