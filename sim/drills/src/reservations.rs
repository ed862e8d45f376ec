//! Writes down beside the system how the scenarios differ from the deployment, so that their reports can say it.

use crate::draft::Draft;
use crate::folder::Files;
use firedrill_input::secrets::Secrets;
use firedrill_scenario::reservations::{RESERVATIONS, Reservations};
use std::collections::BTreeSet;

/// Adds the reservations to the deployment's file. `unread` are the warnings about input that is not understood. They
/// name files by their paths, and `not_simulated` says the same without depending on the working folder.
pub(crate) fn add(files: &mut Files, deployment: &Draft, unread: &[String], secrets: &Secrets) {
    let mut seen: BTreeSet<&String> = unread.iter().collect();
    let mut reservations = Reservations::default();
    for (list, texts) in [
        (&mut reservations.warnings, [&deployment.warnings[..], &[]]),
        (&mut reservations.assumed, [&deployment.assumed[..], &[]]),
        // The user may accept an entry of `not_simulated` by deleting it, which does not make it simulated.
        (&mut reservations.left_out, [&deployment.cannot[..], &deployment.not_simulated[..]]),
    ] {
        list.extend(
            texts.into_iter().flatten().filter(|text| seen.insert(text)).map(|text| secrets.hide(text)),
        );
    }
    if let Some((_, file)) = files.first_mut() {
        file[RESERVATIONS] = serde_json::json!(reservations);
    }
}
