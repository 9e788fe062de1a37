//! Failed writes and syncs: the log writes nothing more, and keeps all acknowledged records.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use zajil_storage_engines::embedded::log::{
    AppendClass, Failpoints, LogConfig, LogError, LogState,
};

use super::support::{
    FaultyDisk, buffered, config, dir, eventually, open, other, segment_file, write,
};

/// Counts the calls of `on_fatal`.
fn counting(config: LogConfig) -> (LogConfig, Arc<AtomicU64>) {
    let failures = Arc::new(AtomicU64::new(0));
    let count = failures.clone();
    let on_fatal = Arc::new(move |_: &LogError| {
        count.fetch_add(1, Ordering::SeqCst);
    });
    (LogConfig { on_fatal, ..config }, failures)
}

#[test]
fn failed_sync_is_permanent_and_not_retried() {
    let dir = dir();
    let disk = Arc::new(FaultyDisk::default());
    let (config, failures) = counting(LogConfig {
        io: disk.clone(),
        ..buffered(dir.path())
    });
    let (log, ..) = open(config);
    let expected = write(&log, &[b"durable"]);
    eventually("both segments are ready", || {
        segment_file(dir.path(), 3).exists()
    });
    let end = log.end();
    disk.syncs_fail.store(true, Ordering::SeqCst);
    assert!(matches!(
        log.write_group(&[other(b"lost")]),
        Err(LogError::Failed(_))
    ));
    disk.syncs_fail.store(false, Ordering::SeqCst);
    for class in [AppendClass::Accept, AppendClass::Other] {
        assert!(matches!(log.group(1, class), Err(LogError::Failed(_))));
    }
    assert_eq!(disk.attempts.load(Ordering::SeqCst), 1);
    assert_eq!(failures.load(Ordering::SeqCst), 1);
    assert_eq!((log.state(), log.end()), (LogState::Failed, end));
    assert_eq!(
        log.read(expected[0].0, 7).unwrap(),
        "durable",
        "what is durable can be read"
    );
}

#[test]
fn failed_direct_write_is_cut_off_at_the_next_open() {
    let dir = dir();
    let disk = Arc::new(FaultyDisk::default());
    let (config, failures) = counting(LogConfig {
        io: disk.clone(),
        ..config(dir.path())
    });
    let (log, ..) = open(config.clone());
    let expected = write(&log, &[b"durable"]);
    disk.tears_at.store(4_096, Ordering::SeqCst);
    disk.tears.store(true, Ordering::SeqCst);
    assert!(matches!(
        log.write_group(&[other(&[9; 8_000])]),
        Err(LogError::Failed(_))
    ));
    assert_eq!(failures.load(Ordering::SeqCst), 1);
    drop(log);
    disk.tears.store(false, Ordering::SeqCst);
    let (_, recovery, replayed) = open(config);
    assert_eq!((recovery.torn_bytes, replayed), (44 + 17 + 8_000, expected));
}

#[test]
fn failure_while_preparing_a_segment_fails_the_log() {
    let dir = dir();
    let failpoints = Failpoints::new(|name| match name {
        Failpoints::SEGMENT_PREPARED => Err(io::Error::other("the disk is gone")),
        _ => Ok(()),
    });
    let (log, ..) = open(config(dir.path()));
    eventually("both segments are ready", || {
        segment_file(dir.path(), 3).exists()
    });
    drop(log);
    let (config, failures) = counting(LogConfig {
        failpoints,
        ..config(dir.path())
    });
    let (log, ..) = open(config);
    while log.write_group(&[other(&[1; 10_000])]).is_ok() {}
    assert_eq!(
        (log.state(), failures.load(Ordering::SeqCst)),
        (LogState::Failed, 1)
    );
}

#[test]
fn failure_at_any_step_keeps_acknowledged_records() {
    let steps = [
        (Failpoints::BEFORE_WRITE, false),
        (Failpoints::BEFORE_SYNC, true),
        (Failpoints::AFTER_WRITE, true),
        (Failpoints::SEGMENT_ROLL, false),
    ];
    for (step, written) in steps {
        let dir = dir();
        let failpoints = Failpoints::new(move |name| {
            if name == step {
                Err(io::Error::other("the process ends here"))
            } else {
                Ok(())
            }
        });
        let (log, ..) = open(buffered(dir.path()));
        let mut expected = write(&log, &[&[1; 50_000]]);
        drop(log);
        let (config, failures) = counting(LogConfig {
            failpoints,
            ..buffered(dir.path())
        });
        let (log, ..) = open(config);
        log.write_group(&[other(&[2; 20_000])]).unwrap_err();
        assert_eq!(failures.load(Ordering::SeqCst), 1, "{step}");
        drop(log);
        let (log, _, replayed) = open(buffered(dir.path()));
        assert_eq!(replayed.len(), 1 + usize::from(written), "{step}");
        assert_eq!(replayed[0], expected[0]);
        expected = replayed;
        expected.extend(write(&log, &[b"it goes on"]));
        drop(log);
        assert_eq!(open(buffered(dir.path())).2, expected);
    }
}
