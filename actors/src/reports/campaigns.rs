//! Groups the messages of a period by campaign. A retry counts for the batch that it repeats, as on
//! the page of that batch.

use std::collections::{BTreeMap, BTreeSet};

use zajil_model::batch::BatchRecord;
use zajil_model::batch::retry::RetryOf;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::message::lifecycle::Status;
use zajil_model::reports::results::{AttemptCounts, not_reached};
use zajil_model::time::Day;
use zajil_storage::StoreError;
use zajil_storage::query::{Breakdown, Figures, Origin};

use super::Reports;

/// Batches that are in memory at a time. One can name thousands of instances.
const READ_TOGETHER: usize = 100;

/// Some messages, and a day that has the prices of the day on which they count.
pub type DatedFigures<'a> = (Day, &'a Figures);

/// What a report needs of the batches that it names.
#[derive(Debug)]
pub struct Campaigns(BTreeMap<BatchId, Heading>);

#[derive(Debug)]
pub struct Row<'a> {
    pub id: Option<BatchId>,
    pub name: String,
    pub has_started: bool,
    pub is_single_messages: bool,
    pub parts: Vec<DatedFigures<'a>>,
    pub not_reached: u64,
}

#[derive(Debug)]
struct Heading {
    name: String,
    has_started: bool,
    retry_of: Option<RetryOf>,
}

/// The messages of a campaign. Its attempts are in the order of their ids, so the oldest is first.
#[derive(Default)]
struct Attempts<'a> {
    parts: Vec<DatedFigures<'a>>,
    counts: BTreeMap<Origin, AttemptCounts>,
}

impl Reports {
    /// Also reads the batches that these retry. Leaves out those that `may_see` refuses.
    pub async fn campaigns(
        &self,
        account: AccountId,
        batches: BTreeSet<BatchId>,
        may_see: &(dyn Fn(&BatchRecord) -> bool + Sync),
    ) -> Result<Campaigns, StoreError> {
        let (mut found, mut wanted) = (BTreeMap::new(), Vec::from_iter(batches.iter().copied()));
        let mut asked = batches;
        while !wanted.is_empty() {
            let ids = wanted.split_off(wanted.len().saturating_sub(READ_TOGETHER));
            let records = self.batches.records(account, ids).await?;
            for record in records.into_iter().filter(may_see) {
                let source = record.retry_of.map(|retry| retry.batch);
                wanted.extend(source.filter(|id| asked.insert(*id)));
                let heading = Heading {
                    has_started: record.life().started_at.is_some(),
                    retry_of: record.retry_of,
                    name: record.name,
                };
                found.insert(record.id, heading);
            }
        }
        Ok(Campaigns(found))
    }
}

impl Campaigns {
    /// Whether these are the messages of a batch that has not started.
    pub fn is_draft(&self, origin: Origin) -> bool {
        self.heading(origin).is_some_and(|batch| !batch.has_started)
    }

    /// Returns the campaigns, newest first, then the unlisted ones together, and then the single
    /// messages. Every message is in exactly one row. People who are `waiting` for a retry do not
    /// count as not reached.
    pub fn rows<'a>(&self, totals: &'a Breakdown, waiting: &BTreeMap<Origin, u64>) -> Vec<Row<'a>> {
        let mut by_campaign = BTreeMap::<Origin, Attempts<'_>>::new();
        for ((origin, day), figures) in &totals.by_origin {
            let attempts = by_campaign
                .entry(self.campaign_of(*origin, totals))
                .or_default();
            attempts.parts.push((*day, figures));
            if let Some(counts) = self.add_messages(attempts, *origin, figures.total()) {
                counts.lost += figures.lost();
                counts.unknown += figures.counts[Status::Unknown as usize];
                counts.cancelled += figures.counts[Status::Cancelled as usize];
            }
        }
        for (origin, count) in waiting {
            if let Some(attempts) = by_campaign.get_mut(&self.campaign_of(*origin, totals)) {
                self.add_messages(attempts, *origin, *count);
            }
        }
        let rows = by_campaign.into_iter().rev();
        rows.map(|(origin, attempts)| self.row(origin, attempts))
            .collect()
    }

    /// Adds messages to an attempt, and returns its counts. A retry counts from its start, so that a
    /// failure does not look mended by a mere draft.
    fn add_messages<'c>(
        &self,
        attempts: &'c mut Attempts<'_>,
        origin: Origin,
        messages: u64,
    ) -> Option<&'c mut AttemptCounts> {
        let retry_of = self.heading(origin).and_then(|batch| batch.retry_of);
        if retry_of.is_some() && self.is_draft(origin) {
            return None;
        }
        let counts = attempts.counts.entry(origin).or_default();
        (counts.messages, counts.retry_of) = (counts.messages + messages, retry_of);
        Some(counts)
    }

    fn row<'a>(&self, origin: Origin, attempts: Attempts<'a>) -> Row<'a> {
        let (heading, counts) = (self.heading(origin), attempts.counts.into_iter());
        Row {
            id: origin.batch(),
            name: heading.map(|first| first.name.clone()).unwrap_or_default(),
            has_started: heading.is_some_and(|first| first.has_started),
            is_single_messages: origin == Origin::Single,
            parts: attempts.parts,
            not_reached: match origin {
                Origin::Batch(_) => {
                    let batches = counts.filter_map(|(origin, one)| Some((origin.batch()?, one)));
                    not_reached(&Vec::from_iter(batches))
                }
                Origin::Single | Origin::Unlisted => counts.map(|(_, one)| one.lost).sum(),
            },
        }
    }

    fn campaign_of(&self, origin: Origin, totals: &Breakdown) -> Origin {
        origin.batch().map_or(origin, |id| {
            let first = self.first_batch(id).filter(|first| totals.lists(*first));
            first.map_or(Origin::Unlisted, Origin::Batch)
        })
    }

    fn first_batch(&self, mut id: BatchId) -> Option<BatchId> {
        while let Some(retry) = self.0.get(&id)?.retry_of {
            id = retry.batch;
        }
        Some(id)
    }

    fn heading(&self, origin: Origin) -> Option<&Heading> {
        self.0.get(&origin.batch()?)
    }
}

impl Row<'_> {
    /// Puts the people who were not reached on the last days with losses, because a retry repairs
    /// earlier ones.
    pub fn not_reached_by_day(&self) -> impl Iterator<Item = (Day, u64)> {
        let (mut parts, mut left) = (self.parts.clone(), self.not_reached);
        parts.sort_by_key(|(day, _)| *day);
        parts.into_iter().rev().map(move |(day, figures)| {
            let count = figures.lost().min(left);
            left -= count;
            (day, count)
        })
    }
}
