//! Finds the files that `docker compose` reads when it is given none.

use firedrill_files::input::dotenv::{self, Variables};
use firedrill_files::input::text::{self, normalized};
use firedrill_files::input::{Error, Ledger, Place};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The names under which Compose finds a project by itself. It then also reads the override file beside it.
pub const DEFAULT_NAMES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];

/// The variable that names the files instead.
pub const COMPOSE_FILE: &str = "COMPOSE_FILE";

/// Returns the files that `COMPOSE_FILE` names, in the shell or else in the `.env` of a folder.
///
/// # Errors
/// That `.env` is invalid. The message contains no password.
pub fn named_by_variable(folder: &Path, shell: &BTreeMap<String, String>) -> Result<Vec<PathBuf>, Error> {
    let ledger = Ledger::default();
    let file = folder.join(".env");
    let mut variables = Variables::new();
    if file.is_file() {
        let of_shell = |name: &str| shell.get(name).cloned();
        text::read(&ledger, &file)
            .and_then(|text| dotenv::parse(&ledger, &text, &Place::of(&file), &of_shell, &mut variables))
            .map_err(|error| error.cleaned(|message| ledger.secrets().hide(message)))?;
    }
    let value = |name: &str| {
        let text = shell.get(name).or(variables.get(name).map(|variable| &variable.value));
        text.map(String::as_str).filter(|text| !text.is_empty())
    };
    let separator = value("COMPOSE_PATH_SEPARATOR").unwrap_or(":");
    let names = value(COMPOSE_FILE).unwrap_or_default().split(separator).filter(|name| !name.is_empty());
    Ok(names.map(|name| normalized(&folder.join(name))).collect())
}
