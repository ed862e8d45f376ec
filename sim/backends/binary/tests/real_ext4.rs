//! Compares what a power loss leaves on a real ext4 and in the simulation, after seeded sequences of calls.
//!
//! A copy of a loop device stands for the power loss. `FIREDRILL_EXT4_SEEDS=FIRST..LAST` chooses other sequences.

use crate::engines::MODES;
use crate::stage::{Stage, compiled, program, script_output};
use firedrill_binary::Deployment;
use firedrill_checkers::record::NodeIndex;
use firedrill_contract::{ChaCha8Rng, Random, stream};
use firedrill_simulator::shared::disk::DiskMode;
use firedrill_simulator::world::{Action, Data, HostIndex};
use std::collections::BTreeSet;
use std::fmt;
use std::path::PathBuf;
use std::sync::Mutex;

/// So many power losses are checked against the promises of ext4, even if all its states have been found.
const LOSSES_AT_LEAST: usize = 50;
/// A state counts as impossible if so many power losses do not leave it. The rarest one needs about 12,000.
const LOSSES_AT_MOST: usize = 100_000;

/// The sectors of one page.
const SECTORS: usize = 8;

const CHANGES: [&str; 12] = [
    "write",
    "write",
    "append",
    "append",
    "create",
    "truncate",
    "rename",
    "rename",
    "link",
    "unlink",
    "fallocate",
    "direct",
];
/// All but `range`, which is `sync_file_range`, empty the device's cache.
const SYNCS: [&str; 8] = ["fsync", "fdatasync", "o_sync", "o_dsync", "msync", "folder", "syncfs", "range"];

/// One step of `programs/sequence.c`, which explains the fields.
#[derive(Clone, Copy)]
struct FileOperation {
    call: &'static str,
    name: usize,
    from: u64,
    count: u64,
    mark: char,
}

impl fmt::Display for FileOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{},{},{},{},{}", self.call, self.name, self.from, self.count, self.mark)
    }
}

/// For each name, the letter that identifies its file, and a letter for each sector.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State(Vec<Option<(char, String)>>);

impl State {
    fn parse(line: &str) -> State {
        let file = |word: &str| Some((word.chars().next()?, word.split_once(':')?.1.to_owned()));
        let names: Vec<_> = line.split(' ').map(file).collect();
        assert_eq!(names.len(), 3, "`{line}` is no state");
        State(names)
    }

    fn files(&self) -> Vec<Option<char>> {
        self.0.iter().map(|name| name.as_ref().map(|(file, _)| *file)).collect()
    }

    fn content(&self, wanted: char) -> Option<&str> {
        self.0.iter().flatten().find(|(file, _)| *file == wanted).map(|(_, content)| content.as_str())
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|name| match name {
            Some((file, content)) => write!(f, " {file}:{content}"),
            None => write!(f, " -"),
        })
    }
}

fn pick<T: Copy>(choices: &[T], random: &mut ChaCha8Rng) -> T {
    choices[random.between(0, choices.len() as u64 - 1) as usize]
}

