//! Compares the client for PostgreSQL with libpq.

use super::loopback::Loopback;
use super::{Server, answers_of, assert_agrees, assert_denied, eventually, final_list, output_of, shipped};
use crate::tests::{login, write};
use crate::{Action, Protocol, Reply, Role, SessionSettings};
use std::path::PathBuf;

const ACCESS: &str = "host replication all 127.0.0.1/32 trust
host all postgres 127.0.0.1/32 trust
host all plain 127.0.0.1/32 password
host all hashed 127.0.0.1/32 md5
host all kerberos 127.0.0.1/32 gss
host all all 127.0.0.1/32 scram-sha-256
";

pub(super) fn program(name: &str) -> PathBuf {
    let releases = std::fs::read_dir("/usr/lib/postgresql").expect("the package `postgresql` is installed");
    releases.flatten().map(|release| release.path().join("bin").join(name)).max().unwrap()
}

#[test]
#[ignore = "needs the packages postgresql and python3-psycopg2"]
fn postgresql_agrees_with_libpq() {
    let mut primary = Server::new();
    let mut replica = Server::new();
    let admin = SessionSettings::new(Protocol::Postgresql);
    let options = "-D data -h 127.0.0.1 -p PORT -k FOLDER -F -c hba_file=FOLDER/access";
    output_of(&mut primary.command(program("initdb"), "-D data -U postgres --no-sync --wal-segsize=1"));
    [&primary, &replica].iter().for_each(|server| server.write("access", ACCESS));
    primary.start(program("postgres"), options, &admin);
    let users = "create user salted createdb password 'secret'; create user plain password 'secret';
        set password_encryption = md5; create user hashed password 'secret'";
    output_of(primary.command(program("psql"), "-h 127.0.0.1 -p PORT -U postgres -c").arg(users));
    let copy = format!("-h 127.0.0.1 -p {} -U postgres -D data -R -N -c fast", primary.address.port);
    output_of(&mut replica.command(program("pg_basebackup"), &copy));
    replica.start(program("postgres"), options, &admin);
    assert_eq!(replica.role(&admin), Role::Replica);

    let servers = vec![replica.address.clone(), primary.address.clone()];
    let settings = SessionSettings {
        servers,
        login: login("salted", "secret"),
        database: "Own".to_owned(),
        ..admin.clone()
    };
    assert_eq!(Loopback::new(settings.clone()).ask(write()), Ok(Reply::Done));
    let variables = |servers: String| [("SERVERS", servers), ("DSN", "user=postgres".to_owned())];
    assert_agrees(
        &settings,
        &shipped("postgresql.py"),
        &variables(format!("{},{}", replica.address, primary.address)),
    );
    eventually("the replica had the list", || replica.own_list(&settings) == final_list());

    let mut only_replica =
        Loopback::new(SessionSettings { servers: vec![replica.address.clone()], ..settings });
    assert!(only_replica.ask(write()).is_err() && !only_replica.may_have_written());
    let answers = answers_of(
        &shipped("postgresql.py"),
        &variables(replica.address.to_string()),
        &[("a", Action::Remove)],
    );
    assert!(answers[0].starts_with("fail"), "{answers:?}");

    let settings = SessionSettings { servers: vec![primary.address.clone()], ..admin };
    for user in ["plain", "hashed", "salted"] {
        assert_eq!(
            primary.role(&SessionSettings { login: login(user, "secret"), ..settings.clone() }),
            Role::Primary
        );
        assert_denied(&settings, login(user, "hunter2"), "password authentication failed");
        assert_denied(&settings, login(user, ""), "needs a `password`");
    }
    assert_denied(&settings, login("kerberos", "secret"), "GSSAPI");
    assert_denied(&settings, login("plain", "secret"), "permission denied for schema public");
}
