//! Reads the input files, and sorts them and their YAML documents by kind.

use crate::drills::Request;
use crate::kind::{self, DocumentKind};
use crate::translation::sources::files::{Documents, Sorted, TextKind};
use crate::translation::sources::{other_software, session};
use firedrill_files::input::yaml::{self, Node};
use firedrill_files::input::{Error, Ledger, Place, text};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// `rendered` has the texts that stand for some of the inputs.
pub(crate) fn sort(
    ledger: &Ledger,
    inputs: &Request,
    rendered: &BTreeMap<PathBuf, String>,
) -> Result<Sorted, Error> {
    let mut documents = Documents::default();
    let mut texts = Vec::new();
    let mut env_files = inputs.env_files.clone();
    let mut stray_variables = None;
    for path in inputs.deployment_files() {
        let text = rendered.get(path).cloned().map_or_else(|| text::read(ledger, path), Ok)?;
        let place = Place::of(path);
        let text = session::without_noise(ledger, &text, &place)?;
        match kind::of_text(path, &text, &place)? {
            TextKind::Empty => {}
            TextKind::Yaml => match yaml::documents(ledger, &text, &place) {
                Ok(found) if found.iter().all(|document| document.cursor().is_map()) => {
                    documents.add(path, &text, found)?
                }
                found => match kind::of_broken_yaml(path, &text) {
                    Some(software) => texts.push((TextKind::Other(software), path.clone(), text)),
                    None => documents.add(path, &text, found?)?,
                },
            },
            TextKind::Variables => {
                if stray_variables.is_none() && !other_software::mentions_ours(&text) {
                    let software = other_software::of_text(path, &text);
                    stray_variables = software.map(|software| software.refusal_of_file(&place));
                }
                env_files.push(path.clone());
            }
            kind => texts.push((kind, path.clone(), text)),
        }
    }
    Ok(Sorted { documents, texts, env_files, stray_variables })
}

impl Documents {
    fn add(&mut self, path: &Path, text: &str, documents: Vec<Node>) -> Result<(), Error> {
        let earlier = self.resources.len() + self.experiments.len();
        for document in documents {
            match kind::of_document(document.cursor(), !self.compose.is_empty())? {
                DocumentKind::Compose => self.compose.push(path.to_owned()),
                DocumentKind::Resource => self.resources.push(document),
                DocumentKind::Experiment => self.experiments.push(document),
                DocumentKind::Patroni => self.patroni.push(path.to_owned()),
                DocumentKind::Values => self.values.push(document),
            }
        }
        self.compose.dedup();
        self.manifests.extend(
            (self.resources.len() + self.experiments.len() > earlier)
                .then(|| (path.to_owned(), text.to_owned())),
        );
        Ok(())
    }

    /// Whether they describe containers or hosts, which no model replaces.
    pub fn has_containers(&self) -> bool {
        !self.compose.is_empty() || !self.patroni.is_empty() || !self.resources.is_empty()
    }
}
