//! Implements `firedrill manual`, which prints the manual pages that are embedded in the program.

#[cfg(test)]
mod reference;

use crate::cli::{Exit, Failure};

/// The name of `kubernetes.md`. Scripts rely on `firedrill manual kubernetes` to print the template of a Job.
const KUBERNETES_GUIDE: &str = "helm";

/// Name and text of every page, in reading order.
const PAGES: &[(&str, &str)] = &[
    ("install", include_str!("../../../../manual/install.md")),
    ("container", include_str!("../../../../manual/container.md")),
    ("tutorial", include_str!("../../../../manual/tutorial.md")),
    ("first-run", include_str!("../../../../manual/first-run.md")),
    ("reports", include_str!("../../../../manual/reports.md")),
    ("troubleshooting", include_str!("../../../../manual/troubleshooting.md")),
    ("checks", include_str!("../../../../manual/checks.md")),
    ("data-size", include_str!("../../../../manual/data-size.md")),
    ("risks", include_str!("../../../../manual/risks.md")),
    ("whole", include_str!("../../../../manual/whole.md")),
    ("importing", include_str!("../../../../manual/importing.md")),
    ("scenarios", include_str!("../../../../manual/scenarios.md")),
    ("settings", include_str!("../../../../manual/settings.md")),
    ("advice", include_str!("../../../../manual/advice.md")),
    ("failures", include_str!("../../../../manual/failures.md")),
    ("search", include_str!("../../../../manual/search.md")),
    ("verdicts", include_str!("../../../../manual/verdicts.md")),
    ("metrics", include_str!("../../../../manual/metrics.md")),
    ("histories", include_str!("../../../../manual/histories.md")),
    ("real-programs", include_str!("../../../../manual/real-programs.md")),
    ("hosts", include_str!("../../../../manual/hosts.md")),
    ("servers", include_str!("../../../../manual/servers.md")),
    ("any-server", include_str!("../../../../manual/any-server.md")),
    ("folders", include_str!("../../../../manual/folders.md")),
    ("compose", include_str!("../../../../manual/compose.md")),
    ("application", include_str!("../../../../manual/application.md")),
    ("disasters", include_str!("../../../../manual/disasters.md")),
    ("server-upgrades", include_str!("../../../../manual/server-upgrades.md")),
    ("patroni", include_str!("../../../../manual/patroni.md")),
    ("memgraph", include_str!("../../../../manual/memgraph.md")),
    ("hand-over", include_str!("../../../../manual/hand-over.md")),
    ("tls", include_str!("../../../../manual/tls.md")),
    ("docker", include_str!("../../../../manual/docker.md")),
    (KUBERNETES_GUIDE, include_str!("../../../../manual/kubernetes.md")),
    ("images", include_str!("../../../../manual/images.md")),
    ("speed", include_str!("../../../../manual/speed.md")),
    ("clients", include_str!("../../../../manual/clients.md")),
    ("chaos-mesh", include_str!("../../../../manual/chaos-mesh.md")),
    ("floating-addresses", include_str!("../../../../manual/floating-addresses.md")),
    ("own-servers", include_str!("../../../../manual/own-servers.md")),
    ("ci", include_str!("../../../../manual/ci.md")),
    ("evidence", include_str!("../../../../manual/evidence.md")),
    ("compatibility", include_str!("../../../../manual/compatibility.md")),
    ("upgrading", include_str!("../../../../manual/upgrading.md")),
    ("glossary", include_str!("../../../../manual/glossary.md")),
    ("commands", include_str!("../../../../manual/commands.md")),
    ("drills", include_str!("../../../../manual/drills.md")),
    ("scenario-fields", include_str!("../../../../manual/scenario-fields.md")),
    ("faults", include_str!("../../../../manual/faults.md")),
    ("server-settings", include_str!("../../../../manual/server-settings.md")),
    ("metric-names", include_str!("../../../../manual/metric-names.md")),
    ("exit-codes", include_str!("../../../../manual/exit-codes.md")),
    ("system-calls", include_str!("../../../../manual/system-calls.md")),
    ("limits", include_str!("../../../../manual/limits.md")),
];

/// What pages link to, ready files for services that run drills among them: as it is asked for, the link's target, and the text.
const FILES: &[(&str, &str, &str)] = &[
    ("github", "../../ci/github-workflow.yml", include_str!("../../../../ci/github-workflow.yml")),
    ("gitlab", "../../ci/gitlab.yml", include_str!("../../../../ci/gitlab.yml")),
    ("jenkins", "../../ci/Jenkinsfile", include_str!("../../../../ci/Jenkinsfile")),
    ("kubernetes", "../../ci/kubernetes.yaml", include_str!("../../../../ci/kubernetes.yaml")),
    ("slurm", "../../ci/slurm.sh", include_str!("../../../../ci/slurm.sh")),
    ("parallel", "../../ci/parallel.sh", include_str!("../../../../ci/parallel.sh")),
    ("checkers", "../internals/checkers.md", include_str!("../../../../internals/checkers.md")),
];

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The page to print, or the ready file for a service, such as `gitlab`. Default: a list of the pages.
    #[arg(value_parser = clap::builder::PossibleValuesParser::new(names()))]
    page: Option<String>,
}

pub fn main(args: &Args) -> Result<Exit, Failure> {
    let is_asked_for = |name: &str| Some(name) == args.page.as_deref();
    if let Some((.., text)) = FILES.iter().find(|(name, ..)| is_asked_for(name)) {
        print!("{text}");
        return Ok(Exit::Holds);
    }
    let page = PAGES.iter().find(|(name, _)| is_asked_for(name));
    print!("{}", with_commands(page.map_or(include_str!("../../../../manual/README.md"), |(_, text)| text)));
    Ok(Exit::Holds)
}

