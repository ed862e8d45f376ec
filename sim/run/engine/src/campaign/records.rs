//! Reads and writes the full records of a run as JSON, compressed if the file name ends in `.gz`. A run of one minute
//! is a few megabytes of JSON. gzip reduces that to a tenth, and common tools such as `zcat` can read it.

use crate::files::{Content, GZIP_MAGIC, RECORDS_BEGINNING, begin_records};
use firedrill_checkers::record::Records;
use firedrill_reports::json;
use firedrill_reports::result::StoredRun;
use flate2::read::GzDecoder;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::io::{self, Read};

/// The file name suffix of compressed records.
pub const PACKED: &str = ".json.gz";

/// Serializes a recorded run as `{"recorded_run":1,"seed":..}`, compressed if `name` ends in `.gz`.
pub fn pack_run(run: &StoredRun, name: &str) -> Vec<u8> {
    pack(&Versioned { recorded_run: VERSION, run }, name)
}

const VERSION: u32 = 1;

#[derive(Serialize)]
struct Versioned<'a> {
    recorded_run: u32,
    #[serde(flatten)]
    run: &'a StoredRun,
}

/// Serializes a value with its secrets masked, compressed if `name` ends in `.gz`. Equal runs give equal bytes.
pub fn pack<T: Serialize>(run: &T, name: &str) -> Vec<u8> {
    let json = serde_json::to_string(run).expect("records are JSON");
    let content = if name.ends_with(".gz") { Content::Packed(&json) } else { Content::Text(&json) };
    content.bytes().into_owned()
}

/// Parses a recorded run.
///
/// # Errors
/// Fails if the data is truncated or has a newer version. If it is not a recorded run at all, the kind is
/// [`io::ErrorKind::Unsupported`].
pub fn unpack_run(bytes: &[u8]) -> io::Result<StoredRun> {
    if !begin_records(bytes) {
        return Err(io::Error::new(io::ErrorKind::Unsupported, "not the records of a run"));
    }
    let json = unpacked(bytes)?;
    let digits =
        json.strip_prefix(RECORDS_BEGINNING).map(|rest| rest.split(|byte| !byte.is_ascii_digit()).next());
    let version = digits.flatten().and_then(|digits| std::str::from_utf8(digits).ok()?.parse().ok());
    if version.is_some_and(|version: u32| version > VERSION) {
        let why = format!("a recorded run of a newer version than {VERSION}: use a newer firedrill");
        return Err(io::Error::new(io::ErrorKind::InvalidData, why));
    }
    Ok(json::stored_run(&json)?)
}

/// Parses a recorded run without its records, which are by far its largest part.
///
/// # Errors
/// Fails if the data is truncated or is not a recorded run.
pub fn unpack_outline(bytes: &[u8]) -> io::Result<StoredRun> {
    Ok(json::outline(&unpacked(bytes)?)?)
}

/// Parses records that were packed on their own.
///
/// # Errors
/// Fails if the data is truncated or contains something else.
pub(super) fn unpack_records(bytes: &[u8]) -> io::Result<Records> {
    Ok(json::records(&unpacked(bytes)?)?)
}

/// Parses a value that [`pack`] serialized.
///
/// # Errors
/// Fails if the data is truncated or contains something else.
pub fn unpack<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    Ok(serde_json::from_slice(&unpacked(bytes)?)?)
}

fn unpacked(bytes: &[u8]) -> io::Result<Cow<'_, [u8]>> {
    if !bytes.starts_with(&GZIP_MAGIC) {
        return Ok(Cow::Borrowed(bytes));
    }
    let mut json = Vec::new();
    GzDecoder::new(bytes).read_to_end(&mut json)?;
    Ok(Cow::Owned(json))
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_reports::result::Seed;

    #[test]
    fn a_run_comes_back_from_either_form_and_not_from_a_torn_one() {
        let run = StoredRun { seed: Seed(u64::MAX), why: "worst recovery".into(), ..StoredRun::default() };
        let plain = pack_run(&run, "r.json");
        let packed = pack_run(&run, "r.json.gz");
        assert!(plain.starts_with(b"{") && packed.starts_with(&GZIP_MAGIC));
        assert_eq!(unpack_run(&plain).expect("whole"), run);
        assert_eq!(unpack_run(&packed).expect("whole"), run);
        assert_eq!(packed, pack_run(&run, "r.json.gz"), "no clock in it");
        assert_eq!(unpack_run(&pack(&run, "r.json")).expect("a run of the first release"), run);
        let newer = String::from_utf8(plain).expect("text").replacen("run\":1", "run\":2", 1);
        assert!(
            unpack_run(newer.as_bytes()).expect_err("newer").to_string().contains("use a newer firedrill")
        );
        let torn = unpack_run(&packed[..packed.len() / 2]).expect_err("torn");
        assert_eq!(torn.kind(), io::ErrorKind::UnexpectedEof);
        let other = unpack_run(b"{\"process\": 1}").expect_err("a history");
        assert_eq!(other.kind(), io::ErrorKind::Unsupported);
        assert_eq!(unpack::<Vec<u8>>(&pack(&[1, 2], "other.gz")).expect("anything can be packed"), [1, 2]);
    }
}
