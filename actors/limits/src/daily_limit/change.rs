//! Changes the count of a business on the owner of its account's shard.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::rows::Period;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::id::{Epoch, MessageId};
use zajil_model::instance::first_contacts::block::{Block, BlockId};
use zajil_model::instance::first_contacts::business::{BusinessCount, Contact};
use zajil_model::instance::first_contacts::{COUNTED_FOR, FirstContactUsage, UNLIMITED};
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::Entry;

use super::stored::{self, Changed};
use super::{Business, DailyLimits};

/// Maximum number of rows in one append: more than a group has, and about 150 kB.
const APPEND_ROWS: usize = 2_000;

/// Each change has the hash of a person, a message, and the time by which the message must be sent.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Change {
    /// The last value is the percentage of the limit that this message must leave to other
    /// messages.
    Take(u64, MessageId, Timestamp, u8),
    GiveBack(u64, MessageId, Timestamp),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum BlockChange {
    /// The last value is the percentage of the limit that the block must leave to single messages.
    Reserve(BlockId, u8),
    /// The node spends this block no more.
    Return(BlockId),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Counted {
    /// For each change, whether it was made.
    pub made: Vec<bool>,
    pub usage: Option<FirstContactUsage>,
    /// Whether a refused message may still get a place, because a node has not returned its block.
    pub awaits_blocks: bool,
    pub block: Option<Block>,
    /// Whether the person who was looked up would be refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_place: bool,
}

#[derive(Debug)]
pub(super) struct LoadedCount {
    pub(super) count: BusinessCount,
    /// When the journals of all blocks were last read.
    pub(super) journals_read_at: Option<Mono>,
    epoch: Epoch,
    used_at: Timestamp,
    periods: BTreeSet<Period>,
}

owner_request!(
    /// Counts people toward the daily limit of a business, or frees their places.
    pub struct CountPeople {
        pub business: Business,
        /// The limit, if the channel has stated it to the present actor of the asking instance.
        pub stated: Option<u32>,
        /// The limit or share of an earlier actor. It applies if no other is known.
        pub saved: Option<u32>,
        pub changes: Vec<Change>,
        pub block: Option<BlockChange>,
        /// The hash of a person who takes no place yet.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub looks_up: Option<u64>,
    }

    #[number(87)]
    #[retry(Always)]
    #[traffic(BySize)]
    async fn execute(self, limits: &DailyLimits) -> Result<Counted, EngineError> {
        let (business, changes) = (self.business, self.changes.len());
        loop {
            let (owner, queues) = (limits.clone(), &limits.queues);
            let store = move |group| owner.clone().store_group(business, group);
            let answer = queues.submit(&limits.node.tasks, business, changes, self.clone(), store);
            if let Some(counted) = answer.await? {
                return Ok(counted);
            }
        }
    }
);

impl DailyLimits {
    /// Frees the memory of counts that are empty by now, or have another owner.
    pub fn forget_unused(&self, now: Timestamp) {
        self.counts.lock().retain(|business, loaded| {
            now < loaded.used_at + COUNTED_FOR
                && self.node.clocks.epoch(business.account.shard()) == Some(loaded.epoch)
        });
        self.holdings.forget_unused(self.node.clock.mono());
    }

    /// A request gets no answer if more of the journals has to be counted for it.
    async fn store_group(
        self,
        business: Business,
        group: Vec<CountPeople>,
    ) -> Result<Vec<Option<Counted>>, EngineError> {
        // An append succeeds only in the epoch of the read, so no other owner has counted since.
        let (node, shard) = (&self.node, business.account.shard());
        let (epoch, now) = (node.open_epoch(shard).await?, node.clock.now());
        let loaded = self.counts.lock().remove(&business);
        let (count, journals_read_at, periods) = match loaded.filter(|one| one.epoch == epoch) {
            Some(loaded) => (Some(loaded.count), loaded.journals_read_at, loaded.periods),
            None => {
                let stored = stored::read(&*node.store, business, now).await?;
                (stored, None, BTreeSet::new())
            }
        };
        let stored_limit = count.as_ref().map(|count| count.limit);
        let mut changed = Changed::default();
        let count = match count {
            Some(count) => count,
            None if group.iter().all(CountPeople::only_reads) => {
                return Ok(vec![Some(Counted::default()); group.len()]);
            }
            None if group[0].stated == Some(UNLIMITED) => BusinessCount::default(),
            None => Box::pin(self.join_shares(business, &mut changed)).await?,
        };
        let stored_blocks = count.blocks.clone();
        let mut loaded = LoadedCount {
            count,
            journals_read_at,
            epoch,
            used_at: now,
            periods,
        };
        let answers = Box::pin(self.decide(business, &group, &mut loaded, &mut changed)).await?;
        let (count, periods) = (&loaded.count, &mut loaded.periods);
        let mut rows = changed.into_rows(business).with_periods(periods);
        // After the people, because this row says how far the journals are counted.
        if stored_blocks != count.blocks {
            rows.push(stored::blocks_row(business, &count.blocks));
        }
        // Last, because this row also says that the shares are joined.
        if stored_limit != Some(count.limit) {
            rows.push(stored::limit_row(business, count.limit));
        }
        for entry in Entry::of_rows(rows, APPEND_ROWS) {
            node.append(shard, epoch, vec![entry]).await?;
        }
        // A carry-over changes the stored count, so it is read each time while sending is on hold.
        if !node.is_sending_held() {
            self.counts.lock().insert(business, loaded);
        }
        Ok(answers)
    }

    async fn decide(
        &self,
        business: Business,
        group: &[CountPeople],
        loaded: &mut LoadedCount,
        changed: &mut Changed,
    ) -> Result<Vec<Option<Counted>>, EngineError> {
        let (count, now) = (&mut loaded.count, loaded.used_at);
        for request in group {
            count.limit = request.stated.or(count.limit).or(request.saved);
        }
        count.advance(now);
        let are_ready = self.settle_blocks(business, group, loaded, changed).await?;
        let count = &mut loaded.count;
        let mut answers = Vec::new();
        for (request, is_ready) in group.iter().zip(are_ready) {
            answers.push(is_ready.then(|| request.apply(count, changed, now)));
        }
        for (request, answer) in group.iter().zip(&mut answers) {
            if let (Some(BlockChange::Reserve(id, kept_percent)), Some(answer)) =
                (request.block, answer)
            {
                let nodes = self.node.ownership.nodes().len() as u32;
                answer.block = count.grant(id, kept_percent, nodes, now);
            }
        }
        Ok(answers)
    }
}

impl CountPeople {
    /// Returns a request that only reads the count.
    pub const fn of(business: Business) -> Self {
        Self {
            business,
            stated: None,
            saved: None,
            changes: Vec::new(),
            block: None,
            looks_up: None,
        }
    }

    pub(super) const fn only_reads(&self) -> bool {
        self.stated.is_none() && self.changes.is_empty() && self.block.is_none()
    }

    pub(super) const fn reserves(&self) -> bool {
        matches!(self.block, Some(BlockChange::Reserve(..)))
    }

    fn apply(&self, count: &mut BusinessCount, changed: &mut Changed, now: Timestamp) -> Counted {
        let made = self.changes.iter().map(|change| match *change {
            Change::Take(person, message, use_by, kept_percent) => {
                let is_admitted = count.admits(person, kept_percent, now);
                let contact = Contact {
                    use_by,
                    only_message: Some(message),
                };
                if is_admitted && let Some(contact) = count.count(person, contact) {
                    changed.put(person, contact);
                }
                is_admitted
            }
            Change::GiveBack(person, message, use_by) => {
                let freed = count.give_back(person, message, use_by);
                freed
                    .inspect(|contact| changed.remove(person, *contact))
                    .is_some()
            }
        });
        Counted {
            made: made.collect(),
            usage: count.usage(now),
            awaits_blocks: !count.blocks.is_empty(),
            block: None,
            lacks_place: self
                .looks_up
                .is_some_and(|person| !count.admits(person, 0, now)),
        }
    }
}
