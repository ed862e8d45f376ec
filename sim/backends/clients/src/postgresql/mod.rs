//! Speaks version 3.0 of PostgreSQL's protocol, with simple queries.

mod lists;
pub(crate) mod login;

use crate::failure::{Cause, Failure, Result, TlsProblem, text};
use crate::io::{Connection, Io};
use crate::session::Purpose;
use crate::sql::{Answer, Database, Kind, Refusal, Rows};
use crate::{Address, Login, Role, SessionSettings};

const TERMINATE: &[u8] = b"X\0\0\0\x04";
/// The database that every installation has.
const DEFAULT_DATABASE: &str = "postgres";
/// PostgreSQL itself allows no longer message.
const MESSAGE_MAX: usize = 1 << 30;
/// Since release 14, a server reports these at the login and whenever they change.
const READ_ONLY_PARAMETERS: [&[u8]; 2] = [b"in_hot_standby\0", b"default_transaction_read_only\0"];
/// A standby runs a statement with this prefix even if the default level is serializable. Both are one implicit transaction.
const ON_STANDBY: &str = "set transaction isolation level repeatable read; ";

pub(crate) struct Session {
    pub(crate) connection: Connection,
    /// The values of `READ_ONLY_PARAMETERS`, as far as the server has reported them.
    read_only: [Option<bool>; 2],
    /// Whether the server was a standby at the last question for its role.
    pub(crate) is_standby: bool,
    is_in_transaction: bool,
    /// The value of `default_transaction_isolation`, once a transaction has needed it.
    default_isolation: Option<String>,
    /// The last statement has failed because a standby cannot run it as a serializable transaction.
    has_refused_serializable: bool,
}

fn garbled() -> Failure {
    Failure::garbled("PostgreSQL")
}

async fn connect(io: &Io, to: &Address, login: &Login) -> Result<Connection> {
    const SSL_REQUEST: &[u8] = b"\0\0\0\x08\x04\xd2\x16\x2f";
    let connection = io.connect_plainly(to, TERMINATE).await?;
    if login.tls.is_some() {
        connection.send(SSL_REQUEST.to_vec());
        if connection.read_exact(1).await? != b"S" {
            return Err(Cause::Tls(TlsProblem::NotOffered).because("the server offers no TLS"));
        }
    }
    connection.secure(to, login).await.map(|()| connection)
}

impl Session {
    pub(crate) async fn open(
        io: &Io,
        settings: &SessionSettings,
        to: &Address,
        purpose: Purpose,
    ) -> Result<Session> {
        let database = if settings.database.is_empty() { DEFAULT_DATABASE } else { &settings.database };
        let open = async |database: &str| -> Result<std::result::Result<Session, Refusal>> {
            io.allow_login();
            let connection = connect(io, to, &settings.login).await?;
            let mut session = Session {
                connection,
                read_only: [None; 2],
                is_standby: false,
                is_in_transaction: false,
                default_isolation: None,
                has_refused_serializable: false,
            };
            let mut answer = login::log_in(&mut session, &settings.login, database, io.nonce()).await?;
            // A pooler refuses this as an option of the login. An inspection must see the server's own setting.
            if let Some(level) = &settings.login.choices.synchronous_commit
                && answer.is_ok()
                && purpose == Purpose::Work
            {
                answer = session.query(&format!("set synchronous_commit = '{level}'")).await?;
            }
            Ok(answer.map(|_| session))
        };
        match open(database).await? {
            Err(refusal) if refusal.kind == Kind::NoDatabase && purpose == Purpose::Work => {
                let create = format!("create database \"{}\"", database.replace('"', "\"\""));
                match open(DEFAULT_DATABASE).await?.map_err(|_| refusal)?.query(&create).await? {
                    Err(refusal) if refusal.kind != Kind::Duplicate => Err(refusal.into()),
                    _ => Ok(open(database).await??),
                }
            }
            opened => Ok(opened?),
        }
    }

    /// The first message of a connection has no tag.
    fn send(&self, tag: Option<u8>, body: &[u8]) {
        let length = (body.len() as u32 + 4).to_be_bytes();
        self.connection.send([tag.as_slice(), &length, body].concat());
    }

    async fn receive(&self) -> Result<(u8, Vec<u8>)> {
        let header = self.connection.read_exact(5).await?;
        let length = u32::from_be_bytes([header[1], header[2], header[3], header[4]]) as usize;
        if !header[0].is_ascii_alphanumeric() || !(4..MESSAGE_MAX).contains(&length) {
            return Err(garbled());
        }
        Ok((header[0], self.connection.read_exact(length - 4).await?))
    }

