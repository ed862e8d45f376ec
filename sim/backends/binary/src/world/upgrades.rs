//! Lets a node start with another release of its program, on the data that it has.

use super::BinaryWorld;
use crate::{Launch, Start, Upgrade};
use std::rc::Rc;

/// The release of one node.
#[derive(Clone, Default)]
pub(super) struct Release {
    /// The other release. It is added when the run begins, so that a snapshot of the start serves every upgrade.
    pub(super) upgrade: Option<Rc<Upgrade>>,
    is_new: bool,
    /// The release of the next start, if one was chosen since the last. That start gets a new container.
    will_be_new: Option<bool>,
    /// The container of the first release, once it has been replaced.
    first: Option<crate::Container>,
    was_ever_new: bool,
}

impl BinaryWorld {
    pub(super) fn choose_release(&mut self, node: usize, is_new: bool) {
        match self.programs.get_mut(&node).filter(|real| real.release.upgrade.is_some()) {
            Some(real) => real.release.will_be_new = Some(is_new),
            None => self
                .fail(node, "has no other release: set `upgrade_to` of the system, as `--upgrade-to` does"),
        }
    }

    /// Switches to the release that was chosen, and returns how that one starts.
    pub(super) fn launch_of_release(&mut self, node: usize, start: &Start) -> Launch {
        let real = self.programs.get_mut(&node).expect("callers know that a program runs there");
        let release = &mut real.release;
        let upgrade = release.upgrade.clone();
        let chosen = release.will_be_new.take();
        release.is_new = chosen.unwrap_or(release.is_new);
        release.was_ever_new |= release.is_new;
        if let Some((managed, new)) =
            self.shared.containers.get_mut(&node).zip(upgrade.as_ref().and_then(|it| it.container.as_ref()))
            && chosen.is_some()
        {
            let first = release.first.get_or_insert_with(|| managed.spec.clone());
            managed.spec = if release.is_new { new.clone() } else { first.clone() };
            match &managed.spec.service {
                Some(service) => service
                    .deployed_files
                    .iter()
                    .for_each(|(path, bytes)| self.shared.linux.deploy_file(node, path, bytes)),
                None => self.shared.linux.recreate_container(node, managed.spec.sandbox.clone()),
            }
        }
        let program = match &upgrade {
            Some(upgrade) if release.is_new => &upgrade.program,
            _ => &*real.program,
        };
        (program.launch)(start)
    }

    /// Returns a problem if nodes were upgraded and the new program never ran, as when a command has the old one's absolute path.
    pub(super) fn upgrade_without_effect(&self) -> Option<String> {
        let upgraded = self.programs.values().filter(|real| real.release.was_ever_new);
        let file = upgraded.filter_map(|real| real.release.upgrade.as_ref()?.file.as_ref()).next()?;
        (!self.shared.linux.host_files().loaded.contains(file)).then(|| {
            format!(
                "the upgrade never ran {}: let the commands find that program through PATH",
                file.display()
            )
        })
    }
}
