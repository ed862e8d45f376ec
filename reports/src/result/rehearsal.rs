//! Defines the result of making a change in a simulated deployment that already runs and has data.

use firedrill_checkers::text::{listed, ms, shell_word};
use serde::{Deserialize, Serialize};

/// The steps that were taken, and their outcome.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rehearsal {
    /// How the rehearsal has ended.
    pub verdict: Verdict,
    /// The steps in their order, each as an instruction without a full stop. They cover all changes of the patch.
    pub steps: Vec<String>,
    /// The harm, the missing effect, or the reason why there was no rehearsal. It is empty after a pass.
    pub reason: String,
    /// The new values that the running servers had afterwards.
    pub values: Vec<Value>,
    /// Each check or step that was not possible, as a clause with its reason.
    pub omissions: Vec<String>,
    /// The longest time without an acknowledged write.
    pub write_gap_ms: Option<f64>,
    /// The problem that the usual deployment of the patch has shown. If this is not empty, `steps` are those of `rollout.sh`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub needs_steps: String,
    /// The path of `rollout.sh`, if the command has written it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub script: Option<String>,
    /// Whether the change is only in `rollout.patch`, because it is not known to be safe without steps.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_left_out: bool,
}

/// How a rehearsal has ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// No rehearsal was possible, or it gave no result.
    #[default]
    NotRehearsed,
    /// No acknowledged write was lost, the deployment fully recovered, and no server kept an old value.
    Passed,
    /// A server did not have the new value afterwards.
    NoEffect,
    /// The steps lost writes, or the deployment did not recover.
    Harmful,
    /// Replacing the containers does harm without the change too, and no known steps avoid that.
    UnsafeToRestart,
}

/// An option whose new value was read from running servers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Value {
    /// The name of the option.
    pub option: String,
    /// The value as the servers reported it.
    pub value: String,
    /// The containers that were asked.
    pub members: Vec<String>,
}

impl Rehearsal {
    /// Returns the result for a change that could not be rehearsed.
    pub fn impossible(reason: &str) -> Rehearsal {
        Rehearsal { reason: reason.to_owned(), ..Rehearsal::default() }
    }

    /// Whether the steps did harm or had no effect, so that the change must not be recommended.
    pub fn has_failed(&self) -> bool {
        matches!(self.verdict, Verdict::NoEffect | Verdict::Harmful)
    }

    /// Returns the steps and their outcome as a few sentences, for the terminal and the reports.
    pub fn in_words(&self) -> String {
        let sentences = self.steps_in_words().into_iter().chain([self.outcome_in_words()]);
        Vec::from_iter(sentences).join(" ")
    }

    /// Returns the first sentence of [`Self::in_words`], if the reader should take the steps. Changes that were
    /// rehearsed together share it.
    pub fn steps_in_words(&self) -> Option<String> {
        let (instruction, steps) = self.instructions()?;
        if steps.is_empty() {
            return Some(instruction);
        }
        if self.needs_steps.is_empty() {
            return Some(format!("{instruction} {}.", steps.join("; ")));
        }
        let steps = Vec::from_iter(steps.iter().zip(1..).map(|(step, number)| format!("({number}) {step}")));
        Some(format!("{instruction} Its steps are: {}.", steps.join("; ")))
    }

    /// Returns the words that introduce the steps, and the steps, if the reader should take them.
    pub(crate) fn instructions(&self) -> Option<(String, &[String])> {
        Some(match &self.script {
            _ if self.has_failed() || self.steps.is_empty() => return None,
            _ if self.needs_steps.is_empty() => ("To roll it out:".to_owned(), &self.steps),
            Some(script) => (format!("To roll it out, run `sh {}`.", shell_word(script)), &self.steps),
            None => (
                "Its rollout needs the script `rollout.sh`, which this command has not written.".to_owned(),
                &[],
            ),
        })
    }

