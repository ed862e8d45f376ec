//! The files that containers see. Mounted files are read from this machine, and whatever a script writes stays in memory.

use crate::Error;
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::{Entry, Ledger, Place, text, unknown};
use crate::translation::redis::conf::TextLine;
use crate::translation::redis::line::Origin;
use firedrill_terms::CompactSort;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;

/// A piece of text, or an argument of a command, with the place where it was written.
#[derive(Clone, Debug)]
pub(crate) struct Chunk {
    pub text: String,
    pub place: Place,
    /// Whether its further lines stand on the following lines of the file.
    pub has_own_lines: bool,
    pub origin: Origin,
}

impl Chunk {
    pub fn new(text: &str, place: &Place) -> Chunk {
        Chunk { text: text.to_owned(), place: place.clone(), has_own_lines: false, origin: Origin::Written }
    }

    /// Takes a scalar of a YAML document.
    pub fn take(scalar: Cursor<'_>) -> Option<Chunk> {
        Some(Chunk { has_own_lines: scalar.is_block(), ..Chunk::new(scalar.text()?, &scalar.text_place()) })
    }

    /// Returns another text from the same place.
    pub fn with(&self, text: &str) -> Chunk {
        Chunk { text: text.to_owned(), place: self.place.clone(), ..*self }
    }

    /// Returns the place of one of its lines.
    pub fn place_of(&self, line: usize) -> Place {
        self.place.at(self.place.line + if self.has_own_lines { line } else { 0 })
    }

    pub fn as_line(&self) -> TextLine {
        TextLine { text: self.text.clone(), place: self.place.clone(), origin: self.origin }
    }
}

/// The content of a file or a pipe.
#[derive(Clone, Debug, Default)]
pub(crate) struct Text {
    pub chunks: Vec<Chunk>,
    /// Where a part of it should have come from, and why that is not available.
    pub missing: Option<(Place, String)>,
    /// Whether it is the content of a file that a script may or may not have created.
    pub may_be_absent: bool,
}

impl From<Chunk> for Text {
    fn from(chunk: Chunk) -> Text {
        Text { chunks: vec![chunk], ..Text::default() }
    }
}

impl Text {
    /// Returns the stand-in for a file that is not available.
    pub fn missing(place: &Place, name: &str, why: String) -> Text {
        let chunks = vec![Chunk::new(&format!("{}\n", unknown::placeholder(name)), place)];
        Text { chunks, missing: Some((place.clone(), why)), may_be_absent: false }
    }

    pub fn string(&self) -> String {
        self.chunks.iter().map(|chunk| &*chunk.text).collect()
    }

    /// Returns what it costs to hold or copy the text, in bytes.
    pub fn weight(&self) -> usize {
        self.chunks.iter().map(|chunk| chunk.text.len() + 64).sum()
    }

    pub fn append(&mut self, more: Text) {
        self.chunks.extend(more.chunks);
        self.missing = self.missing.take().or(more.missing);
    }

    /// Whether a script writes a part of it under a condition that cannot be evaluated.
    pub fn is_conditional(&self) -> bool {
        self.chunks.iter().any(|chunk| chunk.origin == Origin::Conditional && !chunk.text.is_empty())
    }

    /// Whether its last line has no line feed.
    pub fn is_unterminated(&self) -> bool {
        self.chunks
            .iter()
            .rfind(|chunk| !chunk.text.is_empty())
            .is_some_and(|last| !last.text.ends_with('\n'))
    }

    /// Returns the text without the line feed at its end.
    pub fn unterminated(mut self) -> Text {
        if let Some(last) = self.chunks.last_mut().filter(|last| last.text.ends_with('\n')) {
            last.text.pop();
        }
        self
    }

    /// Removes the first line, and returns it with its line feed.
    pub fn take_line(&mut self) -> Text {
        let whole = self.chunks.iter().take_while(|chunk| !chunk.text.contains('\n')).count();
        let mut chunks: Vec<Chunk> = self.chunks.drain(..whole).collect();
        if let Some(next) = self.chunks.first_mut() {
            let end = next.text.find('\n').map_or(0, |at| at + 1);
            chunks.push(next.with(&next.text[..end]));
            next.text.drain(..end);
            next.place = next.place_of(1);
        }
        Text { chunks, ..Text::default() }
    }

