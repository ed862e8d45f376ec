//! Tests histories that only a search can decide. The search must finish in few steps for every seed.

use crate::generated::generate::{Sample, Shape, generate};
use firedrill_checkers::linear::columns::{Kind, OPEN};
use firedrill_checkers::linear::{self, Options, Overall};

/// Steps for one history of three thousand operations.
const BUDGET: Options = Options { budget_steps: 6_000_000, threads: 1 };

/// Clients that read, write and compare-and-set one of five values.
fn five_values(clients: u32, mix: [u32; 3], unknown_permille: u32, seed: u64) -> Sample {
    generate(Shape { mix, unique: false, unknown_permille, seed, ..Shape::register(clients, 3_000) })
}

/// Seeds whose order is not found.
fn missed(clients: u32, seeds: u64) -> Vec<u64> {
    let holds = |seed| {
        linear::verdict(&five_values(clients, [1, 1, 1], 10, seed).columns(), &BUDGET) == Overall::Holds
    };
    (0..seeds).filter(|seed| !holds(*seed)).collect()
}

#[test]
fn an_order_of_fifty_clients_that_share_five_values_is_found() {
    assert_eq!(missed(50, 20), [0; 0]);
}

/// More than the searches by breadth can hold.
#[test]
fn an_order_of_four_hundred_clients_is_found() {
    assert_eq!(missed(400, 5), [0; 0]);
}

/// What makes them wrong lies close to them, and no search gets through all that eighty clients can have done before.
#[test]
fn wrong_reads_late_in_a_long_history_are_refuted() {
    let mut refuted = 0;
    for seed in 0..20 {
        let mut columns = five_values(80, [6, 1, 0], 0, seed).columns();
        let reads = |i: &usize| columns.kind[*i] == Kind::Read && columns.ret[*i] != OPEN;
        let late: Vec<usize> = (columns.len() * 9 / 10..columns.len()).filter(reads).take(5).collect();
        for read in late {
            columns.a[read] = if columns.a[read] == 2 { 3 } else { 2 };
        }
        let verdict = linear::verdict(&columns, &BUDGET);
        assert_ne!(verdict, Overall::Unknown, "seed {seed}");
        refuted += usize::from(verdict == Overall::Violated);
    }
    assert!(refuted >= 3, "{refuted}");
}
