//! Retired log segments: their records leave the disk, and no replay returns them.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use zajil_storage_engines::embedded::log::{FileLog, LogConfig, LogError, Lsn};

use super::support::{
    FaultyDisk, Replayed, SEGMENT, buffered, config, dir, eventually, open, segment_file, try_open,
    write,
};

fn spares(dir: &Path) -> usize {
    let names = fs::read_dir(dir.join("log")).expect("it is there");
    let names = names.map(|entry| entry.expect("it is listed").file_name());
    names
        .filter(|name| name.to_string_lossy().starts_with("spare-"))
        .count()
}

/// Fills five segments with small groups, all of the same size.
fn fill(log: &FileLog) -> Vec<Replayed> {
    let mut written = Vec::new();
    while log.end().0 < 6 * SEGMENT {
        written.extend(write(log, &[&[0xcd; 300]]));
    }
    written
}

/// Returns the records of a closed log that continues in segment 7. As in versions before 0.3, the
/// rest of that file contains the groups of a retired segment.
fn with_reused_segment(dir: &Path) -> Vec<Replayed> {
    let (log, ..) = open(buffered(dir));
    let mut kept = fill(&log);
    while log.end().0 < 7 * SEGMENT {
        kept.extend(write(&log, &[&[0xee; 900]]));
    }
    let end = (log.end().0 % SEGMENT) as usize;
    drop(log);
    let [old, mut reused] = [1, 7].map(|number| fs::read(segment_file(dir, number)).unwrap());
    reused[end..].copy_from_slice(&old[end..]);
    fs::write(segment_file(dir, 7), reused).unwrap();
    kept
}

#[test]
fn retired_segments_leave_no_records_in_any_file() {
    let dir = dir();
    let (log, ..) = open(config(dir.path()));
    fill(&log);
    log.end_segment();
    let kept = write(&log, &[&[0xee; 900]]);

    assert_eq!(log.retire(log.end()).unwrap(), 6);
    assert_eq!(log.retire(log.end()).unwrap(), 0);

    eventually("the files are deleted", || spares(dir.path()) == 0);
    assert!(matches!(
        log.read(Lsn(SEGMENT + 4_096 + 44), 300),
        Err(LogError::Missing(_))
    ));
    drop(log);
    for file in fs::read_dir(dir.path().join("log")).unwrap() {
        let bytes = fs::read(file.unwrap().path()).unwrap();
        assert!(!bytes.windows(300).any(|run| run == [0xcd; 300]));
    }
    assert_eq!(open(config(dir.path())).2, kept);
}

#[test]
fn spare_segments_of_earlier_versions_are_deleted() {
    let dir = dir();
    drop(open(config(dir.path())));
    let spare = dir.path().join("log/spare-000000000001.seg");
    fs::write(&spare, [0xcd; 300]).unwrap();

    let _log = open(config(dir.path()));

    eventually("it is deleted", || !spare.exists());
}

#[test]
fn reused_segments_show_no_old_records() {
    let dir = dir();
    let kept = with_reused_segment(dir.path());

    let (_, recovery, replayed) = open(config(dir.path()));

    assert_eq!((replayed, recovery.torn_bytes), (kept, 0));
}

#[test]
fn torn_group_in_a_reused_segment_is_cut_off() {
    let dir = dir();
    let mut kept = with_reused_segment(dir.path());
    for torn_at in [0, 7, 8, 44, 512, 513, 1_024] {
        let disk = Arc::new(FaultyDisk::default());
        let config = LogConfig {
            io: disk.clone(),
            ..buffered(dir.path())
        };
        let (log, _, replayed) = open(config);
        assert_eq!(replayed, kept);
        disk.tears_at.store(torn_at, Ordering::SeqCst);
        disk.tears.store(true, Ordering::SeqCst);
        log.write_group(&[super::support::other(&[0xff; 2_000])])
            .unwrap_err();
        drop(log);
        let (log, _, replayed) = open(buffered(dir.path()));
        assert_eq!(replayed, kept, "torn at {torn_at}");
        kept.extend(write(&log, &[&[0x11; 10]]));
    }
    assert_eq!(open(buffered(dir.path())).2, kept);
}

#[test]
fn segment_with_the_last_group_is_never_retired() {
    let dir = dir();
    let (log, ..) = open(config(dir.path()));
    let last = fill(&log).pop().unwrap();
    assert_eq!(log.retire(Lsn(u64::MAX)).unwrap(), 5);
    drop(log);
    let (log, recovery, _) = open(config(dir.path()));
    assert_eq!(recovery.last, last.0);
    assert_eq!(log.oldest(), Lsn(6 * SEGMENT + 4_096));
    drop(log);
    let start = try_open(config(dir.path()), Lsn(2 * SEGMENT + 4_096));
    assert!(matches!(start, Err(LogError::Missing(_))));
}
