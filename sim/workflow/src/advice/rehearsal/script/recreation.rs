//! Decides which services the script must recreate, in which order, and how a primary hands over its role.

use super::super::deployment::{Deployment, MemberIndex};
use super::super::judge;
use super::super::live::Live;
use super::super::survey::Survey;
use super::members::Members;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::rollout::{Addressee, Setting};

/// Whether a member needs a new container. It does not if it has all new values already, and keeps them when Docker restarts it.
fn is_needed(at: MemberIndex, deployment: &Deployment, survey: &Survey, live: &Live) -> bool {
    let member = &deployment.members[at];
    let group_of = |setting: &Setting| {
        let groups = live.accepted.iter().map(|group| &deployment.groups[*group]);
        let mut active = groups.filter(|group| judge::is_active(group, &survey.values, &live.values));
        active.find(|group| group.members.contains(&at) && group.settings.contains(setting))
    };
    let settings = || member.edits.iter().flat_map(|(_, settings)| settings);
    let are_all_active = member.edits.iter().all(|(_, settings)| !settings.is_empty())
        && settings().all(|setting| group_of(setting).is_some());
    let are_all_stored = !member.edits.is_empty()
        && settings().all(|setting| group_of(setting).is_some_and(|group| group.rule.is_stored));
    // The user's next `up` would otherwise replace all data nodes at once.
    let outlives_its_command = are_all_stored && member.node.role != NodeRole::Data;
    // A host has its own copy of the files, which only the server itself or a restart by the script renews.
    let has_old_files =
        deployment.is_on_hosts() && !member.edits.is_empty() && !are_all_stored && !live.saving.contains(&at);
    !are_all_active
        || has_old_files
        || member.container.has_new_settings
        || member.container.has_new_command && !outlives_its_command
}

/// Returns the services in the order of their recreation. The error says why they cannot be recreated safely.
pub(super) fn services<'a>(
    deployment: &'a Deployment,
    survey: &Survey,
    live: &Live,
) -> Result<Vec<&'a str>, String> {
    let mut needed = Vec::new();
    // The primary comes last, so that its successor, the arbiters and the proxies have the new settings.
    for role in [NodeRole::Service, NodeRole::Proxy, NodeRole::Arbiter, NodeRole::Data] {
        let mut own = deployment.members_with(|member| member.node.role == role);
        let has_peers = own.len() > 1;
        own.retain(|member| is_needed(*member, deployment, survey, live));
        if role <= NodeRole::Arbiter
            && has_peers
            && let Some(member) = own.iter().find(|member| !survey.members[**member].is_ready)
        {
            return Err(format!("no command shows when {} has rejoined", deployment.members[*member].name()));
        }
        needed.extend(own);
    }
    let has_primary = |service: &&str| {
        deployment.containers_of(service).iter().any(|member| survey.members[*member].is_primary)
    };
    let (last, first): (Vec<&str>, Vec<&str>) =
        deployment.services_of(&needed).into_iter().partition(has_primary);
    Ok([first, last].concat())
}

/// Returns the members whose profile says how a single primary hands over its role to a data node of another service.
pub(super) fn directors(deployment: &Deployment, survey: &Survey) -> Vec<MemberIndex> {
    let data = deployment.members_with(|member| member.node.role == NodeRole::Data);
    if survey.members_with(|member| member.is_primary).len() != 1 || deployment.services_of(&data).len() < 2 {
        return Vec::new();
    }
    let mut directors = deployment.members_with(|member| {
        !member.procedure.switchover.is_empty() || member.procedure.after_failover.is_some()
    });
    directors.retain(|member| survey.members[*member].is_ready);
    directors
}

/// Returns the definitions with which `recreate` moves the primary's role.
pub(super) fn hand_over(members: &Members<'_>) -> String {
    let directors = directors(members.deployment, members.survey);
    let Some(first) = directors.first() else { return "hands_over=\n".to_owned() };
    let procedure = &members.deployment.members[*first].procedure;
    let mut text = "# switch_over PRIMARY: runs before the primary is stopped.\nswitch_over() {\n".to_owned();
    text += "  say \"$1 is the primary, and hands over its role.\"\n";
    for step in &procedure.switchover {
        let addressees = match step.on {
            Addressee::Primary => vec![("\"$1\"".to_owned(), *first)],
            Addressee::One => vec![(members.name(*first), *first)],
            Addressee::Each => directors.iter().map(|member| (members.name(*member), *member)).collect(),
        };
        for (name, member) in addressees {
            let verb = if step.until.is_empty() { "run" } else { "await shows" };
            text += &format!("  {verb} {name} {}\n", members.check(member, step));
        }
    }
    text += "}\n";
    let Some(step) = &procedure.after_failover else { return text + "hands_over=by_switchover\n" };
    let checks: Vec<String> = directors
        .iter()
        .map(|it| format!("  shows {} {}", members.name(*it), members.check(*it, step)))
        .collect();
    format!("{text}arbiters_agree() {{\n{}\n}}\nhands_over=by_failover\n", checks.join(" &&\n"))
}
