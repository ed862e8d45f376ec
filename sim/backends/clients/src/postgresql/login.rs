//! Logs in at PostgreSQL with the methods `trust`, `password`, `md5` and `scram-sha-256`.

use super::{Session, garbled, refusal};
use crate::failure::{Cause, Failure, Result, text};
use crate::sql::{Answer, Kind};
use crate::{Login, scram};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use sha2::Sha256;
use std::borrow::Cow;
use stringprep::tables;

const VERSION: [u8; 4] = [0, 3, 0, 0];
const SCRAM: &str = "SCRAM-SHA-256";

pub(super) async fn log_in(
    session: &mut Session,
    login: &Login,
    database: &str,
    nonce: [u8; 32],
) -> Result<Answer> {
    let user = login.user_or("postgres");
    let password = login.password.as_str();
    let parameters = format!("user\0{user}\0database\0{database}\0application_name\0firedrill\0\0");
    session.send(None, &[&VERSION, parameters.as_bytes()].concat());
    let first = format!("n=,r={}", BASE64.encode(&nonce[..18]));
    let mut signature = None;
    let mut has_sent_password = false;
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
                let (last, expected) = scram::response::<Sha256>(&prepared(password), &first, &text(&data))
                    .ok_or_else(garbled)?;
                signature = Some(expected);
                last.into_bytes()
            }
            12 if signature == Some(text(&data)) => continue,
            12 => return Err(Cause::Denied.because("the server's SCRAM signature is wrong")),
            _ => return Err(unsupported(method, &data)),
        };
        has_sent_password = true;
        session.send(Some(b'p'), &response);
    }
}

/// Normalises a password as `pg_saslprep` does. The server and libpq use it unchanged if SASLprep refuses it or leaves nothing of it.
fn prepared(password: &str) -> Cow<'_, str> {
    // PostgreSQL looks for prohibited characters before the normalisation, which can replace these with allowed ones.
    let is_prohibited = |letter| {
        tables::unassigned_code_point(letter) || tables::change_display_properties_or_deprecated(letter)
    };
    match stringprep::saslprep(password) {
        Ok(normal) if !normal.is_empty() && !password.contains(is_prohibited) => normal,
        _ => password.into(),
    }
}

fn unsupported(method: u32, data: &[u8]) -> Failure {
    let name = match method {
        7 => "GSSAPI".to_owned(),
        9 => "SSPI".to_owned(),
        10 => text(data).trim_end_matches('\0').replace('\0', " or "),
        _ => format!("the method {method}"),
    };
    Cause::Denied.because(format!(
        "the server asks for a login with {name}; use `trust`, `password`, `md5` or `scram-sha-256` in pg_hba.conf"
    ))
}

fn md5_response(user: &str, password: &str, salt: &[u8]) -> String {
    let hex = |parts: [&[u8]; 2]| scram::md5_in_hex(&parts.concat());
    format!("md5{}", hex([hex([password.as_bytes(), user.as_bytes()]).as_bytes(), salt]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_normalised_unless_saslprep_refuses_it() {
        assert_eq!(
            ["I\u{ad}X", "\u{2168}", "5\u{b5}m", "a\u{a0}b"].map(prepared),
            ["IX", "IX", "5\u{3bc}m", "a b"]
        );
        for refused in ["\u{b5}\u{7}", "\u{627}\u{b9}", "\u{ad}", "a\u{340}", "\u{1f130}"] {
            assert_eq!(prepared(refused), refused);
        }
    }
}
