//! This module computes SHA-1, which clients use to identify scripts. It is not used for security.

use super::values::Hex;
use sha1::{Digest, Sha1};

pub(crate) fn sha1(bytes: &[u8]) -> Hex {
    Hex(Sha1::digest(bytes).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_those_of_sha1sum() {
        for (text, digest) in [
            (alloc::string::String::new(), "da39a3ee5e6b4b0d3255bfef95601890afd80709"),
            ("return 1".into(), "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"),
            ("a".repeat(55), "c1c8bbdc22796e28c0e15163d20899b65621d65a"),
            ("a".repeat(56), "c2db330f6083854c99d4b5bfb6e8f29f201be699"),
            ("a".repeat(64), "0098ba824b5c16427bd7a1122a5a442a25ec644d"),
            ("a".repeat(120), "f34c1488385346a55709ba056ddd08280dd4c6d6"),
        ] {
            assert_eq!(alloc::format!("{}", sha1(text.as_bytes())), digest, "{} bytes", text.len());
        }
    }
}
