//! Writes the results of a test into its folder under `target`.

use super::{SearchResult, evidence};
use firedrill_engine::files::{Content, FolderError, OutputFolder};
use firedrill_reports::json::{Json, JsonLines};
use firedrill_reports::junit::{self, Junit};
use firedrill_reports::markdown::Markdown;
use firedrill_reports::result::Campaign;
use firedrill_reports::{Report, html};
use std::path::Path;

/// Replaces the files of the test's last run.
fn replace_files(path: &Path, files: &[(String, String)]) -> Result<(), FolderError> {
    let folder = OutputFolder::wait_for(path)?;
    for old in folder.listed().iter().filter(|old| files.iter().all(|(name, _)| name != *old)) {
        folder.remove(old)?;
    }
    files.iter().try_for_each(|(name, text)| folder.write(name, Content::Text(text)))
}

/// Writes the report with its viewer, and the results for machines. Returns the line that names the report.
///
/// # Panics
/// Panics if the files cannot be written, unless the test fails anyway and has more to say.
pub(super) fn write(path: &Path, campaign: &Campaign) -> String {
    let mut files = html::pages(campaign);
    files.push((html::STYLE_SHEET.0.to_owned(), html::STYLE_SHEET.1.to_owned()));
    let formats: [(&str, &dyn Report); 4] = [
        ("junit.xml", &Junit),
        ("report.md", &Markdown),
        ("summary.json", &Json),
        ("runs.jsonl", &JsonLines),
    ];
    for (name, format) in formats {
        let mut bytes = Vec::new();
        format.write(campaign, &mut bytes).expect("memory takes everything");
        files.push((name.to_owned(), String::from_utf8_lossy(&bytes).into_owned()));
    }
    match replace_files(path, &files) {
        Ok(()) => format!("report  {}\n", path.join("report.html").display()),
        Err(error) if campaign.exit() != 0 => format!("the report was not written: {error}\n"),
        Err(error) => panic!("the report was not written: {error}"),
    }
}

/// Writes the summary of a search that has found no failure.
///
/// # Panics
/// Panics if the files cannot be written.
pub(super) fn write_search(path: &Path, title: &str, result: &SearchResult) {
    let junit = junit::of_search(title, result.exit == 0, &result.text).expect("memory takes everything");
    let files = [("search.txt".to_owned(), result.text.clone()), ("junit.xml".to_owned(), junit)];
    if let Err(error) = replace_files(path, &files) {
        panic!("the summary of the search was not written: {error}");
    }
}

/// Fails the test with the evidence. `report` is the line that names the report.
pub(super) fn fail(campaign: &Campaign, report: &str) -> ! {
    panic!("the drill did not pass\n{}{report}", evidence::explain(campaign))
}
