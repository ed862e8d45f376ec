//! Reads manifests. The API server gets each document as it is written, and this module only chooses the documents.

use super::Config;
use super::hints::{self, Hints};
use super::kind::{ObjectKind, pod_template};
use super::release::{Item, Planner, Release, as_text};
use super::stored::Stored;
use super::{cert_manager, helm};
use crate::discovery::Wording;
use crate::discovery::certificates::Texts;
use crate::discovery::products::catalog_beside;
use crate::error::InputError;
use firedrill_files::input::secrets::{Passwords, remember};
use firedrill_files::input::{Ledger, Place, text, withheld, yaml};
use firedrill_gallery::profiles::Catalog;
use firedrill_kubelet::object::{Object, containers_of, data_of};
use firedrill_kubelet::release::{Action, Step, Upgrade};
use firedrill_kubelet::storage_class;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Says why nothing in this cluster acts on an object that the API server accepts.
fn reason_for_no_effect(object: &Value) -> Option<&'static str> {
    match ObjectKind::of(object) {
        ObjectKind::Ingress => Some("the clients use no ingress controller"),
        ObjectKind::HorizontalPodAutoscaler => Some("no load is measured"),
        _ => None,
    }
}

#[derive(Default)]
pub(super) struct Manifests {
    /// The documents that are applied.
    documents: Vec<Document>,
    /// The hooks that only an upgrade or a rollback runs.
    later_hooks: Vec<Document>,
    /// The manifests of an upgrade.
    pub(super) new: Option<Box<Manifests>>,
    /// Only an upgrade needs to know the stored files.
    stored: Option<Stored>,
    /// The namespace of the objects that name none.
    namespace: String,
    pub(super) hints: Hints,
    pub(super) catalog: Catalog,
    pub(super) passwords: Passwords,
    /// A sentence for each object that is left out or has no effect.
    pub(super) left_out: Vec<String>,
    /// The names that move to the standby of a managed database.
    pub(super) services_of_pair: Vec<(String, String)>,
    /// The texts that are applied in the place of some documents, by their positions.
    replacements: BTreeMap<usize, String>,
}

/// The steps of the installation and of an upgrade, with the path and the text of each file that they name.
pub(super) struct Plans {
    pub(super) installation: Vec<Step>,
    pub(super) upgrade: Option<Upgrade>,
    pub(super) files: Vec<(String, String)>,
}

struct Document {
    text: String,
    /// The position of its file among the manifests.
    file: usize,
    line: usize,
    object: Value,
}

impl Document {
    fn is_secret(&self) -> bool {
        ObjectKind::of(&self.object) == ObjectKind::Secret
    }
}

/// Splits a text at its lines `---`, as `kubectl` does. Each item of a list becomes a document.
fn documents_in(ledger: &Ledger, text: &str, place: &Place) -> Result<Vec<Document>, String> {
    let lines = Vec::from_iter(text.lines());
    let mut documents = Vec::new();
    let is_separator = |line: &&str| line.starts_with("---");
    if let Some(at) =
        lines.iter().position(|line| is_separator(line) && line[3..].trim().starts_with(|next| next != '#'))
    {
        return Err(format!(
            "{}: `kubectl` allows only a comment after `---`: begin the document on the next line",
            place.at(at + 1)
        ));
    }
    for node in yaml::documents(ledger, text, place).map_err(|error| error.to_string())? {
        let line = node.entry.place().line;
        let object = node.cursor().peek_json();
        if let Some(items) = object["items"].as_array() {
            documents.extend(items.iter().map(|item| Document {
                text: as_text([item.clone()].into_iter()),
                file: 0,
                line,
                object: item.clone(),
            }));
            continue;
        }
        let at = line.clamp(1, lines.len());
        let first = lines[..at].iter().rposition(is_separator).map_or(0, |before| before + 1);
        let end = lines[at..].iter().position(is_separator).map_or(lines.len(), |after| at + after);
        documents.push(Document {
            text: format!("---\n{}\n", lines[first..end].join("\n")),
            file: 0,
            line,
            object,
        });
    }
    documents.iter().for_each(|document| learn_secrets(ledger, &document.object));
    Ok(documents)
}

