//! Checks that all outputs of drills have the same figures, and that their summary fits one screen.

use super::{RESULTS, RUNS, details_of_drills, drills, markdown, screen_of_drills, screen_with, suggest};
use firedrill_checkers::symptoms::{Topic, tags};
use firedrill_reports::result::cause::{Cause, Clue, Symptom};
use firedrill_reports::result::cover::{Figures, MeasuredAdvice};
use firedrill_reports::result::{Campaign, FailureLine, Seed, StoredRun};
use firedrill_reports::screen::Options;
use firedrill_reports::{Report, html, json::Json, junit::Junit};
use serde_json::Value;

fn rendered(report: &dyn Report, campaign: &Campaign) -> String {
    let mut out = Vec::new();
    report.write(campaign, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

#[track_caller]
fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let (_, rest) = text.split_once(start).unwrap_or_else(|| panic!("`{start}` is missing in {text}"));
    rest.split(end).next().unwrap_or_default()
}

/// Returns each number of a text that has one of these units, multiplied by the unit's factor.
fn numbers(text: &str, units: &[(&str, f64)]) -> Vec<f64> {
    let words = Vec::from_iter(text.split(|c: char| c.is_whitespace() || "<>()|*;\"".contains(c)));
    let number = |pair: &[&str]| {
        let (_, factor) =
            units.iter().find(|(unit, _)| *unit == pair[1].trim_end_matches([',', '.', ':']))?;
        Some(pair[0].replace(',', "").parse::<f64>().ok()? * factor)
    };
    words.windows(2).filter_map(number).collect()
}

fn times(text: &str) -> Vec<f64> {
    numbers(text, &[("s", 1e3), ("ms", 1.0)])
}

fn writes(text: &str) -> Vec<f64> {
    numbers(text, &[("write", 1.0), ("writes", 1.0)])
}

/// Checks that the first time of a text is `ms`, rounded.
#[track_caller]
fn assert_time(place: &str, text: &str, ms: f64) {
    let rounding = if ms < 995.0 { 5.1 } else { 51.0 };
    assert!(
        times(text).first().is_some_and(|it| (it - ms).abs() < rounding),
        "{place}: {ms} ms is not in `{text}`"
    );
}

fn cells<'a>(row: &'a str, separator: &str) -> Vec<&'a str> {
    row.split(separator).map(str::trim).filter(|cell| !cell.is_empty()).collect()
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_terminal_the_pages_markdown_and_junit_have_the_figures_of_the_json() {
    let mut compared = [0; 3];
    for (run, result) in RUNS.iter().zip(RESULTS.iter()).filter(|(run, _)| run.name.starts_with("example-")) {
        let name = &run.name;
        let mut campaign = drills(&[name, "etcd-long-cut"]);
        campaign.cover.titles.insert(name.clone(), ("The drill".to_owned(), Topic::Clocks));
        let measurement = result.lines[0].measurement.clone();
        campaign.scenarios[0].stored = vec![StoredRun {
            seed: Seed(1),
            records: run.records.clone(),
            measurement,
            ..StoredRun::default()
        }];

        let json: Value = serde_json::from_str(&rendered(&Json, &campaign)).unwrap();
        let own = &json["scenarios"][0];
        let account = &serde_json::to_value(&result.lines[0]).unwrap()["measurement"]["account"];
        let terminal = screen_of_drills(&campaign, Some(100));
        let details = details_of_drills(&campaign);
        let markdown = markdown(&campaign);
        let junit = rendered(&Junit, &campaign);
        let pages = html::pages(&campaign);
        let report = &pages[0].1;
        let (_, viewer) = pages.iter().find(|(path, _)| path.contains(&format!("/{name}."))).unwrap();
        let data: Value = serde_json::from_str(between(viewer, "id=\"run\">", "</script>")).unwrap();
        let bands = |label: &str| {
            let lane = data["lanes"].as_array().unwrap().iter().find(|lane| lane["label"] == label);
            Vec::from_iter(
                lane.iter().flat_map(|it| it["bands"].as_array().unwrap()).map(|it| it[3].to_string()),
            )
        };

        // Each row has the recovery time and then the loss.
        let of_report = |start: &str| cells(between(report, start, "</tr>"), "</td>");
        let of_markdown = |start: &str| cells(between(&markdown, start, "\n"), "|");
        let results = of_markdown(&format!("| The drill ({name}) "));
        let own_section =
            ["Recovery time", "Data loss"].map(|it| between(report, &format!("<dt>{it}</dt>"), "</dd>"));
        for other_measure in ["longest call", "rto.write_gap", "rpo.span"] {
            assert!(
                !report.contains(&format!(">{other_measure}")) || other_measure == "{name}: {other_measure}"
            );
        }
        let rows = [
            ("the summary", cells(between(&terminal, "  clocks ", "\n"), "  ")[3..5].to_vec()),
            ("-v", cells(between(&details, "data loss\n", "\n"), "  ")[3..5].to_vec()),
            ("the page's classes", of_report(">Clocks</td>")[3..5].to_vec()),
            ("the page's results", of_report(">The drill</a>")[1..3].to_vec()),
            ("the drill's own section", own_section.to_vec()),
            ("Markdown's classes", of_markdown("| clocks ")[3..5].to_vec()),
            ("Markdown's results", vec![results[0], results[2]]),
        ];
        let recovery = own["outage"]["longest_ms"]["max"].as_f64().unwrap();
        // A shorter time is only the latency of a write.
        if recovery > 100.0 {
            compared[0] += 1;
            rows.iter().for_each(|(place, row)| assert_time(place, row[0], recovery));
            assert_time("the grid", between(report, &format!("title=\"{name} "), ">"), recovery);
            assert_time("JUnit", between(&junit, "name=\"rto p50\"", "/>"), recovery);
        }

        let [outages, losses] =
            ["outages", "losses"].map(|list| account[list].as_array().cloned().unwrap_or_default());
        for (entries, lane) in [(&outages, "outages"), (&losses, "losses")] {
            assert_eq!(bands(lane).len(), entries.len(), "{name}");
            for (entry, band) in entries.iter().zip(bands(lane)).filter(|(it, _)| it["is_everything"] != true)
            {
                assert_time(
                    "the viewer",
                    &band,
                    entry["end_ms"].as_f64().unwrap() - entry["start_ms"].as_f64().unwrap(),
                );
            }
        }

        let lost = own["rpo"]["lost_writes_max"].as_f64().unwrap_or(0.0);
        let commits = own["anomalies"]["lost_commits"].as_f64().unwrap_or(0.0);
        // A row has one letter for its tone, and that of a lost row is the fifth.
        let marked = data["operations"]["tone"].as_str().unwrap().matches('E').count();
        assert_eq!(marked as f64, lost + commits, "{name}: the viewer marks every lost write and commit");
        let Some(worst) = result.lines[0].measurement.account.worst_loss() else {
            rows.iter().for_each(|(place, row)| assert!(row[1].contains("none"), "{name}, {place}: {row:?}"));
            continue;
        };
        let loss = own["rpo"]["longest_ms_max"].as_f64().unwrap();
        let is_unbounded = own["rpo"]["lasts_with_fault"] == true;
        for (place, row) in &rows {
            let text = row[1].split("(objective").next().unwrap_or_default();
            if worst.is_everything {
                assert!(text.contains("all ") && times(text).is_empty(), "{name}, {place}: {text}");
            } else if is_unbounded && times(text).is_empty() {
                assert!(
                    text.contains("as long as the fault") || text == "unbounded",
                    "{name}, {place}: {text}"
                );
            } else {
                compared[1] += 1;
                assert_time(place, text, loss);
            }
        }
        assert_time(
            "JUnit",
            between(between(&junit, "name=\"rpo.longest", "</testcase>"), "message=\"", "\""),
            loss,
        );
        let counts = [
            between(report, "class=\"harm\">", "</b>"),
            between(report, ">Lost writes<", "</p>"),
            between(viewer, "class=\"verdict", "</p>"),
            between(&markdown, "**Impact:**", "\n"),
            between(&details, "  lost writes  MISSED", "\n"),
            rows[3].1[1],
            rows[4].1[1],
            rows[6].1[1],
        ];
        for text in counts {
            compared[2] += 1;
            assert_eq!(writes(text).first(), Some(&lost), "{name}: {text}");
        }
        for picture in [between(report, "class=\"harms\"", "</figure>"), &bands("losses").concat()] {
            assert_eq!(writes(picture).iter().sum::<f64>(), lost, "{name}: {picture}");
        }
    }
    assert!(compared.iter().all(|count| *count >= 10), "{compared:?}");
}

