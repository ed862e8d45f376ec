//! Builds the table that `bench` prints. It shows our times, Porcupine's recorded times, and whether each
//! target is met.

use super::PORCUPINE;
use super::baseline;
use super::generate::{Dialect, Shape, generate};
use super::memory;
use super::proof::{self, Flavour};
use super::stores::{self, Isolation, Setup};
use super::strings::kv_log;
use firedrill_checkers::import;
use firedrill_checkers::judge::{self, Terms};
use firedrill_checkers::linear::columns::Columns;
use firedrill_checkers::linear::{self, Options, Overall};
use firedrill_checkers::measure::Linearizability;
use firedrill_checkers::record::{
    Action, Failure, History, Instant, KeyIndex, KeyInfo, NodeIndex, Operation, Outcome, Purpose, Returned,
    SimTime,
};
use firedrill_checkers::transactions::Level;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

/// How much to measure.
#[derive(Clone, Debug, Default)]
pub struct Extent {
    /// Only this section: `recorded`, `strings`, `register`, `keys`, `cas`, `repeated`, `runs`, `transactions` or `parsing`.
    pub only: Option<String>,
    /// Also 10^7 operations (takes half a minute to generate).
    pub large: bool,
    /// Random small histories of each flavour to compare with the definition.
    pub proof: u64,
    /// A program with its arguments that calls [`memory::print`] for the file that is appended as the last argument. Memory is
    /// measured only in such a fresh process, so it is left out if this is empty.
    pub memory_command: Vec<OsString>,
}

/// What the column of Porcupine means.
const ABOUT: &str = "Porcupine's times are constants, recorded on another machine (Porcupine 1.3.0, Go 1.19, two EPYC cores).\n\
    For generated histories they are those of similar histories, not of the same ones, so no ratio is given.";

/// Measures and prints; returns whether every bar was met.
///
/// # Errors
/// Those of the writer, and of the temporary file that the parser reads.
pub fn run(out: &mut dyn Write, extent: &Extent) -> io::Result<bool> {
    writeln!(out, "{ABOUT}")?;
    let memory_command = extent.memory_command.clone();
    let mut table = Table {
        out,
        right: true,
        slow: false,
        heading: String::new(),
        best: BTreeMap::new(),
        memory_command,
    };
    let sections: [(&str, Section<'_>); 9] = [
        // This section comes first, because it reports the peak memory of the whole process.
        ("transactions", Table::transactions),
        ("parsing", Table::parsing),
        ("recorded", Table::recorded),
        ("strings", Table::strings),
        ("register", Table::register),
        ("keys", Table::keys),
        ("cas", Table::cas),
        ("repeated", Table::repeated),
        ("runs", Table::runs),
    ];
    let wanted = |name: &str| extent.only.as_deref().is_none_or(|only| only == name);
    let mut sections: Vec<Section<'_>> =
        sections.into_iter().filter(|(name, _)| wanted(name)).map(|(_, section)| section).collect();
    if extent.large {
        sections.push(Table::large);
    }
    let slow = table.until_fast(sections)?;
    if extent.proof > 0 {
        table.proof(extent.proof)?;
    }
    Ok(table.right && !slow)
}

type Section<'a> = fn(&mut Table<'a>) -> io::Result<()>;

struct Table<'a> {
    out: &'a mut dyn Write,
    /// No verdict was wrong and no memory too much.
    right: bool,
    /// A time of the present section missed its bar.
    slow: bool,
    /// Of the present section.
    heading: String,
    /// The least time of each row so far, by heading and row.
    best: BTreeMap<(String, String), f64>,
    memory_command: Vec<OsString>,
}

/// What a row must show.
enum Bar {
    /// Under Porcupine's recorded time divided by this, where it answered; else an answer.
    Part(f64),
    /// Under this many milliseconds.
    Under(f64),
}

const FOUR: [(&str, u32, bool); 4] = [
    ("valid", 0, false),
    ("stale", 0, true),
    ("valid, 5 % unknown", 50, false),
    ("stale, 5 % unknown", 50, true),
];

