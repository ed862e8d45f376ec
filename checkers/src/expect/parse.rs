//! Parses expectations. An error gives the position of the mistake, what is allowed there, and what was
//! probably meant.

use super::registry::{DefaultAggregation, METRICS, Metric, Unit, find};
use super::{Aggregation, Expectation, KnownMetric, Operator, Share, Subject};
use thiserror::Error;

/// An error in the text of an expectation.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{what} at column {}{}{}", .position + 1, hint(.suggestion), list(.allowed))]
pub struct ParseError {
    /// A description of the mistake.
    pub what: String,
    /// The byte offset at which the mistake begins.
    pub position: usize,
    /// The length of the wrong text in bytes.
    pub length: usize,
    /// The words that are allowed at this position.
    pub allowed: Vec<String>,
    /// The allowed text that was probably meant.
    pub suggestion: Option<String>,
}

fn hint(suggestion: &Option<String>) -> String {
    suggestion.as_ref().map(|name| format!("; did you mean `{name}`?")).unwrap_or_default()
}

/// The longest list that an error message prints. Longer lists are only counted, but `allowed` holds them in
/// full.
const LISTED_MAX: usize = 12;

fn list(allowed: &[String]) -> String {
    match allowed.len() {
        0 => String::new(),
        1..=LISTED_MAX => format!("; allowed: {}", allowed.join(", ")),
        many => format!("; {many} are known"),
    }
}

/// Parses one expectation.
///
/// # Errors
/// The error gives the position of the mistake, what is allowed there, and the closest valid name.
pub fn parse(text: &str) -> Result<Expectation, ParseError> {
    let mut words = Words { text, at: 0 };
    let mut name = words.name();
    let negated = name.is("not");
    if negated {
        name = words.name();
    }
    if name.text.is_empty() {
        let known = METRICS.iter().map(|metric| metric.name.to_owned()).collect();
        return Err(wrong(&words.rest(), "expected the name of a metric", known, None));
    }
    let (subject, aggregation) = if name.is("log") || name.is("log.repeats") {
        (log_lines(&mut words, name)?, None)
    } else {
        subject(name)?
    };
    let (operator, bound) = comparison(&mut words, name, &subject, negated)?;
    let share = share(&mut words)?;
    if share.is_some() && aggregation.is_some() {
        let what = "a share of runs counts single runs, so the metric takes no aggregation";
        return Err(wrong(&name, what, Vec::new(), Some(subject.name().to_owned())));
    }
    let aggregation = share.map(Aggregation::Share).or(aggregation);
    let rest = words.rest();
    if !rest.text.is_empty() {
        return Err(wrong(&rest, &format!("`{}` is too much", rest.text), Vec::new(), None));
    }
    let aggregation = aggregation.unwrap_or(match &subject {
        Subject::Known(metric) if metric.0.plain == DefaultAggregation::Sum => Aggregation::Sum,
        Subject::Known(_) | Subject::Extra(_) => Aggregation::EachRun,
    });
    Ok(Expectation { text: text.trim().to_owned(), subject, aggregation, operator, bound })
}

/// Parses the regular expression in `log /new election/ <= 3`. It ends at the last slash, so slashes inside need no escape.
fn log_lines(words: &mut Words, name: Word) -> Result<Subject, ParseError> {
    let rest = words.text[words.at..].trim_start();
    let Some((pattern, after)) = rest.strip_prefix('/').and_then(|rest| rest.rsplit_once('/')) else {
        let what = "expected a regular expression between slashes, as in `log /new election/ <= 3`";
        return Err(wrong(&words.rest(), what, Vec::new(), None));
    };
    words.at = words.text.len() - after.len();
    Ok(Subject::Extra(format!("{} /{pattern}/", name.text.to_ascii_lowercase())))
}

