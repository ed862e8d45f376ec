//! Prints the output of `calibrate`: the measured and modelled figures of each set, followed by the figures that
//! disagree.

use crate::calibration::fit::{Fit, fits, inside_at_least, median, outside_by_chance, quantile};
use crate::calibration::measured::{Set, Values};
use crate::calibration::{figures, leases};
use crate::page::Place;
use firedrill_reports::text::plural;
use firedrill_workflow::cover::agreement::Agreements;
use firedrill_workflow::exit::{Exit, Failure};
use std::path::Path;

/// Median and 90th percentile for the page, exact to 10 ms as the measurements are.
fn both(values: &[f64]) -> String {
    let median = short(median(values));
    let high = short(quantile(values, 900));
    if median == high { median } else { format!("{median}–{high}") }
}

fn short(value: f64) -> String {
    let hundredths = (100.0 * value).round();
    let digits = if hundredths == 0.0 || value.fract() == 0.0 || value.abs() >= 100.0 { 0 } else { 2 };
    // Adding zero turns -0 into 0.
    format!("{:.digits$}", hundredths / 100.0 + 0.0)
}

/// The cells of one set on the page, by figure.
struct Row {
    set: String,
    runs: usize,
    cells: Vec<(String, String)>,
}

impl Row {
    fn cell(&self, figure: &str) -> Option<&str> {
        self.cells.iter().find(|(name, _)| name == figure).map(|(_, cell)| cell.as_str())
    }

    /// Whether the two fit into one table: they share at least half of the figures of the longer one.
    fn is_like(&self, other: &Row) -> bool {
        let shared = self.cells.iter().filter(|(name, _)| other.cell(name).is_some()).count();
        2 * shared >= self.cells.len().max(other.cells.len())
    }
}

/// A table with a row for each set and a column for each figure. Figures that are 0 everywhere are only named below it.
fn markdown(rows: &[&Row]) -> String {
    let has = |name: &str, is: fn(&str) -> bool| rows.iter().filter_map(|row| row.cell(name)).any(is);
    let names = figures::names().into_iter().chain(leases::names()).filter(|name| has(name, |_| true));
    let (shown, zero): (Vec<_>, Vec<_>) = names.partition(|name| has(name, |cell| cell != "0"));
    let mut text =
        format!("| set | runs | {} |\n|---|---{}|\n", shown.join(" | "), "|---".repeat(shown.len()));
    for row in rows {
        let cells: Vec<&str> = shown.iter().map(|name| row.cell(name).unwrap_or_default()).collect();
        text += &format!("| {} | {} | {} |\n", row.set, row.runs, cells.join(" | "));
    }
    if !zero.is_empty() {
        text += &format!("\n0 in all of them: {}.\n", zero.join("; "));
    }
    text
}

/// The figures of one backend that were judged.
#[derive(Clone, Default)]
struct Tally {
    inside: usize,
    /// How often each of them would be outside if the model were the real thing: the measurements are samples.
    by_chance: Vec<f64>,
}

/// Compares the figures of one file of measurements and prints them, set by set.
pub(super) struct Table {
    pub file: String,
    backends: Vec<&'static str>,
    tallies: Vec<Tally>,
    outside: Vec<String>,
    left_out: Vec<String>,
    /// The same figures for the page.
    rows: Vec<Row>,
}

