//! Searches a cluster for faults that break an objective, and remembers what it finds.

use super::cargo_test::{self, CargoTest};
use super::cluster::ASSUMED_RTO;
use super::discovery::{Discovery, light_load};
use super::drill::load_own;
use super::drills::{print_timelines, run_all};
use super::runs::{self, Runner};
use super::{Cluster, FaultKind, assertions, evidence, reports, secs};
use firedrill_checkers::record::properties::{Properties, Standing};
use firedrill_engine::campaign::{Job, cores};
use firedrill_engine::files::{Content, replace};
use firedrill_engine::scenario::Scenario;
use firedrill_engine::system::own::Ran;
use firedrill_reports::result::cover::Cover;
use firedrill_reports::result::{Campaign, ScenarioResult, Verdict};
use firedrill_reports::text::printable;
use firedrill_search::terse::terse;
use firedrill_search::{BugSearch, OwnCode, Strategy, Subject};
use serde_json::json;
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

const NOT_POISONED: &str = "no run panics while it holds the lock";

/// A search of a [`Cluster`]. It tries schedules of faults, loads and seeds, and shrinks the first failure to the faults that
/// it needs. It saves that failure as a scenario, and later runs the saved failures first.
#[must_use = "a search runs only in `hold` or `run`"]
pub struct Search {
    cluster: Cluster,
    runs: u64,
    seed: u64,
    threads: usize,
    known: Option<PathBuf>,
    faults: BTreeMap<FaultKind, bool>,
}

/// The result of a [`Search`].
#[derive(Debug)]
#[non_exhaustive]
pub struct SearchResult {
    /// It is 0 for a pass, and otherwise an exit code of the program `firedrill`, such as 6 for inconclusive.
    pub exit: u8,
    /// The number of schedules that were tried until the failure or the end. Saved failures and shrinking do not count.
    pub runs: u64,
    /// The file of the failure, which is new or still fails.
    pub failure: Option<PathBuf>,
    /// The failure with its evidence, or else what was checked.
    pub text: String,
}

/// The results of a search's runs beside its findings.
struct Seen {
    properties: Properties,
    real_file: Option<String>,
}

impl Search {
    pub(super) fn new(cluster: Cluster) -> Search {
        Search { cluster, runs: 200, seed: 1, threads: cores(), known: None, faults: BTreeMap::new() }
    }

    /// Sets the number of schedules to try. The default is 200.
    pub fn runs(self, runs: u64) -> Search {
        Search { runs, ..self }
    }

    /// Sets the seed from which all schedules follow. The default is 1, and `FIREDRILL_SEED` overrides it.
    pub fn seed(self, seed: u64) -> Search {
        Search { seed, ..self }
    }

    /// Sets the number of threads, which changes no result. The default is the number of cores.
    pub fn threads(self, threads: usize) -> Search {
        Search { threads, ..self }
    }

    /// Saves failures in this folder, which you can commit. The default is `failures` in the test's folder under `target`.
    pub fn known(self, folder: impl AsRef<Path>) -> Search {
        Search { known: Some(folder.as_ref().to_owned()), ..self }
    }

    /// Also injects a kind of fault that needs a request.
    pub fn with(mut self, kind: FaultKind) -> Search {
        self.faults.insert(kind, true);
        self
    }

    /// Leaves out a kind of fault that your servers need not survive.
    pub fn without(mut self, kind: FaultKind) -> Search {
        self.faults.insert(kind, false);
        self
    }

    /// Searches, and asserts that nothing fails.
    ///
    /// # Panics
    /// Panics if a run breaks an objective, or if the search is inconclusive. It also panics for the reasons that
    /// [`Search::run`] gives.
    pub fn hold(&self) {
        let result = self.run();
        assert!(result.exit == 0, "the search did not pass\n{}", result.text);
        std::print!("{}", result.text);
    }

