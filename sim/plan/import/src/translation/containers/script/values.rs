//! What can still be said about values that are not known.
//!
//! The label of a placeholder tells where its value comes from:
//!
//! | Label | Value |
//! |---|---|
//! | `output_of_PROGRAM` | What a program prints about the machine or the network. It is taken to be not empty. |
//! | `choice_of_NAME` | One of several values, chosen by addresses or by the answers of servers. It may be empty. |
//! | `part_of_LABEL` | What a tool has made of another unknown value. |
//! | `result_of_NAME` | Something that the imitation cannot compute. Only a password or a harmless option may have such a value. |
//! | any other | A variable, a Secret or a file that is not among the inputs. |

use crate::Error;
use crate::translation::containers::files::{Chunk, Text};
use crate::translation::input::rules::is_listed;
use crate::translation::input::secrets::is_secret_name;
use crate::translation::input::{Ledger, unknown};
use crate::translation::redis::conf::TextLine;
use crate::translation::redis::line::Line;
use crate::translation::redis::options::{SECRETS, is_harmless, present};
use firedrill_terms::CompactSort;

const RESULT: &str = "result_of_";

/// The labels of addresses, and of the answers of servers.
const OF_NETWORK: &str = "*_IP choice_of_* output_of_redis_cli output_of_mgconsole output_of_getent output_of_dig output_of_nslookup \
    output_of_host output_of_hostname output_of_ip output_of_ifconfig output_of_ping output_of_nc output_of_get_machine_ip output_of_a_branch";

/// The labels of values that are never empty.
const NEVER_EMPTY: &str =
    "output_of_* *_IP *HOSTNAME *POD_NAME *POD_INDEX *NODE_NAME *secret* *_of_the_shell";

/// The options that name a server and its primary. The drills choose these values themselves.
const OF_ROLE: &str =
    "replicaof slaveof *announce-ip *announce-port *announce-bus-port *announce-hostname known-* myid";

/// The further options whose lines are accepted even if a script writes them only under a condition.
const OF_ACCESS: &str = "monitor port tls-port bind user masteruser primaryuser auth-user sentinel-user cluster-announce-* include";

/// Examples of what a placeholder may stand for.
pub(super) const SAMPLES: [&str; 2] = ["10.9.8.7", "qz-7.qz"];

/// The first of the private-use characters that stand for placeholders while a pattern is matched.
const FIRST_MASK: u32 = 0xf0000;
const MASKS_MAX: usize = 1_000;

/// Why the outcome of a condition is not known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::translation::containers) enum Cause {
    /// It depends on addresses or on the answers of servers. Scripts choose roles in this way, and the drills account for that.
    Network,
    Other,
}

impl Cause {
    /// Returns the cause for a condition on this text.
    pub(super) fn of(text: &str) -> Cause {
        match !has_result(text) && unknown::labels(text).any(|label| is_listed(OF_NETWORK, label)) {
            true => Cause::Network,
            false => Cause::Other,
        }
    }

    /// Returns the placeholder for a value that depends on a condition with this cause.
    pub(super) fn choice(self, name: &str) -> String {
        if self == Cause::Network {
            unknown::placeholder(&format!("choice_of_{name}"))
        } else {
            result_of(name)
        }
    }
}

/// Returns the placeholder for something that the imitation cannot compute.
pub(super) fn result_of(name: &str) -> String {
    unknown::placeholder(&format!("{RESULT}{name}"))
}

pub(super) fn has_result(text: &str) -> bool {
    unknown::labels(text).any(|label| label.starts_with(RESULT))
}

/// Returns the placeholder for what a tool makes of a text, which may itself be unknown.
pub(super) fn derived(text: &str, tool: &str) -> String {
    match unknown::labels(text).find(|label| label.starts_with(RESULT)).or(unknown::label(text)) {
        None => result_of(tool),
        Some(label) if is_shared(label) => unknown::placeholder(label),
        Some(label) => unknown::placeholder(&format!("part_of_{label}")),
    }
}

/// Whether different values may have this label.
pub(super) fn is_shared(label: &str) -> bool {
    is_listed("output_of_* choice_of_* part_of_* result_of_*", label)
}

/// Whether a label is that of an address, a name or a password.
pub(super) fn is_never_empty(label: &str) -> bool {
    !is_listed("choice_of_* result_of_*", label) && (is_listed(NEVER_EMPTY, label) || is_secret_name(label))
}

/// Returns the option that a configuration line sets, in lower case and without `sentinel`.
fn option_of(line: &str) -> Option<String> {
    let mut words = line.split_whitespace().map(str::to_lowercase);
    words.find(|word| word != "sentinel").filter(|word| !word.starts_with('#'))
}

