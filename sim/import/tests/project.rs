//! A folder with input files, and the result of importing them.

use firedrill_import::{Options, import};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};

pub struct Project {
    pub folder: PathBuf,
}

impl Project {
    /// Creates a folder with these files.
    pub fn new(files: &[(&str, &str)]) -> Project {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let name = format!("import-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let project = Project { folder: Path::new(env!("CARGO_TARGET_TMPDIR")).join(name) };
        files.iter().for_each(|(name, text)| project.write(name, text));
        project
    }

    pub fn write(&self, name: &str, text: impl AsRef<[u8]>) {
        let path = self.folder.join(name);
        std::fs::create_dir_all(path.parent().expect("it is in the folder")).expect("there is room");
        std::fs::write(path, text).expect("there is room");
    }

    /// Returns the options that import these files into the folder `out`.
    pub fn options(&self, from: &[&str]) -> Options {
        let mut options = Options::default();
        options.from = from.iter().map(|name| self.folder.join(name)).collect();
        options.out = self.folder.join("out");
        options
    }

    /// Reads a file that the import wrote.
    pub fn output(&self, name: &str) -> Value {
        let text = std::fs::read_to_string(self.folder.join("out").join(name)).expect("it was written");
        serde_json::from_str(&text).expect("it is JSON")
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

/// Imports, and returns the report as JSON.
pub fn report(options: &Options) -> Value {
    import(options).unwrap_or_else(|error| panic!("{error}")).to_json()
}
