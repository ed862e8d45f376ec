//! The outcomes that these tests expect of ext4 were seen on a real one, or follow from Linux's source.

use super::*;
use crate::world::{DiskFault, FaultId};
use firedrill_contract::stream;
use std::collections::BTreeSet;

const MODES: [DiskMode; 2] = [DiskMode::Ext4, DiskMode::Strict];
/// Two files that begin with one page of `o` each, and a log that begins with `synced`.
const DATA: u64 = 0;
const OTHER: u64 = 1;
const LOG: u64 = 2;

/// A folder and a letter.
type Name = (u64, u8);

struct Machine {
    volume: Volume,
    faults: DiskFaults,
    now: u64,
    files: [Vec<u8>; 3],
    names: BTreeMap<Name, u64>,
    replaced: BTreeMap<Stamp, Vec<(Name, Option<u64>)>>,
}

impl Machine {
    fn new(mode: DiskMode) -> Machine {
        let (faults, names, replaced) = Default::default();
        let files = [vec![b'o'; PAGE as usize], vec![b'o'; PAGE as usize], b"synced".to_vec()];
        let mut machine = Machine { volume: Volume::new(mode), faults, now: 0, files, names, replaced };
        machine.wait(100);
        machine
    }

    fn wait(&mut self, seconds: u64) {
        self.now += seconds * SECOND;
        self.volume.advance(self.now, &self.faults);
    }

    fn wait_under(&mut self, fault: DiskFault, seconds: u64) {
        self.volume.catch_up(self.now, &self.faults);
        self.faults.inject(FaultId(1), fault);
        self.wait(seconds);
    }

    fn heal(&mut self) {
        self.volume.catch_up(self.now, &self.faults);
        self.faults.heal(FaultId(1));
        self.wait(0);
    }

    fn write(&mut self, file: u64, offset: u64, bytes: &[u8]) {
        self.volume.write(file, &mut self.files[file as usize], offset, bytes).unwrap();
    }

    fn resize(&mut self, file: u64, length: u64) {
        self.volume.resize(file, &mut self.files[file as usize], length).unwrap();
    }

    fn try_sync(&mut self, scope: Scope, fails: bool) {
        let pending = self.volume.begin_sync(scope, fails);
        self.volume.end_sync(pending);
    }

    fn sync(&mut self, scope: Scope) {
        self.try_sync(scope, false);
    }

    /// Commits the journal as any program does that syncs a file after a write.
    fn sync_another_file(&mut self) {
        self.write(OTHER, 0, b"x");
        self.sync(Scope::File(OTHER, WHOLE));
    }

    fn set(&mut self, name: Name, value: Option<u64>) -> Option<u64> {
        match value {
            Some(value) => self.names.insert(name, value),
            None => self.names.remove(&name),
        }
    }

    fn change(&mut self, entries: &[(Name, Option<u64>)]) {
        let places = entries.iter().map(|((folder, name), _)| Place::new(*folder, &[*name])).collect();
        let before = entries.iter().map(|(name, value)| (*name, self.set(*name, *value))).collect();
        self.replaced.insert(self.volume.change_names(places), before);
    }

    fn lose_power(&mut self, seed: u64) {
        self.lose_power_but(Survivors::Random, seed);
    }

    fn lose_power_but(&mut self, survivors: Survivors, seed: u64) {
        self.volume.catch_up(self.now, &self.faults);
        let mut files = (0..).zip(&mut self.files).map(|(file, bytes)| (file, bytes as &mut dyn Cache));
        for lost in self.volume.lose_power_but(survivors, &mut files, &mut stream(seed, 0, 0, 0)).unwrap() {
            for (name, before) in self.replaced.remove(&lost).unwrap().into_iter().rev() {
                self.set(name, before);
            }
        }
    }

    fn log(&self) -> String {
        String::from_utf8_lossy(&self.files[LOG as usize]).replace('\0', "_")
    }

    /// The bytes of `DATA` at some offsets, with `_` for zero and `-` for none.
    fn data(&self, offsets: &[u64]) -> String {
        let byte =
            |offset: &u64| self.files[DATA as usize].get(*offset as usize).map_or('-', |it| char::from(*it));
        offsets.iter().map(byte).collect::<String>().replace('\0', "_")
    }

