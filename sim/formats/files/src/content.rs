//! Turns what a command wants to store into the bytes of a file. This is where secrets are masked.

use crate::secrets::mask;
use flate2::Compression;
use flate2::write::GzEncoder;
use std::borrow::Cow;
use std::io::Write;

/// The contents of a file. A caller that chooses a variant without masking must keep the secrets out.
#[derive(Clone, Copy)]
pub enum Content<'a> {
    /// Text, whose secrets are masked.
    Text(&'a str),
    /// Text that is masked, and then compressed with gzip. Equal texts give equal bytes.
    Packed(&'a str),
    /// Bytes that a run or a tool reads back, so that masking would change their meaning.
    Exact(&'a [u8]),
    /// Exact bytes in an executable file.
    Script(&'a [u8]),
    /// Exact bytes that only their owner may read.
    Private(&'a [u8]),
}

impl<'a> Content<'a> {
    /// Returns the bytes of the file.
    pub fn bytes(self) -> Cow<'a, [u8]> {
        match self {
            Content::Text(text) => mask(text).into_bytes().into(),
            Content::Packed(text) => gzip(mask(text).as_bytes()).into(),
            Content::Exact(bytes) | Content::Script(bytes) | Content::Private(bytes) => bytes.into(),
        }
    }

    /// Returns the mode of a new file, to which the umask still applies.
    pub(crate) fn mode(self) -> u32 {
        match self {
            Content::Text(_) | Content::Packed(_) | Content::Exact(_) => USUAL_MODE,
            Content::Script(_) => 0o777,
            Content::Private(_) => 0o600,
        }
    }
}

pub(crate) const USUAL_MODE: u32 = 0o666;

/// The fastest level is used, because the best level saves only a sixth more and takes five times as long.
fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).and_then(|()| encoder.finish()).expect("memory takes what is written")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secrets::{Passwords, remember};
    use std::io::read_to_string;

    #[test]
    fn text_is_masked_also_inside_gzip_and_exact_bytes_are_not() {
        let text = "login with Tulip-4711-marker failed";
        let mut passwords = Passwords::default();
        passwords.learn("Tulip-4711-marker");
        remember(&passwords);

        assert_eq!(*Content::Text(text).bytes(), *b"login with *** failed");
        let packed = Content::Packed(text).bytes();
        assert_eq!(read_to_string(flate2::read::GzDecoder::new(&*packed)).unwrap(), "login with *** failed");
        assert_eq!(Content::Exact(text.as_bytes()).bytes(), text.as_bytes());
    }
}