impl<'a> Table<'a> {
    /// Measures the sections, and those with a missed bar up to twice more: a busy neighbour slows a shared machine to half
    /// its speed for a minute, and the least time of all rounds is the nearest to what the work costs. Whether one stays slow.
    fn until_fast(&mut self, mut sections: Vec<Section<'a>>) -> io::Result<bool> {
        for round in 0..3 {
            if round > 0 && !sections.is_empty() {
                writeln!(self.out, "\nonce more what missed a bar; the least time of all rounds counts")?;
            }
            let mut missed = Vec::new();
            for section in sections {
                self.slow = false;
                section(self)?;
                if self.slow {
                    missed.push(section);
                }
            }
            sections = missed;
        }
        Ok(!sections.is_empty())
    }

    /// The least time of this row, over all rounds; what stands in brackets is measured too and names no row.
    fn least(&mut self, what: &str, ms: f64) -> f64 {
        let row = what.split(" [").next().unwrap_or(what).to_owned();
        let best = self.best.entry((self.heading.clone(), row)).or_insert(ms);
        *best = best.min(ms);
        *best
    }

    fn heading(&mut self, text: &str) -> io::Result<()> {
        text.clone_into(&mut self.heading);
        writeln!(self.out, "\n{text}")
    }

    /// One line: what, our time, Porcupine's recorded time, bar.
    fn row(&mut self, what: &str, ours: f64, porcupine: Option<f64>, bar: Option<Bar>) -> io::Result<()> {
        let ours = self.least(what, ours);
        let theirs = match porcupine {
            None => String::new(),
            Some(ms) if ms.is_finite() => format!("Porcupine, recorded: {} ms", significant(ms)),
            Some(_) => "Porcupine, recorded: no answer".to_owned(),
        };
        let limit = bar.and_then(|bar| match bar {
            Bar::Part(part) => porcupine.map(|ms| ms / part).filter(|ms| ms.is_finite()),
            Bar::Under(ms) => Some(ms),
        });
        let met = limit.is_none_or(|limit| ours < limit);
        let bar = limit.map_or(String::new(), |limit| format!("< {} ms", significant(limit)));
        self.slow |= !met;
        let mark = if met { "" } else { "  MISSED" };
        let ours = format!("{} ms", significant(ours));
        writeln!(self.out, "  {what:<44}{ours:>12}   {theirs:<33}{bar}{mark}")
    }

    /// Says so if a verdict is wrong; a fast wrong answer meets no bar.
    fn right(&mut self, verdict: Overall, expected: Overall, what: &str) -> io::Result<()> {
        if verdict != expected {
            self.right = false;
            writeln!(self.out, "  {what}: {verdict:?} in place of {expected:?}  MISSED")?;
        }
        Ok(())
    }

    fn recorded(&mut self) -> io::Result<()> {
        let Some(folder) = std::env::var_os(PORCUPINE).map(PathBuf::from) else {
            return self.heading(&format!(
                "logs of Porcupine's repository: left out, as {PORCUPINE} names no folder"
            ));
        };
        self.heading("logs of Porcupine's repository, check only: the same files that it was timed with")?;
        let (dearest, theirs) = baseline::ETCD_DEAREST;
        let mut times = BTreeMap::new();
        for file in std::fs::read_dir(folder.join("jepsen"))? {
            let path = file?.path();
            let history = import::open(&path, &import::Options::default()).map_err(io::Error::other)?;
            times.insert(
                path.file_stem().unwrap_or_default().to_string_lossy().into_owned(),
                check_time(&history.columns).0,
            );
        }
        if let Some(ours) = times.get(dearest) {
            self.row(dearest, *ours, Some(theirs), Some(Bar::Part(300.0)))?;
        }
        let slowest = times.values().copied().fold(0.0, f64::max);
        self.row(
            &format!("etcd, the slowest of {} logs", times.len()),
            slowest,
            None,
            Some(Bar::Under(1.0)),
        )?;
        for (name, theirs) in baseline::KV {
            let path = folder.join(format!("kv/{name}.txt"));
            let history = import::open(&path, &import::Options::default()).map_err(io::Error::other)?;
            let bar = if name == "c10-ok" { 10.0 } else { 3.0 };
            self.row(
                &format!("kv, {name}"),
                check_time(&history.columns).0,
                Some(theirs),
                Some(Bar::Part(bar)),
            )?;
        }
        Ok(())
    }

