//! The results of a campaign, one JSON line a run: stored as they arrive, so that a kill loses none, and read in the order of their
//! seeds. Memory holds where each line stands, and no more.

use super::verdict::scenario_hash;
use super::{Job, Task, cores, judge_each};
use firedrill_reports::json::{self, check_line, write_line};
use firedrill_reports::result::{RunLine, ScenarioSummary, Seed};
use serde::Deserialize;
use std::borrow::Cow;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Cursor, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::mpsc;

/// A file, or memory where a campaign has no folder.
trait Medium: Read + Write + Seek + Send {}
impl<T: Read + Write + Seek + Send> Medium for T {}

/// The runs of some jobs.
pub struct Runs {
    medium: Box<dyn Medium>,
    places: Vec<Place>,
    end: u64,
    /// They are in the order of jobs and seeds.
    sorted: bool,
}

/// Where the line of a run stands.
#[derive(Clone, Copy, Debug)]
struct Place {
    job: u32,
    length: u32,
    seed: u64,
    at: u64,
    /// What the run took, which files leave out: it differs between two executions. Not a number: unknown.
    cpu_seconds: f32,
}

/// What tells two runs of a campaign apart.
#[derive(Deserialize)]
struct Key {
    scenario: String,
    seed: Seed,
}

impl Key {
    /// The key of a line. It stands at the beginning, and reading all that follows takes ten times as long.
    fn of(text: &[u8]) -> serde_json::Result<Key> {
        const SEED: &[u8] = b"\"seed\":\"";
        let begun = text.windows(SEED.len()).take(FIRST).position(|part| part == SEED);
        let rest = begun.map(|at| at + SEED.len());
        let end = rest.and_then(|at| Some(at + text[at..].iter().position(|byte| *byte == b'"')? + 1));
        let short = end.and_then(|end| serde_json::from_slice(&[&text[..end], b"}"].concat()).ok());
        short.map_or_else(|| serde_json::from_slice(text), Ok)
    }
}

/// Bytes of a line in which its key is looked for before all of it is read.
const FIRST: usize = 1_000;

impl Runs {
    /// Runs that are kept in memory.
    pub fn in_memory() -> Runs {
        Runs::on(Box::new(Cursor::new(Vec::new())))
    }

    /// A new file of runs.
    pub(super) fn create(path: &Path) -> io::Result<Runs> {
        let file = File::options().read(true).write(true).create(true).truncate(true).open(path)?;
        Ok(Runs::on(Box::new(file)))
    }

    fn on(medium: Box<dyn Medium>) -> Runs {
        Runs { medium, places: Vec::new(), end: 0, sorted: true }
    }

