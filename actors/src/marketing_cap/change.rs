//! Changes the places of an account on the owner of its shard.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::{AccountId, MessageId};
use zajil_model::marketing_cap::MarketingCap;
use zajil_model::time::Timestamp;
use zajil_storage::Entry;

use super::MarketingCaps;
use super::pages::{PageId, Pages, Person};
use crate::runtime::EngineError;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy, traffic_class_of};

/// Maximum number of pages in one log record. The largest caps make these 2 MiB.
const RECORD_PAGES: usize = 64;

/// Approximate size of an encoded change.
const CHANGE_BYTES: usize = 64;

#[derive(Debug, Serialize, Deserialize)]
pub struct ChangePlaces {
    pub(super) account: AccountId,
    pub(super) cap: MarketingCap,
    pub(super) changes: Vec<Change>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Change {
    Take(Person, MessageId, Timestamp),
    GiveBack(Person, MessageId, Timestamp),
    /// Only removes the places that count no more.
    Tidy(PageId),
}

impl OwnerRequest for ChangePlaces {
    const METHOD: Method = Method(86);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    /// For each change, whether it was made.
    type Response = Result<Vec<bool>, EngineError>;
    type Owner = MarketingCaps;

    async fn execute(self, caps: &MarketingCaps) -> Self::Response {
        let (account, changes, owner) = (self.account, self.changes.len(), caps.clone());
        let store = move |group| owner.clone().store_group(account, group);
        caps.queues
            .submit(&caps.node.tasks, account, changes, self, store)
            .await
    }

    fn traffic_class(&self) -> TrafficClass {
        traffic_class_of(self.changes.len() * CHANGE_BYTES)
    }
}

impl MarketingCaps {
    async fn store_group(
        self,
        account: AccountId,
        group: Vec<ChangePlaces>,
    ) -> Result<Vec<Vec<bool>>, EngineError> {
        // Get the epoch before the read. The append succeeds only in this epoch, so no other owner
        // can have changed a page in between.
        let (node, shard) = (&self.node, account.shard());
        let epoch = node.open_epoch(shard).await?;
        let wanted = group
            .iter()
            .flat_map(|request| &request.changes)
            .flat_map(Change::pages)
            .collect();
        let mut pages = Pages::read(&*node.store, account, wanted).await?;
        let (now, mut results) = (node.clock.now(), Vec::new());
        for request in group {
            let changes = request.changes.iter();
            results.push(
                changes
                    .map(|change| change.apply(&mut pages, request.cap, now))
                    .collect(),
            );
        }
        let entries = Entry::of_rows(pages.into_writes(account), RECORD_PAGES);
        if !entries.is_empty() {
            node.append(shard, epoch, entries).await?;
        }
        Ok(results)
    }
}

impl Change {
    fn pages(&self) -> Vec<PageId> {
        match self {
            Self::Take(person, ..) | Self::GiveBack(person, ..) => person.pages().collect(),
            Self::Tidy(page) => vec![*page],
        }
    }

    fn apply(&self, pages: &mut Pages, cap: MarketingCap, now: Timestamp) -> bool {
        pages.remove(self.pages(), |place| !cap.counts(place, now));
        match *self {
            Self::Take(ref person, message, use_by) => {
                if cap.is_reached(
                    pages
                        .places_of(person)
                        .filter(|place| place.message != message),
                    now,
                ) {
                    return false;
                }
                let own = pages
                    .places_of(person)
                    .filter(|place| place.message == message);
                let use_by = own.map(|place| place.use_by).fold(use_by, Ord::max);
                pages.remove(person.pages(), |place| place.message == message);
                pages.add(person, message, use_by);
            }
            Self::GiveBack(ref person, message, use_by) => {
                pages.remove(person.pages(), |place| {
                    place.message == message && place.use_by <= use_by
                });
            }
            Self::Tidy(page) => pages.date_back(page, now),
        }
        true
    }
}
