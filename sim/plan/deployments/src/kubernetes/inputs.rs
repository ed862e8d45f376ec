//! Lists the inputs of manifests.

use super::manifests::Manifests;
use super::start::subject_of;
use super::{Config, programs};
use crate::Inputs;
use crate::installed::Installed;
use firedrill_binary::file_fingerprint;
use firedrill_kubelet::control_plane::{PROCESSES, program};
use serde_json::json;

impl Config {
    /// Reads the manifests as a run would. It returns `None` if that fails, or if their inputs cannot all be known.
    pub fn inputs(&self) -> Option<Inputs> {
        let manifests = Manifests::read(self).ok()?;
        // An operator can choose any image.
        if manifests.has_operator() || !self.upgrade_files.is_empty() {
            return None;
        }
        let find = programs::images(self);
        let names = manifests.all_images().into_iter().chain(self.control_plane.iter().map(String::as_str));
        let digests = Vec::from_iter(names.map(|name| find(name).ok().map(|image| image.digest.clone())));
        let installed = PROCESSES.map(|it| {
            file_fingerprint(Installed::all(program(it)).find(Installed::is_compiled)?.path().as_ref())
        });
        let (files, images) = Default::default();
        let without_places = Config { files, images, ..self.clone() };
        let texts = json!([manifests.applied_texts(), digests, installed]).to_string();
        Inputs::of(&subject_of(&manifests, self).ok()?, json!(without_places).to_string(), vec![texts])
    }
}
