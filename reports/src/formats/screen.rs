//! Summarises a campaign on one terminal screen: the failures, the figures, the verdict and the next command to try.
//! The drills of a deployment have a layout of their own.

use super::terminal::Terminal;
use crate::Report;
use crate::analysis::verdict::Conclusion;
use crate::result::Campaign;
use crate::text::{Style, harmless, write_harmless};
use std::io;

/// One screen for people. [`super::human::Human`] has every figure.
pub struct Screen {
    /// Colours or none.
    pub style: Style,
    /// Columns of the terminal.
    pub width: usize,
    /// A command to try next, and what it shows. Without one, the first failure's replay.
    pub next: Option<(String, String)>,
}

pub use super::terminal::drills::summary::statements;
pub use crate::analysis::verdict::LastLine;

/// The size of the screen that the results of several drills fit.
pub const LINES_MAX: usize = 30;
pub const WIDTH_MAX: usize = 100;

/// Begins the sentence of a cover that names the drills which a command has not run.
pub const NOT_RUN: &str = "This command did not run ";

/// The options that the command line adds to a [`Screen`].
#[derive(Clone, Copy, Default)]
pub struct Options<'a> {
    /// Whether to write every figure instead of one screen.
    pub in_full: bool,
    /// Whether the drills of a deployment are also described one by one.
    pub is_verbose: bool,
    /// Whether the width of the reader's window is unknown. The details of drills then stay on one line each.
    pub is_log: bool,
    /// The lines that name the files of the results.
    pub files: &'a str,
    /// The folder of the results.
    pub folder: Option<&'a std::path::Path>,
    /// The lines of the screen that the command has used already.
    pub lines_before: usize,
}

impl Report for Screen {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let terminal = Terminal::new(campaign, self.style, self.width);
        write_harmless(out, self.style, |out| {
            if !terminal.has_drills() {
                return terminal.screen(self.next.as_ref(), out);
            }
            terminal.drills(&Options::default(), out)?;
            terminal.verdict(out)
        })
    }
}

impl Screen {
    /// Writes the results up to the verdict, and returns its line. Readers of a log look for that line at the end.
    ///
    /// # Errors
    /// Only those of `out`.
    pub fn write_up_to_verdict(
        &self,
        campaign: &Campaign,
        options: &Options<'_>,
        out: &mut dyn io::Write,
    ) -> io::Result<LastLine> {
        let terminal = Terminal::new(campaign, self.style, self.width).defer_verdict();
        let files = harmless(options.files, Style::Plain);
        write_harmless(out, self.style, |out| {
            if options.in_full {
                terminal.in_full(out)?;
            } else if terminal.has_drills() {
                terminal.drills(&Options { files: &files, ..*options }, out)?;
                return terminal.verdict(out);
            } else {
                terminal.screen(self.next.as_ref(), out)?;
            }
            let advice = campaign.cover.advice.as_ref().map(|advice| advice.text(self.width));
            write!(out, "{}{files}", advice.unwrap_or_default())
        })?;
        Ok(Conclusion::of(campaign).last_line())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::cover::AdvisedChange;
    use crate::sample;

    fn screen(campaign: &Campaign, width: usize) -> String {
        let next = Some(("firedrill list".to_owned(), "all scenarios".to_owned()));
        let mut out = Vec::new();
        Screen { style: Style::Plain, width, next }.write(campaign, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    /// A gallery of so many scenarios, every third of which fails.
    fn gallery(of_each: usize) -> Campaign {
        let campaign = sample::campaign();
        let scenarios = campaign.scenarios.iter().cycle().take(of_each * 3).cloned().collect();
        Campaign { scenarios, heading: Vec::new(), ..campaign }
    }

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn a_gallery_fits_one_screen_with_its_failures_first() {
        for width in [80, 100] {
            let text = screen(&gallery(100), width);
            assert!(text.starts_with("safety broken  sentinel/primary-cut-off\n"), "{text}");
            assert!(text.lines().count() <= 50, "{text}");
            assert!(text.contains("194 more scenarios did not pass"), "{text}");
            let table = text.split("\n\n").nth(1).expect("a table follows");
            assert!(table.lines().all(|line| line.starts_with("next") || line.chars().count() <= width));
        }
    }

    #[test]
    fn each_of_a_few_scenarios_has_a_line_and_a_handful_is_described() {
        let few = screen(&gallery(3), 100);
        assert_eq!(
            few.lines().filter(|line| line.starts_with("  sentinel/primary-crash ")).count(),
            3,
            "{few}"
        );
        let handful = screen(&gallery(1), 100);
        assert!(handful.contains("clients could not write for up to"), "{handful}");
    }

    #[test]
    fn a_change_for_a_failed_drill_is_shown_even_without_its_lines() {
        let mut campaign = gallery(1);
        let mut step = AdvisedChange::new("Wait for a replica.", "", Vec::new());
        step.fits.push("sentinel/primary-crash".to_owned());
        campaign.cover.are_drills = true;
        campaign.cover.candidates = vec![step];
        assert!(!screen(&campaign, 100).contains("Wait for a replica: not measured"));
        campaign.cover.candidates[0].fits.push("sentinel/primary-cut-off".to_owned());
        assert!(screen(&campaign, 100).contains("Wait for a replica: not measured"));
    }

    #[test]
    fn a_scenario_of_which_nothing_was_expected_says_so() {
        let mut campaign = gallery(1);
        assert!(!screen(&campaign, 100).contains("there are no expectations"));
        campaign.scenarios[0].summary.expectations.clear();
        let text = screen(&campaign, 100);
        assert!(text.contains("there are no expectations") && text.contains("measured, "), "{text}");
        campaign.scenarios.truncate(1);
        let text = screen(&campaign, 100);
        assert!(text.contains("\nMEASURED  1 scenario, and no expectation was set   exit 0"), "{text}");
    }

    #[test]
    fn the_next_command_replays_the_first_failure_or_is_the_given_one() {
        let last = |campaign: &Campaign| {
            let text = screen(campaign, 100);
            text.lines().find(|line| line.starts_with("next  ")).map(str::to_owned)
        };
        let mut campaign = gallery(1);
        let replay = "next  firedrill replay sentinel/primary-cut-off --seed 3   # what happened in this run";
        assert_eq!(last(&campaign).as_deref(), Some(replay));
        campaign.scenarios.truncate(1);
        assert_eq!(last(&campaign).as_deref(), Some("next  firedrill list   # all scenarios"));
    }
}
