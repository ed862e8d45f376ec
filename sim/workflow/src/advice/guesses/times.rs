//! Finds the settings of a role that may be times, and shortens them.

use super::{Candidate, Role, words_of};
use firedrill_gallery::profiles::edit::{Edit, Written};
use firedrill_reports::result::cover::Guilty;

/// A number without a unit is a time if its name has a word that begins with one of these.
const OF_TIMES: [&str; 12] = [
    "after",
    "backoff",
    "delay",
    "downinter",
    "inter",
    "lease",
    "period",
    "second",
    "sleep",
    "time",
    "ttl",
    "wait",
];
/// The search tries this many times that no file sets.
const DEFAULTS_MAX: usize = 3;

/// An outage that is too long, in seconds.
#[derive(Clone, Copy, Debug)]
pub(in crate::advice) struct Delay {
    pub lasted: f64,
    /// Whether it ended by itself. Otherwise any longer time can be its reason.
    pub has_ended: bool,
    pub limit: f64,
}

/// A value such as `20`, `500ms` or `PT30S`.
#[derive(Debug, PartialEq)]
struct Time<'a> {
    prefix: &'a str,
    number: u64,
    unit: &'a str,
    seconds: f64,
    /// Whether it is the period of a sign of life, which may come at any rate.
    is_pulse: bool,
}

impl<'a> Time<'a> {
    fn read(name: &str, value: &'a str) -> Option<Time<'a>> {
        let word = value.rsplit(' ').next()?;
        let (prefix, rest) = word.split_at(if word.starts_with("PT") { 2 } else { 0 });
        let (digits, unit) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len()));
        let number: u64 = digits.parse().ok()?;
        let words = words_of(name);
        let has = |starts: &[&str]| words.iter().any(|word| starts.iter().any(|it| word.starts_with(it)));
        let is_timeout = name.to_lowercase().contains("timeout");
        let is_named = has(&OF_TIMES) || is_timeout;
        let factor = match unit {
            "ms" => 1e-3,
            "s" | "S" | "sec" => 1.0,
            "min" => 60.0,
            "m" | "M" if is_named => 60.0,
            // Servers differ in the unit of a bare number. Hardly anybody writes a thousand seconds.
            "" if is_named && (number >= 1_000 || has(&["milli", "ms"])) => 1e-3,
            "" if is_named => 1.0,
            _ => return None,
        };
        let is_pulse = has(&["heartbeat", "keepalive"]) && !is_timeout;
        Some(Time { prefix, number, unit, seconds: number as f64 * factor, is_pulse })
    }

    /// No timeout falls below a second, because a healthy machine or network often stalls for less.
    fn divided_by(&self, divisor: u64) -> String {
        let divisor = if self.is_pulse { divisor as f64 } else { (divisor as f64).min(self.seconds) };
        let (number, unit) = match self.unit {
            "m" | "min" => (60 * self.number, "s"),
            "M" => (60 * self.number, "S"),
            unit => (self.number, unit),
        };
        format!("{}{}{unit}", self.prefix, ((number as f64 / divisor) as u64).max(1))
    }
}

impl Delay {
    /// Returns a round divisor that brings a wait well below the limit.
    fn divisor(self, longest: f64) -> u64 {
        let wait = if self.has_ended { self.lasted } else { self.lasted.max(longest) };
        [2, 5, 10, 20, 50].into_iter().find(|it| wait / *it as f64 <= self.limit / 2.0).unwrap_or(100)
    }

    fn may_be_due_to(self, time: &Time<'_>) -> bool {
        time.seconds > 1.0 && time.seconds <= if self.has_ended { 10.0 * self.lasted } else { 3_600.0 }
    }

    /// It is 0 for a time that equals the outage.
    fn distance(self, time: &Time<'_>) -> u64 {
        ((time.seconds / self.lasted).ln().abs() * 1e3) as u64
    }
}

