//! The environment of a command, whose variables a case can use as `${NAME}`.

use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::Path;
use std::process::{Command, Stdio};

/// The beginnings of the variables that commands do not inherit. Cargo sets the first three for the runner, and a build that sees them
/// compiles some crates again. The others would make a result depend on the caller.
const HIDDEN: [&str; 6] =
    ["CARGO_PKG_", "CARGO_MANIFEST_", "LD_LIBRARY_PATH", "FIREDRILL", "CASES_", "COLUMNS"];

#[derive(Clone)]
pub struct Variables(BTreeMap<String, String>);

impl Variables {
    pub fn new(root: &Path) -> Self {
        let inherited =
            std::env::vars().filter(|(name, _)| !HIDDEN.iter().any(|start| name.starts_with(start)));
        let mut variables = Self(inherited.collect());
        variables.set("ROOT", root.display());
        variables.set("SERVERS", root.join("target/servers").display());
        variables.set("FIREDRILL_CACHE", root.join("target/tmp/cache").display());
        // A case that compares two commands must see both run.
        variables.set("FIREDRILL_NO_CACHE", "true");
        variables
    }

    pub fn set(&mut self, name: &str, value: impl ToString) {
        self.0.insert(name.to_owned(), value.to_string());
    }

    /// Returns a copy with further variables, whose values may use the present ones.
    pub fn with(&self, further: &BTreeMap<String, String>) -> Result<Self> {
        let mut copy = self.clone();
        for (name, value) in further {
            copy.set(name, self.expand(value)?);
        }
        Ok(copy)
    }

    pub fn expand(&self, text: &str) -> Result<String> {
        let Some((before, rest)) = text.split_once("${") else { return Ok(text.to_owned()) };
        let (name, after) =
            rest.split_once('}').with_context(|| format!("`{text}` lacks a closing brace"))?;
        let value = self.0.get(name).with_context(|| format!("the variable {name} is not set"))?;
        Ok(format!("{before}{value}{}", self.expand(after)?))
    }

    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        command.env_clear().envs(&self.0).stdin(Stdio::null());
        command
    }
}
