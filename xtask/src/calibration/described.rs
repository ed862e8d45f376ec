//! Derives a scenario from the settings that a measured set states. The sources are the set's name and description,
//! which use the servers' own option names, and its samples.
//!
//! If a setting is not understood, this module reports it and the set is skipped, because a guessed setting would make
//! the comparison worthless.

use super::UnusableSet;
use super::measured::{Disk, Noise, Set};
use firedrill_engine::scenario::{Loaded, Scenario, load_text};
use firedrill_systems::SystemConfig;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Acknowledgements a second of a writer that sleeps for 5 ms after each one, where the set does not show its own.
const WRITES_PER_SECOND: f64 = 190.0;
/// What is left of that time for the answer, in seconds: on loopback, as the model has it.
const ANSWERED_IN: f64 = 0.0002;
/// For how long the measuring programs stopped a process, and how much later than `down-after` they restarted a killed one:
/// after the failover.
const STOPPED_FOR: &str = "14s";
const RESTARTED_AFTER_MS: f64 = 2777.0;
/// A process that is started again 0.2 s after it was killed answers 10 ms later.
const REBORN_AFTER: &str = "210ms";
/// The sentinels are started after the data nodes, and the writer after them.
const SENTINELS_START_SECONDS: f64 = 5.0;
const WRITER_STARTS_SECONDS: f64 = 7.5;
/// How many seconds old the sentinels were when the fault struck, at least and at most, where the set does not show it.
const SENTINELS_AGE: (f64, f64) = (3.0, 8.0);
/// When the writer starts whose every write is lost, and for how long it had written where the set does not show it.
const REBORN_LOAD_SECONDS: f64 = 9.0;
const WRITTEN_FOR: (f64, f64) = (0.5, 1.5);
/// The disk where a set does not show it, on a machine of the kind that the sets were measured on, with other work. What
/// Valkey's way to write `nodes.conf` takes beside the sync of the file (a new file, a rename, a sync of the folder) was 0.9 ms:
/// median of 500 saves beside a build.
const DISK: Disk = Disk { file: (0.002, 0.018), folder: 0.001 };
/// How long a node of a cluster is at work when a shard has a new primary, between system calls: 1.5 ms alone, and 3 ms (median
/// of 30) as all nodes of a machine with two cores do it at once.
const CLAIM_WORK: &str = "3ms";
/// A CONFIG REWRITE there.
const CONFIG_REWRITE: &str = "20ms";
/// More nodes of a kind than this are no topology but a timeout before the name of a command.
const NODES_MAX: u64 = 100;
/// Isolation where the set does not say for how long.
const ISOLATED_SECONDS: f64 = 15.0;

/// What is done to the primary, or asked of its replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Kill,
    KillAndRestart,
    Reborn,
    Stop,
    Terminate,
    Isolate,
    /// An operator's command: to a sentinel, or to the replica of a cluster.
    Command(&'static str),
}

/// Faults by what their names in the sets contain; the first that fits counts.
const FAULTS: [(&str, Fault); 18] = [
    ("isolat", Fault::Isolate),
    ("sentinel_failover", Fault::Command("sentinel failover mymaster")),
    ("sentinel failover", Fault::Command("sentinel failover mymaster")),
    ("reborn", Fault::Reborn),
    ("without persistence", Fault::Reborn),
    ("kill_restart", Fault::KillAndRestart),
    ("takeover", Fault::Command("cluster failover takeover")),
    ("mf_force", Fault::Command("cluster failover force")),
    ("failover force", Fault::Command("cluster failover force")),
    ("sigterm", Fault::Terminate),
    ("term", Fault::Terminate),
    ("shutdown", Fault::Terminate),
    ("mf", Fault::Command("cluster failover")),
    ("cluster failover", Fault::Command("cluster failover")),
    ("sigstop", Fault::Stop),
    ("stop", Fault::Stop),
    ("freeze", Fault::Stop),
    ("kill", Fault::Kill),
];

