//! Writes and reads the encodings of keys and certificates: DER, and PEM around it.

use base64::prelude::{BASE64_STANDARD as BASE64, Engine};

pub(super) const BOOLEAN: u8 = 0x01;
pub(super) const INTEGER: u8 = 0x02;
pub(super) const BITS: u8 = 0x03;
pub(super) const OCTETS: u8 = 0x04;
pub(super) const OID: u8 = 0x06;
pub(super) const SEQUENCE: u8 = 0x30;
/// The tag of the optional field with the number 0. The further ones follow.
pub(super) const FIELD: u8 = 0xa0;

pub(super) fn element(tag: u8, content: &[u8]) -> Vec<u8> {
    let length = content.len().to_be_bytes();
    let digits = &length[content.len().leading_zeros() as usize / 8..];
    match content.len() {
        short @ ..0x80 => [&[tag, short as u8], content].concat(),
        _ => [&[tag, 0x80 + digits.len() as u8], digits, content].concat(),
    }
}

pub(super) fn sequence(parts: &[Vec<u8>]) -> Vec<u8> {
    element(SEQUENCE, &parts.concat())
}

/// Encodes a number that is not negative, from its bytes with the highest first.
pub(super) fn integer(bytes: &[u8]) -> Vec<u8> {
    let digits = &bytes[bytes.iter().take_while(|byte| **byte == 0).count()..];
    let sign: &[u8] = if digits.first().is_none_or(|first| *first >= 0x80) { &[0] } else { &[] };
    element(INTEGER, &[sign, digits].concat())
}

pub(super) fn bits(bytes: &[u8]) -> Vec<u8> {
    element(BITS, &[&[0], bytes].concat())
}

/// Returns the tag and the content of each element. It stops at the first one that is cut short.
pub(super) fn elements(mut bytes: &[u8]) -> Vec<(u8, &[u8])> {
    let next = || {
        let (&[tag, first], rest) = bytes.split_first_chunk()?;
        let count = usize::from(first.saturating_sub(0x80));
        let (digits, rest) = rest.split_at_checked(count.min(4))?;
        let long = digits.iter().fold(0, |sum, digit| sum << 8 | usize::from(*digit));
        let (content, rest) = rest.split_at_checked(if count == 0 { first.into() } else { long })?;
        bytes = rest;
        Some((tag, content))
    };
    std::iter::from_fn(next).collect()
}

/// Returns the elements inside the first element.
pub(super) fn fields(bytes: &[u8]) -> Vec<(u8, &[u8])> {
    elements(bytes).first().map(|(_, content)| elements(content)).unwrap_or_default()
}

pub(super) fn pem(label: &str, bytes: &[u8]) -> String {
    let lines: String = bytes.chunks(48).map(|line| BASE64.encode(line) + "\n").collect();
    format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
}

/// Returns the label and the content of each PEM block.
pub(super) fn blocks(text: &[u8]) -> Vec<(String, Vec<u8>)> {
    let read = |block: &str| {
        let (label, rest) = block.split_once("-----")?;
        let digits: String = rest.split_once("-----END ")?.0.split_whitespace().collect();
        Some((label.to_owned(), BASE64.decode(digits).ok()?))
    };
    String::from_utf8_lossy(text).split("-----BEGIN ").filter_map(read).collect()
}
