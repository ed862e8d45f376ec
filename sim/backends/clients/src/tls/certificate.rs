//! Reads certificates and keys. The usual Rust library refuses two kinds that OpenSSL accepts and test deployments often have:
//! certificates of version 1, and an authority's own certificate as that of a server.

use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use std::time::Duration;

const SEQUENCE: u8 = 0x30;
const UTC_TIME: u8 = 0x17;
const VERSION: u8 = 0xa0;
const COMMON_NAME: &[u8] = b"\x06\x03\x55\x04\x03";

/// The fields of an X.509 certificate that a client needs.
#[derive(Clone, PartialEq, Eq)]
#[cfg_attr(not(feature = "tls"), allow(dead_code, reason = "only a build with TLS checks signatures"))]
pub struct Certificate {
    pub(super) der: Vec<u8>,
    /// The part that the issuer has signed, with the algorithm and the result.
    pub(super) signed: Vec<u8>,
    pub(super) algorithm: Vec<u8>,
    pub(super) signature: Vec<u8>,
    pub(super) issuer: Vec<u8>,
    pub(super) subject: Vec<u8>,
    pub(super) key_algorithm: Vec<u8>,
    pub(super) public_key: Vec<u8>,
    /// The times since 1970 between which it is valid.
    pub not_before: Duration,
    pub not_after: Duration,
}

/// A key that no password protects. The label of its PEM block tells the format.
#[derive(Clone)]
#[cfg_attr(not(feature = "tls"), allow(dead_code, reason = "only a build with TLS signs"))]
pub struct PrivateKey {
    pub(super) label: String,
    pub(super) der: Vec<u8>,
}

/// One value of DER.
pub(super) struct Element<'a> {
    tag: u8,
    pub(super) content: &'a [u8],
    whole: &'a [u8],
}

/// Takes the next value from the front.
pub(super) fn take<'a>(bytes: &mut &'a [u8]) -> Option<Element<'a>> {
    let (&[tag, first], rest) = bytes.split_first_chunk()?;
    let digits = rest.get(..usize::from(first.saturating_sub(0x80))).filter(|digits| digits.len() <= 3)?;
    let long = digits.iter().fold(0, |sum, digit| sum << 8 | usize::from(*digit));
    let header = 2 + digits.len();
    let whole = bytes.split_off(..header + if first < 0x80 { first.into() } else { long })?;
    Some(Element { tag, content: &whole[header..], whole })
}

/// Returns the label and the content of each PEM block. Indentation and escaped line ends are allowed, as in a YAML file.
fn blocks_in(text: &str) -> impl Iterator<Item = (&str, Vec<u8>)> {
    text.split("-----BEGIN ").skip(1).filter_map(|block| {
        let (label, rest) = block.split_once("-----")?;
        let digits: String = rest.split_once("-----END ")?.0.replace("\\n", "").split_whitespace().collect();
        Some((label, BASE64.decode(digits).ok()?))
    })
}

fn time_of(Element { tag, content, .. }: Element<'_>) -> Option<Duration> {
    let text = std::str::from_utf8(content).ok()?;
    let century = if tag != UTC_TIME {
        ""
    } else if text < "50" {
        "20"
    } else {
        "19"
    };
    let text = format!("{century}{text}");
    let number = |from: usize, to: usize| text.get(from..to)?.parse::<i64>().ok();
    // The years begin in March here, so that a leap day is the last of its year.
    let months = number(0, 4)? * 12 + number(4, 6)? - 3;
    let year = months / 12;
    let month = months % 12;
    let days =
        365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + number(6, 8)? - 719_469;
    let seconds = ((days * 24 + number(8, 10)?) * 60 + number(10, 12)?) * 60 + number(12, 14)?;
    Some(Duration::from_secs(seconds.max(0) as u64))
}

impl Certificate {
    /// Returns the certificates in a text, in their order.
    pub fn all_in(text: &str) -> Vec<Certificate> {
        let blocks = blocks_in(text).filter(|(label, _)| *label == "CERTIFICATE");
        blocks.filter_map(|(_, der)| Certificate::parse(&der)).collect()
    }

    pub(super) fn parse(der: &[u8]) -> Option<Certificate> {
        let mut outer = take(&mut &*der).filter(|it| it.tag == SEQUENCE)?.content;
        let signed = take(&mut outer)?;
        let algorithm = take(&mut outer)?;
        let signature = take(&mut outer)?;
        let mut fields = signed.content;
        if fields.first() == Some(&VERSION) {
            take(&mut fields)?;
        }
        let [_serial, _algorithm, issuer, validity, subject, key] = [(); 6].map(|()| take(&mut fields));
        let mut validity = validity?.content;
        let mut key = key?.content;
        // A bit string begins with the number of its unused bits.
        let bits = |element: Element<'_>| element.content.get(1..).map(<[u8]>::to_vec);
        Some(Certificate {
            der: der.to_vec(),
            signed: signed.whole.to_vec(),
            algorithm: algorithm.content.to_vec(),
            signature: bits(signature)?,
            issuer: issuer?.content.to_vec(),
            subject: subject?.content.to_vec(),
            key_algorithm: take(&mut key)?.content.to_vec(),
            public_key: bits(take(&mut key)?)?,
            not_before: time_of(take(&mut validity)?)?,
            not_after: time_of(take(&mut validity)?)?,
        })
    }

    pub fn common_name(&self) -> Option<String> {
        let at = memchr::memmem::find(&self.subject, COMMON_NAME)? + COMMON_NAME.len();
        String::from_utf8(take(&mut &self.subject[at..])?.content.to_vec()).ok()
    }

    /// Whether this certificate names the other one as its issuer. A root names itself.
    pub fn is_issued_by(&self, other: &Certificate) -> bool {
        self.issuer == other.subject
    }
}

impl PrivateKey {
    pub fn all_in(text: &str) -> Vec<PrivateKey> {
        let is_key = |label: &str| ["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY"].contains(&label);
        let blocks = blocks_in(text).filter(|(label, _)| is_key(label));
        blocks.map(|(label, der)| PrivateKey { label: label.to_owned(), der }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_of_a_time_count_leap_days() {
        let seconds = |tag, text: &str| {
            time_of(Element { tag, content: text.as_bytes(), whole: &[] }).map(|time| time.as_secs())
        };
        assert_eq!(seconds(UTC_TIME, "260101000000Z"), Some(1_767_225_600));
        assert_eq!(seconds(UTC_TIME, "240229120000Z"), Some(1_709_208_000));
        assert_eq!(seconds(0x18, "21000301000001Z"), Some(4_107_542_401));
        assert_eq!(seconds(UTC_TIME, "2601"), None);
    }

    #[test]
    fn a_block_that_is_cut_short_is_no_certificate() {
        for digits in ["", "MA==", "MIT/////", "MAQwAjAA"] {
            let text = format!("-----BEGIN CERTIFICATE-----\n{digits}\n-----END CERTIFICATE-----");
            assert!(Certificate::all_in(&text).is_empty());
        }
    }
}
