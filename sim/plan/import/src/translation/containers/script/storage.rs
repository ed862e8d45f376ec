//! What a script sees of the container's files, and how it changes them. The files of the image are not known.

use super::{Shell, Status, patterns};
use crate::Error;
use crate::translation::containers::files::{self, Text};
use crate::translation::containers::image::Family;
use crate::translation::input::rules::is_listed;
use crate::translation::input::unknown;
use firedrill_terms::CompactSort;
use std::collections::BTreeSet;

/// The folders that every image has.
const ALWAYS_THERE: &str = "bin dev etc home lib media mnt opt proc root run sbin srv sys tmp usr var";
/// The further folders in which an image may have files.
const OF_SERVERS: &str = "bitnami data pika";
/// The paths at which an image that we know may have files that a script asks for.
const OF_SYSTEM: &str = "/bin/* /sbin/* /lib/* /usr/bin/* /usr/sbin/* /usr/lib/* /usr/share/* /usr/local/bin/* /proc/* /sys/* /dev/* \
    /etc/hosts /etc/passwd /etc/group /etc/resolv.conf /etc/*release /etc/*_version /etc/ssl/* *kubernetes.io/* /.dockerenv";
/// The images that have no server's files, although they are not of a family that we know.
const PLAIN_IMAGES: &str = "alpine busybox bash debian ubuntu os-shell bitnami-shell minideb";

pub(super) fn is_device(path: &str) -> bool {
    is_listed("/dev/* /proc/* /sys/*", path) && !path.starts_with("/dev/shm/")
}

pub(super) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map(|(folder, _)| folder).filter(|folder| !folder.is_empty()).unwrap_or("/")
}

