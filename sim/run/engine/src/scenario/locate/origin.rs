//! Traces an error back to the file in which the user wrote the value.
//!
//! A scenario is checked after its deployment and its included files have been inserted, so the position of an error in that
//! text is not a position in any file.

use super::{Place, line_and_column};
use crate::scenario::load::{Diagnosis, decode};
use crate::scenario::locate;
use firedrill_files::secrets::excerpt_of;
use firedrill_gallery as gallery;
use serde_json::Value;
use std::path::{Path, PathBuf};

struct File {
    path: PathBuf,
    text: String,
}

impl File {
    /// Reads the file that this one names.
    fn beside(&self, name: &str) -> Option<File> {
        let path = self.path.parent().unwrap_or(Path::new("")).join(name);
        let text = decode(&gallery::read(&path).ok()?, "").ok()?;
        Some(File { path, text })
    }

    /// Returns the value that begins at this place.
    fn value(&self, place: Place) -> Option<Value> {
        serde_json::Deserializer::from_str(&self.text[place.value..]).into_iter().next()?.ok()
    }

    fn showing(&self, diagnosis: Diagnosis, (line, column): (usize, usize)) -> Diagnosis {
        let excerpt = excerpt_of(self.text.lines().nth(line - 1).unwrap_or(""));
        Diagnosis { path: self.path.display().to_string(), line, column, excerpt, ..diagnosis }
    }
}

/// Returns the diagnosis with the file and the position of its value. `written` is the text of the scenario's own file, and
/// `in_template` is the line of the error inside the value, if that is a template.
pub(crate) fn traced(
    diagnosis: Diagnosis,
    in_template: Option<usize>,
    written: &str,
    path: &Path,
) -> Diagnosis {
    // The position of a syntax error is not that of a value.
    if diagnosis.place.is_empty() || serde_json::from_str::<Value>(written).is_err() {
        return diagnosis;
    }
    let scenario = File { path: path.to_owned(), text: written.to_owned() };
    let Some(own) = locate::place(written, &diagnosis.place) else { return diagnosis };
    // The scenario overrides its deployment, so the value is the scenario's if both have it.
    let (file, place) = match in_deployment(&scenario, &diagnosis.place) {
        Some((deployment, place)) if own.missing > 0 && place.missing <= own.missing => (deployment, place),
        _ => (scenario, own),
    };
    let included = in_template.and_then(|line| {
        let included = file.beside(file.value(place)?.get("from")?.as_str()?)?;
        let text = included.text.lines().nth(line - 1)?;
        let tag = ["{{", "{%", "{#"].iter().filter_map(|tag| text.find(tag)).min().unwrap_or(0);
        let column = text[..tag].chars().count() + 1;
        Some((included, (line, column)))
    });
    if let Some((included, position)) = included {
        return included.showing(diagnosis, position);
    }
    let at = if diagnosis.what.starts_with("unknown field") { place.key } else { place.value };
    file.showing(diagnosis, line_and_column(&file.text, at))
}

/// Returns the deployment that a scenario names, and the place in it of a value below `system`.
fn in_deployment(scenario: &File, place: &str) -> Option<(File, Place)> {
    let below = place.strip_prefix("system.")?;
    let system = scenario.value(locate::place(&scenario.text, "system")?)?;
    let name = system.get("from").unwrap_or(&system).as_str()?;
    if !name.to_lowercase().ends_with(".json") {
        return None;
    }
    let deployment = scenario.beside(name)?;
    let place = locate::place(&deployment.text, below)?;
    Some((deployment, place))
}