    /// Made like Porcupine's recorded logs of 50 clients, whose times stand beside: 1,712 and 2,024 operations there.
    fn strings(&mut self) -> io::Result<()> {
        self.heading("strings: get, put, append; 50 clients, 10 keys; median of 7 seeds, worst in brackets")?;
        for (name, operations, stale, theirs) in baseline::STRINGS {
            let mut times = Vec::new();
            for seed in 1..=7 {
                let text = kv_log(50, operations, 10, stale, seed);
                let history = import::parse(name, text.into_bytes(), &import::Options::default());
                let (ms, verdict) = check_time(&history.map_err(io::Error::other)?.columns);
                let expected = if stale { Overall::Violated } else { Overall::Holds };
                self.right(verdict, expected, &format!("{name}, seed {seed}"))?;
                times.push(ms);
            }
            times.sort_by(f64::total_cmp);
            let what = format!("{name}, {operations} operations [{}]", significant(times[6]));
            let median = firedrill_checkers::stats::median(times).expect("seven seeds were timed");
            self.row(&what, median, Some(theirs), Some(Bar::Part(30.0)))?;
        }
        Ok(())
    }

    fn register(&mut self) -> io::Result<()> {
        self.heading("one register, unique values, reads and writes 1:1")?;
        for (clients, operations, theirs) in baseline::REGISTER {
            for ((name, unknown_permille, stale), theirs) in FOUR.into_iter().zip(theirs) {
                let shape = Shape { unknown_permille, stale, ..Shape::register(clients, operations) };
                let bar = if operations == 1_000_000 { Bar::Under(50.0) } else { Bar::Part(80.0) };
                self.measured(&label(clients, operations, name), shape, theirs, Some(bar))?;
            }
        }
        Ok(())
    }

    fn keys(&mut self) -> io::Result<()> {
        self.heading("many registers, unique values, reads and writes 1:1")?;
        for (clients, operations, keys, theirs) in baseline::KEYS {
            for ((name, unknown_permille, stale), theirs) in FOUR.into_iter().zip(theirs) {
                let shape = Shape { unknown_permille, stale, keys, ..Shape::register(clients, operations) };
                let bar = match (operations, stale) {
                    (1_000_000, false) => Some(Bar::Part(20.0)),
                    (1_000_000, true) => Some(Bar::Under(50.0)),
                    _ => None,
                };
                let label = format!("{} on {keys} keys", label(clients, operations, name));
                self.measured(&label, shape, theirs, bar)?;
            }
        }
        Ok(())
    }

    fn cas(&mut self) -> io::Result<()> {
        self.heading(
            "one register, unique values, reads, writes and compare-and-sets 2:1:1, refusals silent",
        )?;
        for (clients, operations, theirs) in baseline::CAS {
            for ((name, unknown_permille, stale), theirs) in FOUR.into_iter().zip(theirs) {
                let mix = [2, 1, 1];
                let shape = Shape { unknown_permille, stale, mix, ..Shape::register(clients, operations) };
                let bar = match stale {
                    true => Some(Bar::Part(50.0)),
                    false if operations >= 10_000 => Some(Bar::Part(8.0)),
                    false => None,
                };
                self.measured(&label(clients, operations, name), shape, theirs, bar)?;
            }
        }
        Ok(())
    }

