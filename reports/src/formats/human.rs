//! Renders the full results for a terminal: every figure of every scenario, a table of all, the verdict, and the
//! command that replays each failure.

use super::terminal::Terminal;
use crate::Report;
use crate::result::Campaign;
use crate::text::{Style, write_harmless};
use std::io;

/// The full results for people. [`super::screen::Screen`] has the same words on one screen.
pub struct Human {
    /// Colours or none.
    pub style: Style,
}

impl Report for Human {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        self.write_within(usize::MAX, campaign, out)
    }
}

impl Human {
    /// The same in lines of at most `width` characters.
    ///
    /// # Errors
    /// Only those of `out`.
    pub fn write_within(&self, width: usize, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        write_harmless(out, self.style, |out| Terminal::new(campaign, self.style, width).in_full(out))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn table(campaign: &Campaign, style: Style) -> String {
        let mut out = Vec::new();
        Human { style }.write(campaign, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_failure_ends_with_the_command_that_replays_it() {
        let text = table(&sample::campaign(), Style::Plain);
        assert!(text.contains("FAIL  3 scenarios"), "{text}");
        let last = text.lines().last().unwrap_or_default();
        assert!(last.starts_with("replay  firedrill replay "), "{text}");
    }

    #[test]
    fn the_heading_comes_first_line_by_line() {
        let mut campaign = sample::campaign();
        campaign.heading = vec!["Engine 1: 3 runs".into(), "second\u{1b}[31m line".into()];
        let text = table(&campaign, Style::Plain);
        let mut lines = text.lines();
        assert_eq!(lines.next(), Some("Engine 1: 3 runs"));
        assert!(
            lines.next().is_some_and(|line| line.starts_with("second") && !line.contains('\u{1b}')),
            "{text}"
        );
    }

    #[test]
    fn plain_style_has_no_escape_codes_even_if_a_name_has_some() {
        let mut campaign = sample::campaign();
        campaign.scenarios[0].summary.name = "evil\u{1b}[31m".into();
        assert!(!table(&campaign, Style::Plain).contains('\u{1b}'));
        assert!(table(&campaign, Style::Colour).contains('\u{1b}'));
    }

    #[test]
    fn the_full_results_have_the_figures_that_one_screen_leaves_out() {
        let mut campaign = sample::campaign();
        let passed = &mut campaign.scenarios[0].summary;
        passed.failures_total = 2;
        passed.rto_ms.samples = 300;
        passed.rto_ms.p99 = Some(7_250.0);
        passed.application.get_or_insert_default().is_managed = true;
        passed.expectations.retain(|it| it.expect.metric().starts_with("rto"));
        campaign.scenarios.truncate(1);
        let words = Vec::from_iter(table(&campaign, Style::Plain).split_whitespace()).join(" ");
        for figure in ["recovery p99 7.25 s", "failed runs 2", "lost writes none"] {
            assert!(words.contains(figure), "{words}");
        }
    }

    #[test]
    fn an_empty_campaign_says_so() {
        assert_eq!(
            table(&Campaign::default(), Style::Plain),
            "NOTHING  0 scenarios: nothing was run   exit 0\n"
        );
    }
}
