//! Keeps idioms out of the code that save a line and cost the reader a second look, and home-made terms out of the help and the manual.

use std::path::{Path, PathBuf};

const CHECKED: [&str; 7] = ["sim", "checkers", "reports", "failover", "examples", "system-tests", ".ci"];

/// The models and the importer's translation are frozen, the files of releases are never edited, and this file has bad examples.
const EXEMPT: [&str; 5] = [
    "failover/protocols",
    "failover/node",
    "sim/plan/import/src/translation",
    "sim/tests/released",
    "sim/tests/tidy.rs",
];

const ONE_ASSIGNMENT: &str = "write one assignment in a statement";
const CONDITION: &str = "write a condition with `if` or `if let`";

/// Each home-made term in its forms, with the term that engineers search for.
const TERMS: [(&[&str], &str); 10] = [
    (&["cure", "cures", "cured"], "fix"),
    (&["strike", "strikes", "struck"], "inject a fault"),
    (&["whole again"], "fully recovered"),
    (&["roll call", "roll calls"], "recovery check"),
    (&["flaw", "flaws"], "problem"),
    (&["name server", "name servers"], "DNS server"),
    (&["look-up", "look-ups"], "lookup"),
    (&["clue", "clues"], "symptom"),
    (&["campaign", "campaigns"], "test run"),
    (&["museum"], "known bugs"),
];

#[test]
fn the_code_has_no_banned_idiom() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the crate lies in the checkout");
    let mut files = Vec::new();
    for folder in CHECKED {
        rust_files(root, Path::new(folder), &mut files);
    }
    assert!(files.len() > 500, "only {} files were found", files.len());

    let mut problems = Vec::new();
    for file in files {
        let code = std::fs::read_to_string(root.join(&file)).expect("it was listed");
        for (line, advice) in banned_idioms(&code) {
            problems.push(format!("{}:{line}: {advice}", file.display()));
        }
    }
    assert!(problems.is_empty(), "\n{}", problems.join("\n"));
}

#[test]
fn banned_idioms_are_told_from_their_harmless_neighbours() {
    let advice = |code: &str| banned_idioms(code).first().map(|(_, advice)| *advice);
    for code in [
        "let (a, b) = (1, f(2, 3));",
        "let (a, b): (u8, u8) = (1, 2);",
        "    (self.a, self.b) =\n        (None, None);",
        "let [a, b] = [x, y];",
        "Some(x) => (a, b) = (x, 0),",
    ] {
        assert_eq!(advice(code), Some(ONE_ASSIGNMENT), "{code}");
    }
    for code in ["a.filter(|_| b)", "a.filter(move |_| b)", "PAUSES[usize::from(!a.is_empty())]"] {
        assert_eq!(advice(code), Some(CONDITION), "{code}");
    }
    for code in [
        "let (a, b) = text.split_at(1);",
        "let (a, b) = (0..9).partition(is_odd);",
        "let [a, b] = [x, y].map(f);",
        "let (Some(a), Some(b)) = (x, y) else { return };",
        "*get(a, b) = (1, 2);",
        "nodes[usize::from(node.0)]",
        "// (a, b) = (x, y);",
    ] {
        assert_eq!(advice(code), None, "{code}");
    }
}

#[test]
fn the_help_has_no_home_made_term() {
    let overview = help(&["--help"]);
    let (groups, _) = overview.split_once("\nOptions:").expect("the options follow the commands");
    let commands =
        Vec::from_iter(groups.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()));
    assert!(commands.len() > 20, "only these commands were found: {commands:?}");

    let mut problems = home_made_terms("firedrill --help", &overview);
    for command in commands.into_iter().filter(|name| !name.is_empty()) {
        problems.extend(home_made_terms(&format!("firedrill {command} --help"), &help(&[command, "--help"])));
    }
    assert!(problems.is_empty(), "\n{}", problems.join("\n"));
}

#[test]
fn the_manual_has_no_home_made_term() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/manual");
    let mut pages = 0;
    let mut problems = Vec::new();
    for entry in std::fs::read_dir(folder).expect("the folder exists") {
        let path = entry.expect("the folder can be listed").path();
        if path.extension().is_some_and(|extension| extension == "md") {
            pages += 1;
            let page = std::fs::read_to_string(&path).expect("it was listed");
            problems.extend(home_made_terms(&path.display().to_string(), &page));
        }
    }
    assert!(pages > 10, "only {pages} pages were found");
    assert!(problems.is_empty(), "\n{}", problems.join("\n"));
}

