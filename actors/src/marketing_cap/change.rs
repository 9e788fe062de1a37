//! Changes the places of an account on the owner of its shard.
//!
//! One task empties the queue of each account. While it stores a group, the next one forms.

use std::collections::VecDeque;
use std::panic::AssertUnwindSafe;

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::{AccountId, MessageId};
use zajil_model::marketing_cap::MarketingCap;
use zajil_model::time::Timestamp;
use zajil_storage::Entry;

use super::MarketingCaps;
use super::pages::{PageId, Pages, Person};
use crate::runtime::EngineError;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy, traffic_class_of};

/// Number of changes at which a group takes no further request: one read for each partition.
const GROUP_CHANGES: usize = 1_000;

/// Maximum number of waiting requests of an account: four for each of 5,000 numbers.
const MAX_WAITING: usize = 20_000;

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

/// A queue exists while its task runs.
#[derive(Debug, Default)]
pub(super) struct Queues(Mutex<FxHashMap<AccountId, VecDeque<Waiting>>>);

type Waiting = (
    ChangePlaces,
    oneshot::Sender<Result<Vec<bool>, EngineError>>,
);

impl OwnerRequest for ChangePlaces {
    const METHOD: Method = Method(86);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    /// For each change, whether it was made.
    type Response = Result<Vec<bool>, EngineError>;
    type Owner = MarketingCaps;

    async fn execute(self, caps: &MarketingCaps) -> Self::Response {
        let (account, (reply, changed)) = (self.account, oneshot::channel());
        {
            let mut queues = caps.queues.0.lock();
            let queue = queues.entry(account).or_insert_with(|| {
                caps.node.tasks.spawn(caps.clone().empty_queue(account));
                VecDeque::new()
            });
            if queue.len() >= MAX_WAITING {
                return Err(EngineError::unavailable(
                    "too many messages wait for the marketing cap",
                ));
            }
            queue.push_back((self, reply));
        }
        changed.await.unwrap_or(Err(EngineError::OutcomeUnknown))
    }

    fn traffic_class(&self) -> TrafficClass {
        traffic_class_of(self.changes.len() * CHANGE_BYTES)
    }
}

impl MarketingCaps {
    async fn empty_queue(self, account: AccountId) {
        while let Some(group) = self.queues.next_group(account) {
            // After a panic, the queue would be left without a task.
            let stored = AssertUnwindSafe(self.store_group(account, &group))
                .catch_unwind()
                .await;
            let stored = stored.unwrap_or(Err(EngineError::OutcomeUnknown));
            for (index, (_, reply)) in group.into_iter().enumerate() {
                let result = stored.as_ref().map(|results| results[index].clone());
                // The caller may have stopped waiting.
                drop(reply.send(result.map_err(Clone::clone)));
            }
        }
    }

    async fn store_group(
        &self,
        account: AccountId,
        group: &[Waiting],
    ) -> Result<Vec<Vec<bool>>, EngineError> {
        // Get the epoch before the read. The append succeeds only in this epoch, so no other owner
        // can have changed a page in between.
        let (node, shard) = (&self.node, account.shard());
        let epoch = node.open_epoch(shard).await?;
        let wanted = group
            .iter()
            .flat_map(|(request, _)| &request.changes)
            .flat_map(Change::pages)
            .collect();
        let mut pages = Pages::read(&*node.store, account, wanted).await?;
        let (now, mut results) = (node.clock.now(), Vec::new());
        for (request, _) in group {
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

impl Queues {
    /// Removes the queue if nothing waits.
    fn next_group(&self, account: AccountId) -> Option<Vec<Waiting>> {
        let (mut queues, mut group, mut changes) = (self.0.lock(), Vec::new(), 0);
        while changes < GROUP_CHANGES
            && let Some(waiting) = queues.get_mut(&account)?.pop_front()
        {
            changes += waiting.0.changes.len();
            group.push(waiting);
        }
        if group.is_empty() {
            queues.remove(&account);
            return None;
        }
        Some(group)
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
            Self::Tidy(_) => {}
        }
        true
    }
}
