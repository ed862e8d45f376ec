//! Stores the results of a campaign as one JSON line per run. Lines are written as they arrive, so that a kill loses
//! none, and are read back in seed order. Only an index of the lines is kept in memory.

use super::line::scenario_hash;
use super::{Job, Task, cores, judge_each};
use crate::files::Content;
use firedrill_reports::json::{self, check_version, write_line};
use firedrill_reports::result::{RunLine, ScenarioSummary, Seed};
use serde::Deserialize;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Cursor, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::mpsc;

/// The storage for the lines, which is a file, or memory if the campaign has no folder.
trait Medium: Read + Write + Seek + Send {}
impl<T: Read + Write + Seek + Send> Medium for T {}

/// The stored results of a campaign's runs.
pub struct Runs {
    medium: Box<dyn Medium>,
    places: Vec<Place>,
    end: u64,
    /// Whether `places` is sorted by job and seed.
    sorted: bool,
}

/// The index entry that locates the line of a run.
#[derive(Clone, Copy, Debug)]
struct Place {
    job: u32,
    length: u32,
    seed: u64,
    at: u64,
    /// The CPU time of the run, or NaN if it is unknown. Files omit it because it differs between executions.
    cpu_seconds: f32,
}

/// The fields that identify a run within a campaign.
#[derive(Deserialize)]
struct Key {
    scenario: String,
    seed: Seed,
}

impl Key {
    /// Parses the key of a line. Only the start of the line is parsed if possible, because parsing all of it takes ten
    /// times as long.
    fn of(text: &[u8]) -> serde_json::Result<Key> {
        const SEED: &[u8] = b"\"seed\":\"";
        let begun = text.windows(SEED.len()).take(KEY_WITHIN_BYTES).position(|part| part == SEED);
        let rest = begun.map(|at| at + SEED.len());
        let end = rest.and_then(|at| Some(at + text[at..].iter().position(|byte| *byte == b'"')? + 1));
        let short = end.and_then(|end| serde_json::from_slice(&[&text[..end], b"}"].concat()).ok());
        short.map_or_else(|| serde_json::from_slice(text), Ok)
    }
}

/// The number of bytes that are searched for the key before the whole line is parsed.
const KEY_WITHIN_BYTES: usize = 1_000;

impl Runs {
    /// Creates an empty set of results in memory.
    pub fn in_memory() -> Runs {
        Runs::on(Box::new(Cursor::new(Vec::new())))
    }

    /// Stores the results in an empty file.
    pub(super) fn in_file(file: File) -> Runs {
        Runs::on(Box::new(file))
    }

    /// Returns the seeds of each scenario in a results file, as far as it can be read.
    pub(super) fn seeds_in(path: &Path) -> BTreeMap<String, BTreeSet<u64>> {
        let mut seeds = BTreeMap::<_, BTreeSet<_>>::new();
        let Ok(file) = File::open(path) else { return seeds };
        let lines = BufReader::new(file).split(b'\n').map_while(Result::ok);
        for key in lines.filter_map(|text| Key::of(&text).ok()) {
            seeds.entry(key.scenario).or_default().insert(key.seed.0);
        }
        seeds
    }

    fn on(medium: Box<dyn Medium>) -> Runs {
        Runs { medium, places: Vec::new(), end: 0, sorted: true }
    }

    /// Opens a results file and ignores the runs of other jobs. A last line that a kill has truncated is ignored too,
    /// and the next run overwrites it.
    pub(super) fn open(path: &Path, jobs: &[Job], write: bool) -> io::Result<Runs> {
        let file = File::options().read(true).write(write).open(path)?;
        let mut runs = Runs::on(Box::new(file));
        let mut lines = BufReader::with_capacity(BUFFER, &mut runs.medium);
        let mut text = Vec::new();
        let mut job = 0;
        for number in 1.. {
            text.clear();
            let length = lines.read_until(b'\n', &mut text)?;
            // An editor may have dropped the final newline. If more runs will be appended, that last run is repeated.
            let is_whole = || !write && json::run(&text).is_ok();
            if text.last() != Some(&b'\n') && !is_whole() {
                break;
            }
            if !text.trim_ascii().is_empty() {
                let bad = |why| io::Error::new(io::ErrorKind::InvalidData, format!("line {number}: {why}"));
                check_version(&text).map_err(|error| bad(error.to_string()))?;
                let key = Key::of(&text).map_err(|error| bad(error.to_string()))?;
                let is_its = |job: &Job| job.loaded.scenario.name == key.scenario;
                // Most runs belong to the same scenario as the previous run.
                if !jobs.get(job).is_some_and(is_its) {
                    job = jobs.iter().position(is_its).unwrap_or(jobs.len());
                }
                if job < jobs.len() {
                    let place = Place {
                        job: job as u32,
                        length: length as u32,
                        seed: key.seed.0,
                        at: runs.end,
                        cpu_seconds: f32::NAN,
                    };
                    runs.places.push(place);
                }
            }
            runs.end += length as u64;
        }
        drop(lines);
        runs.sort(jobs);
        Ok(runs)
    }

