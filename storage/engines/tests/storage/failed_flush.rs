//! Failures of the embedded store: after a failed flush or a panic, it ends without loss.
//!
//! The store must end after a failed flush. A later flush would store a log position after the data
//! of the failed one, and no restart would replay these data.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_storage::{Health, RowKey, RowStore as _, RowWrite, Store, StoreError, Table};
use zajil_storage_engines::embedded::log::Failpoints;
use zajil_storage_engines::embedded::{EmbeddedConfig, EmbeddedStore};

#[derive(Debug)]
struct Still;

impl Clock for Still {
    fn now(&self) -> Timestamp {
        Timestamp::from_micros(1_800_000_000_000_000)
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(0)
    }
}

/// Returns a configuration, and the number of failures that the store has reported.
pub(crate) fn usual(dir: &Path) -> (EmbeddedConfig, Arc<AtomicU32>) {
    let failures = Arc::new(AtomicU32::new(0));
    let count = Arc::clone(&failures);
    let on_fatal = move |_: &str| {
        count.fetch_add(1, Ordering::SeqCst);
    };
    let usual = EmbeddedConfig {
        zero_fill: false,
        ..EmbeddedConfig::new(dir, Arc::new(Still), Arc::new(on_fatal))
    };
    (usual, failures)
}

fn key() -> RowKey {
    RowKey::new(Table::Meta, "kept", Vec::new())
}

#[tokio::test]
async fn failed_flush_of_a_backup_ends_the_store_without_loss() {
    let dir = tempfile::tempdir().unwrap();
    let (usual, failures) = usual(dir.path());
    let once = AtomicU32::new(0);
    let failpoints = Failpoints::new(move |step| {
        let fails = step == Failpoints::FLUSH && once.fetch_add(1, Ordering::SeqCst) == 0;
        if fails {
            Err(io::Error::other("the disk is gone"))
        } else {
            Ok(())
        }
    });
    let store = EmbeddedStore::open(EmbeddedConfig {
        failpoints,
        ..usual.clone()
    })
    .unwrap();
    store
        .write(vec![RowWrite::put(key(), b"value".to_vec())])
        .await
        .unwrap();

    store.backup(&dir.path().join("backup")).await.unwrap_err();

    assert_eq!(failures.load(Ordering::SeqCst), 1);
    assert!(
        matches!(store.health(), Health::Failed(_)),
        "{:?}",
        store.health()
    );
    let refused = store
        .write(vec![RowWrite::put(key(), b"later".to_vec())])
        .await;
    assert!(matches!(refused, Err(StoreError::Closed)), "{refused:?}");
    drop(store);
    let store = EmbeddedStore::open(usual).unwrap();
    assert_eq!(store.row(&key()).await.unwrap().unwrap().value, b"value");
}

/// Closes a store. Panics if that takes longer than 20 s.
fn close(store: Arc<EmbeddedStore>) -> Result<(), StoreError> {
    let (reply, closed) = mpsc::channel();
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().build();
        let closed = runtime.unwrap().block_on(store.close());
        drop(store);
        reply.send(closed)
    });
    closed
        .recv_timeout(Duration::from_secs(20))
        .expect("it ends")
}

/// Makes the store panic at a step, and asserts that it ends without loss. The written value is so
/// large that the projector thread applies it, not the thread that writes the log.
async fn check_panic_at(step: &'static str) {
    let dir = tempfile::tempdir().unwrap();
    let (usual, failures) = usual(dir.path());
    let armed = Arc::new(AtomicBool::new(false));
    let trap = Arc::clone(&armed);
    let failpoints = Failpoints::new(move |reached| {
        assert!(reached != step || !trap.load(Ordering::SeqCst), "a bug");
        Ok(())
    });
    let store = EmbeddedStore::open(EmbeddedConfig {
        failpoints,
        ..usual.clone()
    });
    let store = Arc::new(store.unwrap());
    let put = |value| vec![RowWrite::put(key(), value)];
    store.write(put(b"before".to_vec())).await.unwrap();
    let large = vec![7; 64 << 10];

    armed.store(true, Ordering::SeqCst);
    // The write returns an error with an unknown outcome, or succeeds because the value is durable.
    let written = store.write(put(large.clone())).await;
    assert!(
        matches!(written, Err(StoreError::Closed) | Ok(_)),
        "{written:?}"
    );
    for _ in 0..1_000 {
        if failures.load(Ordering::SeqCst) == 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    assert!(
        matches!(store.health(), Health::Failed(_)),
        "{:?}",
        store.health()
    );
    let refused = store.write(put(b"later".to_vec())).await;
    assert_eq!(refused, Err(StoreError::Closed));
    let closed = close(store).unwrap_err().to_string();
    assert!(closed.contains("panicked"), "{closed}");
    assert_eq!(failures.load(Ordering::SeqCst), 1);
    let store = EmbeddedStore::open(usual).unwrap();
    assert_eq!(store.row(&key()).await.unwrap().unwrap().value, large);
}

#[tokio::test]
async fn panic_while_applying_records_ends_the_store_without_loss() {
    check_panic_at(Failpoints::APPLY).await;
}

#[tokio::test]
async fn panic_in_a_flush_ends_the_store_without_loss() {
    check_panic_at(Failpoints::FLUSH).await;
}
