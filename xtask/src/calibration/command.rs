//! Implements `cargo xtask calibrate`, which checks whether the model predicts real servers.
//!
//! The model runs with the settings of each measured set, and every figure of the set is compared with the same figure
//! of the model's runs. The settings come from the scenario tagged `set:ID`, in any folder. If there is no such
//! scenario, they come from the set's own description.

use super::table::{self, Table};
use crate::calibration::measured::{Measured, Set, Values};
use crate::calibration::{described, leases, runs};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::cores;
use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::{Loaded, Seeds};
use firedrill_systems::SystemConfig;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::seeds::SeedArgs;
use firedrill_workflow::inputs::select;
use std::path::Path;
use std::path::PathBuf;

/// Where scenarios stand that are there for nothing else.
const FOLDER: &str = "calibration";

/// Runs of each set where none are asked for.
const SEEDS: &str = "1..300";

/// Arguments of `calibrate`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Ids of measured sets, or patterns of them, or scenarios tagged `set:ID`. Default: all sets.
    names: Vec<String>,
    #[command(flatten)]
    seeds: SeedArgs,
    /// Seeds of turmoil, which is slower.
    #[arg(long, default_value = "1..20")]
    turmoil: Seeds,
    /// Run every seed. Without it, a set stops when further runs cannot change its verdicts.
    #[arg(long)]
    all_seeds: bool,
    /// Leave turmoil out.
    #[arg(long, conflicts_with = "turmoil")]
    kernel_only: bool,
    /// Run the sets on the installed servers in virtual time, instead of turmoil and with its seeds.
    #[arg(long, conflicts_with_all = ["kernel_only", "table"])]
    real: bool,
    /// As --real, with this installation of the server.
    #[arg(long, value_name = "PROGRAM", conflicts_with_all = ["kernel_only", "table"])]
    run: Option<String>,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
    /// Other measurements, in the form of `xtask/calibration/redis.json`; `xtask/calibration/measure.py` takes them.
    #[arg(long, value_name = "FILE")]
    measured: Option<PathBuf>,
    /// Write the scenarios that were made from descriptions into this folder.
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    /// Write the tables into this page too: each between `<!-- calibration: FILE -->` and `<!-- end of calibration: FILE -->`,
    /// where FILE is the name of the measurements, or all between `<!-- calibration -->` and `<!-- end of calibration -->`.
    #[arg(long, value_name = "FILE")]
    table: Option<PathBuf>,
}

pub(crate) fn main(gallery: &Path, args: &Args) -> Result<Exit, Failure> {
    if args.table.is_some() || args.save.is_some() {
        firedrill_workflow::console::stdout::outlive_the_reader();
    }
    let measured =
        Measured::read(args.measured.as_deref()).map_err(|error| Failure::BadInput(error.to_string()))?;
    let seeds = args.seeds.chosen()?.map_or_else(|| Seeds::new(SEEDS), Ok)?;
    let mut backends = vec![(Backend::Kernel, &seeds)];
    if !args.kernel_only {
        backends.push((
            if args.real || args.run.is_some() { Backend::Binary } else { Backend::Turmoil },
            &args.turmoil,
        ));
    }
    let scenarios = tagged(gallery)?;
    let names: Vec<&'static str> = backends.iter().map(|(backend, _)| backend.name()).collect();
    let mut tables: Vec<Table> = Vec::new();
    for (file, set) in chosen(gallery, args, &measured)? {
        if tables.last().is_none_or(|table| table.file != file.name) {
            tables.push(Table::new(&file.name, &names));
        }
        let table = tables.last_mut().expect("it was just begun");
        let mut loaded = match scenarios.iter().find(|loaded| set_tag(loaded) == Some(&set.id)) {
            Some(loaded) => loaded.clone(),
            None => {
                if set.scenario.is_none() && leases::scenario(set).is_none() {
                    eprintln!(
                        "warning: {} names no `scenario`, so one is derived from its description; check it with --save",
                        set.id
                    );
                }
                match leases::scenario(set)
                    .unwrap_or_else(|| described::scenario(set, &file.meta.timer_noise))
                {
                    Ok(loaded) => saved(args, loaded)?,
                    Err(why) => {
                        table.leave_out(&set.id, &why.to_string());
                        continue;
                    }
                }
            }
        };
        select::warn_if_shortened(std::slice::from_ref(&loaded));
        args.run.iter().for_each(|program| {
            _ = SystemConfig::edit(&mut loaded.scenario, |system| system.set_program(program))
        });
        if args.real && args.run.is_none() {
            let other = firedrill_systems::backends::installation::other_release(&loaded.scenario);
            other.iter().for_each(|warning| eprintln!("warning: {}: {warning}", set.id));
        }
        let models = backends.iter().map(|(backend, seeds)| model(*backend, seeds, args, &loaded, set));
        let (models, runs): (Vec<Option<Values>>, Vec<usize>) = models.collect::<Result<_, _>>()?;
        let made = runs.iter().zip(&names).map(|(runs, backend)| format!("{runs} on {backend}"));
        let about = format!("{}, {}", loaded.scenario.name, made.collect::<Vec<_>>().join(", "));
        table.compare(set, &about, &models);
    }
    if let Some(page) = &args.table {
        table::write(&tables, page)?;
    }
    table::end(&tables)
}

