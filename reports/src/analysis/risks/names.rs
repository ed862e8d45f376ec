//! Gives each cause a name that is the same for all seeds and members. Findings and accepted risks both rest on that name.
//!
//! Users keep these names in their files, so a change here makes accepted drills fail again.

use crate::result::Seed;
use crate::result::cause::{Cause, Clue, ClueKind, NamedCause, Symptom};
use firedrill_checkers::judge::service_of;
use firedrill_checkers::record::Naming;
use std::collections::BTreeSet;

/// A name quotes at most this many words of a log line.
const WORDS_MAX: usize = 16;
/// A name lists this many subjects, and counts the others.
const SUBJECTS_MAX: usize = 4;

impl NamedCause {
    /// Names the cause of one symptom from the clues of a run.
    pub(crate) fn of(seed: Seed, clues: &[Clue], symptom: Symptom) -> NamedCause {
        let clue = deciding_clue(seed, clues, symptom);
        let (name, is_vague) = match &clue {
            Some(clue) => name_of(clue, clues),
            None => (format!("unknown: {}", symptom.noun()), true),
        };
        NamedCause { name, is_vague, seed, clue, symptoms: vec![symptom], ..NamedCause::default() }
    }

    /// Names the causes of one symptom. Each damage is a cause of its own, so that an accepted one hides no other.
    pub(crate) fn all_of(seed: Seed, clues: &[Clue], symptom: Symptom) -> Vec<NamedCause> {
        let explains = |clue: &Clue| clue.explains.contains(&symptom);
        let (damage, others): (Vec<Clue>, Vec<Clue>) =
            clues.iter().cloned().partition(|clue| clue.clue_kind().is_damage());
        let own = damage.chunks(1).filter(|clue| explains(&clue[0]));
        let mut all = Vec::from_iter(own.map(|clue| NamedCause::of(seed, clue, symptom)));
        if all.is_empty() || others.iter().any(explains) {
            all.push(NamedCause::of(seed, &others, symptom));
        }
        all
    }

    /// Names the failure of an expectation that no clue can explain.
    pub(crate) fn unknown(seed: Seed, metric: &str) -> NamedCause {
        NamedCause { name: format!("unknown: {metric}"), is_vague: true, seed, ..NamedCause::default() }
    }
}

fn deciding_clue(seed: Seed, clues: &[Clue], symptom: Symptom) -> Option<Clue> {
    let best = Cause::of(seed, clues, &[symptom]).clues.into_iter().next()?;
    // A primary that goes on after its replacement shows both as a loss and as a second primary.
    match clues.iter().find(|clue| matches!(clue.clue_kind(), ClueKind::StalePrimary | ClueKind::SlowFence)) {
        Some(stale) if best.clue_kind() == ClueKind::TwoPrimaries => Some(stale.clone()),
        _ => Some(best),
    }
}

/// Returns the name of a clue's cause, and whether it is vague. A vague name only describes a fault or a symptom, so it
/// can stand for different weaknesses in different drills.
fn name_of(clue: &Clue, all: &[Clue]) -> (String, bool) {
    use ClueKind as Kind;
    let with = |kind: &str, detail: Option<String>| match detail {
        Some(detail) => format!("{kind}: {detail}"),
        None => kind.to_owned(),
    };
    let logged = constant_words(&clue.line, &clue.member);
    let is_silent = logged.is_none();
    let problem = || clue.subjects.first().and_then(|problem| constant_words(problem, &clue.member));
    match clue.clue_kind().naming() {
        Naming::ByKind => (clue.kind.clone(), false),
        Naming::As(other) => (other.name().to_owned(), false),
        Naming::ByLine => (with(&clue.kind, logged), is_silent),
        // Without last words, a process that stays down has been killed.
        Naming::ByLastWords if is_silent && clue.clue_kind() == Kind::StaysDown => (clue.kind.clone(), true),
        Naming::ByLastWords => (with(Kind::Exit.name(), logged), is_silent),
        Naming::BySubjects => (with(&clue.kind, list_of(clue.subjects.iter().cloned())), false),
        Naming::ByMembers => {
            let members = all.iter().filter(|it| it.kind == clue.kind).map(|it| it.member.as_str());
            (with(&clue.kind, Some(Vec::from_iter(members).join(", "))), false)
        }
        Naming::ByService => (with(&clue.kind, Some(service_of(&clue.member))), false),
        Naming::ByEvents => {
            let events = clue.subjects.iter().filter_map(|event| constant_words(event, &clue.member));
            (with(&format!("{}: {}", clue.kind, service_of(&clue.member)), list_of(events)), false)
        }
        Naming::ByProblem => (with(&clue.kind, problem()), false),
        Naming::ByProperty => (with(&clue.kind, Some(clue.property.clone())), false),
        Naming::Vague => (clue.kind.clone(), true),
        Naming::VagueByProblem => (with(&clue.kind, problem()), true),
        Naming::VagueByLine => (with(&clue.kind, logged), true),
        Naming::VagueByErrorCode => {
            let of_clients = all.iter().filter(|it| it.clue_kind() == Kind::ClientError);
            let code = [clue].into_iter().chain(of_clients).find_map(|it| error_code(&it.line));
            (with(&clue.kind, code), true)
        }
    }
}

