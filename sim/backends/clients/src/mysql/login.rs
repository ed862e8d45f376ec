//! Logs in at MySQL or MariaDB with the plugins `mysql_native_password` and `caching_sha2_password`.

use super::rsa::PublicKey;
use super::{Session, garbled, refusal};
use crate::failure::{Cause, Result, text};
use crate::{Address, Login};
use sha1::Sha1;
use sha2::{Digest, Sha256};

const NATIVE: &str = "mysql_native_password";
const CACHING: &str = "caching_sha2_password";
/// `LONG_PASSWORD`, `FOUND_ROWS`, `PROTOCOL_41`, `TRANSACTIONS`, `SECURE_CONNECTION` and `PLUGIN_AUTH`.
const CAPABILITIES: u32 = 1 | 1 << 1 | 1 << 9 | 1 << 13 | 1 << 15 | 1 << 19;
const SSL: u32 = 1 << 11;
const UTF8MB4: u8 = 45;
const SALT_LENGTH: usize = 20;

/// The plugin that a server asks for, and its random bytes.
struct Challenge {
    plugin: String,
    salt: Vec<u8>,
}

pub(super) async fn log_in(
    session: &mut Session,
    to: &Address,
    login: &Login,
    nonce: [u8; 32],
) -> Result<()> {
    let password = login.password.as_bytes();
    let greeting = session.receive().await?;
    if greeting.first() == Some(&0xff) {
        return Err(refusal(&greeting).into());
    }
    let mut challenge = Challenge::in_greeting(&greeting).ok_or_else(garbled)?;
    let abilities = if login.tls.is_some() { CAPABILITIES | SSL } else { CAPABILITIES };
    let header = [&abilities.to_le_bytes()[..], &(1_u32 << 30).to_le_bytes(), &[UTF8MB4], &[0; 23]].concat();
    if login.tls.is_some() {
        session.send(&header);
        session.connection.secure(to, login).await?;
    }
    session.send(&challenge.first_response(&header, login.user_or("root"), password)?);
    loop {
        let packet = session.receive().await?;
        match packet.as_slice() {
            [0, ..] => return Ok(()),
            [0xff, ..] => return Err(refusal(&packet).into()),
            [0xfe, request @ ..] => {
                challenge = Challenge::in_switch(request);
                session.send(&challenge.proof(password)?);
            }
            // The server has found the password in its cache, and its OK packet follows.
            [1, 3] => {}
            [1, 4] if login.tls.is_some() => session.send(&[password, b"\0"].concat()),
            // The server needs the password itself, so the client asks for the key with which to encrypt it.
            [1, 4] => session.send(&[2]),
            [1, pem @ ..] => {
                let masked = xor(&[password, b"\0"].concat(), &challenge.salt);
                let sealed = PublicKey::from_pem(&text(pem)).and_then(|key| key.encrypt(&masked, &nonce));
                let unusable = || Cause::Denied.because("the server's RSA key cannot encrypt the password");
                session.send(&sealed.ok_or_else(unusable)?);
            }
            _ => return Err(garbled()),
        }
    }
}

impl Challenge {
    /// Reads version 10 of the handshake. If the server's default plugin is another one, it switches to that of the user.
    fn in_greeting(greeting: &[u8]) -> Option<Challenge> {
        let after_version = greeting.strip_prefix(&[10])?.splitn(2, |byte| *byte == 0).nth(1)?;
        let salt = [after_version.get(4..12)?, after_version.get(31..43)?].concat();
        let is_caching = after_version.get(44..).is_some_and(|name| name.starts_with(CACHING.as_bytes()));
        Some(Challenge { plugin: if is_caching { CACHING } else { NATIVE }.to_owned(), salt })
    }

    fn in_switch(request: &[u8]) -> Challenge {
        let mut parts = request.splitn(2, |byte| *byte == 0);
        let plugin = text(parts.next().unwrap_or_default());
        Challenge {
            plugin,
            salt: parts.next().unwrap_or_default().iter().copied().take(SALT_LENGTH).collect(),
        }
    }

    fn first_response(&self, header: &[u8], user: &str, password: &[u8]) -> Result<Vec<u8>> {
        let proof = self.proof(password)?;
        Ok([header, user.as_bytes(), &[0, proof.len() as u8], &proof, self.plugin.as_bytes(), b"\0"].concat())
    }

    fn proof(&self, password: &[u8]) -> Result<Vec<u8>> {
        match self.plugin.as_str() {
            NATIVE | CACHING if password.is_empty() => Ok(Vec::new()),
            NATIVE => {
                let hash = Sha1::digest(password);
                Ok(xor(&hash, &Sha1::digest([&self.salt[..], &Sha1::digest(hash)].concat())))
            }
            CACHING => {
                let hash = Sha256::digest(password);
                Ok(xor(&hash, &Sha256::digest([&Sha256::digest(hash)[..], &self.salt].concat())))
            }
            other => Err(Cause::Denied.because(format!(
                "the server asks for a login with `{other}`; create the user with `{NATIVE}` or `{CACHING}`"
            ))),
        }
    }
}

/// The mask is repeated if it is shorter than the bytes.
pub(super) fn xor(bytes: &[u8], mask: &[u8]) -> Vec<u8> {
    bytes.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask).collect()
}