/// Parses an optional ending such as `in at least 95% of runs` or `in at most 1% of runs`.
fn share(words: &mut Words) -> Result<Option<Share>, ParseError> {
    let before = words.at;
    if !words.word().is("in") {
        words.at = before;
        return Ok(None);
    }
    let expected = |word: &Word| {
        let forms = ["in at least 95% of runs", "in at most 1% of runs"].map(str::to_owned);
        wrong(word, "expected a share of the runs", forms.to_vec(), None)
    };
    let next = |words: &mut Words, allowed: &[&str]| {
        let word = words.word();
        allowed.iter().position(|text| word.is(text)).ok_or_else(|| expected(&word))
    };
    next(words, &["at"])?;
    let at_least = next(words, &["least", "most"])? == 0;
    let number = words.take(|c| c.is_ascii_digit() || c == '.');
    let percent = number.text.parse::<f64>().ok().filter(|percent| *percent <= 100.0);
    let ppm = (percent.ok_or_else(|| expected(&number))? * 1e4).round() as u32;
    if ppm == if at_least { 0 } else { 1_000_000 } {
        return Err(wrong(&number, "this share is always met", Vec::new(), None));
    }
    ["%", "of", "runs"].iter().try_for_each(|word| next(words, &[word]).map(drop))?;
    Ok(Some(Share { at_least, ppm }))
}

/// Parses the name of a metric and its optional aggregation.
fn subject(name: Word) -> Result<(Subject, Option<Aggregation>), ParseError> {
    let known = |name: &str| find(name).map(|metric| Subject::Known(KnownMetric(metric)));
    if let Some(subject) = known(name.text) {
        return Ok((subject, None));
    }
    let (stem, last) = name.text.rsplit_once('.').unwrap_or(("", name.text));
    if let Some(extra) = name.text.strip_prefix("extra.").filter(|extra| !extra.is_empty()) {
        let aggregated = extra.rsplit_once('.').and_then(|(stem, last)| Some((stem, aggregation(last)?)));
        let (extra, aggregation) = aggregated.map_or((extra, None), |(stem, found)| (stem, Some(found)));
        return Ok((Subject::Extra(extra.to_owned()), aggregation));
    }
    if let (Some(subject), Some(found)) = (known(stem), aggregation(last)) {
        return allowed_on(name, stem, subject, found);
    }
    // Accept the field names of reports too, such as `rpo.writes_max`.
    if let Some((stem, last)) = name.text.rsplit_once('_')
        && let (Some(subject), Some(found)) = (known(stem), aggregation(last))
    {
        return allowed_on(name, stem, subject, found);
    }
    let near_a_metric = nearest(name.text, names().into_iter()).is_some();
    if known(stem).is_some() && !near_a_metric {
        let at = Word { at: name.at + stem.len() + 1, text: last };
        let words: Vec<String> = AGGREGATIONS.iter().map(|(word, _)| (*word).to_owned()).collect();
        let nearest = nearest(last, words.iter().map(String::as_str));
        return Err(wrong(&at, &format!("unknown aggregation `{last}`"), words, nearest));
    }
    Err(unknown_metric(name))
}

/// Returns the name or alias of the metric with which a text begins, as it is written there but without an aggregation.
pub(super) fn leading_metric(text: &str) -> Option<&str> {
    let name = Words { text, at: 0 }.name().text;
    if find(name).is_some() {
        return Some(name);
    }
    let (stem, last) = name.rsplit_once(['.', '_'])?;
    (aggregation(last).is_some() && find(stem).is_some()).then_some(stem)
}

/// Returns the names and aliases of all metrics.
fn names() -> Vec<&'static str> {
    METRICS.iter().flat_map(|metric: &Metric| metric.aliases.iter().copied().chain([metric.name])).collect()
}

/// Rejects an aggregation of a flag, which is true or false in each run and has no percentiles.
fn allowed_on(
    name: Word,
    stem: &str,
    subject: Subject,
    found: Aggregation,
) -> Result<(Subject, Option<Aggregation>), ParseError> {
    match &subject {
        Subject::Known(metric) if metric.0.unit == Unit::Flag => {
            let at = Word { at: name.at + stem.len(), text: &name.text[stem.len()..] };
            let what = format!("`{stem}` is yes or no and has no aggregation");
            Err(wrong(&at, &what, vec![stem.to_owned(), format!("not {stem}")], Some(stem.to_owned())))
        }
        Subject::Known(_) | Subject::Extra(_) => Ok((subject, Some(found))),
    }
}