    fn letters(&self) -> String {
        self.names.keys().map(|(_, name)| char::from(*name)).collect()
    }
}

/// Everything that a power loss can leave after some changes, in alphabetical order.
fn outcomes(mode: DiskMode, act: &dyn Fn(&mut Machine), look: &dyn Fn(&Machine) -> String) -> Vec<String> {
    let outcome = |seed| {
        let mut machine = Machine::new(mode);
        act(&mut machine);
        machine.lose_power(seed);
        look(&machine)
    };
    Vec::from_iter((0..400).map(outcome).collect::<BTreeSet<_>>())
}

fn logs(mode: DiskMode, act: &dyn Fn(&mut Machine)) -> Vec<String> {
    outcomes(mode, act, &Machine::log)
}

#[test]
fn appends_survive_in_order_on_ext4_and_in_any_part_in_the_strict_mode() {
    let append = |it: &mut Machine| {
        it.write(LOG, 6, b"ab");
        it.write(LOG, 8, b"c");
    };
    assert_eq!(
        logs(DiskMode::Ext4, &append),
        ["synced", "synced__", "synced___", "syncedab", "syncedab_", "syncedabc"]
    );
    let strict = logs(DiskMode::Strict, &append);
    assert!(
        ["synceda", "synced___", "syncedab_"].iter().all(|log| strict.iter().any(|it| it == log)),
        "{strict:?}"
    );
}

#[test]
fn a_commit_stores_the_length_of_an_append_within_a_block_without_its_data() {
    let append = |it: &mut Machine| {
        it.write(LOG, 6, b"ab");
        it.sync_another_file();
    };
    assert_eq!(logs(DiskMode::Ext4, &append), ["synced__", "syncedab"]);
}

#[test]
fn a_long_append_is_cut_at_a_page_and_has_no_gap_on_ext4() {
    let append = |it: &mut Machine| it.write(DATA, PAGE, &[b'N'; 2 * PAGE as usize]);
    let found =
        outcomes(DiskMode::Ext4, &append, &|it| it.data(&[PAGE, 2 * PAGE - 1, 2 * PAGE, 3 * PAGE - 1]));
    assert_eq!(found, ["----", "NN--", "NNNN"]);
}

#[test]
fn the_strict_mode_cuts_an_append_at_a_page_too() {
    let append = |it: &mut Machine| it.write(DATA, PAGE, &[b'N'; 2 * PAGE as usize]);
    let found = outcomes(DiskMode::Strict, &append, &|it| it.data(&[2 * PAGE - 1, 2 * PAGE]));
    assert!(found.contains(&"N-".to_owned()), "{found:?}");
}

#[test]
fn a_truncation_can_clear_the_rest_of_its_last_block_and_leave_the_old_length() {
    assert_eq!(logs(DiskMode::Ext4, &|it| it.resize(LOG, 4)), ["sync", "sync__", "synced"]);
    assert_eq!(logs(DiskMode::Ext4, &|it| it.resize(LOG, 0)), ["", "synced"]);
}

#[test]
fn overwritten_pages_survive_independently_and_tear_only_at_sectors() {
    let overwrite = |it: &mut Machine| {
        it.write(DATA, PAGE, &[b'o'; PAGE as usize]);
        it.sync(Scope::Everything);
        it.write(DATA, 0, &[b'N'; 2 * PAGE as usize]);
    };
    for mode in MODES {
        for offsets in [[0, PAGE], [0, SECTOR]] {
            assert_eq!(outcomes(mode, &overwrite, &|it| it.data(&offsets)), ["NN", "No", "oN", "oo"]);
        }
        assert_eq!(outcomes(mode, &overwrite, &|it| it.data(&[0, SECTOR - 1])), ["NN", "oo"]);
    }
}

#[test]
fn a_sync_covers_neither_other_pages_nor_what_is_written_while_it_runs() {
    for mode in MODES {
        let late = |it: &mut Machine| {
            it.write(DATA, 0, b"a");
            let pending = it.volume.begin_sync(Scope::File(DATA, WHOLE), false);
            it.write(DATA, 0, b"b");
            it.volume.end_sync(pending);
        };
        assert_eq!(outcomes(mode, &late, &|it| it.data(&[0])), ["a", "b"]);
        let range = |it: &mut Machine| {
            it.write(DATA, 0, b"a");
            it.write(DATA, PAGE, b"b");
            it.sync(Scope::Data(DATA, PAGE..PAGE + 1));
        };
        assert_eq!(outcomes(mode, &range, &|it| it.data(&[0, PAGE])), ["ab", "ob"]);
    }
}

