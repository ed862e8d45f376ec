//! The objects of all manifests, and the ways in which they refer to each other.

use crate::translation::containers::files::Chunk;
use crate::translation::formats::yaml::{Cursor, Node};
use crate::translation::input::unknown;
use base64::Engine;
use std::collections::BTreeMap;

pub(super) struct Object<'a> {
    pub kind: &'a str,
    pub name: &'a str,
    pub namespace: Option<&'a str>,
    pub node: Cursor<'a>,
}

pub(super) struct Objects<'a> {
    all: Vec<Object<'a>>,
    /// The positions of the objects by kind and name. Several namespaces may have the same name.
    index: BTreeMap<(&'a str, &'a str), Vec<usize>>,
}

impl<'a> Object<'a> {
    pub fn is_workload(&self) -> bool {
        [
            "StatefulSet",
            "Deployment",
            "ReplicaSet",
            "ReplicationController",
            "DaemonSet",
            "Job",
            "CronJob",
            "Pod",
        ]
        .contains(&self.kind)
    }

    /// Whether it runs only for `helm test`.
    pub fn is_test(&self) -> bool {
        self.node
            .at("metadata/annotations")
            .get("helm.sh/hook")
            .peek()
            .is_some_and(|hook| hook.starts_with("test"))
    }

    /// Returns the description of its pods.
    pub fn template(&self) -> Cursor<'a> {
        match self.kind {
            "Pod" => self.node,
            "CronJob" => self.node.at("spec/jobTemplate/spec/template"),
            _ => self.node.at("spec/template"),
        }
    }

    /// Whether two objects can refer to each other. An object without a namespace gets the one in which it is installed.
    pub fn is_beside(&self, other: &Object<'_>) -> bool {
        self.namespace.zip(other.namespace).is_none_or(|(own, other)| own == other)
    }

    /// Returns the files or variables of a ConfigMap or Secret. The caller marks those that it uses.
    pub fn data(&self) -> impl Iterator<Item = (&'a str, Chunk, Cursor<'a>)> {
        let (node, is_secret) = (self.node, self.kind == "Secret");
        let sections = [("data", is_secret), ("binaryData", true), ("stringData", false)];
        sections.into_iter().flat_map(move |(section, is_encoded)| {
            node.get(section).fields().map(move |(key, value)| {
                let raw = value.peek().unwrap_or_default();
                let decoded = || {
                    String::from_utf8(base64::engine::general_purpose::STANDARD.decode(raw.trim()).ok()?).ok()
                };
                let text = if is_encoded {
                    decoded().unwrap_or_else(|| unknown::placeholder(key))
                } else {
                    raw.to_owned()
                };
                value.entry().into_iter().for_each(|entry| entry.ledger().secrets().learn_pair(key, &text));
                let text = crate::translation::input::text::with_line_feeds(&text);
                (
                    key,
                    Chunk {
                        has_own_lines: value.is_block() && !is_encoded,
                        ..Chunk::new(&text, &value.text_place())
                    },
                    value,
                )
            })
        })
    }
}

impl<'a> Objects<'a> {
    pub fn of(documents: &'a [Node]) -> Self {
        let mut objects = Objects { all: Vec::new(), index: BTreeMap::new() };
        documents.iter().for_each(|document| objects.add(document.cursor()));
        objects
    }

    fn add(&mut self, node: Cursor<'a>) {
        let kind = node.get("kind").text().unwrap_or_default();
        node.get("apiVersion").text();
        if kind.ends_with("List") && node.get("items").exists() {
            node.get("metadata").ignore("it describes the list");
            return node.get("items").items().for_each(|item| self.add(item));
        }
        let name = node.at("metadata/name").text().unwrap_or_default();
        // Reports then name the object, which says more than its position.
        node.entry().into_iter().for_each(|entry| entry.rename(&format!("{kind}/{name}")));
        let namespace = node.at("metadata/namespace").text();
        let object = Object { kind, name, namespace, node };
        if self
            .find(&object, kind, name)
            .is_some_and(|earlier| earlier.namespace == namespace && !name.is_empty())
        {
            return node.reject("an earlier object has the same kind and name, and only that one is read");
        }
        self.index.entry((kind, name)).or_default().push(self.all.len());
        self.all.push(object);
    }

    pub fn all(&self) -> impl Iterator<Item = &Object<'a>> {
        self.all.iter()
    }

    pub fn of_kind(&self, kind: &'a str) -> impl Iterator<Item = &Object<'a>> {
        let of_kind = self.index.range((kind, "")..).take_while(move |((own, _), _)| *own == kind);
        of_kind.flat_map(|(_, positions)| positions).map(|at| &self.all[*at])
    }

    /// Returns the object that another one names.
    pub fn find(&self, from: &Object<'_>, kind: &'a str, name: &'a str) -> Option<&Object<'a>> {
        self.index.get(&(kind, name))?.iter().map(|at| &self.all[*at]).find(|object| object.is_beside(from))
    }

    /// Whether a workload that is among the objects has created this one.
    pub fn has_owner_of(&self, object: &Object<'a>) -> bool {
        object.node.at("metadata/ownerReferences").items().any(|owner| {
            let (kind, name) =
                (owner.get("kind").peek().unwrap_or_default(), owner.get("name").peek().unwrap_or_default());
            // The pods of a Deployment name its ReplicaSet, which has one more part in its name.
            let deployment = name
                .rsplit_once('-')
                .filter(|_| kind == "ReplicaSet")
                .and_then(|(name, _)| self.find(object, "Deployment", name));
            self.find(object, kind, name).or(deployment).is_some_and(Object::is_workload)
        })
    }
}
