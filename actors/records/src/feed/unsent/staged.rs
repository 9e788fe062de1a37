//! Events that are stored with their change, but appended only when all nodes know that change.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use zajil_actors_runtime::duties::{self, Duty as _};
use zajil_actors_runtime::retry::wait_until;
use zajil_model::id::AccountId;
use zajil_storage::{LoggedEvent, RowWrite, StoreError};
use zajil_tasks::boxed;

use super::RowId;
use crate::feed::Feed;
use crate::feed::events::{AccountEvent, encode_all};

/// How long a request waits for room in its account's queue, because an import can have more
/// events than fit. The queue takes that long only if the shard has no owner, and the next owner
/// finds the rows.
const PATIENCE: Duration = Duration::from_secs(5);

/// Interval at which it looks for room: about the time of an append.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Debug)]
#[must_use = "pass the events to `Feed::release`"]
pub struct StagedEvents(Vec<(RowId, LoggedEvent)>);

impl Feed {
    /// Writes rows without conditions, together with the events that report them.
    #[boxed]
    pub async fn stage(
        &self,
        account: AccountId,
        events: &[AccountEvent],
        mut rows: Vec<RowWrite>,
    ) -> Result<StagedEvents, StoreError> {
        let (node, shard, mut staged) = (&self.0.node, account.shard(), Vec::new());
        for event in encode_all(node.clock.now(), events) {
            let id = (self.next_row_time(event.at), node.ownership.node());
            rows.push(Self::ROWS.row(shard, id).put(&(account, event.clone())));
            staged.push((id, event));
        }
        let written = node.store.write(rows).await;
        if written.is_err() && !staged.is_empty() {
            node.duties.spawn(self.clone().search_when_decided(shard));
        }
        written.map(|_| StagedEvents(staged))
    }

    /// Begins to append staged events.
    #[boxed]
    pub async fn release(&self, account: AccountId, staged: StagedEvents) {
        let (shard, deadline) = (account.shard(), Instant::now() + PATIENCE);
        for (id, event) in staged.0 {
            let enqueue = || self.enqueue(account, event.clone(), Some(self.event_row(shard, id)));
            if timeout_at(deadline, wait_until(LOOK_INTERVAL, enqueue))
                .await
                .is_err()
            {
                duties::resume_later(self, shard);
                self.0
                    .node
                    .duties
                    .spawn(self.clone().search_when_decided(shard));
                break;
            }
        }
    }
}
