//! Formats figures and names for people. All crates share these functions, so that a figure reads the same everywhere.

/// Formats a duration that is given in ms, with about three digits.
pub fn duration(value: f64) -> String {
    let size = value.abs();
    // Limits lie half a printed digit below the next unit, so that no value is printed as `1000 ms`.
    if size == 0.0 {
        "0 ms".to_owned()
    } else if size < 9.995 {
        format!("{value:.2} ms")
    } else if size < 999.5 {
        format!("{value:.0} ms")
    } else if size < 9_995.0 {
        format!("{:.2} s", value / 1_000.0)
    } else if size < 119_950.0 {
        format!("{:.1} s", value / 1_000.0)
    } else {
        let seconds = (value / 1_000.0).round() as i64;
        format!("{} min {:02} s", seconds / 60, seconds.abs() % 60)
    }
}

/// Formats a duration that is compared with a bound. It gets more digits where rounding would make the two look equal.
pub(crate) fn duration_beside(value: f64, bound: f64) -> String {
    if value == bound || duration(value) != duration(bound) {
        return duration(value);
    }
    let (scale, unit) = if value >= 1_000.0 { (1_000.0, "s") } else { (1.0, "ms") };
    let with = |decimals: usize, ms: f64| format!("{:.decimals$} {unit}", ms / scale);
    let decimals = (1..6).find(|decimals| with(*decimals, value) != with(*decimals, bound));
    with(decimals.unwrap_or(6), value)
}

/// Formats the two ends of an operation in seconds: to the millisecond, or finer where they would look equal.
pub(crate) fn interval(from_ms: f64, to_ms: f64) -> String {
    let decimals = if to_ms > from_ms && to_ms - from_ms < 1.0 { 6 } else { 3 };
    format!("from {:.decimals$} s to {:.decimals$} s", from_ms / 1e3, to_ms / 1e3)
}

/// Printed wherever there is no figure. A report never shows 0 for something that was not measured.
pub const NOT_MEASURED: &str = "not measured";

/// A time in milliseconds with the unit that suits its size.
pub fn ms(value: f64) -> String {
    if !value.is_finite() {
        return NOT_MEASURED.to_owned();
    }
    duration(value)
}

/// A count with thousands separated by commas.
pub fn count(value: u64) -> String {
    let digits = value.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// A count and its noun, in the plural where it belongs.
pub fn plural(value: u64, noun: &str) -> String {
    let ending = if value == 1 { "" } else { "s" };
    format!("{} {noun}{ending}", count(value))
}

/// The size of a database, in the units of `--data-size`.
pub fn data_size(bytes: u64) -> String {
    let power = (bytes.max(1).ilog2() as usize / 10).min(4);
    let value = bytes as f64 / (1_u64 << (10 * power)) as f64;
    let rounded = if value < 100.0 { (value * 10.0).round() / 10.0 } else { value.round() };
    format!("{rounded} {}", ["B", "KiB", "MiB", "GiB", "TiB"][power])
}

/// Whether a character changes the order in which the text around it is shown. These are Unicode's `Bidi_Control`.
pub fn is_direction_control(c: char) -> bool {
    matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Whether a character acts on a terminal or on the direction of text, instead of being shown.
pub fn is_unprintable(c: char) -> bool {
    c.is_control() || is_direction_control(c)
}

/// Text for a terminal or a log: control characters (escape codes among them) and direction controls become visible.
pub fn printable(text: &str) -> String {
    text.chars().map(|c| if is_unprintable(c) { '\u{fffd}' } else { c }).collect()
}

/// Text as a shell takes it for one word: what is printed as a command can be pasted.
pub fn shell_word(text: &str) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "_./=,:+-%@".contains(letter);
    match !text.is_empty() && text.chars().all(is_plain) {
        true => text.to_owned(),
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}

/// A number with at most three decimals and no trailing zeros.
pub fn number(value: f64) -> String {
    if !value.is_finite() {
        return NOT_MEASURED.to_owned();
    }
    let text = format!("{value:.3}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Joins items as a sentence does: `a, b and c`.
pub fn listed(items: &[impl AsRef<str>]) -> String {
    let items: Vec<&str> = items.iter().map(AsRef::as_ref).collect();
    match items.split_last() {
        Some((last, rest @ [_, ..])) => format!("{} and {last}", rest.join(", ")),
        _ => items.concat(),
    }
}

/// Begins the warning about a part that no drill tests, such as a second database. The verdict repeats it up to its first bracket.
pub const UNTESTED_DATABASE: &str = "no drill tests ";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_rounded_unless_it_would_look_like_its_bound() {
        let shown = [42_794.0, 10_004.0, 10_000.0, 9_999.6].map(|value| duration_beside(value, 10_000.0));
        assert_eq!(shown, ["42.8 s", "10.004 s", "10.0 s", "9.9996 s"]);
        assert_eq!(duration_beside(25.2, 25.0), "25.2 ms");
    }

    #[test]
    fn the_ends_of_a_short_operation_differ() {
        assert_eq!(interval(28_350.777, 28_352.734), "from 28.351 s to 28.353 s");
        assert_eq!(interval(1_000.1, 1_000.3), "from 1.000100 s to 1.000300 s");
    }
}
