//! Decides how much of each finding is printed, so that the summary fits on two pages. A style sheet cannot count pages,
//! so this module estimates the printed lines. The grid, the provenance and the caveats are never shortened.

use super::opening::TITLED_MAX;
use crate::analysis::account::Account;
use crate::analysis::cover::findings::{Finding, Findings, Numbered};
use crate::analysis::cover::grid::Grid;
use crate::analysis::cover::sentences::{also_seen, caveats, changes, exceptions, facts};
use crate::analysis::cover::subject::introduction;
use crate::result::Campaign;

/// These numbers follow from the rules in `paper.css`, with the widest of its fonts.
const LINES: usize = 168;
const LINE_LENGTH: usize = 145;
const GRID_COLUMNS: usize = 3;
const MOSAIC_COLUMNS: usize = 40;
/// The title, the verdict, the four figures, the headings, the picture of the deployment and the signature.
const FIXED_LINES: usize = 30;
/// A picture is not split, so it can also leave the end of a page empty.
const PICTURE_LINES: usize = 28;

/// The printed part of the findings.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Printed {
    /// The number of findings that are printed with their changes.
    pub in_full: usize,
    /// The number of findings that are printed at all.
    pub at_all: usize,
    pub has_picture: bool,
}

fn lines<'a>(texts: impl IntoIterator<Item = &'a String>) -> usize {
    texts.into_iter().map(|text| text.chars().count().div_ceil(LINE_LENGTH)).sum()
}

fn of_change(change: &Numbered<'_>) -> usize {
    let step = change.step;
    let details = lines([&step.cost].into_iter().chain(&change.rollout)) + lines(&step.diff()) + 1;
    lines([&step.change].into_iter().chain(&change.effect))
        + if change.stands_in.is_none() { details } else { 0 }
}

/// A short finding has its title, its harm, its drills and its cause, and says whether a fix was measured.
fn of_short_finding(finding: &Finding<'_>) -> usize {
    let drills = format!("{} {}", finding.row.heading(), finding.cause.others.join(", "));
    4 + lines(&[finding.harm(), drills, finding.cause.sentences.join(" ")])
}

fn of_fixes(finding: &Finding<'_>) -> usize {
    finding.changes.iter().map(of_change).sum::<usize>() + lines(&finding.limit)
}

/// Returns the lines of everything but the findings.
fn of_other_parts(campaign: &Campaign, account: &Account<'_>, grid: &Grid<'_>) -> usize {
    let columns = if grid.cells().count() > TITLED_MAX { MOSAIC_COLUMNS } else { GRID_COLUMNS };
    let rows: usize = grid.groups.iter().map(|(_, cells)| cells.len().div_ceil(columns)).sum();
    let mut lists =
        Vec::from_iter(exceptions(campaign).into_iter().chain(caveats(campaign)).map(|(_, it)| it));
    lists.extend(campaign.comparison.as_ref().map(changes));
    lists.push(also_seen(account).0.iter().map(|it| it.text()).collect());
    lists.push(facts(campaign).into_iter().map(|(_, text)| text).chain([introduction(campaign)]).collect());
    lists.push(vec![account.limits().join(" ")]);
    let lists: usize = lists.iter().filter(|it| !it.is_empty()).map(|it| 1 + lines(it)).sum();
    let effects =
        campaign.cover.advice.as_ref().and_then(|it| it.effects()).map_or(0, |it| it.rows.len() + 4);
    // A row of the grid has two or three lines, and the lists have smaller print than the findings.
    FIXED_LINES + rows * 9 / 4 + lists * 9 / 10 + effects
}

impl Printed {
    pub fn of(
        campaign: &Campaign,
        account: &Account<'_>,
        grid: &Grid<'_>,
        findings: &Findings<'_>,
    ) -> Printed {
        let other_changes: usize = findings.other_changes.iter().map(of_change).sum();
        let room = LINES.saturating_sub(of_other_parts(campaign, account, grid) + other_changes);
        Printed::within(
            room,
            &Vec::from_iter(findings.all.iter().map(|it| [of_short_finding(it), of_fixes(it)])),
        )
    }

    /// The first finding is always printed in full. The room then goes to the other findings, to their changes, and to
    /// the picture, in that order. `sizes` has the lines of each short finding and of its changes.
    fn within(room: usize, sizes: &[[usize; 2]]) -> Printed {
        let Some(([short, fixes], others)) = sizes.split_first() else {
            return Printed { in_full: 0, at_all: 0, has_picture: room >= PICTURE_LINES };
        };
        let mut room = room.saturating_sub(short + fixes);
        let mut take = |lines: usize| {
            let left = room.checked_sub(lines);
            room = left.unwrap_or(room);
            left.is_some()
        };
        let further = others.iter().take_while(|[short, _]| take(*short)).count();
        let with_fixes = others[..further].iter().take_while(|[_, fixes]| take(*fixes)).count();
        let has_picture = with_fixes == others.len() && take(PICTURE_LINES);
        Printed { in_full: 1 + with_fixes, at_all: 1 + further, has_picture }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_room_goes_to_findings_then_to_their_changes_and_then_to_the_picture() {
        let printed = |room| {
            let Printed { at_all, in_full, has_picture } = Printed::within(room, &[[5, 10]; 3]);
            (at_all, in_full, has_picture)
        };
        assert_eq!(printed(0), (1, 1, false));
        assert_eq!(printed(24), (2, 1, false));
        assert_eq!(printed(35), (3, 2, false));
        assert_eq!(printed(45 + PICTURE_LINES), (3, 3, true));
    }
}