/// The scenario that the set describes, or what is not understood.
pub fn scenario(set: &Set, noise: &Noise) -> Result<Loaded, UnusableSet> {
    if let Some(whole) = &set.scenario {
        let mut whole = whole.clone();
        whole["timer_lateness"] = noise.lateness();
        return made(&whole, &set.id);
    }
    let stated = Stated::read(set)?;
    let (system, load) = match stated.is_cluster() {
        true => (stated.cluster()?, stated.load(None)),
        false => (stated.sentinel()?, stated.load(Some(WRITER_STARTS_SECONDS))),
    };
    let network = match stated.fault {
        Fault::Isolate => {
            json!({"latency": {"p50": "50us", "p99": "400us"}, "syn_linear_timeouts": 4})
        }
        _ => json!({"latency": {"p50": "50us", "p99": "400us"}}),
    };
    let mut probe = json!({"every": "5ms", "deadline": "250ms"});
    if stated.is_cluster() {
        // The second measured writer: only the first one wrote to the shard with the fault.
        probe["shard"] = json!(1);
    }
    let (heal, end) = stated.times();
    let disk = stated.disk();
    let scenario = json!({
        "version": 1,
        "name": format!("calibration/{}", set.id),
        "story": set.description,
        "system": system,
        "network": network,
        "disk": {"sync": {"p50": micros(disk.file.0), "p99": micros(disk.file.1)}},
        "timer_lateness": noise.lateness(),
        "workload": {"append": load},
        "probe": probe,
        "duration": seconds(end),
        "heal_at": seconds(heal),
        "faults": stated.faults(),
        "linearizability_budget": 0,
        "seeds": "1..100",
    });
    made(&scenario, &set.id)
}

fn made(scenario: &Value, id: &str) -> Result<Loaded, UnusableSet> {
    let text = serde_json::to_string_pretty(scenario).expect("a value is JSON");
    Ok(load_text(&text, id)?)
}

/// The scenario once for each age of the sentinels, with the fault at that age. They send their PINGs nearly together, so the
/// age decides how soon after the last one a primary falls silent.
pub fn of_ages(loaded: &Loaded, ages: &[f64]) -> Vec<Scenario> {
    let of_age = |age: &f64| {
        let SystemConfig::Sentinel(system) = SystemConfig::of(&loaded.scenario) else { return None };
        let mut whole: Value = serde_json::from_str(&loaded.text).ok()?;
        let fault = whole["faults"].as_array_mut().filter(|faults| faults.len() == 1)?.pop()?;
        let at = micros(system.sentinels_start.0.as_secs_f64() + age);
        whole["faults"] = json!([with_time(fault, &at)]);
        Some(load_text(&whole.to_string(), &loaded.path).ok()?.scenario)
    };
    let aged: Vec<Scenario> = ages.iter().filter_map(of_age).collect();
    if aged.is_empty() { vec![loaded.scenario.clone()] } else { aged }
}

/// What a set says of itself.
struct Stated<'a> {
    set: &'a Set,
    words: Vec<String>,
    /// Lines of the data nodes' configuration.
    directives: BTreeMap<String, String>,
    fault: Fault,
}

impl<'a> Stated<'a> {
    fn read(set: &'a Set) -> Result<Self, UnusableSet> {
        let text = plain_numbers(&format!("{} {}", set.id, set.description).to_lowercase());
        let word = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        let words: Vec<String> = text
            .split(|c| !word(c))
            .map(|word| word.trim_matches(['.', '-']).to_owned())
            .filter(|word| !word.is_empty())
            .collect();
        let fault = fault_of(&text, &words).ok_or(UnusableSet::NoFault)?;
        Ok(Stated { set, words, directives: directives(&set.description), fault })
    }

    fn is_cluster(&self) -> bool {
        let of_clusters = |word: &String| word.contains("cluster") || word.ends_with("node-timeout");
        self.words.iter().any(of_clusters) && !self.words.iter().any(|word| word.contains("sentinel"))
    }

    fn has(&self, word: &str) -> bool {
        self.words.iter().any(|said| said == word)
    }

    /// The number after any of these words, or that of a sample under this name.
    fn number(&self, names: &[&str], sample: &str) -> Option<f64> {
        let after = |at: usize| self.words.get(at + 1)?.parse().ok();
        let named =
            |(at, word): (usize, &String)| names.contains(&word.as_str()).then(|| after(at)).flatten();
        self.words.iter().enumerate().find_map(named).or_else(|| self.set.number(sample))
    }

