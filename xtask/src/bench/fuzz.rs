//! Feeds damaged input to every parser of external data. A panic in a parser ends the program.

use super::Error;
use super::figure::{Bar, Table};
use super::fuzz_targets::{TARGETS, feed};
use std::io::Write;

pub(super) fn measure<W: Write>(inputs: u64, table: &mut Table<W>) -> Result<(), Error> {
    table.heading(&format!("damaged inputs, {inputs} for each parser; the rest was refused"))?;
    for target in TARGETS {
        let accepted = feed(target, inputs, 1);
        table.figure(target.name, accepted as f64, "accepted", Bar::None)?;
    }
    Ok(())
}
