//! Copies the totals of days to [rows](super::kept), before retention deletes their messages.
//!
//! A row is replaced and never added to, and counts only once [`KEPT_DAYS`] covers its day. That is
//! written last. So a crash, or another node that copies at the same time, changes no figure.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use zajil_model::id::{AccountId, InstanceId};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::query::Breakdown;
use zajil_storage::{RowStore, StoreError, WriteResult};
use zajil_tasks::boxed;

use super::kept::{
    BLOCK_DAYS, BLOCKS, BUCKETS, DATED_BLOCKS, DATED_DAYS, DAYS, KEPT_DAYS, KeptDays, PAGE_ROWS,
    SIMULATED, block_of,
};
use super::{Calendar, Reports};
use crate::batch::BatchError;
use crate::directory::stored_accounts;
use crate::rows::{Scan, ToBytes, TypedRow, bucket_of};

/// Totals are copied this long before their messages may be deleted, because the clocks of nodes
/// differ. Even with the shortest retention, a batch has ended a week before.
const NOTICE: Duration = Duration::from_secs(86_400);

/// The store deletes messages in whole weeks, counted from 1970. Their days and batches are copied
/// no earlier than that needs, because a message can get results as long as it exists.
const DELETED_DAYS: i32 = 7;

/// Days for which totals outlive their messages: three years, and the week in which those are
/// deleted together, with a week to spare.
const OUTLIVE_DAYS: i32 = 1_110;

/// Retention waits for unsettled messages until this many days have begun. After a long stop, they
/// expire within minutes, so only a wrong count is still there then.
const PATIENCE_DAYS: i32 = 2;

/// Each read passes the counts of all days that the store has, so a week is read at once.
const DAYS_IN_A_READ: usize = 7;

impl Reports {
    /// Call this before the messages from before `oldest_kept` are deleted. Each node covers all
    /// accounts, because its shards can have messages of any batch.
    ///
    /// Returns the time before which messages may be deleted. It is earlier than `oldest_kept` if
    /// the totals of a day are not final yet.
    #[boxed]
    pub async fn keep_totals(&self, oldest_kept: Timestamp) -> Result<Timestamp, BatchError> {
        let (until, mut deletable) = (oldest_kept + NOTICE, oldest_kept);
        let end = Day(until.day().0 - until.day().0.rem_euclid(DELETED_DAYS));
        for account in stored_accounts(self.store()).await? {
            self.batches.keep_totals(account.id, end.start()).await?;
            let copied_until = self.keep_days(account.id, end).await?;
            if copied_until < end {
                tracing::info!(account = %account.id, "retention waits for old messages to expire");
                deletable = deletable.min(copied_until.start());
            }
        }
        Ok(deletable)
    }

    /// Copies the days before `end`. Returns the first day that is not copied, which is an earlier
    /// one while it has unsettled messages.
    #[boxed]
    pub(super) async fn keep_days(&self, account: AccountId, end: Day) -> Result<Day, StoreError> {
        let (row, today) = (KEPT_DAYS.row(account, ()), self.today());
        loop {
            let version = row.get_bytes(self.store()).await?;
            let intact = row.decode(&version).unwrap_or(None);
            let stored = if intact.is_none() && version.is_some() {
                tracing::warn!(%account, "the list of days with totals is damaged, and is rebuilt");
                self.days_with_rows(account, today).await?
            } else {
                intact
            };
            let mut kept = stored.unwrap_or_default().at(today);
            if stored.is_none() {
                let earlier = self.deleted_by_earlier_version(account).await?;
                // If another node has begun to delete meanwhile, its days would count twice.
                if row.get_bytes(self.store()).await? != version {
                    continue;
                }
                kept.first = end;
                for ((day, bucket), totals) in &earlier {
                    self.put_day(account, *day, *bucket, totals).await?;
                    kept.first = kept.first.min(*day);
                }
                // The retention may have been shorter then.
                let last = earlier.keys().next_back();
                let end = last.map_or(end, |(day, _)| end.max(Day(day.0 + 1)));
                self.copy_days(account, &mut kept, end, today).await?;
            } else if kept.end < end {
                self.copy_days(account, &mut kept, end, today).await?;
            }
            self.delete_old_blocks(account, &mut kept).await?;
            if intact == Some(kept) {
                return Ok(kept.end);
            }
            let write = row.replace(version, &kept);
            // After a conflict, another node has made progress.
            if self.store().write(vec![write]).await? == WriteResult::Applied {
                return Ok(kept.end);
            }
        }
    }

