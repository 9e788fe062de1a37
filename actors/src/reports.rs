//! The one source for the figures of a period, also of days whose messages are deleted.
//!
//! The store counts messages by day as long as it has them. Before retention deletes a day, its
//! totals are copied to rows, which exports and carry-overs also take. One stored day divides the
//! two: messages that were accepted earlier are read only from the rows, and all others only from
//! the store. So no message counts twice, however far the retention of each shard has come.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use zajil_model::id::{AccountId, InstanceId};
use zajil_model::reports::period::Period;
use zajil_model::time::Day;
use zajil_storage::query::{Breakdown, Origin};
use zajil_storage::{RowStore, StoreError, TotalsFilter};
use zajil_tasks::boxed;

use crate::batch::Batches;
use crate::directory::Directory;
use crate::runtime::context::NodeContext;

pub mod campaigns;
mod copy;
mod earlier;
pub mod kept;
pub mod listing;

#[derive(Clone, derive_more::Debug)]
#[debug("Reports")]
pub struct Reports {
    pub(crate) node: Arc<NodeContext>,
    pub(crate) batches: Batches,
    pub(crate) directory: Directory,
}

/// Selects messages by their instance and their UTC day.
#[derive(Clone, Debug)]
pub struct PeriodQuery {
    pub account: AccountId,
    /// The instances whose messages count, including those that were deleted.
    pub instances: Vec<InstanceId>,
    pub scope: PeriodScope,
    pub from: Option<Day>,
    /// The day after the last one that counts.
    pub to: Option<Day>,
    /// The days on which a price has changed, in ascending order.
    pub price_changes: Vec<Day>,
}

/// Says what the instances of a query stand for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeriodScope {
    /// The instances are all of the account, so each batch keeps its own figures after retention.
    All,
    /// The whole account without its simulated instances.
    Real,
    /// Only these instances. Their deleted messages have no batch in the result. Unless `by_day` is
    /// set, those may also count on another day with the same prices, which is quicker to read.
    Listed { by_day: bool },
}

/// The messages of a period as people count them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SentTotals {
    /// Each message on its own [days](zajil_model::message::lifecycle::CountedDays).
    pub breakdown: Breakdown,
    /// All messages that have not left. They belong to no period.
    pub waiting: BTreeMap<Origin, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Calendar {
    Accepted,
    Sent,
}

impl PeriodQuery {
    #[must_use]
    pub fn during(&self, period: Period) -> Self {
        Self {
            from: Some(period.from),
            to: Some(period.to),
            ..self.clone()
        }
    }

    fn days(&self) -> Range<Day> {
        self.from.unwrap_or(Day(0))..self.to.unwrap_or(Day(i32::MAX))
    }
}

impl Reports {
    /// Counts the messages that were accepted in a period, whether or not they have left.
    #[boxed]
    pub async fn accepted(&self, query: &PeriodQuery) -> Result<Breakdown, StoreError> {
        Ok(self.count(query, Calendar::Accepted).await?.breakdown)
    }

    /// Counts the messages that have left or ended in a period, and those that were billed in it.
    #[boxed]
    pub async fn sent(&self, query: &PeriodQuery) -> Result<SentTotals, StoreError> {
        let mut totals = self.count(query, Calendar::Sent).await?;
        // Only rows that were copied by acceptance have such messages.
        for (origin, count) in totals.breakdown.take_unsettled() {
            totals.waiting.entry(origin).or_insert(count);
        }
        Ok(totals)
    }

    async fn count(
        &self,
        query: &PeriodQuery,
        calendar: Calendar,
    ) -> Result<SentTotals, StoreError> {
        let Range { start, end } = query.days();
        let mut kept = self.kept_days(query, calendar).await?;
        let mut totals = loop {
            let dated_among = (calendar == Calendar::Sent).then_some(kept.end..end);
            let (instances, days) = (&query.instances, start.max(kept.end)..end);
            let counted = self.stored(instances, days, dated_among, &query.price_changes);
            let counted = counted.await?;
            // Messages are deleted only after this row has changed.
            let before = kept.end;
            kept = self.kept_days(query, calendar).await?;
            if kept.end == before {
                break counted;
            }
        };
        self.add_kept(&mut totals.breakdown, query, calendar, kept)
            .await?;
        Ok(totals)
    }

    /// Counts the messages that the store still has. See [`TotalsFilter::dated_among`].
    async fn stored(
        &self,
        instances: &[InstanceId],
        days: Range<Day>,
        dated_among: Option<Range<Day>>,
        price_changes: &[Day],
    ) -> Result<SentTotals, StoreError> {
        if days.is_empty() {
            return Ok(SentTotals::default());
        }
        let filter = TotalsFilter {
            instances: instances.to_vec(),
            from: Some(days.start),
            to: Some(days.end),
            breakdown: Some(price_changes.to_vec()),
            dated_among,
            ..TotalsFilter::default()
        };
        let totals = self.node.queries.totals(filter).await?;
        Ok(SentTotals {
            breakdown: *totals.breakdown.unwrap_or_default(),
            waiting: totals.waiting,
        })
    }

    fn store(&self) -> &dyn RowStore {
        &*self.node.store
    }

    fn today(&self) -> Day {
        self.node.clock.now().day()
    }
}