/// Returns steps that all succeed, and the same steps with what Linux or another program may do between them at any time.
fn sequence(seed: u64) -> (Vec<FileOperation>, Vec<FileOperation>) {
    let random = &mut stream(seed, 0, 0, 0);
    let mut steps = Vec::new();
    let mut disturbed = Vec::new();
    let mut files = [Some('A'), Some('B'), None];
    let length = random.between(3, 8) as usize;
    while steps.len() < length {
        let call = if random.chance(1, 3) { pick(&SYNCS, random) } else { pick(&CHANGES, random) };
        let name = pick(&[0, 0, 1, 2], random);
        let other = pick(&[0, 1, 2], random);
        let mark = char::from(b'C' + steps.len() as u8);
        let (from, count) = match call {
            "rename" | "link" => (other as u64, 0),
            "direct" | "msync" | "range" => (4 * random.between(0, 2), 4 * random.between(1, 2)),
            "create" | "append" => (0, random.between(1, 6)),
            _ => (random.between(0, 10), random.between(1, 6)),
        };
        match call {
            "create" => _ = files[name].get_or_insert(mark),
            "folder" | "syncfs" => {}
            _ if files[name].is_none() => continue,
            "rename" if files[name] != files[other] => files[other] = files[name].take(),
            "link" if files[other].is_none() => files[other] = files[name],
            "rename" | "link" => continue,
            "unlink" => files[name] = None,
            _ => {}
        }
        let step = FileOperation { call, name, from, count, mark };
        steps.push(step);
        disturbed.push(step);
        // Linux writes back the file or its first pages, or the journal commits, or both.
        if files[name].is_some() && random.chance(1, 3) {
            let count = pick(&[0, 0, 0, 4, 8], random);
            disturbed.push(FileOperation { call: "range", from: 0, count, ..step });
        }
        if random.chance(1, 4) {
            disturbed.push(FileOperation { call: "folder", ..step });
        }
    }
    (steps, disturbed)
}

fn sequence_program() -> PathBuf {
    compiled("sequence", &["-static"])
}

/// Gives orders to `programs/ext4.sh`, and returns the states that it prints.
fn on_ext4(orders: impl IntoIterator<Item = String>) -> Vec<State> {
    let folder = tempfile::tempdir().unwrap();
    let paths = [folder.path(), &sequence_program()].map(|path| path.display().to_string());
    let arguments: Vec<String> = paths.into_iter().chain(orders).collect();
    let needs = "root, loop devices and the package e2fsprogs";
    script_output("ext4", &["--mount"], &arguments, needs).lines().map(State::parse).collect()
}

/// What the device held after a call that emptied its cache.
struct Stored {
    state: State,
    call: FileOperation,
    /// The file that the call was about, unless it was about a folder or everything.
    subject: Option<char>,
    /// All that programs had seen until then.
    seen: Vec<State>,
}

impl Stored {
    /// The last state whose names the call has promised. If more were stored, an earlier commit could have prevented that.
    fn names_until(&self) -> usize {
        let Some(file) = self.subject else { return self.seen.len() };
        let about = |at: usize| {
            (
                Vec::from_iter(self.seen[at].files().iter().map(|it| *it == Some(file))),
                self.seen[at].content(file),
            )
        };
        match self.call.call {
            "fsync" | "o_sync" => (1..self.seen.len()).rfind(|at| about(*at) != about(at - 1)),
            _ => self.seen.iter().position(|state| state.content(file).is_some()),
        }
        .unwrap_or(0)
    }

    /// Whether a page was stored on purpose, if it was stored.
    fn covers(&self, file: char, page: usize) -> bool {
        let FileOperation { call, from, count, .. } = self.call;
        match call {
            "syncfs" => true,
            // When a length changes, ext4 clears the rest of the last block, and happens to write it with the next commit.
            "folder" => {
                let lengths = Vec::from_iter(self.seen.iter().filter_map(|it| Some(it.content(file)?.len())));
                let mut ends = lengths.windows(2).filter(|it| it[0] != it[1]).map(|it| it[0].min(it[1]));
                !ends.any(|end| end / SECTORS == page && end % SECTORS > 0)
            }
            "fsync" | "fdatasync" => self.subject == Some(file),
            _ => {
                self.subject == Some(file) && (from / 4..(from + count).div_ceil(4)).contains(&(page as u64))
            }
        }
    }
}

/// What a real ext4 did with a sequence when nothing disturbed it.
struct Record {
    /// All that programs could see, in order.
    seen: Vec<State>,
    stored: Vec<Stored>,
    left: State,
}

