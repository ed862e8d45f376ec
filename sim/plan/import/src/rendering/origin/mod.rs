//! Carries a change of the rendered manifests back to the files from which they were rendered.
//!
//! `values` and `lines` guess edits of those files. Each guess is rendered, and counts only if it makes a part of the
//! change and nothing else.

mod lines;
#[cfg(test)]
mod tests;
mod values;

use super::kustomization::Kustomization;
use super::objects::{Difference, Object, differences, identity, items, kind, name, parse, pointer};
use super::source::Source;
use super::tree::Changes;
use crate::drills::Request;
use firedrill_files::input::{Ledger, text};
use firedrill_gallery::profiles::edit::with_field;
use regex_lite::Regex;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// One change may cost this many renderings.
const RENDERINGS_MAX: usize = 24;

/// The charts and kustomizations behind a folder of drills.
pub struct Origin {
    sources: Vec<Source>,
}

/// The fields for which no edit was found, as in `spec.replicas of the StatefulSet db to 3`.
#[derive(Clone, Debug)]
pub struct Untraced {
    pub fields: Vec<String>,
}

/// The scalars of some objects, each by its object and its JSON pointer.
type Leaves = BTreeMap<([String; 3], String), String>;
/// The scalars that differ, with their new values.
type Delta = BTreeSet<(([String; 3], String), Option<String>)>;

/// The name of a generated ConfigMap ends in a hash of its content, which must not count as a change of its own.
fn objects_of(text: &str) -> Vec<Object> {
    let hash = Regex::new(r"-[245-9bcdfghkmt]{10}\b").expect("the pattern is a constant");
    parse(&hash.replace_all(text, ""), Path::new("")).unwrap_or_default()
}

fn leaves(objects: &[Object]) -> Leaves {
    fn add(value: &Value, object: &[String; 3], path: String, all: &mut Leaves) {
        match value {
            Value::Null => {}
            Value::Object(fields) => {
                fields.iter().for_each(|(key, it)| add(it, object, format!("{path}/{key}"), all))
            }
            Value::Array(list) => {
                list.iter().zip(0..).for_each(|(it, at)| add(it, object, format!("{path}/{at}"), all))
            }
            // A checksum follows the configuration that it covers.
            _ if path.contains("/annotations/") && path.contains("checksum") => {}
            scalar => _ = all.insert((object.clone(), path), scalar.to_string()),
        }
    }
    let mut all = Leaves::new();
    for object in objects.iter().filter(|it| kind(&it.value) != "Secret") {
        add(&object.value, &identity(&object.value).map(str::to_owned), String::new(), &mut all);
    }
    all
}

fn delta(old: &Leaves, new: &Leaves) -> Delta {
    let differing = old.keys().chain(new.keys()).filter(|key| old.get(key) != new.get(key));
    differing.map(|key| (key.clone(), new.get(key).cloned())).collect()
}

/// A field of an object that the change sets. An empty path stands for a new object.
struct Wanted<'a> {
    object: &'a Value,
    difference: Difference,
    delta: Delta,
}

impl Wanted<'_> {
    fn all<'a>(old: &[Object], new: &'a [Object]) -> Vec<Wanted<'a>> {
        let whole = delta(&leaves(old), &leaves(new));
        let of_object = |object: &'a Object| {
            let before = old.iter().find(|it| it.is_same_as(object)).map_or(&Value::Null, |it| &it.value);
            let wanted = |difference: Difference| {
                let start = String::from_iter(difference.path.iter().map(|key| format!("/{key}"))) + "/";
                let is_below = |((own, path), _): &&(([String; 3], String), Option<String>)| {
                    *own == identity(&object.value) && format!("{path}/").starts_with(&start)
                };
                Wanted {
                    object: &object.value,
                    delta: whole.iter().filter(is_below).cloned().collect(),
                    difference,
                }
            };
            Vec::from_iter(differences(before, &object.value).into_iter().map(wanted))
        };
        new.iter().flat_map(of_object).collect()
    }

    fn in_words(&self) -> String {
        let Difference { path, new, .. } = &self.difference;
        let object = format!("the {} {}", kind(self.object), name(self.object));
        let field = format!("`{}` of {object}", path.join("."));
        match new {
            _ if path.is_empty() => format!("add {object}"),
            Value::Null => format!("remove {field}"),
            // A text or a list may have a password, and the report shows its changed lines anyway.
            Value::Number(_) | Value::Bool(_) => format!("set {field} to {new}"),
            _ => format!("change {field}"),
        }
    }
}

/// Tries edits of one source.
struct OriginSearch<'a> {
    source: &'a Source,
    unchanged: Leaves,
    /// The fields that differ from the stored manifests without any edit, because the chart generates them.
    generated: BTreeSet<([String; 3], String)>,
    goal: &'a Delta,
    changes: Changes,
    reached: Delta,
    renderings: usize,
}

