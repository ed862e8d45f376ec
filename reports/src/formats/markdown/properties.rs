//! Renders the tables of the programs' own properties and of the test commands.

use super::escape::text;
use super::tables::row;
use crate::analysis::properties::{self, COMMAND_COLUMNS, PROPERTY_COLUMNS, command_row, property_row};
use crate::result::Campaign;

fn head(columns: &[&str]) -> String {
    format!("\n{}{}|\n", row(columns), "|---".repeat(columns.len()))
}

/// Returns the section in parts, so that a page which is too long can end after any row.
pub(super) fn parts(campaign: &Campaign) -> Vec<String> {
    let Some(all) = campaign.properties() else { return Vec::new() };
    let mut parts =
        Vec::from_iter(properties::warnings(campaign, &all).iter().map(|it| format!("\n{}\n", text(it))));
    if !all.commands.is_empty() {
        parts.push(head(&COMMAND_COLUMNS));
        parts.extend(all.commands.iter().map(|command| row(&command_row(command))));
    }
    if let Some(totals) = properties::totals(&all) {
        parts.push(format!("\n**{}**\n{}", text(&totals), head(&PROPERTY_COLUMNS)));
        parts.extend(properties::sorted(&all).into_iter().map(|property| row(&property_row(property))));
    }
    parts.push("\n".to_owned());
    parts
}