    /// Appends the result of one run. It has been written when this returns.
    ///
    /// # Errors
    /// Fails if the line cannot be written, for example because the disk is full.
    pub fn append(&mut self, job: usize, line: &RunLine) -> io::Result<()> {
        let mut text = Vec::with_capacity(4_096);
        write_line(&RunLine { cpu_seconds: None, ..line.clone() }, &mut text)?;
        let text = String::from_utf8(text).expect("JSON is UTF-8");
        let text = Content::Text(&text).bytes();
        self.medium.seek(SeekFrom::Start(self.end))?;
        self.medium.write_all(&text)?;
        let job = job as u32;
        let length = text.len() as u32;
        let cpu_seconds = line.cpu_seconds.map_or(f32::NAN, |seconds| seconds as f32);
        let place = Place { job, length, seed: line.seed.0, at: self.end, cpu_seconds };
        self.places.push(place);
        self.end += u64::from(length);
        self.sorted = false;
        Ok(())
    }

    /// Returns the runs of these jobs that have no result yet.
    pub fn missing(&self, jobs: &[Job]) -> Vec<Task> {
        let mut stored: Vec<(u32, u64)> = self.places.iter().map(|place| (place.job, place.seed)).collect();
        stored.sort_unstable();
        let mut missing = Vec::new();
        for (index, job) in jobs.iter().enumerate() {
            for &seed in &job.seeds {
                if stored.binary_search(&(index as u32, seed)).is_err() {
                    missing.push(Task { job: index, seed });
                }
            }
        }
        missing
    }

    /// Returns the number of runs.
    pub fn len(&self) -> usize {
        self.places.len()
    }

    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Returns the seeds of a job that have a result, in ascending order.
    pub fn seeds(&self, job: usize) -> Vec<u64> {
        let own = self.places.iter().filter(|place| place.job as usize == job);
        let mut seeds: Vec<u64> = own.map(|place| place.seed).collect();
        seeds.sort_unstable();
        seeds
    }

