//! Formats numbers and names for readers, and escapes text for terminals, shells and SVG.

use crate::result::{RpoSummary, RtoSummary};
use firedrill_checkers::expect::registry::{Unit, find};
use firedrill_checkers::expect::{Expectation, Subject};
use firedrill_checkers::page::{self, COMMAND_MARKS};
use firedrill_checkers::record::SimTime;
use firedrill_checkers::stats::samples_needed;
use firedrill_checkers::text::is_unprintable;

pub use firedrill_checkers::text::data_size;
#[doc(inline)]
pub use firedrill_checkers::text::{NOT_MEASURED, count, ms, number, plural, printable, shell_word};

/// Whether an answer is good news.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mood {
    /// As wanted.
    Good,
    /// Against a promise or target.
    Bad,
    /// Not enough evidence.
    Unsure,
    /// A figure without a judgement.
    Plain,
}

/// Bytes of a name in the names of files, which add a seed and an ending: 255 in all on most systems.
const STEM_MAX: usize = 200;

/// A name as part of a file's name: a long one is cut, and told apart by its digest (FNV-1a).
pub fn file_stem(name: String) -> String {
    if name.len() <= STEM_MAX {
        return name;
    }
    let digest = name.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |digest, byte| {
        (digest ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    let cut = (0..STEM_MAX - 16).rev().find(|at| name.is_char_boundary(*at)).unwrap_or(0);
    format!("{}-{digest:016x}", &name[..cut])
}

/// Colours of a terminal; the caller decides (terminal or pipe, `NO_COLOR`, `--color`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Style {
    /// No escape codes.
    #[default]
    Plain,
    /// ANSI colours, always beside a word that says the same.
    Colour,
}

impl Style {
    /// Text in green.
    pub fn good(self, text: &str) -> String {
        self.paint("32", text)
    }

    /// Text in bold red.
    pub fn bad(self, text: &str) -> String {
        self.paint("1;31", text)
    }

    /// Text in yellow.
    pub fn unsure(self, text: &str) -> String {
        self.paint("33", text)
    }

    /// Text in the colour of the news that it brings.
    pub fn of(self, mood: Mood, text: &str) -> String {
        match mood {
            Mood::Good => self.good(text),
            Mood::Bad => self.bad(text),
            Mood::Unsure => self.unsure(text),
            Mood::Plain => text.to_owned(),
        }
    }

    /// Text that stands back.
    pub fn dim(self, text: &str) -> String {
        self.paint("2", text)
    }

    /// Text that stands out.
    pub fn bold(self, text: &str) -> String {
        self.paint("1", text)
    }

    fn paint(self, code: &str, text: &str) -> String {
        match self {
            Style::Plain => text.to_owned(),
            Style::Colour => format!("\x1b[{code}m{text}\x1b[0m"),
        }
    }
}

/// A time that may not have been measured.
pub fn ms_or(value: Option<f64>) -> String {
    value.map_or_else(|| NOT_MEASURED.to_owned(), ms)
}

/// A time of the run, in seconds with milliseconds.
pub fn clock(at: SimTime) -> String {
    format!("{}.{:03}s", at.0 / 1_000_000, at.0 / 1_000 % 1_000)
}

/// A time of the run, counted from its fault where there is one.
pub fn since(zero: Option<SimTime>, at: SimTime) -> String {
    let Some(zero) = zero else { return clock(at) };
    let sign = if at < zero { '\u{2212}' } else { '+' };
    format!("{sign}{}", clock(SimTime(at.0.abs_diff(zero.0))))
}

/// A count that may not have been measured.
pub fn count_or(value: Option<u64>) -> String {
    value.map_or_else(|| NOT_MEASURED.to_owned(), count)
}

/// A size in bytes.
pub fn bytes(value: u64) -> String {
    match value {
        0..10_000 => format!("{} B", count(value)),
        10_000..10_000_000 => format!("{:.1} kB", value as f64 / 1e3),
        _ => format!("{:.1} MB", value as f64 / 1e6),
    }
}

/// `, with a, b and c`: the ending of a sentence that holds only with these changes to a scenario. Empty without any.
pub(crate) fn with_changes(changes: &[String]) -> String {
    match changes {
        [] => String::new(),
        [only] => format!(", with {only}"),
        [first @ .., last] => format!(", with {} and {last}", first.join(", ")),
    }
}

/// The text with a capital first letter.
pub fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

/// A ratio (0 to 1) as a percentage with as many digits as a small one needs.
pub fn percent(ratio: f64) -> String {
    let value = ratio * 100.0;
    match value {
        _ if !value.is_finite() => NOT_MEASURED.to_owned(),
        _ if value >= 9.95 || value == 0.0 => format!("{value:.0} %"),
        _ if value >= 0.095 => format!("{value:.1} %"),
        _ if value >= 0.0095 => format!("{value:.2} %"),
        _ => "< 0.01 %".to_owned(),
    }
}

/// One figure of a recovery time by its name: `7.41 s`, `> 70 s` where it falls on runs that never recovered, or that
/// nothing was measured.
pub fn percentile(rto: &RtoSummary, name: &str) -> String {
    let value = match name {
        "p50" => rto.p50,
        "p90" => rto.p90,
        "p95" => rto.p95,
        "p99" => rto.p99,
        _ => rto.max,
    };
    match value {
        Some(value) if rto.is_lower_bound(name) => format!("> {}", ms(value)),
        value => ms_or(value),
    }
}

/// `p99`, or `p99 (max of 20)` where there are too few samples for it.
pub fn percentile_label(percent: u32, samples: u64) -> String {
    if samples > 0 && samples < samples_needed(percent * 10) as u64 {
        format!("p{percent} (max of {})", count(samples))
    } else {
        format!("p{percent}")
    }
}

/// Text for HTML, SVG and XML, inside elements and inside quoted attributes. Characters that XML cannot hold become
/// U+FFFD, so that a strange name can be seen but not break a parser.
pub fn escape(text: &str) -> String {
    page::escape(text)
}

/// The escape sequences that [`Style`] writes.
const COLOURS: [&str; 6] = ["\x1b[0m", "\x1b[1m", "\x1b[2m", "\x1b[32m", "\x1b[33m", "\x1b[1;31m"];

/// Whole lines of output, changed so that no text from a user's file acts on a terminal or a CI service.
///
/// Control characters become visible, except line ends, tabs and the colours of `style`. A backslash disarms `::` at the beginning
/// of a line and `##[` anywhere, which CI services read as commands.
pub fn harmless(text: &str, style: Style) -> String {
    let mut out = String::with_capacity(text.len());
    let mut begins_line = true;
    for (at, c) in text.char_indices() {
        let rest = &text[at..];
        let is_command = match c {
            ':' => begins_line && rest.starts_with("::"),
            '[' => COMMAND_MARKS.iter().any(|mark| out.ends_with(mark)),
            _ => false,
        };
        if is_command {
            out.push('\\');
        }
        let is_colour = || style == Style::Colour && COLOURS.iter().any(|colour| rest.starts_with(colour));
        out.push(if !is_unprintable(c) || matches!(c, '\n' | '\t') || is_colour() { c } else { '\u{fffd}' });
        begins_line = c == '\n' || (begins_line && c.is_whitespace());
    }
    out
}

/// Writes what `write` produces, after [`harmless`].
pub(crate) fn write_harmless(
    out: &mut dyn std::io::Write,
    style: Style,
    write: impl FnOnce(&mut dyn std::io::Write) -> std::io::Result<()>,
) -> std::io::Result<()> {
    let mut bytes = Vec::new();
    write(&mut bytes)?;
    out.write_all(harmless(&String::from_utf8_lossy(&bytes), style).as_bytes())
}

/// Returns a text beside its label, in lines of at most `width` characters. Words stay whole, even if they are too
/// long, and a number stays with its unit. So does a short piece of code between backticks.
pub fn labelled(label: &str, text: &str, width: usize) -> String {
    const MARGIN: usize = 9;
    const CODE_MAX: usize = 30;
    let mut words: Vec<String> = Vec::new();
    for word in printable(text).split(' ') {
        let is_unit = matches!(word.trim_end_matches(['.', ',', ';', ':', ')']), "s" | "ms" | "min" | "%");
        match words.last_mut() {
            Some(last)
                if is_unit || last.matches('`').count() % 2 == 1 && last.len() + word.len() < CODE_MAX =>
            {
                *last += &format!(" {word}")
            }
            _ => words.push(word.to_owned()),
        }
    }
    let mut out = format!("{label:<0$}", MARGIN - 1);
    let mut column = MARGIN - 1;
    for word in words {
        let length = word.chars().count();
        if column >= MARGIN && column + 1 + length > width {
            out += &format!("\n{:1$}", "", MARGIN - 1);
            column = MARGIN - 1;
        }
        out += &format!(" {word}");
        column += 1 + length;
    }
    out + "\n"
}

/// Leaves out each sentence that an earlier one of these texts has, since several symptoms can end with the same remark.
pub(crate) fn without_repetitions(texts: &[String]) -> Vec<String> {
    let mut said = std::collections::BTreeSet::new();
    let mut all = Vec::new();
    for text in texts {
        let mut rest = String::new();
        let mut sentence = String::new();
        for piece in text.split_inclusive(". ") {
            sentence += piece;
            // A quoted line stays whole.
            if sentence.matches('\u{201c}').count() <= sentence.matches('\u{201d}').count() {
                let whole = std::mem::take(&mut sentence);
                if said.insert(whole.trim_end().to_owned()) {
                    rest += &whole;
                }
            }
        }
        rest += &sentence;
        if !rest.is_empty() {
            all.push(rest.trim_end().to_owned());
        }
    }
    all
}

/// Returns the beginning of a text in at most `width` characters, with an ellipsis if something is missing.
pub fn clipped(text: &str, width: usize) -> String {
    if text.chars().count() <= width {
        return text.to_owned();
    }
    let start = String::from_iter(text.chars().take(width.saturating_sub(1)));
    let words = start.rsplit_once(' ').map(|(words, _)| words).filter(|it| 2 * it.len() > start.len());
    format!("{}…", words.unwrap_or(&start).trim_end_matches([' ', ',', ';', ':']))
}

/// A part of a sentence.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Piece<'a> {
    Text(&'a str),
    /// The sentence has this between backticks.
    Code(&'a str),
}

/// Divides a sentence into text and code. A backtick may also be part of a user's text, and must then be shown. So it counts as text
/// within quotation marks, and in a sentence whose backticks do not enclose whole words in pairs.
pub(crate) fn pieces(sentence: &str) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    let mut rest = sentence;
    while let Some(at) = rest.find(['`', '"', '\u{201c}']) {
        let (before, marked) = rest.split_at(at);
        let Some(opened) = marked.strip_prefix('`') else {
            // A quoted line can contain quotation marks itself, so the quotation lasts until the last one.
            let last = marked.rmatch_indices(['"', '\u{201d}']).next();
            let (text, after) = rest.split_at(last.map_or(rest.len(), |(end, mark)| at + end + mark.len()));
            pieces.push(Piece::Text(text));
            rest = after;
            continue;
        };
        match opened.split_once('`') {
            Some((code, after))
                if !code.is_empty() && !after.starts_with(|c: char| c == '`' || c.is_alphanumeric()) =>
            {
                pieces.extend([Piece::Text(before), Piece::Code(code)]);
                rest = after;
            }
            _ => return vec![Piece::Text(sentence)],
        }
    }
    pieces.push(Piece::Text(rest));
    pieces
}

/// How a note begins that quotes a line of a real program's log.
pub const LOG_LINE: &str = "| ";

pub use firedrill_checkers::record::Sentence;

/// How many writes were applied twice, and why if that is known; `None`: none.
pub fn applied_twice(rpo: &RpoSummary) -> Option<String> {
    let cause = match rpo.sent_again {
        0 => String::new(),
        again if again == rpo.duplicates => ": the client library sent them again".to_owned(),
        again => format!(", of which the client library sent {} again", count(again)),
    };
    (rpo.duplicates > 0).then(|| format!("{}{cause}", plural(rpo.duplicates, "write")))
}

/// A name as an anchor inside a page: unique as long as `index` is.
pub fn anchor(index: usize, name: &str) -> String {
    let slug: String = name
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' })
        .take(60)
        .collect();
    format!("s{index}-{slug}")
}

/// Returns the words that keep a reader from comparing a measured value with the count of all lost writes.
pub(crate) fn scope_of(expect: &Expectation) -> &'static str {
    if expect.metric() == "rpo.writes" && expect.share().is_none() { " without the probes" } else { "" }
}