fn names() -> impl Iterator<Item = &'static str> {
    PAGES.iter().map(|(name, _)| *name).chain(FILES.iter().map(|(name, ..)| *name))
}

/// A page for readers who have the program only: a link to another file becomes the command that prints it, or plain text.
fn with_commands(page: &str) -> String {
    let in_words =
        |line: &str| match line.strip_prefix("<!-- needs: ").and_then(|line| line.strip_suffix(" -->")) {
            Some(needs) => Some(format!("This needs: {needs}\n")),
            None => (!line.starts_with("<!--")).then(|| format!("{line}\n")),
        };
    let page: String = page.lines().filter_map(in_words).collect();
    let mut out = String::new();
    let mut rest = page.as_str();
    while let Some((text, target, after)) = next_link(rest) {
        let before = &rest[..rest.len() - after.len() - target.len() - text.len() - "[]()".len()];
        out += before;
        out += &match command(target) {
            _ if target.contains("://") => format!("[{text}]({target})"),
            Some(name) => format!("{text} (`firedrill manual {name}`)"),
            None => text.to_owned(),
        };
        rest = after;
    }
    out + rest
}

/// The first link: its text, its target, and what follows it.
fn next_link(page: &str) -> Option<(&str, &str, &str)> {
    let middle = page.find("](")?;
    let text = &page[page[..middle].rfind('[')? + 1..middle];
    let (target, after) = page[middle + 2..].split_once(')')?;
    Some((text, target, after))
}

/// What prints the target of a link.
fn command(target: &str) -> Option<&'static str> {
    let file = target.split('#').next()?;
    let stem = if file == "kubernetes.md" { Some(KUBERNETES_GUIDE) } else { file.strip_suffix(".md") };
    let page = PAGES.iter().find(|(name, _)| stem == Some(*name)).map(|(name, _)| *name);
    page.or_else(|| FILES.iter().find(|(_, path, _)| file == *path).map(|(name, ..)| *name))
}

#[cfg(test)]
mod tests {
    use super::{FILES, PAGES, with_commands};
    use clap::Parser;
    use std::path::Path;

    /// Texts of the pages below a folder of the checkout.
    fn pages(folder: &Path, found: &mut Vec<String>) {
        for entry in std::fs::read_dir(folder).expect("it is committed") {
            let path = entry.expect("readable").path();
            if path.is_dir() {
                pages(&path, found);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                found.push(std::fs::read_to_string(path).expect("a text"));
            }
        }
    }

    #[test]
    fn every_page_of_the_manual_is_in_the_program() {
        let files =
            std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/manual")).expect("it is committed");
        assert_eq!(files.count(), PAGES.len() + 1, "the pages and their list");
    }

    #[test]
    fn no_template_hides_a_page() {
        assert_eq!(std::collections::BTreeSet::from_iter(super::names()).len(), PAGES.len() + FILES.len());
        assert_eq!(with_commands("[Charts](kubernetes.md#hints)"), "Charts (`firedrill manual helm`)\n");
    }

    #[test]
    fn printed_pages_link_to_nothing_that_only_a_checkout_has() {
        let index = include_str!("../../../../manual/README.md");
        for page in PAGES.iter().map(|(_, text)| *text).chain([index]) {
            let printed = with_commands(page);
            let targets = printed.split("](").skip(1).filter_map(|rest| rest.split(')').next());
            assert_eq!(targets.filter(|target| !target.contains("://")).collect::<Vec<_>>(), [""; 0]);
        }
        let printed: String = PAGES.iter().map(|(_, text)| with_commands(text)).collect();
        assert!(printed.contains("| gitlab.yml (`firedrill manual gitlab`) |"));
        for (name, ..) in FILES {
            assert!(printed.contains(&format!("(`firedrill manual {name}`)")), "{name}");
        }
        let text = "a [b](c.md) [d](https://e) [metrics](metrics.md#phases).";
        assert_eq!(with_commands(text), "a b [d](https://e) metrics (`firedrill manual metrics`).\n");
    }

    #[test]
    fn the_program_accepts_every_command_that_the_pages_show() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut texts = vec![std::fs::read_to_string(root.join("README.md")).expect("it is committed")];
        pages(&root.join("docs"), &mut texts);
        let commands = texts.iter().flat_map(|text| {
            let in_sentences = text.split("`firedrill ").skip(1).filter_map(|rest| rest.split('`').next());
            let in_blocks = text.split("$ firedrill ").skip(1).filter_map(|rest| rest.lines().next());
            let in_scripts = text.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
            let in_scripts =
                in_scripts.flat_map(str::lines).filter_map(|line| Some(line.split_once("firedrill ")?.1));
            in_sentences.chain(in_blocks).chain(in_scripts)
        });
        let mut count = 0;
        let mut refused = Vec::new();
        // A single word is the command's name, in a sentence about it.
        for command in commands.filter(|command| command.contains(' ')) {
            let command = command.split(['#', '>']).next().unwrap_or(command).replace(['[', ']', '\\'], "");
            // Text in quotes is one word.
            let words = command.split('\'').enumerate().flat_map(|(index, part)| {
                if index % 2 == 1 { vec![part] } else { part.split_whitespace().collect() }
            });
            // These letters stand for a number that the reader chooses.
            let words = words.map(|word| if matches!(word, "K" | "N") { "1" } else { word });
            let words = std::iter::once("firedrill").chain(words);
            let parsed = crate::cli::Cli::try_parse_from(words);
            refused.extend(
                parsed.err().filter(clap::Error::use_stderr).map(|error| format!("{command}: {error}")),
            );
            count += 1;
        }
        assert!(refused.is_empty(), "{}", refused.join("\n"));
        assert!(count >= 30, "{count}");
    }
}
