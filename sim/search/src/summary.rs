//! Reports the findings and the coverage of a search, as text and as JSON.

use crate::folder::{file, replay};
use crate::search::{Finding, Search};
use crate::variant::{NO_LOSS, NO_OLD_LOSS};
use firedrill_reports::result::Seed;
use firedrill_reports::text::{count, plural, printable};
use serde_json::{Value, json};
use std::path::Path;

impl Finding {
    pub(crate) fn caveat(&self) -> Option<&'static str> {
        match self.replays {
            Some(true) => None,
            Some(false) => Some(
                "not reproducible: its replay differed, so check the programs with `firedrill doctor --real`",
            ),
            None => Some("not fully shrunk or replayed yet: the same command continues the search"),
        }
    }

    /// Its evidence, its settings and its faults, one in each line.
    pub fn details(&self) -> Vec<String> {
        let mut lines: Vec<String> =
            self.evidence.lines().take(1).map(|line| line.replace(". Its last lines:", "")).collect();
        lines.extend(self.settings().iter().map(|setting| format!("with {setting}")));
        if self.disk_mode == "ext4" && self.plan.loses_power() {
            lines.push("with the default disk mode, ext4".to_owned());
        }
        [lines, self.faults.clone()].concat()
    }

    fn lines(&self, folder: &Path, at: usize) -> Vec<String> {
        let mut lines = self.details();
        lines.extend(self.caveat().map(str::to_owned));
        lines.push(format!("read it    {}", file(folder, at, "html").display()));
        lines.push(format!("replay it  {}", replay(folder, at, self)));
        let indented = lines.into_iter().map(|line| format!("   {line}"));
        [format!("{}. {}", at + 1, self.title())].into_iter().chain(indented).chain([String::new()]).collect()
    }
}

impl Search {
    /// Whether the lack of findings means nothing, because no fault had an effect or most runs proved nothing.
    pub fn is_inconclusive(&self) -> bool {
        let mut effects = self.coverage.faults.values().chain(self.coverage.commands.values());
        effects.all(|count| *count == 0) || 2 * self.inconclusive.values().sum::<u64>() > self.runs
    }

    /// Coverage counts as growing if the second half of the runs has added to it.
    fn is_growing(&self) -> bool {
        2 * self.coverage.last_new > self.runs
    }

    fn struck_templates(&self) -> usize {
        self.coverage.templates.values().filter(|template| template.strikes > 0).count()
    }

    fn lines_of_coverage(&self) -> Vec<String> {
        let (coverage, steps) = (&self.coverage, &self.coverage.durable_steps);
        let unworkable = coverage.settings.iter().filter(|(_, [worked, _])| *worked == 0);
        let mut lines = Vec::from_iter(
            unworkable.map(|(label, _)| format!("No run with this setting proved anything: {label}")),
        );
        lines
            .extend((coverage.digests > 0).then(|| {
                format!("Compared the digests of all data in {}.", plural(coverage.digests, "run"))
            }));
        lines.extend((steps.known() > 0).then(|| {
            format!(
                "Durable steps: a kill or a power loss has met {} of the {} that the runs reached.",
                steps.tried(),
                steps.known()
            )
        }));
        lines
    }

    pub fn to_text(&self, folder: &Path) -> String {
        let mut lines: Vec<String> =
            self.findings.iter().enumerate().flat_map(|(at, it)| it.lines(folder, at)).collect();
        let coverage = &self.coverage;
        let faults: Vec<String> = coverage
            .faults
            .iter()
            .filter(|(_, times)| **times > 0)
            .map(|(kind, times)| format!("{} {kind}", count(*times)))
            .collect();
        let commands = plural(coverage.commands.values().sum(), "command");
        lines.push(format!("Checked: {}.", self.promises.join(", ")));
        if !self.promises.iter().any(|promise| promise == NO_LOSS || promise.starts_with(NO_OLD_LOSS)) {
            lines.push("Not checked: lost writes, because these settings do not promise to keep them. `firedrill run` measures the loss.".to_owned());
        }
        lines.push(format!("Injected: {}.", [faults, vec![commands]].concat().join(", ")));
        let refused = coverage.commands.iter().filter(|(_, times)| **times == 0);
        lines.extend(refused.map(|(words, _)| {
            let why = coverage.refusals.get(words).map(|why| format!(" ({why})")).unwrap_or_default();
            format!("This command never succeeded: {words}{why}")
        }));
        lines.extend(self.lines_of_coverage());
        lines.push(match coverage.templates.len() as u64 {
            0 => "Coverage: unknown, because no server has logged a line.".to_owned(),
            templates => format!(
                "Coverage: {}, with faults aimed at {}. The last new template or step came in run {}, so coverage {}.",
                plural(templates, "log template"),
                self.struck_templates(),
                count(coverage.last_new),
                if self.is_growing() { "was still growing" } else { "had stopped growing" }
            ),
        });
        lines.extend(
            self.inconclusive
                .iter()
                .map(|(why, runs)| format!("{} proved nothing: {why}", plural(*runs, "run"))),
        );
        let result = match self.findings.len() as u64 {
            0 if self.is_inconclusive() => "inconclusive, with too few effective faults".to_owned(),
            0 => "no findings".to_owned(),
            findings => plural(findings, "finding"),
        };
        lines.extend([String::new(), format!("{}: {result} in {}", self.name, plural(self.runs, "run"))]);
        lines.iter().map(|line| printable(line) + "\n").collect()
    }

    pub fn to_json(&self, folder: &Path, is_partial: bool) -> String {
        let finding = |(at, finding): (usize, &Finding)| {
            let path = |ending| file(folder, at, ending).display().to_string();
            json!({
                "rule": finding.rule.name, "symptom": finding.rule.symptom, "expect": finding.rule.expect,
                "evidence": finding.evidence, "run": finding.run, "seed": Seed(finding.plan.seed),
                "faults": finding.faults, "settings": finding.settings(),
                "disk_mode": Some(&finding.disk_mode).filter(|mode| !mode.is_empty()),
                "shrunk": finding.replays.is_some(), "replayed": finding.replays, "replay": replay(folder, at, finding),
                "capsule": path("capsule"), "scenario": path("json"), "page": path("html"),
            })
        };
        let coverage = &self.coverage;
        let whole = json!({
            "name": self.name, "seed": Seed(self.seed), "runs": self.runs, "partial": is_partial,
            "promises": self.promises, "left_out": self.left_out, "inconclusive": self.inconclusive,
            "findings": self.findings.iter().enumerate().map(finding).collect::<Value>(),
            "coverage": {
                "log_templates": coverage.templates.len(), "aimed_at": self.struck_templates(),
                "last_new_in_run": coverage.last_new, "growing": self.is_growing(),
                "faults": coverage.faults, "commands": coverage.commands, "digests": coverage.digests,
                "durable_steps": { "known": coverage.durable_steps.known(), "tried": coverage.durable_steps.tried() },
            },
        });
        format!("{whole:#}\n")
    }
}
