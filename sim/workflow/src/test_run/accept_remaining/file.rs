//! Records accepted risks in the user's `firedrill.yaml`, and changes nothing else in it.

use crate::exit::Failure;
use firedrill_containers::compose::settings::{SettingsDocument, is_settings_file};
use firedrill_engine::files::{Content, must_be_replaceable};
use firedrill_engine::scenario::risks::{Risk, Risks};
use firedrill_files::input::encoding::{self, encode_like};
use firedrill_files::input::{Error, Place};
use firedrill_gallery::profiles::edit::{obstacle, scalar, with_line, with_list};
use firedrill_import::drills::settings::risks_in;
use firedrill_reports::text::printable;
use serde_json::{Map, Value};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

pub(super) struct SettingsFile {
    path: PathBuf,
    /// The bytes as they were read, which show the encoding.
    bytes: Vec<u8>,
    text: String,
    contents: Contents,
}

/// The meaning of the file, by which an edit is checked.
#[derive(PartialEq)]
struct Contents {
    risks: Risks,
    other_keys: Map<String, Value>,
}

impl Contents {
    fn of(text: &str, path: &Path) -> Result<Contents, Error> {
        let mut settings = SettingsDocument::of_text(text, path)?;
        let risks = risks_in(&settings)?;
        settings.fields.remove("accept");
        Ok(Contents { risks, other_keys: settings.fields })
    }
}

impl SettingsFile {
    /// A file that does not exist counts as empty.
    pub(super) fn read(path: &Path) -> Result<SettingsFile, Failure> {
        let bytes = match std::fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            Err(error) => return Err(Failure::Missing(format!("cannot read {}: {error}", path.display()))),
        };
        let text = encoding::decode(&bytes)
            .map_err(|error| Place::of(path).at(error.line).error(&error.what, error.help))?;
        let contents = Contents::of(&text, path)?;
        if !is_settings_file(path) {
            return Err(Failure::BadInput(format!(
                "{} is a Compose file or a manifest, and --accept-remaining never edits a deployment\n  \
                 help: rename that file",
                path.display()
            )));
        }
        Ok(SettingsFile { path: path.to_owned(), bytes, text, contents })
    }

    pub(super) fn risks(&self) -> &Risks {
        &self.contents.risks
    }

    /// Adds these entries, or gives their terms to the entries of the same keys. The file is replaced only if the new
    /// text reads as the old one with exactly these changes.
    pub(super) fn write(&self, risks: &Risks) -> Result<(), Failure> {
        let mut expected = self.risks().clone();
        expected.extend(risks.clone());
        if expected == *self.risks() {
            return Ok(());
        }
        let expected = Contents { risks: expected, other_keys: self.contents.other_keys.clone() };
        let is_right = |text: &String| Contents::of(text, &self.path).is_ok_and(|read| read == expected);
        let Some(text) = with_entries(&self.text, self.risks(), risks).filter(is_right) else {
            let entries = with_entries("", &Risks::new(), risks).unwrap_or_default();
            let lines = String::from_iter(entries.lines().map(|line| format!("\n    {}", printable(line))));
            return Err(Failure::BadInput(format!(
                "cannot record the risks in {} without changing its other contents{}\n  \
                 help: write these entries into it yourself:{lines}",
                self.path.display(),
                obstacle(&self.text).map(|it| format!(", because it has {it}")).unwrap_or_default()
            )));
        };
        crate::results::outputs::write_file(&self.path, Content::Exact(&encode_like(&self.bytes, &text)))
    }

    pub(super) fn must_be_writable(&self) -> Result<(), Failure> {
        must_be_replaceable(&self.path)
            .map_err(|source| Failure::Unwritable { path: self.path.clone(), source })
    }
}

/// Writes those fields of `risks` into the text in which they differ from the `recorded` ones.
fn with_entries(text: &str, recorded: &Risks, risks: &Risks) -> Option<String> {
    let mut text = text.to_owned();
    for (key, risk) in risks {
        let earlier = recorded.get(key);
        let old_values = earlier.map(single_fields).unwrap_or_default();
        for ((field, value), (_, old)) in single_fields(risk).into_iter().zip(old_values) {
            if let Some(value) = value.filter(|value| Some(value) != old.as_ref()) {
                text = with_line(&text, &["accept", key, field], &value)?;
            }
        }
        let old_lists = earlier.map(list_fields).unwrap_or_default();
        for ((field, items), (_, old)) in list_fields(risk).into_iter().zip(old_lists) {
            if items != old {
                text = with_list(&text, &["accept", key, field], &items)?;
            }
        }
    }
    Some(text)
}

