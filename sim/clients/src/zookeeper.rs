//! Speaks ZooKeeper's protocol. A key is a node with one value in each line. Each connection has a session of its own.

use crate::failure::{Cause, Failure, Result, text};
use crate::io::{Connection, Io};
use crate::{Action, Address, Login, Operation, Reply, Role};

const SESSION_MILLIS: i32 = 10_000;
/// The request `closeSession` with its length.
pub(crate) const FAREWELL: &[u8] = b"\0\0\0\x08\x7f\xff\xff\xff\xff\xff\xff\xf5";
/// The server's default limit on a packet is 1 MB. A much longer reply is the text of another protocol.
const REPLY_MAX: usize = 256 << 20;
const ALL_PERMISSIONS: i32 = 31;

const CREATE: i32 = 1;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const SYNC: i32 = 9;

const NO_NODE: i32 = -101;
const NO_AUTH: i32 = -102;
const BAD_VERSION: i32 = -103;
const NODE_EXISTS: i32 = -110;
const LOGIN_REQUIRED: i32 = -124;

pub(crate) struct Session {
    pub(crate) connection: Connection,
    requests: i32,
    /// Each operation first waits until the server has caught up with the leader.
    syncs: bool,
}

fn garbled() -> Failure {
    Failure::garbled("ZooKeeper")
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn number_at(bytes: &[u8], at: usize) -> Result<i32> {
    bytes.get(at..).and_then(<[u8]>::first_chunk).map(|it| i32::from_be_bytes(*it)).ok_or_else(garbled)
}

/// Asks with the first of three commands that the server allows. They need no session.
pub(crate) async fn role(io: &Io, to: &Address, login: &Login) -> Result<Role> {
    for command in ["srvr", "mntr", "stat"] {
        let connection = io.connect(to, b"", login).await?;
        connection.send(command.into());
        let reply = text(&connection.read_until(|_| false).await?);
        let mode = |line: &str| {
            Some(line.strip_prefix("Mode:").or(line.strip_prefix("zk_server_state"))?.trim().to_owned())
        };
        match reply.lines().find_map(mode).as_deref() {
            Some("leader" | "standalone") => return Ok(Role::Primary),
            Some("follower" | "observer") => return Ok(Role::Replica),
            Some(_) => return Ok(Role::Candidate),
            None if reply.contains("not currently serving") => return Ok(Role::Candidate),
            None if reply.contains("whitelist") => {}
            None => return Err(garbled()),
        }
    }
    Err(Cause::Mistake.because("`4lw.commands.whitelist` allows none of `srvr`, `mntr` and `stat`"))
}

impl Session {
    pub(crate) async fn open(io: &Io, to: &Address, login: &Login, syncs: bool) -> Result<Session> {
        let session = Session { connection: io.connect(to, FAREWELL, login).await?, requests: 0, syncs };
        // A new session has zeros for the protocol's version, the last transaction, its id, its password and `readOnly`.
        let request = [&[0; 12][..], &SESSION_MILLIS.to_be_bytes(), &[0; 8], &with_length(&[0; 16]), &[0]];
        match number_at(&session.exchange(&request.concat()).await?, 4)? {
            1.. => Ok(session),
            _ => Err(Cause::Outage.because("the server refused a session")),
        }
    }

    async fn exchange(&self, request: &[u8]) -> Result<Vec<u8>> {
        self.connection.send(with_length(request));
        let length = usize::try_from(number_at(&self.connection.read_exact(4).await?, 0)?).ok();
        self.connection.read_exact(length.filter(|length| *length <= REPLY_MAX).ok_or_else(garbled)?).await
    }

    /// Returns the body of the reply, or `None` if the node is not in the state that the request assumes.
    async fn call(&mut self, kind: i32, path: &str, rest: &[u8]) -> Result<Option<Vec<u8>>> {
        self.requests += 1;
        let request =
            [&self.requests.to_be_bytes(), &kind.to_be_bytes(), &with_length(path.as_bytes())[..], rest];
        let mut reply = self.exchange(&request.concat()).await?;
        match number_at(&reply, 12)? {
            _ if number_at(&reply, 0)? != self.requests => Err(garbled()),
            0 => Ok(Some(reply.split_off(16))),
            NO_NODE | BAD_VERSION | NODE_EXISTS => {
                self.connection.rule_out_effect();
                Ok(None)
            }
            NO_AUTH => {
                self.connection.rule_out_effect();
                Err(Cause::Denied
                    .because(format!("the ACL of {path} or of its parent forbids the operation")))
            }
            LOGIN_REQUIRED => {
                self.connection.rule_out_effect();
                Err(Cause::Unsupported
                    .because("the server demands a login with SASL or `digest`; use your own client"))
            }
            code => Err(Cause::Outage.because(format!("ZooKeeper's error {code}"))),
        }
    }

    /// The values of a node, and its version if it exists.
    async fn read(&mut self, path: &str) -> Result<(Vec<String>, Option<i32>)> {
        let Some(reply) = self.call(GET_DATA, path, &[0]).await? else { return Ok((Vec::new(), None)) };
        let end = 4 + number_at(&reply, 0)?.max(0) as usize;
        // The version follows two transaction ids and two times.
        let version = number_at(&reply, end + 32)?;
        Ok((text(&reply[4..end]).lines().map(str::to_owned).collect(), Some(version)))
    }

    /// Returns false if another client has changed the node since it had this version.
    async fn write(&mut self, path: &str, values: &[String], version: Option<i32>) -> Result<bool> {
        let data = with_length(values.join("\n").as_bytes());
        let (kind, rest) = match version {
            Some(version) => (SET_DATA, [&data[..], &version.to_be_bytes()].concat()),
            None => {
                let entry = [1, ALL_PERMISSIONS].map(i32::to_be_bytes).concat();
                (CREATE, [data, entry, with_length(b"world"), with_length(b"anyone"), vec![0; 4]].concat())
            }
        };
        self.connection.begin_operation(true)?;
        Ok(self.call(kind, path, &rest).await?.is_some())
    }

    pub(crate) async fn perform(&mut self, Operation { key, action }: &Operation) -> Result<Reply> {
        let path = format!("/{key}");
        self.connection.begin_operation(false)?;
        if self.syncs {
            self.call(SYNC, "/", &[]).await?;
        }
        loop {
            let (mut values, version) = self.read(&path).await?;
            match action {
                Action::Read | Action::ReadList => return Ok(action.found(values)),
                Action::Cas { expected, .. } if values.first() != expected.as_ref() => {
                    return Ok(Reply::Mismatch);
                }
                Action::Append(value) => values.push(value.clone()),
                Action::Write(value) | Action::Cas { value, .. } => values = vec![value.clone()],
                Action::Remove => values.clear(),
            }
            if self.write(&path, &values, version).await? {
                return Ok(Reply::Done);
            }
        }
    }
}