/// Divides manifests into the documents without Secrets and those with them. The ledger learns their passwords.
///
/// # Errors
/// The text is no YAML.
pub fn split_off_secrets(ledger: &Ledger, text: &str) -> Result<[String; 2], InputError> {
    let documents = documents_in(ledger, text, &Place::of(Path::new("-"))).map_err(InputError::Files)?;
    Ok([false, true]
        .map(|wanted| documents.iter().filter(|it| it.is_secret() == wanted).map(|it| &*it.text).collect()))
}

/// Says why an object is not applied.
///
/// # Errors
/// Its hints are invalid.
pub fn reason_to_skip(object: &Value) -> Result<Option<&'static str>, InputError> {
    Ok(match object["apiVersion"].text().split('/').next() {
        _ if hints::is_ignored(object).map_err(InputError::Hints)? => Some("it has the setting `ignore`"),
        _ if helm::is_hook(object) && !helm::runs_at(object, &helm::INSTALL) => {
            Some("`helm install` does not apply this hook")
        }
        Some("monitoring.coreos.com") => Some("the cluster has no Prometheus"),
        _ => None,
    })
}

/// Collects the texts of all fields with this name, at any depth.
fn find<'a>(value: &'a Value, name: &str, found: &mut BTreeSet<&'a str>) {
    found.extend(value[name].as_str().filter(|text| !text.is_empty()));
    value
        .items()
        .iter()
        .chain(value.fields().map(|(_, inner)| inner))
        .for_each(|inner| find(inner, name, found));
}

/// Returns the images with a tag that a custom resource names.
fn tagged_images<'a>(resource: Option<&Item<'a>>) -> BTreeSet<&'a str> {
    let mut images = BTreeSet::new();
    for field in ["image", "imageName", "dockerImage"] {
        resource.iter().for_each(|it| find(&it.object["spec"], field, &mut images));
    }
    images.retain(|name| name.contains(':'));
    images
}

impl Manifests {
    pub(super) fn largest_volume(&self) -> Option<u64> {
        let claims =
            self.objects().flat_map(|it| it["spec"]["volumeClaimTemplates"].items().iter().chain([it]));
        let sizes =
            claims.filter_map(|it| it["spec"]["resources"]["requests"]["storage"].text().parse().ok());
        sizes.map(|firedrill_contract::units::Bytes(bytes)| bytes).max()
    }

    /// Returns each image that any object names, whether or not a pod has run it yet.
    pub(super) fn all_images(&self) -> BTreeSet<&str> {
        let mut images = BTreeSet::new();
        self.objects().for_each(|object| find(object, "image", &mut images));
        images
    }

    /// Returns the content of the Secrets, which no stored digest covers.
    pub(super) fn secrets(&self) -> BTreeSet<String> {
        self.documents.iter().filter(|it| it.is_secret()).map(|it| it.object.to_string()).collect()
    }

    /// Returns the documents with their Secrets, each with the position of its file.
    pub(super) fn applied_texts(&self) -> Vec<(usize, &str)> {
        self.documents.iter().map(|it| (it.file, it.text.as_str())).collect()
    }

