//! The options that the imitation implements, for every tool, built-in and wrapper. Any other option is reported as not understood.
//!
//! The lists are frozen: correct an option that is imitated wrongly, but do not add one.

use crate::translation::input::rules::is_listed;

/// The programs that accept options between their operands, as GNU's do.
///
/// `|` separates the spellings of one option, of which the code uses the first. `=` follows an option that takes a value, and `?` one
/// whose value is optional and attached. `-NUMBER` allows `-5` for `-n 5`.
const TOOLS: [(&str, &str); 19] = [
    ("awk", "-F="),
    ("basename cat dirname envsubst pwd seq touch", ""),
    ("chmod chown chgrp", "-R|--recursive -f -h|--no-dereference -v -c -H -L -P -w -x --reference= --from="),
    (
        "cp",
        "-r|-R|--recursive|-a|--archive -f|--force -p -L|--dereference -v|--verbose --preserve? --no-preserve=",
    ),
    ("cut", "-d|--delimiter= -f|--fields="),
    ("dos2unix", "-q|--quiet -k|--keepdate"),
    (
        "grep egrep",
        "-e|--regexp= -E|--extended-regexp -F|--fixed-strings -i|--ignore-case -v|--invert-match -q|--quiet|--silent \
         -s|--no-messages -h|--no-filename -w|--word-regexp -x|--line-regexp -m|--max-count=",
    ),
    ("head", "-n|--lines= -NUMBER"),
    ("hostname", "-s|--short -f|--fqdn -d -i -I -A"),
    ("install", "-d -D -m|--mode= -o|--owner= -g|--group="),
    ("ln", "-s|--symbolic -f|--force -n"),
    ("mkdir", "-p|--parents -m|--mode= -v"),
    ("mktemp", "-d|--directory -t -q"),
    ("mv", "-f|--force -v|--verbose"),
    ("rm", "-r|-R|--recursive -f|--force -v|--verbose"),
    ("sed", "-e|--expression= -E|-r|--regexp-extended -n|--quiet|--silent -i|--in-place?"),
    ("tail", "-n|--lines= -NUMBER -f|-F|--follow"),
    ("tee", "-a|--append"),
    ("tr", "-d|--delete"),
];

/// The built-ins, and the programs that run another command. Their options end at the first operand.
const COMMANDS: [(&str, &str); 16] = [
    (". source break continue eval exec exit return shift cd printf trap nohup su-exec gosu", ""),
    ("command", "-v|-V"),
    ("declare typeset", "-a -g -r -x"),
    ("dumb-init", "-c|--single-child -v|--verbose -r|--rewrite="),
    ("env", "-u|--unset="),
    ("export", ""),
    ("local", "-a -r -x"),
    ("read", "-r -a="),
    ("readonly", "-a"),
    (
        "setpriv",
        "--reuid= --regid= --clear-groups --init-groups --keep-groups --inh-caps= --bounding-set= --nnp|--no-new-privs",
    ),
    ("setsid", "-w|--wait"),
    ("sudo", "-u|--user= -g|--group= -E|--preserve-env -H -n"),
    ("time", "-p"),
    ("timeout", "-s|--signal= -k|--kill-after= --foreground --preserve-status"),
    ("tini", "-g -s -v -w"),
    ("unset", "-f -v"),
];

/// The options of `set`, which `sh`, `bash` and the first line of a script also take: each letter with its name after `-o`.
pub(super) const SETTINGS: [(Option<char>, &str); 12] = [
    (Some('a'), "allexport"),
    (Some('e'), "errexit"),
    (Some('f'), "noglob"),
    (Some('u'), "nounset"),
    (None, "pipefail"),
    // These change only messages, job control and traps.
    (Some('E'), "errtrace"),
    (Some('b'), "notify"),
    (Some('h'), "hashall"),
    (Some('m'), "monitor"),
    (Some('T'), "functrace"),
    (Some('v'), "verbose"),
    (Some('x'), "xtrace"),
];