impl Table {
    pub fn new(file: &str, backends: &[&'static str]) -> Self {
        Table {
            file: file.to_owned(),
            backends: backends.to_vec(),
            tallies: vec![Tally::default(); backends.len()],
            outside: Vec::new(),
            left_out: Vec::new(),
            rows: Vec::new(),
        }
    }

    /// A set that nothing reproduces, and why.
    pub fn leave_out(&mut self, set: &str, why: &str) {
        self.left_out.push(format!(
            "{set}: no scenario is tagged `set:{set}`, and none can be derived from its description: {why}"
        ));
    }

    /// Judges and shows every figure that was measured and that the model has.
    pub fn compare(&mut self, set: &Set, scenario: &str, models: &[Option<Values>]) {
        self.head(set, scenario);
        self.rows.push(Row { set: set.id.clone(), runs: set.samples.len(), cells: Vec::new() });
        let real = set.values();
        for name in figures::names().into_iter().chain(leases::names()) {
            let Some(real) = real.get(&name) else { continue };
            let of_figure =
                |model: &Option<Values>| model.as_ref().and_then(|model| model.get(&name)).cloned();
            let models: Vec<Option<Vec<f64>>> = models.iter().map(of_figure).collect();
            if models.iter().any(Option::is_some) {
                self.row(&set.id, &name, real, &models);
            }
        }
        println!();
    }

    fn head(&self, set: &Set, scenario: &str) {
        println!("{}  ({}; {scenario})", set.id, plural(set.samples.len() as u64, "run"));
        print!("  {:<46} {:>3} {:>9} {:>9}", "", "n", "real p50", "p90");
        for backend in &self.backends {
            print!("  {:>12} {:>9}  {:<8}", format!("{backend} p50"), "p90", "");
        }
        println!();
    }

    fn row(&mut self, set: &str, figure: &str, real: &[f64], models: &[Option<Vec<f64>>]) {
        print!("  {figure:<46} {:>3} {:>9.3} {:>9.3}", real.len(), median(real), quantile(real, 900));
        let mut cell = both(real);
        for (at, model) in models.iter().enumerate() {
            let Some(model) = model else {
                print!("  {:>12} {:>9}  {:<8}", "-", "-", "");
                cell += "<br>–";
                continue;
            };
            let verdict = self.judge(at, set, figure, real, model);
            print!("  {:>12.3} {:>9.3}  {verdict:<8}", median(model), quantile(model, 900));
            let bold = if verdict == "OUTSIDE" { "**" } else { "" };
            cell += &format!("<br>{bold}{}{bold}", both(model));
        }
        println!();
        let row = self.rows.last_mut().expect("its head was printed");
        if cell.split("<br>").all(|value| value == "0") {
            cell = "0".to_owned();
        } else if real.len() < row.runs {
            cell += &format!(" ({})", plural(real.len() as u64, "run"));
        }
        row.cells.push((figure.to_owned(), cell));
    }

    /// The sums, and all figures that were shown: sets with the same figures share a table.
    fn to_markdown(&self) -> String {
        let mut groups: Vec<Vec<&Row>> = Vec::new();
        for row in self.rows.iter().filter(|row| !row.cells.is_empty()) {
            match groups.iter_mut().find(|group| group.iter().any(|other| row.is_like(other))) {
                Some(group) => group.push(row),
                None => groups.push(vec![row]),
            }
        }
        let sums: Vec<String> = self.sums().collect();
        let tables: Vec<String> = groups.iter().map(|group| markdown(group)).collect();
        let lines = self.backends.join(", ");
        format!("{}.\n\nLines of a cell: real, {lines}.\n\n{}", sums.join(".\n"), tables.join("\n"))
    }

    fn judge(&mut self, at: usize, set: &str, figure: &str, real: &[f64], model: &[f64]) -> &'static str {
        let fit = fits(real, model);
        if fit == Fit::TooFewRuns {
            return "few runs";
        }
        let by_chance = outside_by_chance(real.len(), model);
        let tally = &mut self.tallies[at];
        tally.by_chance.push(by_chance);
        if let Fit::Outside(why) = fit {
            let backend = self.backends[at];
            let chance = 100.0 * by_chance;
            self.outside
                .push(format!("{set}, {figure} on {backend}: {why} (an exact model: in {chance:.0} %)"));
            return "OUTSIDE";
        }
        tally.inside += 1;
        "inside"
    }

    /// One sentence for each backend.
    fn sums(&self) -> impl Iterator<Item = String> {
        self.backends.iter().zip(&self.tallies).map(|(backend, tally)| {
            let Tally { inside, by_chance } = tally;
            let judged = by_chance.len();
            let figures_agree = if judged == 1 { "figure agrees" } else { "figures agree" };
            let exact = judged as f64 - by_chance.iter().sum::<f64>();
            let least = inside_at_least(by_chance);
            format!(
                "{backend}: {inside} of {judged} {figures_agree} with the measurements; an exact model would have {exact:.0} on average, and {least} or more in 19 of 20 comparisons"
            )
        })
    }
}

/// Writes each table into its place on the page; those that have none go into the common one.
pub(super) fn write(tables: &[Table], page: &Path) -> Result<(), Failure> {
    let mut rest = Vec::new();
    for table in tables {
        let name = format!("calibration: {}", table.file);
        let text = std::fs::read_to_string(page).unwrap_or_default();
        match Place(&name).renewed(&text, |_| table.to_markdown()) {
            Some(_) => {
                Place(&name).renew(page, |_| table.to_markdown())?;
                if page.ends_with(RESULTS) {
                    renew_agreement(table, Path::new(AGREEMENT))?;
                }
            }
            None => rest.push(table.to_markdown()),
        }
    }
    if rest.is_empty() { Ok(()) } else { Place("calibration").renew(page, |_| rest.join("\n")) }
}