    pub(super) fn read(config: &Config) -> Result<Manifests, InputError> {
        let ledger = Ledger::default();
        let mut manifests = Manifests { namespace: config.namespace().to_owned(), ..Manifests::default() };
        let (files, settings) = firedrill_containers::compose::settings::separate(&config.files)
            .map_err(|why| InputError::Files(why.to_string()))?;
        let later: &[&str] = if config.upgrade_files.is_empty() { &[] } else { &helm::ROLLBACK };
        if !config.upgrade_files.is_empty() {
            manifests.stored =
                Stored::among(&Vec::from_iter(files.iter().map(Path::new)), &config.upgrade_files);
        }
        let mut result = files
            .iter()
            .enumerate()
            .try_for_each(|(at, path)| manifests.add_file(&ledger, (at, path), later))
            .and_then(|()| manifests.add_new(&ledger, &config.upgrade_files));
        if let Some(settings) = settings {
            settings.passwords.iter().for_each(|password| ledger.secrets().learn(password));
            result = result
                .and_then(|()| manifests.hints.add_settings(settings, config.tested_application.as_ref()));
        }
        manifests.passwords = ledger.secrets().passwords();
        remember(&manifests.passwords);
        result.map_err(|why| InputError::Files(manifests.passwords.hide(&why)))?;
        manifests.catalog = catalog_beside(&config.files).map_err(InputError::Profile)?;
        let Hints { project, place, .. } = &mut manifests.hints;
        project.read_files(&config.files, place, Wording::Manifests).map_err(InputError::Hints)?;
        project
            .merge_stored_checks(config.tested_application.as_ref(), config.has_stored_roles())
            .map_err(InputError::Hints)?;
        project.read_scripts(&config.files).map_err(InputError::Hints)?;
        Ok(manifests)
    }

    /// Reads the manifests of an upgrade.
    fn add_new(&mut self, ledger: &Ledger, files: &[String]) -> Result<(), String> {
        if files.is_empty() {
            return Ok(());
        }
        let mut new = Manifests { namespace: self.namespace.clone(), ..Manifests::default() };
        for (file, path) in files.iter().enumerate() {
            new.add_file(ledger, (file, Path::new(path)), &helm::UPGRADE)?;
        }
        let frozen = new.release().frozen_definitions(&self.release());
        let sentences = Vec::from_iter(frozen.iter().map(|it| {
            format!(
                "the new definition {} has no effect, because Helm does not upgrade `crds/`",
                it.object.name()
            )
        }));
        self.left_out.extend(sentences);
        self.new = Some(new.into());
        Ok(())
    }

    /// Keeps the hooks of the installation, and those of the `later` events.
    fn add_file(
        &mut self,
        ledger: &Ledger,
        (file, path): (usize, &Path),
        later: &[&str],
    ) -> Result<(), String> {
        let text = text::read(ledger, path).map_err(|error| {
            format!("{error}. If the manifests came through a pipe, pipe them into `firedrill new --update --real --from - --out FOLDER`")
        })?;
        let text = withheld::resolved(text)
            .ok_or_else(|| format!("the results do not store the text of {}", path.display()))?;
        ledger.secrets().add_all(&firedrill_files::input::secrets::listed_in(&text));
        for document in documents_in(ledger, &text, &Place::of(path))? {
            // The import turns these into drills.
            if document.object["apiVersion"].text().starts_with("chaos-mesh.org/") {
                continue;
            }
            let place = firedrill_containers::compose::Place {
                file: path.file_name().unwrap_or_default().display().to_string(),
                line: document.line,
            };
            let document = Document { file, ..document };
            let object = &document.object;
            let skipped = reason_to_skip(object).map_err(|error| error.to_string())?;
            if skipped.is_some() && helm::runs_at(object, later) && !hints::is_ignored(object)? {
                self.later_hooks.push(document);
                continue;
            }
            self.left_out.extend(skipped.or(reason_for_no_effect(object)).map(|why| {
                format!("the {} {} has no effect, because {why}", object["kind"].text(), object.name())
            }));
            if skipped.is_none() {
                self.hints.add(object, &place)?;
                self.documents.push(document);
            }
        }
        Ok(())
    }

    pub(super) fn objects(&self) -> impl Iterator<Item = &Value> {
        self.documents.iter().map(|document| &document.object)
    }

    /// Returns the texts of the documents that are no Secrets.
    pub(super) fn public_texts(&self) -> impl Iterator<Item = &str> {
        self.documents.iter().filter(|it| !it.is_secret()).map(|it| &*it.text)
    }

    pub(super) fn namespace_of<'a>(&'a self, object: &'a Value) -> &'a str {
        object["metadata"]["namespace"].as_str().filter(|name| !name.is_empty()).unwrap_or(&self.namespace)
    }

