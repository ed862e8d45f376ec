//! Finishes a campaign after its runs: computes the verdicts, writes the reports to the campaign's folder, and prints
//! the results.

use crate::console::format::{Format, show_up_to_verdict};
use crate::console::{last_line, signals};
use crate::exit::Failure;
use crate::results::keep::{RunArchive, shelf};
use firedrill_contract::terms::CompactSort;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{COVER, Job, Keep, REPORTS, Runs, Store, checked_replay, replay_command};
use firedrill_engine::campaign::{PATCH, ROLLOUT_SCRIPT};
use firedrill_engine::files::Content;
use firedrill_reports::Report;
use firedrill_reports::json::write_line;
use firedrill_reports::result::rehearsal;
use firedrill_reports::result::{Campaign, ScenarioResult};
use firedrill_reports::text::{plural, shell_word};
use firedrill_systems::backends::cache;
use std::borrow::Cow;
use std::io::Write;
use std::path::PathBuf;

/// The output options of a campaign.
pub struct Outputs<'a> {
    pub format: Format,
    /// Whether to print every figure instead of one screen.
    pub full: bool,
    pub keep: Keep,
    pub threads: usize,
    /// The folders that may already contain some of the recorded runs.
    pub parts: &'a [PathBuf],
    /// The hint that tells the user how to resume an interrupted campaign.
    pub resume: &'a str,
}

/// Sorts the runs, gives each scenario its verdict, and applies the accepted risks. With a `store`, its `runs.jsonl` is
/// rewritten in that order too. It fails if a stored run cannot be read.
pub fn judge_campaign(jobs: &[Job], runs: &mut Runs, store: Option<&Store>) -> Result<Campaign, Failure> {
    match store {
        Some(store) => store.put_in_order(runs, jobs)?,
        None => runs.sort(jobs),
    }
    let mut campaign = Campaign::default();
    for (at, job) in jobs.iter().enumerate() {
        let mut summary = runs.judge(at, job).map_err(|error| {
            Failure::Missing(format!("the results of {} cannot be read: {error}", job.loaded.scenario.name))
        })?;
        for example in summary.transactions.iter_mut().flat_map(|it| &mut it.anomalies) {
            example.replay = firedrill_engine::campaign::replay_command(job, example.seed.0);
        }
        campaign.scenarios.push(ScenarioResult { summary, ..ScenarioResult::default() });
    }
    crate::risks::accept::apply_risks(jobs, &mut campaign);
    Ok(campaign)
}

/// Prints each run as a line of JSON.
pub fn print_runs(jobs: &[Job], runs: &mut Runs, out: &mut dyn Write) -> std::io::Result<()> {
    let mut out = std::io::BufWriter::new(out);
    for job in 0..jobs.len() {
        for line in runs.of(job) {
            write_line(&line?, &mut out)?;
        }
    }
    out.flush()
}

/// Writes a campaign's reports if it has a folder, and then prints its results, so that the reports exist
/// when the verdict appears. The results are printed even if writing fails, and that error is returned afterwards.
/// The line with the verdict waits for the end of the command, whose later steps may still change the exit code.
pub fn conclude(
    outputs: &Outputs<'_>,
    jobs: &[Job],
    runs: &mut Runs,
    campaign: &Campaign,
    store: Option<&Store>,
) -> Result<(), Failure> {
    let stop = signals::listen();
    // The user sees the results even if the folder has no room for the reports, so that error is returned later.
    let written = match store {
        Some(store) => fill_folder(outputs, jobs, runs, campaign, store),
        None => Ok(String::new()),
    };

    // A signal may have arrived while the reports were written.
    let mut campaign = Cow::Borrowed(campaign);
    if let Some(exit) = stop.exit() {
        campaign.to_mut().exit = Some(exit.code());
    }
    // A document has the exit code too, and cannot wait.
    if let Err(failure) = &written
        && outputs.format != Format::Human
    {
        campaign.to_mut().exit = Some(failure.exit().code());
    }
    let list_of_files = written.as_deref().unwrap_or_default();
    let printed = match outputs.format {
        Format::Jsonl => print_runs(jobs, runs, &mut crate::console::stdout::masked()),
        format => {
            let next = slowest_recovery(jobs, &campaign);
            let folder = store.map(Store::folder);
            if let Some(folder) = folder
                && format == Format::Human
            {
                super::stored::add_capsules(campaign.to_mut(), folder);
            }
            let line = show_up_to_verdict(format, outputs.full, &campaign, next, list_of_files, folder);
            line.map(|line| line.into_iter().for_each(last_line::hold_back))
        }
    };
    written?;
    Ok(printed?)
}

