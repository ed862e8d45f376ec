//! Speaks the protocol of MySQL and MariaDB, with text queries.

mod lists;
mod login;
mod role;
pub(crate) mod rsa;

use crate::failure::{Failure, Result, text};
use crate::io::{Connection, Io};
use crate::sql::{Answer, Database, Kind, Refusal, Rows};
use crate::{Address, SessionSettings};

const QUIT: &[u8] = b"\x01\0\0\0\x01";
const QUERY: u8 = 3;
/// A packet of this length is continued by the next one.
const PACKET_MAX: usize = 0xff_ffff;

pub(crate) struct Session {
    pub(crate) connection: Connection,
    /// The quoted name of the database.
    database: String,
    /// The number of the next packet. It begins at zero with each command.
    sequence: u8,
}

fn garbled() -> Failure {
    Failure::garbled("MySQL")
}

impl Session {
    /// The login names no database, because it may not exist yet.
    pub(crate) async fn open(io: &Io, settings: &SessionSettings, to: &Address) -> Result<Session> {
        let name = if settings.database.is_empty() { "firedrill" } else { &settings.database };
        let database = format!("`{}`", name.replace('`', "``"));
        let mut session = Session { connection: io.connect_plainly(to, QUIT).await?, database, sequence: 0 };
        login::log_in(&mut session, to, &settings.login, io.nonce()).await?;
        // A library sets this too, because a server can have another default.
        session.query("set autocommit = 1").await??;
        Ok(session)
    }

    fn send(&mut self, payload: &[u8]) {
        let end = payload.len().is_multiple_of(PACKET_MAX).then_some(&[][..]);
        for part in payload.chunks(PACKET_MAX).chain(end) {
            self.connection.send([&part.len().to_le_bytes()[..3], &[self.sequence], part].concat());
            self.sequence = self.sequence.wrapping_add(1);
        }
    }

    async fn receive(&mut self) -> Result<Vec<u8>> {
        let mut payload = Vec::new();
        loop {
            let header = self.connection.read_exact(4).await?;
            // A server that ends a session sends its error with the number zero.
            if header[3] != self.sequence && header[3] != 0 {
                return Err(garbled());
            }
            self.sequence = header[3].wrapping_add(1);
            let length = u32::from_le_bytes([header[0], header[1], header[2], 0]) as usize;
            payload.extend(self.connection.read_exact(length).await?);
            if length < PACKET_MAX {
                return Ok(payload);
            }
        }
    }

    /// Reads the definitions of the columns and then the rows. Each part ends with an EOF packet.
    async fn result_set(&mut self) -> Result<Answer> {
        let mut result = Rows::default();
        let mut has_columns = false;
        loop {
            let packet = self.receive().await?;
            match packet.first() {
                Some(0xff) => return Ok(Err(refusal(&packet))),
                Some(0xfe) if packet.len() < 9 && has_columns => return Ok(Ok(result)),
                Some(0xfe) if packet.len() < 9 => has_columns = true,
                _ if has_columns => result.rows.push(row(&packet).ok_or_else(garbled)?),
                _ => {}
            }
        }
    }
}

impl Database for Session {
    const ON_DUPLICATE: &str = "on duplicate key update v =";
    const UNLESS_DUPLICATE: &str = "";

    fn connection(&self) -> &Connection {
        &self.connection
    }

    fn table(&self) -> String {
        format!("{}.firedrill", self.database)
    }

    async fn query(&mut self, statement: &str) -> Result<Answer> {
        self.sequence = 0;
        self.send(&[&[QUERY], statement.as_bytes()].concat());
        let packet = self.receive().await?;
        match packet.split_first() {
            Some((0, mut rest)) => {
                Ok(Ok(Rows { affected: number(&mut rest).ok_or_else(garbled)?, ..Rows::default() }))
            }
            Some((0xff, _)) => Ok(Err(refusal(&packet))),
            Some(_) => self.result_set().await,
            None => Err(garbled()),
        }
    }

    /// Galera also reports a deadlock for an aborted transaction whose connection to the group has failed (`certify_commit` in
    /// wsrep-lib). The group may have received that one.
    async fn is_conflict_final(&mut self) -> bool {
        self.is_in_its_group().await.unwrap_or(false)
    }

    async fn create_table(&mut self) -> Result<Answer> {
        self.create(&self.table(), "").await
    }
}

impl Session {
    async fn create(&mut self, table: &str, options: &str) -> Result<Answer> {
        let columns = "k varchar(64) primary key, v longtext not null";
        let create = format!("create table if not exists {table} ({columns}){options}");
        let answer = self.query(&create).await?;
        // A user may be allowed to create tables but no databases, so the database is created only if it is missing.
        if !answer.as_ref().is_err_and(|refusal| refusal.kind == Kind::NoTable) {
            return Ok(answer);
        }
        match self.query(&format!("create database if not exists {}", self.database)).await? {
            Ok(_) => self.query(&create).await,
            refused => Ok(refused),
        }
    }
}

/// Takes a length-encoded integer from the front. The marker of `NULL` counts as zero.
fn number(bytes: &mut &[u8]) -> Option<u64> {
    let length = match *bytes.split_off_first()? {
        0xfb => 0,
        0xfc => 2,
        0xfd => 3,
        0xfe => 8,
        small => return Some(small.into()),
    };
    Some(bytes.split_off(..length)?.iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
}

fn row(mut packet: &[u8]) -> Option<Vec<String>> {
    let mut columns = Vec::new();
    while !packet.is_empty() {
        let length = usize::try_from(number(&mut packet)?).ok()?;
        columns.push(text(packet.split_off(..length)?));
    }
    Some(columns)
}

/// Reads an ERR packet.
fn refusal(packet: &[u8]) -> Refusal {
    let (code, message) = match packet {
        [_, low, high, b'#', _, _, _, _, _, message @ ..] | [_, low, high, message @ ..] => {
            (u16::from_le_bytes([*low, *high]), text(message))
        }
        _ => (0, String::new()),
    };
    let kind = match code {
        // The database or the table is unknown.
        1049 | 1146 => Kind::NoTable,
        1050 | 1062 => Kind::Duplicate,
        // Galera also reports a failed certification as a deadlock. MariaDB's snapshot isolation refuses a changed row with 1020.
        1020 | 1213 => Kind::Conflict,
        1205 => Kind::LockTimeout,
        // The user, its host or its login method is refused, it lacks a privilege, or the table has other columns.
        1044 | 1045 | 1054 | 1130 | 1142 | 1143 | 1227 | 1251 | 1524 | 1698 | 1820 | 3159 => Kind::Denied,
        // The server is read-only.
        1290 | 1792 | 1836 => Kind::Unavailable,
        // Group replication's rollbacks (3100 and 3101) belong here, because the group may have received the transaction.
        // So does 1047 of a Galera node outside the primary component. The node repeats a statement after an uncertain deadlock, and
        // reports only the error of the repetition (`wsrep_mysql_parse` in MariaDB).
        _ => Kind::Other,
    };
    Refusal { kind, message: format!("{message} ({code})") }
}