/// The scenarios that reproduce a measured set.
fn tagged(gallery: &Path) -> Result<Vec<Loaded>, Failure> {
    let mut loaded = select::scenarios(gallery, &[FOLDER.to_owned()])?;
    loaded.extend(select::scenarios(gallery, &[])?);
    loaded.retain(|loaded| set_tag(loaded).is_some());
    Ok(loaded)
}

fn set_tag(loaded: &Loaded) -> Option<&str> {
    loaded.scenario.tags.iter().find_map(|tag| tag.strip_prefix("set:"))
}

/// The sets that the arguments name, in the order of the files, and the file of each.
fn chosen<'a>(
    gallery: &Path,
    args: &Args,
    measured: &'a [Measured],
) -> Result<Vec<(&'a Measured, &'a Set)>, Failure> {
    let all = || measured.iter().flat_map(|file| file.sets.iter().map(move |set| (file, set)));
    if args.names.is_empty() {
        return Ok(all().collect());
    }
    let mut ids = Vec::new();
    for name in &args.names {
        let pattern = glob::Pattern::new(name).map_err(|error| Failure::Usage(format!("{name}: {error}")))?;
        let before = ids.len();
        ids.extend(all().map(|(_, set)| set.id.clone()).filter(|id| pattern.matches(id)));
        if ids.len() == before {
            let loaded = select::scenarios(gallery, std::slice::from_ref(name))?;
            ids.extend(loaded.iter().filter_map(set_tag).map(str::to_owned));
        }
    }
    let sets: Vec<_> = all().filter(|(_, set)| ids.contains(&set.id)).collect();
    if sets.is_empty() { Err(Failure::Nothing("a measured set".to_owned())) } else { Ok(sets) }
}

/// Keeps a scenario that was made, if that was asked for.
fn saved(args: &Args, loaded: Loaded) -> Result<Loaded, Failure> {
    if let Some(folder) = &args.save {
        let name = format!("{}.json", firedrill_workflow::results::outputs::file_name(&loaded.path));
        let file = (name.as_str(), firedrill_engine::files::Content::Exact(loaded.text.as_bytes()));
        firedrill_workflow::results::outputs::write_result(folder, &[file])
            .map_err(|error| Failure::Folder(error, "--save"))?;
    }
    Ok(loaded)
}

/// Returns the figures of a set on one backend, and the number of runs. There are no figures if the scenario cannot run
/// there.
fn model(
    backend: Backend,
    seeds: &Seeds,
    args: &Args,
    loaded: &Loaded,
    set: &Set,
) -> Result<(Option<Values>, usize), Failure> {
    if let Err(why) = backend.check_support(&loaded.scenario) {
        eprintln!("{}: not on {}, {why}", loaded.scenario.name, backend.name());
        return Ok((None, 0));
    }
    let threads = args.jobs.unwrap_or_else(cores);
    let mut loaded = loaded.clone();
    // Only the sets with a cut were measured between network namespaces. The others had the large packets of loopback.
    if backend == Backend::Binary
        && !loaded.scenario.faults.iter().any(|fault| matches!(fault, Fault::Cut(_)))
    {
        loaded.scenario.network.mtu.get_or_insert(u16::MAX);
    }
    let (figures, runs) = runs::figures_of(set, &loaded, backend, &seeds.list(0)?, args.all_seeds, threads);
    Ok((Some(figures), runs))
}
