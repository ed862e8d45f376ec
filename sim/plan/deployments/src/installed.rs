//! Finds a program on this machine, and makes it visible to simulated nodes.

use firedrill_binary::{Command, LoneFailure, Program};
use std::collections::BTreeMap;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// Debian installs servers such as HAProxy here, which is not in the search path of ordinary users.
const SYSTEM_FOLDERS: [&str; 2] = ["/usr/sbin", "/sbin"];

/// Nodes see each installation that can be moved below this folder, under the name of its program.
const FIXED_PLACE: &str = "/opt/installed";

/// A program's file.
#[derive(Clone, Debug)]
pub struct Installed {
    /// The name by which it was asked for. Some programs, such as Debian's `redis-server`, decide by it what they are.
    name: String,
    folder: PathBuf,
    /// The nodes also have another installation of it.
    is_second: bool,
}

impl Installed {
    /// Looks for a program as a shell does.
    pub fn find(program: &str) -> Option<Installed> {
        let path = Path::new(program);
        if program.contains('/') {
            return Installed::in_folder(path.parent()?, path.file_name()?.to_str()?);
        }
        Installed::all(program).next()
    }

    /// Every program of this name in the search path.
    pub(crate) fn all(name: &str) -> impl Iterator<Item = Installed> {
        let folders: Vec<PathBuf> =
            std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
        folders
            .into_iter()
            .chain(SYSTEM_FOLDERS.map(PathBuf::from))
            .filter_map(move |folder| Installed::in_folder(&folder, name))
    }

    /// The variable `PATH` under which a node finds these programs.
    pub fn search_path(programs: &[Installed]) -> BTreeMap<String, String> {
        let mut folders: Vec<String> = Vec::new();
        let own = programs.iter().map(|program| program.folder_on_nodes().to_string_lossy().into_owned());
        // The usual folders come last even if they hold one of the programs, because they may hold other releases of the others.
        let usual = || firedrill_binary::PATH.split(':');
        for folder in
            own.filter(|folder| !usual().any(|usual| usual == folder)).chain(usual().map(str::to_owned))
        {
            folders.extend((!folders.contains(&folder)).then_some(folder));
        }
        BTreeMap::from([("PATH".to_owned(), folders.join(":"))])
    }

    /// What a command prints in a simulated machine that has these programs.
    pub fn output_of(programs: &[Installed], command: Command) -> Result<String, LoneFailure> {
        let mut program = Program::new(command);
        programs.iter().for_each(|installed| installed.show_to(&mut program));
        firedrill_binary::output_of(&program)
    }

    /// Whether it is no script, as the wrappers of version managers are.
    pub fn is_compiled(&self) -> bool {
        let mut start = [0; 4];
        std::fs::File::open(self.path()).and_then(|mut file| file.read_exact(&mut start)).is_ok()
            && start == *b"\x7fELF"
    }

    pub(crate) fn in_folder(folder: &Path, name: &str) -> Option<Installed> {
        let file = std::fs::metadata(folder.join(name)).ok()?;
        // A link of the same name leads to the installation, where the program's neighbours are.
        let real = folder
            .join(name)
            .canonicalize()
            .ok()
            .filter(|real| real.ends_with(name) && !folder.join("../pyvenv.cfg").exists());
        let folder = real.as_deref().and_then(Path::parent).unwrap_or(folder).canonicalize().ok()?;
        (file.is_file() && file.permissions().mode() & 0o111 != 0).then(|| Installed {
            name: name.to_owned(),
            folder,
            is_second: false,
        })
    }

    /// A program of the same installation, such as `redis-cli` beside `redis-server`, or else any of that name.
    pub fn neighbour(&self, name: &str) -> Option<Installed> {
        Installed::in_folder(&self.folder, name).or_else(|| Installed::find(name))
    }

