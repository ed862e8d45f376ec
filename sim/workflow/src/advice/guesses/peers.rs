//! Finds the settings in which some members of a role differ from the others.

use super::purpose::purpose_of;
use super::{Candidate, Role, words_of};
use firedrill_checkers::text::listed;
use firedrill_files::secrets::is_secret_name;
use firedrill_gallery::profiles::KnownFix;
use firedrill_gallery::profiles::edit::Written;
use firedrill_reports::result::cover::Guilty;
use std::collections::BTreeSet;

/// Members differ on purpose in a setting that has one of these values.
const ROLES: [&str; 9] =
    ["existing", "leader", "master", "new", "primary", "replica", "secondary", "slave", "standby"];

impl Role<'_> {
    /// Returns a change for each setting that some members lack, or in which they differ from most, and for each flag that only one has.
    pub(in crate::advice) fn differences(&self, known: &[KnownFix]) -> Vec<Candidate> {
        let mut seen = BTreeSet::new();
        let names = self.settings().into_iter().map(|it| &it.name).filter(|name| seen.insert(*name));
        names.filter_map(|name| self.alignment(name, known)).collect()
    }

    fn alignment(&self, name: &str, known: &[KnownFix]) -> Option<Candidate> {
        if self.written.iter().any(|own| own.iter().filter(|it| it.name == name).count() > 1) {
            return None;
        }
        let of_each = Vec::from_iter(self.written.iter().map(|own| own.iter().find(|it| it.name == name)));
        let set = || of_each.iter().flatten().copied();
        let is_of_role = |it: &Written| words_of(&it.value).iter().any(|word| ROLES.contains(&word.as_str()));
        if set().any(|it| self.is_identity(it) || is_of_role(it)) {
            return None;
        }
        if let Some(flag) = set().find(|it| it.value.is_empty()) {
            if set().count() > 1 || of_each.len() < 3 {
                return None;
            }
            let mut guilty = self.guilty(flag);
            guilty.purpose = purpose_of(flag, &guilty.place, known);
            let change = format!("Remove `{}`, which only one member has.", guilty.setting);
            return self.candidate(change, flag.removal(), guilty);
        }
        let count = |value: &str| set().filter(|it| it.value == value).count();
        let usual = set().max_by_key(|it| count(&it.value))?;
        let names_where = |test: &dyn Fn(Option<&Written>) -> bool| {
            let members = self.peers.members.iter().zip(&of_each).filter(|(_, own)| test(**own));
            listed(&Vec::from_iter(members.map(|((name, _), _)| name.clone())))
        };
        let model = names_where(&|own| own.is_some_and(|it| it.value == usual.value));
        let setting = self.shown(usual);
        if let Some(odd) = set().find(|it| it.value != usual.value) {
            let start = |it: &Written| it.value.rsplit_once(' ').map(|(start, _)| start.to_owned());
            // Three different values are the members' own, as their numbers are.
            if count(&usual.value) == 1 && set().count() > 2 || start(odd) != start(usual) {
                return None;
            }
            let others = names_where(&|own| own.is_some_and(|it| it.value == odd.value));
            let change = format!("Set `{setting}` on {others} as it is on {model}.");
            let mut guilty = self.guilty(odd);
            // Another password is still a login. Any other value may weaken what the member has.
            if !is_secret_name(name) {
                guilty.purpose = purpose_of(odd, &guilty.place, known);
            }
            return self.candidate(change, odd.assignment(&usual.literal), guilty);
        }
        // An image reads a variable only in some roles, so its absence means little.
        if !name.contains(char::is_lowercase) {
            return None;
        }
        let lacking = of_each.iter().position(Option::is_none)?;
        let others = names_where(&|own| own.is_none());
        let guilty = Guilty { setting: name.to_owned(), missing_on: others.clone(), ..Guilty::default() };
        let edit = usual.addition(&self.written[lacking]);
        self.candidate(format!("Set `{setting}` on {others} as it is on {model}."), edit, guilty)
    }
}
