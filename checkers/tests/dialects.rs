//! Writes small random histories in every dialect that the importer supports, with the most unusual spellings
//! that it allows. The verdict must always match the definition of linearizability.

use crate::generated::proof::{Answer, Asked, Flavour, Small, SmallOperation, draw, naive};
use crate::generated::rng::Rng;
use firedrill_checkers::import::{self, Model, Options};
use firedrill_checkers::linear::{self, Overall};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Dialect {
    JsonLines,
    /// With the key as a field, as Porcupine writes it.
    Edn,
    /// With values `[key value]`, as Jepsen writes it.
    Independent,
    Log,
}

struct Writer<'r> {
    rng: &'r mut Rng,
    dialect: Dialect,
    flavour: Flavour,
}

/// One key's history and how it is called.
type Named<'h> = (&'h str, &'h Small);

impl Writer<'_> {
    fn one_of<'a>(&mut self, options: &[&'a str]) -> &'a str {
        options[self.rng.below(options.len() as u64) as usize]
    }

    /// The histories of several keys, one after the other in time, with what else may stand in such a file.
    fn write(&mut self, keys: &[Named<'_>]) -> String {
        let end = self.one_of(&["\n", "\r\n", "\n\n"]);
        let mut lines = Vec::new();
        let mut process = 0;
        for (key, history) in keys {
            let mut events: Vec<(u32, usize, &str)> = Vec::new();
            for (i, operation) in history.iter().enumerate() {
                events.push((2 * operation.inv, i, "invoke"));
                match (operation.ret, &operation.answer) {
                    (Some(ret), Answer::Refused | Answer::Failed) => events.push((2 * ret, i, "fail")),
                    (Some(ret), Answer::Saw(_)) if matches!(operation.asked, Asked::Cas(..)) => {
                        events.push((2 * ret, i, "fail"));
                    }
                    (Some(ret), _) => events.push((2 * ret, i, "ok")),
                    // Nobody has to write down that nobody knows.
                    (None, _) if self.rng.percent(50) => {}
                    (None, _) => {
                        events.push((2 * operation.inv + 1 + 2 * self.rng.below(9) as u32, i, "info"))
                    }
                }
            }
            events.sort_unstable();
            for (_, i, kind) in events {
                lines.push(self.event(key, &history[i], process + i, kind));
                if self.rng.percent(10) {
                    lines.push(self.aside());
                }
            }
            process += history.len();
        }
        let text = lines.join(end);
        let (before, after) = match self.dialect {
            Dialect::Log => ("", end),
            _ => [("", ""), ("", end), ("[", "]"), ("\u{feff}", end)][self.rng.below(4) as usize],
        };
        format!("{before}{text}{after}")
    }

    /// What is no operation of a client.
    fn aside(&mut self) -> String {
        match self.dialect {
            Dialect::JsonLines => {
                r#"{"process": "nemesis", "type": "info", "f": "start", "value": {"cut": [1, 2]}}"#
            }
            Dialect::Log => "INFO  jepsen.util - :nemesis\t:info\t:start\tnil",
            _ => self.one_of(&[
                "{:type :info, :f :kill, :process :nemesis, :value {:n1 \"}\"}}",
                "; a comment with {braces",
                "#_{:process 0, :type :ok, :f :read, :value 99}",
            ]),
        }
        .to_owned()
    }

    fn event(&mut self, key: &str, operation: &SmallOperation, process: usize, kind: &str) -> String {
        let strings = matches!(self.flavour, Flavour::Strings | Flavour::UniqueStrings);
        let f = match operation.asked {
            Asked::Read if strings => "get",
            Asked::Write(_) if strings => "put",
            Asked::Read => "read",
            Asked::Write(_) => "write",
            Asked::Cas(..) => "cas",
            Asked::Append(_) => "append",
        };
        let value = self.value(operation, kind);
        if self.dialect == Dialect::Log {
            let gap = self.one_of(&["\t", "  "]);
            return format!("INFO  jepsen.util - {process}{gap}:{kind}{gap}:{f}{gap}{value}");
        }
        let json = self.dialect == Dialect::JsonLines;
        let field = |name: &str, value: &str| {
            if json { format!("\"{name}\": {value}") } else { format!(":{name} {value}") }
        };
        let word = |word: &str| if json { format!("\"{word}\"") } else { format!(":{word}") };
        let mut fields =
            vec![field("process", &process.to_string()), field("type", &word(kind)), field("f", &word(f))];
        match self.dialect {
            Dialect::Independent => fields.push(field("value", &format!("[{key} {value}]"))),
            _ => fields.extend([field("key", key), field("value", &value)]),
        }
        if (kind, &operation.answer) == ("fail", &Answer::Failed) {
            fields.push(field("error", &word("unavailable")));
        }
        if let ("fail", Answer::Saw(seen)) = (kind, &operation.answer) {
            fields.push(field("current", &seen.first().map_or("null".into(), u32::to_string)));
        }
        if self.rng.percent(30) {
            fields.push(field("time", "1200000"));
        }
        for at in (1..fields.len()).rev() {
            fields.swap(at, self.rng.below(at as u64 + 1) as usize);
        }
        let comma = if json { ", " } else { self.one_of(&[", ", " ", "  ,"]) };
        let tag = if json { "" } else { self.one_of(&["", "", "#jepsen.history.Op"]) };
        format!("{tag}{{{}}}", fields.join(comma))
    }

    fn value(&mut self, operation: &SmallOperation, kind: &str) -> String {
        let json = self.dialect == Dialect::JsonLines;
        let nil = if json { "null" } else { "nil" };
        let one = |value: u32| if value == 0 { nil.to_owned() } else { value.to_string() };
        let between = if json { ", " } else { " " };
        let strings = matches!(self.flavour, Flavour::Strings | Flavour::UniqueStrings);
        let lists = matches!(self.flavour, Flavour::List | Flavour::RepeatedList);
        // A piece that tells where it ends.
        let piece = |value: &u32| format!("x{value}y");
        match (operation.asked, &operation.answer) {
            // The reason of a failure stands in the place of the value.
            (_, Answer::Failed) if (self.dialect, kind) == (Dialect::Log, "fail") => ":timed-out".to_owned(),
            (Asked::Read, Answer::Saw(seen)) if kind == "ok" && strings => {
                format!("\"{}\"", seen.iter().map(piece).collect::<String>())
            }
            (Asked::Read, Answer::Saw(seen)) if kind == "ok" && lists => {
                let all: Vec<String> = seen.iter().map(u32::to_string).collect();
                if all.is_empty() && self.rng.percent(50) {
                    nil.to_owned()
                } else {
                    format!("[{}]", all.join(between))
                }
            }
            (Asked::Read, Answer::Saw(seen)) if kind == "ok" => one(seen.first().copied().unwrap_or(0)),
            (Asked::Read, _) => nil.to_owned(),
            (Asked::Cas(from, to), _) => format!("[{}{between}{}]", one(from), one(to)),
            (Asked::Write(value) | Asked::Append(value), _) if strings => format!("\"{}\"", piece(&value)),
            (Asked::Write(value) | Asked::Append(value), _) => value.to_string(),
        }
    }
}

