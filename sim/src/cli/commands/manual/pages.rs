//! Embeds the pages of the manual, and gives each the name by which `firedrill manual` prints it.

/// Returns the text of a file.
pub(super) type Text = fn() -> &'static str;

/// Embeds a file of this package.
#[cfg(not(reads_checkout))]
macro_rules! text_of {
    ($path:literal) => {
        || include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/", $path))
    };
}

/// Reads the file when it is needed, so that an edit of it needs no compiling.
#[cfg(reads_checkout)]
macro_rules! text_of {
    ($path:literal) => {
        || {
            let path = concat!(env!("CARGO_MANIFEST_DIR"), "/", $path);
            std::fs::read_to_string(path).expect("the checkout has the file").leak()
        }
    };
}

pub(super) const INDEX: Text = text_of!("manual/README.md");

/// The name of `kubernetes.md`. Scripts rely on `firedrill manual kubernetes` to print the template of a Job.
pub(super) const KUBERNETES_GUIDE: &str = "helm";

/// The name and the text of every page, in the order of the index.
pub(super) const PAGES: &[(&str, Text)] = &[
    ("install", text_of!("manual/install.md")),
    ("tutorial", text_of!("manual/tutorial.md")),
    ("compose", text_of!("manual/compose.md")),
    (KUBERNETES_GUIDE, text_of!("manual/kubernetes.md")),
    ("hosts", text_of!("manual/hosts.md")),
    ("ci", text_of!("manual/ci.md")),
    ("application", text_of!("manual/application.md")),
    ("any-server", text_of!("manual/any-server.md")),
    ("own-servers", text_of!("manual/own-servers.md")),
    ("search", text_of!("manual/search.md")),
    ("verdicts", text_of!("manual/verdicts.md")),
    ("failures", text_of!("manual/failures.md")),
    ("disasters", text_of!("manual/disasters.md")),
    ("scenarios", text_of!("manual/scenarios.md")),
    ("formats", text_of!("manual/formats.md")),
    ("evidence", text_of!("manual/evidence.md")),
    ("settings", text_of!("manual/settings.md")),
    ("drills", text_of!("manual/drills.md")),
    ("faults", text_of!("manual/faults.md")),
    ("metrics", text_of!("manual/metrics.md")),
    ("exit-codes", text_of!("manual/exit-codes.md")),
];

/// The other files that pages link to, such as the CI templates. Each has its name, the target of its links, and its text.
pub(super) const FILES: &[(&str, &str, Text)] = &[
    ("github", "../../ci/github-workflow.yml", text_of!("ci/github-workflow.yml")),
    ("gitlab", "../../ci/gitlab.yml", text_of!("ci/gitlab.yml")),
    ("jenkins", "../../ci/Jenkinsfile", text_of!("ci/Jenkinsfile")),
    ("kubernetes", "../../ci/kubernetes.yaml", text_of!("ci/kubernetes.yaml")),
    ("slurm", "../../ci/slurm.sh", text_of!("ci/slurm.sh")),
    ("parallel", "../../ci/parallel.sh", text_of!("ci/parallel.sh")),
    (
        "profile",
        "../../sim/src/cli/commands/manual/product.yaml",
        text_of!("src/cli/commands/manual/product.yaml"),
    ),
    ("checkers", "../internals/checkers.md", text_of!("internals/checkers.md")),
];