    /// Returns the other sentences of [`Self::in_words`].
    pub fn outcome_in_words(&self) -> String {
        let reason = &self.reason;
        let has_script = !self.needs_steps.is_empty();
        let mut outcome = match self.verdict {
            Verdict::NotRehearsed if reason.is_empty() => "The rollout was not rehearsed.".to_owned(),
            Verdict::NotRehearsed => format!("The rollout was not rehearsed, because {reason}."),
            Verdict::Passed if has_script => {
                format!("In a fast and a slow rehearsal under load, {}.", listed(&self.checks()))
            }
            Verdict::Passed => format!("In a rehearsal under load, {}.", listed(&self.checks())),
            Verdict::NoEffect | Verdict::Harmful => {
                format!("No safe rollout was found. When it was deployed in the usual way, {reason}.")
            }
            Verdict::UnsafeToRestart if has_script => {
                format!(
                    "When the pods were replaced after these steps, {reason}, which also happens without the change."
                )
            }
            Verdict::UnsafeToRestart => format!(
                "No safe rollout was found. When the containers were replaced, {reason}, which also happens without the change."
            ),
        };
        if has_script {
            outcome += &format!(" Without the script, {}.", self.needs_steps);
        }
        if self.is_left_out {
            outcome += " So the change is not in `fix.patch`, and only in `rollout.patch`.";
        }
        if self.omissions.is_empty() {
            outcome
        } else {
            format!("{outcome} Note that {}.", self.omissions.join(", and "))
        }
    }

    /// Returns the outcome without the checks that all changes of a patch share.
    pub(crate) fn effect_in_words(&self) -> String {
        if self.verdict != Verdict::Passed
            || self.is_left_out
            || self.values.is_empty()
            || !self.omissions.is_empty()
        {
            return self.outcome_in_words();
        }
        format!("In its rehearsal, {}.", listed(&Vec::from_iter(self.values.iter().map(Value::in_words))))
    }

    fn checks(&self) -> Vec<String> {
        // The clients' own pauses make shorter gaps.
        let gap = self.write_gap_ms.filter(|gap| *gap >= 1_000.0);
        let mut checks = vec!["no acknowledged write was lost".to_owned()];
        checks.extend(gap.map(|gap| format!("writes to this database paused for up to {}", ms(gap))));
        checks.push("the deployment fully recovered".to_owned());
        checks.extend(self.values.iter().map(Value::in_words));
        checks
    }
}

impl Value {
    fn in_words(&self) -> String {
        let value = if self.value.is_empty() { "empty".to_owned() } else { format!("`{}`", self.value) };
        format!("`{}` became {value} on {}", self.option, listed(&self.members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rehearsal(verdict: Verdict, reason: &str) -> Rehearsal {
        Rehearsal { verdict, steps: vec!["apply the patch".to_owned()], ..Rehearsal::impossible(reason) }
    }

    #[test]
    fn failed_steps_are_not_advised() {
        let harmful = rehearsal(Verdict::Harmful, "3 acknowledged writes were lost");
        assert!(harmful.has_failed());
        assert!(harmful.in_words().starts_with("No safe rollout was found."));
        assert!(!rehearsal(Verdict::UnsafeToRestart, "3 acknowledged writes were lost").has_failed());
    }

    #[test]
    fn the_steps_of_a_script_are_shown_only_with_that_script() {
        let mut scripted = rehearsal(Verdict::Passed, "");
        scripted.needs_steps = "the deployment lost all its data".to_owned();
        assert!(!scripted.in_words().contains("apply the patch"));
        scripted.script = Some("my results/rollout.sh".to_owned());
        assert!(
            scripted
                .in_words()
                .contains("run `sh 'my results/rollout.sh'`. Its steps are: (1) apply the patch.")
        );
    }

    #[test]
    fn a_pass_names_the_check_that_it_lacks() {
        let mut passed = rehearsal(Verdict::Passed, "");
        passed.omissions.push("`ttl` was not checked".to_owned());
        let expected = "To roll it out: apply the patch. In a rehearsal under load, no acknowledged write was lost and \
                        the deployment fully recovered. Note that `ttl` was not checked.";
        assert_eq!(passed.in_words(), expected);
    }
}
