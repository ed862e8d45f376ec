//! Applies layers to a tree in memory. Symbolic links are resolved within that tree, as after `chroot`.

use crate::images::error::{invalid, quoted};
use crate::images::layer::{Action, Change, Layer};
use crate::images::streams::split_path;
use crate::images::{Entry, Kind, limits};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

type Name = Vec<u8>;

struct Tree {
    root: Entry,
    /// The number of folders that no layer lists. One entry can imply many, so they have a limit too.
    implied: u64,
    /// Devices are left out, because each container gets a `/dev` of its own. So are hard links to them.
    devices: BTreeSet<Vec<Name>>,
}

pub(crate) fn build(layers: &[Layer]) -> io::Result<Entry> {
    let mut tree = Tree { root: empty_folder(), implied: 0, devices: BTreeSet::new() };
    for layer in layers {
        // Whiteouts affect only lower layers, wherever they are in the archive, so they come before the additions.
        for_each(layer, |_, change| tree.make_way(change))?;
        for_each(layer, |_, change| tree.white_out(change))?;
        for_each(layer, |number, change| tree.add(change, layer, number))?;
    }
    Ok(tree.root)
}

fn for_each(layer: &Layer, mut apply: impl FnMut(usize, &Change) -> io::Result<()>) -> io::Result<()> {
    layer.changes.iter().enumerate().try_for_each(|(number, change)| {
        apply(number, change)
            .map_err(|error| io::Error::new(error.kind(), format!("entry {}: {error}", quoted(&change.path))))
    })
}

fn empty_folder() -> Entry {
    Entry::new(Kind::Directory(Arc::default()), 0o755)
}

fn child<'a>(folder: &'a Entry, name: &[u8]) -> Option<&'a Entry> {
    let Kind::Directory(children) = &folder.kind else { return None };
    children.get(name)
}

fn children(folder: &mut Entry) -> io::Result<&mut BTreeMap<Name, Entry>> {
    let Kind::Directory(children) = &mut folder.kind else {
        return Err(invalid("its parent is not a folder"));
    };
    Ok(Arc::make_mut(children))
}

fn is_folder(entry: &Entry) -> bool {
    matches!(entry.kind, Kind::Directory(_))
}

impl Tree {
    /// Follows all symbolic links in a path, which need not exist.
    fn resolve(&self, path: &[u8]) -> io::Result<Vec<Name>> {
        let is_slash = |byte: &u8| *byte == b'/';
        let mut ahead: Vec<&[u8]> = path.rsplit(is_slash).collect();
        let mut walked = Vec::<(&[u8], Option<&Entry>)>::new();
        let mut links = 0;
        while let Some(name) = ahead.pop() {
            let folder = walked.last().map_or(Some(&self.root), |(_, entry)| *entry);
            match (name, folder.and_then(|folder| child(folder, name))) {
                (b"" | b".", _) => {}
                (b"..", _) => _ = walked.pop(),
                (_, Some(Entry { kind: Kind::Symlink(target), .. })) => {
                    links += 1;
                    limits::LINKS.check(links)?;
                    if target.starts_with(b"/") {
                        walked.clear();
                    }
                    ahead.extend(target.rsplit(is_slash));
                }
                step => walked.push(step),
            }
        }
        limits::DEPTH.check(walked.len())?;
        Ok(walked.into_iter().map(|(name, _)| name.to_vec()).collect())
    }

    /// Follows the symbolic links before the last name of a path.
    fn locate(&self, path: &[u8]) -> io::Result<Vec<Name>> {
        let (folder, name) = split_path(path);
        let mut place = self.resolve(folder)?;
        place.extend((!name.is_empty()).then(|| name.to_vec()));
        Ok(place)
    }

    fn get(&self, place: &[Name]) -> Option<&Entry> {
        place.iter().try_fold(&self.root, |folder, name| child(folder, name))
    }

    /// Returns the entries of a folder, and creates the folder if it is missing.
    fn folder(&mut self, place: &[Name]) -> io::Result<&mut BTreeMap<Name, Entry>> {
        let mut folder = &mut self.root;
        for name in place {
            folder = children(folder)?.entry(name.clone()).or_insert_with(|| {
                self.implied += 1;
                empty_folder()
            });
        }
        limits::ENTRIES.check(self.implied)?;
        children(folder)
    }

    fn remove(&mut self, path: &[u8], is_affected: fn(&Entry) -> bool) -> io::Result<()> {
        let place = self.locate(path)?;
        if let Some((name, folder)) = place.split_last()
            && self.get(&place).is_some_and(is_affected)
        {
            self.folder(folder)?.remove(name);
        }
        Ok(())
    }

    /// A folder replaces a link of a lower layer, so the whiteouts in that folder must not follow the link.
    fn make_way(&mut self, change: &Change) -> io::Result<()> {
        match change.action {
            Action::Directory => self.remove(&change.path, |entry| !is_folder(entry)),
            _ => Ok(()),
        }
    }

    fn white_out(&mut self, change: &Change) -> io::Result<()> {
        match change.action {
            Action::Whiteout | Action::Device => self.remove(&change.path, |_| true)?,
            Action::Opaque => {
                let place = self.resolve(&change.path)?;
                if self.get(&place).is_some_and(is_folder) {
                    self.folder(&place)?.clear();
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Puts the entry of a change into the tree, in place of what was there. A folder keeps its content, and a hard
    /// link becomes a copy of its target's entry. Devices are only noted, and whiteouts have no effect here.
    fn add(&mut self, change: &Change, layer: &Layer, number: usize) -> io::Result<()> {
        let place = self.locate(&change.path)?;
        let Change { mode, user, group, modified, .. } = *change;
        let new = |kind| Entry { kind, mode, user, group, modified };
        let entry = match &change.action {
            Action::Whiteout | Action::Opaque => return Ok(()),
            Action::Device => {
                self.devices.insert(place);
                return Ok(());
            }
            Action::File { size } => new(Kind::File { content: layer.content(number), size: *size }),
            Action::Directory => new(self
                .get(&place)
                .filter(|old| is_folder(old))
                .map_or_else(empty_folder, Entry::clone)
                .kind),
            Action::Symlink(target) => Entry { mode: 0o777, ..new(Kind::Symlink(target.clone())) },
            Action::Fifo => new(Kind::Fifo),
            Action::HardLink(target) => {
                let original = self.locate(target)?;
                match self.get(&original) {
                    Some(entry) if !is_folder(entry) => entry.clone(),
                    None if self.devices.contains(&original) => return Ok(()),
                    _ => {
                        return Err(invalid(format!(
                            "it links to {}, which is not a file of the image",
                            quoted(target)
                        )));
                    }
                }
            }
        };
        match place.split_last() {
            Some((name, folder)) => _ = self.folder(folder)?.insert(name.clone(), entry),
            None if is_folder(&entry) => self.root = entry,
            None => return Err(invalid("the root is not a folder")),
        }
        Ok(())
    }
}
