//! Lets several clients contend for two lists on real servers, and compares the lists with the outcomes that the clients report.

use super::loopback::Loopback;
use super::{Server, eventually, mysql, output_of, postgresql};
use crate::mongodb::bson;
use crate::tests::login;
use crate::tests::transactions::{append, at_level, read, request};
use crate::transaction::{Abilities, Isolation, Style, Target};
use crate::{Cause, Protocol, Reply, Request, Role, SessionSettings};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};

/// Returns a number for a client, a key or a value, which no other has.
fn unique() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(2);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

fn client(settings: &SessionSettings) -> Loopback {
    Loopback::with_seed(settings.clone(), unique())
}

fn prepare(settings: &SessionSettings, names: &[&str]) -> Abilities {
    match client(settings).ask(Request::Prepare(names.iter().map(|it| it.to_string()).collect())) {
        Ok(Reply::Prepared(abilities)) => *abilities,
        other => panic!("{other:?}"),
    }
}

fn settings_of(settings: &SessionSettings, names: &[&str]) -> Value {
    json!(prepare(settings, names).settings)
}

fn list_at(settings: &SessionSettings, style: Style, target: Target, key: &str) -> Option<Vec<String>> {
    match client(settings).ask(request(style, target, &[read(key)])) {
        Ok(Reply::Committed(_, mut lists)) => lists.pop(),
        other => {
            println!("{other:?}");
            None
        }
    }
}

/// Reads the first key and appends to both. Returns each committed value with the list that its transaction has read.
fn work(settings: &SessionSettings, [first, second]: &[String; 2]) -> Vec<Option<(String, Vec<String>)>> {
    let mut client = client(settings);
    let transact = |_| {
        let value = unique().to_string();
        let steps = [read(first), append(first, &value), append(second, &value)];
        match client.ask(request(Style::Transaction, Target::Primary, &steps)) {
            Ok(Reply::Committed(_, mut lists)) => Some((value, lists.remove(0))),
            Err(failure) if failure.cause == Cause::Conflict && !client.may_have_written() => None,
            other => panic!("{other:?}"),
        }
    };
    (0..20).map(transact).collect()
}

#[derive(Debug)]
struct Contention {
    key: String,
    list: Vec<String>,
    conflicts: usize,
    /// The number of committed transactions that had missed an append which came before their own.
    stale_reads: usize,
}

/// Checks that both lists hold exactly the committed values.
fn contend(settings: &SessionSettings) -> Contention {
    let keys = [unique(), unique()].map(|number| format!("t{number}"));
    let outcomes = std::thread::scope(|scope| {
        [(); 4].map(|()| scope.spawn(|| work(settings, &keys))).map(|thread| thread.join().unwrap()).concat()
    });
    let committed = Vec::from_iter(outcomes.iter().flatten());
    let [list, second] =
        keys.each_ref().map(|key| list_at(settings, Style::Read, Target::Primary, key).unwrap());
    assert_eq!(list, second);
    assert_eq!(list.len(), committed.len());
    assert_eq!(BTreeSet::from_iter(&list), committed.iter().map(|(value, _)| value).collect());
    let stale_reads = committed.iter().filter(|(value, seen)| list[seen.len()] != *value).count();
    Contention { key: keys[0].clone(), list, conflicts: outcomes.len() - committed.len(), stale_reads }
}

fn assert_isolated(settings: &SessionSettings) -> Contention {
    let mut found = None;
    eventually("transactions conflicted and others committed", || {
        let contention = found.insert(contend(settings));
        assert_eq!(contention.stale_reads, 0);
        contention.conflicts > 0 && !contention.list.is_empty()
    });
    found.unwrap()
}

fn assert_not_isolated(settings: &SessionSettings) {
    eventually("a transaction missed an append", || contend(settings).stale_reads > 0);
}

/// Checks that the workload's tables are no part of the inventory, and that an append restores the dropped table.
fn assert_table_is_own(settings: &SessionSettings, server: &Server, table: &str) {
    let Ok(Reply::Inventory(parts, _)) = client(settings).ask(Request::Inventory(server.address.clone()))
    else {
        panic!("the server has given no inventory");
    };
    assert!(parts.keys().all(|name| !name.contains("firedrill_lists")), "{parts:?}");
    let drop = Request::Execute(server.address.clone(), format!("drop table {table}"));
    assert_eq!(client(settings).ask(drop), Ok(Reply::Done));
    assert_eq!(list_at(settings, Style::Transaction, Target::Primary, "t1"), Some(Vec::new()));
    assert!(client(settings).ask(request(Style::Transaction, Target::Primary, &[append("t1", "7")])).is_ok());
    assert_eq!(list_at(settings, Style::Read, Target::Primary, "t1"), Some(vec!["7".to_owned()]));
}

#[test]
#[ignore = "needs the package postgresql"]
fn postgresql_isolates_transactions_as_their_level_says() {
    let mut primary = Server::new();
    let mut replica = Server::new();
    let settings = SessionSettings {
        servers: vec![primary.address.clone()],
        ..SessionSettings::new(Protocol::Postgresql)
    };
    let options = "-D data -h 127.0.0.1 -p PORT -k FOLDER -F -c default_transaction_isolation=serializable";
    let program = postgresql::program;
    output_of(&mut primary.command(program("initdb"), "-D data -U postgres --no-sync --wal-segsize=1"));
    primary.start(program("postgres"), options, &settings);
    let copy = format!("-h 127.0.0.1 -p {} -U postgres -D data -R -N -c fast", primary.address.port);
    output_of(&mut replica.command(program("pg_basebackup"), &copy));
    replica.start(program("postgres"), options, &settings);
    assert_eq!(replica.role(&settings), Role::Replica);

    assert_eq!(
        settings_of(&settings, &["fsync", "no_such_setting"]),
        json!({ "fsync": "off", "isolation": "serializable" })
    );
    assert_not_isolated(&at_level(settings.clone(), Isolation::ReadCommitted));
    let Contention { key, list, .. } = assert_isolated(&settings);
    for settings in [settings.clone(), at_level(settings.clone(), Isolation::Serializable)] {
        for (style, target) in [
            (Style::Read, Target::Copy(replica.address.clone())),
            (Style::Transaction, Target::Endpoint(replica.address.clone())),
        ] {
            eventually("the replica had the list", || {
                list_at(&settings, style, target.clone(), &key).as_ref() == Some(&list)
            });
        }
    }
    assert_table_is_own(&settings, &primary, "firedrill_lists");
}

