//! Implements `firedrill replay`, which repeats one run and prints its timeline.

mod examine;
mod original;
mod private_file;
mod stacks;

use crate::cli::Cli;
use firedrill_checkers::linear::{self, picture::Span};
use firedrill_checkers::measure::Linearizability;
use firedrill_checkers::record::programs::Fingerprints;
use firedrill_checkers::record::roll_calls;
use firedrill_checkers::record::{Fact, FaultRecord, NodeClass, Observation, Records, SimTime};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Capsule, Job, build_id, line_from, violations};
use firedrill_engine::files::{Content, Kind};
use firedrill_engine::run::{Detail, measure};
use firedrill_reports::Report;
use firedrill_reports::lanes::{Lane, lanes, role_word};
use firedrill_reports::result::{
    Campaign, Judgement, RunLine, ScenarioResult, ScenarioSummary, Seed, StoredRun,
};
use firedrill_reports::text::{printable, shell_word};
use firedrill_reports::watch::{self, Judged, Objection};
use firedrill_simulator::trace::TraceHash;
use firedrill_workflow::console::stdout;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::backend::BackendArgs;
use firedrill_workflow::inputs::changes;
use firedrill_workflow::inputs::{drills as compose, select};
use firedrill_workflow::results::outputs::must_be_free;
use firedrill_workflow::results::outputs::write_file as write;
use firedrill_workflow::risks::accept;
use original::Original;
use std::path::{Path, PathBuf};

/// Arguments of `replay`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("inside").multiple(true))]
pub(crate) struct Args {
    /// A scenario (with --seed), or a reproducer (capsule).
    name: String,
    /// The seed.
    #[arg(long)]
    seed: Option<u64>,
    /// Refuse to run if the files, images or variables of the containers differ from those of the run that printed this value.
    #[arg(long, value_name = "DIGEST", requires = "seed")]
    setup: Option<firedrill_engine::campaign::Setup>,
    /// Check that this is the run that printed this value. If it is another one, name what differs: the build, an input or the host.
    #[arg(long, value_name = "DIGEST", requires = "seed")]
    digest: Option<firedrill_engine::campaign::RunDigest>,
    /// Print every event instead of one screen.
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    real: BackendArgs,
    /// Write a reproducer (capsule) of the run.
    #[arg(long, value_name = "FILE")]
    capsule: Option<PathBuf>,
    /// Write the run's records as JSON, compressed if the name ends with .gz.
    #[arg(long, value_name = "FILE")]
    records: Option<PathBuf>,
    /// Write a timeline for Perfetto (Chrome trace JSON).
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Write the trace viewer of the run, as one HTML file that opens offline.
    #[arg(long, value_name = "FILE")]
    page: Option<PathBuf>,
    /// Write a picture of the run as SVG, with a lane for each node.
    #[arg(long, value_name = "FILE")]
    picture: Option<PathBuf>,
    /// If the run is not linearizable: write the operations that prove it as a page, with faults and roles above them.
    #[arg(long, value_name = "FILE")]
    explain: Option<PathBuf>,
    /// With real programs: run this shell command inside the simulation at the moment --at, and print its output in place of the timeline.
    #[arg(long, value_name = "COMMAND", group = "inside", requires = "at", conflicts_with_all = ["capsule", "records", "trace", "page", "picture", "explain", "all"])]
    exec: Option<String>,
    /// With real programs: print the logs of this service or node, or of all, in place of the timeline.
    #[arg(long, value_name = "SERVICE", conflicts_with_all = ["exec", "capsule", "records", "trace", "page", "picture", "explain", "all"])]
    logs: Option<Option<String>>,
    #[command(flatten)]
    examine: examine::Options,
    /// The moment of --exec, --stacks or --core, as the timeline counts it.
    #[arg(long, value_name = "TIME", requires = "inside")]
    at: Option<firedrill_engine::scenario::Span>,
    /// The node of --exec, --stacks or --core. --exec sees its files, and runs on `operator` by default.
    #[arg(long, value_name = "NODE", requires = "inside")]
    on: Option<String>,
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    let outputs = [
        ("--capsule", &args.capsule, Kind::Capsule),
        ("--records", &args.records, Kind::Records),
        ("--trace", &args.trace, Kind::Trace),
        ("--page", &args.page, Kind::Page),
        ("--picture", &args.picture, Kind::Picture),
        ("--explain", &args.explain, Kind::Page),
    ];
    for (flag, path, kind) in outputs {
        if let Some(path) = path {
            must_be_free(flag, path, kind)?;
            stdout::outlive_the_reader();
        }
    }
    let path = Path::new(&args.name);
    if compose::is_deployment_file(&args.name) {
        return Err(compose::needs_drills(&args.name, "replay"));
    }
    if firedrill_engine::files::holds_records(path) {
        let help = format!(
            "check them with `firedrill check {}`; to replay the run, give its reproducer, or the scenario with --seed",
            shell_word(&args.name)
        );
        return Err(Failure::BadInput(format!(
            "{} contains the records of a run, which cannot be replayed\n  help: {help}",
            args.name
        )));
    }
    if args.seed.is_some() && path.is_file() && Capsule::read(path).is_ok() {
        return Err(Failure::Usage(format!(
            "{} is a reproducer, which has its own seed: leave --seed out",
            args.name
        )));
    }
    if args.seed.is_none() && path.is_file() {
        if firedrill_engine::scenario::load_text(
            &std::fs::read_to_string(path).unwrap_or_default(),
            &args.name,
        )
        .is_ok()
        {
            let why = format!("{} is a scenario: name the seed with --seed", path.display());
            return Err(Failure::Usage(why));
        }
        return replay_capsule(cli, args, path);
    }
    let Some(seed) = args.seed else {
        return Err(Failure::Usage("name the seed with --seed, or give a reproducer".to_owned()));
    };
    let mut loaded = select::scenarios(&cli.scenarios, std::slice::from_ref(&args.name))?;
    if loaded.len() != 1 {
        return Err(Failure::Usage(format!("`{}` names {} scenarios; replay one", args.name, loaded.len())));
    }
    let mut loaded = loaded.remove(0);
    changes::find_moved_files(&mut loaded)?;
    let written = loaded.scenario.clone();
    args.real.prepare(&mut loaded)?;
    // Modes differ between most checkouts and seldom matter, so the digest decides if there is one.
    let setup = args.setup.map(|setup| if args.digest.is_some() { setup.without_modes() } else { setup });
    changes::must_be_same_setup(setup, &written, &loaded.scenario)?;
    let job = Job { loaded, seeds: vec![seed], own_seeds: false, backend: args.real.backend() };
    replay(cli, args, &job, args.digest.as_ref().map(|digest| Original::Command(digest, &written)).as_ref())
}

