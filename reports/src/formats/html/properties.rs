//! Renders the tables of the programs' own properties and of the test commands.

use super::cover::with_code;
use super::parts::{cell, note, table};
use crate::analysis::properties::{self, COMMAND_COLUMNS, PROPERTY_COLUMNS, command_row, property_row};
use crate::result::Campaign;
use maud::{Html, html};

pub(super) fn properties(campaign: &Campaign) -> Html {
    let Some(all) = campaign.properties() else { return Html::default() };
    html! {
        h2 { "Properties" } "\n"
        @if let Some(totals) = properties::totals(&all) {
            p { (totals) } "\n"
            (table(&PROPERTY_COLUMNS, properties::sorted(&all).into_iter().map(|it| property_row(it).map(cell))))
        }
        @for (property, failure) in all.failures() {
            p { (property.describe(failure)) ". " code { (failure.details) } } "\n"
        }
        @if !all.commands.is_empty() {
            (table(&COMMAND_COLUMNS, all.commands.iter().map(|it| command_row(it).map(cell))))
        }
        @for warning in properties::warnings(campaign, &all) { (note(with_code(&warning))) }
    }
}