impl Shell<'_> {
    pub(super) fn absolute(&self, path: &str) -> String {
        files::absolute(&self.scope.working_dir, path)
    }

    /// Whether a file is mounted, or a script has written it.
    pub fn exists(&mut self, path: &str) -> bool {
        let path = self.absolute(path);
        self.depends_on_state |= self.volumes.is_persistent(&self.container.mounts, &path);
        self.volumes.exists(&self.container.mounts, &path)
    }

    /// Whether a file exists, which may be one of the image.
    pub(super) fn has_file(&mut self, path: &str) -> Status {
        let (absolute, container) = (self.absolute(path), self.container);
        if path.is_empty() || path.ends_with('/') {
            return Status::FAILED;
        }
        self.accesses.push((absolute.clone(), false));
        if self.exists(path) {
            let may_be_absent = self.volumes.may_be_absent(&container.mounts, &absolute);
            return if may_be_absent { Status::UNKNOWN } else { Status::OK };
        }
        let is_known =
            container.image.family != Family::Unknown || is_listed(PLAIN_IMAGES, &container.image.name);
        let is_of_image = is_listed(OF_SYSTEM, &absolute)
            || !is_known && is_listed("/etc/* /opt/* /usr/* /var/* /home/* /root/*", &absolute);
        match self.volumes.mount_at(&container.mounts, &absolute) {
            _ if self.volumes.has_folder(&container.mounts, &absolute) => Status::FAILED,
            _ if self.may_be_another(&absolute) => Status::UNKNOWN,
            None if is_of_image => Status::UNKNOWN,
            _ => Status::FAILED,
        }
    }

    /// Whether a folder exists. An image has folders of its own, but only below the usual ones of a system.
    pub(super) fn has_folder(&mut self, path: &str) -> Status {
        let (absolute, mounts) = (self.absolute(path), &self.container.mounts);
        let top = absolute.split('/').nth(1).unwrap_or_default();
        let working_dir = self.container.working_dir.as_deref().unwrap_or(self.container.image.working_dir());
        match self.volumes.mount_at(mounts, &absolute) {
            _ if path.is_empty() => Status::FAILED,
            _ if self.guessed_folders.contains(&absolute) => Status::UNKNOWN,
            _ if self.volumes.has_folder(mounts, &absolute) => Status::OK,
            _ if is_listed(ALWAYS_THERE, &absolute[1..])
                || absolute == self.container.image.working_dir()
                || format!("{working_dir}/").starts_with(&format!("{absolute}/")) =>
            {
                Status::OK
            }
            _ if self.exists(path) => Status::FAILED,
            _ if unknown::is_in(&absolute) => Status::UNKNOWN,
            None if top != "tmp" && (is_listed(ALWAYS_THERE, top) || is_listed(OF_SERVERS, top)) => {
                Status::UNKNOWN
            }
            _ => Status::FAILED,
        }
    }

    /// Whether a path with a placeholder may be that of a file which exists under another name.
    fn may_be_another(&self, path: &str) -> bool {
        let (folder, name) = path.rsplit_once('/').unwrap_or_default();
        if unknown::labels(path).all(|label| label.starts_with("output_of_mktemp")) {
            return false;
        }
        let pattern = patterns::wildcards(&unknown::replaced(&patterns::quoted(name), &|_| "*".to_owned()));
        let is_other =
            |own: &String| own != name && pattern.as_ref().is_none_or(|pattern| pattern.is_match(own));
        unknown::is_whole(name)
            || unknown::labels(folder).any(|label| label.starts_with("result_of_"))
            || self.volumes.entries(&self.container.mounts, folder).iter().any(is_other)
    }

    /// Whether it is certain that a folder does not exist.
    pub(super) fn lacks_folder(&mut self, path: &str) -> bool {
        let is_certain =
            self.volumes.is_complete(&self.container.mounts, &self.absolute(path)) || self.exists(path);
        is_certain && self.has_folder(path) == Status::FAILED
    }

    /// Whether a path that we do not see is certainly missing. Most images have files of their own, which are not known.
    pub(super) fn knows_all_at(&self, path: &str) -> bool {
        let (absolute, mounts) = (self.absolute(path), &self.container.mounts);
        match self.volumes.mount_at(mounts, &absolute) {
            _ if unknown::is_in(&absolute) => false,
            Some(_) => {
                self.volumes.is_complete(mounts, &absolute) || self.volumes.is_persistent(mounts, &absolute)
            }
            None => {
                absolute.starts_with("/tmp/")
                    || self.container.image.family == Family::Official
                        && !is_listed("/etc/* /usr/* /var/*", &absolute)
            }
        }
    }

    /// Returns the paths that fit a pattern of the shell. `None` means that the pattern is not supported.
    pub(super) fn matching_paths(&mut self, pattern: &str) -> Result<Option<Vec<String>>, Error> {
        self.accesses.push((self.absolute(pattern), false));
        let (mut paths, mut parts) = (vec![String::new()], pattern.split('/').peekable());
        while let Some(part) = parts.next() {
            let end = if parts.peek().is_some() { "/" } else { "" };
            if let Some(name) = patterns::literal(part) {
                paths.iter_mut().for_each(|path| *path += &format!("{name}{end}"));
                continue;
            }
            let Some(regex) = patterns::wildcards(part) else { return Ok(None) };
            for path in std::mem::take(&mut paths) {
                let folder = self.absolute(&path);
                self.depends_on_state |= self.volumes.is_persistent(&self.container.mounts, &folder);
                let mut names = BTreeSet::from_iter(self.volumes.entries(&self.container.mounts, &folder));
                names.extend(ALWAYS_THERE.split(' ').filter(|_| folder == "/").map(str::to_owned));
                self.ledger.charge_text(256 * (names.len() + 1), &self.here)?;
                names
                    .retain(|name| regex.is_match(name) && (!name.starts_with('.') || part.starts_with('.')));
                paths.extend(names.iter().map(|name| format!("{path}{name}{end}")));
            }
        }
        let mut found = Vec::new();
        for path in paths {
            match (self.has_file(&path), self.exists(&path) || self.has_folder(&path) == Status::UNKNOWN) {
                (Status::OK, _) => found.push(path),
                _ if self.has_folder(&path) == Status::OK => found.push(path),
                (_, true) if !path.ends_with('/') => return Ok(None),
                _ => {}
            }
        }
        found.compact_sort();
        Ok(Some(found))
    }

    pub fn read_file(&mut self, path: &str) -> Result<Option<Text>, Error> {
        match &*self.absolute(path) {
            "/dev/null" => Ok(Some(Text::default())),
            "/dev/stdin" => Ok(Some(self.take_input())),
            "/etc/hostname" | "/proc/sys/kernel/hostname" => {
                Ok(Some(self.chunk(&format!("{}\n", self.container.hostname)).into()))
            }
            path => {
                self.accesses.push((path.to_owned(), false));
                self.volumes.read(self.ledger, &self.container.mounts, path)
            }
        }
    }

    /// Reads a file that a command needs. A file of the image is one that we cannot see.
    pub(super) fn read_or_missing(&mut self, path: &str) -> Result<Text, Error> {
        let why = || {
            format!(
                "{path} is neither mounted nor written by the command, so it would be a file of the image"
            )
        };
        Ok(self.read_file(path)?.unwrap_or_else(|| Text::missing(&self.here, path, why())))
    }

    /// Whether a command that reads a file succeeds in that. A file that the image may have is taken to be there, with unknown content.
    pub(super) fn can_read(&mut self, path: &str) -> Status {
        let is_special = is_listed("- /dev/null /dev/stdin /etc/hostname /proc/sys/kernel/hostname", path);
        let status = self.has_file(path);
        let is_of_image = status == Status::UNKNOWN && !self.exists(path) && !unknown::is_in(path);
        if is_special || is_of_image || status == Status::OK { Status::OK } else { Status::UNKNOWN }
    }

    /// Whether a file can be written. If not, that is reported.
    pub(super) fn may_change(&mut self, path: &str) -> bool {
        let (absolute, mounts) = (self.absolute(path), &self.container.mounts);
        let why = if self.may_be_another(&absolute) {
            "its name is not known here"
        } else if self.volumes.mount_at(mounts, &absolute).is_some_and(|mount| mount.is_read_only) {
            "it is mounted read-only, so the command fails"
        } else if self.links.iter().any(|link| format!("{absolute}/").starts_with(&format!("{link}/"))) {
            "it has a second name, and we do not imitate changes through links"
        } else if path.is_empty()
            || path.ends_with('/')
            || !self.exists(path) && self.has_folder(path) == Status::OK
        {
            "its name is empty or that of a folder, so the command fails"
        } else if self.lacks_folder(parent(&absolute))
            || self.guessed_folders.contains(parent(&absolute)) && self.doubt().is_none()
        {
            "its folder may not exist, so that the command fails"
        } else {
            return true;
        };
        self.refuse("a change of a file", &format!("{path}: {why}"));
        false
    }

    /// Reports a change of a file that a redirection holds open.
    pub(super) fn check_closed(&mut self, path: &str) {
        if self.open_files.iter().any(|open| open == path) {
            self.refuse("a change of a file", &format!("{path}: a redirection holds it open"));
        }
    }

    pub fn write_file(&mut self, path: &str, mut text: Text) -> Result<(), Error> {
        let path = self.absolute(path);
        self.ledger.charge_text(text.weight(), &self.here)?;
        self.check_closed(&path);
        if let Some(cause) = self.doubt() {
            let old = self.earlier_content(&path)?;
            text = self.replaced_in_doubt(old, &text, cause);
        }
        self.store(&path, Some(text));
        Ok(())
    }

    pub(super) fn append_file(&mut self, path: &str, mut more: Text) -> Result<(), Error> {
        self.note_incomplete_lines(&more.string());
        let doubt = self.doubt();
        if let Some(cause) = doubt {
            more = self.conditional(more, cause);
        }
        if self.volumes.written(&self.container.mounts, path).is_none() {
            let old = self.earlier_content(path)?;
            self.store(path, Some(old.unwrap_or(Text { may_be_absent: true, ..Text::default() })));
        }
        self.accesses.push((path.to_owned(), true));
        if let Some(text) = self.volumes.written(&self.container.mounts, path) {
            text.may_be_absent &= doubt.is_some();
            text.append(more);
        }
        Ok(())
    }

    pub(super) fn delete_file(&mut self, path: &str) -> Result<(), Error> {
        let path = self.absolute(path);
        self.check_closed(&path);
        let rest = match self.doubt() {
            Some(cause) => self.earlier_content(&path)?.map(|old| Text {
                may_be_absent: true,
                ..self.replaced_in_doubt(Some(old), &Text::default(), cause)
            }),
            None => None,
        };
        self.store(&path, rest);
        Ok(())
    }

    /// Creates a folder, or deletes one that is empty.
    pub(super) fn set_folder(&mut self, path: &str, exists: bool) {
        if self.doubt().is_none() {
            self.guessed_folders.remove(path);
        } else if self.has_folder(path) != Status::of(exists) {
            self.guessed_folders.insert(path.to_owned());
        }
        if exists || self.doubt().is_none() {
            self.volumes.set_folder(&self.container.mounts, path, exists);
        }
    }

    /// Returns what a file holds before a change.
    fn earlier_content(&mut self, path: &str) -> Result<Option<Text>, Error> {
        let is_absent = !self.exists(path) && (unknown::is_in(path) || self.has_file(path) == Status::FAILED);
        if is_absent { Ok(None) } else { self.read_or_missing(path).map(Some) }
    }

    fn store(&mut self, path: &str, text: Option<Text>) {
        self.accesses.push((path.to_owned(), true));
        self.volumes.write(&self.container.mounts, path, text);
    }

    /// Adds a line for unknown changes to each file that has changed since an access.
    pub(super) fn mark_changed_files(&mut self, since: usize, name: &str) -> Result<(), Error> {
        let changed =
            self.accesses[since..].iter().filter(|(_, is_change)| *is_change).map(|(path, _)| path.clone());
        for path in BTreeSet::from_iter(changed) {
            let mut text = self.read_file(&path)?.unwrap_or_default();
            text.append(self.marker(&text, name));
            self.store(&path, Some(Text { may_be_absent: true, ..text }));
        }
        Ok(())
    }

    /// Returns a file that `writer` changes and whose name fits a pattern that `reader` expands.
    fn changed_match(
        &self,
        reader: &[(String, bool)],
        writer: &[(String, bool)],
    ) -> Result<Option<String>, Error> {
        for (pattern, _) in reader.iter().filter(|(path, _)| patterns::literal(path).is_none()) {
            self.ledger.charge_text(64 * (writer.len() + 1), &self.here)?;
            let Some(regex) = patterns::wildcards(pattern) else { continue };
            if let Some((path, _)) =
                writer.iter().find(|(path, is_change)| *is_change && regex.is_match(path))
            {
                return Ok(Some(path.clone()));
            }
        }
        Ok(None)
    }

    /// Reports a file that two commands of a pipeline use, if one of them changes it. The numbers are their first accesses.
    pub(super) fn check_race(&mut self, earlier: usize, own: usize) -> Result<(), Error> {
        self.ledger.charge_text(self.accesses.len() - earlier, &self.here)?;
        let (first, second) = (&self.accesses[earlier..own], &self.accesses[own..]);
        let matched = self.changed_match(first, second)?.or(self.changed_match(second, first)?);
        let earlier: BTreeSet<(&str, bool)> =
            first.iter().map(|(path, is_change)| (&**path, *is_change)).collect();
        let races = |(path, is_change): &&(String, bool)| {
            earlier.contains(&(path, true)) || *is_change && earlier.contains(&(path, false))
        };
        if let Some(path) = second.iter().find(races).map(|(path, _)| path.clone()).or(matched) {
            self.refuse(
                "a pipeline",
                &format!("one of its commands changes {path} while another one uses it"),
            );
        }
        Ok(())
    }
}