    /// The same for a time, in milliseconds, the unit of the servers' own settings: `1000`, `1000 ms`, `1 s` or `1s`.
    fn time(&self, names: &[&str], sample: &str) -> Option<f64> {
        let after = |at: usize| {
            let said = self.words.get(at + 1)?;
            let digits = said.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(said.len());
            let (number, unit) = said.split_at(digits);
            let next = self.words.get(at + 2).map_or("", String::as_str);
            let millis = match if unit.is_empty() { next } else { unit } {
                "s" | "sec" | "secs" | "second" | "seconds" => 1_000.0,
                "min" | "minute" | "minutes" => 60_000.0,
                _ => 1.0,
            };
            Some(number.parse::<f64>().ok()? * millis)
        };
        let named =
            |(at, word): (usize, &String)| names.contains(&word.as_str()).then(|| after(at)).flatten();
        self.words.iter().enumerate().find_map(named).or_else(|| self.set.number(sample))
    }

    /// The number of nodes before any of these words; `failover-timeout 6000: SENTINEL FAILOVER` counts no sentinels.
    fn count(&self, names: &[&str]) -> Option<u64> {
        let before = |at: usize| self.words.get(at.checked_sub(1)?)?.parse().ok();
        let named =
            |(at, word): (usize, &String)| names.contains(&word.as_str()).then(|| before(at)).flatten();
        self.words.iter().enumerate().filter_map(named).find(|count| *count <= NODES_MAX)
    }

    /// `down-after-milliseconds` or `cluster-node-timeout`, from the words, a sample, or the id (`da5000`, `nt5000`).
    fn timeout(&self) -> Option<f64> {
        let (names, sample, short): (&[&str], _, _) = match self.is_cluster() {
            true => (&["cluster-node-timeout", "node-timeout", "parameter"], "node_timeout_ms", "nt"),
            false => (&["down-after", "down-after-milliseconds", "parameter"], "down_after_ms", "da"),
        };
        let in_id = || self.set.id.split(['-', '_']).find_map(|part| part.strip_prefix(short)?.parse().ok());
        self.time(names, sample).or_else(in_id)
    }

    /// The value of a directive; taking it marks it as understood.
    fn take(directives: &mut BTreeMap<String, String>, name: &str) -> Option<String> {
        directives.remove(name)
    }

    fn disk(&self) -> Disk {
        self.set.disk().unwrap_or(DISK)
    }

    // --- systems ---

    fn sentinel(&self) -> Result<Value, UnusableSet> {
        let down_after = self.timeout().ok_or(UnusableSet::NoTimeout("down-after-milliseconds"))?;
        let failover_timeout = self.time(&["failover-timeout"], "failover_timeout_ms").unwrap_or(6000.0);
        let mut directives = self.directives.clone();
        let mut data =
            json!({"persistence": "nothing", "sync_delay": "0s", "config_rewrite": CONFIG_REWRITE});
        if let Some(count) = Self::take(&mut directives, "min-replicas-to-write") {
            data["min_replicas"] = json!(count.parse::<u32>().unwrap_or(0));
        }
        for (directive, key) in [
            ("min-replicas-max-lag", "min_replicas_max_lag"),
            ("shutdown-timeout", "shutdown_timeout"),
            ("repl-timeout", "repl_timeout"),
        ] {
            if let Some(value) = Self::take(&mut directives, directive) {
                data[key] = json!(format!("{value}s"));
            }
        }
        all_understood(&directives)?;
        let mut client = json!({"retry": "5ms", "connect_timeout": "250ms"});
        if self.fault == Fault::Isolate {
            client["without_sentinel"] = json!(1);
        }
        let mut system = json!({
            "quorum": self.number(&["quorum"], "quorum").unwrap_or(2.0) as u64,
            "down_after": millis(down_after),
            "failover_timeout": millis(failover_timeout),
            "sentinels_start": seconds(SENTINELS_START_SECONDS),
            "data": data,
            "client": client,
        });
        if self.is_valkey() {
            system["version"] = json!("valkey-9");
        }
        for (key, names, default) in
            [("replicas", ["replicas", "replica"], 2), ("sentinels", ["sentinels", "sentinel"], 3)]
        {
            let count = self.count(&names).unwrap_or(default);
            if count != default {
                system[key] = json!(count);
            }
        }
        if self.has("near") {
            system["placement"] = json!("with_data");
        }
        Ok(json!({"sentinel": system}))
    }

