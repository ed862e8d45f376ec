//! Times, percentages and rates as Chaos Mesh writes them.

use crate::Error;
use firedrill_files::input::yaml::Cursor;

/// Parses a duration of Go, such as `1m30s` or `-0.5h`, into µs.
fn micros_of(text: &str) -> Option<i64> {
    let (sign, mut rest) =
        text.strip_prefix('-').map_or((1.0, text.trim_start_matches('+')), |rest| (-1.0, rest));
    let mut total = 0.0;
    while rest != "0" || total > 0.0 {
        let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
        let (number, after) = rest.split_at(rest.find(|c| !is_numeric(c))?);
        let (unit, after) = after.split_at(after.find(is_numeric).unwrap_or(after.len()));
        let units =
            [("ns", 1e-3), ("us", 1.0), ("µs", 1.0), ("ms", 1e3), ("s", 1e6), ("m", 6e7), ("h", 3.6e9)];
        total += number.parse::<f64>().ok()? * units.iter().find(|(name, _)| *name == unit)?.1;
        rest = after;
        if rest.is_empty() {
            break;
        }
    }
    (total < 1e17).then(|| (sign * total).round() as i64)
}

fn taken<T>(
    value: Cursor<'_>,
    parse: impl Fn(&str) -> Option<T>,
    expected: &str,
) -> Result<Option<T>, Error> {
    let parsed =
        |text| parse(text).ok_or_else(|| value.error("this value is invalid", &format!("write {expected}")));
    value.text().filter(|text| !text.is_empty()).map(parsed).transpose()
}

/// Takes a time that may be negative, in µs.
pub(super) fn offset(value: Cursor<'_>) -> Result<Option<i64>, Error> {
    taken(value, micros_of, "a time such as `-10m`")
}

/// Takes a time, in µs.
pub(super) fn micros(value: Cursor<'_>) -> Result<Option<u64>, Error> {
    taken(value, |text| u64::try_from(micros_of(text)?).ok(), "a time such as `90s` or `1m30s`")
}

/// Takes a time, in ms.
pub(super) fn millis(value: Cursor<'_>) -> Result<Option<u64>, Error> {
    Ok(micros(value)?.map(|micros| micros.div_ceil(1_000)))
}

/// Takes a percentage, in parts per million.
pub(super) fn ppm(value: Cursor<'_>) -> Result<Option<u32>, Error> {
    let parse = |text: &str| text.parse::<f64>().ok().filter(|percent| (0.0..=100.0).contains(percent));
    Ok(taken(value, parse, "a percentage from 0 to 100")?.map(|percent| (percent * 1e4).round() as u32))
}

/// Takes a rate of tc, in bytes per second. There, `bps` means bytes and `bit` bits.
pub(super) fn rate(value: Cursor<'_>) -> Result<Option<u64>, Error> {
    let parse = |text: &str| {
        let text = text.trim().to_lowercase();
        let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
        let (prefix, bits) =
            unit.trim().strip_suffix("bps").zip(Some(8)).or(unit.trim().strip_suffix("bit").zip(Some(1)))?;
        let power = ["", "k", "m", "g", "t"].iter().position(|known| *known == prefix)?;
        Some(number.parse::<u64>().ok()?.checked_mul(1_000_u64.pow(power as u32) * bits)? / 8)
            .filter(|bytes| *bytes > 0)
    };
    taken(value, parse, "a rate such as `1mbps` or `512kbit`")
}

/// Returns the time from one start of a schedule to the next in ms, if it is constant and less than an hour.
pub(super) fn period(cron: &str) -> Option<u64> {
    if let Some(every) = cron.strip_prefix("@every ") {
        return u64::try_from(micros_of(every.trim())? / 1_000).ok().filter(|ms| *ms > 0);
    }
    let step = |field: &str| {
        if field == "*" {
            Some(1)
        } else {
            field.strip_prefix("*/")?.parse::<u8>().ok().filter(|step| *step > 0)
        }
    };
    match cron.split_whitespace().collect::<Vec<_>>()[..] {
        [minutes, "*", "*", "*", "*"] => step(minutes).map(|step| u64::from(step) * 60_000),
        _ => None,
    }
}

/// Writes a time for a scenario.
pub(super) fn text(micros: u64) -> String {
    match micros {
        _ if micros.is_multiple_of(1_000_000) => format!("{}s", micros / 1_000_000),
        _ if micros.is_multiple_of(1_000) => format!("{}ms", micros / 1_000),
        _ => format!("{micros}us"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_go_reads_them() {
        let valid = [
            ("0", 0),
            ("1m30s", 90_000_000),
            ("-10m100ns", -600_000_000),
            ("1.5h", 5_400_000_000),
            ("10ms", 10_000),
        ];
        for (text, micros) in valid {
            assert_eq!(micros_of(text), Some(micros), "{text}");
        }
        for text in ["", "10", "1d", "s", "1 s", "1m0", "99999999999999h"] {
            assert_eq!(micros_of(text), None, "{text}");
        }
    }

    #[test]
    fn only_regular_schedules_have_a_period() {
        let crons = ["@every 90s", "*/2 * * * *", "* * * * *", "0 3 * * *", "@hourly"];
        assert_eq!(crons.map(period), [Some(90_000), Some(120_000), Some(60_000), None, None]);
    }
}
