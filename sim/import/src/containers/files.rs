//! The files that containers see. Mounted files are read from this machine, and whatever a script writes stays in memory.

use crate::error::Error;
use crate::formats::yaml::Cursor;
use crate::input::{Entry, Ledger, Place, text, unknown};
use crate::redis::conf::TextLine;
use crate::redis::line::Origin;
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
}

impl From<Chunk> for Text {
    fn from(chunk: Chunk) -> Text {
        Text { chunks: vec![chunk], missing: None }
    }
}

impl Text {
    /// Returns the stand-in for a file that is not available.
    pub fn missing(place: &Place, name: &str, why: String) -> Text {
        let chunks = vec![Chunk::new(&format!("{}\n", unknown::placeholder(name)), place)];
        Text { chunks, missing: Some((place.clone(), why)) }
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

    /// Returns its lines, each with the place where it begins.
    pub fn lines(&self) -> Vec<TextLine> {
        let (mut lines, mut is_open) = (Vec::<TextLine>::new(), false);
        for chunk in &self.chunks {
            for (at, piece) in chunk.text.split_inclusive('\n').enumerate() {
                let text = piece.trim_end_matches('\n');
                match lines.last_mut().filter(|_| is_open) {
                    Some(line) => line.text += text,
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
        Text { chunks: lines.into_iter().map(chunk).collect(), missing: self.missing.clone() }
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
        found.sort_by_key(|(mount, ..)| {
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
            .filter(|path| crate::input::rules::fits(pattern, path))
        {
            all.append(self.read(ledger, mounts, &path)?.unwrap_or_default());
            all.append(Chunk::new("\n", &Place::default()).into());
        }
        Ok((!names.is_empty()).then_some(all))
    }

    /// Returns the names of the files in a folder.
    pub fn list(&self, mounts: &[Mount], folder: &str) -> Vec<String> {
        let below = |path: &str, folder: &str| {
            let name = if folder.is_empty() { path } else { path.strip_prefix(folder)?.strip_prefix('/')? };
            (!name.contains('/') && !name.is_empty()).then(|| name.to_owned())
        };
        let mut names: Vec<String> = mounts.iter().filter_map(|mount| below(&mount.path, folder)).collect();
        for (_, volume, inner) in self.candidates(mounts, folder) {
            names.extend(volume.files.keys().filter_map(|path| below(path, &inner)));
            if let Source::Disk(start) = &volume.source {
                let entries = std::fs::read_dir(on_disk(start, &inner)).into_iter().flatten().flatten();
                names.extend(entries.map(|entry| entry.file_name().to_string_lossy().into_owned()));
            }
        }
        names.sort();
        names.dedup();
        names.retain(|name| self.exists(mounts, &format!("{folder}/{name}")));
        names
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
        if let Some((volume, inner)) =
            self.candidates(mounts, path).into_iter().next().map(|(mount, _, inner)| (mount.volume, inner))
        {
            self.0[volume].files.insert(inner, text.map(|text| (Rc::new(text), None)));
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

fn on_disk(start: &std::path::Path, inner: &str) -> PathBuf {
    if inner.is_empty() { start.to_owned() } else { start.join(inner) }
}
