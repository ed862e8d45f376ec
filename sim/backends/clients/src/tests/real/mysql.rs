//! Compares the client for MySQL and MariaDB with PyMySQL.

use super::loopback::Loopback;
use super::{Server, answers_of, assert_agrees, assert_denied, final_list, output_of};
use crate::tests::{login, write};
use crate::{Action, Protocol, Reply, Role, SessionSettings};

const LIBRARY: &str = r#"
import os, pymysql
from operations import SERVERS, Operation, Refused, serve

cursor = pymysql.connect(host=SERVERS[0][0], port=SERVERS[0][1], user="python", autocommit=True).cursor()
cursor.execute(os.environ.get("FIRST", "create database other"))
cursor.execute("create table if not exists other.t (k varchar(64) primary key, v longtext)")
INSERT = "insert ignore into other.t values (%(key)s, %(value)s) "
STATEMENTS = {
    "append": INSERT + "on duplicate key update v = concat(v, ' ', %(value)s)",
    "write": INSERT + "on duplicate key update v = %(value)s",
    "remove": "delete from other.t where k = %(key)s",
    "cas": "update other.t set v = %(value)s where k = %(key)s and v = %(expected)s",
}

def perform(op: Operation) -> object:
    statement = STATEMENTS.get(op["op"], "select v from other.t where k = %(key)s")
    count = cursor.execute(INSERT if op.get("expected", "") is None else statement, op)
    values = cursor.fetchone()[0].split() if count and op["op"].startswith("read") else []
    return {"cas": count == 1, "read_list": values}.get(op["op"], next(iter(values), None))

serve(perform)
"#;

pub(super) const USERS: &str = "create user python@'127.0.0.1';
grant all on *.* to python@'127.0.0.1';
create user app@'127.0.0.1' identified by 'a secret that is longer than the salt';
grant all on firedrill.* to app@'127.0.0.1';
create user guest@'127.0.0.1' identified by 'secret';
";
pub(super) const OPTIONS: &str = "--no-defaults --datadir=FOLDER/data --socket=FOLDER/socket --pid-file=FOLDER/pid --bind-address=127.0.0.1 \
    --port=PORT --skip-name-resolve --innodb-flush-log-at-trx-commit=0 --init-file=FOLDER/users.sql";

fn check(mut server: Server, program: &str, options: &str, (other_user, plugin): (&str, &str)) {
    let settings = SessionSettings {
        servers: vec![server.address.clone()],
        login: login("app", "a secret that is longer than the salt"),
        ..SessionSettings::new(Protocol::Mysql)
    };
    server.write("users.sql", &format!("{USERS}{other_user}"));
    server.write("library.py", LIBRARY);
    // With `caching_sha2_password`, this first login needs the server's key, and the later ones use the cache.
    server.start(program, &format!("{OPTIONS} {options}"), &settings);
    let library = server.folder.path().join("library.py");
    let servers = ("SERVERS", server.address.to_string());
    assert_agrees(&settings, &library, std::slice::from_ref(&servers));
    assert_eq!(
        server.role(&SessionSettings { login: login("python", ""), ..settings.clone() }),
        Role::Primary
    );
    assert_denied(&settings, login("app", "hunter2"), "Access denied");
    assert_denied(&settings, login("guest", "secret"), "denied");
    assert_denied(&settings, login("other", "secret"), plugin);

    let mut client = Loopback::new(settings.clone());
    assert_eq!(client.ask(write()), Ok(Reply::Done));
    answers_of(
        &library,
        &[servers, ("FIRST", "set global read_only = 1".to_owned())],
        &[("a", Action::Read)],
    );
    assert!(client.ask(write()).unwrap_err().reason.ends_with("(1290)") && !client.may_have_written());
    assert_eq!((server.role(&settings), server.own_list(&settings)), (Role::Replica, final_list()));
}

#[test]
#[ignore = "needs the packages mariadb-server and python3-pymysql"]
fn mariadb_agrees_with_pymysql() {
    let server = Server::new();
    let small = "--innodb-log-file-size=8M";
    output_of(&mut server.command(
        "mariadb-install-db",
        &format!("--no-defaults --datadir=FOLDER/data --skip-test-db {small}"),
    ));
    let user = "install soname 'auth_ed25519';\ncreate user other@'127.0.0.1' identified via ed25519 using password('secret');\n";
    check(server, "/usr/sbin/mariadbd", small, (user, "`client_ed25519`"));
}

#[test]
#[ignore = "needs python3-pymysql, and MySQL's `mysqld` first on the PATH"]
fn mysql_agrees_with_pymysql() {
    let server = Server::new();
    output_of(&mut server.command("mysqld", "--no-defaults --datadir=FOLDER/data --initialize-insecure"));
    let user = "create user other@'127.0.0.1' identified with sha256_password by 'secret';\n";
    check(server, "mysqld", "--mysqlx=OFF", (user, "`sha256_password`"));
}
