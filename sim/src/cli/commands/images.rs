//! Implements `firedrill images`, which lists or empties the cache of container images.

use super::sweep::Format;
use firedrill_deployments::images::{Cache, CachedImage, Error};
use firedrill_reports::table::Table;
use firedrill_reports::text::{bytes, plural};
use firedrill_workflow::console::{stdout, terminal};
use firedrill_workflow::exit::{Exit, Failure};

/// Arguments of `images`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Empty the cache. This is refused while another Firedrill uses it.
    #[arg(long)]
    clear: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

const EXAMPLES: &str = "Examples:
  firedrill images
  firedrill images --clear
The cache is in $FIREDRILL_CACHE, or else in $XDG_CACHE_HOME/firedrill or ~/.cache/firedrill.";

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    Ok(work(args).map_or_else(
        |error| {
            eprintln!("error: {error}");
            Exit::Io
        },
        |()| Exit::Holds,
    ))
}

fn work(args: &Args) -> Result<(), Error> {
    let cache = Cache::of_user()?;
    let images = cache.images()?;
    let size = cache.bytes();
    let folder = cache.folder().to_string_lossy();
    if args.clear {
        cache.clear()?;
    }
    let amount = format!("{} ({})", plural(images.len() as u64, "image"), bytes(size));
    match args.format {
        Format::Json => {
            let document = serde_json::json!({ "folder": folder, "images": images, "bytes": size, "cleared": args.clear });
            stdout::data(&format!("{document:#}\n"));
        }
        Format::Human if args.clear => println!("removed {amount} from {folder}"),
        Format::Human if images.is_empty() => println!("{amount} in {folder}"),
        Format::Human => println!("{}\n{amount} in {folder}", table(&images)),
    }
    Ok(())
}

fn table(images: &[CachedImage]) -> String {
    let mut table = Table::new(&["image", "id", "layers", "MB"]).right(&[2, 3]);
    for image in images {
        let names = if image.names.is_empty() { "(no name)".to_owned() } else { image.names.join(", ") };
        let id = image.digest.trim_start_matches("sha256:").chars().take(12).collect();
        table.row([names, id, image.layers.to_string(), format!("{:.1}", image.bytes as f64 / 1e6)]);
    }
    table.text(terminal::width(), terminal::style())
}