    #[boxed]
    async fn copy_days(
        &self,
        account: AccountId,
        kept: &mut KeptDays,
        wanted_end: Day,
        today: Day,
    ) -> Result<(), StoreError> {
        let buckets = self.buckets(account).await?;
        let may_wait = |since: Day| (since.0..since.0 + PATIENCE_DAYS).contains(&today.0);
        let (mut end, mut found) = (wanted_end, BTreeSet::new());
        for (bucket, instances) in &buckets {
            let totals = self
                .stored_by_acceptance(instances, kept.end..end, &[])
                .await?;
            for (day, figures) in totals.parts() {
                found.insert((day, *bucket));
                if figures.unsettled() > 0 && kept.waits_since.is_none_or(may_wait) {
                    end = end.min(day);
                }
            }
        }
        found.retain(|(day, _)| *day < end);
        for (bucket, instances) in &buckets {
            let own = found.iter().filter(|(_, of)| of == bucket);
            let days = Vec::from_iter(own.map(|(day, _)| *day));
            for days in days.chunks(DAYS_IN_A_READ) {
                self.copy_together(account, *bucket, instances, days)
                    .await?;
                kept.first = kept.first.min(days[0]);
            }
        }
        let mut block = block_of(kept.end.max(kept.first));
        while block.0 + BLOCK_DAYS <= end.0 {
            self.sum_up(account, block).await?;
            block.0 += BLOCK_DAYS;
        }
        kept.end = end;
        kept.waits_since = (end < wanted_end).then_some(kept.waits_since.unwrap_or(today));
        Ok(())
    }

    /// Copies some days with messages, which are in ascending order.
    #[boxed]
    async fn copy_together(
        &self,
        account: AccountId,
        bucket: u16,
        instances: &[InstanceId],
        days: &[Day],
    ) -> Result<(), StoreError> {
        let span = days[0]..Day(days[days.len() - 1].0 + 1);
        let together = self
            .stored_by_acceptance(instances, span.clone(), days)
            .await?;
        for &day in days {
            let mut totals = together.of_day(day);
            // One day may have few enough batches to list them all.
            if totals.listed_from.is_some() {
                let alone = day..Day(day.0 + 1);
                totals = self.stored_by_acceptance(instances, alone, days).await?;
            }
            self.put_day(account, day, bucket, &totals).await?;
        }
        let mut settled = together;
        settled.take_unsettled();
        if self.stored_by_counted_day(instances, span).await?.by_origin != settled.by_origin {
            for &day in days {
                self.copy_dated(account, bucket, instances, day).await?;
            }
        }
        Ok(())
    }

    /// Copies the messages of one day of acceptance, if any of them counts on a later day.
    #[boxed]
    async fn copy_dated(
        &self,
        account: AccountId,
        bucket: u16,
        instances: &[InstanceId],
        accepted: Day,
    ) -> Result<(), StoreError> {
        let alone = accepted..Day(accepted.0 + 1);
        let totals = self.stored_by_counted_day(instances, alone).await?;
        let mut days = BTreeSet::from_iter(totals.by_origin.keys().map(|(_, day)| *day));
        days.insert(accepted);
        if days.len() > 1 {
            for day in days {
                let row = DATED_DAYS.row((account, block_of(day)), (day, (bucket, accepted)));
                self.put_unless_fewer(&row, &totals.of_day(day)).await?;
            }
        }
        Ok(())
    }

    async fn stored_by_acceptance(
        &self,
        instances: &[InstanceId],
        days: Range<Day>,
        kept_apart: &[Day],
    ) -> Result<Breakdown, StoreError> {
        Ok(self
            .stored(instances, days, None, kept_apart)
            .await?
            .breakdown)
    }

    async fn stored_by_counted_day(
        &self,
        instances: &[InstanceId],
        accepted: Range<Day>,
    ) -> Result<Breakdown, StoreError> {
        // The clock of another node may have reached the next day.
        let kept_apart = Vec::from_iter((accepted.start.0..self.today().0 + 2).map(Day));
        let days = accepted.start..Day(i32::MAX);
        let totals = self.stored(instances, days, Some(accepted), &kept_apart);
        Ok(totals.await?.breakdown)
    }

