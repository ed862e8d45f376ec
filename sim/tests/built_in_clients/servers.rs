//! Runs the built-in clients against real servers in virtual time, and compares them with the clients in Python.

use crate::user::Folder;
use serde_json::{Value, json};

const SCENARIOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios");

/// Runs one seed of a system with a light load, and returns its first recovery time in ms. The run must end with this code.
#[track_caller]
fn recovery(name: &str, system: &Value, patch: &Value, code: i32) -> f64 {
    let folder = Folder::new(&format!("built-in-{name}"));
    let mut scenario = json!({
        "name": name, "system": system, "workload": {"append": {"clients": 2, "rate": "5/s", "op_timeout": "1s"}},
        "probe": {"every": "200ms", "deadline": "1s"}, "duration": "14s", "seeds": "1",
        "faults": [{"crash": {"target": "primary", "at": "3s", "restart_after": "5s"}}],
        "expect": ["rto.max <= 10s", "rpo.writes_max == 0", "linearizable"],
    });
    firedrill_engine::scenario::merge(&mut scenario, patch);
    folder.write("a.json", &scenario.to_string());
    let printed = folder.run("run a.json --real --format jsonl", code);
    let run: Value = serde_json::from_str(printed.lines().next().expect("a line")).expect("it is one run");
    let time = run["measurement"]["rto"]["first"]["ms"].as_f64().expect("the recovery was measured");
    println!("{name}: {time} ms");
    time
}

/// Both clients must pass, with recovery times within the tolerance. They differ because each run has its own timing.
#[track_caller]
fn assert_agree(
    name: &str,
    system: impl Fn(Value) -> Value,
    clients: [Value; 2],
    patch: &Value,
    tolerance_ms: f64,
) {
    let [built_in, library] = clients;
    let built_in = recovery(name, &system(built_in), patch, 0);
    let library = recovery(&format!("{name}-library"), &system(library), patch, 0);
    assert!((built_in - library).abs() <= tolerance_ms, "built in {built_in} ms, library {library} ms");
}

fn registers() -> Value {
    json!({"append": null, "register": {"clients": 2, "rate": "10/s", "op_timeout": "1s", "keys": 2}})
}

#[test]
#[ignore = "needs the packages etcd-server and python3"]
fn etcd_recovers_as_it_does_with_the_client_in_python() {
    let system = |client: Value| {
        let by_status = json!({"log": null, "ready": {"matches": "primary|replica", "protocol": "etcd"}, "status": {"protocol": "etcd"}});
        let process = if client.is_object() { by_status } else { json!({}) };
        let programs = json!({"client": client, "machines": {"etcd": {"processes": {"etcd": process}}}});
        json!({"from": format!("{SCENARIOS}/etcd/deployment.json"), "programs": programs})
    };
    let mut workload = registers();
    workload["register"]["cas"] = json!("30%");
    workload["register"]["removes"] = json!("20%");
    let patch = json!({ "workload": workload });
    assert_agree(
        "etcd",
        system,
        [json!({"protocol": "etcd", "library": null, "environment": null}), json!("etcd")],
        &patch,
        1_500.0,
    );
}

#[test]
#[ignore = "needs the packages zookeeper and python3-kazoo"]
fn zookeeper_recovers_as_it_does_with_kazoo() {
    let mut workload = registers();
    workload["register"]["cas"] = json!("30%");
    workload["register"]["removes"] = json!("20%");
    let systems = ["built-in-client/", ""]
        .map(|folder| json!(format!("{SCENARIOS}/zookeeper/{folder}deployment.json")));
    assert_agree("zookeeper", |system| system, systems, &json!({ "workload": workload }), 1_500.0);
}

#[test]
#[ignore = "needs the packages redis-server and python3-redis"]
fn sentinel_recovers_as_it_does_with_redis_py() {
    let system = |client| json!({"sentinel": {"down-after-milliseconds": 2000, "real": {"client": client}}});
    let fault = json!({"crash": {"target": "primary", "at": "12s", "forever": true}});
    let patch = json!({"faults": [fault], "duration": "24s", "expect": ["failovers == 1"]});
    assert_agree(
        "sentinel",
        system,
        [json!({"protocol": "redis-sentinel"}), json!("redis-py")],
        &patch,
        1_500.0,
    );
}

#[test]
#[ignore = "needs redis-server, and redis-py 8 in PYTHONPATH"]
fn a_cluster_recovers_as_it_does_with_redis_py() {
    let system = |client| json!({"cluster": {"cluster-node-timeout": "2s", "real": {"client": client}}});
    let fault = json!({"crash": {"target": "primary", "at": "12s", "forever": true}});
    let patch = json!({"faults": [fault], "duration": "24s", "expect": ["failovers == 1"]});
    assert_agree(
        "cluster",
        system,
        [json!({"protocol": "redis-cluster"}), json!("redis-py")],
        &patch,
        1_500.0,
    );
}

