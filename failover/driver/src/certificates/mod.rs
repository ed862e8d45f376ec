//! This module creates certificate authorities and certificates for drills, in the layout that [`crate::tls`] reads.
//!
//! Do not use it in production: it generates the private keys itself and stores them beside their certificates.

#[cfg_attr(not(feature = "tls"), path = "absent.rs")]
mod authority;

pub use authority::Authority;

use crate::tls::{IDENTITY, TRUST};
use firedrill_contract::WallTime;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

/// A span of wall clock time, in which a certificate counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    pub from: WallTime,
    pub to: WallTime,
}

impl Validity {
    /// From an hour before `now` until so long after it: clocks differ.
    pub fn starting(now: WallTime, valid: Duration) -> Validity {
        let hour = 3_600_000_000;
        Validity { from: WallTime(now.0 - hour), to: WallTime(now.0 + valid.as_micros() as i64) }
    }
}

/// Put one file of a node's folder in place, whole: readers see the old one or the new one.
///
/// # Errors
/// The folder cannot be written.
fn put(folder: &Path, name: &str, text: &str) -> io::Result<()> {
    use std::os::unix::fs::OpenOptionsExt;
    std::fs::create_dir_all(folder)?;
    let fresh = folder.join(format!("{name}.new"));
    // Keys are their owner's.
    let mut options = std::fs::OpenOptions::new();
    let mut file = options.write(true).create(true).truncate(true).mode(0o600).open(&fresh)?;
    file.write_all(text.as_bytes())?;
    std::fs::rename(fresh, folder.join(name))
}

/// Give a node an identity; it is used from its next handshake on.
///
/// # Errors
/// The folder cannot be written.
pub fn put_identity(folder: &Path, identity: &str) -> io::Result<()> {
    put(folder, IDENTITY, identity)
}

/// Changes the authorities that a node trusts, from its next handshake on.
///
/// # Errors
/// The folder cannot be written.
pub fn put_trust(folder: &Path, authorities: &[&Authority]) -> io::Result<()> {
    let pems: Vec<&str> = authorities.iter().map(|authority| authority.pem()).collect();
    put(folder, TRUST, &pems.concat())
}