/// Prints what the nodes of a service have logged, in the order of time.
fn print_logs(job: &Job, seed: u64, wanted: Option<&str>) -> Result<Exit, Failure> {
    if !job.backend.has_programs() {
        return Err(Failure::Usage("--logs needs real programs in virtual time: add --real".to_owned()));
    }
    let scenario = &job.loaded.scenario;
    let all: Vec<String> =
        firedrill_engine::scenario::view_of(scenario).node_names().iter().map(ToString::to_string).collect();
    let is_of = |node: &str, service: &str| {
        node == service
            || node
                .rsplit_once('-')
                .is_some_and(|(start, end)| start == service && end.parse::<u32>().is_ok())
    };
    let nodes: Vec<&String> =
        all.iter().filter(|node| wanted.is_none_or(|service| is_of(node, service))).collect();
    let Some(width) = nodes.iter().map(|name| name.len()).max() else {
        let wanted = printable(wanted.unwrap_or_default());
        let all = printable(&all.join(", "));
        return Err(Failure::Usage(format!("--logs: there is no `{wanted}`\n  help: choose from {all}")));
    };
    let records = job.backend.run(scenario, seed, &Detail { notes: true, ..Detail::default() }).records;
    for seen in &records.observations {
        let name = &records.topology.nodes[usize::from(seen.node.0)].name;
        if let Fact::Note(line) = &seen.fact
            && nodes.contains(&name)
        {
            let line = format!("{:>9.3} s  {name:<width$} | {line}", seen.instant.at.as_ms() / 1e3);
            println!("{}", printable(&line.replace('\t', "    ")));
        }
    }
    let problems = measure(scenario, &records).problems().to_vec();
    problems.iter().for_each(|problem| print_lines(&format!("INCONCLUSIVE  {problem}")));
    Ok(if problems.is_empty() { Exit::Holds } else { Exit::Verdict(6) })
}

