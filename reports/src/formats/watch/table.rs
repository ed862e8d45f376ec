//! Defines the rows that all tabs share, and packs as many of them as fit into a tab's share of the page.

use super::names::Name;
use super::packing::{Numbers, Texts, embedded};
use firedrill_checkers::record::SimTime;
use firedrill_contract::terms::CompactSort;
use serde::Serialize;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// A longer text ends with an ellipsis.
const TEXT_CHARS_MAX: usize = 2_000;
/// If one row in `n` is kept, so are `NEAR / n` rows on each side of the decisive moment, and `RARE / n` rare ones.
const NEAR: usize = 4_096;
const RARE: usize = 32_768;
/// A row is rare if fewer than this many earlier ones differ from it only in their numbers.
const ALIKE: usize = 20;

/// The colour of a row. `script/data.js` has the same order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tone {
    #[default]
    Plain,
    Ok,
    Unsure,
    Failed,
    Lost,
    Anomaly,
    Fault,
    Key,
}

#[derive(Debug, Default)]
pub(super) struct Row {
    pub at: SimTime,
    /// It is `None` if the row has no length, or has not ended.
    pub until: Option<SimTime>,
    pub from: Option<Name>,
    pub to: Option<Name>,
    pub tone: Tone,
    pub what: String,
    pub result: String,
}

/// The moments whose rows must stay if others are left out.
pub(super) struct Focus {
    pub decisive: SimTime,
    pub pinned: BTreeSet<SimTime>,
}

/// The columns of a tab. An optional number is stored with 1 added, and as 0 if it is missing.
#[derive(Default, Serialize)]
pub(super) struct Table {
    count: usize,
    left_out: usize,
    /// The microseconds since the row before.
    at: Numbers,
    took: Numbers,
    from: Numbers,
    to: Numbers,
    tone: Numbers,
    what: Texts,
    result: Texts,
    /// The rows that differ only in their numbers have equal entries.
    #[serde(skip)]
    kinds: Vec<(Option<Name>, usize, usize)>,
}

impl Table {
    /// Packs the rows in order of time. If they exceed `bytes_max`, the frequent ones far from the focus are sampled.
    pub fn of(mut rows: Vec<Row>, focus: &Focus, bytes_max: usize) -> Table {
        rows.compact_sort_by_key(|row| row.at);
        let mut table = Table::packed(rows.iter());
        let kinds = std::mem::take(&mut table.kinds);
        let decisive = rows.partition_point(|row| row.at < focus.decisive);
        let mut stride = 1;
        loop {
            let bytes = embedded(&table).len();
            if bytes <= bytes_max || stride > RARE.max(rows.len()) {
                return Table { left_out: rows.len() - table.count, ..table };
            }
            stride = (stride * bytes).div_ceil(bytes_max);
            let mut seen = BTreeMap::new();
            // Problems have their own share, so that many unique lines of a log cannot use it up.
            let mut problems_left = RARE / stride;
            let mut others_left = RARE / stride;
            let mut pinned = focus.pinned.clone();
            let mut is_kept = |position: usize| {
                let alike: &mut usize = seen.entry(kinds[position]).or_default();
                *alike += 1;
                let is_problem = rows[position].tone >= Tone::Failed;
                let rare_left = if is_problem { &mut problems_left } else { &mut others_left };
                let is_rare = *alike <= ALIKE && *rare_left > 0;
                *rare_left -= usize::from(is_rare);
                // Counting within a kind keeps the sample from following the rhythm of the clients. Unique rows have no such count.
                let count = if *alike <= ALIKE { position + 1 } else { *alike };
                let is_sampled = count.is_multiple_of(stride);
                pinned.remove(&rows[position].at)
                    || is_rare
                    || is_sampled
                    || position.abs_diff(decisive) < NEAR / stride
            };
            table = Table::packed(rows.iter().enumerate().filter(|(at, _)| is_kept(*at)).map(|(_, row)| row));
        }
    }

    fn packed<'a>(rows: impl Iterator<Item = &'a Row>) -> Table {
        let mut table = Table::default();
        let mut before = SimTime(0);
        for row in rows {
            table.count += 1;
            table.at.push(row.at.0 - before.0);
            before = row.at;
            table.took.push(row.until.map_or(0, |until| until.0.saturating_sub(row.at.0) + 1));
            table.from.push(row.from.map_or(0, |name| name as u64 + 1));
            table.to.push(row.to.map_or(0, |name| name as u64 + 1));
            table.tone.push(row.tone as u64);
            let what = table.what.push(&shortened(&row.what));
            table.kinds.push((row.from, what, table.result.push(&shortened(&row.result))));
        }
        table
    }
}

fn shortened(text: &str) -> Cow<'_, str> {
    match text.char_indices().nth(TEXT_CHARS_MAX) {
        Some((end, _)) => format!("{}\u{2026} (shortened)", &text[..end]).into(),
        None => text.into(),
    }
}
