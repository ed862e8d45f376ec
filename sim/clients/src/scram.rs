//! Computes the messages of a login with SCRAM (RFC 5802), as PostgreSQL and MongoDB use it.

use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use sha2::Digest;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// PostgreSQL's default is 4,096, and MongoDB's 15,000. The limit keeps a server from stalling the simulation.
const ITERATIONS_MAX: u32 = 1_000_000;
const REMEMBERED_MAX: usize = 64;

thread_local! {
    /// Monitors log in every few seconds, and stretching a password takes milliseconds.
    static STRETCHED: RefCell<BTreeMap<String, Vec<u8>>> = RefCell::default();
}

/// Returns the client's last message and the server's expected one. The password is not normalised with SASLprep, which changes no
/// ASCII text.
pub(crate) fn response<D: Digest + Clone>(
    password: &str,
    first: &str,
    challenge: &str,
) -> Option<(String, String)> {
    let field = |message: &str, name: &str| {
        message.split(',').find_map(|field| field.strip_prefix(name)).map(str::to_owned)
    };
    let own_nonce = field(first, "r=")?;
    let nonce = field(challenge, "r=").filter(|nonce| nonce.starts_with(&own_nonce))?;
    let salt = BASE64.decode(field(challenge, "s=")?).ok()?;
    let iterations = field(challenge, "i=")?.parse().ok().filter(|count| *count <= ITERATIONS_MAX)?;
    let salted = Hmac::<D>::new(&stretched::<D>(password, &salt, iterations));
    let transcript = format!("{first},{challenge},c=biws,r={nonce}");
    let client_key = salted.sign(b"Client Key");
    let proof = xor(Hmac::<D>::new(&D::digest(&client_key)).sign(transcript.as_bytes()), &client_key);
    let signature = Hmac::<D>::new(&salted.sign(b"Server Key")).sign(transcript.as_bytes());
    Some((format!("c=biws,r={nonce},p={}", BASE64.encode(proof)), format!("v={}", BASE64.encode(signature))))
}

/// Returns the first block of PBKDF2.
fn stretched<D: Digest + Clone>(password: &str, salt: &[u8], iterations: u32) -> Vec<u8> {
    let compute = || {
        let key = Hmac::<D>::new(password.as_bytes());
        let mut last = key.sign(&[salt, &[0, 0, 0, 1]].concat());
        (1..iterations).fold(last.clone(), |sum, _| {
            last = key.sign(&last);
            xor(sum, &last)
        })
    };
    STRETCHED.with_borrow_mut(|known| {
        if known.len() >= REMEMBERED_MAX {
            known.clear();
        }
        let name = format!("{} {iterations} {salt:?} {password}", <D as Digest>::output_size());
        known.entry(name).or_insert_with(compute).clone()
    })
}

fn xor(mut bytes: Vec<u8>, mask: &[u8]) -> Vec<u8> {
    bytes.iter_mut().zip(mask).for_each(|(byte, mask)| *byte ^= mask);
    bytes
}

/// Returns the digits of an MD5 digest.
pub(crate) fn md5_in_hex(bytes: &[u8]) -> String {
    md5::Md5::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}

/// HMAC (RFC 2104) for a hash with blocks of 64 bytes. The key is hashed once for all messages.
struct Hmac<D> {
    inner: D,
    outer: D,
}

impl<D: Digest + Clone> Hmac<D> {
    fn new(key: &[u8]) -> Hmac<D> {
        let mut block = if key.len() > 64 { D::digest(key).to_vec() } else { key.to_vec() };
        block.resize(64, 0);
        let keyed = |pad: u8| D::new_with_prefix(xor(block.clone(), &[pad; 64]));
        Hmac { inner: keyed(0x36), outer: keyed(0x5c) }
    }

    fn sign(&self, message: &[u8]) -> Vec<u8> {
        self.outer
            .clone()
            .chain_update(self.inner.clone().chain_update(message).finalize())
            .finalize()
            .to_vec()
    }
}