/// The further options of `sh` and `bash`. The profile that `-l` reads belongs to the image.
pub(super) const OF_SHELLS: &str = "-c -l -s --login --noprofile --norc";

/// The options of `echo` in bash and BusyBox. Dash has only `-n`, and all shells print any other option.
pub(super) const OF_ECHO: &str = "neE";

/// The operators of `test`, `[` and `[[` that have one operand. The outcome of any other operator is not known.
pub(super) const UNARY_TESTS: &str = "-n -z -e -f -d -s -r -w -x";
/// Those that have two operands. `[[` also has `=~`.
pub(super) const BINARY_TESTS: &str = "= == != -eq -ne -lt -le -gt -ge";

/// The arguments of a command, split into options and operands.
#[derive(Default)]
pub(super) struct Arguments<'a> {
    /// Each option in its first spelling, with its value.
    options: Vec<(&'static str, &'a str)>,
    pub operands: Vec<&'a str>,
}

impl<'a> Arguments<'a> {
    /// Parses the arguments of a command. The error is the first option that is not implemented, without its value.
    pub fn parse(command: &str, words: &[&'a str]) -> Result<Self, String> {
        let find = |table: &[(&str, &'static str)]| {
            table.iter().find(|(names, _)| is_listed(names, command)).map(|(_, list)| *list)
        };
        let (list, has_options_anywhere) =
            find(&TOOLS).map_or_else(|| (find(&COMMANDS).unwrap_or_default(), false), |list| (list, true));
        let (mut all, mut words) = (Arguments::default(), words.iter().copied());
        while let Some(word) = words.next() {
            let Some(mut rest) = word.strip_prefix('-').filter(|rest| !rest.is_empty()) else {
                all.operands.push(word);
                if has_options_anywhere {
                    continue;
                }
                break;
            };
            if rest == "-" {
                break;
            }
            if list.contains("-NUMBER")
                && rest.bytes().all(|byte| byte.is_ascii_digit())
                && all.operands.is_empty()
            {
                all.options.push(("-n", rest));
                continue;
            }
            let is_long = rest.starts_with('-');
            while !rest.is_empty() {
                let end = if is_long { rest.find('=') } else { rest.char_indices().nth(1).map(|(at, _)| at) };
                let (name, after) = rest.split_at(end.unwrap_or(rest.len()));
                let (name, attached) =
                    (format!("-{name}"), after.get(usize::from(is_long)..).unwrap_or_default());
                let (option, kind) = spelled(list, &name).ok_or_else(|| name.clone())?;
                let (value, next) = match kind {
                    "=" if after.is_empty() => (words.next().ok_or(name)?, ""),
                    "=" | "?" => (attached, ""),
                    _ if is_long && !after.is_empty() => return Err(name),
                    _ => ("", after),
                };
                all.options.push((option, value));
                rest = next;
            }
        }
        all.operands.extend(words);
        Ok(all)
    }

    pub fn has(&self, option: &str) -> bool {
        self.value(option).is_some()
    }

    /// Returns the value of an option. If it is given several times, the last one counts.
    pub fn value(&self, option: &str) -> Option<&'a str> {
        self.values(option).pop()
    }

    pub fn values(&self, option: &str) -> Vec<&'a str> {
        self.options.iter().filter(|(own, _)| *own == option).map(|(_, value)| *value).collect()
    }
}

/// Finds an option in a list, and returns its first spelling and the sign behind it.
fn spelled(list: &'static str, name: &str) -> Option<(&'static str, &'static str)> {
    list.split_whitespace().find_map(|entry| {
        let (spellings, kind) = entry.split_at(entry.trim_end_matches(['=', '?']).len());
        spellings
            .split('|')
            .next()
            .filter(|_| spellings.split('|').any(|own| own == name))
            .map(|first| (first, kind))
    })
}
