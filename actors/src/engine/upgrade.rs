//! Notices when the last node of version 0.3 has left. Format 4 begins then.

use std::sync::atomic::Ordering;
use std::time::Duration;

use zajil_storage::{RowStore, StoreError, Table};

use super::Engine;
use super::earlier::{GetStoredFormat, NEWEST_FORMAT};
use crate::rows::TypedTable;
use crate::runtime::EngineError;
use crate::runtime::shard_router::READ_TIMEOUT;

/// Has a row of its own, because nodes of 0.3 may overwrite the mark of format 3.
const UPGRADED: TypedTable<(), (), ()> =
    TypedTable::plain(Table::Meta, "mark of format 4").prefixed("format_4");

/// Interval between checks during an upgrade, as short as that of renewals. Each reads all leases.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

pub(super) async fn is_marked(store: &dyn RowStore) -> Result<bool, StoreError> {
    Ok(UPGRADED.row((), ()).get(store).await?.is_some())
}

impl Engine {
    /// Whether no node of version 0.3 is live any more.
    pub fn is_upgraded(&self) -> bool {
        self.0.node.is_upgraded()
    }

    pub(super) fn watch_upgrade(&self) {
        let (engine, node) = (self.clone(), &self.0.node);
        let watching = async move {
            while !engine.is_upgraded() {
                if let Err(error) = engine.check_upgrade().await {
                    tracing::debug!(%error, "cannot check the versions of the other nodes yet");
                }
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        };
        node.tasks
            .spawn(node.stop.clone().run_until_cancelled_owned(watching));
    }

    async fn check_upgrade(&self) -> Result<(), EngineError> {
        let node = &self.0.node;
        if !is_marked(self.rows()).await? {
            for other in node.other_live_nodes().await? {
                let format = node
                    .shard_router
                    .call_node(other, &GetStoredFormat {}, READ_TIMEOUT);
                if format.await? < NEWEST_FORMAT {
                    return Ok(());
                }
            }
            UPGRADED.row((), ()).set(self.rows(), &()).await?;
        }
        node.upgraded.store(true, Ordering::Release);
        tracing::info!("all nodes read stored format 4");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::assert_key;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(&UPGRADED.row((), ()).key, Table::Meta, &[b"format_4"], &[]);
    }
}
