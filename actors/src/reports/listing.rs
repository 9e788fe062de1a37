//! Lists messages by the time of their sending, and the rows behind a figure of a batch.

use std::ops::Range;

use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{
    DayFilter, ListFilter, ListRequest, MessageQueries, MessageRecord, StoreError, Totals,
};

use crate::batch::{BatchError, Batches, Retried};

mod merge;

#[derive(derive_more::Debug)]
#[debug("Listing")]
pub struct Listing<'a> {
    pub batches: &'a Batches,
    pub queries: &'a dyn MessageQueries,
    pub account: AccountId,
    pub query: ListingQuery,
    /// Its day is set for each read.
    pub wanted: DayFilter,
    pub totals: Totals,
}

#[derive(Debug)]
pub struct ListingQuery {
    /// Whether the query asks for a status or a result.
    pub has_figure: bool,
    pub batch: Option<BatchId>,
    pub days: Range<Day>,
    pub client_ref: Option<String>,
    pub limit: usize,
    pub cursor: Vec<[u64; 2]>,
}

/// Messages, and the cursor of the next page.
pub type Found = (Vec<MessageRecord>, Option<Vec<[u64; 2]>>);

impl Listing<'_> {
    pub fn total(&self) -> u64 {
        if let Some(buttons) = &self.wanted.last_buttons {
            let taps = self.totals.results.last_taps();
            let wanted = taps.filter(|(button, _)| buttons.contains(button));
            return wanted.map(|(_, count)| count).sum();
        }
        match (&self.wanted.results, self.wanted.failure) {
            (Some(results), _) => results.iter().map(|one| self.totals.results.of(*one)).sum(),
            (None, Some(failure)) => self.totals.failures.of(failure),
            (None, None) => self
                .wanted
                .count(&self.totals.all, self.totals.all_skipped()),
        }
    }

    /// Filters a page in the order of ids, which is the only order that a search has.
    pub async fn by_id(&self, instances: Vec<InstanceId>) -> Result<Found, StoreError> {
        let (query, statuses) = (&self.query, &self.wanted.statuses);
        let filter = ListFilter {
            instances,
            status: statuses.first().copied().filter(|_| statuses.len() == 1),
            batch: query.batch,
            client_ref: query.client_ref.clone(),
            ..ListFilter::default()
        };
        let request = ListRequest::new(filter, query.before(), query.limit);
        let (page, mut shown) = (self.queries.list(request).await?, Vec::new());
        for record in page.messages {
            if self.wanted.matches(&record.state)
                && query.days.contains(&time_of(&record).day())
                && !self.hides(record.chunk.queue.batch()).await?
            {
                shown.push(record);
            }
        }
        Ok((shown, page.next.map(cursor_below)))
    }

    /// Lists each row of a campaign with retries once, with its best outcome.
    pub async fn by_row(
        &self,
        retried: &Retried,
        instance: Option<InstanceId>,
    ) -> Result<Found, BatchError> {
        let wanted = |row: &MessageRecord| {
            self.wanted.matches(&row.state) && instance.is_none_or(|id| row.chunk.instance == id)
        };
        let (batches, query) = (&self.batches, &self.query);
        let page = batches.merged_rows(retried, wanted, query.before(), query.limit);
        let (rows, next) = page.await?;
        Ok((rows, next.map(cursor_below)))
    }

    async fn hides(&self, batch: Option<BatchId>) -> Result<bool, StoreError> {
        let Some(id) = batch.filter(|_| self.query.batch.is_none()) else {
            return Ok(false);
        };
        self.batches.never_started(self.account, id).await
    }
}

impl ListingQuery {
    /// Reads a cursor of [`cursor_below`].
    fn before(&self) -> Option<MessageId> {
        self.cursor.first().and_then(|[_, id]| MessageId::new(*id))
    }
}

pub fn time_of(record: &MessageRecord) -> Timestamp {
    record.left_at().unwrap_or(record.chunk.created_at)
}

fn cursor_below(id: MessageId) -> Vec<[u64; 2]> {
    vec![[0, id.get()]]
}