    /// The runs of a file, of which those of other jobs are left out. A last line that a kill has torn is left out too, and the next
    /// run takes its place.
    pub(super) fn open(path: &Path, jobs: &[Job], write: bool) -> io::Result<Runs> {
        let file = File::options().read(true).write(write).open(path)?;
        let mut runs = Runs::on(Box::new(file));
        let mut lines = BufReader::with_capacity(BUFFER, &mut runs.medium);
        let mut text = Vec::new();
        let mut job = 0;
        for number in 1.. {
            text.clear();
            let length = lines.read_until(b'\n', &mut text)?;
            // An editor may have left the last end of line out. Where runs are to follow, that one is made again.
            let is_whole = || !write && json::run(&text).is_ok();
            if text.last() != Some(&b'\n') && !is_whole() {
                break;
            }
            if !text.trim_ascii().is_empty() {
                let bad = |why| io::Error::new(io::ErrorKind::InvalidData, format!("line {number}: {why}"));
                check_line(&text).map_err(bad)?;
                let key = Key::of(&text).map_err(|error| bad(error.to_string()))?;
                let is_its = |job: &Job| job.loaded.scenario.name == key.scenario;
                // Most runs are of the same scenario as the one before.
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

    /// Keep one run; it is stored when this returns.
    ///
    /// # Errors
    /// The disk is full, or worse.
    pub fn append(&mut self, job: usize, line: &RunLine) -> io::Result<()> {
        let mut text = Vec::with_capacity(4_096);
        write_line(&RunLine { cpu_seconds: None, ..line.clone() }, &mut text)?;
        self.medium.seek(SeekFrom::Start(self.end))?;
        self.medium.write_all(&text)?;
        let (job, length) = (job as u32, text.len() as u32);
        let cpu_seconds = line.cpu_seconds.map_or(f32::NAN, |seconds| seconds as f32);
        let place = Place { job, length, seed: line.seed.0, at: self.end, cpu_seconds };
        self.places.push(place);
        self.end += u64::from(length);
        self.sorted = false;
        Ok(())
    }

    /// The runs that are not there yet.
    pub fn missing(&self, jobs: &[Job]) -> Vec<Task> {
        let mut there: Vec<(u32, u64)> = self.places.iter().map(|place| (place.job, place.seed)).collect();
        there.sort_unstable();
        let seeds = jobs.iter().enumerate();
        let all =
            seeds.flat_map(|(job, planned)| planned.seeds.iter().map(move |seed| Task { job, seed: *seed }));
        all.filter(|task| there.binary_search(&(task.job as u32, task.seed)).is_err()).collect()
    }

    /// Number of runs.
    pub fn len(&self) -> usize {
        self.places.len()
    }

    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// The seeds of a job that were run, in order.
    pub fn seeds(&self, job: usize) -> Vec<u64> {
        let own = self.places.iter().filter(|place| place.job as usize == job);
        let mut seeds: Vec<u64> = own.map(|place| place.seed).collect();
        seeds.sort_unstable();
        seeds
    }

    /// The runs of a job by their seeds, once [`Runs::sort`] has been called.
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

    /// Let `work` have the runs of a job by their seeds. Where there are many, other threads read them: that takes longer than all
    /// that is done with them.
    pub fn each<T>(
        &mut self,
        job: usize,
        work: impl FnOnce(&mut dyn Iterator<Item = io::Result<RunLine>>) -> T,
    ) -> T {
        let mut lines = self.of(job);
        if lines.places.len() < MANY {
            return work(&mut lines);
        }
        std::thread::scope(|scope| {
            let (mut senders, mut receivers) = (Vec::new(), Vec::new());
            for _ in 0..cores() {
                let (sender, texts) = mpsc::sync_channel::<Vec<io::Result<(Vec<u8>, Place)>>>(2);
                let (done, receiver) = mpsc::sync_channel::<Vec<io::Result<RunLine>>>(2);
                scope.spawn(move || {
                    let read =
                        |text: io::Result<(Vec<u8>, Place)>| text.and_then(|(text, place)| place.read(&text));
                    // An error means that the work has ended.
                    texts.into_iter().try_for_each(|texts| done.send(texts.into_iter().map(read).collect()))
                });
                senders.push(sender);
                receivers.push(receiver);
            }
            scope.spawn(move || {
                for sender in senders.iter().cycle() {
                    let texts: Vec<_> = std::iter::from_fn(|| lines.next_text()).take(BATCH).collect();
                    if texts.is_empty() || sender.send(texts).is_err() {
                        return;
                    }
                }
            });
            let mut batches = receivers.iter().cycle().map_while(|receiver| receiver.recv().ok()).flatten();
            work(&mut batches)
        })
    }

    /// The first run that was not made with the scenario of its job, as the number of the job and the seed.
    ///
    /// # Errors
    /// A run cannot be read.
    pub fn first_foreign(&mut self, jobs: &[Job]) -> io::Result<Option<(usize, u64)>> {
        for (at, job) in jobs.iter().enumerate() {
            // A search in the text is ten times as fast as parsing it. The field stands near the beginning.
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

    /// The verdict over the runs of a job.
    ///
    /// # Errors
    /// One of them cannot be read.
    pub fn judge(&mut self, at: usize, job: &Job) -> io::Result<ScenarioSummary> {
        self.each(at, |lines| judge_each(job, lines))
    }

    /// Bring them in the order of jobs and their seeds; a run that is there twice counts once.
    pub fn sort(&mut self, jobs: &[Job]) {
        let mut place_of: Vec<Option<std::collections::BTreeMap<u64, usize>>> = Vec::new();
        for job in jobs {
            let ascending = job.seeds.is_sorted();
            place_of.push(
                (!ascending).then(|| job.seeds.iter().enumerate().map(|(at, seed)| (*seed, at)).collect()),
            );
        }
        let key = |place: &Place| match place_of.get(place.job as usize).and_then(Option::as_ref) {
            Some(places) => {
                (place.job, places.get(&place.seed).map_or(u64::MAX, |at| *at as u64), place.seed)
            }
            None => (place.job, place.seed, 0),
        };
        // A million of them take their time, and mostly they are.
        if !self.places.is_sorted_by_key(key) {
            self.places.sort_unstable_by_key(key);
        }
        self.places.dedup_by_key(|place| (place.job, place.seed));
        self.sorted = true;
    }

    /// Add the runs of all parts of a campaign, which are taken in turn.
    ///
    /// # Errors
    /// A file could not be read or written, or the parts are no parts of these jobs.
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

    /// The same runs in a new file, in their order.
    pub(super) fn copy_to(&mut self, path: &Path) -> io::Result<Runs> {
        let mut copy = Runs::create(path)?;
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

    /// Whether the file has the lines in their order and nothing else.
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

/// Write a line with its end, which the last one of a file may lack; gives its length.
fn write_whole(line: &[u8], out: &mut impl Write) -> io::Result<u32> {
    out.write_all(line)?;
    let lacks_end = line.last() != Some(&b'\n');
    if lacks_end {
        out.write_all(b"\n")?;
    }
    Ok(line.len() as u32 + u32::from(lacks_end))
}

/// Of each open file; a campaign can have hundreds of parts.
const BUFFER: usize = 1 << 16;

/// Reads lines at their places, which mostly follow each other.
struct Text<'a> {
    file: BufReader<&'a mut Box<dyn Medium>>,
    /// `None`: not known.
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

/// Of so many runs on, several threads read them, so many at a time.
const MANY: usize = 2_000;
const BATCH: usize = 256;

impl Place {
    /// The run in a text.
    fn read(&self, text: &[u8]) -> io::Result<RunLine> {
        let line = json::run(text)?;
        let cpu_seconds = Some(f64::from(self.cpu_seconds)).filter(|seconds| !seconds.is_nan());
        Ok(RunLine { cpu_seconds, ..line })
    }
}

/// Runs of one job.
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
        let count = MANY as u64 + 700;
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