    /// Returns the results of a job in seed order. [`Runs::sort`] must have been called first.
    pub fn of(&mut self, job: usize) -> Lines<'_> {
        assert!(self.sorted, "runs are sorted before they are read");
        let first = self.places.partition_point(|place| (place.job as usize) < job);
        let last = self.places.partition_point(|place| (place.job as usize) <= job);
        let mut places = Cow::Borrowed(&self.places[first..last]);
        if !places.is_sorted_by_key(|place| place.seed) {
            places.to_mut().sort_unstable_by_key(|place| place.seed);
        }
        Lines { places, next: 0, text: Text::of(&mut self.medium) }
    }

    /// Passes the results of a job to `work`, in seed order. If there are many, other threads parse them, because
    /// parsing takes longer than the work itself.
    pub fn each<T>(
        &mut self,
        job: usize,
        work: impl FnOnce(&mut dyn Iterator<Item = io::Result<RunLine>>) -> T,
    ) -> T {
        let mut lines = self.of(job);
        if lines.places.len() < PARALLEL_FROM_RUNS {
            return work(&mut lines);
        }
        // One thread deals batches of text to the parsers in turn. Their results are read in the same turn, which keeps the order.
        std::thread::scope(|scope| {
            let mut senders = Vec::new();
            let mut receivers = Vec::new();
            for _ in 0..cores() {
                let (sender, texts) = mpsc::sync_channel::<Vec<io::Result<(Vec<u8>, Place)>>>(2);
                let (done, receiver) = mpsc::sync_channel::<Vec<io::Result<RunLine>>>(2);
                scope.spawn(move || {
                    let read =
                        |text: io::Result<(Vec<u8>, Place)>| text.and_then(|(text, place)| place.read(&text));
                    // An error means that `work` has returned.
                    texts.into_iter().try_for_each(|texts| done.send(texts.into_iter().map(read).collect()))
                });
                senders.push(sender);
                receivers.push(receiver);
            }
            scope.spawn(move || {
                for sender in senders.iter().cycle() {
                    let texts: Vec<_> =
                        std::iter::from_fn(|| lines.next_text()).take(RUNS_PER_BATCH).collect();
                    if texts.is_empty() || sender.send(texts).is_err() {
                        return;
                    }
                }
            });
            let mut batches = receivers.iter().cycle().map_while(|receiver| receiver.recv().ok()).flatten();
            work(&mut batches)
        })
    }

    /// Returns the job index and the seed of the first run that was not made with its job's scenario.
    ///
    /// # Errors
    /// Fails if a run cannot be read.
    pub fn first_foreign(&mut self, jobs: &[Job]) -> io::Result<Option<(usize, u64)>> {
        for (at, job) in jobs.iter().enumerate() {
            // Searching the text is ten times as fast as parsing it, and the field is near the start.
            let field = format!("\"scenario_hash\":\"{}\"", scenario_hash(&job.loaded.scenario));
            let mut lines = self.of(at);
            while let Some((text, place)) = lines.next_text().transpose()? {
                if !text.windows(field.len()).any(|part| part == field.as_bytes())
                    && place.read(&text)?.scenario_hash != scenario_hash(&job.loaded.scenario)
                {
                    return Ok(Some((at, place.seed)));
                }
            }
        }
        Ok(None)
    }

    /// Evaluates the runs of a job and returns the summary with its verdict.
    ///
    /// # Errors
    /// Fails if a run cannot be read.
    pub fn judge(&mut self, at: usize, job: &Job) -> io::Result<ScenarioSummary> {
        self.each(at, |lines| judge_each(job, lines))
    }

    /// Sorts the index of the runs into the order in which the jobs list their seeds, and keeps one entry for a run
    /// that is stored twice. The stored lines do not move.
    pub fn sort(&mut self, jobs: &[Job]) {
        // Most jobs list their seeds in ascending order. Only the others need a table of each seed's position.
        let positions_of = |job: &Job| -> Option<BTreeMap<u64, u64>> {
            if job.seeds.is_sorted() {
                return None;
            }
            Some(job.seeds.iter().copied().zip(0..).collect())
        };
        let positions: Vec<_> = jobs.iter().map(positions_of).collect();
        let key = |place: &Place| {
            let position = match positions.get(place.job as usize) {
                // A seed that the job does not list comes last.
                Some(Some(positions)) => positions.get(&place.seed).copied().unwrap_or(u64::MAX),
                _ => place.seed,
            };
            (place.job, position, place.seed)
        };
        // Sorting a million entries is slow, and they are usually sorted already.
        if !self.places.is_sorted_by_key(key) {
            self.places.sort_unstable_by_key(key);
        }
        self.places.dedup_by_key(|place| (place.job, place.seed));
        self.sorted = true;
    }

    /// Appends the runs of all parts of a campaign, taking one run from each part in turn.
    ///
    /// # Errors
    /// Fails if a file cannot be read or written, or if the parts do not belong to these jobs.
    pub fn join(&mut self, jobs: &[Job], parts: &mut [Runs]) -> io::Result<()> {
        let mut open: Vec<_> =
            parts.iter_mut().map(|part| (part.places.iter(), Text::of(&mut part.medium))).collect();
        let mut out = BufWriter::with_capacity(BUFFER, &mut self.medium);
        out.seek(SeekFrom::Start(self.end))?;
        let seeds = jobs.iter().enumerate();
        let seeds =
            seeds.flat_map(|(job, planned)| planned.seeds.iter().map(move |seed| (job as u32, *seed)));
        let count = open.len();
        for (at, (job, seed)) in seeds.enumerate() {
            let (places, text) = &mut open[at % count];
            let place = places.next().filter(|place| place.seed == seed);
            let place =
                place.ok_or_else(|| io::Error::other(format!("no part has seed {seed} at its place")))?;
            let length = write_whole(text.at(place)?, &mut out)?;
            self.places.push(Place { job, at: self.end, length, ..*place });
            self.end += u64::from(length);
        }
        out.flush()
    }

    /// Appends all runs of a part that was opened with the jobs of the whole campaign, whichever seeds they have.
    ///
    /// # Errors
    /// Fails if a file cannot be read or written.
    pub fn append_all(&mut self, part: &mut Runs) -> io::Result<()> {
        let mut text = Text::of(&mut part.medium);
        self.medium.seek(SeekFrom::Start(self.end))?;
        self.sorted = false;
        for place in &part.places {
            let length = write_whole(text.at(place)?, &mut self.medium)?;
            self.places.push(Place { at: self.end, length, ..*place });
            self.end += u64::from(length);
        }
        Ok(())
    }

    /// Copies the runs to an empty file, in their current order.
    pub(super) fn copy_to(&mut self, file: File) -> io::Result<Runs> {
        let mut copy = Runs::in_file(file);
        let mut out = BufWriter::with_capacity(BUFFER, &mut copy.medium);
        let mut text = Text::of(&mut self.medium);
        for place in &self.places {
            let length = write_whole(text.at(place)?, &mut out)?;
            copy.places.push(Place { at: copy.end, length, ..*place });
            copy.end += u64::from(length);
        }
        out.flush()?;
        drop(out);
        Ok(copy)
    }

    /// Returns whether the file contains exactly the indexed lines, in order.
    pub(super) fn is_in_order(&self) -> bool {
        let mut end = 0;
        let follows = |place: &Place| {
            let follows = place.at == end;
            end = place.at + u64::from(place.length);
            follows
        };
        self.places.iter().all(follows) && end == self.end
    }
}