/// Lists subjects in the order of the alphabet, which is the same in all runs.
fn list_of(subjects: impl Iterator<Item = String>) -> Option<String> {
    let mut all = Vec::from_iter(BTreeSet::from_iter(subjects));
    if all.len() > SUBJECTS_MAX {
        let more = all.split_off(SUBJECTS_MAX).len();
        all.push(format!("{more} more"));
    }
    (!all.is_empty()).then(|| all.join(", "))
}

/// Returns the longest series of words in one sentence that has no number and no name of the member. Times, addresses
/// and process ids differ between runs, and the message around them does not.
fn constant_words(line: &str, member: &str) -> Option<String> {
    let bare = |word: &'_ str| word.trim_matches(|c: char| !c.is_alphanumeric()).to_owned();
    let varies = |word: &&str| {
        word.contains(|c: char| c.is_ascii_digit()) || bare(word).is_empty() || bare(word) == member
    };
    let words = Vec::from_iter(line.split_whitespace());
    let series = words.split(varies).flat_map(|words| words.split_inclusive(|word| word.ends_with('.')));
    let longest = series.min_by_key(|words| std::cmp::Reverse(words.len()))?;
    let text = longest[..longest.len().min(WORDS_MAX)].join(" ");
    Some(text.trim_end_matches(['.', ':', ',', '!']).to_owned())
}

/// Returns the code with which a server has refused a client, such as `NOREPLICAS`. The other errors of clients, such as
/// timeouts, change with the seed.
fn error_code(line: &str) -> Option<String> {
    let is_code = |word: &&str| {
        word.len() > 3 && word.chars().all(|c| c.is_ascii_uppercase()) && !["ERROR", "FATAL"].contains(word)
    };
    line.split([' ', ':']).find(is_code).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clue(kind: &str, member: &str, line: &str, symptom: Symptom) -> Clue {
        let [kind, member, line] = [kind, member, line].map(str::to_owned);
        Clue { kind, member, line, explains: vec![symptom], ..Clue::default() }
    }

    fn named(clues: &[Clue], symptom: Symptom) -> (String, bool) {
        let cause = NamedCause::of(Seed(1), clues, symptom);
        (cause.name, cause.is_vague)
    }

    #[test]
    fn an_exit_is_named_by_its_message_whatever_the_member_the_time_and_the_count() {
        let name = |kind, member, line| named(&[clue(kind, member, line, Symptom::Outage)], Symptom::Outage);
        let expected = ("exit: cannot write its log".to_owned(), false);
        assert_eq!(
            name("exit", "db-1", "7:M 01 Jan 00:00:04 # db-1 cannot write its log. Exiting"),
            expected
        );
        assert_eq!(name("crash-loop", "main", "9:S 02 Feb 10:00:09 # main cannot write its log."), expected);
        assert_ne!(name("exit", "db-1", "db-1 cannot read its log"), expected);
        assert_eq!(name("crash-loop", "db-1", ""), ("exit".to_owned(), true));
    }

    #[test]
    fn a_stale_primary_is_one_cause_of_both_its_loss_and_its_split_brain() {
        let clues = [
            clue("stale-primary", "a", "", Symptom::Loss),
            clue("two-primaries", "a", "", Symptom::SplitBrain),
        ];
        let expected = named(&[clue("not-replicated", "b", "", Symptom::Loss)], Symptom::Loss);
        assert_eq!(named(&clues, Symptom::Loss), expected);
        assert_eq!(named(&clues, Symptom::SplitBrain), expected);
        assert_eq!(named(&clues[1..], Symptom::SplitBrain), ("two-primaries".to_owned(), true));
    }

    #[test]
    fn each_damage_is_a_cause_whose_name_is_the_same_for_all_members() {
        let damage = |kind, member, subjects: &[&str]| Clue {
            subjects: subjects.iter().map(|subject| (*subject).to_owned()).collect(),
            ..clue(kind, member, "", Symptom::Damage)
        };
        let mut clues = [
            damage("lost-data", "db-2", &["the table b", "the table a"]),
            damage("liveness-kills", "db-2.sentinel", &[]),
            damage("stopped-work", "worker-2", &["INCR invoices", "10:04 job 7 is done"]),
            clue("changed-container", "web", "", Symptom::SideService),
        ];
        clues[2].explains.push(Symptom::SideService);
        let names = |symptom| {
            Vec::from_iter(NamedCause::all_of(Seed(1), &clues, symptom).into_iter().map(|cause| cause.name))
        };
        let stopped = "stopped-work: worker: INCR invoices, is done";
        assert_eq!(
            names(Symptom::Damage),
            ["lost-data: the table a, the table b", "liveness-kills: db-sentinel", stopped]
        );
        assert_eq!(names(Symptom::SideService), [stopped, "changed-container: web"]);
        assert_eq!(names(Symptom::Loss), ["unknown: loss"]);
    }

    #[test]
    fn a_fault_or_a_missing_clue_is_a_vague_cause() {
        let during = |error| {
            let clues = [
                clue("during-cut", "", "", Symptom::Outage),
                clue("client-error", "", error, Symptom::Outage),
            ];
            named(&clues, Symptom::Outage)
        };
        assert_eq!(
            during("10.0.0.1:6379: NOREPLICAS Not enough"),
            ("during-cut: NOREPLICAS".to_owned(), true)
        );
        assert_eq!(during("ERROR: timed out"), ("during-cut".to_owned(), true));
        assert_eq!(named(&[], Symptom::Loss), ("unknown: loss".to_owned(), true));
    }
}