#[test]
fn a_page_of_a_failed_sync_is_stored_only_when_it_is_written_again() {
    for mode in MODES {
        let after = |offset: u64| {
            let act = |it: &mut Machine| {
                it.write(DATA, 0, b"a");
                it.try_sync(Scope::File(DATA, WHOLE), true);
                it.write(DATA, offset, b"b");
                it.sync(Scope::File(DATA, WHOLE));
                it.wait(100);
            };
            outcomes(mode, &act, &|it| it.data(&[0, offset]))
        };
        assert_eq!(after(1), ["ab"]);
        assert_eq!(after(PAGE), ["ob"]);
    }
}

#[test]
fn each_open_file_hears_once_of_a_failure_and_a_later_one_only_if_nobody_has() {
    let mut it = Machine::new(DiskMode::Ext4);
    it.volume.open(DATA, 1);
    it.write(DATA, 0, b"a");
    it.wait_under(DiskFault::Fail { once: false }, 50);
    it.heal();
    it.volume.open(DATA, 2);
    assert!(it.volume.take_error(Some(DATA), 2));
    it.volume.open(DATA, 3);
    assert_eq!(
        [1, 1, 2, 3].map(|opener| it.volume.take_error(Some(DATA), opener)),
        [true, false, false, false]
    );
    assert!(!it.volume.take_error(Some(OTHER), 1) && it.volume.take_error(None, 1));
}

#[test]
fn ext4_stores_names_after_six_seconds_and_data_after_41_unless_the_disk_is_stuck() {
    let after = |mode, fault, seconds| {
        let act = |it: &mut Machine| {
            it.change(&[((0, b'n'), Some(DATA))]);
            it.write(DATA, 0, b"N");
            it.wait_under(fault, seconds);
        };
        outcomes(mode, &act, &|it| it.data(&[0]) + &it.letters())
    };
    let harmless = DiskFault::Full;
    let anything = ["N", "Nn", "o", "on"];
    assert_eq!(after(DiskMode::Ext4, harmless, 5), anything);
    assert_eq!(after(DiskMode::Ext4, harmless, 7), ["Nn", "on"]);
    assert_eq!(after(DiskMode::Ext4, harmless, 29), ["Nn", "on"]);
    assert_eq!(after(DiskMode::Ext4, harmless, 42), ["Nn"]);
    assert_eq!(after(DiskMode::Ext4, DiskFault::Stuck, 100), anything);
    assert_eq!(after(DiskMode::Strict, harmless, 100), anything);
}

#[test]
fn only_a_sync_that_needs_the_journal_stores_other_names_and_only_on_ext4() {
    let after = |mode, offset, scope: Scope| {
        let act = |it: &mut Machine| {
            it.change(&[((0, b'n'), Some(OTHER))]);
            it.write(DATA, offset, b"N");
            it.sync(scope.clone());
        };
        outcomes(mode, &act, &Machine::letters)
    };
    assert_eq!(after(DiskMode::Ext4, 0, Scope::Data(DATA, WHOLE)), ["", "n"]);
    assert_eq!(after(DiskMode::Ext4, PAGE, Scope::Data(DATA, WHOLE)), ["n"]);
    assert_eq!(after(DiskMode::Ext4, 0, Scope::File(DATA, WHOLE)), ["n"]);
    assert_eq!(after(DiskMode::Ext4, 0, Scope::Folder(7)), ["n"]);
    assert_eq!(after(DiskMode::Strict, PAGE, Scope::File(DATA, WHOLE)), ["", "n"]);
    assert_eq!(after(DiskMode::Strict, 0, Scope::Folder(7)), ["", "n"]);
    assert_eq!(after(DiskMode::Strict, 0, Scope::Folder(0)), ["n"]);
}