impl Record {
    fn of(steps: &[FileOperation]) -> Record {
        let is_sync = |step: &FileOperation| SYNCS.contains(&step.call) && step.call != "range";
        let mut orders = vec!["show".to_owned()];
        for step in steps {
            orders.extend([step.to_string(), "show".to_owned()]);
            orders.extend(is_sync(step).then(|| "lose-power".to_owned()));
        }
        let mut states = on_ext4(orders.into_iter().chain(["lose-power".to_owned()])).into_iter();
        let mut next = || states.next().unwrap();
        let mut seen = vec![next()];
        // The preparation ends with `syncfs`.
        let call = FileOperation { call: "syncfs", ..steps[0] };
        let mut stored = vec![Stored { state: seen[0].clone(), call, subject: None, seen: seen.clone() }];
        for step in steps {
            let state = next();
            let subject =
                if ["folder", "syncfs"].contains(&step.call) { None } else { state.files()[step.name] };
            if step.call == "create" {
                let mut emptied = state.clone();
                emptied.0.iter_mut().flatten().filter(|it| Some(it.0) == subject).for_each(|it| it.1.clear());
                seen.push(emptied);
            }
            seen.push(state);
            if is_sync(step) {
                stored.push(Stored { state: next(), call: *step, subject, seen: seen.clone() });
            }
        }
        Record { seen, stored, left: next() }
    }

    /// The values that a part of the state has had since it first had the stored one. Nothing is promised if it never had that.
    fn since<T: PartialEq>(&self, stored: &State, part: impl Fn(&State) -> Option<T>) -> Option<Vec<T>> {
        let stored = part(stored)?;
        let mut values = Vec::from_iter(self.seen.iter().filter_map(&part));
        Some(values.split_off(values.iter().position(|value| *value == stored)?))
    }

    /// Names a part of a state that is older than what ext4 had promised and stored.
    fn broken_promise(&self, state: &State) -> Option<String> {
        for stored in &self.stored {
            let broken = |part: String| Some(format!("{state} has lost {part} of{}", stored.state));
            // The journal keeps the order of all changes of names.
            let names = self.seen.iter().position(|it| it.files() == stored.state.files());
            let oldest = names.expect("ext4 has reordered names").min(stored.names_until());
            if self.seen[oldest..].iter().all(|it| it.files() != state.files()) {
                return broken("the names".to_owned());
            }
            for (file, content) in
                state.0.iter().flatten().filter(|it| stored.subject.is_none_or(|file| file == it.0))
            {
                // A write can survive in part, which gives a length between two others.
                let lengths = self.since(&stored.state, |it| Some(it.content(*file)?.len()));
                if lengths.is_some_and(|all| {
                    all.iter().all(|it| *it < content.len()) || all.iter().all(|it| *it > content.len())
                }) {
                    return broken(format!("the length of {file}"));
                }
                for (at, letter) in
                    content.bytes().enumerate().filter(|(at, _)| stored.covers(*file, at / SECTORS))
                {
                    let sector = |it: &State| Some(*it.content(*file)?.as_bytes().get(at).unwrap_or(&b'_'));
                    if self.since(&stored.state, sector).is_some_and(|all| !all.contains(&letter)) {
                        return broken(format!("sector {at} of {file}"));
                    }
                }
            }
        }
        None
    }
}

/// Cuts the power after the steps again and again, until it has left all wanted states. Returns all that it has left.
fn simulated(
    steps: &[FileOperation],
    disk_mode: DiskMode,
    wanted: &BTreeSet<State>,
) -> (BTreeSet<State>, usize) {
    let words: Vec<String> =
        ["cycle".to_owned()].into_iter().chain(steps.iter().map(FileOperation::to_string)).collect();
    let cycle = program(&sequence_program(), &Vec::from_iter(words.iter().map(String::as_str)));
    let mut stage = Stage::with(vec![cycle], 1, Deployment { disk_mode, ..Deployment::default() });
    let mut states = BTreeSet::new();
    let mut losses = 0;
    stage.until(100);
    while losses < LOSSES_AT_LEAST || (losses < LOSSES_AT_MOST && !wanted.is_subset(&states)) {
        losses += 1;
        stage.said.clear();
        stage
            .act(1, Action::LoseHost(HostIndex(0)))
            .act(1, Action::Start { node: NodeIndex(0), data: Data::Kept })
            .until(100 + 100 * losses as u64);
        let lines = stage.lines();
        assert!(lines.len() == 2 && lines[1] == "done", "{words:?} printed {lines:?}. {}", stage.problems());
        states.insert(State::parse(&lines[0]));
    }
    assert_eq!(stage.problems(), "");
    (states, losses)
}

