//! Imitates the programs that create, copy and delete files, such as `cp` and `rm`.

use super::options::Arguments;
use super::storage::{is_device, parent};
use super::streams::Sink;
use super::{Shell, Status, values};
use crate::Error;
use crate::translation::containers::files::{self, Text};
use crate::translation::input::limits::check_depth;
use crate::translation::input::rules::is_listed;
use crate::translation::input::unknown;

const FILE_TOOLS: &str = "chgrp chmod chown cp dos2unix install ln mkdir mktemp mv rm touch";

impl Shell<'_> {
    /// Evaluates one of these programs. `None` means that it is another one.
    pub(super) fn file_tool(&mut self, name: &str, words: &[&str]) -> Result<Option<Status>, Error> {
        if !is_listed(FILE_TOOLS, name) {
            return Ok(None);
        }
        let arguments = match Arguments::parse(name, words) {
            Ok(arguments) => arguments,
            Err(option) => return Ok(Some(self.refuse_option(name, &option))),
        };
        if arguments.has("-v") {
            self.print_line(&values::result_of(name))?;
        }
        let status = match (name, &arguments.operands[..]) {
            ("mktemp", _) => self.temporary(arguments.has("-d"))?,
            ("rm", []) if arguments.has("-f") => Status::OK,
            (_, []) => self.refuse_operands(name),
            ("chgrp" | "chmod" | "chown" | "dos2unix", operands) => {
                let has_only_paths = name == "dos2unix"
                    || ["--reference", "-w", "-x"].iter().any(|option| arguments.has(option));
                match &operands[usize::from(!has_only_paths)..] {
                    [] => self.refuse_operands(name),
                    paths => self.each(name, paths, &|shell, path| shell.change_attributes(path))?,
                }
            }
            ("mkdir", paths) => {
                self.each(name, paths, &|shell, path| Ok(shell.make_folder(path, arguments.has("-p"))))?
            }
            ("install", paths) if arguments.has("-d") => {
                self.each(name, paths, &|shell, path| Ok(shell.make_folder(path, true)))?
            }
            ("rm", paths) => self.each(name, paths, &|shell, path| shell.remove(path, &arguments))?,
            ("touch", paths) => self.each(name, paths, &|shell, path| shell.touch(path))?,
            (_, [sources @ .., target]) if !sources.is_empty() => {
                self.each(name, sources, &|shell, source| {
                    shell.copy(name, source, target, sources.len() > 1, &arguments)
                })?
            }
            _ => self.refuse_operands(name),
        };
        Ok(Some(status))
    }

    /// Applies a tool to each of its operands. It fails if it fails for one of them.
    fn each(&mut self, name: &str, paths: &[&str], apply: Apply<'_>) -> Result<Status, Error> {
        let mut status = Status::OK;
        for path in paths {
            self.ledger.charge_step(&self.here)?;
            let own = apply(self, path)?;
            if own != Status::OK {
                self.complain(&values::result_of(name))?;
                status = if status == Status::FAILED { status } else { own };
            }
        }
        Ok(status)
    }

    /// Files have no owners or modes here, and their lines end with LF already, so only the status is left to find.
    fn change_attributes(&mut self, path: &str) -> Result<Status, Error> {
        // Asking for a file on a persistent volume would count as a dependency on an earlier start, which a folder there is not.
        let found = if self.has_folder(path) == Status::OK { Status::OK } else { self.test(&["-e", path])? };
        let mount = self.volumes.mount_at(&self.container.mounts, &self.absolute(path));
        Ok(match found {
            Status::OK if !mount.is_some_and(|mount| mount.is_read_only) => Status::OK,
            Status::FAILED if self.knows_all_at(path) => Status::FAILED,
            _ => Status::UNKNOWN,
        })
    }

    fn temporary(&mut self, is_folder: bool) -> Result<Status, Error> {
        let path =
            format!("/tmp/{}", unknown::placeholder(&format!("output_of_mktemp_{}", self.accesses.len())));
        self.accesses.push((path.clone(), true));
        if is_folder {
            self.set_folder(&path, true)
        } else {
            self.write_file(&path, Text::default())?
        }
        self.print_line(&path)
    }

    fn touch(&mut self, path: &str) -> Result<Status, Error> {
        if self.has_file(path) != Status::OK && self.has_folder(path) != Status::OK {
            self.sink(path, true)?;
        }
        Ok(Status::OK)
    }

    fn make_folder(&mut self, path: &str, with_parents: bool) -> Status {
        let absolute = self.absolute(path);
        let ends = absolute.match_indices('/').map(|(at, _)| at).skip(1).chain([absolute.len()]);
        let folders: Vec<&str> = ends.map(|end| &absolute[..end]).take(64).collect();
        let is_blocked =
            folders.iter().any(|folder| self.exists(folder) && self.has_folder(folder) != Status::OK);
        if path.is_empty()
            || is_blocked
            || !with_parents && (self.has_folder(path) == Status::OK || self.lacks_folder(parent(&absolute)))
        {
            return if folders.iter().any(|folder| self.has_file(folder) == Status::UNKNOWN) {
                self.refuse_operands("mkdir")
            } else {
                Status::FAILED
            };
        }
        let is_certain = with_parents || !self.guessed_folders.contains(&absolute);
        folders.iter().for_each(|folder| self.set_folder(folder, true));
        if is_certain { Status::OK } else { Status::UNKNOWN }
    }

    /// Returns the files and folders below a folder as paths inside it, each folder before its content.
    fn tree(&mut self, folder: &str) -> Result<Vec<String>, Error> {
        let (mut paths, mut next, mut own) = (Vec::new(), 0, String::new());
        loop {
            check_depth(own.matches('/').count(), &self.here)?;
            self.ledger.charge_step(&self.here)?;
            paths.extend(
                self.volumes
                    .entries(&self.container.mounts, &format!("{folder}{own}"))
                    .iter()
                    .map(|name| format!("{own}/{name}")),
            );
            let Some(path) = paths.get(next) else { return Ok(paths) };
            (own, next) = (path.clone(), next + 1);
        }
    }

    /// Whether a file can be deleted, or replaced by another one. If not, that is reported.
    pub(super) fn may_replace(&mut self, name: &str, path: &str) -> bool {
        if self.volumes.is_mount_point(&self.container.mounts, &self.absolute(path)) {
            self.refuse(
                name,
                &format!(
                    "{path} is mounted by itself, so the command cannot replace or delete it, and fails"
                ),
            );
            return false;
        }
        if self.sinks.contains(&Sink::File(self.absolute(path))) {
            self.refuse(name, &format!("{path}: a redirection holds it open"));
        }
        self.may_change(path)
    }

    fn remove(&mut self, path: &str, arguments: &Arguments<'_>) -> Result<Status, Error> {
        let (absolute, is_file, is_folder) =
            (self.absolute(path), self.has_file(path), self.has_folder(path));
        if !self.exists(path)
            && self.volumes.has_folder(&self.container.mounts, &absolute)
            && !path.is_empty()
        {
            if !arguments.has("-r") || path.ends_with('.') {
                return Ok(Status::FAILED);
            }
            for inner in self
                .tree(&absolute)?
                .iter()
                .rev()
                .map(|inner| format!("{absolute}{inner}"))
                .chain([absolute.clone()])
            {
                match self.exists(&inner) {
                    true if self.may_replace("rm", &inner) => self.delete_file(&inner)?,
                    true => return Ok(Status::UNKNOWN),
                    false => self.set_folder(&inner, false),
                }
            }
        } else if is_file != Status::FAILED {
            if !self.may_replace("rm", path) {
                return Ok(Status::UNKNOWN);
            }
            self.delete_file(path)?;
        }
        let is_there = if is_file == Status::FAILED && arguments.has("-r") { is_folder } else { is_file };
        Ok(if arguments.has("-f") { Status::OK } else { is_there })
    }

    /// Evaluates `cp`, `install`, `ln` or `mv` for one source.
    fn copy(
        &mut self,
        name: &str,
        source: &str,
        target: &str,
        is_one_of_many: bool,
        arguments: &Arguments<'_>,
    ) -> Result<Status, Error> {
        let own = source.trim_end_matches('/').rsplit('/').next().unwrap_or(source);
        if arguments.has("-D") {
            self.make_folder(parent(&self.absolute(target)), true);
        }
        let is_tree =
            !self.exists(source) && self.volumes.has_folder(&self.container.mounts, &self.absolute(source));
        let is_into_folder = match self.has_folder(target) {
            _ if self.guessed_folders.contains(&self.absolute(target)) && self.doubt().is_none() => {
                return Ok(self.refuse_operands(name));
            }
            Status::OK => !arguments.has("-n"),
            _ if is_one_of_many || target.ends_with('/') && !is_tree => true,
            // The folders of the image are not known, so a name without an extension is taken for one if the source has an extension.
            _ => {
                !self.exists(target)
                    && !self.volumes.is_complete(&self.container.mounts, &self.absolute(target))
                    && !is_tree
                    && !target.starts_with("/tmp/")
                    && !is_device(target)
                    && own.contains('.')
                    && target.rsplit('/').next().is_some_and(|last| !last.contains('.'))
            }
        };
        let to = self.absolute(&if is_into_folder { format!("{target}/{own}") } else { target.to_owned() });
        // A symbolic link names its target from its own folder.
        let from =
            if arguments.has("-s") { files::absolute(parent(&to), source) } else { self.absolute(source) };
        let is_nested = format!("{to}/").starts_with(&format!("{from}/"));
        if is_nested
            || source.is_empty()
            || target.is_empty()
            || name == "ln" && !arguments.has("-f") && self.exists(&to)
        {
            return Ok(self.refuse(name, "it fails, because its target is its source or exists already"));
        }
        let is_tree = !self.exists(&from) && self.volumes.has_folder(&self.container.mounts, &from);
        let status = match is_tree {
            false if source.ends_with('/') && self.exists(&from) => self.refuse_operands(name),
            false => self.copy_file(name, &from, &to)?,
            true if name == "cp" && !arguments.has("-r") => Status::FAILED,
            true if name == "cp"
                || arguments.has("-s")
                || name == "mv" && self.has_folder(&to) != Status::OK =>
            {
                self.copy_tree(name, &from, &to)?
            }
            true => self.refuse_operands(name),
        };
        if name == "ln" && !is_device(&from) {
            self.links.extend([from, to]);
        }
        // A symbolic link needs no target.
        Ok(if arguments.has("-s") { Status::OK } else { status })
    }

    fn copy_tree(&mut self, name: &str, from: &str, to: &str) -> Result<Status, Error> {
        if self.exists(to) || self.lacks_folder(parent(to)) || self.guessed_folders.contains(from) {
            return Ok(self.refuse_operands(name));
        }
        let paths = [vec![String::new()], self.tree(from)?].concat();
        for inner in &paths {
            let (from, to) = (format!("{from}{inner}"), format!("{to}{inner}"));
            if self.exists(&from) {
                self.copy_file(name, &from, &to)?;
            } else {
                self.set_folder(&to, true);
            }
        }
        for inner in paths.iter().rev().filter(|_| name == "mv") {
            self.set_folder(&format!("{from}{inner}"), false);
        }
        Ok(Status::OK)
    }

    fn copy_file(&mut self, name: &str, from: &str, to: &str) -> Result<Status, Error> {
        let (status, mut text) = (self.can_read(from), self.read_or_missing(from)?);
        if is_device(to) {
            let sink = self.sink(to, true)?;
            return self.send(&sink, text).map(|()| status);
        }
        let can_write = if name == "cp" { self.may_change(to) } else { self.may_replace(name, to) };
        if !can_write || name == "mv" && self.exists(from) && !self.may_replace(name, from) {
            return Ok(Status::UNKNOWN);
        }
        if status != Status::OK {
            // Without its source, the command leaves the target as it is.
            text.may_be_absent = self.has_file(to) != Status::OK;
            if text.missing.is_none() && self.exists(to) {
                text.append(self.marker(&text, "a_condition"));
            }
        }
        self.write_file(to, text)?;
        if name == "mv" {
            self.delete_file(from)?;
        }
        Ok(status)
    }
}

/// What a tool does with one operand.
type Apply<'s> = &'s dyn Fn(&mut Shell<'_>, &str) -> Result<Status, Error>;