/// A value of an expectation's metric in its unit.
pub fn measured(expect: &Expectation, value: Option<f64>) -> String {
    if expect.share().is_some() {
        return value
            .map_or_else(|| NOT_MEASURED.to_owned(), |share| format!("{} % of runs", number(share * 100.0)));
    }
    let unit = match expect.subject {
        Subject::Known(metric) => Some(metric.0.unit),
        Subject::Extra(_) => None,
    };
    in_unit(unit.unwrap_or(Unit::Count), value)
}

/// A value of a metric of the registry, by its name.
pub fn of_metric(name: &str, value: f64) -> String {
    in_unit(find(name).map_or(Unit::Count, |metric| metric.unit), Some(value))
}

fn in_unit(unit: Unit, value: Option<f64>) -> String {
    match (unit, value.filter(|v| v.is_finite())) {
        (_, None) => NOT_MEASURED.to_owned(),
        (Unit::Time, Some(value)) => ms(value),
        (Unit::Bytes, Some(value)) if value >= 0.0 => bytes(value.round() as u64),
        (Unit::Flag, Some(value)) => if value == 1.0 { "yes" } else { "no" }.to_owned(),
        (Unit::Count | Unit::Bytes, Some(value)) => number(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_sentence_is_left_out_but_a_quote_stays_whole() {
        let texts = ["A “x. B. y”. B.", "C “x. B. y”. B.", "B."].map(str::to_owned);
        assert_eq!(without_repetitions(&texts), ["A “x. B. y”. B.", "C “x. B. y”."]);
    }

    #[test]
    fn long_names_are_cut_to_file_names_that_differ() {
        let [one, other] = ["a", "b"].map(|end| file_stem("ü".repeat(150) + end));
        assert!(one.len() <= STEM_MAX && other.len() <= STEM_MAX && one != other, "{one} {other}");
        assert_eq!(file_stem("sentinel-primary-crash".to_owned()), "sentinel-primary-crash");
    }

    #[test]
    fn a_labelled_text_breaks_neither_a_word_nor_a_time() {
        let text = labelled("cause", "it took 12.5 s, see /var/lib/redis/append-only", 21);
        assert_eq!(text, "cause    it took\n         12.5 s, see\n         /var/lib/redis/append-only\n");
    }

    #[test]
    fn times_take_the_unit_that_suits_them() {
        let shown: Vec<String> =
            [0.0, 0.25, 12.4, 999.4, 999.6, 7412.0, 61_000.0, 125_000.0, f64::NAN].map(ms).to_vec();
        let expected = [
            "0 ms",
            "0.25 ms",
            "12 ms",
            "999 ms",
            "1.00 s",
            "7.41 s",
            "61.0 s",
            "2 min 05 s",
            "not measured",
        ];
        assert_eq!(shown, expected);
    }

    #[test]
    fn counts_are_grouped_by_thousands() {
        assert_eq!(
            [0, 999, 1000, 20_000, 1_234_567].map(count),
            ["0", "999", "1,000", "20,000", "1,234,567"]
        );
    }

    #[test]
    fn escaped_text_cannot_leave_its_place() {
        assert_eq!(
            escape("<a href=\"x\">&'\u{1b}\u{0}"),
            "&lt;a href=&quot;x&quot;&gt;&amp;&#39;\u{fffd}\u{fffd}"
        );
    }

    #[test]
    fn a_shell_takes_a_quoted_path_for_one_word() {
        let words = ["drills/a-b.json", "für Kunde/a.json", "faults[0].for=1s", "it's", "$(x)", ""];
        let quoted = words.map(shell_word);
        let expected =
            ["drills/a-b.json", "'für Kunde/a.json'", "'faults[0].for=1s'", r"'it'\''s'", "'$(x)'", "''"];
        assert_eq!(quoted, expected);
    }

    #[test]
    fn a_censored_percentile_is_larger_than_the_time_watched() {
        let lower_bounds = vec!["p99".to_owned()];
        let rto = RtoSummary { p99: Some(70_000.0), lower_bounds, ..RtoSummary::default() };
        assert_eq!(percentile(&rto, "p99"), "> 70.0 s");
        assert_eq!(percentile(&rto, "p50"), NOT_MEASURED);
    }

    #[test]
    fn a_percentile_without_enough_samples_says_that_it_is_the_maximum() {
        assert_eq!(percentile_label(99, 298), "p99 (max of 298)");
        assert_eq!(percentile_label(99, 299), "p99");
    }

    #[test]
    fn values_are_shown_in_the_unit_of_their_metric() {
        assert_eq!(measured(&"rto.p99 <= 12s".parse().unwrap(), Some(7_412.0)), "7.41 s");
        assert_eq!(measured(&"split_brain.grade <= 1".parse().unwrap(), Some(3.0)), "3");
        assert_eq!(measured(&"linearizable".parse().unwrap(), Some(0.0)), "no");
        assert_eq!(measured(&"rto.p99 <= 12s".parse().unwrap(), None), NOT_MEASURED);
        assert_eq!(of_metric("rpo.bytes", 64.0), "64 B");
    }

    #[test]
    fn no_text_acts_on_a_terminal_or_a_ci_service() {
        let text = "::warning::a\n  ::error::b ::1\r\x1b[2J\u{9b}##[group]c ##vso[task]\n";
        let shown =
            "\\::warning::a\n  \\::error::b ::1\u{fffd}\u{fffd}[2J\u{fffd}##\\[group]c ##vso\\[task]\n";
        assert_eq!(harmless(text, Style::Colour), shown);
        assert_eq!(harmless(shown, Style::Plain), shown);
        let red = Style::Colour.bad("x");
        assert!(harmless(&red, Style::Colour) == red && !harmless(&red, Style::Plain).contains('\x1b'));
        assert_eq!(escape("a\n ::b ##[c"), "a\n &#58;:b ##&#91;c");
    }

    #[test]
    fn only_backticks_that_enclose_words_outside_quotations_mark_code() {
        let code = |sentence| {
            Vec::from_iter(pieces(sentence).into_iter().filter(|piece| matches!(piece, Piece::Code(_))))
        };
        assert_eq!(code("Set `save \"\"` and `b`."), [Piece::Code("save \"\""), Piece::Code("b")]);
        assert_eq!(code("It logged \"no \"`a`\" here\". Run `b`."), [Piece::Code("b")]);
        for sentence in ["a ` b", "`echo `date``", "``` a ```", "“`a` is cut off"] {
            assert_eq!(code(sentence), [], "{sentence}");
        }
    }
}