    /// Returns the values of the Secrets and ConfigMaps, and the documents that have commands.
    pub(super) fn scripts(&self) -> Texts {
        let with_pods = self.documents.iter().filter(|it| !it.is_secret() && it.text.contains("containers"));
        let named = with_pods.map(|it| {
            (format!("the {} {}", it.object["kind"].text(), it.object.name()), it.text.to_string())
        });
        self.texts().into_iter().chain(named).collect()
    }

    /// Returns the values of the Secrets and ConfigMaps.
    pub(super) fn texts(&self) -> Texts {
        let with_data = self
            .objects()
            .filter(|it| matches!(ObjectKind::of(it), ObjectKind::Secret | ObjectKind::ConfigMap));
        let texts_of = |object: &Value| {
            let named =
                |(key, bytes)| Some((format!("{}/{key}", object.name()), String::from_utf8(bytes).ok()?));
            Vec::from_iter(data_of(object).into_iter().filter_map(named))
        };
        with_data.flat_map(texts_of).collect()
    }

    /// Returns the workloads that should have a pod as soon as they are applied.
    pub(super) fn workloads(&self) -> impl Iterator<Item = &Value> {
        self.objects().filter(|it| {
            matches!(ObjectKind::of(it), ObjectKind::StatefulSet | ObjectKind::Deployment)
                && it["spec"]["replicas"] != 0
        })
    }

    /// Whether a change of this workload replaces all its pods one by one. An operator decides that itself for those that it has made.
    pub(super) fn rolls(&self, workload: &str) -> bool {
        self.workloads().any(|it| {
            workload.strip_prefix("statefulset/") == Some(it.name())
                && it["spec"]["updateStrategy"]["type"] != "OnDelete"
                && it["spec"]["updateStrategy"]["rollingUpdate"]["partition"].as_u64().unwrap_or(0) == 0
        })
    }

    pub(super) fn has_hooks(&self) -> bool {
        self.objects().any(helm::is_hook)
    }

    pub(super) fn has_operator(&self) -> bool {
        self.objects_ever().any(|it| {
            ObjectKind::of(it) == ObjectKind::CustomResourceDefinition || super::kind::is_custom_resource(it)
        })
    }

    /// Returns the objects of the installation, and then those of an upgrade and its rollback.
    pub(super) fn objects_ever(&self) -> impl Iterator<Item = &Value> {
        let of_new = self.new.iter().flat_map(|it| it.documents.iter().chain(&it.later_hooks));
        self.documents.iter().chain(&self.later_hooks).chain(of_new).map(|it| &it.object)
    }

    /// Lets these objects take the place of each chosen one. The digest stays that of the user's files.
    pub(super) fn apply_instead(&mut self, is_chosen: &dyn Fn(&Value) -> bool, objects: &[Value]) {
        let chosen = self.documents.iter().enumerate().filter(|(_, it)| is_chosen(&it.object));
        self.replacements.extend(chosen.map(|(at, _)| (at, as_text(objects.iter().cloned()))));
    }

