//! Adds the containers that replace a project's members in an upgrade.

use super::{Config, Node, Plan};
use firedrill_binary::{Deployment, Program, Upgrade};
use firedrill_engine::topology::NodeRole;

fn short(image: &str) -> &str {
    image.trim_start_matches("docker.io/").trim_start_matches("library/")
}

fn without_tag(image: &str) -> &str {
    let image = short(image);
    let image = image.split('@').next().unwrap_or(image);
    image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).map_or(image, |(name, _)| name)
}

impl Config {
    /// The members that `upgrade_to` replaces. They run another tag of that image, or else an image of the data nodes.
    pub fn upgraded(&self) -> Vec<&Node> {
        let Some(new) = &self.upgrade_to else { return Vec::new() };
        let is_member =
            |node: &&Node| matches!(node.role, NodeRole::Data | NodeRole::Arbiter | NodeRole::Proxy);
        let members = || self.containers.iter().filter(is_member);
        let of_name = Vec::from_iter(members().filter(|node| without_tag(&node.image) == without_tag(new)));
        let is_of_data = |node: &&Node| {
            members().any(|it| it.role == NodeRole::Data && short(&it.image) == short(&node.image))
        };
        if of_name.is_empty() { members().filter(is_of_data).collect() } else { of_name }
    }
}

impl Plan {
    /// Gives each upgraded container the program and settings that it has with the image `upgrade_to`, if that is set.
    /// It fails if one of them runs that image already. A `successor` takes the place of that image.
    pub(in crate::compose) fn add_upgrade(
        &self,
        config: &Config,
        deployment: &mut Deployment,
    ) -> Result<(), String> {
        if let Some(successor) = &config.successor {
            return self.add_successors(successor, deployment);
        }
        let Some(image) = &config.upgrade_to else { return Ok(()) };
        let members = config.upgraded();
        let mut replaced = config.clone();
        replaced.replace_images.extend(members.iter().map(|node| (node.service.clone(), image.clone())));
        let new =
            Plan::read(&replaced).map_err(|why| format!("the upgrade to {image} is not possible: {why}"))?;
        for (node, (old, instance)) in self.instances.iter().zip(&new.instances).enumerate() {
            if members.iter().all(|it| it.name != old.name) {
                continue;
            } else if old.image.digest == instance.image.digest {
                return Err(format!(
                    "{} runs the image {image} already: give `--upgrade-to` another one",
                    old.name
                ));
            }
            let mut upgrade = Upgrade::new(Program::new(instance.main_command()?));
            upgrade.container = Some(new.container(node)?);
            deployment.additions.entry(node).or_default().upgrade = Some(upgrade);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_port_of_a_registry_is_no_tag() {
        let names = ["docker.io/library/redis:7", "host:5000/redis", "host:5000/redis:7@sha256:1"]
            .map(super::without_tag);
        assert_eq!(names, ["redis", "host:5000/redis", "host:5000/redis"]);
    }
}