    fn cluster(&self) -> Result<Value, UnusableSet> {
        let timeout = self.timeout().ok_or(UnusableSet::NoTimeout("cluster-node-timeout"))?;
        let mut directives = self.directives.clone();
        let mut system = json!({
            "shards": self.count(&["primaries", "masters", "shards"]).unwrap_or(3),
            "replicas": self.count(&["replica", "replicas"]).unwrap_or(1),
            "persistence": "none",
            "repl_diskless_sync_delay": "0s",
            "version": self.version(),
            "node_timeout": millis(timeout),
            "claim_work": CLAIM_WORK,
            "client": {"asks_in_turn": true},
        });
        if self.is_valkey() {
            system["config_save"] = json!(micros(self.disk().folder));
        }
        let hands_over =
            Self::take(&mut directives, "shutdown-on-sigterm").is_some_and(|how| how.contains("failover"));
        let before_release =
            Self::take(&mut directives, "auto-failover-on-shutdown").is_some_and(|on| on == "yes");
        if before_release {
            system["hand_over"] = json!("force-largest");
        } else if hands_over || (self.has("failover") && self.has("shutdown")) {
            system["hand_over"] = json!("force");
        }
        for (directive, key, unit) in [
            ("shutdown-timeout", "shutdown_timeout", "s"),
            ("repl-ping-replica-period", "repl_ping_period", "s"),
            ("min-replicas-max-lag", "min_replicas_max_lag", "s"),
            ("cluster-manual-failover-timeout", "manual_failover_timeout", "ms"),
        ] {
            if let Some(value) = Self::take(&mut directives, directive) {
                system[key] = json!(format!("{value}{unit}"));
            }
        }
        for (directive, key) in [
            ("min-replicas-to-write", "min_replicas_to_write"),
            ("cluster-replica-validity-factor", "replica_validity_factor"),
        ] {
            if let Some(value) = Self::take(&mut directives, directive) {
                system[key] = json!(value.parse::<u32>().unwrap_or(0));
            }
        }
        for (directive, key) in [
            ("cluster-require-full-coverage", "require_full_coverage"),
            ("cluster-allow-reads-when-down", "allow_reads_when_down"),
        ] {
            if let Some(value) = Self::take(&mut directives, directive) {
                system[key] = json!(value == "yes");
            }
        }
        all_understood(&directives)?;
        Ok(json!({"cluster": system}))
    }

    fn is_valkey(&self) -> bool {
        self.words.iter().any(|word| word.contains("valkey")) || self.set.text("server") == Some("valkey")
    }