    /// Returns its lines, each with the place where it begins.
    pub fn lines(&self) -> Vec<TextLine> {
        let (mut lines, mut is_open) = (Vec::<TextLine>::new(), false);
        for chunk in &self.chunks {
            for (at, piece) in chunk.text.split_inclusive('\n').enumerate() {
                let text = piece.trim_end_matches('\n');
                match lines.last_mut().filter(|_| is_open) {
                    Some(line) => {
                        line.text += text;
                        if chunk.origin == Origin::Conditional && !text.is_empty() {
                            line.origin = chunk.origin;
                        }
                    }
                    None => lines.push(TextLine {
                        text: text.to_owned(),
                        place: chunk.place_of(at),
                        origin: chunk.origin,
                    }),
                }
                is_open = !piece.ends_with('\n');
            }
        }
        lines
    }

    /// Returns a text with other lines that lacks the same parts as this one.
    pub fn with_lines(&self, lines: impl IntoIterator<Item = TextLine>) -> Text {
        let chunk = |line: TextLine| Chunk {
            text: line.text + "\n",
            place: line.place,
            has_own_lines: false,
            origin: line.origin,
        };
        Text {
            chunks: lines.into_iter().map(chunk).collect(),
            missing: self.missing.clone(),
            may_be_absent: false,
        }
    }
}

/// Where the files of a volume come from.
#[derive(Clone, Debug, Default)]
pub(crate) enum Source {
    /// It is empty at the first start.
    #[default]
    Empty,
    /// A file or folder of this machine.
    Disk(PathBuf),
    /// Its content is not among the inputs, for this reason.
    Absent(String),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Volume {
    pub source: Source,
    pub place: Place,
    /// Whether its files outlive the container or pod.
    pub is_persistent: bool,
    /// Whether its files are lost even when the container is only started again.
    pub is_in_memory: bool,
    /// The files in memory by their paths in the volume. `None` is a deleted file.
    pub files: BTreeMap<String, Option<File>>,
    /// The folders that a script has created (`true`) or deleted, by their paths in the volume.
    pub folders: BTreeMap<String, bool>,
}

/// The content of a file, and the entry that reading it marks.
type File = (Rc<Text>, Option<Entry>);

#[derive(Clone, Debug, Default)]
pub(crate) struct Mount {
    pub path: String,
    pub volume: usize,
    pub sub_path: String,
    /// Whether it is a layer of the image, which does not hide the files of lower layers.
    pub is_layer: bool,
    pub is_read_only: bool,
    pub was_read: Rc<Cell<bool>>,
}

/// The volumes of a container, or of all containers of a pod.
#[derive(Clone, Debug, Default)]
pub(crate) struct Volumes(Vec<Volume>);

/// Returns the absolute form of a path, without `.` and `..`.
pub(crate) fn absolute(working_dir: &str, path: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in if path.starts_with('/') { "" } else { working_dir }.split('/').chain(path.split('/')) {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    format!("/{}", parts.join("/"))
}

impl Volumes {
    /// Adds a volume and returns its number.
    pub fn add(&mut self, volume: Volume) -> usize {
        self.0.push(volume);
        self.0.len() - 1
    }

    /// Adds a volume and returns a mount of it.
    pub fn mount(&mut self, path: &str, volume: Volume) -> Mount {
        Mount { path: absolute("/", path), volume: self.add(volume), ..Mount::default() }
    }

    /// Returns the mounts that may hold a path, the uppermost first, each with the path inside its volume.
    fn candidates<'m>(&self, mounts: &'m [Mount], path: &str) -> Vec<(&'m Mount, &Volume, String)> {
        let inside = |mount: &'m Mount| {
            let rest = path
                .strip_prefix(mount.path.trim_end_matches('/'))
                .filter(|rest| rest.is_empty() || rest.starts_with('/'))?;
            Some((
                mount,
                &self.0[mount.volume],
                format!("{}{rest}", mount.sub_path).trim_matches('/').to_owned(),
            ))
        };
        let mut found: Vec<_> = mounts.iter().rev().filter_map(inside).collect();
        found.compact_sort_by_key(|(mount, ..)| {
            (mount.is_layer, std::cmp::Reverse(if mount.is_layer { 0 } else { mount.path.len() }))
        });
        let volumes = found.iter().take_while(|(mount, ..)| !mount.is_layer).count();
        found.truncate(if volumes > 0 { 1 } else { found.len() });
        found
    }

