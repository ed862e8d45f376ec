//! Seeded mutations of the samples. Whatever a file becomes, the importer answers without a panic.

use crate::samples::SAMPLES;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// Text that means something in at least one of the formats.
const PIECES: [&str; 40] = [
    "\n",
    " ",
    "\t",
    ":",
    ": ",
    "- ",
    "#",
    "\"",
    "'",
    "\\",
    "$",
    "${",
    "$(",
    "$((",
    ")",
    "}",
    "{",
    "[",
    "]",
    "&a ",
    "*a",
    "<<",
    "|",
    ">",
    "!reset ",
    "---\n",
    "=",
    ";",
    "`",
    "é",
    "\u{e000}",
    "\0",
    "-1",
    "0",
    "4294967295",
    "18446744073709551616",
    "null",
    "[]",
    "--",
    "/",
];

struct Random(ChaCha8Rng);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0.next_u32() as usize % limit
    }
}

fn mutated(text: &str, random: &mut Random) -> String {
    let mut lines: Vec<Vec<char>> = text.lines().map(|line| line.chars().collect()).collect();
    for _ in 0..=random.below(3) {
        let at = random.below(lines.len());
        let other = random.below(lines.len());
        let start = random.below(lines[at].len() + 1);
        let piece = PIECES[random.below(PIECES.len())].chars();
        let is_part = |c: &&char| c.is_alphanumeric();
        let word_start = start - lines[at][..start].iter().rev().take_while(is_part).count();
        let word_end = start + lines[at][start..].iter().take_while(is_part).count();
        match random.below(8) {
            0 => lines[at].clear(),
            1 => lines.swap(at, other),
            2 => lines.insert(at, lines[other].clone()),
            3 => lines[at].truncate(start),
            4 => drop(lines[at].splice(start..start, piece)),
            5 => drop(lines[at].splice(start.., piece)),
            _ => drop(lines[at].splice(word_start..word_end, piece)),
        }
    }
    lines.iter().flat_map(|line| line.iter().chain(&['\n'])).collect()
}

/// Set `FIREDRILL_FUZZ_ROUNDS` for a longer search.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn no_mutation_of_a_sample_makes_the_importer_panic() {
    let rounds: u64 =
        std::env::var("FIREDRILL_FUZZ_ROUNDS").map_or(40, |text| text.parse().expect("it is a number"));
    let mut accepted = 0;
    let mut panicked = Vec::new();
    for sample in &SAMPLES {
        let project = sample.project();
        let files = sample.files();
        for seed in 0..rounds {
            let mut random = Random(ChaCha8Rng::seed_from_u64(seed));
            let (file, text) = &files[random.below(files.len())];
            let changed = mutated(text, &mut random);
            project.write(file, &changed);
            match std::panic::catch_unwind(|| project.import(sample.from)) {
                Ok(Ok(_)) => accepted += 1,
                Ok(Err(message)) => assert!(message.contains("help: "), "{message}\n{changed}"),
                Err(_) => panicked.push(format!("{}/{file}, seed {seed}:\n{changed}", sample.name)),
            }
            project.write(file, text);
        }
    }
    assert!(panicked.is_empty(), "{}", panicked.join("\n"));
    // Mutations that all fail in the parsers would say nothing about the readers behind them.
    assert!(accepted * 3 > rounds * SAMPLES.len() as u64, "only {accepted} mutations were accepted");
}
