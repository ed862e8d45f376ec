//! Ranks the removal of each setting by the unusual lines that name it, and keeps the unsafe ones out of the patch.

use super::purpose::{path_in, purpose_of};
use super::{Candidate, Role, words_of};
use firedrill_files::secrets::is_secret_name;
use firedrill_gallery::profiles::KnownFix;
use firedrill_gallery::profiles::edit::Written;
use firedrill_reports::clues::Unusual;
use firedrill_reports::result::cover::{Guilty, Purpose};
use std::cmp::Reverse;
use std::collections::BTreeSet;

const MISSING_COST: &str =
    "The file that it names does not exist. If you need what it was meant to do, add that file instead.";

/// How much the evidence points at a setting. The strongest comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::advice) enum Suspicion {
    None,
    /// A line has one word of its name.
    Weak,
    /// A line has several words of its name, or its path, or members dial its address in vain.
    Strong,
}

fn has_dead_address(setting: &Written, unusual: &Unusual) -> bool {
    let is_dead = |word: &str| unusual.dead_addresses.iter().any(|it| it.ip().to_string() == word);
    let has_dead_port = unusual.dead_addresses.iter().any(|it| it.port().to_string() == setting.value);
    has_dead_port || setting.value.split([' ', ':', ',']).any(is_dead)
}

/// A server seldom starts without its user or its password, and such a start lasts until its time limit. So one common word, such as
/// the `PATRONI` of all its variables, is no reason to try that.
fn is_unnamed_credential(name: &str, lines: &[BTreeSet<String>]) -> bool {
    let words = words_of(name);
    let is_credential = is_secret_name(name) || words.last().is_some_and(|it| it == "username");
    is_credential && !lines.iter().any(|line| words.iter().all(|word| line.contains(word)))
}

/// Also returns the number of words that a line shares with the name.
fn suspicion_by_words(setting: &Written, lines: &[BTreeSet<String>]) -> (Suspicion, usize) {
    // A value in capitals is a command, which an error would quote.
    let command =
        setting.value.split(' ').take(1).filter(|word| word.chars().all(|c| c.is_ascii_uppercase()));
    let own = [setting.name.as_str()].into_iter().chain(command).flat_map(words_of);
    let own = BTreeSet::from_iter(own.filter(|word| word.len() > 3));
    match lines.iter().map(|line| line.intersection(&own).count()).max().unwrap_or(0) {
        0 => (Suspicion::None, 0),
        words if words > 1 && 3 * words >= 2 * own.len() => (Suspicion::Strong, words),
        words => (Suspicion::Weak, words),
    }
}

impl Role<'_> {
    /// Returns the removals, with the most suspicious first. `known` has the advice for the deployment.
    pub(in crate::advice) fn removals(
        &self,
        unusual: &Unusual,
        known: &[KnownFix],
    ) -> Vec<(Suspicion, Candidate)> {
        let lines = Vec::from_iter(unusual.lines.iter().map(|line| BTreeSet::from_iter(words_of(line))));
        let (dead, others): (Vec<&Written>, Vec<&Written>) =
            self.settings().into_iter().partition(|it| has_dead_address(it, unusual));
        let removal = |setting: &Written| {
            let mut guilty = self.guilty(setting);
            guilty.purpose = purpose_of(setting, &guilty.place, known);
            let is_script = guilty.purpose == Some(Purpose::Script);
            if self.is_identity(setting) && !is_script || is_unnamed_credential(&setting.name, &lines) {
                return None;
            }
            let mut candidate =
                self.candidate(format!("Remove `{}`.", guilty.setting), setting.removal(), guilty)?;
            if is_script && self.is_missing(setting, unusual) {
                candidate.guilty.as_mut()?.purpose = None;
                MISSING_COST.clone_into(&mut candidate.advice.cost);
                return Some(((Suspicion::Strong, usize::MAX), candidate));
            }
            let is_quoted =
                path_in(setting).is_some_and(|path| unusual.lines.iter().any(|it| it.contains(path)));
            Some((
                if is_quoted { (Suspicion::Strong, 0) } else { suspicion_by_words(setting, &lines) },
                candidate,
            ))
        };
        let mut all = Vec::from_iter(others.into_iter().filter_map(removal));
        all.sort_by_key(|(suspicion, _)| Reverse(*suspicion));
        let of_dead = self.removal_of_all(&dead, known).map(|it| (Suspicion::Strong, it));
        of_dead.into_iter().chain(all.into_iter().map(|((suspicion, _), it)| (suspicion, it))).collect()
    }

    /// Removes the settings that have the name of the first.
    fn removal_of_all(&self, settings: &[&Written], known: &[KnownFix]) -> Option<Candidate> {
        let (first, others) = settings.split_first()?;
        let place = self.files.place_of(first);
        let guilty = Guilty {
            setting: first.name.clone(),
            purpose: purpose_of(first, &place, known),
            place,
            ..Guilty::default()
        };
        let change = format!("Remove each `{}` at whose address nothing answers.", first.name);
        let mut candidate = self.candidate(change, first.removal(), guilty)?;
        candidate
            .advice
            .edits
            .extend(others.iter().filter(|it| it.name == first.name).map(|it| it.removal()));
        Some(candidate)
    }

    /// Whether a member has failed to find the very file that a setting names, which the user's files lack too.
    fn is_missing(&self, setting: &Written, unusual: &Unusual) -> bool {
        let Some(path) = path_in(setting).filter(|path| !self.files.has_file_like(path)) else {
            return false;
        };
        let errors = [
            format!("{path}: not found"),
            format!("{path}: No such file"),
            format!("No such file or directory: '{path}'"),
        ];
        unusual.lines.iter().any(|line| errors.iter().any(|error| line.contains(error)))
    }
}

#[test]
fn a_credential_is_removed_only_if_a_line_has_its_whole_name() {
    let lines = ["patroni: replication has stopped", "masterauth is wrong"]
        .map(|it| BTreeSet::from_iter(words_of(it)));
    let names =
        ["PATRONI_REPLICATION_USERNAME", "PATRONI_SUPERUSER_PASSWORD", "masterauth", "PATRONI_LOG_LEVEL"];
    assert_eq!(names.map(|name| is_unnamed_credential(name, &lines)), [true, true, false, false]);
}
