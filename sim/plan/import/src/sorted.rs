//! Reads the input files, and sorts them and their YAML documents by kind.

use crate::kind::{self, DocumentKind};
use crate::translation::sources::files::{Documents, Sorted, TextKind};
use crate::translation::sources::{other_software, session};
use firedrill_drills::Request;
use firedrill_input::yaml::{self, Node};
use firedrill_input::{Error, Ledger, Place, text};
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
                DocumentKind::Compose => self.compose.push((path.to_owned(), document)),
                DocumentKind::Resource => self.resources.push(document),
                DocumentKind::Experiment => self.experiments.push(document),
                DocumentKind::Patroni => self.patroni.push(document),
                DocumentKind::Values => self.values.push(document),
            }
        }
        self.manifests.extend(
            (self.resources.len() + self.experiments.len() > earlier)
                .then(|| (path.to_owned(), text.to_owned())),
        );
        Ok(())
    }

    /// Returns the Compose files if their containers are to run. Configuration files need nothing more for `--real`, because
    /// their drills can run on installed servers anyway.
    pub fn files_to_run(&self, inputs: &Request) -> Result<Option<Vec<PathBuf>>, Error> {
        let mut files: Vec<PathBuf> = self.compose.iter().map(|(path, _)| path.clone()).collect();
        files.dedup();
        if let Some(document) = self.values.first()
            && inputs.real
            && files.is_empty()
        {
            return Err(Error::Usage(format!(
                "{}: --real runs Compose files and manifests, and these look like the values of a chart\n  help: name the chart's \
                 folder or archive before them, as in `firedrill test CHART VALUES`",
                document.entry.place().file
            )));
        }
        if files.is_empty() && self.resources.is_empty() && !inputs.images.is_empty() {
            return Err(Error::Usage("--images needs a Compose file or manifests".to_owned()));
        }
        Ok(Some(files).filter(|files| inputs.real && !files.is_empty()))
    }
}
