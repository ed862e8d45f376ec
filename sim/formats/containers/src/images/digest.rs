//! Parses, computes and compares digests.

use crate::images::error::{invalid, quoted};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::fmt;
use std::io::{self, Read};

const PREFIX: &str = "sha256:";

/// A valid SHA-256 digest. Its digits are therefore safe as a file name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Digest(String);

impl Digest {
    pub(crate) fn of(bytes: &[u8]) -> Digest {
        Digest::finish(Sha256::new_with_prefix(bytes))
    }

    fn finish(hash: Sha256) -> Digest {
        Digest(format!("{PREFIX}{}", hex::encode(hash.finalize())))
    }

    pub(crate) fn parse(text: &str) -> Option<Digest> {
        Digest::from_digits(text.strip_prefix(PREFIX)?)
    }

    pub(crate) fn from_digits(digits: &str) -> Option<Digest> {
        (digits.len() == 64 && digits.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f')))
            .then(|| Digest(format!("{PREFIX}{digits}")))
    }

    pub(crate) fn digits(&self) -> &str {
        &self.0[PREFIX.len()..]
    }

    pub(crate) fn verify(&self, actual: &Digest) -> io::Result<()> {
        if self == actual {
            return Ok(());
        }
        Err(invalid(format!("the content is damaged: its digest is {actual} instead of {self}")))
    }
}

impl TryFrom<String> for Digest {
    type Error = String;

    fn try_from(text: String) -> Result<Digest, String> {
        Digest::parse(&text).ok_or_else(|| format!("{} is not a SHA-256 digest", quoted(text.as_bytes())))
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        out.write_str(&self.0)
    }
}

/// Lets `work` read from `source`, and then checks that all of `source` has the digest `expected`, if there is one.
pub(crate) fn verified<T>(
    source: &mut dyn Read,
    expected: Option<&Digest>,
    work: impl FnOnce(&mut dyn Read) -> io::Result<T>,
) -> io::Result<T> {
    let Some(expected) = expected else { return work(source) };
    let mut hash = Sha256::new();
    let mut hashed = crate::images::streams::watched(source, |bytes, total| {
        hash.update(bytes);
        crate::images::limits::IMAGE.check(total)
    });
    let result = work(&mut hashed)?;
    io::copy(&mut hashed, &mut io::sink())?;
    expected.verify(&Digest::finish(hash))?;
    Ok(result)
}
