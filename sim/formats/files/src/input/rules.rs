//! The reviewed lists of keys that no reader needs. The lists are the files in the crate's `rules` folder.
//!
//! A list has sections, and each section begins with its reason:
//!
//! ```text
//! harmless: labels only describe an object
//!   **.labels  {master,replica}.podLabels
//!   replica.kind=StatefulSet
//! matters: the chart's own start script is simulated
//!   replica.command
//! ```
//!
//! In a pattern, `*` stands for any part of a key or for a list index, `**` for any number of keys, and `{a,b}` for alternatives. A
//! pattern covers everything below its key. `=VALUE` restricts it to that value, and `=` alone to an empty or false value. A key in a
//! `matters` section is harmless only while it is empty or false, and is otherwise reported with the reason.

/// One pattern with its section.
#[derive(Debug)]
pub struct Rule {
    keys: Vec<&'static str>,
    /// The value to which the rule is restricted.
    pub value: Option<&'static str>,
    pub reason: &'static str,
    pub matters: bool,
}

/// The rules that may still match below a key, each with the number of its keys that have matched.
#[derive(Clone)]
pub struct Matcher<'r>(Vec<(&'r Rule, usize)>);

/// Parses lists of rules. An unindented line `HEADING: REASON` begins a group, and each word after it is a path of keys
/// with an optional `=VALUE`. Only the rules under the heading `matters` are about keys that can change a result.
pub fn parse(lists: &[&'static str]) -> Vec<Rule> {
    let mut rules = Vec::new();
    let mut reason = "";
    let mut matters = false;
    for line in lists.iter().flat_map(|list| list.lines()).filter(|line| !line.starts_with('#')) {
        let is_indented = line.starts_with(' ');
        if !is_indented && let Some((heading, text)) = line.split_once(": ") {
            reason = text;
            matters = heading == "matters";
            continue;
        }
        rules.extend(line.split_whitespace().map(|pattern| {
            let (path, value) =
                pattern.split_once('=').map_or((pattern, None), |(path, value)| (path, Some(value)));
            Rule { keys: path.split('.').collect(), value, reason, matters }
        }));
    }
    rules
}

impl<'r> Matcher<'r> {
    pub fn new(rules: &'r [Rule]) -> Self {
        Matcher(rules.iter().map(|rule| (rule, 0)).collect())
    }

    /// Returns the matcher for what stands below a key.
    pub fn below(&self, key: &str) -> Matcher<'r> {
        let mut next = Vec::new();
        for &(rule, at) in &self.0 {
            let is_any_depth = rule.keys.get(at) == Some(&"**");
            if is_any_depth {
                next.push((rule, at));
            }
            let at = at + usize::from(is_any_depth);
            if rule.keys.get(at).is_some_and(|pattern| fits(pattern, key)) {
                next.push((rule, at + 1));
            }
        }
        Matcher(next)
    }

    /// Returns the rules that end at this key.
    pub fn matches(&self) -> impl Iterator<Item = &'r Rule> {
        self.0.iter().filter(|(rule, at)| *at == rule.keys.len()).map(|(rule, _)| *rule)
    }
}

/// Whether a name fits a pattern with alternatives, each of which may have one `*`, or one at each end.
pub fn fits(pattern: &str, name: &str) -> bool {
    pattern.trim_matches(['{', '}']).split(',').any(|one| match one.split_once('*') {
        Some(("", rest)) if rest.ends_with('*') => name.contains(rest.trim_end_matches('*')),
        Some((start, end)) => {
            name.len() >= start.len() + end.len() && name.starts_with(start) && name.ends_with(end)
        }
        None => one == name,
    })
}

/// Whether a name fits one of the patterns in a list that is separated by white space.
pub fn is_listed(list: &str, name: &str) -> bool {
    list.split_whitespace().any(|pattern| fits(pattern, name))
}
