//! Reads manifests. The API server gets each document as it is written, and this module only chooses the documents.

use super::Config;
use super::hints::{self, Hints};
use super::kind::ObjectKind;
use crate::discovery::Wording;
use crate::discovery::certificates::Texts;
use crate::discovery::products::catalog_beside;
use crate::error::InputError;
use firedrill_input::secrets::Passwords;
use firedrill_input::{Ledger, Place, text, yaml};
use firedrill_kubelet::object::{Object, data_of};
use firedrill_kubelet::storage_class;
use firedrill_servers::Catalog;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The API server allows 256 KiB. The margin is for what `kubectl` adds.
const ANNOTATIONS_MAX: usize = 255 * 1_024;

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

struct Document {
    text: String,
    line: usize,
    object: Value,
}

impl Document {
    fn is_secret(&self) -> bool {
        ObjectKind::of(&self.object) == ObjectKind::Secret
    }

    /// Whether the object may not fit into the annotation in which a client-side apply keeps a copy of it.
    fn is_large(&self) -> bool {
        let copy = self.object.to_string();
        // Go writes each of these characters as six.
        let escapes = 5 * copy.matches(['<', '>', '&']).count();
        copy.len() + escapes + self.object["metadata"]["annotations"].to_string().len() > ANNOTATIONS_MAX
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
                line,
                object: item.clone(),
            }));
            continue;
        }
        let at = line.clamp(1, lines.len());
        let first = lines[..at].iter().rposition(is_separator).map_or(0, |before| before + 1);
        let end = lines[at..].iter().position(is_separator).map_or(lines.len(), |after| at + after);
        documents.push(Document { text: format!("---\n{}\n", lines[first..end].join("\n")), line, object });
    }
    documents.iter().for_each(|document| learn_secrets(ledger, &document.object));
    Ok(documents)
}

/// Divides manifests into the documents without Secrets and those with them. The ledger learns their passwords.
///
/// # Errors
/// The text is no YAML.
pub fn separate_secrets(ledger: &Ledger, text: &str) -> Result<[String; 2], String> {
    Ok(split_off_secrets(ledger, text)?)
}

/// Does the same as [`separate_secrets`], with a typed error.
pub fn split_off_secrets(ledger: &Ledger, text: &str) -> Result<[String; 2], InputError> {
    let documents = documents_in(ledger, text, &Place::of(Path::new("-"))).map_err(InputError::Files)?;
    Ok([false, true]
        .map(|wanted| documents.iter().filter(|it| it.is_secret() == wanted).map(|it| &*it.text).collect()))
}

/// Says why an object is not applied.
///
/// # Errors
/// Its hints are invalid.
pub fn reason_to_skip(object: &Value) -> Result<Option<&'static str>, String> {
    Ok(try_reason_to_skip(object)?)
}