/// Writes the reports, records and capsules into the campaign's folder, and returns the lines that tell the user about them.
fn fill_folder(
    outputs: &Outputs<'_>,
    jobs: &[Job],
    runs: &Runs,
    campaign: &Campaign,
    store: &Store,
) -> Result<String, Failure> {
    let made = store.made_runs();
    let seeds = (0..jobs.len()).map(|job| runs.seeds(job)).collect();
    let archive = RunArchive { store, made: &made, seeds, keep: outputs.keep, parts: outputs.parts };
    // The shelf lets the reports read the records of a run from the folder when they draw it.
    let with_records = Campaign { shelf: shelf(store.folder()), ..campaign.clone() };
    write_reports(&archive, jobs, with_records, outputs.threads)?;
    // A campaign that is resumed still needs the stored runs.
    if !campaign.partial {
        store.remove_made_runs()?;
    }
    Ok(list_files(store, campaign, outputs.resume))
}

/// Returns the lines that say what the campaign's folder holds.
fn list_files(store: &Store, campaign: &Campaign, resume: &str) -> String {
    let is_stopped = signals::heard().is_some();
    let remark = match cache::reused() {
        _ if is_stopped => "   # without the pictures that need a replay".to_owned(),
        0 => String::new(),
        runs => format!("   # reused {}; --no-cache runs all", plural(runs as u64, "run")),
    };
    let mut lines = format!("report   {}{remark}\n", store.folder().join("report.html").display());
    let logs = store.folder().join(crate::results::keep::LOGS);
    if logs.read_dir().is_ok_and(|mut entries| entries.next().is_some()) {
        lines += &format!("logs     {}\n", logs.display());
    }
    lines += &ways_to_fix(store, campaign);
    if let Some(earlier) = store.earlier() {
        lines +=
            &format!("kept     {} has the earlier test run until this one is complete\n", earlier.display());
    }
    if (campaign.partial || is_stopped) && !resume.is_empty() {
        lines += &format!("resume   {resume}\n");
    }
    lines
}

/// Returns the commands that make the recommended changes. The script comes first, because it is written only where the patch
/// alone is not enough.
fn ways_to_fix(store: &Store, campaign: &Campaign) -> String {
    let written = |name| {
        let path = store.folder().join(name);
        path.exists().then(|| shell_word(&path.to_string_lossy()))
    };
    let script = written(ROLLOUT_SCRIPT);
    let mut lines = String::new();
    if let Some(script) = &script {
        lines += &format!("rollout  sh {script}   # changes the running deployment, and applies the patch\n");
    }
    if let Some(patch) = written(PATCH) {
        let advice = campaign.cover.advice.iter();
        let changes = advice.clone().flat_map(|advice| &advice.steps);
        let in_patch = changes.filter(|change| change.declaration.is_none());
        let rehearsals = in_patch.filter_map(|change| change.rehearsal.as_ref()).filter(|it| !it.is_left_out);
        let verdicts: Vec<_> = rehearsals.map(|rehearsal| rehearsal.verdict).collect();
        let caveat = if script.is_some() {
            "   # only for a deployment without data"
        } else if verdicts.contains(&rehearsal::Verdict::UnsafeToRestart) {
            "   # no safe rollout is known: a restart does harm, also without this patch"
        } else if verdicts.contains(&rehearsal::Verdict::NotRehearsed) {
            "   # its rollout was not rehearsed"
        } else {
            ""
        };
        lines += &format!("patch    git apply {patch}");
        for (file, mode) in advice.flat_map(|advice| &advice.file_modes) {
            lines += &format!(" && chmod {mode} {}", shell_word(&format!("./{file}")));
        }
        lines += &format!("{caveat}\n");
    }
    lines
}

