//! Reads and writes the full records of a run as JSON, compressed if the file name ends in `.gz`. A run of one minute
//! is a few megabytes of JSON. gzip reduces that to a tenth, and common tools such as `zcat` can read it.

use firedrill_checkers::record::Records;
use firedrill_reports::json;
use firedrill_reports::result::StoredRun;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;

/// The file name suffix of compressed records.
pub const PACKED: &str = ".json.gz";

/// The first bytes of a compressed file.
const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The fastest level is used, because the best level saves only a sixth more and takes five times as long.
const LEVEL: Compression = Compression::fast();

/// Returns whether a file contains a recorded run. Pipes are not inspected, because reading would consume their data.
pub fn holds_records(path: &Path) -> bool {
    path.is_file() && File::open(path).is_ok_and(|file| begin_records(BufReader::new(file)))
}

/// Returns whether the input, compressed or not, begins like a recorded run. No other file of ours and no line of a
/// history begins that way.
fn begin_records(mut file: impl BufRead) -> bool {
    let begins = |file: &mut dyn Read| {
        let mut first = [0; BEGINNING.len()];
        // Recorded runs of the first release begin with the seed.
        file.read_exact(&mut first).is_ok() && (first == *BEGINNING || first.starts_with(b"{\"seed\":\""))
    };
    let is_packed = file.fill_buf().is_ok_and(|bytes| bytes.starts_with(&MAGIC));
    if is_packed { begins(&mut GzDecoder::new(file)) } else { begins(&mut file) }
}

/// Serializes a recorded run as `{"recorded_run":1,"seed":..}`, compressed if `name` ends in `.gz`.
pub fn pack_run(run: &StoredRun, name: &str) -> Vec<u8> {
    pack(&Versioned { recorded_run: VERSION, run }, name)
}

/// How a recorded run begins.
const BEGINNING: &[u8] = b"{\"recorded_run\":";
const VERSION: u32 = 1;

#[derive(Serialize)]
struct Versioned<'a> {
    recorded_run: u32,
    #[serde(flatten)]
    run: &'a StoredRun,
}

/// Serializes a value, compressed if `name` ends in `.gz`. Equal runs give equal bytes, because the gzip header has no
/// timestamp.
pub fn pack<T: Serialize>(run: &T, name: &str) -> Vec<u8> {
    let json = serde_json::to_vec(run).expect("records are JSON");
    if !name.ends_with(".gz") {
        return json;
    }
    let mut encoder = GzEncoder::new(Vec::new(), LEVEL);
    encoder.write_all(&json).and_then(|()| encoder.finish()).expect("memory takes what is written")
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
    let digits = json.strip_prefix(BEGINNING).map(|rest| rest.split(|byte| !byte.is_ascii_digit()).next());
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
    if !bytes.starts_with(&MAGIC) {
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
        assert!(plain.starts_with(b"{") && packed.starts_with(&MAGIC));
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
