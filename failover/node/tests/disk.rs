//! These tests check which records on a disk survive a failure and which do not.

use firedrill_contract::*;
use firedrill_driver::disk::{Disk, Folder, read_records, write_record};
use firedrill_driver::memory_disk::MemoryDisk;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

#[derive(Debug)]
struct Numbers;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Nothing {}

impl System for Numbers {
    const NAME: &'static str = "numbers";
    type Message = ();
    type Kind = Nothing;
    type Timer = Nothing;
    type Record = u64;

    fn wire_size(_message: &()) -> usize {
        0
    }
}

/// A folder of its own for each test, removed at its end.
struct TestFolder(tempfile::TempDir);

impl TestFolder {
    fn new() -> Self {
        TestFolder(tempfile::tempdir().expect("a temporary folder can be made"))
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn disk(&self) -> Disk<Numbers> {
        Disk::new(Folder::new(self.path()).expect("the folder can be made").with_synced_notes())
    }

    fn records(&self, file: &str) -> Vec<u64> {
        self.disk().load().expect("the folder can be read").records(file).to_vec()
    }
}

async fn sync(disk: &mut Disk<Numbers>, file: &'static str) {
    disk.sync(file).await.expect("the sync succeeds");
}

#[tokio::test]
async fn appended_records_survive_the_process_and_synced_ones_the_host() {
    let folder = TestFolder::new();
    let mut disk = folder.disk();
    disk.append("log", &1);
    disk.append("log", &2);
    sync(&mut disk, "log").await;
    disk.append("log", &3);
    drop(disk);
    assert_eq!(folder.records("log"), [1, 2, 3]);
    Folder::lose_unsynced(folder.path()).expect("the folder can be cut");
    assert_eq!(folder.records("log"), [1, 2]);
}

/// A process can be killed between any two of its system calls, so whoever looks must always find a length.
#[tokio::test]
async fn the_note_of_what_is_durable_is_never_half_written() {
    let folder = TestFolder::new();
    let mut disk = folder.disk();
    disk.append("log", &0);
    sync(&mut disk, "log").await;
    let (note, done) = (folder.path().join("log.records.synced"), Arc::new(AtomicBool::new(false)));
    let looking = std::thread::spawn({
        let done = done.clone();
        move || {
            while !done.load(Ordering::Relaxed) {
                let text = std::fs::read_to_string(&note).expect("the note is there");
                assert!(text.trim().parse::<u64>().is_ok(), "{text:?}");
            }
        }
    });
    for number in 1..=300 {
        disk.append("log", &number);
        sync(&mut disk, "log").await;
    }
    done.store(true, Ordering::Relaxed);
    looking.join().expect("every look found a length");
}

#[tokio::test]
async fn a_torn_or_damaged_tail_costs_only_itself_and_new_records_follow_the_whole_ones() {
    let folder = TestFolder::new();
    let mut disk = folder.disk();
    (1..=3).for_each(|number| disk.append("log", &number));
    drop(disk);
    let path = folder.path().join("log.records");
    let whole = std::fs::read(&path).expect("the file is there");
    for cut in 1..9 {
        std::fs::write(&path, &whole[..whole.len() - cut]).expect("the file can be cut");
        let mut disk = folder.disk();
        assert_eq!(disk.load().expect("readable").records("log"), [1, 2], "{cut} bytes short");
        disk.append("log", &9);
        assert_eq!(folder.records("log"), [1, 2, 9], "{cut} bytes short");
    }
    std::fs::write(&path, [&whole[..], &[0; 20]].concat()).expect("the file can be written");
    assert_eq!(folder.records("log"), [1, 2, 3], "zeros behind the records");
    let mut damaged = whole.clone();
    damaged[2 * 9 + 8] ^= 1;
    std::fs::write(&path, damaged).expect("the file can be written");
    assert_eq!(folder.records("log"), [1, 2]);
}

#[tokio::test]
async fn damage_with_whole_records_behind_it_is_refused_and_nothing_is_cut() {
    let folder = TestFolder::new();
    let mut disk = folder.disk();
    (1..=3).for_each(|number| disk.append("log", &number));
    drop(disk);
    let path = folder.path().join("log.records");
    let whole = std::fs::read(&path).expect("the file is there");
    for bit in 0..9 * 8 {
        let mut damaged = whole.clone();
        damaged[9 + bit / 8] ^= 1 << (bit % 8);
        std::fs::write(&path, &damaged).expect("the file can be written");
        let refused = folder.disk().load().expect_err("a promise would be lost").to_string();
        assert!(refused.contains("log.records is damaged at byte 9"), "{refused}");
        assert_eq!(std::fs::read(&path).expect("it is still there"), damaged);
    }
}

#[test]
fn a_record_of_another_version_is_refused_even_if_it_begins_like_one_of_ours() {
    let folder = TestFolder::new();
    drop(folder.disk());
    let mut bytes = Vec::new();
    // Two numbers, where we have one.
    write_record(&[5, 7], &mut bytes);
    std::fs::write(folder.path().join("log.records"), bytes).expect("the file can be written");
    let refused = folder.disk().load().expect_err("it would be misread").to_string();
    assert!(refused.contains("record 1 of log is of another version"), "{refused}");
}

#[tokio::test]
async fn files_and_folders_of_others_are_left_alone() {
    let folder = TestFolder::new();
    std::fs::create_dir_all(folder.path().join("lost+found")).expect("it can be made");
    std::fs::write(folder.path().join("log"), "a thesis").expect("it can be written");
    let mut disk = folder.disk();
    disk.load().expect("readable");
    disk.append("log", &1);
    sync(&mut disk, "log").await;
    assert_eq!(std::fs::read_to_string(folder.path().join("log")).expect("still there"), "a thesis");
    assert_eq!(folder.records("log"), [1]);
}

#[tokio::test]
async fn a_replacement_is_whole_or_not_there() {
    let folder = TestFolder::new();
    let mut disk = folder.disk();
    disk.replace("vote", &7);
    sync(&mut disk, "vote").await;
    disk.replace("vote", &8);
    drop(disk);
    assert_eq!(folder.records("vote"), [8], "a process crash keeps what was written");

    let mut disk = folder.disk();
    disk.load().expect("readable");
    sync(&mut disk, "vote").await;
    disk.replace("vote", &9);
    drop(disk);
    let new = folder.path().join("vote.records.new");
    let torn = std::fs::read(&new).expect("the replacement is beside the file");
    std::fs::write(&new, &torn[..torn.len() - 1]).expect("it can be torn");
    assert_eq!(folder.records("vote"), [8], "a torn replacement never took place");

    let mut disk = folder.disk();
    disk.replace("vote", &10);
    drop(disk);
    Folder::lose_unsynced(folder.path()).expect("the folder can be cut");
    assert_eq!(folder.records("vote"), [8], "a host crash takes an unsynced replacement");
}

/// A voter that stands, and votes for another before its own vote is stored, has two syncs of one replaced file under
/// way.
#[tokio::test]
async fn syncs_of_a_file_that_is_replaced_again_and_again_all_succeed_and_the_last_content_stays() {
    let folder = TestFolder::new();
    let mut disk = folder.disk();
    let mut syncs = tokio::task::JoinSet::new();
    let local = tokio::task::LocalSet::new();
    for number in 1..=100 {
        disk.replace("vote", &number);
        syncs.spawn_local_on(disk.sync("vote"), &local);
        if number % 10 == 0 {
            disk.append("vote", &number);
        }
    }
    let results = local.run_until(async { syncs.join_all().await }).await;
    assert_eq!(results, vec![Ok(()); 100]);
    drop(disk);
    Folder::lose_unsynced(folder.path()).expect("the folder is there");
    assert_eq!(folder.records("vote").first(), Some(&100), "the last replacement was durable");
}

#[tokio::test]
async fn truncating_counts_records() {
    let folder = TestFolder::new();
    let mut disk = folder.disk();
    (1..=5).for_each(|number| disk.append("log", &(number * 1000)));
    disk.truncate("log", 2);
    disk.append("log", &6);
    assert_eq!(folder.records("log"), [1000, 2000, 6]);
    let mut again = folder.disk();
    again.load().expect("readable");
    again.truncate("log", 0);
    assert_eq!(folder.records("log"), [0u64; 0]);
}

fn memory_records(memory: &MemoryDisk) -> Vec<u64> {
    Disk::<Numbers>::new(memory.clone()).load().expect("memory").records("log").to_vec()
}

#[tokio::test(start_paused = true)]
async fn the_memory_disk_loses_a_suffix_of_what_was_not_synced() {
    let mut left = std::collections::BTreeSet::new();
    for seed in 0..50 {
        let memory = MemoryDisk::default();
        let mut disk: Disk<Numbers> = Disk::new(memory.clone());
        disk.append("log", &1);
        sync(&mut disk, "log").await;
        disk.append("log", &2);
        disk.append("log", &3);
        assert_eq!(memory_records(&memory), [1, 2, 3]);
        memory.lose_power(&mut stream(seed, 1, 1, 1));
        left.insert(memory_records(&memory));
    }
    assert_eq!(left.into_iter().collect::<Vec<_>>(), [vec![1], vec![1, 2], vec![1, 2, 3]]);
}

#[tokio::test(start_paused = true)]
async fn a_full_memory_disk_refuses_and_says_so_at_the_sync() {
    let memory = MemoryDisk::default();
    let mut disk: Disk<Numbers> = Disk::new(memory.clone());
    disk.append("log", &1);
    memory.set(|state| state.full = true);
    disk.append("log", &2);
    assert_eq!(disk.sync("log").await, Err(DiskError::Full));
    memory.set(|state| state.full = false);
    assert_eq!(disk.sync("log").await, Ok(()));
    assert_eq!(memory_records(&memory), [1]);
}

#[tokio::test(start_paused = true)]
async fn a_disk_that_gets_stuck_holds_the_sync_on_its_way_and_that_counts_as_an_effect() {
    let memory = MemoryDisk::default();
    memory.set_sync_time(Box::new(|| Duration::from_millis(2)));
    let mut disk: Disk<Numbers> = Disk::new(memory.clone());
    disk.append("log", &1);
    let synced = disk.sync("log");
    memory.set(|state| state.stuck = true);
    assert!(tokio::time::timeout(Duration::from_secs(9), synced).await.is_err());
    assert_eq!(memory.troubled(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_sync_covers_what_was_there_when_it_began_even_if_the_file_is_replaced_meanwhile() {
    for seed in 0..20 {
        let memory = MemoryDisk::default();
        memory.set_sync_time(Box::new(|| Duration::from_millis(5)));
        let mut disk: Disk<Numbers> = Disk::new(memory.clone());
        disk.replace("log", &1);
        let first = disk.sync("log");
        disk.replace("log", &2);
        first.await.expect("the sync succeeds");
        memory.lose_power(&mut stream(seed, 1, 1, 1));
        assert!(matches!(memory_records(&memory)[..], [1 | 2]));
    }
}

#[tokio::test(start_paused = true)]
async fn what_a_failed_sync_should_have_stored_is_gone_with_the_power_only() {
    let memory = MemoryDisk::default();
    let mut disk: Disk<Numbers> = Disk::new(memory.clone());
    disk.append("log", &1);
    sync(&mut disk, "log").await;
    memory.set(|state| state.failing = Some(firedrill_driver::memory_disk::Failing::Once));
    disk.append("log", &2);
    assert_eq!(disk.sync("log").await, Err(DiskError::Failed));
    disk.append("log", &3);
    sync(&mut disk, "log").await;
    assert_eq!(memory_records(&memory), [1, 2, 3]);
    memory.lose_power(&mut stream(1, 1, 1, 1));
    assert_eq!(memory_records(&memory), [1, 3]);
}

/// Inputs of the small fuzz runs; `FIREDRILL_FUZZ` asks for more.
fn fuzz_inputs() -> u64 {
    std::env::var("FIREDRILL_FUZZ").ok().and_then(|text| text.parse().ok()).unwrap_or(2_000)
}

#[test]
fn any_bytes_are_read_as_records_up_to_the_first_damage() {
    let mut random = stream(7, 1, 1, 1);
    for _ in 0..fuzz_inputs() {
        let records: Vec<Vec<u8>> = (0..random.between(0, 4))
            .map(|_| (0..random.between(0, 20)).map(|_| random.between(0, 255) as u8).collect())
            .collect();
        let mut bytes = Vec::new();
        let mut ends = vec![0];
        for record in &records {
            write_record(record, &mut bytes);
            ends.push(bytes.len());
        }
        assert_eq!(read_records(&bytes), records);
        if bytes.is_empty() {
            continue;
        }
        let place = random.between(0, bytes.len() as u64 - 1) as usize;
        bytes[place] ^= 1 << random.between(0, 7);
        let untouched = ends.iter().filter(|&&end| end <= place).count() - 1;
        let read = read_records(&bytes);
        assert!(read.len() >= untouched, "records before the damage are kept");
        assert_eq!(read[..untouched], records[..untouched]);
        let garbage: Vec<u8> = (0..random.between(0, 64)).map(|_| random.between(0, 255) as u8).collect();
        read_records(&garbage);
    }
}

/// Sentinels of the first release knew no passwords: their record ends before those.
#[test]
fn what_a_sentinel_of_the_first_release_kept_is_read() {
    use firedrill_protocols::redis::wire::values::{Addr, RunId};
    use firedrill_protocols::sentinel::settings::{CONFIG, Saved};
    use firedrill_protocols::sentinel::{Record, SentinelSystem};
    let (id, primary) = (RunId::default(), Addr::new([10, 0, 0, 1].into(), 6379));
    let options =
        (2_u32, 5_000_u64, 60_000_u64, 1_u32, 0_u64, None::<String>, Some("/bin/notify".to_owned()));
    let group = ("mymaster", options, primary, 3_u64, 4_u64, [primary].to_vec(), [(id, primary)].to_vec());
    // The number of the record's kind, then what it holds.
    let record = postcard::to_vec(&(1_u32, id, 7_u64, [group].to_vec())).expect("it can be written");
    let mut file = Vec::new();
    write_record(&record, &mut file);
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("first-sentinel");
    std::fs::create_dir_all(&folder).expect("it can be made");
    std::fs::write(folder.join(format!("{CONFIG}.records")), file).expect("there is room");
    let image = Disk::<SentinelSystem>::new(Folder::new(&folder).expect("it is there")).load();
    let image = image.expect("it is read");
    let Some(Record::Sentinel(saved)) = image.last(CONFIG) else { panic!("{:?}", image.last(CONFIG)) };
    let Saved { epoch, groups, logins, .. } = &**saved;
    assert_eq!(*epoch, 7);
    assert_eq!((groups[0].leader_epoch, groups[0].peers.len(), logins.len()), (4, 1, 0));
}