impl Role<'_> {
    /// Returns the trials that shorten the times of this role. The likeliest time comes alone. Then all written times
    /// shrink by one factor, because servers demand that some keep their proportions. The likeliest one then shrinks further, because
    /// its first value may race with another timer. The defaults come last.
    pub(in crate::advice) fn shorter_times(&self, delay: Delay) -> Vec<Vec<Candidate>> {
        let settings = self.settings();
        let own = settings.iter().filter(|it| !self.is_identity(it));
        let mut times = Vec::from_iter(own.filter_map(|it| Some((*it, Time::read(&it.name, &it.value)?))));
        times.retain(|(_, time)| delay.may_be_due_to(time));
        times.sort_by_key(|(_, time)| delay.distance(time));
        let shorter = |longest: f64, count: usize, extra: u64| {
            let change = |(setting, time): &(&Written, Time<'_>)| {
                let to = time.divided_by(extra * delay.divisor(longest));
                let change = format!("Lower `{}` to {to}.", self.shown(setting));
                self.candidate(change, setting.assignment(&to), self.guilty(setting))
            };
            Vec::from_iter(times.iter().take(count).filter_map(change))
        };
        let longest = |count: usize| times.iter().take(count).fold(0.0, |most, (_, it)| it.seconds.max(most));
        let written =
            [(1, 1), (times.len(), 1), (1, 2)].map(|(count, extra)| shorter(longest(count), count, extra));

        let is_written = |name: &str| settings.iter().any(|it| words_of(&it.name).ends_with(&words_of(name)));
        let told = self.peers.members.iter().take(1).flat_map(|(_, container)| &container.settings);
        let mut defaults =
            Vec::from_iter(told.filter_map(|(name, value)| Some((name, value, Time::read(name, value)?))));
        defaults.retain(|(name, _, time)| {
            !is_written(name) && delay.has_ended && (0.25..=1.25).contains(&(time.seconds / delay.lasted))
        });
        defaults.sort_by_key(|(_, _, time)| delay.distance(time));
        let default = |(name, value, time): &(&String, &String, Time<'_>)| {
            let name = self.spelled(name);
            let to = time.divided_by(delay.divisor(time.seconds));
            let guilty = Guilty { setting: format!("{name} {value}"), ..Guilty::default() };
            Some(vec![self.candidate(format!("Set `{name} {to}`."), Edit::of_option(&name, &to), guilty)?])
        };
        written.into_iter().chain(defaults.iter().filter_map(default).take(DEFAULTS_MAX)).collect()
    }

    /// The stored names of options have hyphens. The user's other settings show whether the server wants underscores.
    pub(in crate::advice) fn spelled(&self, option: &str) -> String {
        let known = &self.peers.members[0].1.settings;
        let has_underscores = |name: &str| name.contains('_') && known.contains_key(&name.replace('_', "-"));
        let wants_underscores = self.settings().iter().any(|it| has_underscores(&it.name));
        if wants_underscores { option.replace('-', "_") } else { option.to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_known_by_its_unit_or_its_name_and_keeps_its_spelling() {
        let fifth = |name, value| Time::read(name, value).map(|it| (it.seconds, it.divided_by(5)));
        for (name, value, seconds, shorter) in [
            ("SETTLE_SECONDS", "20", 20.0, "4"),
            ("sentinel failover-timeout", "shop 10000", 10.0, "2000"),
            ("inter", "3s", 3.0, "1s"),
            ("cluster-node-timeout", "3000", 3.0, "1000"),
            ("heartbeat-interval", "2000", 2.0, "400"),
            ("heartbeat_timeout", "2000", 2.0, "1000"),
            ("lease", "1500ms", 1.5, "1000ms"),
            ("timeout check", "1m", 60.0, "12s"),
            ("evs.suspect_timeout", "PT30S", 30.0, "PT6S"),
        ] {
            assert_eq!(fifth(name, value), Some((seconds, shorter.to_owned())));
        }
        assert_eq!(
            [fifth("maxconn", "200"), fifth("buffer", "32M"), fifth("wait", "yes")],
            [None, None, None]
        );
    }

    #[test]
    fn the_divisor_leaves_half_of_the_limit_for_other_steps() {
        let delay = Delay { lasted: 26.0, has_ended: true, limit: 15.0 };
        assert_eq!([delay.divisor(300.0), Delay { has_ended: false, ..delay }.divisor(300.0)], [5, 50]);
    }
}