/// Carries out `--logs` or `--exec`, if the command line has one of them.
fn execute(args: &Args, job: &Job, seed: u64) -> Result<Option<Exit>, Failure> {
    if let Some(service) = &args.logs {
        return print_logs(job, seed, service.as_deref()).map(Some);
    }
    let Some((command, at)) = args.exec.as_ref().zip(args.at) else { return Ok(None) };
    if job.backend != Backend::Binary {
        return Err(Failure::Usage("--exec needs real programs in virtual time: add --real".to_owned()));
    }
    let node = args.on.as_deref().unwrap_or("operator");
    let inspected =
        firedrill_systems::backends::binary::inspect(&job.loaded.scenario, seed, at, node, command);
    inspected
        .output
        .lines()
        .for_each(|line| println!("{}", printable(&line.trim_end().replace('\t', "    "))));
    let Some(why) = inspected.failure else { return Ok(Some(Exit::Holds)) };
    eprintln!("the command did not succeed: {why}");
    Ok(Some(Exit::Verdict(6)))
}

/// One run, made once.
struct Replay {
    trace: TraceHash,
    line: RunLine,
    fingerprints: Option<Fingerprints>,
}

impl Replay {
    fn of(job: &Job, seed: u64, outcome: &firedrill_engine::run::Outcome) -> Replay {
        Replay {
            trace: outcome.trace.clone(),
            line: line_from(job, seed, outcome, measure(&job.loaded.scenario, &outcome.records)),
            fingerprints: outcome.records.programs.as_ref().map(|programs| programs.fingerprints.clone()),
        }
    }
}

/// Make the run, print its story, and write what was asked for.
fn tell(cli: &Cli, args: &Args, job: &Job, mut request: examine::Request<'_>) -> Result<Replay, Failure> {
    let scenario = &job.loaded.scenario;
    let seed = job.seeds[0];
    let detail =
        Detail { notes: true, messages: cli.verbose > 2 || args.page.is_some(), ..Detail::default() };
    let (outcome, examined) = request.run_with_failures(&detail, args.all);
    let replayed = Replay::of(job, seed, &outcome);
    let line = &replayed.line;
    let measurement = replayed.line.measurement.clone();
    firedrill_workflow::inputs::backend::must_have_started_if_real_time(line)?;
    println!(
        "{}  seed {seed}  trace {}  build {}",
        printable(&scenario.name),
        outcome.trace.hex(),
        build_id()
    );
    measurement
        .programs
        .iter()
        .for_each(|programs| println!("real programs: {}", printable(&programs.software)));
    firedrill_workflow::inputs::backend::tell_changes(measurement.programs.iter());
    print_lines(&scenario.story);
    let violations = violations(scenario, &outcome.records, &measurement);
    let story =
        firedrill_reports::timeline::timeline(&outcome.records, Some(&measurement), &violations, args.all);
    print!("{}", story.to_text());
    for expectation in &line.expectations {
        let word = if expectation.verdict == Judgement::Broken { "BROKEN" } else { "INCONCLUSIVE" };
        let about = match expectation.expect.trim() {
            "converged" => measurement.disagreement.clone(),
            "whole" => measurement.whole.as_ref().map(|whole| roll_calls::describe(&whole.flaws)),
            _ => None,
        };
        let about = about.filter(|what| !what.is_empty());
        println!(
            "{word}  {}{}",
            expectation.expect,
            about.map_or_else(String::new, |what| format!(": {what}"))
        );
    }
    if let Some(broken) = line.failures.first() {
        let cause =
            firedrill_engine::campaign::cause_of(scenario, seed, &outcome.records, &measurement, broken);
        cause
            .clues
            .first()
            .into_iter()
            .for_each(|_| println!("CAUSE  {}", printable(&cause.sentences().join(" "))));
    }
    let hanging = measurement.programs.iter().flat_map(|programs| &programs.hanging_clients);
    let unjudged = measurement.properties().into_iter().flat_map(|properties| &properties.problems);
    for problem in measurement.problems().iter().chain(hanging).chain(unjudged) {
        print_lines(&format!("INCONCLUSIVE  {problem}"));
    }
    for crash in measurement.programs.iter().flat_map(|programs| &programs.crashes) {
        print_lines(&format!("CRASH  {}", crash.describe()));
    }
    if line.cut_short {
        println!("INCONCLUSIVE  {}", measurement.shortened.join("; "));
    }
    for rule in measurement.backup.iter().flat_map(|backups| &backups.broken) {
        println!("broken backup rule: {rule}");
    }
    print!("{}", firedrill_reports::transactions::examples_of_run(&measurement));
    if matches!(measurement.linearizable, Linearizability::Violated { .. }) {
        not_linearizable(args, scenario, seed, &outcome.records)?;
    } else if let Some(path) = &args.explain {
        println!("no violation was found, so {} was not written", path.display());
    }
    stacks::print_failures(&examined.failures);
    request.write_capture(&examined)?;
    if let Some(path) = &args.capsule {
        let capsule = Capsule::of(scenario, seed, &outcome, line).to_json();
        write(path, Content::Exact(capsule.as_bytes()))?;
    }
    let stored = StoredRun {
        seed: Seed(seed),
        why: "replayed".to_owned(),
        measurement,
        violations,
        replay: firedrill_engine::campaign::checked_replay(job, line),
        records: outcome.records,
    };
    write_records(args, job, &replayed.line, stored)?;
    Ok(replayed)
}

