//! Lists the encodings in which programs print a secret.

use crate::secrets::MASK;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// The characters that a URL encodes.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Shorter Base64 could be a part of any word.
const BASE64_MIN: usize = 8;

/// Tools break Base64 into lines, so a long form is sought in pieces of this length.
const PIECE: usize = 16;

/// The forms of a secret as text: as it is, in JSON, in the trace of system calls, and in a URL or taken from one.
pub(crate) fn text_forms(secret: &str) -> [String; 9] {
    [
        secret.to_owned(),
        secret.replace('\\', "\\\\").replace('"', "\\\""),
        // SQL, shells and Python each have their own way to write an apostrophe between apostrophes.
        secret.replace('\'', "''"),
        secret.replace('\'', r"'\''"),
        secret.replace('\'', r#"'"'"'"#),
        secret.replace('\'', r"\'"),
        secret.as_bytes().escape_ascii().to_string(),
        utf8_percent_encode(secret, RESERVED).to_string(),
        percent_decode_str(secret).decode_utf8_lossy().into_owned(),
    ]
}

/// Returns the characters that a secret alone determines in the Base64 of a longer text, in both alphabets. They depend on
/// its position in a group of three bytes.
pub(crate) fn base64_forms(secret: &str) -> Vec<String> {
    let mut forms = Vec::new();
    for offset in 0..3 {
        let bytes = [&[0; 2][..offset], secret.as_bytes()].concat();
        let encoded = STANDARD_NO_PAD.encode(&bytes);
        let own = encoded.get((offset * 8).div_ceil(6)..bytes.len() * 8 / 6).unwrap_or_default();
        if own.len() < BASE64_MIN {
            continue;
        }
        // The pieces overlap, so that an unbroken form gets a single mask.
        let last = own.len().saturating_sub(PIECE);
        for start in (0..last).step_by(PIECE - 1).chain([last]) {
            let piece = &own[start..own.len().min(start + PIECE)];
            forms.extend([piece.to_owned(), piece.replace('+', "-").replace('/', "_")]);
        }
    }
    forms
}

/// Masks the word after `Basic` if it encodes `user:password`, or if a part of it is masked already.
pub(crate) fn without_basic_logins(text: &str) -> String {
    const SCHEME: &str = "Basic ";
    let mut parts = text.split(SCHEME);
    let mut shown = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "+/=*".contains(c));
        let word = &part[..part.len() - rest.len()];
        let decoded = STANDARD.decode(word).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let is_login = word.contains(MASK) || decoded.is_some_and(|login| login.contains(':'));
        shown.extend([SCHEME, if is_login { MASK } else { word }, rest]);
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_basic_login_is_masked_even_if_its_password_is_unknown() {
        assert_eq!(
            without_basic_logins("Basic YTpi, Basic c2hv***Q== and Basic setup of Basic "),
            "Basic ***, Basic *** and Basic setup of Basic "
        );
    }
}
