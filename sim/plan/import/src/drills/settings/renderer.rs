//! Recognises the inputs that another tool must render.

use firedrill_gallery::DEPLOYMENT;
use std::path::{Path, PathBuf};

pub const KUSTOMIZATIONS: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];
const CHART: &str = "Chart.yaml";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Renderer {
    Helm,
    Kustomize,
}

impl Renderer {
    /// Recognises the folder or the main file of a chart or a kustomization, and a packaged chart.
    pub fn of(path: &Path) -> Option<Renderer> {
        // A folder of drills stays one, even if the user has written them into a chart.
        let is =
            |name: &str| path.ends_with(name) || path.join(name).is_file() && !path.join(DEPLOYMENT).exists();
        if is(CHART) || path.extension().is_some_and(|it| it == "tgz") {
            return Some(Renderer::Helm);
        }
        KUSTOMIZATIONS.into_iter().any(is).then_some(Renderer::Kustomize)
    }
}

/// Writes the working folder as `.`, and not as the empty path.
pub fn dot_if_empty(path: PathBuf) -> PathBuf {
    if path.as_os_str().is_empty() { PathBuf::from(".") } else { path }
}
