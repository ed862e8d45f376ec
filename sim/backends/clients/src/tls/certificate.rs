//! Reads certificates and keys. The usual Rust library refuses two kinds that OpenSSL accepts and test deployments often have:
//! certificates of version 1, and an authority's own certificate as that of a server.

use crate::der::{Element, SEQUENCE, blocks, take};
use std::time::Duration;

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

fn time_of(Element { tag, content, .. }: Element<'_>) -> Option<Duration> {
    let text = std::str::from_utf8(content).ok()?;
    let century = if tag != UTC_TIME {
        ""
    } else if text < "50" {
        "20"
    } else {
        "19"
    };
    let time = jiff::civil::DateTime::strptime("%Y%m%d%H%M%S", format!("{century}{text}").get(..14)?).ok()?;
    // The date that stands for no expiry lies a day beyond the last timestamp.
    let seconds = jiff::tz::Offset::UTC.to_timestamp(time).unwrap_or(jiff::Timestamp::MAX).as_second();
    Some(Duration::from_secs(seconds.max(0) as u64))
}

impl Certificate {
    /// Returns the certificates in a text, in their order.
    pub fn all_in(text: &str) -> Vec<Certificate> {
        let blocks = blocks(text.as_bytes()).into_iter().filter(|(label, _)| label == "CERTIFICATE");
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
        let blocks = blocks(text.as_bytes()).into_iter().filter(|(label, _)| is_key(label));
        blocks.map(|(label, der)| PrivateKey { label, der }).collect()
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
        assert!(seconds(0x18, "99991231235959Z") > Some(253_402_000_000));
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