    /// Reads a file. `None` means that it does not exist, or that it is a file of the image.
    pub fn read(&self, ledger: &Ledger, mounts: &[Mount], path: &str) -> Result<Option<Text>, Error> {
        for (mount, volume, inner) in self.candidates(mounts, path) {
            let text = match (volume.files.get(&inner), &volume.source) {
                (Some(None), _) => return Ok(None),
                (Some(Some((text, entry))), _) => {
                    entry.iter().for_each(Entry::mark_used);
                    Text::clone(text)
                }
                (None, Source::Empty) => continue,
                (None, Source::Absent(why)) => Text::missing(&volume.place, path, why.clone()),
                (None, Source::Disk(start)) => match on_disk(start, &inner) {
                    file if file.is_file() => {
                        let text = text::read_referenced(ledger, &file)?;
                        Text::from(Chunk {
                            has_own_lines: true,
                            ..Chunk::new(&text, &Place::of(&file).at(1))
                        })
                    }
                    _ if mount.is_layer && !inner.is_empty() => continue,
                    file => Text::missing(&volume.place, path, format!("{} is not here", file.display())),
                },
            };
            mount.was_read.set(true);
            ledger.charge_text(text.weight() + 48 * text.string().matches('\n').count(), &volume.place)?;
            return Ok(Some(text));
        }
        Ok(None)
    }

    /// Reads all files that fit a pattern whose last part may have wildcards.
    pub fn read_all(&self, ledger: &Ledger, mounts: &[Mount], pattern: &str) -> Result<Option<Text>, Error> {
        if !pattern.contains('*') {
            return self.read(ledger, mounts, pattern);
        }
        let folder = pattern.rsplit_once('/').map_or("", |(folder, _)| folder);
        let (names, mut all) = (self.list(mounts, folder), Text::default());
        for path in names
            .iter()
            .map(|name| format!("{folder}/{name}"))
            .filter(|path| crate::translation::input::rules::fits(pattern, path))
        {
            all.append(self.read(ledger, mounts, &path)?.unwrap_or_default());
            all.append(Chunk::new("\n", &Place::default()).into());
        }
        Ok((!names.is_empty()).then_some(all))
    }

    /// Returns the names of the files in a folder.
    fn list(&self, mounts: &[Mount], folder: &str) -> Vec<String> {
        let mut names = self.entries(mounts, folder);
        names.retain(|name| self.exists(mounts, &format!("{folder}/{name}")));
        names
    }

    /// Returns the sorted names of the files and folders in a folder, without those that only the image has.
    pub fn entries(&self, mounts: &[Mount], folder: &str) -> Vec<String> {
        let folder = folder.trim_end_matches('/');
        let first = |path: &str, folder: &str| Some(below(path, folder)?.split('/').next()?.to_owned());
        let mut names: Vec<String> = mounts.iter().filter_map(|mount| first(&mount.path, folder)).collect();
        for (_, volume, inner) in self.candidates(mounts, folder) {
            names.extend(
                volume.files.keys().chain(volume.folders.keys()).filter_map(|path| first(path, &inner)),
            );
            if let Source::Disk(start) = &volume.source {
                let entries = std::fs::read_dir(on_disk(start, &inner)).into_iter().flatten().flatten();
                names.extend(entries.map(|entry| entry.file_name().to_string_lossy().into_owned()));
            }
        }
        names.compact_sort();
        names.dedup();
        names.retain(|name| {
            let path = format!("{folder}/{name}");
            self.exists(mounts, &path) || self.has_folder(mounts, &path)
        });
        names
    }

    /// Whether a folder is mounted, or a script has created it or a file in it.
    pub fn has_folder(&self, mounts: &[Mount], path: &str) -> bool {
        let has = |(_, volume, inner): (&Mount, &Volume, String)| {
            let mut inside =
                volume.files.range(format!("{inner}/")..).take_while(|(own, _)| below(own, &inner).is_some());
            match &volume.source {
                _ if inside.any(|(_, file)| file.is_some()) => Some(true),
                _ if volume.folders.contains_key(&inner) => Some(volume.folders[&inner]),
                Source::Disk(start) => on_disk(start, &inner).is_dir().then_some(true),
                Source::Absent(_) => inner.is_empty().then_some(true),
                Source::Empty => None,
            }
        };
        mounts.iter().any(|mount| {
            below(&mount.path, path).is_some() || mount.path == path && !self.exists(mounts, path)
        }) || self.candidates(mounts, path).into_iter().find_map(has).unwrap_or(false)
    }

