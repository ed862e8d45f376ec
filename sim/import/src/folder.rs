//! Writes the deployment and its scenarios into a folder.

use crate::deployment::Deployment;
use crate::error::Error;
use crate::scenarios;
use firedrill_engine::files::replace;
use firedrill_engine::gallery::DEPLOYMENT;
use firedrill_engine::scenario::{NOT_SIMULATED, load};
use serde_json::json;
use std::path::Path;

/// Writes the folder. Files that a person may have changed since are not overwritten.
pub(crate) fn write_folder(
    folder: &Path,
    prefix: &str,
    deployment: &Deployment,
) -> Result<Vec<String>, Error> {
    let mut shared = deployment.system.clone();
    if !deployment.not_simulated.is_empty() {
        shared[NOT_SIMULATED] = json!(deployment.not_simulated);
    }
    let mut files = vec![(DEPLOYMENT.to_owned(), format!("{shared:#}\n"))];
    let drills = scenarios::drills(deployment);
    files.extend(
        drills.iter().map(|drill| (format!("{}.json", drill.name), drill.to_json(prefix, deployment))),
    );
    if let Some((name, _)) = files.iter().find(|(name, _)| folder.join(name).exists()) {
        let path = folder.join(name);
        let help = "name another folder with --out, or remove this one first";
        return Err(Error::Usage(format!("{} exists already\n  help: {help}", path.display())));
    }
    for (name, text) in &files {
        write_below(folder, name, text.as_bytes())?;
    }
    // A scenario that the next command would refuse is a fault of this one.
    let refused = files.iter().skip(1).find_map(|(name, _)| load(&folder.join(name)).err());
    if let Some(error) = refused {
        for (name, _) in &files {
            std::fs::remove_file(folder.join(name))
                .map_err(|error| Error::Unwritable { path: folder.join(name), source: error })?;
        }
        return Err(Error::BadInput(format!("no scenario can have this deployment\n  {error}")));
    }
    Ok(files.into_iter().map(|(name, _)| name).collect())
}

fn write_below(folder: &Path, name: &str, bytes: &[u8]) -> Result<(), Error> {
    std::fs::create_dir_all(folder)
        .map_err(|source| Error::Unwritable { path: folder.to_owned(), source })?;
    let path = folder.join(name);
    replace(&path, |out| out.write_all(bytes)).map_err(|source| Error::Unwritable { path, source })
}
