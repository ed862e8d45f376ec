//! Installs the packages, tools and images that cases need, each only once.

use crate::case::Case;
use crate::variables::Variables;
use crate::{files, process};
use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process::Command;

const CATALOGUE: &str = "system-tests/needs.toml";

#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Needs {
    debian: BTreeSet<String>,
    tools: BTreeSet<String>,
    images: BTreeSet<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Catalogue {
    /// The needs of the runner itself.
    debian: BTreeSet<String>,
    tools: BTreeMap<String, Tool>,
    /// The needs of the build of each image.
    images: BTreeMap<String, Needs>,
    /// The files of the repository that go into images.
    image_sources: Vec<PathBuf>,
}

/// Software that gets a folder of its own in `target/servers`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Tool {
    debian: Vec<String>,
    conda: Vec<String>,
    pip: Vec<String>,
    npm: Vec<String>,
    commands: Vec<String>,
    env: BTreeMap<String, String>,
}

pub struct Installer {
    root: PathBuf,
    catalogue: Catalogue,
}

impl Installer {
    pub fn read(root: &Path) -> Result<Self> {
        let catalogue = toml::from_str(&files::read(&root.join(CATALOGUE))?).context(CATALOGUE)?;
        Ok(Self { root: root.to_owned(), catalogue })
    }

    /// Adds the needs of the images and tools themselves, and refuses unknown names.
    pub fn resolve(&self, needs: &Needs) -> Result<Needs> {
        let mut all = needs.clone();
        all.debian.extend(self.catalogue.debian.clone());
        for name in &needs.images {
            let image = self
                .catalogue
                .images
                .get(name)
                .with_context(|| format!("{CATALOGUE} has no image {name}"))?;
            all.debian.extend(["mmdebstrap", "umoci"].map(String::from));
            all.debian.extend(image.debian.clone());
            all.tools.extend(image.tools.clone());
        }
        for name in &all.tools {
            let tool =
                self.catalogue.tools.get(name).with_context(|| format!("{CATALOGUE} has no tool {name}"))?;
            all.debian.extend(tool.debian.clone());
            all.debian.extend((!tool.pip.is_empty()).then(|| "python3-pip".to_owned()));
            // Debian's npm conflicts with a Node.js from elsewhere, which brings its own.
            all.debian.extend((!tool.npm.is_empty() && !is_on_path("npm")).then(|| "npm".to_owned()));
        }
        Ok(all)
    }

    /// Installs as much as it can, and returns the first error.
    pub fn install_all(&self, cases: &[Case]) -> Result<()> {
        // One call of apt is much faster than one for each case.
        let mut packages = Needs::default();
        for case in cases {
            packages.debian.extend(self.resolve(&case.needs)?.debian);
        }
        let all = std::iter::once(&packages).chain(cases.iter().map(|case| &case.needs));
        let errors = Vec::from_iter(all.filter_map(|needs| self.install(needs).err()));
        errors.into_iter().next().map_or(Ok(()), Err)
    }

    /// Installs what is missing, and returns the variables by which commands find it.
    pub fn install(&self, needs: &Needs) -> Result<Variables> {
        let needs = self.resolve(needs)?;
        let mut variables = Variables::new(&self.root);
        let servers = self.root.join("target/servers");
        let _lock = lock(&servers)?;
        install_debian(&needs.debian)?;
        for name in &needs.tools {
            let tool = &self.catalogue.tools[name];
            let folder = servers.join(name);
            let recipe = format!("{:?}", [&tool.conda, &tool.pip, &tool.npm, &tool.commands]);
            once(name, &folder.join(".installed"), &recipe, || tool.install(&folder, &variables))?;
            variables = variables.with(&tool.env)?;
        }
        for name in &needs.images {
            let script = self.root.join(".ci/images");
            let layout = self.root.join("target/images");
            let sources = self.catalogue.image_sources.iter().map(|name| self.root.join(name));
            let recipe: String =
                sources.chain([script.clone()]).map(|path| files::read(&path)).collect::<Result<_>>()?;
            once(&format!("the image {name}"), &layout.join(format!(".built-{name}")), &recipe, || {
                process::output(variables.command(&script).arg(&layout).arg(name)).map(drop)
            })?;
            variables.set("FIREDRILL_IMAGES", layout.display());
        }
        Ok(variables)
    }
}

impl Tool {
    fn install(&self, folder: &Path, variables: &Variables) -> Result<()> {
        files::remove_folder(folder)?;
        for (packages, program, options) in [
            (&self.conda, "micromamba", "create --yes --quiet --channel conda-forge --prefix"),
            (&self.pip, "/usr/bin/python3", "-m pip install --quiet --target"),
            (&self.npm, "npm", "install --no-save --no-audit --prefix"),
        ] {
            if !packages.is_empty() {
                process::output(
                    variables.command(program).args(options.split(' ')).arg(folder).args(packages),
                )?;
            }
        }
        fs::create_dir_all(folder)?;
        for command in &self.commands {
            process::output(variables.command("sh").args(["-ec", command]).current_dir(folder))?;
        }
        Ok(())
    }
}

/// Calls `install` unless `stamp` holds this recipe. The stamp is written last, so an interrupted installation is repeated.
fn once(name: &str, stamp: &Path, recipe: &str, install: impl FnOnce() -> Result<()>) -> Result<()> {
    if !files::read(stamp).is_ok_and(|stored| stored == recipe) {
        eprintln!("  Installing {name}");
        install().with_context(|| format!("cannot install {name}"))?;
        fs::write(stamp, recipe)?;
    }
    Ok(())
}

fn install_debian(packages: &BTreeSet<String>) -> Result<()> {
    let format = "--showformat=${db:Status-Status} ${Package}\n";
    let states = process::output(Command::new("dpkg-query").args(["--show", format]))?;
    let installed = BTreeSet::from_iter(states.lines().filter_map(|line| line.strip_prefix("installed ")));
    let missing =
        Vec::from_iter(packages.iter().map(String::as_str).filter(|name| !installed.contains(name)));
    if !missing.is_empty() {
        eprintln!("  Installing {}", missing.join(" "));
        process::output(Command::new("apt-get").arg("update"))?;
        let options = ["install", "--yes", "--no-install-recommends", "-o", "DPkg::Lock::Timeout=600"];
        process::output(
            Command::new("apt-get").args(options).args(missing).env("DEBIAN_FRONTEND", "noninteractive"),
        )?;
    }
    Ok(())
}

fn is_on_path(program: &str) -> bool {
    std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default())
        .any(|folder| folder.join(program).exists())
}

/// Keeps other threads and other runners from installing until the file is dropped.
fn lock(folder: &Path) -> Result<File> {
    fs::create_dir_all(folder)?;
    let file = File::create(folder.join(".lock"))?;
    // SAFETY: The descriptor is open.
    ensure!(unsafe { libc::flock(file.as_raw_fd(), libc::LOCK_EX) } == 0, std::io::Error::last_os_error());
    Ok(file)
}