#[test]
fn a_sync_does_not_promise_names_that_changed_after_its_file() {
    let act = |it: &mut Machine| {
        it.change(&[((0, b'a'), Some(OTHER))]);
        it.write(DATA, 0, b"N");
        it.change(&[((0, b'b'), Some(LOG))]);
        it.sync(Scope::File(DATA, WHOLE));
    };
    assert_eq!(outcomes(DiskMode::Ext4, &act, &Machine::letters), ["a", "ab"]);
}

#[test]
fn names_survive_in_order_only_on_ext4() {
    let create = |it: &mut Machine| b"ab".iter().for_each(|name| it.change(&[((0, *name), Some(DATA))]));
    assert_eq!(outcomes(DiskMode::Ext4, &create, &Machine::letters), ["", "a", "ab"]);
    assert_eq!(outcomes(DiskMode::Strict, &create, &Machine::letters), ["", "a", "ab", "b"]);
}

#[test]
fn ext4_stores_the_content_of_a_file_before_it_replaces_another() {
    let renamed = |mode, replaces| {
        let act = |it: &mut Machine| {
            it.files[LOG as usize].clear();
            it.volume.create(LOG);
            it.write(LOG, 0, b"new");
            it.volume.relink(LOG, &it.files[LOG as usize], replaces);
            it.change(&[((0, b'n'), Some(LOG))]);
        };
        outcomes(mode, &act, &|it| if it.names.is_empty() { "old".to_owned() } else { it.log() })
    };
    assert_eq!(renamed(DiskMode::Ext4, true), ["new", "old"]);
    assert_eq!(renamed(DiskMode::Ext4, false), ["", "new", "old"]);
    assert!(renamed(DiskMode::Strict, true).contains(&String::new()));
}

#[test]
fn ext4_stores_a_rewritten_file_with_the_first_commit_after_it_is_closed() {
    let rewritten = |closes: bool, commits: bool| {
        logs(DiskMode::Ext4, &|it| {
            it.resize(LOG, 0);
            it.write(LOG, 0, b"new");
            if closes {
                it.volume.close(LOG);
            }
            if commits {
                it.sync_another_file();
            }
        })
    };
    assert_eq!(rewritten(true, false), ["", "new", "synced"]);
    assert_eq!(rewritten(true, true), ["new"]);
    assert_eq!(rewritten(false, true), ["", "new"]);
}

#[test]
fn a_file_has_room_in_its_blocks_and_none_in_its_holes() {
    let mut it = Machine::new(DiskMode::Ext4);
    it.resize(LOG, 9 * PAGE);
    let log = &mut it.files[LOG as usize];
    it.volume.allocate(LOG, log, 2 * PAGE..6 * PAGE);
    it.volume.punch(LOG, log, 4 * PAGE - 1..5 * PAGE + 1).unwrap();
    let rooms = [6, PAGE, 2 * PAGE, 4 * PAGE, 5 * PAGE].map(|offset| it.volume.room(LOG, log, offset));
    assert_eq!(rooms, [PAGE - 6, 0, 2 * PAGE, 0, PAGE]);
}

/// What programs may rely on, worked out from whole copies of one file and of all names.
#[derive(Default)]
struct Promises {
    contents: Vec<Vec<u8>>,
    /// For each page, the oldest copy from which its sectors may come.
    oldest: [usize; PAGES],
    is_dirty: [bool; PAGES],
    /// A failed sync has made the page clean, so later syncs promise nothing about it.
    is_dropped: [bool; PAGES],
    /// The file is at least this long, or as long as its shortest copy from this one on.
    lengths: Vec<(u64, usize)>,
    names: Vec<BTreeMap<Name, u64>>,
    oldest_names: [usize; 2],
}

const PAGES: usize = 6;

impl Promises {
    fn dirty(&mut self, range: Range<u64>) {
        for page in (range.start / PAGE..range.end.div_ceil(PAGE)).map(|page| page as usize) {
            self.is_dirty[page] = true;
            self.is_dropped[page] = false;
        }
    }

    /// Returns the pages that a sync which begins now is going to store.
    fn begin_sync(&mut self, range: &Range<u64>, fails: bool) -> Vec<usize> {
        let pages = (range.start / PAGE) as usize..range.end.div_ceil(PAGE).min(PAGES as u64) as usize;
        for page in pages.clone() {
            self.is_dropped[page] |= std::mem::take(&mut self.is_dirty[page]) && fails;
        }
        pages.filter(|page| !fails && !self.is_dropped[*page]).collect()
    }

