//! Finds the files of a project's test templates.

use crate::linux::Linux;
use crate::linux::fs::InodeId;
use crate::{Mount, Sandbox, Source};
use firedrill_containers::images::{Entry, Kind};
use std::path::Path;

const PROJECT: &str = "/opt/antithesis";
/// Antithesis builds the catalog of a container from the sources in this folder.
pub const CATALOG: &str = "/opt/antithesis/catalog";
pub const TEMPLATES: &str = "/opt/antithesis/test/v1";

/// An entry of a template's folder.
pub struct TemplateFile {
    pub template: String,
    pub name: String,
    pub is_executable: bool,
}

fn child<'a>(folder: &'a Entry, name: &str) -> Option<&'a Entry> {
    if let Kind::Directory(entries) = &folder.kind { entries.get(name.as_bytes()) } else { None }
}

/// This looks at the image and the mounts, because a lookup in the container would change the numbers of its later inodes.
fn has_folder(sandbox: &Sandbox, folder: &str) -> bool {
    let provides = |mount: &Mount| match (Path::new(folder).strip_prefix(&mount.target), &mount.source) {
        (Ok(rest), Source::Bind(host)) => host.join(rest).exists(),
        _ => Path::new(&mount.target).starts_with(folder),
    };
    sandbox.mounts.iter().any(provides)
        || folder.split('/').skip(1).try_fold(&sandbox.image.root, child).is_some()
}

impl Linux {
    /// Notes whether one of the containers is set up for Antithesis.
    pub(in crate::linux) fn look_for_project(&mut self, node: usize) {
        self.sdk.is_set_up_for_antithesis |= self.sandbox(node).is_some_and(|it| has_folder(it, PROJECT));
    }

    /// Whether the image or the mounts of a container have the folder of templates.
    pub fn has_templates(&self, node: usize) -> bool {
        self.sandbox(node).is_some_and(|it| has_folder(it, TEMPLATES))
    }

    /// Whether a container has sources for a catalog, and none of its programs has declared an assertion.
    pub fn has_unread_catalog(&self, node: usize) -> bool {
        !self.sdk.catalogs.has_declared(node) && self.sandbox(node).is_some_and(|it| has_folder(it, CATALOG))
    }

    /// Lists the entries of all templates of a container, ordered by name.
    pub fn template_files(&mut self, node: usize) -> Vec<TemplateFile> {
        if !self.sandbox(node).is_some_and(|it| has_folder(it, PROJECT)) {
            return Vec::new();
        }
        let mut files = Vec::new();
        for template in self.names_in(node, TEMPLATES) {
            for name in self.names_in(node, &format!("{TEMPLATES}/{template}")) {
                let found = self.inode_at(node, &format!("{TEMPLATES}/{template}/{name}"));
                let tree = &mut self.stores[node].tree;
                let is_executable = found
                    .is_some_and(|it| tree.content(it).is_some() && tree.inode(it).permissions & 0o111 != 0);
                files.push(TemplateFile { template: template.clone(), name, is_executable });
            }
        }
        files
    }

    fn inode_at(&mut self, node: usize, path: &str) -> Option<InodeId> {
        self.nodes[node].mounts.walk(&mut self.stores[node].tree, path, false).ok()?.1
    }

    /// The names in a folder. A mount has a name in the folder below it, so it is among them.
    fn names_in(&mut self, node: usize, path: &str) -> Vec<String> {
        let entries = self.inode_at(node, path).map(|folder| self.stores[node].tree.list(folder));
        entries.into_iter().flatten().map(|(name, _)| String::from_utf8_lossy(&name).into_owned()).collect()
    }
}
