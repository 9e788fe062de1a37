//! Early requests: stops of people whose replies the owner of their instance has not stored yet.
//!
//! Each has the time of its reply. So the owner's request adds nothing to it, and a later START
//! lifts both. A START is never early: a consent counts only with the reply that proves it.

use std::sync::Arc;

use tokio::sync::OwnedSemaphorePermit;
use zajil_model::id::AccountId;
use zajil_model::identity::AddressLink;
use zajil_model::suppression::{OptOutRequest, Wish};
use zajil_storage::StoreError;

use super::announcer::Announcement;
use super::{OptOuts, requests};

/// Maximum number of replies that a node keeps for early requests: about 10 MB, and those of ten
/// seconds without a database at 1,000 a second.
pub(super) const MAX_REPLIES: usize = 10_000;

impl OptOuts {
    pub(crate) fn room_for_early(&self, replies: usize) -> Option<OwnedSemaphorePermit> {
        let replies = replies.min(MAX_REPLIES) as u32;
        Arc::clone(&self.early_replies)
            .try_acquire_many_owned(replies)
            .ok()
    }

    /// Applies the stops among some requests on this node, and begins to tell the others.
    pub(crate) fn spread_early(&self, account: AccountId, mut requests: Vec<OptOutRequest>) {
        requests.retain(holds_back);
        if !requests.is_empty() {
            self.apply_and_announce(Announcement {
                is_early: true,
                ..Announcement::new(account, requests)
            });
        }
    }

    /// Like [`Self::spread_early`], for all addresses of the people. Returns these requests.
    pub(crate) async fn hold_early(
        &self,
        account: AccountId,
        mut requests: Vec<OptOutRequest>,
        new_links: &[AddressLink],
    ) -> Result<Vec<OptOutRequest>, StoreError> {
        requests.retain(holds_back);
        requests.extend(self.follow(account, &requests, new_links).await?);
        self.spread_early(account, requests.clone());
        Ok(requests)
    }

    pub(crate) async fn store_early(
        &self,
        account: AccountId,
        held: Vec<OptOutRequest>,
    ) -> Result<(), StoreError> {
        self.list
            .store()
            .write(requests::early_rows_of(account, &held))
            .await?;
        // A node that has joined meanwhile may have read past the rows.
        self.spread_early(account, held);
        Ok(())
    }
}

const fn holds_back(request: &OptOutRequest) -> bool {
    matches!(request.wish, Wish::Stop(_) | Wish::PossibleStop(_))
}