fn unknown_metric(name: Word) -> ParseError {
    let known: Vec<String> = METRICS.iter().map(|metric| metric.name.to_owned()).collect();
    // For the name of a family of metrics, such as `rpo`, suggest its first member.
    let family = format!("{}.", name.text);
    let first = known.iter().find(|metric| metric.starts_with(&family)).cloned();
    let direct = first.or_else(|| nearest(name.text, names().into_iter()));
    // If only the metric is misspelled, as in `rtp.p99`, keep the aggregation in the suggestion.
    let aggregated = name.text.rsplit_once('.').filter(|(_, last)| aggregation(last).is_some());
    let aggregated =
        aggregated.and_then(|(stem, last)| Some(format!("{}.{last}", nearest(stem, names().into_iter())?)));
    wrong(&name, &format!("unknown metric `{}`", name.text), known, aggregated.or(direct))
}

const AGGREGATIONS: &[(&str, Aggregation)] = &[
    ("min", Aggregation::Min),
    ("max", Aggregation::Max),
    ("mean", Aggregation::Mean),
    ("sum", Aggregation::Sum),
    ("p50", Aggregation::Percentile(500)),
    ("p75", Aggregation::Percentile(750)),
    ("p90", Aggregation::Percentile(900)),
    ("p95", Aggregation::Percentile(950)),
    ("p99", Aggregation::Percentile(990)),
    ("p999", Aggregation::Percentile(999)),
];

fn aggregation(word: &str) -> Option<Aggregation> {
    AGGREGATIONS.iter().find(|(name, _)| *name == word).map(|(_, aggregation)| *aggregation)
}

const OPERATORS: &[(&str, Operator)] = &[
    ("<=", Operator::AtMost),
    ("<", Operator::Below),
    (">=", Operator::AtLeast),
    (">", Operator::Above),
    ("==", Operator::Equal),
    ("!=", Operator::Unequal),
];

/// Parses the operator and the value. A flag may appear without them.
fn comparison(
    words: &mut Words,
    name: Word,
    subject: &Subject,
    negated: bool,
) -> Result<(Operator, f64), ParseError> {
    let unit = match subject {
        Subject::Known(metric) => Some(metric.0.unit),
        Subject::Extra(_) => None,
    };
    if negated && unit != Some(Unit::Flag) {
        let flags =
            METRICS.iter().filter(|metric| metric.unit == Unit::Flag).map(|metric| metric.name.to_owned());
        return Err(wrong(&name, "`not` needs a metric that is yes or no", flags.collect(), None));
    }
    let symbol = words.symbol();
    if unit == Some(Unit::Flag) && (symbol.text.is_empty() || negated) {
        return match symbol.text {
            "" => Ok((Operator::Equal, f64::from(u8::from(!negated)))),
            _ => Err(wrong(&symbol, "`not` stands without a comparison", Vec::new(), None)),
        };
    }
    let Some((_, operator)) = OPERATORS.iter().find(|(name, _)| *name == symbol.text) else {
        let names: Vec<String> = OPERATORS.iter().map(|(name, _)| (*name).to_owned()).collect();
        let meant = match symbol.text {
            "=" | "===" => Some("==".to_owned()),
            "=<" | "≤" => Some("<=".to_owned()),
            "=>" | "≥" => Some(">=".to_owned()),
            "<>" | "~=" | "≠" | "!" => Some("!=".to_owned()),
            _ => None,
        };
        let what = match symbol.text {
            "" => "expected a comparison".to_owned(),
            other => format!("unknown comparison `{other}`"),
        };
        return Err(wrong(&symbol, &what, names, meant));
    };
    Ok((*operator, value(words.word(), unit)?))
}

/// The time units, each with its length in milliseconds.
const TIMES: &[(&str, f64)] =
    &[("us", 0.001), ("ms", 1.0), ("s", 1_000.0), ("m", 60_000.0), ("min", 60_000.0), ("h", 3_600_000.0)];
/// The size units, each with its size in bytes.
const SIZES: &[(&str, f64)] = &[
    ("B", 1.0),
    ("kB", 1e3),
    ("KB", 1e3),
    ("KiB", 1024.0),
    ("MB", 1e6),
    ("MiB", 1_048_576.0),
    ("GB", 1e9),
    ("GiB", 1_073_741_824.0),
];

