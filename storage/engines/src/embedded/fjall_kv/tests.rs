//! Tests of the key-value store in fjall: flushes, crashes, damaged journals and snapshots.

use std::cell::RefCell;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering;
use std::thread;

use super::redo_file::STEP_WRITES;
use zajil_model::format::FORMAT;

use super::*;
use crate::embedded::disk_space::{DiskSpace, FreeSpace};
use crate::projection::load::ProjectionPosition;

/// Rows of a flush that takes three steps.
const ROWS: u32 = 600;

fn open(dir: &Path) -> FjallKv {
    FjallKv::open(dir, STEP_WRITES, Failpoints::default(), None).unwrap()
}

fn put(key: Vec<u8>, value: Vec<u8>) -> KvWrite {
    KvWrite {
        space: KvSpace::Main,
        key,
        value: Some(value),
    }
}

/// Creates a flush that sets all rows and the position to a number.
fn flush(number: u64) -> Vec<KvWrite> {
    let position = ProjectionPosition {
        applied: number,
        ..ProjectionPosition::default()
    };
    let rows = (0..ROWS).map(|row| put(row.to_be_bytes().to_vec(), number.to_be_bytes().to_vec()));
    let last = put(key::PROJECTED.to_vec(), position.encode(FORMAT));
    rows.chain([last]).collect()
}

/// Returns the number that the last flush has set. Fails if a row has another number.
fn number(kv: &FjallKv) -> u64 {
    let get = |key: &[u8]| kv.get(KvSpace::Main, key).unwrap().unwrap();
    let position = ProjectionPosition::decode(&get(key::PROJECTED)).unwrap();
    let number = position.applied;
    for row in 0..ROWS {
        assert_eq!(get(&row.to_be_bytes()), number.to_be_bytes(), "row {row}");
    }
    number
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let target = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy(&path, &target);
        } else {
            fs::copy(&path, &target).unwrap();
        }
    }
}

#[test]
fn crash_during_a_flush_leaves_all_of_it_or_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let kv = open(&dir.path().join("projection"));
    kv.commit(flush(1)).unwrap();
    let found = RefCell::new(Vec::new());
    // Records the number that a start finds if the process is killed now.
    let restart = || {
        let copied = tempfile::tempdir().unwrap();
        copy(dir.path(), copied.path());
        let kv = open(&copied.path().join("projection"));
        found.borrow_mut().push(number(&kv));
    };

    kv.commit_in_steps(flush(2), &restart).unwrap();

    assert_eq!(found.into_inner(), [1, 1, 1, 2, 2, 2]);
    assert_eq!(number(&kv), 2);
}

#[test]
fn start_releases_the_space_of_the_redo_file() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("projection");
    let used = || fs::metadata(path.with_extension("redo")).unwrap().len();
    open(&path).commit_in_steps(flush(1), &|| {}).unwrap();
    assert_ne!(used(), 0);

    let kv = open(&path);

    assert_eq!((used(), number(&kv)), (0, 1));
}

/// Value that fjall writes to its journal uncompressed.
const PLAIN: [u8; 4_000] = [7; 4_000];

/// Overwrites a part of [`PLAIN`] in a journal, and returns its offset.
fn tear(journal: &Path) -> u64 {
    let bytes = fs::read(journal).unwrap();
    let found = bytes
        .windows(1_000)
        .position(|part| part == &PLAIN[..1_000]);
    let offset = found.unwrap() as u64 + 1_000;
    overwrite(journal, offset, 0);
    offset
}

fn overwrite(journal: &Path, offset: u64, byte: u8) {
    let file = File::options().write(true).open(journal).unwrap();
    file.write_all_at(&[byte; 512], offset).unwrap();
}

#[test]
fn batch_that_a_power_failure_tore_is_discarded() {
    let dir = tempfile::tempdir().unwrap();
    let kv = open(&dir.path().join("projection"));
    kv.commit(flush(1)).unwrap();
    let plain = put(b"plain".to_vec(), PLAIN.to_vec());
    kv.commit([vec![plain], flush(2)].concat()).unwrap();
    let copied = tempfile::tempdir().unwrap();
    copy(dir.path(), copied.path());
    let path = copied.path().join("projection");
    // The disk has stored the end of the batch, but not all data before it.
    tear(&path.join("0.jnl"));

    let found = number(&open(&path));

    assert_eq!(found, 1);
}

#[test]
fn damage_before_the_last_batch_is_reported_and_discards_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let kv = open(&dir.path().join("projection"));
    kv.commit(vec![put(b"plain".to_vec(), PLAIN.to_vec())])
        .unwrap();
    kv.commit(flush(1)).unwrap();
    let copied = tempfile::tempdir().unwrap();
    copy(dir.path(), copied.path());
    let path = copied.path().join("projection");
    let journal = path.join("0.jnl");
    let offset = tear(&journal);

    let damaged = FjallKv::open(&path, STEP_WRITES, Failpoints::default(), None);
    overwrite(&journal, offset, PLAIN[0]);

    let error = damaged.unwrap_err().to_string();
    assert!(error.contains("ChecksumMismatch"), "{error}");
    assert_eq!(number(&open(&path)), 1);
}