    /// Search times vary between histories of one make, so these are medians over seeds.
    fn repeated(&mut self) -> io::Result<()> {
        const SEEDS: u64 = 7;
        self.heading(
            "one register, five values, 1:1:1, 2,000 operations; median of 7 seeds, worst in brackets",
        )?;
        let forged = baseline::REPEATED_FORGED
            .map(|(clients, operations, theirs)| (clients, operations, theirs, true));
        let valid = baseline::REPEATED.map(|(clients, theirs)| (clients, 2_000, theirs, false));
        for (clients, operations, theirs, stale) in valid.into_iter().chain(forged) {
            for (unknown_permille, theirs) in [0, 10, 50].into_iter().zip(theirs) {
                let mut times = Vec::new();
                for seed in 1..=SEEDS {
                    let mix = [1, 1, 1];
                    let shape = Shape {
                        unknown_permille,
                        stale,
                        mix,
                        unique: false,
                        seed,
                        ..Shape::register(clients, operations)
                    };
                    let (ms, verdict) = check_time(&generate(shape).columns());
                    self.right(verdict, expected(shape), &format!("{shape:?}"))?;
                    times.push(ms);
                }
                times.sort_by(f64::total_cmp);
                let worst = times[times.len() - 1];
                if worst >= 15_000.0 {
                    self.row("the slowest of the next seeds", worst, None, Some(Bar::Under(15_000.0)))?;
                }
                let name = if stale { "forged" } else { "valid" };
                let what = format!(
                    "{} clients, {operations}, {name}, {} % unknown [{}]",
                    clients,
                    unknown_permille / 10,
                    significant(worst)
                );
                let bar = if clients >= 20 { 20.0 } else { 5.0 };
                let median = firedrill_checkers::stats::median(times).expect("every shape is timed");
                self.row(&what, median, Some(theirs), Some(Bar::Part(bar)))?;
            }
        }
        Ok(())
    }

    /// From the record of a run: no text at all.
    fn runs(&mut self) -> io::Result<()> {
        self.heading("from the record of a run, columns and check, per operation (bar: 30 ns)")?;
        let register = |keys| Shape { unknown_permille: 50, keys, ..Shape::register(10, 1_000_000) };
        let run = Shape { unknown_permille: 50, ..Shape::register(4, 18_000) };
        let cas = |shape| Shape { mix: [2, 1, 1], ..shape };
        let histories = [
            ("register, one key", generate(register(1)).record()),
            ("register, 1,000 keys", generate(register(1_000)).record()),
            ("register, a run of 18,000 operations", generate(run).record()),
            ("the same with compare-and-set, one key", generate(cas(register(1))).record()),
            ("the same with compare-and-set, a run", generate(cas(run)).record()),
            ("append, a new key every 64 appends", appends(1_000_000)),
            ("append, a run of 18,000 operations", appends(18_000)),
        ];
        for (what, history) in histories {
            let count = history.operations.len() as f64;
            let ms = time(|| {
                assert_eq!(linear::verdict_of(&history, &Options::default()), Overall::Holds, "{what}");
            });
            let ns = self.least(what, ms) * 1e6 / count;
            let met = ns <= 30.0;
            self.slow |= !met;
            writeln!(self.out, "  {what:<44}{ns:>9.1} ns{}", if met { "" } else { "  MISSED" })?;
        }
        Ok(())
    }

    fn transactions(&mut self) -> io::Result<()> {
        const MEMORY_MAX_MIB: f64 = 1_024.0;
        self.heading("judging 100,000 transactions of 6 clients, 500 in a burst on 4 lists")?;
        for (what, isolation, replica_lag, model) in [
            ("strictly serializable", Isolation::Strict, None, Level::StrictSerializable),
            ("read committed", Isolation::ReadCommitted, None, Level::ReadCommitted),
            (
                "read committed, with lagging replicas",
                Isolation::ReadCommitted,
                Some(5),
                Level::ReadCommitted,
            ),
        ] {
            let records = stores::records(Setup {
                isolation,
                transactions: 100_000,
                per_burst: 500,
                replica_lag,
                failover: None,
                seed: 1,
            });
            let mut held = None;
            let ms = time(|| {
                let measured = judge::measure(&records, &Terms::default(), |_| Linearizability::NotChecked);
                held = measured.transactions.and_then(|it| it.held);
            });
            if held != Some(model) {
                self.right = false;
                writeln!(self.out, "  {what}: {held:?} in place of {model:?}  MISSED")?;
            }
            self.row(what, ms, None, Some(Bar::Under(5_000.0)))?;
        }
        let Some(bytes) = memory::peak() else {
            return writeln!(self.out, "  memory: not measured, as that takes Linux");
        };
        let mib = self.least("memory", bytes / f64::from(1 << 20));
        self.right &= mib <= MEMORY_MAX_MIB;
        let mark = if mib <= MEMORY_MAX_MIB { "" } else { "  MISSED" };
        writeln!(
            self.out,
            "  peak memory of the process, with the records: {mib:.0} MiB   <= {MEMORY_MAX_MIB} MiB{mark}"
        )
    }