    /// Whose rules: by the version that the words name.
    fn version(&self) -> &'static str {
        let eighth = self.words.iter().any(|word| word.starts_with("valkey-8") || word.contains("pr1091"));
        match (self.is_valkey(), eighth) {
            (false, _) => "redis-7.0",
            (true, true) => "valkey-8",
            (true, false) => "valkey-9",
        }
    }

    // --- faults, and when ---

    /// When all faults are healed, and the end, in seconds.
    fn times(&self) -> (f64, f64) {
        let timeout = self.timeout().unwrap_or(1000.0) / 1000.0;
        let struck = 22.0;
        let healed = struck + self.isolated_seconds().max(14.0) + 3.0 * timeout;
        (healed, healed + 20.0)
    }

    fn isolated_seconds(&self) -> f64 {
        self.set.number("isolation_s").unwrap_or(ISOLATED_SECONDS)
    }

    /// When the fault strikes.
    fn strikes(&self) -> String {
        if self.is_cluster() {
            return "12s..22s".to_owned();
        }
        let (youngest, oldest) = self.set.sentinels_age().unwrap_or(SENTINELS_AGE);
        let at = |age: f64| seconds((SENTINELS_START_SECONDS + age).max(WRITER_STARTS_SECONDS));
        format!("{}..{}", at(youngest), at(oldest))
    }

    fn faults(&self) -> Value {
        let at = self.strikes();
        let primary = if self.is_cluster() { "node-1" } else { "primary" };
        let strike = match self.fault {
            Fault::Kill => json!({"crash": {"target": primary, "at": at, "forever": true}}),
            Fault::KillAndRestart => {
                let after = millis(self.timeout().unwrap_or(1000.0) + RESTARTED_AFTER_MS);
                json!({"crash": {"target": primary, "at": at, "restart_after": after}})
            }
            Fault::Reborn => {
                let (shortest, longest) = self.set.written_for().unwrap_or(WRITTEN_FOR);
                let after = |written| seconds(REBORN_LOAD_SECONDS + written);
                let at = format!("{}..{}", after(shortest), after(longest));
                json!({"crash": {"target": primary, "at": at, "restart_after": REBORN_AFTER}})
            }
            Fault::Stop => json!({"pause": {"target": primary, "at": at, "for": STOPPED_FOR}}),
            Fault::Terminate => json!({"terminate": {"target": primary, "at": at, "grace": "30s"}}),
            Fault::Isolate => {
                json!({"cut": {"target": primary, "at": at, "for": seconds(self.isolated_seconds()), "with_clients": 1}})
            }
            Fault::Command(words) => {
                let to = if self.is_cluster() { "node-4" } else { "sentinel-1" };
                json!({"command": {"target": to, "at": at, "words": words}})
            }
        };
        if self.has("frozen") && self.is_cluster() {
            // A replica is stopped first, and the primary struck at once.
            let last = 1 + 3 * self.count(&["replica", "replicas"]).unwrap_or(1);
            let frozen = json!({"pause": {"target": format!("node-{last}"), "at": "11900ms", "for": "30s"}});
            return json!([frozen, with_time(strike, "12s")]);
        }
        json!([strike])
    }

    // --- the writers ---

    fn load(&self, start: Option<f64>) -> Value {
        let writers = if self.fault == Fault::Isolate { 2 } else { 1 };
        let each = self.set.writes_per_second().unwrap_or(WRITES_PER_SECOND);
        let mut load = json!({
            "clients": writers,
            "rate": format!("{}/s", (each * f64::from(writers)).round()),
            "pause": micros(1.0 / each - ANSWERED_IN),
            "op_timeout": "250ms",
            "reads": "0%",
        });
        if self.is_cluster() {
            load["shard"] = json!(0);
        }
        if let Some(start) = start {
            let reborn = self.fault == Fault::Reborn;
            load["start"] = json!(seconds(if reborn { REBORN_LOAD_SECONDS } else { start }));
        }
        load
    }
}

/// By the word after `fault` or `action`; else by anything that is said.
fn fault_of(text: &str, words: &[String]) -> Option<Fault> {
    let named = |text: &str| FAULTS.iter().find(|(name, _)| text.contains(name)).map(|(_, fault)| *fault);
    let after = words.windows(2).find(|two| matches!(two[0].as_str(), "fault" | "action"));
    after.and_then(|two| named(&two[1])).or_else(|| named(text))
}

/// The lines of configuration in quotes after the word `extra`.
fn directives(description: &str) -> BTreeMap<String, String> {
    let Some((_, after)) = description.split_once("extra") else { return BTreeMap::new() };
    let Some(opened) = after.find(['\'', '"']) else { return BTreeMap::new() };
    let quote = after.as_bytes()[opened] as char;
    let quoted = after[opened + 1..].split(quote).next().unwrap_or("").replace("\\n", "\n");
    let line = |line: &str| {
        line.trim().split_once(' ').map(|(name, value)| (name.to_owned(), value.trim().to_owned()))
    };
    quoted.lines().filter_map(line).collect()
}

/// The same fault at another time.
fn with_time(mut strike: Value, at: &str) -> Value {
    strike
        .as_object_mut()
        .into_iter()
        .flat_map(|fault| fault.values_mut())
        .for_each(|fault| fault["at"] = json!(at));
    strike
}