impl OriginSearch<'_> {
    /// Keeps the new text of a file if the manifests then have more of the goal, and no other change.
    fn try_edit(&mut self, path: PathBuf, text: String) -> bool {
        if self.renderings == RENDERINGS_MAX {
            return false;
        }
        self.renderings += 1;
        let mut changes = self.changes.clone();
        changes.insert(path, text);
        let Ok(rendered) = self.source.render_with(&changes) else { return false };
        let mut made = delta(&self.unchanged, &leaves(&objects_of(&rendered)));
        let has_generated_name =
            |kind: &String| self.generated.iter().any(|(it, path)| it[0] == *kind && path == "/kind");
        made.retain(|(field, _)| !self.generated.contains(field) && !has_generated_name(&field.0[0]));
        let is_better = made.is_subset(self.goal) && made.is_superset(&self.reached) && made != self.reached;
        if is_better {
            self.changes = changes;
            self.reached = made;
        }
        is_better
    }

    fn text_of(&self, path: &Path) -> Option<(PathBuf, String)> {
        let text = self.changes.get(path).cloned().or_else(|| text::read(&Ledger::default(), path).ok())?;
        Some((path.to_owned(), text))
    }

    /// Returns the edits that could make a change, with the likeliest one first.
    fn guesses(&self, wanted: &Wanted<'_>, all: &[Wanted<'_>]) -> Vec<(PathBuf, String)> {
        let in_files = |files: Vec<&PathBuf>| {
            let texts = files.into_iter().filter_map(|path| self.text_of(path));
            let each = texts.flat_map(|(path, text)| {
                lines::edits(&text, &wanted.difference).into_iter().map(move |new| (path.clone(), new))
            });
            Vec::from_iter(each)
        };
        match self.source {
            Source::Chart(chart) => {
                let own_values = chart.path.join("values.yaml");
                let target = chart.values.last().map_or(&own_values, |it| &it.path);
                let given = Vec::from_iter(chart.values.iter().filter_map(|it| self.text_of(&it.path)));
                let set = |(path, value): (Vec<String>, Value)| {
                    let (file, text) = self.text_of(target)?;
                    Some((file, with_field(&text, &Vec::from_iter(path.iter().map(String::as_str)), &value)?))
                };
                let of_values = values::guesses(chart, &given, wanted.object, &wanted.difference).into_iter();
                // The templates of a dependency are replaced by its next download.
                let templates = chart.files.iter().filter(|it| it.starts_with(chart.path.join("templates")));
                let files = chart.values.iter().map(|it| &it.path).chain(templates).collect();
                of_values.filter_map(set).chain(in_files(files)).collect()
            }
            Source::Kustomization(kustomization) => {
                // Other overlays may share a base, so a patch comes before an edit of the base.
                let (own, bases) =
                    kustomization.files.iter().partition(|it| it.starts_with(kustomization.folder()));
                let patch = self.patch(kustomization, wanted.object, all);
                in_files(own).into_iter().chain(patch).chain(in_files(bases)).collect()
            }
        }
    }

    /// Adds a JSON patch with the remaining changes of an object to a kustomization.
    fn patch(
        &self,
        kustomization: &Kustomization,
        object: &Value,
        all: &[Wanted<'_>],
    ) -> Option<(PathBuf, String)> {
        let (path, text) = self.text_of(&kustomization.files[0])?;
        let own = parse(&text, &path).ok()?.pop()?.value;
        let open = all.iter().filter(|it| it.object == object && !it.delta.is_subset(&self.reached));
        let operation =
            |Wanted { difference: Difference { path, old, new }, .. }: &Wanted<'_>| match (old, new) {
                _ if path.is_empty() => None,
                (_, Value::Null) => Some(format!("- {}\n", json!({"op": "remove", "path": pointer(path)}))),
                (Value::Null, _) => {
                    Some(format!("- {}\n", json!({"op": "add", "path": pointer(path), "value": new})))
                }
                _ => Some(format!("- {}\n", json!({"op": "replace", "path": pointer(path), "value": new}))),
            };
        // A kustomization applies its patches before it changes the names.
        let [prefix, suffix] = ["namePrefix", "nameSuffix"].map(|key| own[key].as_str().unwrap_or_default());
        let target =
            json!({"kind": kind(object), "name": name(object).strip_prefix(prefix)?.strip_suffix(suffix)?});
        let patch = json!({"target": target, "patch": open.map(operation).collect::<Option<String>>()?});
        Some((path, with_field(&text, &["patches"], &json!([items(&own["patches"]), &[patch]].concat()))?))
    }
}

impl Origin {
    /// Returns `None` unless the drills in this folder keep a rendered chart or kustomization.
    pub fn of(drills: &Path) -> Option<Origin> {
        let sources = Source::all(&Ledger::default(), &Request::remembered(drills).ok()?).ok()?;
        (!sources.is_empty()).then_some(Origin { sources })
    }

    /// Returns the files, with their new texts, that give the manifests `new` in the place of `old`.
    ///
    /// # Errors
    /// No edit was found for a part of the change.
    pub fn trace(&self, old: &str, new: &str) -> Result<BTreeMap<PathBuf, String>, Untraced> {
        let old = objects_of(old);
        let new = objects_of(new);
        let mut open = Wanted::all(&old, &new);
        let goal = Delta::from_iter(open.iter().flat_map(|it| it.delta.clone()));
        let stored = leaves(&old);
        let mut changes = Changes::new();
        for source in &self.sources {
            let Ok(rendered) = source.render() else { continue };
            let unchanged = leaves(&objects_of(&rendered));
            let generated = unchanged.iter().filter(|(key, value)| stored.get(key) != Some(value));
            let generated = generated.map(|(key, _)| key.clone()).collect();
            let mut search = OriginSearch {
                source,
                unchanged,
                generated,
                goal: &goal,
                changes,
                reached: Delta::new(),
                renderings: 0,
            };
            // An edit that adds a field often removes another one too, so the removals come last.
            let (removed, set): (Vec<_>, Vec<_>) = open.iter().partition(|it| it.difference.new.is_null());
            for wanted in set.into_iter().chain(removed) {
                if !wanted.delta.is_subset(&search.reached) {
                    _ = search
                        .guesses(wanted, &open)
                        .into_iter()
                        .any(|(path, text)| search.try_edit(path, text));
                }
            }
            open.retain(|it| !it.delta.is_subset(&search.reached));
            changes = search.changes;
        }
        if open.is_empty() {
            Ok(changes)
        } else {
            Err(Untraced { fields: open.iter().map(Wanted::in_words).collect() })
        }
    }
}