    /// Files of a million operations. The bar is for reading the text; that the file is copied before comes beside it.
    fn parsing(&mut self) -> io::Result<()> {
        self.heading("reading a file of 10^6 operations, 100 clients, 5 % unknown")?;
        let sample = generate(Shape { unknown_permille: 50, ..Shape::register(100, 1_000_000) });
        for dialect in [Dialect::Json, Dialect::Edn] {
            let temporary = tempfile::NamedTempFile::new()?;
            let mut file = BufWriter::new(temporary.as_file());
            sample.write(&mut file, dialect)?;
            file.into_inner().map_err(|e| e.into_error())?;
            self.parsed(temporary.path(), dialect)?;
        }
        Ok(())
    }

    fn parsed(&mut self, path: &Path, dialect: Dialect) -> io::Result<()> {
        let bytes = std::fs::metadata(path)?.len() as f64;
        let copied = time(|| {
            import::read(path).expect("it was read before");
        });
        let ms = time(|| {
            import::open(path, &import::Options::default()).expect("it was read before");
        });
        let copied = self.least(&format!("{dialect:?}, copied"), copied);
        let ms = self.least(&format!("{dialect:?}"), ms) - copied;
        let rate = bytes / ms / 1e6;
        self.slow |= rate < 1.0;
        writeln!(
            self.out,
            "  {dialect:?}, {:.0} MB: {rate:.2} GB/s ({} ms, and {} ms to copy the file)   >= 1 GB/s{}",
            bytes / 1e6,
            significant(ms),
            significant(copied),
            if rate >= 1.0 { "" } else { "  MISSED" }
        )?;
        let Some((operations, grown)) = memory::in_fresh_process(&self.memory_command, path)? else {
            return writeln!(self.out, "  memory: not measured, as that takes a fresh process on Linux");
        };
        // The text is part of what the process holds, so less than that is an error of the measurement.
        let beyond = grown - bytes;
        let allowed = 64.0 * operations + 16e6;
        let met = (0.0..=allowed).contains(&beyond);
        self.right &= met;
        writeln!(
            self.out,
            "  memory beyond the text, in a fresh process: {:.0} MB, {:.0} bytes an operation   <= {:.0} MB{}",
            beyond / 1e6,
            beyond / operations,
            allowed / 1e6,
            if met { "" } else { "  MISSED" }
        )?;
        Ok(())
    }

    fn large(&mut self) -> io::Result<()> {
        self.heading("10^7 operations, 100 clients, 5 % unknown (Porcupine has no answer at 10^6)")?;
        for (name, unknown_permille, stale) in &FOUR[2..] {
            let shape = Shape {
                unknown_permille: *unknown_permille,
                stale: *stale,
                ..Shape::register(100, 10_000_000)
            };
            self.measured(name, shape, baseline::NONE, Some(Bar::Under(700.0)))?;
        }
        Ok(())
    }

    fn proof(&mut self, count: u64) -> io::Result<()> {
        self.heading(&format!("against the definition, {count} random histories of each kind"))?;
        for (seed, flavour) in (1_000..).zip(Flavour::ALL) {
            match proof::compare(flavour, seed, count) {
                Ok(tally) => writeln!(
                    self.out,
                    "  {:<20} agree: {} linearizable, {} not",
                    format!("{flavour:?}"),
                    tally.holds,
                    tally.violated
                )?,
                Err(found) => {
                    self.right = false;
                    writeln!(self.out, "  {flavour:?} DISAGREES: {found:#?}")?;
                }
            }
        }
        Ok(())
    }