    /// Reads until the server is ready for the next statement, or has ended the session with an error.
    async fn answer(&mut self) -> Result<Answer> {
        let mut result = Rows::default();
        let mut error = None;
        self.has_refused_serializable = false;
        loop {
            match self.receive().await {
                Ok((b'D', body)) => result.rows.push(row(&body).ok_or_else(garbled)?),
                Ok((b'C', body)) => {
                    let count = text(&body).trim_end_matches('\0').rsplit(' ').next().map(str::parse);
                    result.affected = count.and_then(|count| count.ok()).unwrap_or(0);
                    result.is_rolled_back = body == b"ROLLBACK\0";
                }
                Ok((b'E', body)) if field(&body, b'V') == "FATAL" => return Ok(Err(refusal(&body))),
                Ok((b'E', body)) => {
                    // The code of this error is a general one, and its message may be translated.
                    self.has_refused_serializable =
                        field(&body, b'R') == "GetSerializableTransactionSnapshot";
                    error = Some(refusal(&body));
                }
                Ok((b'S', body)) => self.note_parameter(&body),
                Ok((b'Z', status)) => {
                    self.is_in_transaction = status != b"I";
                    return Ok(error.map_or(Ok(result), Err));
                }
                Ok(_) => {}
                Err(failure) => return Err(error.map_or(failure, Failure::from)),
            }
        }
    }

    fn note_parameter(&mut self, status: &[u8]) {
        for (name, known) in READ_ONLY_PARAMETERS.into_iter().zip(&mut self.read_only) {
            *known = status.strip_prefix(name).map(|value| value == b"on\0").or(*known);
        }
    }

    /// Decides as libpq does for `target_session_attrs=read-write`, which asks only if the login has not told it. Unlike libpq,
    /// it also asks after a login that says read-only, because PgBouncer repeats the values of its first login to a server.
    pub(crate) async fn takes_writes(&mut self) -> Result<bool> {
        match self.read_only {
            [Some(false), Some(false)] => Ok(true),
            _ => Ok(self.role().await? == Role::Primary),
        }
    }

    pub(crate) async fn role(&mut self) -> Result<Role> {
        let rows =
            self.query("select pg_is_in_recovery(), current_setting('transaction_read_only')").await??.rows;
        self.is_standby =
            rows.first().and_then(|row| row.first()).is_some_and(|in_recovery| in_recovery == "t");
        match rows.first().map(Vec::as_slice) {
            Some([_, _]) if self.is_standby => Ok(Role::Replica),
            Some([_, read_only]) if read_only == "on" => Ok(Role::ReadOnlyPrimary),
            Some([_, _]) => Ok(Role::Primary),
            _ => Err(garbled()),
        }
    }
}

impl Database for Session {
    const ON_DUPLICATE: &str = "on conflict (k) do update set v =";
    const UNLESS_DUPLICATE: &str = " on conflict (k) do nothing";

    fn connection(&self) -> &Connection {
        &self.connection
    }

    fn table(&self) -> String {
        "firedrill".to_owned()
    }

    async fn query(&mut self, statement: &str) -> Result<Answer> {
        self.send(Some(b'Q'), &[statement.as_bytes(), b"\0"].concat());
        let answer = self.answer().await?;
        if !self.has_refused_serializable || self.is_in_transaction {
            return Ok(answer);
        }
        self.send(Some(b'Q'), format!("{ON_STANDBY}{statement}\0").as_bytes());
        self.answer().await
    }

    async fn create_table(&mut self) -> Result<Answer> {
        self.create(&self.table()).await
    }
}

impl Session {
    async fn create(&mut self, table: &str) -> Result<Answer> {
        let create = format!("create table if not exists {table} (k text primary key, v text not null)");
        let answer = self.query(&create).await?;
        // Since PostgreSQL 15, only the owner of a database may write to `public`. The search path begins with the user's own schema.
        if answer.as_ref().is_err_and(|it| matches!(it.kind, Kind::Denied))
            && self.query("create schema if not exists authorization current_user").await?.is_ok()
        {
            return self.query(&create).await;
        }
        Ok(answer)
    }
}

fn row(body: &[u8]) -> Option<Vec<String>> {
    let (count, mut rest) = body.split_first_chunk()?;
    let column = |_| {
        let (length, after) = rest.split_first_chunk()?;
        // `NULL` has the length -1.
        let (value, after) =
            after.split_at_checked(usize::try_from(i32::from_be_bytes(*length)).unwrap_or(0))?;
        rest = after;
        Some(text(value))
    };
    (0..u16::from_be_bytes(*count)).map(column).collect()
}

fn field(error: &[u8], tag: u8) -> String {
    error.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(&[tag])).map(text).unwrap_or_default()
}

/// Reads an `ErrorResponse`. The codes are those of the manual's appendix "PostgreSQL Error Codes".
fn refusal(body: &[u8]) -> Refusal {
    let code = field(body, b'C');
    let kind = match code.as_str() {
        "42P01" => Kind::NoTable,
        "3D000" => Kind::NoDatabase,
        "23505" | "42P04" | "42P07" | "42710" => Kind::Duplicate,
        "40001" | "40P01" => Kind::Conflict,
        "55P03" => Kind::LockTimeout,
        "25006" => Kind::Unavailable,
        "57P03" => Kind::Down,
        _ if ["28", "3D", "3F", "42"].iter().any(|class| code.starts_with(class)) => Kind::Denied,
        // A server that is stopped while it waits for a replica has committed, and a pooler may have lost its server.
        _ => Kind::Other,
    };
    Refusal { kind, message: format!("{} ({code})", field(body, b'M')) }
}