    pub(crate) fn beside_another(self) -> Installed {
        Installed { is_second: true, ..self }
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    pub fn path(&self) -> String {
        self.folder.join(&self.name).to_string_lossy().into_owned()
    }

    pub fn path_on_nodes(&self) -> String {
        self.folder_on_nodes().join(&self.name).to_string_lossy().into_owned()
    }

    fn folder_on_nodes(&self) -> PathBuf {
        match self.movable_root() {
            Some(root) if root == self.folder => self.fixed_place(),
            Some(_) => self.fixed_place().join(self.folder.file_name().unwrap_or_default()),
            None => self.folder.clone(),
        }
    }

    fn fixed_place(&self) -> PathBuf {
        Path::new(FIXED_PLACE).join(format!("{}{}", self.name, if self.is_second { "-new" } else { "" }))
    }

    /// The folder of the whole installation, if the program works just as well from another path. A run then does not depend on
    /// where it is installed. The system's packages have fixed paths anyway, and scripts and Python's environments contain theirs.
    fn movable_root(&self) -> Option<&Path> {
        let has_prefix = self.folder.ends_with("bin") || self.folder.ends_with("sbin");
        let root = if has_prefix { self.folder.parent()? } else { &self.folder };
        let file = self.folder.join(&self.name).canonicalize().ok()?;
        let is_movable = root.parent().is_some()
            && !root.starts_with("/usr")
            && file.starts_with(root)
            && !root.join("pyvenv.cfg").exists()
            && self.is_compiled()
            && levels_of_libraries(&file) <= usize::from(has_prefix);
        is_movable.then_some(root)
    }

    pub fn command(&self, arguments: impl IntoIterator<Item = impl Into<String>>) -> Command {
        let words = [self.name.clone()].into_iter().chain(arguments.into_iter().map(Into::into));
        Command { path: Some(self.path_on_nodes()), ..Command::new(words) }
    }

    /// Shows the installation to a node, whose folders such as `/tmp` are empty otherwise. Libraries lie beside a folder `bin`.
    pub fn show_to(&self, program: &mut Program) {
        program.mounts.extend(self.movable_root().map(|root| (root.to_owned(), self.fixed_place())));
        // Scenarios and the programs themselves may still name the real path.
        let file = self.folder.join(&self.name);
        for file in [file.canonicalize().ok(), Some(file)].into_iter().flatten() {
            let folder = file.parent().unwrap_or(Path::new("/"));
            let prefix =
                if folder.ends_with("bin") || folder.ends_with("sbin") { folder.parent() } else { None };
            // The node keeps its own folder if it has one of that name already, so the smaller parts follow.
            for path in prefix.into_iter().chain([folder, &file]).filter(|path| path.parent().is_some()) {
                program.mounts.push((path.to_owned(), path.to_owned()));
            }
        }
    }
}

/// How many folders above itself a program looks for its libraries, by search paths such as `$ORIGIN/../lib`.
fn levels_of_libraries(file: &Path) -> usize {
    static KNOWN: Mutex<BTreeMap<PathBuf, usize>> = Mutex::new(BTreeMap::new());
    let search = || {
        let paths = firedrill_binary::library_paths_of(file);
        let relative = paths.iter().filter(|path| path.contains("ORIGIN"));
        relative.map(|path| path.split('/').filter(|name| *name == "..").count()).max().unwrap_or(0)
    };
    *KNOWN.lock().unwrap_or_else(PoisonError::into_inner).entry(file.to_owned()).or_insert_with(search)
}

/// The first number with a dot in what a program says of itself. It skips timestamps, because a program may log a warning first.
pub fn release_in(text: &str) -> Option<&str> {
    const DIGITS_OF_UNIX_TIME: usize = 9;
    let is_time_of_day = |word: &str| word.trim_matches(':').matches(':').count() >= 2;
    text.split(|c: char| !c.is_ascii_digit() && !".:".contains(c))
        .filter(|word| !is_time_of_day(word))
        .flat_map(|word| word.split(':'))
        .map(|number| number.trim_matches('.'))
        .find(|number| number.find('.').is_some_and(|digits| digits < DIGITS_OF_UNIX_TIME))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timestamp_is_no_release() {
        for before in ["", "2025-01-01 00:00:00.003174 W | unsupported\n", "{\"ts\":1735689600.003}\n"] {
            for line in ["etcd Version: 3.4.23", "version:3.4.23, built at 10:30:00", "1:3.4.23-4"] {
                assert_eq!(release_in(&format!("{before}{line}")), Some("3.4.23"), "{before}{line}");
            }
            assert_eq!(release_in(before), None);
        }
    }
}