fn print_lines(text: &str) {
    println!("{}", text.lines().map(printable).collect::<Vec<_>>().join("\n"));
}

/// Prints the operations that contradict each other and the weaker level that still holds. `--explain` also gets a picture.
fn not_linearizable(
    args: &Args,
    scenario: &firedrill_engine::scenario::Scenario,
    seed: u64,
    records: &Records,
) -> Result<(), Failure> {
    let columns = firedrill_checkers::judge::columns_of_run(records);
    let report = linear::check_columns(&columns, records, &linear::Options::default());
    if !scenario.expect.iter().any(|expectation| expectation.metric() == "linearizable") {
        println!(
            "\nThe scenario expects nothing about linearizability, so the following does not change its result."
        );
    }
    print!("{}", report.to_human());
    let affordable = linear::levels::is_affordable(&records.history);
    let levels = affordable.then(|| linear::levels::grade(&records.history, &report));
    if let Some(levels) = &levels {
        println!("{}", levels.words());
    }
    let Some(path) = &args.explain else { return Ok(()) };
    let page = linear::picture::html(
        &report,
        &format!("{}, seed {seed}", scenario.name),
        &spans(records),
        levels.as_ref(),
    );
    write(path, Content::Text(&page))
}

/// The epochs a data node announced, each until its next one, in a lane of their own.
fn epochs(records: &Records, lane: &Lane) -> Vec<Span> {
    let announced = |seen: &&Observation| seen.node == lane.node;
    let epoch = |seen: &Observation| match seen.fact {
        Fact::Epoch(epoch) => Some((seen.instant.at, epoch)),
        _ => None,
    };
    let mut epochs: Vec<_> = records.observations.iter().filter(announced).filter_map(epoch).collect();
    epochs.dedup_by_key(|epoch| epoch.1);
    let span = |(n, (from, epoch)): (usize, &(SimTime, u64))| Span {
        lane: format!("{} epoch", lane.name),
        label: epoch.to_string(),
        from_ms: from.as_ms(),
        until_ms: epochs.get(n + 1).map(|next| next.0.as_ms()),
    };
    epochs.iter().enumerate().map(span).collect()
}

/// Faults, and the roles and epochs of data nodes, to be drawn above the clients.
fn spans(records: &Records) -> Vec<Span> {
    let fault = |fault: &FaultRecord| Span {
        lane: "faults".to_owned(),
        label: fault.label.clone(),
        from_ms: fault.began.at.as_ms(),
        until_ms: fault.healed.map(|healed| healed.at.as_ms()),
    };
    let mut spans: Vec<Span> = records.journal.faults.iter().map(fault).collect();
    for lane in lanes(records).lanes.iter().filter(|lane| lane.class == NodeClass::Data) {
        spans.extend(lane.roles.iter().map(|role| Span {
            lane: lane.name.clone(),
            label: role_word(role.what).to_owned(),
            from_ms: role.from.as_ms(),
            until_ms: Some(role.until.as_ms()),
        }));
        spans.extend(epochs(records, lane));
    }
    spans
}