#[test]
fn creation_that_a_crash_interrupted_is_repeated() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("projection");
    fs::create_dir_all(path.join("keyspaces")).unwrap();
    for file in ["lock", "0.jnl", "version"] {
        File::create(path.join(file)).unwrap();
    }

    open(&path).commit(flush(1)).unwrap();

    assert_eq!(number(&open(&path)), 1);
}

#[test]
fn full_memtables_are_sealed_while_the_worker_is_busy() {
    let dir = tempfile::tempdir().unwrap();
    let kv = open(&dir.path().join("projection"));
    let worker_waits = kv.main.tree.get_flush_lock();

    let full_memtable = vec![0; MEMTABLE_BYTES as usize];
    let unsealed_bytes = (0..MAX_SEALED_MEMTABLES).map(|number| {
        let write = put(number.to_be_bytes().to_vec(), full_memtable.clone());
        kv.commit(vec![write]).unwrap();
        kv.main.tree.active_memtable().size()
    });
    let unsealed_bytes: Vec<_> = unsealed_bytes.collect();

    assert_eq!(unsealed_bytes, [0; MAX_SEALED_MEMTABLES]);
    drop(worker_waits);
}

#[test]
fn snapshot_contains_no_part_of_a_batch() {
    let dir = tempfile::tempdir().unwrap();
    let kv = open(&dir.path().join("projection"));
    kv.commit(flush(0)).unwrap();
    let rows_of = |snapshot: &Snapshot| -> Vec<_> {
        let value = |row: u32| snapshot.get(&kv.main, row.to_be_bytes()).unwrap().unwrap();
        (0..ROWS).map(value).collect()
    };

    thread::scope(|threads| {
        let writer = threads.spawn(|| (1..20).for_each(|n| kv.commit(flush(n)).unwrap()));
        for period in (0..).step_by(2).take_while(|_| !writer.is_finished()) {
            // Creating a keyspace makes batches visible that are not in the memtable yet. So does
            // each file that fjall's worker writes.
            kv.ensure_keyspace(KvSpace::Period(period)).unwrap();
            let (snapshot, _) = kv.snapshot();
            let rows = rows_of(&snapshot);
            kv.ensure_keyspace(KvSpace::Period(period + 1)).unwrap();

            assert!(rows.iter().all(|row| *row == rows[0]));
            assert!(rows == rows_of(&snapshot), "it has changed");
        }
    });
}

#[test]
fn start_writes_nothing_for_an_interrupted_flush() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("projection");
    let no_step = Failpoints::new(|step| match step {
        Failpoints::FLUSH_STEP => Err(std::io::ErrorKind::StorageFull.into()),
        _ => Ok(()),
    });
    let kv = FjallKv::open(&path, STEP_WRITES, no_step, None).unwrap();
    kv.commit_in_steps(flush(2), &|| {}).unwrap_err();
    drop(kv);

    let kv = open(&path);

    assert!(fs::metadata(path.join("0.jnl")).unwrap().len() < 1_000);
    kv.release_space().unwrap();
    kv.main.rotate_memtable_and_wait().unwrap();
    drop(kv);
    let kv = open(&path);
    assert_eq!((number(&kv), kv.redo_mark().unwrap().is_some()), (2, true));
    kv.commit_in_steps(flush(3), &|| {}).unwrap();
    drop(kv);
    let kv = open(&path);
    assert_eq!((number(&kv), kv.redo_mark()), (3, Ok(None)));
}

/// A disk that is full for this many more measurements.
#[derive(Debug, Default)]
struct FullFor(AtomicU64);

impl DiskSpace for FullFor {
    fn measure(&self, _: &Path) -> std::io::Result<FreeSpace> {
        let (left, size) = (self.0.load(Ordering::SeqCst), 1 << 40);
        self.0.store(left.saturating_sub(1), Ordering::SeqCst);
        Ok(FreeSpace {
            free: if left > 0 { 0 } else { size },
            size,
        })
    }
}

#[test]
fn compaction_waits_for_space_and_its_old_tables_go() {
    let (dir, disk) = (tempfile::tempdir().unwrap(), Arc::<FullFor>::default());
    let path = dir.path().join("projection");
    let monitor = Arc::new(SpaceMonitor::new(disk.clone(), path.clone(), None).unwrap());
    let kv = FjallKv::open(&path, STEP_WRITES, Failpoints::default(), Some(monitor)).unwrap();
    for value in [1, 2] {
        kv.commit(vec![put(b"key".to_vec(), vec![value])]).unwrap();
        kv.main.rotate_memtable_and_wait().unwrap();
    }
    disk.0.store(3, Ordering::SeqCst);

    kv.main.major_compact().unwrap();

    assert_eq!(disk.0.load(Ordering::SeqCst), 0, "it has waited");
    let tables = || fs::read_dir(kv.main.path().join("tables")).unwrap().count();
    assert_eq!(tables(), 3);
    kv.release_space().unwrap();
    assert_eq!(
        (tables(), kv.get(KvSpace::Main, b"key")),
        (1, Ok(Some(vec![2])))
    );
}