/// Numbers without marks between thousands and with a point before decimals: `1,000` is a thousand, `1,5` one and a half.
fn plain_numbers(text: &str) -> String {
    let chars: Vec<char> = text.chars().collect();
    let digit = |at: usize| chars.get(at).is_some_and(char::is_ascii_digit);
    let plain = |(at, c): (usize, &char)| match c {
        ',' if at > 0 && digit(at - 1) && digit(at + 1) => {
            let thousands = digit(at + 2) && digit(at + 3) && !digit(at + 4);
            (!thousands).then_some('.')
        }
        c => Some(*c),
    };
    chars.iter().enumerate().filter_map(plain).collect()
}

fn all_understood(directives: &BTreeMap<String, String>) -> Result<(), UnusableSet> {
    match directives.keys().next() {
        Some(name) => Err(UnusableSet::UnknownSetting(name.clone())),
        None => Ok(()),
    }
}

fn millis(value: f64) -> String {
    match value as u64 {
        value if value % 1000 == 0 => format!("{}s", value / 1000),
        value => format!("{value}ms"),
    }
}

/// Short spans, which `millis` would cut.
fn micros(seconds: f64) -> String {
    format!("{}us", (seconds * 1e6).round())
}

fn seconds(value: f64) -> String {
    millis(value * 1000.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::calibration::measured::Measured;
    use firedrill_engine::scenario::load;

    fn set(id: &str, description: &str) -> Set {
        Set { id: id.to_owned(), description: description.to_owned(), scenario: None, samples: Vec::new() }
    }

    fn made(id: &str, description: &str) -> Scenario {
        scenario(&set(id, description), &Noise::default()).expect("it states everything").scenario
    }

    fn shipped(id: &str) -> Scenario {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/calibration");
        let files = std::fs::read_dir(folder).expect("the folder is there");
        let scenarios = files.map(|file| load(&file.expect("readable").path()).expect("valid").scenario);
        let tag = format!("set:{id}");
        scenarios.into_iter().find(|scenario| scenario.tags.contains(&tag)).expect("it has a scenario")
    }

    #[test]
    fn what_the_sets_state_makes_the_scenarios_that_are_kept() {
        let measured = Measured::read(None).expect("the project's own");
        for set in &measured[0].sets {
            let made = scenario(set, &Noise::default()).expect(&set.id).scenario;
            let kept = shipped(&set.id);
            assert_eq!(made.system, kept.system, "{}", set.id);
            assert_eq!(made.network, kept.network, "{}", set.id);
            assert_eq!(made.disk, kept.disk, "{}", set.id);
            assert_eq!(made.timer_lateness, kept.timer_lateness, "{}", set.id);
            assert_eq!(made.workload, kept.workload, "{}", set.id);
            assert_eq!(made.faults, kept.faults, "{}", set.id);
        }
    }

    #[test]
    fn a_set_that_states_its_scenario_is_run_with_it() {
        let measured = Measured::read(None).expect("the project's own");
        let set = measured.iter().flat_map(|file| &file.sets).find(|set| set.id == "cut-3.5s-da5000");
        let made = scenario(set.expect("it ships"), &Noise::default()).expect("a scenario").scenario;
        let firedrill_engine::scenario::Workload::Append(load) = &made.workload else {
            panic!("{:?}", made.workload)
        };
        assert_eq!(load.clients, 6, "what all sets have in common");
        assert_eq!(made.network.syn_linear_timeouts, 0, "what it states itself");
        assert_eq!(made.faults[0].over_after(), Some(firedrill_engine::scenario::Span::millis(3500)));
    }

    #[test]
    fn times_are_read_with_their_units_and_however_numbers_are_written() {
        for (said, millis) in [
            ("1000", 1000),
            ("1000 ms", 1000),
            ("1,000 ms", 1000),
            ("1 s", 1000),
            ("1s", 1000),
            ("1.5 s", 1500),
            ("1,5 s", 1500),
            ("2 min", 120_000),
        ] {
            let made = made("x", &format!("Redis with sentinels, fault kill, down-after {said}"));
            let firedrill_systems::SystemConfig::Sentinel(system) =
                firedrill_systems::SystemConfig::of(&made)
            else {
                panic!("{:?}", made.system)
            };
            assert_eq!(
                system.options.down_after,
                firedrill_engine::scenario::Span::millis(millis).into(),
                "{said}"
            );
        }
    }

    #[test]
    fn other_settings_are_taken_from_the_words() {
        let made = made(
            "sentinel-kill-da5000",
            "Redis 7.0.15, 1 primary + 1 replica + 5 sentinels, quorum 3, fault kill, down-after 5000 ms, failover-timeout 20000 ms",
        );
        let firedrill_systems::SystemConfig::Sentinel(system) = firedrill_systems::SystemConfig::of(&made)
        else {
            panic!("{:?}", made.system)
        };
        assert_eq!((system.replicas, system.sentinels, system.quorum), (1, 5, Some(3)));
        assert_eq!(system.options.down_after, firedrill_engine::scenario::Span::secs(5).into());
        assert_eq!(system.options.failover_timeout, firedrill_engine::scenario::Span::secs(20));
    }

    #[test]
    fn the_fault_strikes_sentinels_of_the_measured_age() {
        let mut young = set("sentinel-kill-da5000", "Redis 7.0.15, fault kill, down-after 5000 ms");
        let sample = |age: f64| [("sentinels_age_s".to_owned(), json!(age))].into();
        young.samples = [3.0, 5.0, 6.0].map(sample).to_vec();
        let made = scenario(&young, &Noise::default()).expect("it states everything").scenario;
        let first = firedrill_engine::scenario::Span::millis(7500);
        let last = firedrill_engine::scenario::Span::millis(12_500);
        assert_eq!(*made.faults[0].at(), firedrill_engine::scenario::At::Range(first, last));
    }

    #[test]
    fn each_run_has_a_measured_age() {
        let made = scenario(&set("x", "Redis with sentinels, fault kill, down-after 1 s"), &Noise::default());
        let at = |ages: &[f64]| -> Vec<firedrill_engine::scenario::At> {
            let aged = of_ages(made.as_ref().expect("it states everything"), ages);
            aged.iter().map(|scenario| scenario.faults[0].at().clone()).collect()
        };
        let exactly =
            |millis| firedrill_engine::scenario::At::Time(firedrill_engine::scenario::Span::millis(millis));
        assert_eq!(at(&[3.5, 4.25]), [exactly(8_500), exactly(9_250)]);
        assert_eq!(at(&[]).len(), 1, "without ages it is the scenario itself");
    }

    #[test]
    fn the_disk_is_as_slow_as_it_was_measured() {
        let mut slow = set("x", "valkey-9.1.2, fault mf, cluster-node-timeout 3000 ms");
        let sample = |file: f64| {
            [("file_syncs_s".to_owned(), json!([file, file])), ("folder_syncs_s".to_owned(), json!([0.003]))]
        };
        slow.samples = [0.004, 0.005, 0.009].map(|file| sample(file).into()).to_vec();
        assert_eq!(slow.disk(), Some(Disk { file: (0.005, 0.009), folder: 0.003 }));
        let made = scenario(&slow, &Noise::default()).expect("it states everything").scenario;
        assert_eq!(made.disk.sync.p50, firedrill_engine::scenario::Span::millis(5));
        let firedrill_systems::SystemConfig::Cluster(system) = firedrill_systems::SystemConfig::of(&made)
        else {
            panic!("{:?}", made.system)
        };
        assert_eq!(system.options.config_save, firedrill_engine::scenario::Span::millis(3));
    }

    #[test]
    fn what_is_not_understood_is_named() {
        let refused = |id, description| {
            scenario(&set(id, description), &Noise::default()).expect_err("no guess").to_string()
        };
        let directive = refused("x", "fault kill, cluster-node-timeout 1000; extra config: 'io-threads 4'");
        assert!(directive.contains("io-threads"), "{directive}");
        assert!(refused("x", "something happens").contains("fault"));
        assert!(refused("x", "fault kill").contains("down-after"));
    }
}