/// Returns the command that replays the slowest recovery of all scenarios, and a description of that run. Returns
/// `None` if no recovery was measured.
fn slowest_recovery(jobs: &[Job], campaign: &Campaign) -> Option<(String, String)> {
    let slowest_of_each = jobs.iter().zip(&campaign.scenarios).filter_map(|(job, result)| {
        let gathered = result.summary.gathered.as_ref()?;
        let (ms, seed) = gathered.longest?;
        Some((ms, seed, job, gathered))
    });
    let (ms, seed, job, gathered) = slowest_of_each.max_by(|(one, ..), (other, ..)| one.total_cmp(other))?;
    // With the run's line, the command can include the digest that the replay must have.
    let command = match gathered.slowest.iter().find(|line| line.seed == seed) {
        Some(line) => checked_replay(job, line),
        None => replay_command(job, seed.0),
    };
    Some((command, format!("the slowest recovery, {}", firedrill_reports::text::ms(ms))))
}

/// Writes the reports, recorded runs and capsules of a campaign. The files contain the date but no time of day or CPU
/// time, so equal campaigns give equal bytes. Recorded runs are by far the largest files, and the reports are written
/// even if there is no room for them.
fn write_reports(
    archive: &RunArchive<'_>,
    jobs: &[Job],
    mut campaign: Campaign,
    threads: usize,
) -> Result<(), Failure> {
    campaign.heading = heading(firedrill_engine::campaign::build_id(), &campaign);
    if campaign.partial || jobs.iter().any(|job| job.backend == Backend::Binary) {
        // Write the reports first. A user who interrupted the campaign may not wait for its capsules, and a CI service
        // may kill the job during the replays of real programs, which can take minutes.
        write_campaign(archive.store, &campaign.clone().reproducible())?;
    }
    let no_room = archive.keep_runs(jobs, &mut campaign.scenarios, threads)?;
    write_campaign(archive.store, &campaign.reproducible())?;
    archive.store.remove_others()?;
    match no_room {
        Some(error) => Err(error.into()),
        None => Ok(()),
    }
}

/// Returns the heading of a stored report, which gives the build id, the numbers of runs and scenarios, and the
/// backends.
pub fn heading(engine: &str, campaign: &Campaign) -> Vec<String> {
    let summaries = || campaign.scenarios.iter().map(|result| &result.summary);
    let runs: u64 = summaries().map(|summary| summary.runs).sum();
    let mut backends: Vec<&str> = summaries().map(|summary| summary.backend.as_str()).collect();
    backends.compact_sort();
    backends.dedup();
    let runs = plural(runs, "run");
    let noun = if campaign.cover.are_drills { "drill" } else { "scenario" };
    let scenarios = plural(campaign.scenarios.len() as u64, noun);
    let backends = backends.join(", ");
    vec![format!("Build {engine}: {runs} of {scenarios} on {backends}")]
}

/// Writes the cover of a campaign, and its report in every format.
pub fn write_campaign(store: &Store, campaign: &Campaign) -> Result<(), Failure> {
    use firedrill_reports::{annotations, html, human, json, junit, markdown, text};
    for (page, text) in html::pages(campaign) {
        store.write(&page, Content::Text(&text))?;
    }
    let (style_sheet, rules) = html::STYLE_SHEET;
    store.write(style_sheet, Content::Text(rules))?;
    store.write(
        COVER,
        Content::Text(&serde_json::to_string_pretty(&campaign.cover).expect("a cover is JSON")),
    )?;
    let reports: [(&str, &dyn Report); REPORTS.len() - 1] = [
        ("summary.json", &json::Json),
        ("report.md", &markdown::Markdown),
        ("junit.xml", &junit::Junit),
        ("report.txt", &human::Human { style: text::Style::Plain }),
        ("annotations.txt", &annotations::GitHub),
        ("code-quality.json", &annotations::CodeQuality),
    ];
    for (name, report) in reports {
        let mut bytes = Vec::new();
        report.write(campaign, &mut bytes)?;
        store.write(name, Content::Text(&String::from_utf8_lossy(&bytes)))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_heading_counts_one_run_and_one_scenario_in_the_singular() {
        let heading_of = |runs_of_each: &[u64]| {
            let mut campaign = Campaign::default();
            for &runs in runs_of_each {
                let mut result = ScenarioResult::default();
                result.summary.runs = runs;
                result.summary.backend = "binary".to_owned();
                campaign.scenarios.push(result);
            }
            heading("b", &campaign)
        };
        assert_eq!(heading_of(&[1]), ["Build b: 1 run of 1 scenario on binary"]);
        assert_eq!(heading_of(&[1, 2]), ["Build b: 3 runs of 2 scenarios on binary"]);
    }
}