/// Returns the fields with one value, as YAML.
fn single_fields(risk: &Risk) -> [(&'static str, Option<String>); 5] {
    [
        ("cause", risk.cause.as_deref().map(scalar)),
        ("reason", Some(scalar(&risk.reason))),
        ("until", risk.until.map(String::from)),
        ("rto", risk.rto.map(String::from)),
        ("rpo", risk.rpo.map(String::from)),
    ]
}

fn list_fields(risk: &Risk) -> [(&'static str, Vec<String>); 2] {
    let kinds = risk.kinds.iter().map(ToString::to_string);
    [("kinds", kinds.collect()), ("drills", risk.drills.iter().map(|drill| scalar(drill)).collect())]
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_containers::compose::settings::FILE_NAME;
    use serde_json::json;

    const ENTRY: &str = "  lag:\n    cause: not-replicated\n    reason: \"no: #1\"\n    rpo: 5s\n";

    fn lag() -> Value {
        json!({"cause": "not-replicated", "reason": "no: #1", "rpo": "5s"})
    }

    /// Returns the bytes of a file after `lag` was written into it, and whether that succeeded.
    fn written(bytes: &[u8], lag: Value) -> (Vec<u8>, bool) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(FILE_NAME);
        std::fs::write(&path, bytes).unwrap();
        let result =
            SettingsFile::read(&path).unwrap().write(&serde_json::from_value(json!({"lag": lag})).unwrap());
        (std::fs::read(&path).unwrap(), result.is_ok())
    }

    fn edited(text: &str, lag: Value) -> String {
        String::from_utf8(written(text.as_bytes(), lag).0).unwrap()
    }

    #[test]
    fn an_entry_is_added_among_the_comments_and_keys_of_the_user() {
        let old = "accept:  # größer\n  frozen:\n    rto: 1m\n    reason: >-\n      slow\n      # text\n";
        for (before, after) in [
            (String::new(), format!("accept:\n{ENTRY}")),
            ("# é\nrto: 1s # é".to_owned(), format!("# é\nrto: 1s # é\naccept:\n{ENTRY}")),
            ("---\n# only\n".to_owned(), format!("---\n# only\naccept:\n{ENTRY}")),
            ("accept: # none\nrto: 1s\n".to_owned(), format!("accept: # none\n{ENTRY}rto: 1s\n")),
            ("accept: {} # none\n".to_owned(), format!("accept: # none\n{ENTRY}")),
            (
                format!("{old}\n# The objective.\nrto: 1s\n"),
                format!("{old}{ENTRY}\n# The objective.\nrto: 1s\n"),
            ),
        ] {
            assert_eq!(edited(&before, lag()), after);
        }
        let commented = "accept:\n  frozen:\n    rto: 1m\n    reason: slow\n    # See the runbook.\n";
        assert_eq!(edited(commented, lag()), format!("{commented}{ENTRY}"));
        let wrapped = format!("accept:\n{}", ENTRY.replace("rpo: 5s", "rpo:\n      2s"));
        assert_eq!(edited(&wrapped, lag()), wrapped.replace("2s", "5s"));
        assert!(
            written(
                b"{\"accept\": {\"frozen\": {\"reason\": \"slow\", \"rto\": \"1m\"}}, \"rto\": \"1s\"}",
                lag()
            )
            .1
        );
    }

    #[test]
    fn the_encoding_and_the_line_ends_stay() {
        let [before, after] = ["rto: 1s\n".to_owned(), format!("rto: 1s\naccept:\n{ENTRY}")]
            .map(|text| format!("\u{feff}{}", text.replace('\n', "\r\n")));
        assert_eq!(edited(&before, lag()), after);
        let wide = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        assert_eq!(written(&wide(&before), lag()).0, wide(&after));
    }

    #[test]
    fn a_wider_entry_changes_only_its_values() {
        let wider =
            json!({"cause": "c", "reason": "é", "rpo": "5s", "kinds": ["outage"], "drills": ["a", "b"]});
        assert_eq!(
            edited("accept:\n  lag: {reason: é, cause: c, rpo: '2s', drills: [a]} # ours\n", wider.clone()),
            "accept:\n  lag: {reason: é, cause: c, rpo: 5s, drills: [a, b], kinds: [outage]} # ours\n"
        );
        let block =
            "accept:\n    lag:\n        reason: é\n        cause: c\n        drills:\n        - a # first\n";
        assert_eq!(
            edited(&format!("{block}        rpo: 2s # measured\n"), wider),
            format!("{block}        - b\n        rpo: 5s # measured\n        kinds: [outage]\n")
        );
    }

    #[test]
    fn a_deployment_or_a_damaged_file_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(FILE_NAME);
        let deployments =
            ["services: {db: {image: redis}}", "x-firedrill: {standby: false}", "apiVersion: v1"];
        for text in deployments.into_iter().chain(["accept: [a]", "- a", "a: [b"]) {
            std::fs::write(&path, text).unwrap();
            assert!(matches!(SettingsFile::read(&path), Err(Failure::BadInput(_))), "{text}");
        }
    }

    #[test]
    fn a_refusal_names_its_cause() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(FILE_NAME);
        let risks = serde_json::from_value(json!({"lag": lag()})).unwrap();
        for (text, cause) in [
            ("accept:\n  lag: &a {reason: a, cause: b, rpo: 1s}\n  other: *a\n", "because it has an alias"),
            (
                "accept:\n  frozen:\n    rto: 1m\n    reason: |+\n      slow\n\nrto: 1s\n",
                "because it has a block",
            ),
            (
                "accept:\r  frozen:\r    rto: 1m\r    reason: slow\rrto: 1s\r",
                "because it has lines that end with a carriage",
            ),
        ] {
            std::fs::write(&path, text).unwrap();
            let message = SettingsFile::read(&path).unwrap().write(&risks).unwrap_err().to_string();
            assert!(message.contains(cause), "{message}");
        }
    }

    #[test]
    fn a_change_that_an_anchor_would_spread_leaves_the_file_alone() {
        let text = "accept:\n  lag: &a {cause: not-replicated, reason: 'no: #1', rpo: 1s}\n  other: *a\n";
        assert_eq!(written(text.as_bytes(), lag()), (text.as_bytes().to_vec(), false));
    }
}
