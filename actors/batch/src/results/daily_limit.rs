//! Finds out whether a batch and other messages compete for Meta's daily limit, or for the daily
//! cap of a number.

use std::time::Duration;

use rustc_hash::FxHashSet;
use zajil_actors_limits::daily_limit::Business;
use zajil_actors_runtime::read_cache::Lifetime;
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::InstanceId;
use zajil_model::instance::pace::DailyCap;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_storage::{Totals, TotalsFilter};
use zajil_tasks::{boxed, try_join_all};

use super::forecast::neighbours::Listed;
use super::outlook::{Outlooks, read_senders};
use crate::Batches;
use crate::rows::counts::unsettled;
use crate::types::BatchError;

impl Batches {
    /// Warns if a draft would have to wait for places that other messages have taken or that other
    /// batches will take first, and if it would leave no places to single messages. `rows` is `None`
    /// if the draft's rows are stored.
    ///
    /// A batch that has started gets no warning, because its own places cannot be told from the
    /// others.
    #[boxed]
    pub async fn used_daily_limit(
        &self,
        record: &BatchRecord,
        rows: Option<u64>,
    ) -> Result<Vec<Problem>, BatchError> {
        if record.text.channel_template.is_none() || record.life().state != BatchState::Draft {
            return Ok(Vec::new());
        }
        let (ports, mut seen) = (&self.0.ports, FxHashSet::default());
        let (mut used, mut unreserved) = (None, None);
        let mut senders = read_senders(record, ports).await?;
        // The number with the smallest reserve decides how much a batch can take of its business.
        senders.sort_by_key(|sender| sender.pace.singles_percent);
        let businesses = senders
            .iter()
            .map(|sender| Business::of(&ports.directory, sender));
        let businesses = Vec::from_iter(businesses);
        let mut neighbours = self.count_neighbours(record, &businesses).await?;
        neighbours.retain(|((other, _), _)| other.text.channel_template.is_some());
        for (instance, &business) in senders.iter().zip(&businesses) {
            if seen.insert(business)
                && let Some(usage) = ports.instances.daily_limit(instance).await
            {
                let rows = match rows {
                    Some(rows) => rows,
                    None => unsettled(&self.counts(record).await?),
                };
                let now = ports.clock.now();
                let others = unsent_rows(&neighbours, &|_, other| other == business, now);
                let taken = usage.taken_at(record.sends_from(now), &others);
                let limit = usage.limit_beside(instance.pace.singles_percent);
                let left = u64::from(limit).saturating_sub(taken);
                if instance.pace.singles_percent == 0 && rows >= left {
                    unreserved =
                        Some(problem::daily_limit_unreserved().for_instance(&instance.name));
                }
                if taken > 0 && rows > left {
                    used = Some(problem::daily_limit_used(taken, usage.limit));
                    break;
                }
            }
        }
        Ok(used.into_iter().chain(unreserved).collect())
    }

    /// Warns if a draft would reach the daily cap of one of its numbers on its first day.
    #[boxed]
    pub async fn reached_daily_cap(
        &self,
        record: &BatchRecord,
        rows: Option<u64>,
    ) -> Result<Option<Problem>, BatchError> {
        let ports = &self.0.ports;
        if record.life().state != BatchState::Draft {
            return Ok(None);
        }
        let mut senders = read_senders(record, ports).await?;
        let shares = senders.len() as u64;
        senders.retain(|sender| sender.pace.daily_cap.is_some());
        if senders.is_empty() {
            return Ok(None);
        }
        let rows = match rows {
            Some(rows) => rows,
            None => unsettled(&self.counts(record).await?),
        };
        let now = ports.clock.now();
        let (rows, start) = (rows.div_ceil(shares), record.sends_from(now));
        let neighbours = self.count_neighbours(record, &[]).await?;
        for (sender, outlook) in &Outlooks::ask_of(ports, record, senders).await.0 {
            let (name, pace) = (&sender.name, &sender.pace);
            let Some(cap) = pace.daily_cap_of_campaigns() else {
                continue;
            };
            let mut others = unsent_rows(&neighbours, &|other, _| other == sender.id, now);
            let day_end = |at| DailyCap::new(pace, None, at).map(|day| day.usage().ends);
            others.retain(|(from, _)| day_end(*from) == day_end(start));
            let ahead: u64 = others.iter().map(|(_, rows)| rows).sum();
            let used = outlook.cap.map_or(0, |usage| usage.at(start).used);
            let left = cap.saturating_sub(used + ahead);
            match pace.singles_percent {
                0 if rows >= left => return Ok(Some(problem::daily_cap_unreserved(name, left))),
                _ if rows > left => return Ok(Some(problem::daily_cap_ahead(name, left))),
                _ => {}
            }
        }
        Ok(None)
    }

    async fn count_neighbours(
        &self,
        record: &BatchRecord,
        businesses: &[Business],
    ) -> Result<Vec<(Listed, Totals)>, BatchError> {
        let found = self.find_neighbours(record, businesses, Lifetime::of(Duration::ZERO));
        let counts = found.await?.into_iter().map(|listed| async move {
            let filter = TotalsFilter::of_batch(&listed.0);
            Ok((listed, self.0.ports.queries.totals(filter).await?))
        });
        try_join_all(Vec::from_iter(counts)).await
    }
}

/// Returns the start of each neighbour, and its unsent rows on the numbers that compete.
fn unsent_rows(
    neighbours: &[(Listed, Totals)],
    competes: &dyn Fn(InstanceId, Business) -> bool,
    now: Timestamp,
) -> Vec<(Timestamp, u64)> {
    let each = neighbours.iter().map(|((other, senders), totals)| {
        let parts = totals.by_instance.iter().filter(|(id, _)| {
            let mut senders = senders.iter();
            senders.any(|(sender, business)| sender.id == *id && competes(*id, *business))
        });
        let rows = parts.map(|(_, counts)| unsettled(counts)).sum();
        (other.sends_from(now), rows)
    });
    each.collect()
}