    fn end_sync(&mut self, copy: usize, range: &Range<u64>, pages: Vec<usize>) {
        pages.into_iter().for_each(|page| self.oldest[page] = copy);
        if range.start < self.contents[copy].len() as u64 {
            self.lengths.push((range.end, copy));
        }
    }

    fn check(&self, machine: &Machine, description: &str) {
        let found = &machine.files[DATA as usize];
        for (promised, copy) in &self.lengths {
            let shortest = self.contents[*copy..].iter().map(Vec::len).min().unwrap();
            assert!(found.len() as u64 >= (*promised).min(shortest as u64), "too short after {description}");
        }
        for (sector, at) in found.chunks(SECTOR as usize).zip((0..).step_by(SECTOR as usize)) {
            let is_from =
                |copy: &Vec<u8>| (at..).zip(sector).all(|(at, byte)| copy.get(at).unwrap_or(&0) == byte);
            assert!(
                self.contents[self.oldest[at / PAGE as usize]..].iter().any(is_from),
                "byte {at} after {description}"
            );
        }
        for name in (0..2).flat_map(|folder| (b'a'..=b'c').map(move |name| (folder, name))) {
            let mut copies = self.names[self.oldest_names[name.0 as usize]..].iter();
            assert!(
                copies.any(|copy| copy.get(&name) == machine.names.get(&name)),
                "{name:?} after {description}"
            );
        }
        let files: BTreeSet<&u64> = machine.names.values().collect();
        assert_eq!(files.len(), machine.names.len(), "a rename is not atomic after {description}");
        assert!(
            machine.volume.mode() == DiskMode::Strict || self.names.contains(&machine.names),
            "{description}"
        );
    }
}

/// Makes one random change of the file `DATA` or of names, and describes it.
fn change_something(it: &mut Machine, promises: &mut Promises, random: &mut ChaCha8Rng) -> String {
    let length = it.files[DATA as usize].len() as u64;
    let start = if random.chance(1, 3) { length.min(4 * PAGE) } else { random.between(0, 4 * PAGE) };
    let longest = if random.chance(1, 2) { 20 } else { 2 * PAGE };
    let range = start..start + random.between(1, longest);
    let [from, to] = [(); 2].map(|()| (random.between(0, 1), b'a' + random.between(0, 2) as u8));
    let kind = random.between(0, 12);
    let step = promises.contents.len();
    match kind {
        0..=3 => {
            it.write(DATA, start, &vec![step as u8; (range.end - start) as usize]);
            promises.dirty(range.clone());
        }
        4 => it.resize(DATA, if random.chance(1, 2) { 0 } else { start }),
        5 => it.volume.punch(DATA, &mut it.files[DATA as usize], range.clone()).unwrap(),
        6 => it.volume.allocate(DATA, &it.files[DATA as usize], range.clone()),
        7 => it.volume.write_back(DATA, range.clone(), false),
        8 => it.volume.close(DATA),
        9 => it.wait(random.between(1, 20)),
        10 => it.change(&[(to, random.chance(2, 3).then_some(step as u64))]),
        _ if from != to && it.names.contains_key(&from) => {
            it.change(&[(from, None), (to, Some(it.names[&from]))])
        }
        _ => it.sync_another_file(),
    }
    promises.contents.push(it.files[DATA as usize].clone());
    promises.names.push(it.names.clone());
    format!("\n{kind} {range:?} {from:?} {to:?}")
}

