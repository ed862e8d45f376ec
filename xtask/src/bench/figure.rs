//! Prints a measured figure beside its target.

use std::io::{self, Write};

/// What a figure must reach.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Bar {
    AtLeast(f64),
    AtMost(f64),
    None,
}

impl Bar {
    fn is_met_by(self, value: f64) -> bool {
        match self {
            Bar::AtLeast(bar) => value >= bar,
            Bar::AtMost(bar) => value <= bar,
            Bar::None => true,
        }
    }

    fn text(self) -> String {
        match self {
            Bar::AtLeast(bar) => format!(">= {bar}"),
            Bar::AtMost(bar) => format!("<= {bar}"),
            Bar::None => String::new(),
        }
    }
}

/// Prints figures as they come, and knows whether every bar was met.
pub(super) struct Table<W> {
    pub(super) out: W,
    missed: Vec<String>,
}

impl<W: Write> Table<W> {
    pub(super) fn new(out: W) -> Self {
        Table { out, missed: Vec::new() }
    }

    pub(super) fn heading(&mut self, text: &str) -> io::Result<()> {
        writeln!(self.out, "\n{text}")
    }

    /// Print one figure. A figure that is not a number misses its bar.
    pub(super) fn figure(&mut self, what: &str, value: f64, unit: &str, bar: Bar) -> io::Result<()> {
        let met = bar.is_met_by(value);
        if !met {
            self.missed.push(what.to_owned());
        }
        let word = match (bar, met) {
            (Bar::None, _) => "",
            (_, true) => "met",
            (_, false) => "MISSED",
        };
        let shown = if value.abs() < 100.0 { format!("{value:.2}") } else { format!("{value:.0}") };
        let line = format!("  {what:<52} {shown:>9} {unit:<12} {:<9} {word}", bar.text());
        writeln!(self.out, "{}", line.trim_end())?;
        self.out.flush()
    }

    /// A section that prints its own table says whether it met its bars.
    pub(super) fn judged(&mut self, section: &str, met: bool) {
        if !met {
            self.missed.push(format!("some of {section}"));
        }
    }

    /// Close with what all the lines above come to; whether every bar was met.
    pub(super) fn close(&mut self) -> io::Result<bool> {
        match self.missed.as_slice() {
            [] => writeln!(self.out, "\nevery target is met")?,
            missed => writeln!(self.out, "\nMISSED: {}", missed.join(", "))?,
        }
        Ok(self.missed.is_empty())
    }
}

/// Returns the median, or NaN if there are no values, so that the figure misses its target.
pub(super) fn median(values: Vec<f64>) -> f64 {
    firedrill_checkers::stats::median(values).unwrap_or(f64::NAN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missed_bar_is_said_and_kept() {
        let mut table = Table::new(Vec::new());
        table.figure("fast", 12.0, "x", Bar::AtLeast(10.0)).unwrap();
        assert!(table.close().unwrap());
        table.figure("heavy", 12.0, "MiB", Bar::AtMost(10.0)).unwrap();
        table.judged("the checkers", true);
        assert!(!table.close().unwrap());
        assert!(String::from_utf8(table.out).unwrap().ends_with("<= 10     MISSED\n\nMISSED: heavy\n"));
    }

    #[test]
    fn no_number_meets_no_bar() {
        let mut table = Table::new(Vec::new());
        table.figure("nothing measured", median(Vec::new()), "x", Bar::AtLeast(0.0)).unwrap();
        assert!(!table.close().unwrap());
    }
}
