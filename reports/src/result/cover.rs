//! Defines the facts that the summary of a report needs in addition to the results of the runs.
//! [`crate::analysis::cover`] puts them into words.

use firedrill_checkers::measure::Span;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a report says about a campaign apart from its results. A campaign's folder stores it as `cover.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Cover {
    /// The name of the deployment, such as `Session cache, production`. It is empty if the deployment has none.
    pub title: String,
    /// The day of the last run in UTC, such as `2026-03-01`. It is empty if that was not recorded.
    pub date: String,
    /// The facts that are needed to repeat the campaign. Earlier releases stored none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provenance: Option<Provenance>,
    /// The further seeds of a campaign that chooses them. They have a file of their own, because they are part of the plan.
    #[serde(skip)]
    pub seed_choice: Option<super::seed_choice::SeedChoice>,
    /// For each standard drill, the failure in a few plain words, and its topic.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub titles: BTreeMap<String, (String, Topic)>,
    /// The requests and commands with which the user's application was checked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<String>,
    /// The files that describe the deployment.
    pub sources: Vec<String>,
    /// For each generated drill that the user has not edited, the first file of its deployment.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub derived_from: BTreeMap<String, String>,
    /// The user's RTO in milliseconds, for each drill whose limit on the write gap Firedrill has derived from it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub given_rto_ms: BTreeMap<String, u64>,
    /// Whether the scenarios include the standard drills of a deployment.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub are_drills: bool,
    /// The software and its release, such as `Redis 7.0`. This list and the next three hold each distinct text of the scenarios.
    pub software: Vec<String>,
    /// The nodes and their roles.
    pub topology: Vec<String>,
    /// The settings that decide recovery time and data loss.
    pub settings: Vec<String>,
    /// The clients and their operations.
    pub load: Vec<String>,
    /// How closely the models agree with real servers, in sentences.
    pub accuracy: Vec<String>,
    /// What the results take for granted, in sentences.
    pub assumptions: Vec<String>,
    /// Sentences with the choices and notes of the discovery, and the reasons why some standard drills do not apply.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub discovery: Vec<String>,
    /// What had to be tested and was not, such as an objective or a second database, in sentences that say what to do. With any
    /// of them, the campaign is at best inconclusive.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<String>,
    /// Whether the drills give each container of a Compose project a machine of its own, which the files do not say.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub assumes_own_machines: bool,
    /// The bytes that the server is assumed to load in each second when it starts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load_rate: Option<u64>,
    /// What the scenarios leave out, in sentences.
    pub untested: Vec<String>,
    /// The risks that were found in the configuration files, in sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The parts of the deployment that are not simulated.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// The drills that were left out or changed, in sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waived: Vec<String>,
    /// The names of real servers, by the paths of their files. All other files of a run are tools and libraries.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub servers: BTreeMap<String, String>,
    /// The scenarios in which a failover would go unnoticed, because no process says that it is the primary.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_roles: Vec<String>,
    /// The scenarios in which a model meets a one-way partition or heavy packet loss. Its connections go on, where Linux stalls them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unlike_linux: Vec<String>,
    /// The variables of the shell and the overrides that define the tested configuration, without passwords.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub configuration: Vec<String>,
    /// For each scenario, the expectations whose limits Firedrill chose, because the user gave no objective.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub proposed: BTreeMap<String, Vec<String>>,
    /// For each scenario, the kinds of its faults. Earlier releases stored a sentence in `untested` instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub faults: Option<BTreeMap<String, Vec<String>>>,
    /// The changes that fit the causes of the failures, and were not measured.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub candidates: Vec<AdvisedChange>,
    /// The changes against the anomalies of transactions that fail no drill.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub preventions: Vec<super::transactions::Prevention>,
    /// The changes that help most, if they were measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub advice: Option<MeasuredAdvice>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Provenance {
    /// Firedrill's version and build id.
    pub version: String,
    /// The command, without passwords and without the options that change no result.
    pub command: String,
    /// Each distinct set of seeds that was planned for a scenario, as `1..3`, and the number of all these runs.
    pub seeds: Vec<String>,
    pub planned_runs: u64,
    /// The digest of each input, by its name.
    pub inputs: BTreeMap<String, String>,
}

pub use firedrill_checkers::symptoms::Topic;

/// A series of changes. Each one was measured together with the ones before it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct MeasuredAdvice {
    /// The largest number of runs of a scenario behind each figure.
    pub runs: u64,
    /// The number of changes that were tried.
    pub tried: u64,
    /// The figures without a change.
    pub today: Vec<Figures>,
    /// The changes, with the most helpful one first.
    pub steps: Vec<AdvisedChange>,
    /// The scenarios that were left out, because they are inconclusive on the model.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub inconclusive: Vec<String>,
    /// The changes that the server profiles suggest, and that could not be made. They have no figures.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub untested: Vec<AdvisedChange>,
    /// Whether the changes were measured on the real programs, and not on a model.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub on_real_programs: bool,
    /// A sentence for each change that was tried on the real programs and is not recommended.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rejected: Vec<String>,
    /// The result of the search for each finding, if the changes were measured on the real programs.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Outcome>,
    /// The figures of those of the `new_drills` that have run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub new_results: Vec<Figures>,
    /// The drills that apply only after the changes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub new_drills: Vec<String>,
    /// The path of `fix.patch`, if the command has written one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub patch: Option<String>,
    /// The patched files whose modes `git apply` does not keep, such as a private `.env`, each with its mode in octal digits.
    #[serde(skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub file_modes: std::collections::BTreeMap<String, String>,
    /// The reason why the changes of the files could not be written as a patch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub no_patch: Option<String>,
}

