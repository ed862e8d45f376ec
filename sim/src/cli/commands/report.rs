//! Implements `firedrill report`, which regenerates the reports of a stored campaign.

use clap::ValueEnum;
use firedrill_engine::campaign::{REPORTS, adopt_unlisted, unfinished};
use firedrill_engine::files::{Content, FolderError, Kind, LIST, OutputFolder, VISIBLE_LIST, seal};
use firedrill_gallery::RUNS;
use firedrill_reports::Report;
use firedrill_reports::result::Campaign;
use firedrill_workflow::console::format::{Format, show};
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::results::conclude::print_runs;
use firedrill_workflow::results::outputs::{file_name, must_be_free};
use firedrill_workflow::results::stored::{Stored, stored_campaign};
use std::io::Write;
use std::path::{Path, PathBuf};

/// Arguments of `report`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Folder with the results of a test run, as `run --out` writes it.
    path: PathBuf,
    /// Output format. Default: the one that the extension of --output names, such as .html or .md, or else human.
    #[arg(long, value_enum)]
    format: Option<Form>,
    /// Print every figure of every scenario instead of one screen.
    #[arg(long)]
    full: bool,
    /// Write to this file instead of stdout. With hgrm and html it can be a folder, for one file per scenario.
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Exit with 0 once the report is written, not with the exit code of the test run.
    #[arg(long)]
    exit_zero: bool,
}

/// Formats of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Form {
    /// One screen for people; the whole table with --full.
    Human,
    /// One JSON document.
    Json,
    /// One JSON line for each run.
    Jsonl,
    /// JUnit XML.
    Junit,
    /// Markdown for a comment.
    Markdown,
    /// One self-contained page.
    Html,
    /// Recovery times as HdrHistogram text. Its plotter draws one scenario per file: name a folder with --output.
    Hgrm,
    /// The recorded runs as a Chrome trace, for Perfetto.
    Trace,
}

impl Args {
    fn form(&self) -> Form {
        self.format.or_else(|| Form::of_extension(self.output.as_deref()?)).unwrap_or(Form::Human)
    }
}

impl Form {
    fn of_extension(path: &Path) -> Option<Form> {
        match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
            "html" | "htm" => Some(Form::Html),
            "md" | "markdown" => Some(Form::Markdown),
            "json" => Some(Form::Json),
            "jsonl" => Some(Form::Jsonl),
            "xml" => Some(Form::Junit),
            "hgrm" => Some(Form::Hgrm),
            _ => None,
        }
    }

    fn kind(self) -> Kind {
        match self {
            Form::Jsonl => Kind::Runs,
            Form::Html => Kind::Page,
            Form::Trace => Kind::Trace,
            Form::Human | Form::Json | Form::Junit | Form::Markdown | Form::Hgrm => Kind::Report,
        }
    }

    /// Programs read the other formats, and would stumble over a checksum.
    fn place_of_checksum(self) -> Option<seal::Place> {
        match self {
            Form::Markdown | Form::Junit => Some(seal::Place::CommentAtTop),
            Form::Html => Some(seal::Place::CommentAtEnd),
            Form::Human => Some(seal::Place::LastLine),
            Form::Json | Form::Jsonl | Form::Hgrm | Form::Trace => None,
        }
    }

    fn write(self, campaign: &Campaign, out: &mut dyn Write) -> std::io::Result<()> {
        match self {
            Form::Human => Format::Human.write(campaign, out),
            Form::Json => Format::Json.write(campaign, out),
            Form::Jsonl => Format::Jsonl.write(campaign, out),
            Form::Junit => Format::Junit.write(campaign, out),
            Form::Markdown => Format::Markdown.write(campaign, out),
            Form::Html => Format::Html.write(campaign, out),
            Form::Hgrm => firedrill_reports::hgrm::Hgrm.write(campaign, out),
            Form::Trace => firedrill_reports::trace::Trace.write(campaign, out),
        }
    }
}

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    let form = args.form();
    if let Some(path) = &args.output {
        must_be_free("--output", path, form.kind())?;
        if form == Form::Jsonl && path.ends_with(RUNS) && path.with_file_name("campaign.json").exists() {
            return Err(Failure::Usage(format!(
                "--output would overwrite {}, which is a part of a test run\n  help: name a new file after --output",
                path.display()
            )));
        }
    }
    let folder = if args.path.is_dir() { args.path.clone() } else { folder_of(&args.path)? };
    let Stored { jobs, mut runs, mut campaign } = stored_campaign(&folder)?;
    if firedrill_engine::campaign::read_plan(&folder)
        .is_ok_and(|plan| plan.engine != firedrill_engine::campaign::build_id())
    {
        firedrill_workflow::results::outputs::warn_of_stored_passwords(&jobs);
    }
    if let Some(later) = unfinished(&folder) {
        eprintln!("note: {} has a later test run, which is not complete", later.display());
    }
    if matches!(form, Form::Html | Form::Markdown | Form::Trace) {
        firedrill_workflow::results::stored::add_recorded_runs(&mut campaign, &folder);
    }
    if form == Form::Trace && campaign.scenarios.iter().all(|scenario| scenario.stored.is_empty()) {
        let folder = folder.join("records");
        return Err(Failure::Missing(format!("{} contains no recorded runs", folder.display())));
    }
    let mut write = |out: &mut dyn Write| match form {
        Form::Jsonl => print_runs(&jobs, &mut runs, out),
        form => form.write(&campaign, out),
    };
    match &args.output {
        Some(folder) if form == Form::Hgrm && is_folder(folder) => {
            write_into(folder, &histograms(&campaign)?)?
        }
        Some(folder) if form == Form::Html && is_folder(folder) => {
            let mut files = firedrill_reports::html::pages(&campaign);
            let (name, rules) = firedrill_reports::html::STYLE_SHEET;
            files.push((name.to_owned(), rules.to_owned()));
            write_into(folder, &files)?;
        }
        // The lines of runs were masked when they were stored.
        Some(path) if form == Form::Jsonl => firedrill_engine::files::replace_with(path, write)
            .map_err(|source| Failure::Unwritable { path: path.clone(), source })?,
        Some(path) => {
            let mut bytes = Vec::new();
            write(&mut bytes)?;
            write_file(path, form, String::from_utf8_lossy(&bytes).into_owned())?;
        }
        None if form == Form::Human => show(Format::Human, args.full, &campaign, || None)?,
        None => write(&mut firedrill_workflow::console::stdout::masked())?,
    }
    Ok(if args.exit_zero { Exit::Holds } else { Exit::of(&campaign) })
}