fn agrees(dialect: Dialect, flavours: &[Flavour]) {
    let mut holding = 0;
    let mut violated = 0;
    for seed in 0..1_500 {
        let mut rng = Rng::new(seed);
        let flavour = flavours[seed as usize % flavours.len()];
        let one = draw(&mut rng, flavour);
        let two = draw(&mut rng, flavour);
        let both = [("7", &one), ("\"k 8\"", &two)];
        let keys = if dialect == Dialect::Log || seed % 3 == 0 { &both[..1] } else { &both[..] };
        let text = Writer { rng: &mut rng, dialect, flavour }.write(keys);
        let model = match flavour {
            Flavour::List | Flavour::RepeatedList => Model::Append,
            Flavour::Strings | Flavour::UniqueStrings => Model::Kv,
            _ => Model::Register,
        };
        // What was drawn knows when nothing was there.
        let options = Options { model: Some(model), nil_reads_tell: Some(true), ..Options::default() };
        let history = import::parse("h", text.clone().into_bytes(), &options)
            .unwrap_or_else(|error| panic!("{error}\n{text}"));
        let verdict = linear::check_imported(&history, &linear::Options::default()).verdict;
        let expected = keys.iter().all(|(_, history)| naive(history));
        assert_eq!(verdict == Overall::Holds, expected, "{dialect:?} {flavour:?}\n{text}");
        if expected {
            holding += 1;
        } else {
            violated += 1;
        }
    }
    assert!(holding > 150 && violated > 150, "{holding} hold, {violated} do not");
}

#[test]
fn json_lines() {
    agrees(Dialect::JsonLines, &Flavour::ALL);
}

#[test]
fn edn_with_keys_as_a_field() {
    let told = |flavour: &Flavour| *flavour != Flavour::UniqueCas;
    agrees(Dialect::Edn, &Flavour::ALL.into_iter().filter(told).collect::<Vec<_>>());
}

#[test]
fn edn_with_independent_keys() {
    agrees(Dialect::Independent, &[Flavour::Unique, Flavour::List, Flavour::RepeatedList]);
}

#[test]
fn logs_of_jepsens_console() {
    agrees(Dialect::Log, &[Flavour::Unique, Flavour::UniqueNegative, Flavour::Repeated]);
}