    /// Returns the namespaces and classes that the manifests expect in a cluster.
    fn surroundings(&self) -> Vec<Value> {
        let is_defined = |kind: ObjectKind, name: &str| {
            self.objects().any(|it| ObjectKind::of(it) == kind && it.name() == name)
        };
        let missing = |field: &str, kind: ObjectKind| {
            let mut names = BTreeSet::new();
            self.objects().for_each(|object| find(&object["spec"], field, &mut names));
            Vec::from_iter(
                names.into_iter().filter(|name| !is_defined(kind, name) && !name.starts_with("system-")),
            )
        };
        let namespaces: BTreeSet<&str> =
            self.objects().map(|it| self.namespace_of(it)).filter(|name| *name != "default").collect();
        // The creation of a hook fails if its object exists.
        let is_hook = |name: &str| {
            self.objects().any(|it| it["kind"] == "Namespace" && it.name() == name && helm::is_hook(it))
        };
        let namespaces = namespaces
            .into_iter()
            .filter(|name| !is_hook(name))
            .map(|name| json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": name } }));
        let priority = |name| json!({ "apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": { "name": name }, "value": 0 });
        let classes = ["storageClassName", "storageClass"]
            .into_iter()
            .flat_map(|field| missing(field, ObjectKind::StorageClass))
            .map(|name| storage_class(name, false));
        let priorities = missing("priorityClassName", ObjectKind::PriorityClass).into_iter().map(priority);
        namespaces.chain([storage_class("firedrill", true)]).chain(classes).chain(priorities).collect()
    }

    /// Returns the file whose replacement also replaces a document. The stored Secrets belong to the stored manifests.
    fn file_of(&self, document: &Document) -> usize {
        let Some(stored) = self.stored.filter(|it| it.secrets == Some(document.file)) else {
            return document.file;
        };
        // A new export often leaves out all Secrets, and then uses the present ones.
        let brings_secrets = self.new.iter().any(|new| new.documents.iter().any(Document::is_secret));
        let belongs = helm::chart_of(&document.text).is_some() || stored.inputs > 0 && brings_secrets;
        if belongs { stored.file } else { document.file }
    }

    fn release(&self) -> Release<'_> {
        let items = self.documents.iter().chain(&self.later_hooks).enumerate().map(|(at, it)| Item {
            object: &it.object,
            text: self.replacements.get(&at).unwrap_or(&it.text),
            namespace: self.namespace_of(&it.object),
            file: self.file_of(it),
            chart: helm::chart_of(&it.text),
        });
        let (hooks, objects) = items.partition(|it| helm::is_hook(it.object));
        Release { surroundings: self.surroundings(), objects, hooks }
    }

    pub(super) fn plans(&self) -> Plans {
        let mut planner = Planner::default();
        let old = self.release();
        let definitions = cert_manager::missing_definitions(&Vec::from_iter(self.objects_ever()));
        planner.run(Action::Apply, as_text(definitions.into_iter()));
        let installation = planner.install(&old);
        let upgrade = self.new.as_deref().map(Manifests::release).map(|new| Upgrade {
            forward: planner.upgrade(&old, &new),
            back: planner.roll_back(&old, &new),
            has_operator: self.has_operator(),
            changed: old.changed_in(&new),
        });
        Plans { installation, upgrade, files: planner.files }
    }

    /// Fails if the manifests of an upgrade change nothing, or if it is unclear what they replace.
    pub(super) fn check_upgrade(&self) -> Result<(), InputError> {
        let Some(new) = self.new.as_deref().map(Manifests::release) else { return Ok(()) };
        let old = self.release();
        if !old.is_changed_by(&new) {
            return Err(InputError::Files(
                "the manifests of `--upgrade-to` change no object: give those of another release".to_owned(),
            ));
        }
        // Only the objects of a chart name their source.
        let mixed = self.stored.filter(|it| it.inputs > 1 && !it.has_rendered_upgrade).map(|it| it.file);
        match old.dropped_by(&new).iter().find(|it| Some(it.file) == mixed && it.chart.is_none()) {
            Some(item) => Err(InputError::Files(format!(
                "the manifests of `--upgrade-to` lack the {} {}, and it is unclear which of the kustomizations or exports they \
                 replace: add the objects that stay, or give the present release as plain files",
                item.object["kind"].text(),
                item.object.name()
            ))),
            None => Ok(()),
        }
    }

    /// Returns the images that an upgrade or its rollback may start, and that the installation need not.
    pub(super) fn images_of_upgrade(&self) -> BTreeSet<&str> {
        let mut images = BTreeSet::new();
        let Some(new) = &self.new else { return images };
        let old = self.release();
        let new = new.release();
        let changed = new.objects.iter().filter(|it| !old.has_unchanged(it));
        let hooks = new.hooks.iter().filter(|it| helm::runs_at(it.object, &helm::UPGRADE));
        let hooks = hooks.chain(old.hooks.iter().filter(|it| helm::runs_at(it.object, &helm::ROLLBACK)));
        for item in changed.chain(hooks) {
            if old.is_custom(item) || new.is_custom(item) {
                // An operator may complete a name that has no tag, and may never use one that it has had before.
                let [before, after] = [old.counterpart(item), Some(item)].map(|it| tagged_images(it));
                images.extend(after.difference(&before));
            } else if item.object["spec"]["replicas"] != 0 {
                images.extend(containers_of(pod_template(item.object)).filter_map(|it| it["image"].as_str()));
            }
        }
        images
    }

