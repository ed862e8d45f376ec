//! Knows the names of a campaign's files.

use super::super::PACKED;
use super::super::made::MADE;
use firedrill_gallery::RUNS;
use firedrill_reports::html::STYLE_SHEET;
use firedrill_reports::text::file_stem;
use std::path::{Path, PathBuf};

/// The file that holds the campaign's plan.
pub(super) const PLAN: &str = "campaign.json";

/// The file with the [`firedrill_reports::result::cover::Cover`] of the reports.
pub const COVER: &str = "cover.json";

/// The file with the [`firedrill_reports::result::seed_choice::SeedChoice`] of a campaign that chooses its seeds.
pub const SEED_CHOICE: &str = "seeds.json";

/// The file with the measured changes of the deployment's files.
pub const PATCH: &str = "fix.patch";

/// The script that rolls the changes out, and the patch that it applies.
pub const ROLLOUT_SCRIPT: &str = "rollout.sh";
pub const ROLLOUT_PATCH: &str = "rollout.patch";

/// The files of the advice, which each command measures anew.
pub(super) const ADVICE: [&str; 3] = [PATCH, ROLLOUT_SCRIPT, ROLLOUT_PATCH];

/// The file names of a campaign's reports.
pub const REPORTS: [&str; 7] = [
    "summary.json",
    "report.html",
    "report.md",
    "junit.xml",
    "report.txt",
    "annotations.txt",
    "code-quality.json",
];

/// The subfolders for the files of single scenarios and runs.
pub(super) const SUBFOLDERS: [&str; 7] =
    ["capsules", "records", "records/samples", "scenarios", "timelines", "start-logs", MADE];

/// Where in the output folder a campaign lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Top,
    /// A campaign starts here if the folder already has results.
    Unfinished,
}

impl Place {
    pub(super) const ALL: [Place; 2] = [Place::Top, Place::Unfinished];

    fn prefix(self) -> &'static str {
        match self {
            Place::Top => "",
            Place::Unfinished => "unfinished/",
        }
    }

    pub(super) fn below(self, output: &Path) -> PathBuf {
        self.prefix().strip_suffix('/').map_or_else(|| output.to_owned(), |subfolder| output.join(subfolder))
    }

    /// Returns the name that a file of the campaign has in the output folder.
    pub(crate) fn of(self, name: &str) -> String {
        format!("{}{name}", self.prefix())
    }

    /// The reverse of [`Place::of`].
    pub(super) fn within(self, name: &str) -> Option<&str> {
        name.strip_prefix(self.prefix())
    }
}

/// Returns the names that do not depend on the scenarios, beginning with the plan.
pub(super) fn fixed() -> impl Iterator<Item = &'static str> {
    [PLAN, RUNS, SEED_CHOICE, COVER, STYLE_SHEET.0].into_iter().chain(ADVICE).chain(REPORTS)
}

/// What a file in one of the [`SUBFOLDERS`] is about, by its name.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Subject<'a> {
    /// A capsule or a record, with the stem of its scenario and its seed.
    Run(&'a str, u64),
    /// A page, with the stem of its scenario.
    Scenario(&'a str),
    /// A log or a digest, whose suffix no file of a user has.
    Any,
}

impl Subject<'_> {
    /// Returns `None` for a name that no campaign gives to a file in a subfolder.
    pub(super) fn of(name: &str) -> Option<Subject<'_>> {
        let (subfolder, file) = name.rsplit_once('/')?;
        let run = |suffix: &str| {
            let (stem, seed) = file.strip_suffix(suffix)?.rsplit_once('-')?;
            Some(Subject::Run(stem, seed.parse().ok()?))
        };
        match subfolder {
            "capsules" => run(".json"),
            "records" | "records/samples" => run(PACKED),
            "scenarios" => file.strip_suffix(".html").map(Subject::Scenario),
            "timelines" => file.strip_suffix(".timeline.html").map(Subject::Scenario),
            "start-logs" => file.ends_with(".start.log").then_some(Subject::Any),
            MADE if file.ends_with(&format!(".trace{PACKED}")) => Some(Subject::Any),
            MADE => run(PACKED),
            _ => None,
        }
    }

    pub(super) fn is_of(&self, scenario: &str) -> bool {
        let plain = |c: char| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '-' };
        match *self {
            Subject::Run(stem, _) => stem == stem_of(scenario),
            Subject::Scenario(stem) => stem == file_stem(scenario.chars().map(plain).collect()),
            Subject::Any => true,
        }
    }
}

/// Converts a scenario's name into the beginning of a file name.
pub fn stem_of(scenario: &str) -> String {
    file_stem(scenario.replace('/', "-"))
}