/// Whether a line must be reported if it depends on a condition with this cause.
pub(super) fn matters(line: &str, cause: Cause) -> bool {
    option_of(line).is_some_and(|option| match is_listed(OF_ROLE, &option) || SECRETS.contains(&&*option) {
        true => cause == Cause::Other,
        false => is_listed(OF_ACCESS, &option) || !is_harmless(&present(&option)),
    })
}

/// Whether a line matters, although the reader of the configuration accepts it as a conditional one.
pub(super) fn matters_unnoticed(line: &str, cause: Cause) -> bool {
    option_of(line).is_some_and(|option| match cause {
        Cause::Network => option == "include",
        Cause::Other => {
            is_listed(OF_ROLE, &option) || is_listed(OF_ACCESS, &option) || SECRETS.contains(&&*option)
        }
    })
}

fn explain_result(text: &str) -> Option<String> {
    let name = unknown::labels(text).find_map(|label| label.strip_prefix(RESULT))?;
    Some(match name {
        "a_condition" => {
            "it changes the configuration under a condition that cannot be evaluated here".to_owned()
        }
        "a_background_job" => {
            "it changes the configuration in the background, while the server may already read it".to_owned()
        }
        _ => format!("the script gets a value from `{name}` that cannot be computed here"),
    })
}

/// Reports and removes the lines of a configuration that stand for what a script writes in a way that cannot be followed.
pub(in crate::translation::containers) fn report_unknown_lines(
    ledger: &Ledger,
    lines: &mut Vec<TextLine>,
) -> Result<(), Error> {
    for line in
        lines.extract_if(.., |line| unknown::is_whole(&line.text) && explain_result(&line.text).is_some())
    {
        ledger.add(line.place, "a script")?.reject(&explain_result(&line.text).unwrap_or_default());
    }
    Ok(())
}

/// Reports an option whose value a script computes in a way that cannot be followed.
pub(in crate::translation::containers) fn reject_unknown_results(line: &Line) {
    let text = line.join(" ");
    let is_password = option_of(&text).is_some_and(|option| SECRETS.contains(&&*option));
    if let Some(why) = explain_result(&text).filter(|_| !is_password && matters(&text, Cause::Other)) {
        line.reject(&why);
    }
}

/// Replaces the placeholders of a text.
pub(super) type Fill<'a> = &'a dyn Fn(&str) -> String;

/// Applies a tool to a text, where both may have placeholders. `None` means that the result depends on their values, or that the tool
/// gives none.
///
/// The tool first sees each placeholder as one character. Its result counts only if it is the same with examples in their places. For a
/// value that is no address, name or password, the words of `program` are such examples too, because they are what the tool looks for.
pub(super) fn apply(
    text: &Text,
    program: &str,
    tool: &dyn Fn(Text, Fill<'_>) -> Option<Text>,
) -> Option<Text> {
    let all = text.string() + program;
    let mut labels: Vec<&str> = unknown::labels(&all).collect();
    labels.compact_sort();
    labels.dedup();
    if labels.is_empty() {
        return tool(text.clone(), &str::to_owned);
    }
    if labels.len() > MASKS_MAX {
        return None;
    }
    let filled = |text: &Text, fill: Fill<'_>| Text {
        chunks: text.chunks.iter().map(|chunk| chunk.with(&fill(&chunk.text))).collect::<Vec<Chunk>>(),
        missing: text.missing.clone(),
        may_be_absent: false,
    };
    let mask = |label: &str| {
        char::from_u32(FIRST_MASK + labels.binary_search(&label).unwrap_or(0) as u32).into_iter().collect()
    };
    let hide = |text: &str| unknown::replaced(text, &mask);
    let label_of = |c: char| labels.get(u32::from(c).checked_sub(FIRST_MASK)? as usize);
    let reveal = |text: &str| {
        text.chars().map(|c| label_of(c).map_or(c.to_string(), |label| unknown::placeholder(label))).collect()
    };
    let result = filled(&tool(filled(text, &hide), &hide)?, &reveal);

    let known = unknown::replaced(program, &|_| " ".to_owned());
    let words = known.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).take(8);
    let words = words.filter(|_| !labels.iter().all(|label| is_never_empty(label)));
    let mut examples =
        SAMPLES.iter().map(|sample| (*sample, *sample)).chain(words.map(|word| (SAMPLES[1], word)));
    let is_same = examples.all(|(sample, word)| {
        let fill = |text: &str| {
            unknown::replaced(text, &|label| if is_never_empty(label) { sample } else { word }.to_owned())
        };
        tool(filled(text, &fill), &fill).is_some_and(|other| other.string() == fill(&result.string()))
    });
    is_same.then_some(result)
}