#[test]
fn all_that_was_promised_survives_any_sequence_of_calls_in_both_modes() {
    for (seed, mode) in (0..1_500).flat_map(|seed| MODES.map(|mode| (seed, mode))) {
        let mut it = Machine::new(mode);
        let mut random = stream(seed, 1, 0, 0);
        let mut promises = Promises { lengths: vec![(PAGE, 0)], ..Promises::default() };
        promises.contents.push(it.files[DATA as usize].clone());
        promises.names.push(BTreeMap::new());
        let mut description = format!("seed {seed} in {mode:?}:");
        for _ in 0..random.between(1, 25) {
            let copy = promises.contents.len() - 1;
            if random.chance(3, 4) {
                description += &change_something(&mut it, &mut promises, &mut random);
                continue;
            }
            let start = random.between(0, 4 * PAGE);
            let folder = random.between(0, 1);
            let (scope, range, folders) = match random.between(0, 5) {
                0 => (Scope::File(DATA, WHOLE), WHOLE, 0..0),
                1 => (Scope::Data(DATA, WHOLE), WHOLE, 0..0),
                2 => (Scope::Data(DATA, start..start + PAGE), start..start + PAGE, 0..0),
                3 => (Scope::Folder(folder), 0..0, folder..folder + 1),
                _ => (Scope::Everything, WHOLE, 0..2),
            };
            let fails = random.chance(1, 5);
            let only_waits = mode == DiskMode::Ext4 && random.chance(1, 5);
            description += &format!("\n{scope:?}, fails: {fails}, only waits: {only_waits}");
            let pages = promises.begin_sync(&range, fails && !only_waits);
            if only_waits {
                it.wait(42);
            } else {
                let pending = it.volume.begin_sync(scope, fails);
                if random.chance(1, 3) {
                    description += &(change_something(&mut it, &mut promises, &mut random) + " meanwhile");
                }
                it.volume.end_sync(pending);
            }
            if only_waits || !fails {
                promises.end_sync(copy, &range, pages);
                folders.for_each(|folder| promises.oldest_names[folder as usize] = copy);
            }
        }
        it.lose_power(seed);
        promises.check(&it, &description);
    }
}

/// A file that knows where its zeros end, and counts its reads.
struct Sparse(Vec<u8>, usize);

impl Cache for Sparse {
    fn length(&self) -> u64 {
        self.0.length()
    }

    fn read(&mut self, offset: u64, limit: usize) -> io::Result<Vec<u8>> {
        self.1 += 1;
        Cache::read(&mut self.0, offset, limit)
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        Cache::write(&mut self.0, offset, bytes)
    }

    fn resize(&mut self, length: u64) -> io::Result<()> {
        Cache::resize(&mut self.0, length)
    }

    fn end_of_hole(&mut self, offset: u64) -> io::Result<u64> {
        Ok(offset + self.0[offset as usize..].iter().take_while(|byte| **byte == 0).count() as u64)
    }
}

#[test]
fn a_truncation_skips_holes_and_can_still_be_taken_back() {
    let truncated = |mode, file: &mut dyn Cache, seed| {
        let mut volume = Volume::new(mode);
        volume.allocate(DATA, file, 0..64 * PAGE);
        volume.write(DATA, file, 20 * PAGE, &[0; 9]).unwrap();
        volume.resize(DATA, file, 7).unwrap();
        let mut files = [(DATA, &mut *file as &mut dyn Cache)].into_iter();
        volume.lose_power(&mut files, &mut stream(seed, 0, 0, 0)).unwrap();
    };
    let mut bytes = vec![0; 64 * PAGE as usize];
    for page in [0, 20, 40] {
        bytes[page * PAGE as usize + 8] = b'o';
    }
    let mut has_returned = false;
    for (mode, seed) in MODES.into_iter().flat_map(|mode| (0..20).map(move |seed| (mode, seed))) {
        let mut plain = bytes.clone();
        let mut sparse = Sparse(bytes.clone(), 0);
        truncated(mode, &mut plain, seed);
        truncated(mode, &mut sparse, seed);
        assert!(plain == sparse.0 && sparse.1 < 16, "{mode:?}, seed {seed}: {} reads", sparse.1);
        has_returned |= sparse.0 == bytes;
    }
    assert!(has_returned);
}

