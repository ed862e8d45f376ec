//! Writes the numbers, booleans and dates without quotes as Compose hands them on, which is as Go prints their values.

use firedrill_files::input::yaml::{Node, Style, Value};

/// Rewrites the values of `environment`, and the numbers in the lists that take both numbers and texts.
pub(crate) fn respell(service: &mut Node) {
    for (key, field) in service.fields_mut().into_iter().flatten() {
        match (key.as_str(), &mut field.value) {
            ("environment", Value::Map(fields)) => fields.values_mut().for_each(respell_scalar),
            ("group_add" | "expose" | "ports", Value::List(items)) => {
                items.iter_mut().for_each(respell_scalar)
            }
            _ => {}
        }
    }
}

fn respell_scalar(node: &mut Node) {
    if let Value::Scalar(text, Style::Plain) = &node.value
        && let Some(text) = printed(text)
    {
        node.value = Value::Scalar(text, Style::Quoted);
    }
}

/// Returns `None` for a text, which includes `yes` and `no`.
fn printed(text: &str) -> Option<String> {
    match text {
        "true" | "True" | "TRUE" | "false" | "False" | "FALSE" => Some(text.to_lowercase()),
        _ if text.starts_with('.') => float(text),
        _ if text.starts_with(|first: char| first.is_ascii_digit() || "+-".contains(first)) => {
            let number = text.replace('_', "");
            time(text).or_else(|| integer(&number)).or_else(|| float(&number))
        }
        _ => None,
    }
}

/// Returns the decimal form of an integer with the prefix `0x`, `0o`, `0b`, `0` or none. It is `None` for any other
/// text, and beyond 64 bits.
fn integer(text: &str) -> Option<String> {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text).to_lowercase();
    let prefixed = |(prefix, base)| Some((digits.strip_prefix(prefix)?, base));
    let (digits, base) =
        [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)].into_iter().find_map(prefixed)?;
    // The parser would accept a second sign here.
    if digits.starts_with('+') {
        return None;
    }
    let size = u64::from_str_radix(digits, base).ok()?;
    match text.starts_with('-') {
        true => 0i64.checked_sub_unsigned(size).map(|number| number.to_string()),
        false => Some(size.to_string()),
    }
}

fn float(text: &str) -> Option<String> {
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite())?;
    let scientific = format!("{number:e}");
    let (digits, exponent) = scientific.split_once('e')?;
    Some(match exponent.parse::<i32>().ok()? {
        -4..6 => number.to_string(),
        exponent => format!("{digits}e{exponent:+03}"),
    })
}

/// Reads three numbers with a separator between them. Only the first may have more than two digits.
fn three_numbers(text: &str, separator: char, first_digits: usize) -> Option<[u32; 3]> {
    let number = |(at, part): (usize, &str)| {
        let fits = part.len() <= if at == 0 { first_digits } else { 2 };
        if fits && !part.starts_with('+') { part.parse().ok() } else { None }
    };
    text.split(separator).enumerate().map(number).collect::<Option<Vec<u32>>>()?.try_into().ok()
}

/// Reads a date, a date with a time after a space, or a date with a `T`, a time and a zone.
fn time(text: &str) -> Option<String> {
    let (date, rest) = text.split_at(text.find(['T', 't', ' ']).unwrap_or(text.len()));
    if date.find('-') != Some(4) {
        return None;
    }
    let [year, month, day] = three_numbers(date, '-', 4)?;
    let (clock, zone) = match rest.chars().next() {
        None => ("0:0:0", "Z"),
        Some(' ') => (rest.trim_start(), "Z"),
        Some(_) => rest[1..].split_at(rest[1..].find(['Z', '+', '-'])?),
    };
    let (clock, fraction) = clock.split_once(['.', ',']).unwrap_or((clock, "0"));
    let [hour, minute, second] = three_numbers(clock, ':', 2)?;
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let lengths = [31, 28 + u32::from(is_leap), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
    let days = *lengths.get((month as usize).checked_sub(1)?)?;
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if !(1..=days).contains(&day) || hour > 23 || minute > 59 || second > 59 || !is_digits(fraction) {
        return None;
    }
    let zone = match (zone, zone.replace(':', "")) {
        ("Z" | "+00:00" | "-00:00", _) => "+0000 UTC".to_owned(),
        (_, offset) if zone.find(':') == Some(3) && zone.len() == 6 && is_digits(&offset[1..]) => {
            format!("{offset} {offset}")
        }
        _ => return None,
    };
    let fraction = format!(".{fraction:.9}");
    let fraction = fraction.trim_end_matches('0').trim_end_matches('.');
    Some(format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}{fraction} {zone}"))
}

#[cfg(test)]
mod tests {
    use super::printed;

    #[test]
    fn numbers_and_dates_are_printed_as_by_compose() {
        for (text, expected) in [
            ("1e3", "1000"),
            ("1000000.0", "1e+06"),
            ("0.00001", "1e-05"),
            ("-0x1F", "-31"),
            ("0", "0"),
            ("089", "89"),
            ("1_0.50", "10.5"),
            ("18446744073709551616", "1.8446744073709552e+19"),
            ("2024-1-2", "2024-01-02 00:00:00 +0000 UTC"),
            ("2024-01-01t10:00:00.500+02:00", "2024-01-01 10:00:00.5 +0200 +0200"),
        ] {
            assert_eq!(printed(text).as_deref(), Some(expected), "{text}");
        }
        for text in ["yes", "1.2.3", "1e999", "0x", "_1", "-inf", "1:30", "2024-02-30", "2024-01-01T10:00:00"]
        {
            assert_eq!(printed(text), None, "{text}");
        }
    }
}
