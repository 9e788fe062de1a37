//! Rows that the embedded store keeps out of its log.

use std::fs;
use std::path::Path;

use zajil_storage::{RowKey, RowStore as _, RowWrite, Store as _, Table};
use zajil_storage_engines::embedded::EmbeddedStore;

use crate::failed_flush::usual;

/// Has no repetition, so compression leaves it as it is.
const BODY: &[u8] = b"q8Zk1vXw7Lp3Hj5TnB2yRc9M";

/// Whether a file in a folder has the body. So small a store uses only the start of each.
fn has_body(path: &Path) -> bool {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().any(|entry| has_body(&entry.path()));
    }
    let bytes = fs::read(path).unwrap_or_default();
    bytes
        .windows(BODY.len())
        .take(1 << 18)
        .any(|part| part == BODY)
}

#[tokio::test]
async fn status_body_is_durable_and_leaves_the_disk_when_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let (mut config, _) = usual(dir.path());
    (config.segment_bytes, config.min_free) = (1 << 20, Some(1 << 20));
    let key = RowKey::new(Table::StatusBodies, [1], [2]);
    let store = EmbeddedStore::open(config.clone()).unwrap();

    store
        .write(vec![RowWrite::put(key.clone(), BODY.to_vec())])
        .await
        .unwrap();

    assert!(has_body(dir.path()));
    drop(store);
    let store = EmbeddedStore::open(config).unwrap();
    assert_eq!(store.row(&key).await.unwrap().unwrap().value, BODY);

    store.write(vec![RowWrite::delete(key)]).await.unwrap();
    store.scrub().await.unwrap();

    drop(store);
    assert!(!has_body(dir.path()));
}