/// Writes a line and returns its length. A missing newline, as on the last line of a file, is added.
fn write_whole(line: &[u8], out: &mut impl Write) -> io::Result<u32> {
    out.write_all(line)?;
    let lacks_end = line.last() != Some(&b'\n');
    if lacks_end {
        out.write_all(b"\n")?;
    }
    Ok(line.len() as u32 + u32::from(lacks_end))
}

/// The buffer size for each open file. It is small because a campaign can have hundreds of parts.
const BUFFER: usize = 1 << 16;

/// Reads lines by their offsets, which are usually consecutive.
struct Text<'a> {
    file: BufReader<&'a mut Box<dyn Medium>>,
    /// The current offset in the file, or `None` if it is unknown.
    position: Option<u64>,
    text: Vec<u8>,
}

impl<'a> Text<'a> {
    fn of(medium: &'a mut Box<dyn Medium>) -> Self {
        Text { file: BufReader::with_capacity(BUFFER, medium), position: None, text: Vec::new() }
    }

    fn at(&mut self, place: &Place) -> io::Result<&[u8]> {
        match self.position {
            Some(position) => self.file.seek_relative(place.at as i64 - position as i64)?,
            None => drop(self.file.seek(SeekFrom::Start(place.at))?),
        }
        self.position = None;
        self.text.resize(place.length as usize, 0);
        self.file.read_exact(&mut self.text)?;
        self.position = Some(place.at + u64::from(place.length));
        Ok(&self.text)
    }
}

/// With at least this many runs, several threads parse them.
const PARALLEL_FROM_RUNS: usize = 2_000;
const RUNS_PER_BATCH: usize = 256;

impl Place {
    /// Parses the line of this run and restores its CPU time.
    fn read(&self, text: &[u8]) -> io::Result<RunLine> {
        let line = json::run(text)?;
        let cpu_seconds = Some(f64::from(self.cpu_seconds)).filter(|seconds| !seconds.is_nan());
        Ok(RunLine { cpu_seconds, ..line })
    }
}

/// An iterator over the results of one job.
pub struct Lines<'a> {
    places: Cow<'a, [Place]>,
    next: usize,
    text: Text<'a>,
}

impl Lines<'_> {
    fn next_text(&mut self) -> Option<io::Result<(Vec<u8>, Place)>> {
        let place = *self.places.get(self.next)?;
        self.next += 1;
        Some(self.text.at(&place).map(|text| (text.to_vec(), place)))
    }
}

impl Iterator for Lines<'_> {
    type Item = io::Result<RunLine>;

    fn next(&mut self) -> Option<io::Result<RunLine>> {
        let text = self.next_text()?;
        Some(text.and_then(|(text, place)| place.read(&text)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_runs_come_in_the_order_of_their_seeds_though_several_threads_read_them() {
        let mut runs = Runs::in_memory();
        let count = PARALLEL_FROM_RUNS as u64 + 700;
        for seed in (0..count).rev() {
            let line =
                RunLine { scenario: "a \"seed\":\"".to_owned(), seed: Seed(seed), ..RunLine::default() };
            runs.append(0, &line).expect("memory takes it");
        }
        runs.sort(&[]);
        let seeds = |lines: &mut dyn Iterator<Item = io::Result<RunLine>>| -> Vec<u64> {
            lines.map(|line| line.expect("it is whole").seed.0).collect()
        };
        assert_eq!(runs.each(0, seeds), (0..count).collect::<Vec<_>>());
        assert_eq!(runs.each(0, |lines| seeds(&mut lines.take(3))), [0, 1, 2], "the rest is not waited for");
        let mut text = Vec::new();
        write_line(
            &RunLine { scenario: "a \"seed\":\"".to_owned(), seed: Seed(7), ..RunLine::default() },
            &mut text,
        )
        .expect("memory takes it");
        assert_eq!(Key::of(&text).expect("a run").seed, Seed(7));
    }
}
