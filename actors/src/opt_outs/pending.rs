//! Requests of people that other nodes may not know yet.
//!
//! A pending row is part of the append that stores the requests, and is deleted when all nodes have
//! them. If the owner of the shard ends in between, the next one applies them before it sends
//! anything, and tells the others.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, MessageId, Shard};
use zajil_model::suppression::OptOutRequest;
use zajil_storage::{RowWrite, Table};

use super::OptOuts;
use super::announcer::Announcement;
use crate::rows::TypedTable;
use crate::runtime::EngineError;

/// Number of rows in one read. Each has the requests of a whole group.
const PAGE_ROWS: usize = 32;

const RETRY_DELAY: Duration = Duration::from_secs(5);

#[derive(Serialize, Deserialize)]
struct Pending {
    account: AccountId,
    requests: Vec<OptOutRequest>,
}

/// By an id that the shard issued for the group.
const PENDING: TypedTable<Shard, MessageId, Pending> =
    TypedTable::new(Table::People, "pending opt-outs").prefixed("pending");

pub(super) fn put(id: MessageId, account: AccountId, requests: &[OptOutRequest]) -> RowWrite {
    let requests = requests.to_vec();
    let row = PENDING.row(id.issuing_shard(), id);
    row.put(&Pending { account, requests })
}

pub(super) fn delete(id: MessageId) -> RowWrite {
    PENDING.row(id.issuing_shard(), id).delete()
}

impl OptOuts {
    /// Applies the pending requests of a shard on this node, and begins to tell the others.
    pub(crate) async fn resume(&self, shard: Shard) -> Result<(), EngineError> {
        // Most shards have none, which the store finds out with the least effort for a single row.
        let (mut scan, mut page) = (PENDING.scan(shard), 1);
        while let Some(rows) = scan.next(self.list.store(), page).await? {
            for row in rows {
                let Ok(Pending { account, requests }) = row.value() else {
                    // The requests themselves have other rows, which each node reads at its start.
                    tracing::error!(
                        %shard,
                        "a row with the latest opt-outs is damaged: restart the nodes one by one, \
                         so that all of them know these opt-outs"
                    );
                    self.node.store.write(vec![row.delete()]).await?;
                    continue;
                };
                let pending = row.sort();
                let announcement = Announcement::new(account, requests);
                self.apply_and_announce(Announcement {
                    pending,
                    ..announcement
                });
            }
            page = PAGE_ROWS;
        }
        Ok(())
    }

    /// On a single node, which opens no shards, resumes all of them in the background.
    pub(crate) fn resume_all(&self) {
        self.spawn(self.clone().resume_shards(Shard::all().collect::<Vec<_>>()));
    }

    /// Resumes those of some shards that this node owns.
    pub(super) async fn resume_shards(
        self,
        shards: impl IntoIterator<Item = Shard, IntoIter: Send>,
    ) {
        for shard in shards {
            while self.node.ownership.owns(shard)
                && let Err(error) = self.resume(shard).await
            {
                tracing::warn!(%shard, %error, "cannot read the pending opt-outs of a shard yet");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    }

    /// Applies requests on this node, and begins to tell the other nodes.
    pub(super) fn apply_and_announce(&self, new: Announcement) {
        self.list.add(new.account, &new.requests);
        self.announce(new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{THREE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let key = delete(id(3)).key;
        assert_key(&key, Table::People, &[b"pending", &[0, 3]], &[THREE]);
    }
}
