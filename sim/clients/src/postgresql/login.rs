//! Logs in at PostgreSQL with the methods `trust`, `password`, `md5` and `scram-sha-256`.

use super::{Session, garbled, refusal};
use crate::Login;
use crate::failure::{Cause, Failure, Result, text};
use crate::sql::{Answer, Kind};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use md5::Md5;
use sha2::{Digest, Sha256};

const VERSION: [u8; 4] = [0, 3, 0, 0];
const SCRAM: &str = "SCRAM-SHA-256";
/// PostgreSQL's default is 4,096. The limit keeps a server from stalling the simulation.
const ITERATIONS_MAX: u32 = 1_000_000;

pub(super) async fn log_in(
    session: &mut Session,
    login: &Login,
    database: &str,
    nonce: [u8; 32],
) -> Result<Answer> {
    let (user, password) = (login.user_or("postgres"), login.password.as_str());
    let parameters = format!("user\0{user}\0database\0{database}\0application_name\0firedrill\0\0");
    session.send(None, &[&VERSION, parameters.as_bytes()].concat());
    let first = format!("n=,r={}", BASE64.encode(&nonce[..18]));
    let (mut signature, mut has_sent_password) = (None, false);
    loop {
        let (method, data) = match session.receive().await? {
            (b'R', body) => {
                let (method, data) = body.split_first_chunk().ok_or_else(garbled)?;
                (u32::from_be_bytes(*method), data.to_vec())
            }
            (b'E', body) => {
                let mut refusal = refusal(&body);
                // PgBouncer has one code for all its errors.
                if has_sent_password && refusal.message.contains("authentication failed") {
                    refusal.kind = Kind::Denied;
                }
                return Ok(Err(refusal));
            }
            (b'N', _) => continue,
            _ => return Err(garbled()),
        };
        let response = match method {
            0 => return session.answer().await,
            3 | 5 | 10 if password.is_empty() => {
                return Err(Cause::Denied.because(format!("the user `{user}` needs a `password`")));
            }
            3 => format!("{password}\0").into_bytes(),
            5 => format!("{}\0", md5_response(user, password, &data)).into_bytes(),
            10 if text(&data).split('\0').any(|mechanism| mechanism == SCRAM) => {
                let length = (first.len() as u32 + 3).to_be_bytes();
                [SCRAM.as_bytes(), b"\0", &length, b"n,,", first.as_bytes()].concat()
            }
            11 => {
                let (last, expected) = scram_response(password, &first, &text(&data)).ok_or_else(garbled)?;
                signature = Some(expected);
                last.into_bytes()
            }
            12 if signature == Some(text(&data)) => continue,
            12 => return Err(Cause::Denied.because("the server's SCRAM signature is wrong")),
            _ => return Err(unsupported(method)),
        };
        has_sent_password = true;
        session.send(Some(b'p'), &response);
    }
}

fn unsupported(method: u32) -> Failure {
    let name = match method {
        7 => "GSSAPI".to_owned(),
        9 => "SSPI".to_owned(),
        10 => "a SASL mechanism other than SCRAM-SHA-256".to_owned(),
        _ => format!("the method {method}"),
    };
    Cause::Denied.because(format!(
        "the server asks for a login with {name}; use `trust`, `password`, `md5` or `scram-sha-256` in pg_hba.conf"
    ))
}

fn md5_response(user: &str, password: &str, salt: &[u8]) -> String {
    let hex = |parts: [&[u8]; 2]| -> String {
        Md5::digest(parts.concat()).iter().map(|byte| format!("{byte:02x}")).collect()
    };
    format!("md5{}", hex([hex([password.as_bytes(), user.as_bytes()]).as_bytes(), salt]))
}

/// Returns the client's last message and the server's expected one (RFC 5802). The password is not normalised with SASLprep,
/// which changes no ASCII text.
pub(crate) fn scram_response(password: &str, first: &str, challenge: &str) -> Option<(String, String)> {
    let field = |message: &str, name: &str| {
        message.split(',').find_map(|field| field.strip_prefix(name)).map(str::to_owned)
    };
    let own_nonce = field(first, "r=")?;
    let nonce = field(challenge, "r=").filter(|nonce| nonce.starts_with(&own_nonce))?;
    let salt = BASE64.decode(field(challenge, "s=")?).ok()?;
    let iterations = field(challenge, "i=")?.parse().ok().filter(|count| *count <= ITERATIONS_MAX)?;
    let salted = Hmac::new(&Hmac::new(password.as_bytes()).stretch(&salt, iterations));
    let transcript = format!("{first},{challenge},c=biws,r={nonce}");
    let client_key = salted.sign(b"Client Key");
    let proof = xor(client_key, Hmac::new(&Sha256::digest(client_key)).sign(transcript.as_bytes()));
    let signature = Hmac::new(&salted.sign(b"Server Key")).sign(transcript.as_bytes());
    Some((format!("c=biws,r={nonce},p={}", BASE64.encode(proof)), format!("v={}", BASE64.encode(signature))))
}

fn xor(left: [u8; 32], right: [u8; 32]) -> [u8; 32] {
    std::array::from_fn(|at| left[at] ^ right[at])
}

/// HMAC-SHA-256 (RFC 2104) with a key that is hashed once for all messages.
struct Hmac {
    inner: Sha256,
    outer: Sha256,
}

impl Hmac {
    fn new(key: &[u8]) -> Hmac {
        let mut block = if key.len() > 64 { Sha256::digest(key).to_vec() } else { key.to_vec() };
        block.resize(64, 0);
        let keyed =
            |pad: u8| Sha256::new_with_prefix(block.iter().map(|byte| byte ^ pad).collect::<Vec<_>>());
        Hmac { inner: keyed(0x36), outer: keyed(0x5c) }
    }

    fn sign(&self, message: &[u8]) -> [u8; 32] {
        self.outer.clone().chain_update(self.inner.clone().chain_update(message).finalize()).finalize().into()
    }

    /// The first block of PBKDF2.
    fn stretch(&self, salt: &[u8], iterations: u32) -> [u8; 32] {
        let mut last = self.sign(&[salt, &[0, 0, 0, 1]].concat());
        (1..iterations).fold(last, |sum, _| {
            last = self.sign(&last);
            xor(sum, last)
        })
    }
}