const RESULTS: &str = "calibration/results.md";
/// The sums that reports quote.
const AGREEMENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../sim/workflow/src/cover/agreement.json");

/// Keeps the sums equal to the page of results.
fn renew_agreement(table: &Table, path: &Path) -> Result<(), Failure> {
    let Ok(text) = std::fs::read_to_string(path) else { return Ok(()) };
    let Ok(mut sums) = serde_json::from_str::<Agreements>(&text) else { return Ok(()) };
    let Some(entry) = sums.get_mut(&table.file) else { return Ok(()) };
    // The kernel is always the first backend.
    let kernel = &table.tallies[0];
    entry.agreeing = kernel.inside as u64;
    entry.figures = kernel.by_chance.len() as u64;
    let text = serde_json::to_string_pretty(&sums).expect("the sums are JSON") + "\n";
    firedrill_workflow::results::outputs::write_file(path, firedrill_engine::files::Content::Text(&text))
}

/// Prints the sums of all tables, and tells what they mean.
pub(super) fn end(tables: &[Table]) -> Result<Exit, Failure> {
    for line in tables.iter().flat_map(|table| &table.outside) {
        println!("OUTSIDE  {line}");
    }
    for line in tables.iter().flat_map(|table| &table.left_out) {
        println!("LEFT OUT  {line}");
    }
    for table in tables {
        table.sums().for_each(|sum| println!("{}, {sum}", table.file));
    }
    if tables.iter().flat_map(|table| &table.tallies).all(|tally| tally.by_chance.is_empty()) {
        return Err(Failure::TooFewRuns);
    }
    let outside = tables.iter().any(|table| !table.outside.is_empty());
    Ok(if outside { Exit::Verdict(3) } else { Exit::Holds })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(set: &str, cells: &[(&str, &str)]) -> Row {
        let cells = cells.iter().map(|(name, cell)| ((*name).to_owned(), (*cell).to_owned())).collect();
        Row { set: set.to_owned(), runs: 5, cells }
    }

    #[test]
    fn the_published_sums_are_those_of_the_page() {
        let page = include_str!("../../calibration/results.md");
        let sums = firedrill_workflow::cover::agreement::published();
        assert_eq!(
            sums.len(),
            page.matches("<!-- calibration: ").count(),
            "each table needs an entry in {AGREEMENT}"
        );
        for (file, sum) in sums {
            let beginning = format!(
                "<!-- calibration: {file} -->\n\nkernel: {} of {} figures agree",
                sum.agreeing, sum.figures
            );
            assert!(page.contains(&beginning), "results.md lacks: {beginning}");
        }
    }

    #[test]
    fn the_sums_change_with_their_table() {
        let folder = tempfile::tempdir().unwrap();
        let sums = folder.path().join("agreement.json");
        let mut table = Table::new("redis", &["kernel"]);
        table.tallies[0] = Tally { inside: 2, by_chance: vec![0.0; 3] };
        std::fs::write(&sums, r#"{"redis": {"servers": "redis", "agreeing": 0, "figures": 0}}"#).unwrap();
        renew_agreement(&table, &sums).unwrap();
        let renewed: Agreements = serde_json::from_slice(&std::fs::read(&sums).unwrap()).unwrap();
        assert_eq!(renewed["redis"].agreeing, 2);
        assert_eq!(renewed["redis"].figures, 3);
    }

    #[test]
    fn numbers_are_exact_to_ten_milliseconds_and_zero_is_short() {
        let shown = [2.2849, 7.0, -0.003, 1755.5, 0.999].map(short);
        assert_eq!(shown, ["2.28", "7", "0", "1756", "1.00"]);
    }

    #[test]
    fn a_page_has_one_row_per_set_and_names_figures_that_are_zero_below() {
        let crash = row("crash", &[("rto_s", "2.28<br>2.26"), ("lost_acked", "0")]);
        let stall =
            row("stall", &[("t_elected_s", "1.22<br>1.23"), ("rto_s", "3<br>3"), ("lost_acked", "0")]);
        let text = "| set | runs | rto_s | t_elected_s |\n|---|---|---|---|\n\
                    | crash | 5 | 2.28<br>2.26 |  |\n| stall | 5 | 3<br>3 | 1.22<br>1.23 |\n\n\
                    0 in all of them: lost_acked.\n";
        assert_eq!(markdown(&[&crash, &stall]), text);
        let lease = row("lease", &[("gone_s", "2.06<br>1.91")]);
        assert!(crash.is_like(&stall) && !crash.is_like(&lease));
    }
}