/// Parses a number with the unit that the metric requires. Zero needs no unit, and a system-specific metric
/// accepts any unit.
fn value(word: Word, unit: Option<Unit>) -> Result<f64, ParseError> {
    if unit == Some(Unit::Flag) {
        return match word.text {
            "true" | "1" => Ok(1.0),
            "false" | "0" => Ok(0.0),
            _ => Err(wrong(&word, "expected yes or no", vec!["true".to_owned(), "false".to_owned()], None)),
        };
    }
    let split = word.text.find(|c: char| !(c.is_ascii_digit() || c == '.')).unwrap_or(word.text.len());
    let (digits, suffix) = word.text.split_at(split);
    let number: f64 = digits.parse().map_err(|_| {
        let what = if word.text.is_empty() {
            "expected a value".to_owned()
        } else {
            format!("`{}` is not a number", word.text)
        };
        wrong(&word, &what, vec![example(unit).to_owned()], None)
    })?;
    let table: Vec<(&str, f64)> = match unit {
        Some(Unit::Time) => TIMES.to_vec(),
        Some(Unit::Bytes) => SIZES.to_vec(),
        Some(Unit::Count | Unit::Flag) => vec![],
        None => TIMES.iter().chain(SIZES).copied().collect(),
    };
    let bare = suffix.is_empty() && (number == 0.0 || matches!(unit, Some(Unit::Count) | None));
    let factor = table.iter().find(|(name, _)| *name == suffix).map(|(_, factor)| *factor);
    factor.or(bare.then_some(1.0)).map(|factor| number * factor).ok_or_else(|| {
        let names: Vec<String> = table.iter().map(|(name, _)| format!("{digits}{name}")).collect();
        let at = Word { at: word.at + split, text: suffix };
        let what = match suffix {
            "" => format!("`{digits}` needs a unit"),
            _ if table.is_empty() => format!("`{digits}` is a plain number here, not `{}`", word.text),
            _ => format!("unknown unit `{suffix}`"),
        };
        let caseless =
            table.iter().find(|(name, _)| name.eq_ignore_ascii_case(suffix)).map(|(name, _)| *name);
        let meant = caseless.map(|name| format!("{digits}{name}"));
        wrong(&at, &what, names, meant.or(table.is_empty().then(|| digits.to_owned())))
    })
}

fn example(unit: Option<Unit>) -> &'static str {
    match unit {
        Some(Unit::Time) => "a duration such as 12s or 250ms",
        Some(Unit::Bytes) => "a size such as 1024B or 64KiB",
        Some(Unit::Count) => "a number",
        Some(Unit::Flag) => "true or false",
        None => "a number, a duration or a size",
    }
}

/// A token and its byte offset in the text.
#[derive(Clone, Copy, Debug)]
struct Word<'a> {
    at: usize,
    text: &'a str,
}

impl Word<'_> {
    fn is(&self, text: &str) -> bool {
        self.text == text
    }
}

struct Words<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Words<'a> {
    /// Skips white space, then consumes characters while `part_of` accepts them.
    fn take(&mut self, part_of: impl Fn(char) -> bool) -> Word<'a> {
        let rest = &self.text[self.at..];
        self.at += rest.len() - rest.trim_start().len();
        let rest = &self.text[self.at..];
        let length = rest.find(|c: char| !part_of(c)).unwrap_or(rest.len());
        let word = Word { at: self.at, text: &rest[..length] };
        self.at += length;
        word
    }

    fn name(&mut self) -> Word<'a> {
        self.take(|c| c.is_alphanumeric() || matches!(c, '_' | '.' | '-'))
    }

    fn symbol(&mut self) -> Word<'a> {
        self.take(|c| !c.is_alphanumeric() && !c.is_whitespace() && !matches!(c, '_' | '.' | '-'))
    }

    fn word(&mut self) -> Word<'a> {
        self.take(|c| !c.is_whitespace())
    }

    fn rest(&mut self) -> Word<'a> {
        let mut word = self.take(|_| true);
        word.text = word.text.trim_end();
        word
    }
}

fn wrong(word: &Word, what: &str, allowed: Vec<String>, suggestion: Option<String>) -> ParseError {
    ParseError { what: what.to_owned(), position: word.at, length: word.text.len(), allowed, suggestion }
}

/// Returns the name closest to `text`, if it is close enough to have been meant. At most a third of its
/// letters may differ, but one edit is always allowed.
pub(crate) fn nearest<'n>(text: &str, names: impl Iterator<Item = &'n str>) -> Option<String> {
    let lower = text.to_lowercase();
    let scored = names.map(|name| (strsim::osa_distance(&lower, &name.to_lowercase()), name));
    let (edits, name) = scored.min_by_key(|(edits, _)| *edits)?;
    (edits <= (name.chars().count() / 3).max(1)).then(|| name.to_owned())
}
