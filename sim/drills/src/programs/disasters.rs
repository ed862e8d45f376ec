//! Generates the drills that restore a backup or strike a whole site, from the fields `restore` and `sites` of a profile.

use super::cluster::{DELETE, InCluster};
use super::{Drills, Outline};
use crate::description::nodes_with_role;
use crate::expect::Expect;
use crate::profile::disasters::{Restore, Sites};
use crate::profile::millis;
use crate::standard::{RESTORES, Standard, in_words, ms};
use serde_json::{Value, json};

/// A drill leaves the commands of a restore or a runbook this many ms.
const COMMANDS_WITHIN_MS: u64 = 1_000_000;

/// Returns the command that deletes a data pod with its volumes.
fn destroy(pods: &firedrill_deployments::kubernetes::PodFacts) -> String {
    let claims = if pods.has_claims { format!("{DELETE} pvc $CLAIMS && ") } else { String::new() };
    format!("{claims}{DELETE} pod $POD --force")
}

impl Drills<'_> {
    pub(crate) fn has_drill(&self, start: &str) -> bool {
        self.outlines().iter().any(|outline| outline.name.starts_with(start))
    }

    pub(super) fn of_disasters(&self) -> Vec<Outline> {
        let restores = self.profile.restore.iter().flat_map(|restore| self.restores(restore));
        restores.chain(self.profile.sites.iter().flat_map(|sites| self.of_sites(sites))).collect()
    }

    /// Lets a restore's load write about 200 times in a cycle, which may last for hours.
    pub(super) fn fit_to_cycle(&self, name: &str, scenario: &mut Value) {
        let Some(restore) = self.profile.restore.as_ref().filter(|_| name.starts_with("restore")) else {
            return;
        };
        let pause = restore.pause_ms();
        let load = &mut scenario["workload"][self.profile.workload.name()];
        (load["rate"], load["reads"]) =
            (json!(format!("{}/s", (100_000 / pause) as f64 / 100.0)), json!("0%"));
        scenario["probe"]["every"] = json!(ms(pause));
    }

    /// Returns a drill in which the faults of `earlier` take `lasts` ms, and several backups follow them.
    fn restore(
        &self,
        restore: &Restore,
        [name, story]: [&str; 2],
        (earlier, lasts): (Option<Value>, u64),
    ) -> Outline {
        let (cycle, start) = (millis(restore.every), self.latest_start());
        // A job that has stopped after its first backup must have missed two, and each seed meets another moment of the cycle.
        let rounds = 3 + lasts.div_ceil(cycle);
        let [from, until] = [cycle / 10, cycle * 9 / 10].map(|phase| start + rounds * cycle + phase);
        let mut fields = json!({ "at": format!("{}..{}", ms(from), ms(until)), "cycle": restore.every });
        (fields["before_start"], fields["commands"]) = (json!(restore.before_start), json!(restore.commands));
        restore.calculated_ms().into_iter().for_each(|time| fields["calculated"] = json!(ms(time)));
        self.pods().into_iter().for_each(|pods| fields["destroy"] = json!(destroy(pods)));
        let backups = json!({ "runbook": { "at": ms(start), "times": rounds + 1, "every": restore.every, "commands": restore.backup } });
        let faults = (!restore.backup.is_empty()).then_some(backups).into_iter().chain(earlier);
        let mut expect = vec![
            Expect::RunbookSucceeds,
            Expect::RestoredState,
            Expect::RestoreLoss(restore.usual_loss_ms()),
        ];
        expect.extend(restore.calculated_ms().and(self.objectives.rto_ms).map(|_| Expect::RestoreTime));
        Outline {
            name: name.to_owned(),
            story: format!(
                "{story}, all data nodes lose their volumes, and an operator restores the backup."
            ),
            faults: faults.chain([json!({ "restore": fields })]).collect(),
            lasts: until + COMMANDS_WITHIN_MS,
            expect: self.checkable(expect),
        }
    }

    /// The mistake is archived before the restore begins, so a restore of the latest state would bring it back.
    fn restore_to_point(&self, restore: &Restore) -> Outline {
        let cycle = millis(restore.every);
        let (point, back) = (self.latest_start() + 2 * cycle, cycle + 10_000);
        let mistake = json!({ "runbook": { "at": ms(point + 1_000), "commands": restore.mistake } });
        let mut outline = self.restore(restore, [RESTORES[4], ""], (Some(mistake), 10_000));
        outline.story =
            "Data is deleted by mistake, and an operator later restores the moment before that.".to_owned();
        let fields = &mut outline.faults.last_mut().expect("the restore is the last fault")["restore"];
        (fields["at"], fields["back"]) = (json!(ms(point + back)), json!(ms(back)));
        let limits = outline.expect.iter_mut().filter(|it| matches!(it, Expect::RestoreLoss(_)));
        limits.for_each(|it| *it = Expect::RestoreLoss(5_000 + restore.pause_ms()));
        outline
    }

    fn restores(&self, restore: &Restore) -> Vec<Outline> {
        let (cycle, long) = (millis(restore.every), self.recovery + 10_000);
        let at = ms(self.latest_start() + cycle / 2);
        let mut all = vec![self.restore(restore, [RESTORES[0], "After several backups"], (None, 0))];
        // The commands of a backup cannot be told which node is the primary now, or that the archive is away.
        if restore.backup.is_empty() {
            let failover = Standard::MachineLost.fault("primary", &at, long);
            let failover = self.fails_over().then_some((RESTORES[1], "After a failover", failover, long));
            let of_archive = restore.archive.iter().flat_map(|node| {
                let cut = json!({ "cut": { "target": node, "at": at, "for": ms(cycle * 2) } });
                let full = Standard::DiskFull.fault(node, &at, cycle * 2);
                [
                    (RESTORES[2], "After the archive was unreachable", cut, cycle * 2),
                    (RESTORES[3], "After the archive was full", full, cycle * 2),
                ]
            });
            all.extend(failover.into_iter().chain(of_archive).map(|(name, story, fault, lasts)| {
                self.restore(restore, [name, story], (Some(fault), lasts))
            }));
        }
        all.extend((!restore.mistake.is_empty()).then(|| self.restore_to_point(restore)));
        all
    }

    fn of_sites(&self, sites: &Sites) -> Vec<Outline> {
        let primary = self.docker.and_then(|it| it.primary.clone()).or_else(|| {
            // A site that needs a runbook to be left has the primary.
            let manual = sites.failover.keys().next().filter(|_| sites.failover.len() == 1);
            let of_manual = manual.and_then(|site| sites.members.get(site)?.first().cloned());
            of_manual.or(nodes_with_role(self.programs, "data").into_iter().next())
        });
        let first = sites
            .members
            .iter()
            .find(|(_, members)| primary.iter().any(|it| members.contains(it)))
            .or(sites.members.iter().next());
        let mut all = Vec::new();
        let (long, lasts) = match self.pods() {
            Some(pods) => InCluster { drills: self, pods }.node_lost(),
            None => (self.recovery + 10_000, self.recovery + 10_000),
        };
        for (site, _) in sites.members.iter().filter(|(_, members)| !members.is_empty()) {
            let commands = sites.failover.get(site);
            let reaction = commands.map_or(0, |_| millis(sites.reaction));
            let (span, target, at) = (long + reaction, sites.target(site), self.latest_start());
            let runbook =
                commands.map(|it| json!({ "runbook": { "at": ms(at + reaction.max(1)), "commands": it } }));
            let manual = commands
                .map(|_| format!(" An operator fails over after {}.", in_words(reaction)))
                .unwrap_or_default();
            let lost = json!({ "host_crash": { "target": target, "at": ms(at), "restart_after": ms(span) } });
            let cut =
                json!({ "cut": { "target": target, "at": ms(at), "for": ms(span), "with_clients": 1 } });
            for (kind, what, fault, writes) in
                [("site-lost", "loses power", lost, 5), ("site-cut", "is cut off with one client", cut, 200)]
            {
                let mut expect = vec![
                    Expect::RecoveryWithin(self.objectives.assumed_recovery_ms + reaction),
                    self.lost(writes),
                ];
                expect
                    .extend(commands.into_iter().flat_map(|_| [Expect::RunbookSucceeds, Expect::OnePrimary]));
                all.push(Outline {
                    name: if first.is_some_and(|(own, _)| own == site) {
                        kind.to_owned()
                    } else {
                        format!("{kind}-{site}")
                    },
                    story: format!(
                        "The site {site} {what} for {}, and then returns.{manual}",
                        in_words(span)
                    ),
                    faults: [fault].into_iter().chain(runbook.clone()).collect(),
                    lasts: lasts + reaction,
                    expect: self.checkable(expect),
                });
            }
        }
        all
    }
}
