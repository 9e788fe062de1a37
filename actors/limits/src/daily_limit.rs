//! Keeps the [daily limit](zajil_model::instance::first_contacts::business) of businesses, on all nodes.
//!
//! The owner of the account's shard alone changes a count, in groups and through its log. It has
//! the count in memory, so a group needs one append and no read.
//!
//! In a cluster, each node also [holds a block](holdings) of the limit, so that its messages need
//! no answer of that owner. Only near the limit does each group of messages ask the owner.
//!
//! After a crash or an outage, people whose messages were never sent may count for one day.

use std::collections::BTreeMap;
use std::sync::Arc;

pub use change::Counted;
use change::{CountPeople, LoadedCount};
use holdings::Holdings;
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zajil_actors_records::directory::Directory;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::group_queues::{GroupQueues, Request};
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_actors_runtime::shard_router::READ_TIMEOUT;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::Instance;
use zajil_model::instance::first_contacts::{FirstContactUsage, UNLIMITED};
use zajil_model::instance::hold::Hold;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

mod blocks;
pub mod change;
pub mod counted_people;
pub mod holdings;
pub mod journal;
pub mod shares;
pub mod stored;

/// Accounts whose numbers are cached, in up to 120 kB each. Only a new count needs them.
const CACHED_ACCOUNTS: usize = 64;

type Numbers = Arc<[(Business, InstanceId)]>;

#[derive(Clone, Debug)]
pub struct DailyLimits {
    node: Arc<NodeContext>,
    directory: Directory,
    numbers: Arc<ReadCache<AccountId, Numbers>>,
    queues: Arc<GroupQueues<Business, Request<CountPeople, Option<Counted>>>>,
    /// A group takes its count out, and puts it back only if all its changes are stored.
    counts: Arc<Mutex<FxHashMap<Business, LoadedCount>>>,
    holdings: Arc<Holdings>,
}

/// The numbers of an account that have the same business account at their channel. Those of other
/// accounts do not belong to it, because anybody can enter the id of a business account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Business {
    account: AccountId,
    key: u64,
}

impl Business {
    /// A number that names no business account is one by itself.
    pub fn of(directory: &Directory, instance: &Instance) -> Self {
        let id = directory.channels().business_of(instance);
        let key = id.map_or(instance.id.get(), |id| {
            let digest = Sha256::digest(id.as_bytes());
            u64::from_be_bytes(*digest.first_chunk().expect("a digest has 32 bytes"))
        });
        Self {
            account: instance.account,
            key,
        }
    }
}

impl DailyLimits {
    pub fn new(node: Arc<NodeContext>, directory: Directory) -> Self {
        Self {
            numbers: Arc::new(ReadCache::new(
                CACHED_ACCOUNTS,
                Lifetime::SETTINGS,
                &node.clock,
                &node.tasks,
            )),
            node,
            directory,
            holdings: Arc::default(),
            queues: Arc::default(),
            counts: Arc::default(),
        }
    }

    /// Returns the count of an instance's business. `None` if it has no known limit, or its owner
    /// does not say in time.
    #[boxed]
    pub async fn usage(&self, instance: &Instance) -> Option<FirstContactUsage> {
        let counted = self.send(CountPeople::of(Business::of(&self.directory, instance)));
        // The caller itself has to respond within `READ_TIMEOUT`.
        tokio::time::timeout(READ_TIMEOUT / 2, counted)
            .await
            .ok()?
            .ok()?
            .usage
    }

    /// Returns a hold if the count is known to have no place for a single message to a person.
    #[boxed]
    pub async fn hold_of(&self, instance: &Instance, person: u64) -> Option<Hold> {
        let request = CountPeople {
            looks_up: Some(person),
            ..CountPeople::of(Business::of(&self.directory, instance))
        };
        let counted = self.send(request).await.ok()?;
        let usage = counted.usage?;
        (counted.lacks_place && usage.is_full(0)).then(|| Hold::own_limit(usage.frees.0))
    }

    /// Groups instances by their business, and leaves out the businesses that have no limit. If a
    /// channel has not stated the limit of its business account yet, it may have one.
    pub async fn limited<'a>(
        &self,
        instances: &'a [Instance],
    ) -> Result<Vec<Vec<&'a Instance>>, StoreError> {
        let mut businesses: BTreeMap<u64, Vec<&Instance>> = BTreeMap::new();
        for instance in instances {
            let Business { account, key } = Business::of(&self.directory, instance);
            let row = stored::LIMITS.row((account, key), ());
            let limit = row.get(&*self.node.store).await?.flatten();
            if limit.map_or(key != instance.id.get(), |limit| limit != UNLIMITED) {
                businesses.entry(key).or_default().push(instance);
            }
        }
        Ok(businesses.into_values().collect())
    }

    #[boxed]
    pub async fn send(&self, request: CountPeople) -> Result<Counted, EngineError> {
        let shard = request.business.account.shard();
        self.node.shard_router.execute(shard, request, self).await?
    }
}