    /// Searches, and returns the result.
    ///
    /// # Panics
    /// Panics if a saved failure cannot be read or written, if two runs of one seed differ, or if the code under test tries to
    /// use the real network. A panic of that code is a failure like any other.
    pub fn run(&self) -> SearchResult {
        let test = CargoTest::current();
        let folder = self.known.clone().unwrap_or_else(|| self.cluster.folder(&test).join("failures"));
        let mut saved = saved_failures(&folder);
        saved.retain(|job| cargo_test::is_selected(&job.loaded.scenario.name));
        let results = run_all(&self.cluster, &test, &saved);
        let passed = format!("Saved failures that no longer fail: {}.\n", saved.len());
        if cargo_test::replays_one_drill() {
            print_timelines(&results);
        }
        // A fixed server may give a fault of the scenario no effect, or need more than the scenario's time to recover.
        let fails = |result: &ScenarioResult| result.lines.iter().any(|line| !line.failures.is_empty());
        if let Some((job, result)) = saved.iter().zip(results).find(|(_, result)| fails(result)) {
            let intro = format!("A saved failure still fails. {}\n", job.loaded.scenario.story);
            return self.failure(&test, &intro, result);
        }
        if cargo_test::replays_one_drill() {
            return SearchResult { exit: 0, runs: 0, failure: None, text: passed };
        }
        let mut result = self.search(&test, &folder);
        if result.failure.is_none() {
            if !saved.is_empty() {
                result.text.insert_str(0, &passed);
            }
            reports::write_search(&self.cluster.folder(&test), self.cluster.title(&test), &result);
        }
        result
    }

    fn search(&self, test: &CargoTest, folder: &Path) -> SearchResult {
        let cluster = &self.cluster;
        let title = cluster.title(test);
        let discovery = Discovery::of(cluster, test);
        // It shows whether seeds repeat, and what is wrong with servers that never work.
        let calm = light_load(cluster, &format!("{title}/no-fault"), discovery.warmup + secs(3));
        let calm = run_all(cluster, test, &[runs::job(cluster.complete(calm, discovery.warmup), vec![1])]);

        // A file of tests may define several servers, so its own assertions count only once one of them has run.
        let properties = assertions::declared(|file| !cargo_test::is_test_file(file));
        let seen = Arc::new(Mutex::new(Seen { properties, real_file: None }));
        let loaded = cluster.complete(json!({ "name": title }), discovery.warmup);
        let searched = Subject::of_own_code(&loaded, self.own_code(test, &discovery, seen.clone())).and_then(
            |subject| {
                let seed = cargo_test::seed_to_replay().unwrap_or(self.seed);
                let mut search = BugSearch::new(&subject, seed, None, Strategy::Guided);
                let found = search.until_first_finding(&subject, self.threads, self.runs)?;
                Ok((search, found))
            },
        );
        let inconclusive = Verdict::Inconclusive.exit();
        match searched {
            Ok((search, Some(scenario))) => {
                let finding = &search.findings[0];
                let details: String =
                    finding.details().iter().map(|it| format!("  {}\n", printable(it))).collect();
                let intro = format!("Run {} found {}\n{details}", finding.run, printable(&finding.title()));
                let result = run_all(cluster, test, &[save(folder, &scenario)]).remove(0);
                SearchResult { runs: finding.run, ..self.failure(test, &intro, result) }
            }
            Ok((search, None)) => {
                let gaps = seen.lock().expect(NOT_POISONED).gaps();
                let is_proven = gaps.is_empty() && !search.is_unproven && !search.is_inconclusive();
                let text = search.summary(folder) + &gaps;
                SearchResult {
                    exit: if is_proven { 0 } else { inconclusive },
                    runs: search.runs,
                    failure: None,
                    text,
                }
            }
            Err(error) => {
                let text = format!("{error}\n{}", evidence::whole_timeline(&calm[0].stored[0]));
                SearchResult { exit: inconclusive, runs: 0, failure: None, text }
            }
        }
    }