#[test]
#[ignore = "needs the packages postgresql, pgbouncer and python3-psycopg2"]
fn both_clients_have_a_final_state_behind_pgbouncer() {
    let set_up = "initdb -N -D pg -U postgres -A scram-sha-256 --pwfile password --wal-segsize 1";
    let db = json!({
        "port": 5432, "files": {"password": "secret", "access": "host all all all scram-sha-256"}, "set_up": [set_up],
        "command": "postgres -D pg -h 0.0.0.0 -k /tmp -c shared_buffers=16MB -c hba_file=/data/access",
        "ready": {"protocol": "postgresql", "password": "secret"}, "status": {"protocol": "postgresql", "password": "secret"},
    });
    let settings = "[databases]\n* = host=db-1\n[pgbouncer]\nlisten_addr = *\nauth_type = scram-sha-256\nauth_file = users\n\
                    pool_mode = transaction\nserver_login_retry = 1\n";
    let pool = json!({
        "role": "service", "port": 6432, "files": {"pool.ini": settings, "users": "\"postgres\" \"secret\"\n"},
        "command": "pgbouncer pool.ini", "ready": {"matches": "process up"},
    });
    let system = |client| {
        json!({"programs": {
            "needs": {"postgres": "postgresql", "pgbouncer": "pgbouncer"}, "path": ["/usr/lib/postgresql/*/bin"], "client": client,
            "machines": {"db": {"processes": {"db": db}}, "pool": {"processes": {"pool": pool}}},
        }})
    };
    let clients = [
        json!({"protocol": "postgresql", "password": "secret", "servers": ["pool-1:6432"]}),
        json!({"library": "postgresql", "environment": {"SERVERS": "pool-1:6432", "PGPASSWORD": "secret"}}),
    ];
    assert_agree("pgbouncer", system, clients, &json!({}), 1_500.0);
}

#[test]
#[ignore = "needs the packages patroni, postgresql, etcd-server, python3-etcd and haproxy"]
fn haproxy_stalls_a_kept_session_unless_it_shuts_sessions_down() {
    let system = |on_down: &str| {
        let configuration = [
            "global\n nbthread 1\n maxconn 100\nlisten writer\n mode tcp\n bind *:5000\n option httpchk",
            " timeout connect 4s\n timeout client 30m\n timeout server 30m",
            &format!(" default-server check port 8008 {on_down}"),
            " server db-1 {{ db[0].ip }}:5432\n server db-2 {{ db[1].ip }}:5432",
        ];
        let proxy = json!({
            "role": "service", "port": 5000, "files": {"haproxy.cfg": configuration},
            "command": "haproxy -db -f haproxy.cfg", "ready": {"send": ""},
        });
        json!({"from": format!("{SCENARIOS}/patroni/deployment.json"), "programs": {
            "needs": {"haproxy": "haproxy"}, "settings": {"ttl": 20, "loop_wait": 2, "retry_timeout": 3}, "warmup": "8s",
            "machines": {"proxy": {"processes": {"proxy": proxy}}},
            "client": {"protocol": "postgresql", "servers": ["proxy-1:5000"], "keeps_sessions": true},
        }})
    };
    let patch = json!({
        "faults": [{"cut": {"target": "primary", "at": "12s", "for": "40s"}}], "duration": "75s", "heal_at": "53s",
        "probe": {"every": "1s", "deadline": "2s"}, "linearizability_budget": 0, "expect": ["rto.max <= 35s"],
    });
    assert!(recovery("haproxy", &system(""), &patch, 3) >= 40_000.0);
    recovery("haproxy-cured", &system("on-marked-down shutdown-sessions"), &patch, 0);
}

#[test]
#[ignore = "needs the package go-dqlite"]
fn described_requests_serve_dqlite() {
    let command = "dqlite-demo --dir /data --api 0.0.0.0:8001 --db {{ ip }}:9001 {% if number > 1 %}--join {{ db[0].ip }}:9001{% endif %}";
    // The demo answers errors with the status 200 too.
    let requests = json!({
        "write": {"method": "PUT", "path": "/{{ key }}", "body": "{{ value }}", "ok": [{"matches": "^done"}]},
        "read": {"path": "/{{ key }}", "ok": [{"matches": "^\\d"}], "absent": [{"matches": "no rows in result set"}]},
    });
    let system = json!({"programs": {
        "needs": {"dqlite-demo": "go-dqlite"}, "client": {"protocol": "http", "requests": requests},
        "machines": {"db": {"count": 3, "processes": {"db": {"port": 8001, "command": command, "ready": {"http": "/key"}}}}},
    }});
    let fault = json!({"crash": {"target": "db-1", "at": "5s", "restart_after": "8s"}});
    recovery("dqlite", &system, &json!({"workload": registers(), "faults": [fault], "duration": "22s"}), 0);
}
