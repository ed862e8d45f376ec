//! Decides what is printed, so that the summary fits on two pages. A style sheet cannot count pages, so this module
//! estimates the printed lines. The rest gets the class `more`, and is printed only with the details.

use super::opening::TITLED_MAX;
use crate::analysis::cover::grid::Grid;
use std::cell::Cell;

/// These numbers follow from the rules in `paper.css`, with the widest of its fonts.
const LINES: usize = 144;
const LINE_LENGTH: usize = 100;
const GRID_COLUMNS: usize = 4;
const MOSAIC_COLUMNS: usize = 30;
/// The title, the verdict, the headings, the remarks on what is left out, and the signature.
const FIXED_LINES: usize = 22;

/// The lines that are still free.
pub(super) struct Paper {
    room: Cell<usize>,
    left_out: Cell<u64>,
}

impl Paper {
    pub fn beside(grid: &Grid<'_>) -> Paper {
        let columns = if grid.cells().count() > TITLED_MAX { MOSAIC_COLUMNS } else { GRID_COLUMNS };
        let rows: usize = grid.groups.iter().map(|(_, cells)| cells.len().div_ceil(columns)).sum();
        Paper { room: Cell::new(LINES.saturating_sub(FIXED_LINES + rows * 4 / 3)), left_out: Cell::new(0) }
    }

    /// Takes the room for these paragraphs and for `further` lines, if `reserve` lines stay free. Returns whether it did.
    pub fn takes<T: AsRef<str>>(&self, texts: &[T], further: usize, reserve: usize) -> bool {
        let lines =
            texts.iter().map(|text| text.as_ref().chars().count().div_ceil(LINE_LENGTH)).sum::<usize>()
                + further;
        let fits = lines + reserve <= self.room.get();
        if fits {
            self.room.update(|room| room - lines);
        } else {
            self.left_out.update(|items| items + 1);
        }
        fits
    }

    pub fn left_out(&self) -> u64 {
        self.left_out.get()
    }
}