fn is_folder(path: &Path) -> bool {
    path.is_dir() || path.to_string_lossy().ends_with('/')
}

/// Returns one file for each scenario, as plotters want them.
fn histograms(campaign: &Campaign) -> Result<Vec<(String, String)>, Failure> {
    let mut files = Vec::new();
    for scenario in &campaign.scenarios {
        let mut bytes = Vec::new();
        firedrill_reports::hgrm::write_scenario(scenario, &mut bytes)?;
        let name = format!("{}.hgrm", file_name(&scenario.summary.name));
        files.push((name, String::from_utf8_lossy(&bytes).into_owned()));
    }
    Ok(files)
}

/// In an output folder, the file goes into the folder's list. Otherwise the next command there would take it for the user's.
fn write_file(path: &Path, form: Form, text: String) -> Result<(), Failure> {
    let is_in_output_folder = [LIST, VISIBLE_LIST].iter().any(|list| path.with_file_name(list).exists());
    match (path.parent(), path.file_name().and_then(|name| name.to_str())) {
        (Some(folder), Some(name)) if is_in_output_folder && REPORTS.contains(&name) => {
            write_into(folder, &[(name.to_owned(), text)])
        }
        _ => {
            let place =
                if firedrill_engine::files::is_device(path) { None } else { form.place_of_checksum() };
            let sealed = place.map(|place| seal::sealed(&text, place));
            firedrill_workflow::results::outputs::write_file(
                path,
                sealed.as_ref().map_or(Content::Text(&text), |it| Content::Exact(it.as_bytes())),
            )
        }
    }
}

/// Writes files with these names and texts into the folder of `--output`.
fn write_into(path: &Path, files: &[(String, String)]) -> Result<(), Failure> {
    let written = || -> Result<(), FolderError> {
        let folder = OutputFolder::open(path)?;
        adopt_unlisted(&folder);
        // Earlier releases kept no list.
        let is_unlisted = |name: &&String| !folder.is_listed(name) && Kind::of(&path.join(name)).is_some();
        files.iter().map(|(name, _)| name).filter(is_unlisted).for_each(|name| folder.adopt(name));
        files.iter().try_for_each(|(name, _)| folder.must_be_free(name))?;
        files.iter().try_for_each(|(name, text)| folder.write(name, Content::Text(text)))
    };
    written().map_err(|error| Failure::Folder(error, "--output"))
}

/// A file of a campaign's folder stands for the folder.
fn folder_of(path: &Path) -> Result<PathBuf, Failure> {
    if !path.exists() {
        return Err(Failure::Missing(format!("cannot read {}: no such file or folder", path.display())));
    }
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    Ok(folder.map_or_else(|| PathBuf::from("."), Path::to_path_buf))
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    fn form_of(options: &str) -> Form {
        #[derive(Parser)]
        struct Command {
            #[command(flatten)]
            args: Args,
        }
        Command::parse_from(["report", "results"].into_iter().chain(options.split_whitespace())).args.form()
    }

    #[test]
    fn the_extension_of_the_output_chooses_the_format() {
        for (file, form) in [
            ("again.html", Form::Html),
            ("AGAIN.HTM", Form::Html),
            ("out/summary.md", Form::Markdown),
            ("a.json", Form::Json),
            ("a.jsonl", Form::Jsonl),
            ("junit.xml", Form::Junit),
            ("a.hgrm", Form::Hgrm),
            ("a.txt", Form::Human),
            ("/dev/stdout", Form::Human),
        ] {
            assert_eq!(form_of(&format!("--output {file}")), form, "{file}");
        }
        assert_eq!(form_of(""), Form::Human);
    }

    #[test]
    fn a_given_format_overrides_the_extension() {
        assert_eq!(form_of("--format human --output a.html"), Form::Human);
        assert_eq!(form_of("--format trace --output a.json"), Form::Trace);
    }
}
