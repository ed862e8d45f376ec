//! Lists the settings of one server, and the other parts of its state that replication may not carry, such as its users.

use crate::failure::Result;
use crate::io::Io;
use crate::session::{Purpose, Session};
use crate::sql::Database;
use crate::{Address, Settings};

const OF_POSTGRESQL: [&str; 4] = [
    "select name, reset_val from pg_settings",
    "select 'logical-slot', slot_name from pg_replication_slots where slot_type = 'logical' and not temporary",
    "select 'unlogged-table', relname from pg_class where relpersistence = 'u' and relkind = 'r'",
    "select 'awaited-lock', objid from pg_locks where locktype = 'advisory' and not granted \
     and current_setting('tcp_keepalives_idle')::int not between 1 and 600",
];
const OF_MYSQL: [&str; 4] = [
    "show global variables",
    "select 'login', user from mysql.user where host like '%\\%%'",
    "select 'enabled-event', concat(event_schema, '.', event_name) from information_schema.events where status = 'ENABLED'",
    "select concat(engine, '-table'), concat(table_schema, '.', table_name) from information_schema.tables \
     where engine <> 'InnoDB' and table_schema not in ('information_schema', 'mysql', 'performance_schema', 'sys')",
];

/// A statement that the login may not run adds nothing.
async fn of_statements(mut database: impl Database, statements: &[&str]) -> Result<Vec<String>> {
    let mut lines = Vec::new();
    for statement in statements {
        lines.extend(
            database.query(statement).await?.unwrap_or_default().rows.iter().map(|row| row.join(" ")),
        );
    }
    Ok(lines)
}

/// Each line has a name, a blank and a value. A value may be a password.
pub(crate) async fn read(io: &Io, settings: &Settings, server: &Address) -> Result<Vec<String>> {
    match Session::open(io, settings, server, Purpose::Inspection).await? {
        Session::Postgresql(session) => of_statements(session, &OF_POSTGRESQL).await,
        Session::Mysql(session) => of_statements(session, &OF_MYSQL).await,
        Session::Redis(session) => session.configuration().await,
        _ => Ok(Vec::new()),
    }
}
