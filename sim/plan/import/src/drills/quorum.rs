//! Words the warning for a group whose quorum needs all of its members.

/// Returns a warning with its cause and its fix if `group`, such as `etcd`, has no quorum once one of its `members` is down.
/// `needed` is the number of members that must agree.
pub fn tolerates_no_loss(group: &str, members: usize, needed: usize) -> Option<String> {
    let cause = match members {
        _ if members == 0 || needed < members => return None,
        1 => "it has only 1 member, so no quorum is left while that one is down".to_owned(),
        _ => format!("it has {members} members and needs {needed} for a quorum, so none of them may be down"),
    };
    let fix = match members {
        1 | 2 => "Run 3 members, each on a machine of its own".to_owned(),
        _ => format!("Lower the quorum to {}, or add members", members / 2 + 1),
    };
    Some(format!("{group} tolerates no loss: {cause}. Without a quorum, nothing fails over. {fix}"))
}

/// Returns the warnings for the groups that the discovery has found.
pub(crate) fn warnings(groups: &[(String, usize, usize)]) -> Vec<String> {
    groups.iter().filter_map(|(name, members, needed)| tolerates_no_loss(name, *members, *needed)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_group_without_a_spare_member_draws_a_warning() {
        for (members, needed) in [(0, 1), (3, 2), (4, 3), (5, 4)] {
            assert_eq!(tolerates_no_loss("etcd", members, needed), None);
        }
        for (members, needed, fix) in [(1, 1, "Run 3"), (2, 2, "Run 3"), (5, 5, "Lower the quorum to 3")] {
            let warning = tolerates_no_loss("etcd", members, needed).expect("no member is spare");
            assert!(warning.starts_with("etcd tolerates no loss") && warning.contains(fix), "{warning}");
        }
    }
}
