//! Lists the drills that affect a whole site.

use super::Planner::Variants;
use super::{Drill, Group, Need, OnModels, Pitfall, Topic, returns};
use crate::drills::expect::Expect;
use crate::drills::expect::Loss;
use crate::drills::fault::{self, Fault, Target, Timed};
use crate::drills::fit::{Fit, Plan};
use crate::drills::platform::{Injection, Reason};
use crate::drills::profile::disasters::Sites;
use crate::drills::profile::millis;
use crate::drills::standard::in_words;
use crate::scenario::faults::Runbook;
use crate::topology::NodeRole;

pub(super) const GROUP: Group = Group {
    title: "Sites",
    about: "These drills fail the primary's [site](disasters.md). Each other site gets a variant, such as `site-lost-west`.",
    needs: &[Need::Sites],
    drills: &[SITE_LOST, SITE_CUT],
};

fn site_of_primary<'a>(fit: &Fit<'_>, sites: &'a Sites) -> Option<&'a String> {
    // A site that needs a runbook to be left has the primary.
    let manual = if sites.failover.len() == 1 { sites.failover.keys().next() } else { None };
    let primary = fit.topology.first_primary.as_ref().or_else(|| sites.members.get(manual?)?.first());
    let primary = primary.map(String::as_str).or(fit.names(NodeRole::Data).first().copied());
    let own = sites.members.iter().find(|(_, members)| members.iter().any(|name| Some(&**name) == primary));
    own.or(sites.members.first_key_value()).map(|(site, _)| site)
}

/// Plans a failure of each site, which may have this loss. The function gets the length of that failure in ms.
fn of_each_site(
    fit: &Fit<'_>,
    what: &str,
    loss: Loss,
    failure: fn(&Target, u64) -> Fault,
) -> Result<Vec<Plan>, Reason> {
    let sites = fit.sites()?;
    let plan = |site: &String| {
        let commands = sites.failover.get(site);
        let target = sites.target(site);
        let reaction = commands.map_or(0, |_| millis(sites.reaction));
        let down = fit.platform.outage() + reaction;
        let lasts = fit.platform.power_off(&target.clone().into()).lasts + reaction;
        let description = format!("The site {site} {what} for {}, and then returns.", in_words(down));
        let injection = Injection { lasts, ..Injection::lasting(down, failure(&target, down), description) };
        let Injection { fault, mut description, lasts, .. } = returns::uneven(fit, injection);
        let mut faults = vec![fault.starting(fit.after(0))];
        let mut expect =
            vec![Expect::RecoveryWithin(fit.objectives.assumed_recovery_ms + reaction), fit.lost(loss)];
        if let Some(commands) = commands {
            description += &format!(" An operator fails over after {}.", in_words(reaction));
            faults.push(Runbook::new(commands.clone()).starting(fit.after(reaction.max(1))));
            expect.extend([Expect::RunbookSucceeds, Expect::OnePrimary]);
        }
        let variant = (site_of_primary(fit, sites) != Some(site)).then(|| site.clone());
        Plan { variant, ..fit.plan(&description, faults, lasts, &expect) }
    };
    Ok(sites.members.iter().filter(|(_, members)| !members.is_empty()).map(|(site, _)| plan(site)).collect())
}

const SITE_LOST: Drill = Drill {
    name: "site-lost",
    title: "A site fails",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "The site loses power, and returns after the failover.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::LateFailure],
    plan: Variants(|fit| {
        of_each_site(fit, "loses power", Loss::Failures(1), |target, down| {
            fault::host_crash(target, down).into()
        })
    }),
};

const SITE_CUT: Drill = Drill {
    name: "site-cut",
    title: "A site is partitioned",
    topic: Topic::Network,
    failure_rank: None,
    about: "The site is partitioned together with one client, and returns after the failover.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::LateFailure],
    plan: Variants(|fit| {
        let cut = |target: &Target, lasts| fault::cut_with_client(target, lasts).into();
        of_each_site(fit, "is partitioned with one client", Loss::Isolation, cut)
    }),
};