    fn own_code(&self, test: &CargoTest, discovery: &Discovery, seen: Arc<Mutex<Seen>>) -> OwnCode {
        let cluster = self.cluster.clone();
        let test = test.clone();
        let run = move |scenario: &Scenario, seed| {
            let run = Runner { code: &cluster.code(), test: &test }.run(scenario, seed);
            let mut seen = seen.lock().expect(NOT_POISONED);
            if let Some(properties) =
                run.outcome.records.programs.as_ref().and_then(|it| it.properties.as_ref())
            {
                seen.properties.add(properties);
            }
            seen.real_file = seen.real_file.take().into_iter().chain(run.real_files).min();
            Ran { outcome: run.outcome, points: run.points }
        };
        let cluster = &self.cluster;
        OwnCode {
            run: Arc::new(run),
            has_primary: discovery.has_primary,
            takeover: discovery.takeover,
            // Two servers have no majority without each other, so only an RTO says that one takes over.
            fails_over: cluster.servers > 2 || cluster.servers == 2 && cluster.rto.is_some(),
            rto: cluster.rto.unwrap_or(ASSUMED_RTO),
            rpo: cluster.rpo.unwrap_or_default(),
            lag: cluster.lag,
            is_linearizable: cluster.is_linearizable,
            has_registers: cluster.has_registers,
            faults: self.faults.clone(),
        }
    }

    /// Writes the report of a saved failure, and returns that failure.
    fn failure(&self, test: &CargoTest, intro: &str, result: ScenarioResult) -> SearchResult {
        let file = PathBuf::from(&result.summary.path);
        let run = &result.stored[0];
        let seed = run.seed;
        let mut text = format!("{intro}\nseed {seed}:\n{}", evidence::short_timeline(run));
        text += &format!("replay  {}\nsaved   {}\n", run.replay, file.display());
        let cover = Cover { title: self.cluster.title(test).to_owned(), ..Cover::default() };
        let campaign = Campaign { scenarios: vec![result], cover, ..Campaign::default() };
        text += &reports::write(&self.cluster.folder(test), &campaign);
        // The search has seen the failure, even if its scenario alone proves less.
        let exit = if campaign.exit() == 0 { Verdict::Inconclusive.exit() } else { campaign.exit() };
        SearchResult { exit, runs: 0, failure: Some(file), text }
    }
}

impl Seen {
    /// Returns a line for each reason why a search without a finding is no pass.
    fn gaps(&self) -> String {
        let mut gaps = Vec::from_iter(self.real_file.as_deref().map(runs::about_real_file));
        for property in &self.properties.all {
            let what = match property.standing() {
                Standing::NeverTrue => "was never true",
                Standing::NeverReached => "was never reached",
                Standing::Failed | Standing::Excused | Standing::Passed => continue,
            };
            gaps.push(format!("\"{}\" ({}) {what}", property.message, property.location));
        }
        gaps.iter().map(|gap| format!("inconclusive: {}\n", printable(gap))).collect()
    }
}

/// Returns the scenarios in a folder, in the order of their names.
fn saved_failures(folder: &Path) -> Vec<Job> {
    let entries = match std::fs::read_dir(folder).and_then(Iterator::collect::<Result<Vec<_>, _>>) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        Err(error) => panic!("cannot read {}: {error}", folder.display()),
    };
    let paths: std::collections::BTreeSet<PathBuf> = entries.iter().map(std::fs::DirEntry::path).collect();
    paths
        .iter()
        .filter(|path| path.extension().is_some_and(|it| it == "json"))
        .map(|path| load(path))
        .collect()
}

fn load(path: &Path) -> Job {
    let name = path.display().to_string();
    let text = std::fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read {name}: {error}"));
    let loaded = load_own(&text, &name);
    let seeds = loaded.scenario.seeds.list(0).unwrap_or_else(|error| panic!("{name}: {error}"));
    runs::job(loaded, seeds)
}

/// The name of a finding ends with a digest, so that no other file is replaced.
fn save(folder: &Path, scenario: &Scenario) -> Job {
    let path = folder.join(format!("{}.json", scenario.name.rsplit('/').next().unwrap_or_default()));
    let text = terse(scenario);
    let written =
        std::fs::create_dir_all(folder).and_then(|()| replace(&path, Content::Exact(text.as_bytes())));
    written.unwrap_or_else(|error| panic!("cannot save this failure as {}: {error}\n{text}", path.display()));
    load(&path)
}
