//! Applies `--upgrade-to` to a deployment.

use crate::draft::Draft;
use crate::platform::{Setting, refused_upgrade, refused_upgrade_of_model};
use crate::profile::Upgrade;
use firedrill_deployments::compose::NodeRole;
use firedrill_files::input::Error;

impl Draft {
    /// Adds the release of `--upgrade-to` to the deployment.
    pub(crate) fn upgrade_to(&mut self, to: &str) -> Result<(), Error> {
        if self.model.is_some() {
            return Err(refused_upgrade_of_model());
        }
        if self.system["kubernetes"]["upgrade_files"].is_array() {
            self.profile.upgrade =
                Some(Upgrade { to: to.to_owned(), members: Vec::new(), has_manifests: true });
            return Ok(());
        }
        if let Some(pods) = self.topology.pods()
            && pods.rolling_workloads.is_empty()
            && pods.on_delete_workloads.is_empty()
            && self.profile.operator.upgrade.is_none()
        {
            let why = "needs a StatefulSet of the data nodes, or the command with which their operator changes the image";
            let help = "give the new manifests in its place, or the field `operator.upgrade` (`firedrill manual operators`)";
            return Err(refused_upgrade(why, help));
        }
        let setting = Setting {
            topology: &self.topology,
            recovery: self.usual_recovery_ms(),
            limit: self.default_rto_ms(),
        };
        let members = setting.platform().add_release(&mut self.system, to)?;
        if members.is_empty() {
            self.assumed.push("an upgrade changes the image of only the data nodes' containers".to_owned());
        } else {
            self.notes.push(format!("{to} replaces the release of {}", members.join(", ")));
            let mut left = self.topology.names(NodeRole::Data);
            left.retain(|node| members.iter().all(|member| member != node));
            self.warnings.extend(
                (!left.is_empty()).then(|| format!("the upgrade leaves {} as before", left.join(", "))),
            );
        }
        self.assumed.extend(self.profile.checkpoint.is_none().then(|| {
            "a rollback meets only the files that the new release has written in its first seconds (`checkpoint` lets it write all)".to_owned()
        }));
        self.profile.upgrade = Some(Upgrade { to: to.to_owned(), members, has_manifests: false });
        Ok(())
    }
}