    fn measured(&mut self, what: &str, shape: Shape, theirs: f64, bar: Option<Bar>) -> io::Result<()> {
        let columns = generate(shape).columns();
        let (ms, verdict) = check_time(&columns);
        self.right(verdict, expected(shape), what)?;
        self.row(what, ms, Some(theirs), bar)
    }
}

fn expected(shape: Shape) -> Overall {
    if shape.stale { Overall::Violated } else { Overall::Holds }
}

fn label(clients: u32, operations: u32, name: &str) -> String {
    format!("{clients} clients, 10^{}, {name}", operations.ilog10())
}

fn significant(ms: f64) -> String {
    match ms {
        ms if ms < 0.01 => format!("{ms:.4}"),
        ms if ms < 1.0 => format!("{ms:.3}"),
        ms if ms < 100.0 => format!("{ms:.1}"),
        ms => format!("{ms:.0}"),
    }
}

/// Milliseconds to check, and the verdict.
fn check_time(columns: &Columns) -> (f64, Overall) {
    let options = Options::default();
    let verdict = linear::verdict(columns, &options);
    (time(|| _ = linear::verdict(columns, &options)), verdict)
}

/// Milliseconds of CPU time of one run, as the best of up to 15 samples, fewer if they are long: what else the machine does
/// can only add to it. A sample of short work is the mean over a millisecond of it, or the clock and cold caches would count.
fn time(mut work: impl FnMut()) -> f64 {
    const SAMPLE_MS: f64 = 1.0;
    let mut sample = |runs: u32| {
        let start = cpu_ms();
        (0..runs).for_each(|_| work());
        cpu_ms() - start
    };
    let first = sample(1);
    let runs = (SAMPLE_MS / first).ceil().clamp(1.0, 1e4) as u32;
    let mut best = first;
    let mut total = first;
    for taken in 1..15 {
        if total > 5_000.0 || (taken >= 5 && total > 300.0) {
            break;
        }
        let ms = sample(runs);
        total += ms;
        best = best.min(ms / f64::from(runs));
    }
    best
}

/// CPU time of this thread in milliseconds: a clock that other processes do not push.
fn cpu_ms() -> f64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    now.tv_sec as f64 * 1e3 + now.tv_nsec as f64 / 1e6
}

/// A record of appends and reads, 1:1, by four clients whose operations overlap; 5 % of the appends stay unknown.
fn appends(operations: u64) -> History {
    const PER_KEY: u64 = 128;
    let mut history = History::default();
    for i in 0..operations {
        if i % PER_KEY == 0 {
            history.keys.push(KeyInfo { name: format!("key-{}", i / PER_KEY), ..KeyInfo::default() });
        }
        let key = history.keys.len() - 1;
        let spine = &mut history.keys[key].spine;
        let unknown = i % 40 == 0;
        let (action, outcome) = if i % 2 == 0 {
            spine.push(i + 1);
            (Action::Append(i + 1), Outcome::Ok(Returned::Done))
        } else {
            (Action::Read, Outcome::Ok(Returned::List { shared: spine.len() as u32, tail: Vec::new() }))
        };
        let outcome = if unknown { Outcome::Info(Failure::Timeout) } else { outcome };
        // Four operations are open at a time, so three invocations stand between an invocation and its completion.
        let invoked = Instant { at: SimTime(1_000 * i), seq: i + i.saturating_sub(3) };
        let completed = Instant { at: SimTime(1_000 * i + 3_501), seq: 2 * i + 4 };
        history.operations.push(Operation {
            process: (i % 4) as u32,
            client: NodeIndex((i % 4) as u16),
            purpose: Purpose::Workload,
            key: KeyIndex(key as u32),
            action,
            bytes: 8,
            invoked,
            completed: Some(completed),
            outcome,
            answered_by: None,
        });
    }
    history
}
