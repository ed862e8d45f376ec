//! Adds the programs that replace a description's processes in an upgrade.

use super::description::ProcessRole;
use super::{Config, SetUpError};
use crate::installed::Installed;
use firedrill_binary::{Deployment, Upgrade};
use firedrill_simulator::layout::NoModel;
use firedrill_simulator::world::Layout;
use std::path::Path;

impl Config {
    /// The processes that `upgrade_to` replaces. Their commands name that program, or else they are the data nodes.
    pub fn upgraded(&self) -> Vec<String> {
        let Some(name) = self.upgrade_to.as_ref().and_then(|it| it.rsplit('/').next()) else {
            return Vec::new();
        };
        let all = self.instances();
        let names_it = |it: &&super::Instance<'_>| {
            serde_json::json!(it.process.command).to_string().split([' ', '"']).any(|word| word == name)
        };
        let named = Vec::from_iter(all.iter().filter(names_it).map(super::Instance::name));
        let data = all.iter().filter(|it| it.process.role == ProcessRole::Data);
        if named.is_empty() { data.map(super::Instance::name).collect() } else { named }
    }

    pub(super) fn add_upgrade(
        &self,
        layout: &Layout<NoModel>,
        deployment: &mut Deployment,
    ) -> Result<(), SetUpError> {
        let Some(path) = &self.upgrade_to else { return Ok(()) };
        let new = Config { run: Some(path.clone()), ..self.clone() }.find_installed();
        let new = new.map_err(|why| SetUpError::NoUpgrade { path: path.clone(), why })?;
        let new = Vec::from_iter(new.into_iter().map(Installed::beside_another));
        let file_of = |program: &Installed| Path::new(&program.path()).canonicalize().ok();
        if self.find_installed()?.iter().any(|old| file_of(old) == file_of(&new[0])) {
            return Err(SetUpError::UpgradeToItself { path: path.clone() });
        }
        let instances = self.instances();
        let members = self.upgraded();
        let (programs, _) = self.servers_of(layout, &Installed::search_path(&new))?;
        for (node, program) in
            programs.into_iter().filter(|(node, _)| members.contains(&instances[*node].name()))
        {
            deployment.programs.entry(node).and_modify(|old| new.iter().for_each(|it| it.show_to(old)));
            let mut upgrade = Upgrade::new(program);
            upgrade.file = file_of(&new[0]);
            deployment.additions.entry(node).or_default().upgrade = Some(upgrade);
        }
        Ok(())
    }
}
