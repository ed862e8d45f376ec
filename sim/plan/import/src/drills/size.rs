//! Checks that the drills of a deployment can honour `--data-size` and `--write-rate`.

use crate::drills::{Draft, Request};
use firedrill_checkers::text::ms;
use firedrill_files::input::Error;

impl Draft {
    /// Sets the time of a backup from the declared data size, if the profile has a restore, and warns if backups would
    /// overlap. It fails if real programs outside containers get a size, or if the restore has a size of its own.
    pub(crate) fn apply_size(&mut self, options: &Request) -> Result<(), Error> {
        if options.size().is_declared()
            && !self.topology.runs_containers()
            && (self.model.is_none() || options.real)
        {
            let help = "give a Compose file or manifests";
            return Err(Error::Usage(format!(
                "with real programs, --data-size and --write-rate need containers\n  help: {help}"
            )));
        }
        let size = &self.topology.size;
        if size.data_size.is_none() {
            return Ok(());
        }
        let Some(restore) = &mut self.profile.restore else { return Ok(()) };
        if restore.size.is_some() {
            let help = "remove the sizes and rates from `restore`, and give your rates in the hint `rates`";
            return Err(Error::Usage(format!(
                "--data-size and `size` of `restore` would both count the data\n  help: {help}"
            )));
        }
        let backup = *restore.backup_ms.insert(size.copy_time().as_millis() as u64);
        if size.copy_time() > restore.every.0 {
            self.warnings.push(format!(
                "at this size, a full backup takes {}, which is longer than the {} between two backups",
                ms(backup as f64),
                restore.every
            ));
        }
        Ok(())
    }
}
