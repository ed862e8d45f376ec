//! The text of an input file, whatever its encoding and its line ends.

use crate::error::Error;
use firedrill_engine::scenario::{LoadError, decode};
use std::path::Path;

/// The text, with LF at the end of each line.
pub(crate) fn read(path: &Path) -> Result<String, Error> {
    let shown = path.display().to_string();
    let bytes =
        std::fs::read(path).map_err(|error| Error::Missing(format!("cannot read {shown}: {error}")))?;
    let text = decode(&bytes, &shown).map_err(|mut error| {
        // The line may be a password and nothing else, as in the output of `config get`.
        if let LoadError::Bad(diagnosis) = &mut error {
            let (line, help) = (diagnosis.line, diagnosis.help.take().unwrap_or_default());
            return Error::BadInput(format!("{shown}:{line}: this is no text in UTF-8\n  help: {help}"));
        }
        Error::BadInput(error.to_string())
    })?;
    Ok(with_line_feeds(&text))
}

/// CR, CRLF, and the CRCRLF of a file that was converted twice become LF.
pub(crate) fn with_line_feeds(text: &str) -> String {
    text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n")
}