    async fn buckets(
        &self,
        account: AccountId,
    ) -> Result<BTreeMap<u16, Vec<InstanceId>>, StoreError> {
        let mut buckets = BTreeMap::<u16, Vec<InstanceId>>::new();
        for (id, is_simulated) in self.directory.simulated_ever(account).await? {
            let bucket = if is_simulated {
                SIMULATED
            } else {
                bucket_of(id.get(), BUCKETS)
            };
            buckets.entry(bucket).or_default().push(id);
        }
        Ok(buckets)
    }

    async fn put_day(
        &self,
        account: AccountId,
        day: Day,
        bucket: u16,
        totals: &Breakdown,
    ) -> Result<(), StoreError> {
        let row = DAYS.row((account, block_of(day)), (day, bucket));
        self.put_unless_fewer(&row, totals).await
    }

    async fn sum_up(&self, account: AccountId, block: Day) -> Result<(), StoreError> {
        let accepted = self.sums_of(account, block, Calendar::Accepted).await?;
        for (bucket, sum) in &accepted {
            let row = BLOCKS.row((account, block), *bucket);
            self.put_unless_fewer(&row, sum).await?;
        }
        for (bucket, sum) in self.sums_of(account, block, Calendar::Sent).await? {
            if accepted.get(&bucket) != Some(&sum) {
                let row = DATED_BLOCKS.row((account, block), bucket);
                self.put_unless_fewer(&row, &sum).await?;
            }
        }
        Ok(())
    }

    async fn sums_of(
        &self,
        account: AccountId,
        block: Day,
        calendar: Calendar,
    ) -> Result<BTreeMap<u16, Breakdown>, StoreError> {
        let mut sums = BTreeMap::<u16, Breakdown>::new();
        let mut add = |bucket: u16, of_day: Breakdown| {
            sums.entry(bucket).or_default().add(&of_day, &[block]);
        };
        let days = block..Day(block.0 + BLOCK_DAYS);
        self.visit_days(account, days, calendar, &mut add).await?;
        Ok(sums)
    }

    /// A slow node may have counted after another one began to delete, and then has fewer messages.
    async fn put_unless_fewer(
        &self,
        row: &TypedRow<Breakdown>,
        totals: &Breakdown,
    ) -> Result<(), StoreError> {
        loop {
            let version = row.get_bytes(self.store()).await?;
            let earlier = row.decode(&version).unwrap_or(None);
            if earlier.is_some_and(|earlier| earlier == *totals || size(&earlier) > size(totals)) {
                return Ok(());
            }
            let write = row.replace(version, totals);
            if self.store().write(vec![write]).await? == WriteResult::Applied {
                return Ok(());
            }
        }
    }

    #[boxed]
    async fn delete_old_blocks(
        &self,
        account: AccountId,
        kept: &mut KeptDays,
    ) -> Result<(), StoreError> {
        let store = self.store();
        while block_of(kept.first).0 + BLOCK_DAYS + OUTLIVE_DAYS <= kept.end.0 {
            let block = block_of(kept.first);
            delete_rows(store, DAYS.scan((account, block))).await?;
            delete_rows(store, DATED_DAYS.scan((account, block))).await?;
            for sums in [&BLOCKS, &DATED_BLOCKS] {
                delete_rows(store, sums.scan((account, block))).await?;
            }
            kept.first = Day(block.0 + BLOCK_DAYS);
        }
        Ok(())
    }
}

async fn delete_rows<S: ToBytes>(
    store: &dyn RowStore,
    mut scan: Scan<S, Breakdown>,
) -> Result<(), StoreError> {
    while let Some(rows) = scan.next(store, PAGE_ROWS).await? {
        let deletions = Vec::from_iter(rows.into_iter().map(|row| row.delete()));
        store.write(deletions).await?;
    }
    Ok(())
}

/// A day can have charges without messages.
fn size(totals: &Breakdown) -> u64 {
    let parts = totals.by_origin.values();
    parts.map(|part| part.total() + part.results.billed()).sum()
}