#[test]
fn only_a_file_or_a_folder_that_has_changed_since_its_sync_has_changes() {
    for mode in MODES {
        let mut it = Machine::new(mode);
        let scopes =
            [Scope::File(DATA, WHOLE), Scope::Folder(7), Scope::File(OTHER, WHOLE), Scope::Folder(8)];
        let changed = |it: &Machine| scopes.each_ref().map(|scope| it.volume.has_changes(scope));
        it.write(DATA, 0, b"x");
        it.change(&[((7, b'a'), Some(DATA))]);
        assert_eq!(changed(&it), [true, true, false, false]);
        scopes[..2].iter().for_each(|scope| it.sync(scope.clone()));
        assert_eq!(changed(&it), [false; 4]);
        // Only on ext4 does the sync of an empty file store anything, namely its name.
        it.volume.create(9);
        assert_eq!(it.volume.has_changes(&Scope::File(9, WHOLE)), mode == DiskMode::Ext4);
    }
}

/// Makes one write, and returns the file after each tear that the volume offers.
fn torn(mode: DiskMode, file: u64, offset: u64, size: usize) -> Vec<(Tear, Vec<u8>)> {
    let written = || {
        let mut machine = Machine::new(mode);
        machine.write(file, offset, &vec![b'n'; size]);
        machine
    };
    let (_, tears) = written().volume.tears(file).expect("the write is unsynced");
    let after = |tear| {
        let mut machine = written();
        machine.lose_power_but(Survivors::Torn(tear), 1);
        (tear, machine.files[file as usize].clone())
    };
    tears.into_iter().flatten().map(after).collect()
}

#[test]
fn a_short_append_can_only_become_zeros_on_ext4_and_is_cut_at_any_byte_on_the_strict_disk() {
    let logs = |mode| {
        let text = |(_, bytes): (Tear, Vec<u8>)| String::from_utf8_lossy(&bytes).replace('\0', "_");
        Vec::from_iter(torn(mode, LOG, 6, 6).into_iter().map(text))
    };
    assert_eq!(logs(DiskMode::Ext4), ["synced______"]);
    assert_eq!(logs(DiskMode::Strict), ["synced______", "syncednnn", "syncednnnnn", "syncedn"]);
}

#[test]
fn each_tear_is_distinct_and_is_an_outcome_of_the_random_power_loss() {
    let cases = [
        (DiskMode::Ext4, LOG, 6, 3 * PAGE as usize, 4),
        (DiskMode::Ext4, DATA, 0, 4 * SECTOR as usize, 4),
        (DiskMode::Strict, DATA, 100, 1_000, 3),
        (DiskMode::Strict, LOG, 6, 6, 4),
    ];
    for (mode, file, offset, size, kinds) in cases {
        let random = BTreeSet::from_iter((0..4_000).map(|seed| {
            let mut machine = Machine::new(mode);
            machine.write(file, offset, &vec![b'n'; size]);
            machine.lose_power(seed);
            machine.files[file as usize].clone()
        }));
        let torn = torn(mode, file, offset, size);
        assert_eq!(BTreeSet::from_iter(torn.iter().map(|(_, bytes)| bytes)).len(), kinds, "{mode:?} {size}");
        assert_eq!(torn.len(), kinds);
        for (tear, bytes) in torn {
            assert!(random.contains(&bytes), "{mode:?} {size} {tear:?}");
        }
    }
}

#[test]
fn every_seed_tears_the_last_write_of_each_file_and_the_seeds_reach_all_tears() {
    let overwritten = 4 * SECTOR as usize;
    let mut outcomes = BTreeSet::new();
    for seed in 0..40 {
        let mut machine = Machine::new(DiskMode::Ext4);
        machine.write(LOG, 6, b"new");
        machine.write(DATA, 0, &vec![b'n'; overwritten]);
        machine.lose_power_but(Survivors::EachTorn, seed);
        assert_eq!(machine.files[LOG as usize], b"synced\0\0\0", "seed {seed}");
        outcomes.insert(machine.files[DATA as usize].clone());
    }
    let allowed = torn(DiskMode::Ext4, DATA, 0, overwritten).into_iter().map(|(_, bytes)| bytes);
    assert_eq!(outcomes, BTreeSet::from_iter(allowed));
}

#[test]
fn a_synced_write_does_not_tear() {
    for mode in MODES {
        let mut machine = Machine::new(mode);
        machine.write(LOG, 6, b"new");
        machine.sync(Scope::File(LOG, WHOLE));
        assert!(machine.volume.tears(LOG).is_none());
        machine.lose_power_but(Survivors::Torn(Tear::Zeros), 1);
        assert_eq!(machine.log(), "syncednew");
    }
}
