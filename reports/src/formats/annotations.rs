//! Reports each failure in the user's own file, either as commands that GitHub turns into
//! annotations or as a GitLab code quality report.

use crate::Report;
use crate::analysis::steady_state::Comparisons;
use crate::result::comparison::Change;
use crate::result::{Campaign, FailureLine, ScenarioSummary, Verdict};
use crate::text::printable;
use firedrill_checkers::expect::Verdict as Judgement;
use firedrill_contract::terms::CompactSort;
use serde_json::json;
use std::io;

/// GitHub shows ten errors of a step, and drops the others without a word.
const SHOWN: usize = 10;

/// GitHub's workflow commands.
pub struct GitHub;

/// GitLab's code quality report.
pub struct CodeQuality;

/// One expectation that is not met, or a scenario that did not pass for another reason.
struct Finding<'a> {
    scenario: &'a ScenarioSummary,
    /// What tells it from others, in this change and the next.
    name: &'a str,
    file: &'a str,
    line: u64,
    is_certain: bool,
    text: String,
}

fn findings(campaign: &Campaign) -> Vec<Finding<'_>> {
    let compared = || campaign.comparison.iter().flat_map(|comparison| &comparison.scenarios);
    let mut found: Vec<Finding<'_>> = Vec::new();
    for scenario in crate::analysis::verdict::those_that_ran(campaign) {
        let changes = compared().find(|compared| compared.name == scenario.name);
        let is_worse = changes.is_some_and(|compared| {
            compared.verdict == Change::Regressed || !compared.further_failing.is_empty()
        });
        let is_fine = (scenario.verdict == Verdict::Ok || scenario.is_accepted()) && !is_worse;
        let is_open = changes.is_some_and(|it| matches!(it.verdict, Change::Undecided | Change::Unpaired));
        if is_fine && !is_open {
            continue;
        }
        let source = campaign.cover.derived_from.get(&scenario.name);
        let file = source.unwrap_or(&scenario.path);
        let is_certain = !is_fine && scenario.verdict != Verdict::Inconclusive;
        let own = found.len();
        let unmet = scenario.expectations.iter().filter(|e| e.verdict != Judgement::Ok);
        found.extend(unmet.map(|e| Finding {
            scenario,
            name: &e.expect.text,
            file,
            line: if source.is_none() { e.line.unwrap_or(1) } else { 1 },
            is_certain,
            text: e.text.clone(),
        }));
        if found.len() == own {
            let verdict = if is_worse { Verdict::Regressed } else { scenario.verdict };
            let text = match scenario.notes.last() {
                Some(note) if !is_worse && !is_fine => note.clone(),
                _ => String::new(),
            };
            let name = if is_fine { "may have regressed" } else { verdict.phrase() };
            found.push(Finding { scenario, name, file, line: 1, is_certain, text });
        }
        let steps = scenario.failures.first().map(next_steps);
        let mut changes = changes.map(|compared| compared.lines()).unwrap_or_default();
        if is_open {
            changes.extend(campaign.comparison.as_ref().and_then(|it| it.next_step.clone()));
        }
        let more: Vec<String> =
            steps.into_iter().chain(changes.iter().map(|line| format!("baseline: {line}"))).collect();
        for finding in &mut found[own..] {
            let lines = std::iter::once(&finding.text).chain(&more).filter(|line| !line.is_empty());
            finding.text = lines.cloned().collect::<Vec<_>>().join("\n");
        }
    }
    found.compact_sort_by_key(|finding| !finding.is_certain);
    found
}

/// Since when a seed fails, how to see what happens, and how to make it small.
pub fn next_steps(failure: &FailureLine) -> String {
    let seen = failure.first_seen.as_ref().map_or(String::new(), |seen| format!("first seen: {seen}\n"));
    let mut steps = format!("{seen}replay: {}", failure.replay);
    if let Some(shrink) = failure.shrink() {
        steps += &format!("\nshrink: {shrink}");
    }
    steps
}

impl Report for GitHub {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let value = |text: &str| text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A");
        let property = |text: &str| value(text).replace(':', "%3A").replace(',', "%2C");
        let found = findings(campaign);
        for Finding { scenario, name, file, line, is_certain, text } in found.iter().take(SHOWN) {
            let level = if *is_certain { "error" } else { "warning" };
            let title = property(&printable(&format!("{}: {name}", scenario.name)));
            let text: Vec<String> = text.lines().map(printable).collect();
            let file = property(file);
            let text = value(&text.join("\n"));
            writeln!(out, "::{level} file={file},line={line},title={title}::{text}")?;
        }
        for warning in
            Comparisons::of(crate::analysis::verdict::those_that_ran(campaign).into_iter()).warnings()
        {
            writeln!(out, "::warning title=A container has changed::{}", value(&printable(&warning)))?;
        }
        if found.len() > SHOWN {
            writeln!(out, "::notice::{} more are in the report", found.len() - SHOWN)?;
        }
        Ok(())
    }
}

impl Report for CodeQuality {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let issue = |finding: &Finding<'_>| {
            let Finding { scenario, name, file, line, is_certain, text } = finding;
            let severity = match scenario.verdict {
                _ if !is_certain => "minor",
                Verdict::Safety | Verdict::Nondeterministic | Verdict::CanaryMissed => "blocker",
                _ => "major",
            };
            let path = file.strip_prefix("./").unwrap_or(file);
            json!({
                "description": format!("{}: {text}", scenario.name),
                "check_name": "firedrill",
                "fingerprint": format!("{}: {name}", scenario.name),
                "severity": severity,
                "location": { "path": path, "lines": { "begin": line } },
            })
        };
        let issues: Vec<_> = findings(campaign).iter().map(issue).collect();
        serde_json::to_writer_pretty(&mut *out, &issues)?;
        writeln!(out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn written(report: &dyn Report) -> String {
        let mut campaign = sample::campaign();
        let broken = &mut campaign.scenarios[1].summary;
        broken.path = "./drills/a, b.json".to_owned();
        broken.expectations.iter_mut().for_each(|expectation| expectation.line = Some(12));
        broken.failures[0].first_seen = Some("2026-01-02 (abcdef01)".to_owned());
        let mut out = Vec::new();
        report.write(&campaign, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn github_gets_a_command_at_the_line_of_the_expectation() {
        let commands = written(&GitHub);
        let first = commands.lines().next().expect("one failed");
        assert!(first.starts_with("::error file=./drills/a%2C b.json,line=12,title=sentinel/"), "{first}");
        for part in
            ["first seen: 2026-01-02 (abcdef01)%0Areplay: firedrill replay", "%0Ashrink: firedrill shrink"]
        {
            assert!(first.contains(part), "{first}");
        }
        assert!(commands.lines().all(|line| line.starts_with("::")), "{commands}");
    }

    #[test]
    fn gitlab_gets_issues_that_differ_in_their_fingerprints() {
        let issues: Vec<serde_json::Value> = serde_json::from_str(&written(&CodeQuality)).expect("JSON");
        assert_eq!(issues[0]["location"], json!({ "path": "drills/a, b.json", "lines": { "begin": 12 } }));
        let mut fingerprints: Vec<_> = issues.iter().map(|issue| issue["fingerprint"].to_string()).collect();
        fingerprints.sort();
        fingerprints.dedup();
        assert_eq!(fingerprints.len(), issues.len());
    }
}