    /// Returns what the results must say about the way in which the manifests are installed and upgraded.
    pub(super) fn assumed(&self) -> Vec<String> {
        let mut all = Vec::from_iter(self.has_hooks().then(|| {
            "the hooks run as in `helm install` without `--wait`, and each may take 5 minutes".to_owned()
        }));
        let objects = Vec::from_iter(self.objects_ever());
        all.extend(cert_manager::assumed(&objects));
        all.extend(cert_manager::missing_authorities(&objects, &self.namespace));
        if let Some(new) = &self.new {
            let dropped = self.release().dropped_by(&new.release());
            let names =
                dropped.iter().map(|it| format!("the {} {}", it.object["kind"].text(), it.object.name()));
            let names = names.reduce(|all, next| format!("{all}, {next}"));
            all.push(format!(
                "the upgrade works as `helm upgrade --wait` does, and deletes {}",
                names.as_deref().unwrap_or("no object")
            ));
        }
        all
    }

    /// A password could be guessed from a digest that included the Secrets.
    pub(super) fn digest(&self) -> String {
        let hooks = self.later_hooks.iter().filter(|it| !it.is_secret()).map(|it| &*it.text);
        let text: String = self.public_texts().chain(hooks).collect();
        format!("{:016x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes()))
    }
}

/// The fields whose values are names, images or paths.
const PUBLIC_FIELDS: [&str; 8] =
    ["name", "namespace", "serviceName", "hostname", "storageClassName", "image", "imageName", "mountPath"];

fn learn_secrets(ledger: &Ledger, object: &Value) {
    let mut public = BTreeSet::new();
    for part in [&object["metadata"], &object["spec"]] {
        PUBLIC_FIELDS.iter().for_each(|field| find(part, field, &mut public));
    }
    public.into_iter().for_each(|text| ledger.secrets().keep_public(text));
    if ObjectKind::of(object) == ObjectKind::Secret {
        object["data"].fields().for_each(|(_, encoded)| ledger.secrets().learn(encoded.text()));
        for text in data_of(object).into_values().flat_map(String::from_utf8) {
            ledger.secrets().learn(&text);
            ledger.secrets().learn_private(&text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# A comment\nkind: ConfigMap\nmetadata: {name: a, namespace: shop}\ndata:\n  x: |\n    ---\n    0.5\n--- # Another\n---\n\
        kind: Secret\ndata: {key: aHVudGVyLTI=}\n---\nkind: Pod\nmetadata: {name: t, annotations: {helm.sh/hook: test}}\n";

    #[test]
    fn documents_keep_their_text_and_secrets_are_set_apart() {
        let [public, secret] = split_off_secrets(&Ledger::default(), TEXT).unwrap();
        assert_eq!(secret, "---\nkind: Secret\ndata: {key: aHVudGVyLTI=}\n");
        assert!(
            public.starts_with("---\n# A comment\n") && public.contains("    ---\n    0.5\n---\nkind: Pod\n"),
            "{public}"
        );
    }

    #[test]
    fn a_test_hook_is_reported_and_a_namespace_is_created() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("\u{feff}{}", TEXT.replace('\n', "\r\n"))).unwrap();
        let manifests =
            Manifests::read(&Config { files: vec![file.path().display().to_string()], ..Config::default() })
                .unwrap();
        assert_eq!(
            manifests.left_out,
            ["the Pod t has no effect, because `helm install` does not apply this hook"]
        );
        let text = manifests.plans().files.remove(0).1;
        assert!(
            text.contains(r#""kind":"Namespace","metadata":{"name":"shop"}"#) && !text.contains("Pod"),
            "{text}"
        );
        assert_eq!(manifests.passwords.hide("hunter-2 aHVudGVyLTI="), "*** ***");
    }
}