/// The result of the search for one finding.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Outcome {
    /// The cause, as the finding states it.
    pub cause: String,
    /// The drills that have only this cause, or else all that have it.
    pub drills: Vec<String>,
    /// The effect of the patch comes first, and then that of a change in the application.
    pub gains: Vec<Gain>,
    pub rejections: Vec<Rejection>,
    /// The sentences of those changes in [`MeasuredAdvice::untested`] that fit this cause.
    pub ideas: Vec<String>,
    /// The drills that are known to fail still.
    pub remaining: Vec<Figures>,
    /// Whether the figures in `remaining` were measured with a patch.
    pub has_run_with_patch: bool,
    /// Whether the budget ended before each change was tried alone, and whether it left pairs of changes untried.
    pub is_cut_short: bool,
    pub has_untried_pairs: bool,
    /// The settings that experiments have confirmed as the cause.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub guilty: Vec<Guilty>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait: Option<Wait>,
    /// The number of experiments on the user's settings since the last one that helped.
    pub experiments: u64,
}

/// A setting whose change has helped on several seeds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Guilty {
    /// Its name and its value, unless that is a secret.
    pub setting: String,
    /// Its file and line. It is empty if no file has the setting.
    pub place: String,
    /// The members that lack it, although their peers have it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub missing_on: String,
    /// The reason why no patch removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub purpose: Option<Purpose>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    Login,
    Script,
    Protection,
}

/// The part of an outage in which some servers waited for their own clocks. Runs with faster clocks have measured it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Wait {
    pub drill: String,
    pub servers: Vec<String>,
    pub ms: f64,
    pub outage_ms: f64,
}

/// The figures of one drill without and with some changes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Gain {
    /// The positions of the changes in [`MeasuredAdvice::steps`].
    pub steps: Vec<usize>,
    pub before: Figures,
    pub after: Figures,
}

/// One change, or two together, that was tried and is not recommended.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rejection {
    pub changes: Vec<String>,
    pub objection: Objection,
}

/// The reason why a change is not recommended.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Objection {
    /// The change did not clearly help in this drill.
    NoGain(String),
    /// The change helped in this drill, but not with further seeds.
    Unconfirmed(String),
    /// The change helps in this drill, but removes a login, a script or a protection.
    Unsafe(String),
    /// The change helps, but these drills fail with it or get clearly worse.
    Harms(Vec<String>),
    /// The change helps, but it undoes another fix, and the budget did not allow a check of all drills.
    #[default]
    Unchecked,
    /// No drill could run with the change, because of this error.
    Unmeasured(String),
    /// With the change, the servers do not start, as this error shows.
    FailedStart(String),
    /// The change helps, but its rehearsal has failed in this way.
    Rollout(String),
}

/// One change and the figures with it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AdvisedChange {
    /// What to do, as a sentence.
    pub change: String,
    /// What the change costs outside of these scenarios, as a sentence.
    pub cost: String,
    /// The preconditions and hazards of the change in a deployment that already runs, in sentences.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub requires: String,
    /// Written steps, which no rehearsal has run. They come from a user's own profile, or from stored results.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub rollout: String,
    /// The documentation or code on which the change and its preconditions rest.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub rollout_source: String,
    /// The result of making the change in a simulated deployment that runs and has data, if that was tried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rehearsal: Option<super::rehearsal::Rehearsal>,
    /// The figures of each scenario, in the order of [`MeasuredAdvice::today`].
    pub scenarios: Vec<Figures>,
    /// The lines to change in the user's files, if they were found.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lines: Vec<ChangedLine>,
    /// The scenarios whose causes it fits, if it was not measured.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fits: Vec<String>,
    /// The kinds of causes against which it helps, as its profile names them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<String>,
    /// Whether it changes the members, the volumes or the scripts of the deployment, and no setting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_of_design: bool,
    /// The drills that fail with it or get clearly worse.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub harms: Vec<String>,
    /// For a change in the application, the line of `firedrill.yaml` that declares it. No patch has such a change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub declaration: Option<String>,
}

/// One line of a user's file, before and after a change. Passwords are masked.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ChangedLine {
    /// The path of the file, from the folder of the deployment's first file.
    pub file: String,
    /// The number of the line, starting at 1.
    pub line: u64,
    /// The present text. It is empty if `after` is a new line below this one.
    pub before: String,
    /// The new text. It is empty if the line is removed.
    pub after: String,
}

/// The worst run of one scenario.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Figures {
    /// The name of the scenario.
    pub name: String,
    /// Whether it met all its expectations.
    pub met: bool,
    /// Whether its runs prove nothing. It then has no figures, and has met nothing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub inconclusive: bool,
    /// The longest recovery.
    pub outage: Option<Span>,
    /// The longest time during which writes were acknowledged and later lost.
    pub loss_ms: Option<f64>,
    /// Whether a primary lost all its data, so that `loss_ms` only tells how long the run had lasted.
    pub lost_everything: bool,
    /// Whether the scenario has not run with the change. It then has no figures.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub not_run: bool,
    /// Whether `outage` exceeds its limit. This field and the next three are set only for real programs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub misses_rto: bool,
    /// Whether the loss exceeds its limit.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub misses_rpo: bool,
    /// Whether a fault outlasted the RTO, and writes returned only after that fault.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub waits_for_heal: bool,
    /// The other reasons for its failure, each in a few words.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_failures: Vec<String>,
}