/// The run's page, its records and its timeline, where they were asked for.
fn write_records(args: &Args, job: &Job, line: &RunLine, stored: StoredRun) -> Result<(), Failure> {
    if let Some(path) = &args.page {
        let broken = line.expectations.iter().filter(|one| one.verdict == Judgement::Broken);
        let broken = broken.filter_map(|one| one.expect.parse().ok());
        let mut objections = Vec::from_iter(broken.map(|one| Objection::unmet(&one, &stored.measurement)));
        let summary = firedrill_engine::campaign::judge(job, vec![line.clone()]).summary;
        objections.extend(Objection::others(&summary, &stored));
        let scenario = &job.loaded.scenario;
        let name = &scenario.name;
        let story = &scenario.story;
        let cause = line.failures.first().map(|first| {
            firedrill_engine::campaign::cause_of(
                scenario,
                stored.seed.0,
                &stored.records,
                &stored.measurement,
                first,
            )
        });
        let judged = Judged {
            expect: &scenario.expect,
            objections: &objections,
            cause: cause.as_ref(),
            explanation: &[],
        };
        let page = watch::page(name, story, &stored, judged);
        write(path, Content::Text(&page))?;
        println!("trace viewer: {}", path.display());
    }
    if let Some(path) = &args.picture {
        write(
            path,
            Content::Text(&firedrill_reports::html::run_picture(&job.loaded.scenario.name, &stored)),
        )?;
        println!("picture: {}", path.display());
    }
    if let Some(path) = &args.records {
        write(path, Content::Exact(&firedrill_engine::campaign::pack_run(&stored, &path.to_string_lossy())))?;
    }
    if let Some(path) = &args.trace {
        let mut bytes = Vec::new();
        let summary =
            ScenarioSummary { name: job.loaded.scenario.name.clone(), ..ScenarioSummary::default() };
        let result = ScenarioResult { summary, lines: vec![line.clone()], stored: vec![stored] };
        let campaign = Campaign { scenarios: vec![result], ..Campaign::default() };
        firedrill_reports::trace::Trace.write(&campaign, &mut bytes)?;
        write(path, Content::Text(&String::from_utf8_lossy(&bytes)))?;
    }
    Ok(())
}

/// The exit of a run by what it broke.
fn verdict(job: &Job, line: &RunLine) -> Exit {
    let result = firedrill_engine::campaign::judge(job, vec![line.clone()]);
    let broken = |code: u8| if code == 0 { Exit::Holds } else { Exit::Verdict(code) };
    // A single run is no statistics: only what it broke by itself counts.
    let hangs =
        line.measurement.programs.as_ref().is_some_and(|programs| !programs.hanging_clients.is_empty());
    let crashed = firedrill_engine::campaign::has_unexplained_crash(&job.loaded.scenario, &line.measurement);
    let is_open = line.cut_short || hangs || crashed || !line.measurement.problems().is_empty();
    if line.failed() { broken(result.summary.exit) } else { broken(if is_open { 6 } else { 0 }) }
}

fn replay_capsule(cli: &Cli, args: &Args, path: &Path) -> Result<Exit, Failure> {
    let capsule = Capsule::read(path)?;
    capsule.fingerprints.iter().try_for_each(original::check_architecture)?;
    let (mut loaded, backend) = args.real.open(&capsule, path)?;
    let seed = capsule.seed.0;
    accept::add_risks_beside(path, &mut loaded);
    let job = Job { loaded, seeds: vec![seed], own_seeds: false, backend };
    let original = Original::Capsule(&capsule);
    replay(cli, args, &job, Some(&original))
}

/// Makes the job's only run, and compares it with the original if that is known.
fn replay(cli: &Cli, args: &Args, job: &Job, original: Option<&Original<'_>>) -> Result<Exit, Failure> {
    let seed = job.seeds[0];
    if let Some(exit) = execute(args, job, seed)? {
        // The output is for a pipe, and a command inside the world changes the run. So the check needs a run of its own.
        if let Some(original) = original
            && job.backend.repeats()
        {
            let outcome = job.backend.run(&job.loaded.scenario, seed, &Detail::default());
            original.compare(job, &Replay::of(job, seed, &outcome)).warn();
        }
        return Ok(exit);
    }
    let request = args.examine.request(job, args.at, args.on.as_deref())?;
    if args.examine.replaces_timeline() {
        let outcome = request.run_alone(args.on.as_deref())?;
        original.into_iter().for_each(|it| it.compare(job, &Replay::of(job, seed, &outcome)).warn());
        return Ok(Exit::Holds);
    }
    let replayed = tell(cli, args, job, request)?;
    if replayed.line.failed() && accept::Accepted::of(job).may_cover(job, &replayed.line) {
        eprintln!(
            "note: this drill has an accepted risk; `firedrill run` says whether the failure stays within it"
        );
    }
    Ok(original.and_then(|it| it.check(job, &replayed)).unwrap_or_else(|| verdict(job, &replayed.line)))
}