fn seeds() -> std::ops::RangeInclusive<u64> {
    let text = std::env::var("FIREDRILL_EXT4_SEEDS").unwrap_or_else(|_| "1..100".to_owned());
    let range =
        text.split_once("..").and_then(|(first, last)| Some(first.parse().ok()?..=last.parse().ok()?));
    range.expect("FIREDRILL_EXT4_SEEDS must look like 1..100")
}

/// What the comparison of one sequence has found.
#[derive(Default)]
struct Comparison {
    real_states: usize,
    differences: Vec<String>,
    strict_mode_loses_more: bool,
}

fn compare(seed: u64) -> Comparison {
    let (steps, disturbed) = sequence(seed);
    let record = Record::of(&steps);
    let orders = disturbed.iter().map(FileOperation::to_string).chain(["lose-power".to_owned()]);
    let real = BTreeSet::from_iter(on_ext4(orders).into_iter().chain([record.left.clone()]));
    let mut found = Comparison { real_states: real.len(), ..Comparison::default() };
    // ext4 must keep its own promises, or else they were read wrongly.
    let unkept = real.iter().filter_map(|state| record.broken_promise(state));
    found.differences.extend(unkept.map(|what| format!("on ext4,{what}")));
    for mode in MODES {
        let (states, losses) = simulated(&steps, mode, &real);
        for state in real.difference(&states) {
            found
                .differences
                .push(format!("ext4 left{state}, which {losses} power losses in {mode:?} did not"));
        }
        let broken = |record: &Record| states.iter().find_map(|state| record.broken_promise(state));
        match broken(&record) {
            Some(_) if mode == DiskMode::Strict => found.strict_mode_loses_more = true,
            // A `sync` elsewhere on the host stores more than was promised, but not in every run.
            Some(what) if broken(&Record::of(&steps)).is_some() => {
                found.differences.push(format!("in {mode:?},{what}"))
            }
            _ => {}
        }
    }
    let text = |steps: &[FileOperation]| Vec::from_iter(steps.iter().map(FileOperation::to_string)).join(" ");
    for difference in &found.differences {
        println!("seed {seed}: {difference}\n  steps: {}\n  disturbed: {}", text(&steps), text(&disturbed));
    }
    found
}

#[test]
#[ignore = "it needs root, loop devices and e2fsprogs"]
fn the_simulation_can_leave_what_ext4_leaves_and_keeps_what_ext4_promises() {
    // The real runs mostly wait for the kernel, so several run side by side.
    let seeds = Mutex::new(seeds());
    let work = || Vec::from_iter(std::iter::from_fn(|| seeds.lock().unwrap().next()).map(compare));
    let all: Vec<Comparison> = std::thread::scope(|scope| {
        [(); 3].map(|()| scope.spawn(work)).into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    let real_states: usize = all.iter().map(|it| it.real_states).sum();
    let stricter = all.iter().filter(|it| it.strict_mode_loses_more).count();
    println!(
        "{} sequences left {real_states} states on ext4. The strict mode lost more in {stricter}.",
        all.len()
    );
    assert!(
        all.iter().all(|it| it.differences.is_empty()),
        "the simulation and ext4 differ as printed above"
    );
    // The strict mode promises less than ext4, so it shows that the check of the promises can fail.
    assert!(stricter > 0 || all.len() < 20);
}