/// Returns the settings of a user of the started server.
fn check_mysql(server: &mut Server, program: &str, options: &str) -> SessionSettings {
    let servers = vec![server.address.clone()];
    let settings =
        SessionSettings { servers, login: login("python", ""), ..SessionSettings::new(Protocol::Mysql) };
    server.write("users.sql", mysql::USERS);
    server.start(program, &format!("{} {options}", mysql::OPTIONS), &settings);
    assert_eq!(
        settings_of(&settings, &["autocommit", "no_such_setting"]),
        json!({ "autocommit": "on", "isolation": "repeatable read" })
    );
    assert_isolated(&at_level(settings.clone(), Isolation::Serializable));
    assert_not_isolated(&settings);
    assert_table_is_own(&settings, server, "firedrill.firedrill_lists");
    settings
}

#[test]
#[ignore = "needs the package mariadb-server"]
fn mariadb_isolates_transactions_as_their_level_says() {
    let mut server = Server::new();
    let small = "--innodb-log-file-size=8M";
    let install = format!("--no-defaults --datadir=FOLDER/data --skip-test-db {small}");
    output_of(&mut server.command("mariadb-install-db", &install));
    let options = format!("{small} --innodb-snapshot-isolation=OFF");
    let settings = check_mysql(&mut server, "/usr/sbin/mariadbd", &options);
    let snapshots =
        Request::Execute(server.address.clone(), "set global innodb_snapshot_isolation = on".to_owned());
    assert_eq!(client(&settings).ask(snapshots), Ok(Reply::Done));
    assert_isolated(&settings);
}

#[test]
#[ignore = "needs MySQL's `mysqld` first on the PATH"]
fn mysql_isolates_transactions_as_their_level_says() {
    let mut server = Server::new();
    output_of(&mut server.command("mysqld", "--no-defaults --datadir=FOLDER/data --initialize-insecure"));
    check_mysql(&mut server, "mysqld", "--mysqlx=OFF --sync-binlog=0");
}

/// Sends a command to MongoDB, whose shell is a package of its own.
fn command(server: &Server, database: &str, name: &str, value: Value) {
    let body = bson::document([(name, &value), ("$db", &json!(database))]);
    let header = [21 + body.len() as u32, 1, 0, 2013, 0].map(u32::to_le_bytes).concat();
    let exchange =
        Request::Exchange(server.address.clone(), [header, vec![0], body].concat(), |it| !it.is_empty());
    client(&SessionSettings::new(Protocol::Mongodb)).ask(exchange).unwrap();
}

#[test]
#[ignore = "needs `mongod` 4.2 or later on the PATH"]
fn mongodb_isolates_transactions() {
    let mut primary = Server::new();
    let mut replica = Server::new();
    let plain =
        SessionSettings { servers: vec![primary.address.clone()], ..SessionSettings::new(Protocol::Mongodb) };
    let options = "--dbpath FOLDER --bind_ip 127.0.0.1 --port PORT --nounixsocket --replSet a --oplogSize 50";
    primary.start("mongod", options, &plain);
    replica.start("mongod", options, &plain);
    let members = json!([
        { "_id": 0, "host": primary.address.to_string() },
        { "_id": 1, "host": replica.address.to_string(), "priority": 0 },
    ]);
    command(&primary, "admin", "replSetInitiate", json!({ "_id": "a", "members": members }));
    eventually("the set formed", || {
        [primary.role(&plain), replica.role(&plain)] == [Role::Primary, Role::Replica]
    });

    let defaults = settings_of(&plain, &[]);
    assert!(
        defaults["read_concern"] == "local"
            && ["1", "majority"].iter().any(|it| defaults["write_concern"] == *it)
    );
    assert_isolated(&plain);
    for level in ["snapshot", "linearizable"] {
        let settings =
            SessionSettings { database: format!("?w=majority&readConcernLevel={level}"), ..plain.clone() };
        assert_eq!(
            settings_of(&settings, &[]),
            json!({ "read_concern": level, "write_concern": "majority" })
        );
        let Contention { key, list, .. } = assert_isolated(&settings);
        eventually("the replica had the list", || {
            list_at(&settings, Style::Read, Target::Copy(replica.address.clone()), &key).as_ref()
                == Some(&list)
        });
        assert_eq!(client(&settings).ask(crate::tests::read_list()), Ok(Reply::List(Vec::new())));
    }
    let inventory = client(&plain).ask(Request::Inventory(primary.address.clone()));
    assert_eq!(inventory, Ok(Reply::Inventory([].into(), [].into())));
    command(&primary, "firedrill", "drop", json!("firedrill_lists"));
    assert!(!contend(&plain).list.is_empty());
    // A primary that is told to stop waits for its replica.
    for server in [&mut primary, &mut replica] {
        server.process.as_mut().unwrap().kill().unwrap();
    }
}
