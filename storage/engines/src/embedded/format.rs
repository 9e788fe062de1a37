//! The format number of a data folder, which is the first byte of the projection's position.
//!
//! Every version refuses a position with an unknown first byte, so it never opens the folder of a
//! newer one. Opening a folder does not raise its number, because an export only reads.

use zajil_model::format::FORMAT;

use super::fjall_kv::FjallKv;
use super::open::OpenError;
use crate::kv::{Kv, KvSpace};
use crate::projection::key;

/// Returns the format of a projection. One that was never flushed has the current format.
pub(super) fn stored(kv: &FjallKv) -> Result<u8, OpenError> {
    let position = kv.get(KvSpace::Main, key::PROJECTED)?.unwrap_or_default();
    match position.first().copied().unwrap_or(FORMAT) {
        newer if newer > FORMAT => Err(OpenError::NewerFormat(newer)),
        format => Ok(format),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use zajil_model::time::{Clock, Mono, Timestamp};
    use zajil_storage::{RowKey, RowStore as _, RowWrite, Store as _, Table};

    use super::*;
    use crate::codec::varint::Reader;
    use crate::projection::testing::START;
    use crate::{EmbeddedConfig, EmbeddedStore};

    /// The only first byte that versions up to 0.8 accept.
    const EARLIER: u8 = 1;

    #[derive(Debug)]
    struct Still;

    impl Clock for Still {
        fn now(&self) -> Timestamp {
            START
        }

        fn mono(&self) -> Mono {
            Mono::from_nanos(0)
        }
    }

    fn open(dir: &Path) -> Result<EmbeddedStore, OpenError> {
        EmbeddedStore::open(EmbeddedConfig {
            segment_bytes: 1 << 20,
            ..EmbeddedConfig::new(dir, Arc::new(Still), Arc::new(|_| {}))
        })
    }

    fn key() -> RowKey {
        RowKey::new(Table::Accounts, [], [1])
    }

    /// Creates a folder with one row.
    async fn folder_of(format: u8) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path()).unwrap();
        store.shared.projection.keep_format(format);
        let write = RowWrite::put(key(), vec![7]);
        store.write(vec![write]).await.unwrap();
        store.close().await.unwrap();
        dir
    }

    fn is_read_by_0_8(store: &EmbeddedStore) -> bool {
        let kv = store.shared.projection.kv();
        let position = kv.get(KvSpace::Main, key::PROJECTED).unwrap().unwrap();
        Reader::versioned("position of the projection", EARLIER, &position).is_ok()
    }

    #[tokio::test]
    async fn earlier_folder_keeps_its_format_until_it_is_raised() {
        let dir = folder_of(EARLIER).await;
        open(dir.path()).unwrap().close().await.unwrap();
        let store = open(dir.path()).unwrap();
        assert!(is_read_by_0_8(&store));

        store.raise_format().await.unwrap();

        assert!(!is_read_by_0_8(&store));
        store.close().await.unwrap();
        drop(store);
        let store = open(dir.path()).unwrap();
        assert_eq!(stored(store.shared.projection.kv()).unwrap(), FORMAT);
        assert_eq!(store.row(&key()).await.unwrap().unwrap().value, [7]);
    }

    #[tokio::test]
    async fn new_folder_is_fenced_before_its_first_flush() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path()).unwrap();

        store.raise_format().await.unwrap();

        assert!(!is_read_by_0_8(&store));
    }

    #[tokio::test]
    async fn folder_of_a_newer_format_is_refused() {
        let dir = folder_of(FORMAT + 1).await;

        let refused = open(dir.path()).unwrap_err();

        assert!(matches!(refused, OpenError::NewerFormat(format) if format == FORMAT + 1));
    }
}
