//! Lists of batches by state, and their counts. None of these starts the actor of a batch.

use std::cmp::Reverse;

use zajil_model::batch::{BatchRecord, BatchState, Prominence, Sender};
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::people::search::Search;
use zajil_storage::{StatusCounts, StoreError, TotalsFilter};
use zajil_tasks::boxed;

use super::outlook::read_senders;
use crate::Batches;
use crate::definition::store;
use crate::types::BatchError;

/// Batches that one page reads in search of a state or a name. The limit keeps a page quick in an
/// account with many batches.
const MAX_SEARCHED: usize = 1_000;

/// Maximum number of unfinished batches that are read for an account. If there are more, only the
/// newest are read. Accounts have few unfinished
/// batches, because a batch is cancelled after 37 days.
const MAX_UNFINISHED: usize = 1_000;

/// Batches that are read at the same time, so that one request does not flood the database.
pub(crate) const CONCURRENT_READS: usize = 32;

/// Which batches a list shows.
#[derive(Debug)]
pub struct BatchFilter {
    state: Option<BatchState>,
    name: Option<Search>,
}

impl BatchFilter {
    /// `name` is a part of the name. Returns `None` if every batch would match.
    pub fn new(state: Option<BatchState>, name: Option<&str>) -> Option<Self> {
        let name = name.map(Search::new);
        (state.is_some() || name.is_some()).then_some(Self { state, name })
    }

    fn matches(&self, record: &BatchRecord) -> bool {
        self.state.is_none_or(|state| record.life().state == state)
            && self
                .name
                .as_ref()
                .is_none_or(|name| name.is_in_text(&record.name))
    }
}

impl Batches {
    /// Returns up to `limit` batches below an id, newest first, and the id below which more may follow.
    #[boxed]
    pub async fn page(
        &self,
        account: AccountId,
        filter: Option<&BatchFilter>,
        below: Option<BatchId>,
        limit: usize,
    ) -> Result<(Vec<BatchRecord>, Option<BatchId>), StoreError> {
        let read = if filter.is_some() {
            MAX_SEARCHED
        } else {
            limit + 1
        };
        let mut records = store::BATCHES
            .scan(account)
            .reversed()
            .after(below)
            .page(self.store(), read)
            .await?;
        let mut next = records.get(read - 1).map(|last| last.id);
        records.retain(|record| filter.is_none_or(|filter| filter.matches(record)));
        if records.len() > limit {
            records.truncate(limit);
            next = records.last().map(|last| last.id);
        }
        Ok((records, next))
    }

    /// Returns batches that are running, paused or scheduled, or whose start was refused: by
    /// [`Prominence`], then newest first.
    #[boxed]
    pub async fn under_way(
        &self,
        account: AccountId,
        limit: usize,
    ) -> Result<Vec<BatchRecord>, StoreError> {
        let prominence = |record: &BatchRecord| {
            Prominence::of(
                record.life().state,
                record.start_at().is_some(),
                record.pause_cause().is_some() || record.has_refused_start(),
            )
        };
        let mut records = self.unfinished(account).await?;
        records.retain(|record| prominence(record).is_some());
        records.sort_by_key(|record| (prominence(record), Reverse(record.id)));
        records.truncate(limit);
        Ok(records)
    }

    /// Returns the batches that name an instance and have not ended.
    #[boxed]
    pub async fn using(
        &self,
        account: AccountId,
        id: InstanceId,
    ) -> Result<Vec<BatchRecord>, BatchError> {
        let mut records = self.unfinished(account).await?;
        records.retain(|record| record.senders.iter().any(|sender| sender.instance == id));
        Ok(records)
    }

    /// Returns a batch whose recipients still depend on a column of contacts, through a filter.
    #[boxed]
    pub async fn using_column(
        &self,
        account: AccountId,
        column: &str,
    ) -> Result<Option<BatchId>, StoreError> {
        let uses = |record: &BatchRecord| {
            record.may_read_audience()
                && record
                    .checked_parts()
                    .iter()
                    .any(|part| part.filters_contacts_by(column))
        };
        let records = self.active_records(account).await?;
        Ok(records.into_iter().find(uses).map(|record| record.id))
    }

    #[boxed]
    pub async fn deleted_senders(&self, record: &BatchRecord) -> Result<Vec<Sender>, BatchError> {
        let (found, mut deleted) = (
            read_senders(record, &self.0.ports).await?,
            record.senders.clone(),
        );
        deleted.retain(|sender| found.iter().all(|instance| instance.id != sender.instance));
        Ok(deleted)
    }

    /// Reads the batches that have not ended.
    pub(crate) async fn unfinished(
        &self,
        account: AccountId,
    ) -> Result<Vec<BatchRecord>, StoreError> {
        let mut records = self.active_records(account).await?;
        records.retain(|record| record.life().state != BatchState::Finished);
        Ok(records)
    }

    /// Reads the batches that have not ended, or that plan a retry. Skips a damaged row, so that it
    /// hides no other.
    pub(crate) async fn active_records(
        &self,
        account: AccountId,
    ) -> Result<Vec<BatchRecord>, StoreError> {
        let active = store::active(self.store(), Some(account)).await?;
        let newest = active[active.len().saturating_sub(MAX_UNFINISHED)..].iter();
        let keys = Vec::from_iter(newest.map(|(id, _)| store::BATCHES.row(account, *id).key));
        let values = self.store().values(keys.iter().collect()).await?;
        let values = values.iter().flatten();
        Ok(values
            .filter_map(|value| store::BATCHES.decode(value).ok())
            .collect())
    }

    #[boxed]
    pub async fn counts(&self, record: &BatchRecord) -> Result<StatusCounts, StoreError> {
        Ok(self
            .0
            .ports
            .queries
            .totals(TotalsFilter::of_batch(record))
            .await?
            .all)
    }
}