/// Returns a suite with this many findings, stores, checks and gaps, all with long names.
fn failing_suite(size: usize) -> Campaign {
    let long = |kind: &str, at: usize| format!("{kind}-{at}-{}", "with-a-long-name-".repeat(at % 9));
    let mut campaign = drills(&[]);
    let mut patched = Vec::new();
    for at in 0..size {
        let mut result =
            drills(&[["example-long-cut", "application-old-answer"][at % 2]]).scenarios.remove(0);
        let s = &mut result.summary;
        s.name = long("drill", at);
        s.tags.push(format!("{}{}", tags::STORE, long("store", at)));
        if let Some(application) = &mut s.application {
            application.outages_of_checks.insert(long("check", at), Default::default());
        }
        let text = "This sentence about the cause goes on ".repeat(at % 7 + 1);
        let clue = Clue { kind: long("kind", at), text, explains: vec![Symptom::Loss], ..Clue::default() };
        s.cause = Some(Cause::of(Seed(1), &[clue], &[Symptom::Loss]));
        let replay = format!(
            "firedrill replay some/folder/of/results/drills/{at}.json --seed 1 --real --setup 1 --digest 2"
        );
        s.failures = vec![FailureLine { replay, ..FailureLine::default() }];
        patched.push(Figures {
            name: s.name.clone(),
            met: at % 3 == 0,
            loss_ms: Some(1e5),
            ..Figures::default()
        });
        let topic = [Topic::Crashes, Topic::Network, Topic::Clocks, Topic::Disks, Topic::Operations][at % 5];
        campaign.cover.titles.insert(s.name.clone(), (long("title", at), topic));
        campaign.cover.gaps.push("This was not tested. ".repeat(at + 1));
        suggest(&mut campaign, &s.name, &long("setting", at));
        campaign.scenarios.push(result);
    }
    let untested = std::mem::take(&mut campaign.cover.candidates);
    let mut step = untested[0].clone();
    step.scenarios = patched;
    campaign.cover.advice = Some(MeasuredAdvice {
        steps: vec![step],
        untested,
        on_real_programs: true,
        ..MeasuredAdvice::default()
    });
    campaign
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_summary_fits_30_lines_of_100_columns_whatever_has_failed() {
    let files = "report   results/report.html\n\
                 logs     results/start-logs\n\
                 rollout  sh some/folder/of/results/rollout.sh   # changes the running deployment, and applies the patch\n\
                 patch    git apply results/fix.patch   # only for a deployment without data\n";
    for size in [2, 3, 5, 8, 13, 40, 150] {
        let campaign = failing_suite(size);
        for (width, lines_before) in [(100, 1), (100, 8), (200, 4), (80, 5)] {
            let text = screen_with(&campaign, width, &Options { files, lines_before, ..Options::default() });
            assert!(text.lines().count() + lines_before <= 30, "{size}: {text}");
            let (summary, verdict) = text.rsplit_once('\n').unwrap();
            assert!(summary.lines().all(|line| line.chars().count() <= width.min(100)), "{size}: {text}");
            assert!(verdict.chars().count() <= 100 && !text.contains("<=") && !text.contains("=="), "{text}");
            for label in ["\nfinding ", "\n  cause ", "\n  fix ", "\nnext     firedrill replay "] {
                assert!(text.contains(label), "{size}: {text}");
            }
            let hidden = numbers(&text.replace("more ", ""), &[("finding", 1.0), ("findings", 1.0)]);
            let all = text.matches("\nfinding ").count() + hidden.iter().sum::<f64>() as usize;
            let failed = campaign.scenarios.iter().filter(|it| it.summary.verdict.exit() != 0).count();
            assert_eq!(all, failed, "each finding is shown or counted: {text}");
        }
    }
}