/// Does the same as [`reason_to_skip`], with a typed error.
pub fn try_reason_to_skip(object: &Value) -> Result<Option<&'static str>, InputError> {
    let hook = object["metadata"]["annotations"]["helm.sh/hook"].as_str();
    Ok(match object["apiVersion"].text().split('/').next() {
        _ if hints::is_ignored(object).map_err(InputError::Hints)? => Some("it has the hint `ignore`"),
        _ if hook.is_some_and(|events| !events.contains("install")) => {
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

impl Manifests {
    pub(super) fn largest_volume(&self) -> Option<u64> {
        let claims =
            self.objects().flat_map(|it| it["spec"]["volumeClaimTemplates"].items().iter().chain([it]));
        let sizes =
            claims.filter_map(|it| it["spec"]["resources"]["requests"]["storage"].text().parse().ok());
        sizes.map(|firedrill_contract::units::Bytes(bytes)| bytes).max()
    }

    pub(super) fn read(config: &Config) -> Result<Manifests, InputError> {
        let ledger = Ledger::default();
        let mut manifests = Manifests { namespace: config.namespace().to_owned(), ..Manifests::default() };
        let (files, settings) = firedrill_compose::settings::separate(&config.files)
            .map_err(|why| InputError::Files(why.to_string()))?;
        let mut result = files.iter().try_for_each(|file| manifests.add_file(&ledger, file));
        if let Some(settings) = settings {
            settings.passwords.iter().for_each(|password| ledger.secrets().learn(password));
            result = result
                .and_then(|()| manifests.hints.add_settings(settings, config.tested_application.as_ref()));
        }
        manifests.passwords = ledger.secrets().passwords();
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

    fn add_file(&mut self, ledger: &Ledger, path: &Path) -> Result<(), String> {
        let text = text::read(ledger, path).map_err(|error| {
            format!("{error}. If the manifests came through a pipe, pipe them into `firedrill new --update --real --from - --out FOLDER`")
        })?;
        for document in documents_in(ledger, &text, &Place::of(path))? {
            // The import turns these into drills.
            if document.object["apiVersion"].text().starts_with("chaos-mesh.org/") {
                continue;
            }
            let place = firedrill_compose::Place {
                file: path.file_name().unwrap_or_default().display().to_string(),
                line: document.line,
            };
            let object = &document.object;
            let skipped = try_reason_to_skip(&document.object)?;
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
        self.objects().any(|it| it["metadata"]["annotations"]["helm.sh/hook"].is_string())
    }

    /// Lets these objects take the place of each chosen one. The digest stays that of the user's files.
    pub(super) fn apply_instead(&mut self, is_chosen: &dyn Fn(&Value) -> bool, objects: &[Value]) {
        let chosen = self.documents.iter().enumerate().filter(|(_, it)| is_chosen(&it.object));
        self.replacements.extend(chosen.map(|(at, _)| (at, as_text(objects.iter().cloned()))));
    }

    /// Returns the objects that need a server-side apply, after their namespaces.
    pub(super) fn large_text(&self) -> Option<String> {
        let with_namespace = |it: &Document| {
            let name = self.namespace_of(&it.object);
            let namespace = json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": name } });
            as_text([namespace].into_iter()) + &it.text
        };
        self.documents.iter().filter(|it| it.is_large()).map(with_namespace).reduce(|all, next| all + &next)
    }

    /// Returns the text for `kubectl apply`. It begins with the namespaces and classes that the manifests expect in a cluster.
    pub(super) fn applied_text(&self) -> String {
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
        let namespaces = namespaces
            .into_iter()
            .map(|name| json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": name } }));
        let priority = |name| json!({ "apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": { "name": name }, "value": 0 });
        let classes = ["storageClassName", "storageClass"]
            .into_iter()
            .flat_map(|field| missing(field, ObjectKind::StorageClass))
            .map(|name| storage_class(name, false));
        let priorities = missing("priorityClassName", ObjectKind::PriorityClass).into_iter().map(priority);
        let mut text =
            as_text(namespaces.chain([storage_class("firedrill", true)]).chain(classes).chain(priorities));
        // The order must not depend on whether the Secrets have a file of their own.
        // As with Helm, the policies exist before any pod, whose first connections would otherwise escape them.
        let rank = |it: &Document| match ObjectKind::of(&it.object) {
            ObjectKind::Secret => 0,
            ObjectKind::NetworkPolicy => 1,
            _ => 2,
        };
        for turn in 0..3 {
            let own = self.documents.iter().enumerate().filter(|(_, it)| rank(it) == turn && !it.is_large());
            text.extend(own.map(|(at, it)| self.replacements.get(&at).unwrap_or(&it.text).as_str()));
        }
        text
    }

    /// A password could be guessed from a digest that included the Secrets.
    pub(super) fn digest(&self) -> String {
        let text: String = self.public_texts().collect();
        format!("{:016x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes()))
    }
}

fn as_text(objects: impl Iterator<Item = Value>) -> String {
    objects.map(|object| format!("---\n{object}\n")).collect()
}

fn learn_secrets(ledger: &Ledger, object: &Value) {
    if ObjectKind::of(object) == ObjectKind::Secret {
        object["data"].fields().for_each(|(_, encoded)| ledger.secrets().learn(encoded.text()));
        for text in data_of(object).into_values().flat_map(String::from_utf8) {
            ledger.secrets().learn(&text);
            ledger.secrets().learn_text(&text);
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
        let [public, secret] = separate_secrets(&Ledger::default(), TEXT).unwrap();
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
        let text = manifests.applied_text();
        assert!(
            text.contains(r#""kind":"Namespace","metadata":{"name":"shop"}"#) && !text.contains("Pod"),
            "{text}"
        );
        assert_eq!(manifests.passwords.hide("hunter-2 aHVudGVyLTI="), "*** ***");
    }
}