#[test]
fn home_made_terms_count_only_as_whole_words_of_prose() {
    assert_eq!(home_made_terms("a.md", "This is the Cure."), ["a.md: write \"fix\" instead of \"cure\""]);
    for text in ["a `field` and a roll\ncall", "two look-ups, then", "```\ncode\n```\n**Flaws**"] {
        assert_eq!(home_made_terms("a.md", text).len(), 1, "{text}");
    }
    for text in ["secure", "the field `flaws`", "campaign.json", "[a link](a.md#clues)", "```\ncure\n```"] {
        assert!(home_made_terms("a.md", text).is_empty(), "{text}");
    }
}

fn help(arguments: &[&str]) -> String {
    let output = crate::program::program(arguments).output().expect("the program is built");
    assert!(output.status.success(), "{arguments:?}");
    String::from_utf8(output.stdout).expect("the help is text")
}

/// Returns a complaint for each term in the prose of a text. Code and paths are skipped, because released names keep their words.
fn home_made_terms(place: &str, text: &str) -> Vec<String> {
    let prose = text.split("```").step_by(2).flat_map(|part| part.split('`').step_by(2));
    let words = prose
        .flat_map(|part| part.split(|letter: char| !letter.is_alphanumeric() && !"-_./#".contains(letter)))
        .map(|word| word.trim_end_matches('.').to_lowercase())
        .filter(|word| !word.is_empty());
    let line = format!(" {} ", Vec::from_iter(words).join(" "));

    let mut found = Vec::new();
    for (forms, term) in TERMS {
        for form in forms.iter().filter(|form| line.contains(&format!(" {form} "))) {
            found.push(format!("{place}: write \"{term}\" instead of \"{form}\""));
        }
    }
    found
}

/// Returns the number of each line with a banned idiom, and what to write instead. It relies on rustfmt's layout.
fn banned_idioms(code: &str) -> Vec<(usize, &'static str)> {
    let mut found = Vec::new();
    let mut rest = code;
    for (number, line) in (1..).zip(code.split_inclusive('\n')) {
        if !line.trim_start().starts_with("//") {
            let arm = line.find(" => ").map(|arrow| &rest[arrow + " => ".len()..]);
            if assigns_in_parallel(rest) || arm.is_some_and(assigns_in_parallel) {
                found.push((number, ONE_ASSIGNMENT));
            }
            if line.contains(".filter(|_|") || line.contains(".filter(move |_|") || indexes_by_condition(line)
            {
                found.push((number, CONDITION));
            }
        }
        rest = &rest[line.len()..];
    }
    found
}

/// Whether the code begins with a statement that has a list on both sides of `=`.
fn assigns_in_parallel(code: &str) -> bool {
    let code = code.trim_start_matches(' ');
    let code = code.strip_prefix("let ").unwrap_or(code);
    let Some((_, mut rest)) = split_brackets(code) else { return false };
    if let Some((_, after_type)) = rest.strip_prefix(": ").and_then(split_brackets) {
        rest = after_type;
    }
    let Some(value) = rest.strip_prefix(" =") else { return false };
    split_brackets(value.trim_start()).is_some_and(|(_, rest)| rest.starts_with([';', ',']))
}

/// Whether a line chooses an element by a condition, as far as that shows without the types.
fn indexes_by_condition(line: &str) -> bool {
    let signs = ["!", "is_", "has_", " == ", " < ", " > ", " <= ", " >= ", " && ", " || "];
    line.split("[usize::from")
        .skip(1)
        .filter_map(split_brackets)
        .any(|(argument, rest)| rest.starts_with(']') && signs.iter().any(|sign| argument.contains(sign)))
}

/// Splits code that begins with a bracket into the text up to its counterpart, and the text after that.
fn split_brackets(code: &str) -> Option<(&str, &str)> {
    if !code.starts_with(['(', '[']) {
        return None;
    }
    let mut depth = 0;
    for (at, letter) in code.char_indices() {
        match letter {
            '(' | '[' => depth += 1,
            ')' | ']' if depth == 1 => return Some((&code[1..at], &code[at + 1..])),
            ')' | ']' => depth -= 1,
            _ => {}
        }
    }
    None
}

fn rust_files(root: &Path, folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(root.join(folder)).expect("the folder exists") {
        let entry = entry.expect("the folder can be listed");
        let path = folder.join(entry.file_name());
        if path.ends_with("target") || EXEMPT.iter().any(|exempt| path == Path::new(exempt)) {
            continue;
        }
        if entry.file_type().expect("an entry has a type").is_dir() {
            rust_files(root, &path, found);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(path);
        }
    }
}