    /// Creates a folder, or deletes one that is empty.
    pub fn set_folder(&mut self, mounts: &[Mount], path: &str, exists: bool) {
        if let Some((volume, inner)) = self.uppermost(mounts, path) {
            self.0[volume].folders.insert(inner, exists);
        }
    }

    fn uppermost(&self, mounts: &[Mount], path: &str) -> Option<(usize, String)> {
        self.candidates(mounts, path).into_iter().next().map(|(mount, _, inner)| (mount.volume, inner))
    }

    /// Returns the mount that hides the image's own files at a path.
    pub fn mount_at<'m>(&self, mounts: &'m [Mount], path: &str) -> Option<&'m Mount> {
        self.candidates(mounts, path).first().map(|(mount, ..)| *mount).filter(|mount| !mount.is_layer)
    }

    /// Whether a path lies on a volume of which every file and folder is known.
    pub fn is_complete(&self, mounts: &[Mount], path: &str) -> bool {
        self.mount_at(mounts, path).map(|mount| &self.0[mount.volume]).is_some_and(|volume| {
            match &volume.source {
                Source::Empty => !volume.is_persistent,
                Source::Disk(start) => start.is_dir(),
                Source::Absent(_) => false,
            }
        })
    }

    /// Whether a path is itself a mount point, which can be neither deleted nor replaced. Compose copies a file with given content.
    pub fn is_mount_point(&self, mounts: &[Mount], path: &str) -> bool {
        self.mount_at(mounts, path).is_some_and(|mount| {
            let volume = &self.0[mount.volume];
            mount.path == path && (matches!(volume.source, Source::Disk(_)) || !volume.files.contains_key(""))
        })
    }

    /// Whether a file exists at the first start. One that is mounted by itself does, even if it is not here.
    pub fn exists(&self, mounts: &[Mount], path: &str) -> bool {
        let has = |(_, volume, inner): (&Mount, &Volume, String)| match (
            volume.files.get(&inner),
            &volume.source,
        ) {
            (Some(file), _) => Some(file.is_some()),
            (None, Source::Empty) => None,
            (None, Source::Absent(_)) => Some(true),
            (None, Source::Disk(start)) => {
                let file = on_disk(start, &inner);
                (file.is_file() || inner.is_empty() && !file.exists() && path.contains('.')).then_some(true)
            }
        };
        self.candidates(mounts, path).into_iter().find_map(has).unwrap_or(false)
    }

    /// Writes a file, or deletes it.
    pub fn write(&mut self, mounts: &[Mount], path: &str, text: Option<Text>) {
        if let Some((volume, inner)) = self.uppermost(mounts, path) {
            self.0[volume].files.insert(inner, text.map(|text| (Rc::new(text), None)));
        }
    }

    /// Whether a script may or may not have created a file.
    pub fn may_be_absent(&self, mounts: &[Mount], path: &str) -> bool {
        let file = self
            .uppermost(mounts, path)
            .and_then(|(volume, inner)| self.0[volume].files.get(&inner)?.as_ref());
        file.is_some_and(|(text, _)| text.may_be_absent)
    }

    /// Returns a file that a script has written, so that it can grow without being copied.
    pub fn written(&mut self, mounts: &[Mount], path: &str) -> Option<&mut Text> {
        let (volume, inner) = self.uppermost(mounts, path)?;
        match self.0[volume].files.get_mut(&inner)? {
            Some((text, None)) => Rc::get_mut(text),
            _ => None,
        }
    }

    /// Whether a path lies on a volume that outlives the container or pod.
    pub fn is_persistent(&self, mounts: &[Mount], path: &str) -> bool {
        self.holding(mounts, path).is_some_and(|volume| volume.is_persistent)
    }

    /// Returns the volume on which a path lies.
    pub fn holding(&self, mounts: &[Mount], path: &str) -> Option<&Volume> {
        self.candidates(mounts, path).first().map(|(_, volume, _)| *volume)
    }
}

/// Returns the rest of a path that lies below a folder.
fn below<'p>(path: &'p str, folder: &str) -> Option<&'p str> {
    let rest = path.strip_prefix(folder)?;
    let rest = if folder.is_empty() || folder == "/" {
        rest.trim_start_matches('/')
    } else {
        rest.strip_prefix('/')?
    };
    Some(rest).filter(|rest| !rest.is_empty())
}

fn on_disk(start: &std::path::Path, inner: &str) -> PathBuf {
    if inner.is_empty() { start.to_owned() } else { start.join(inner) }
}
