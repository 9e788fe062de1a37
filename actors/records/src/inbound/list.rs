//! Lists and counts the inbound messages of an account, without reading those that are not shown.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use zajil_actors_runtime::rows::{SCAN_ROWS, read_all};
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::time::Day;
use zajil_storage::{RowStore, StoreError};

use super::tables::{self, ALL_INSTANCES, BY_INSTANCE, MESSAGES, NewestSlots, day_of};
use super::{InboundRecord, earlier, find_all};

#[derive(Clone, Copy, Debug)]
pub struct InboundQuery<'a> {
    pub account: AccountId,
    pub instances: &'a BTreeSet<InstanceId>,
    pub first: Day,
    /// `None` includes messages whose ids are ahead of the clock.
    pub last: Option<Day>,
}

/// Returns at most `limit` messages with ids below `before`, newest first.
pub async fn list(
    store: &dyn RowStore,
    query: InboundQuery<'_>,
    before: Option<MessageId>,
    limit: usize,
) -> Result<Vec<InboundRecord>, StoreError> {
    let mut records = Vec::new();
    for day in query.days(store).await?.into_iter().rev() {
        let missing = limit - records.len();
        if missing == 0 {
            break;
        }
        if before.is_some_and(|before| day_of(before) < day) {
            continue;
        }
        let mut of_day = earlier::list(store, query, day, before, missing).await?;
        of_day.extend(query.of_day(store, day, before, missing).await?);
        of_day.sort_unstable_by_key(|record| Reverse(record.id));
        records.extend(of_day.into_iter().take(missing));
    }
    Ok(records)
}

/// Counts the messages, up to `at_most`.
pub async fn count(
    store: &dyn RowStore,
    query: InboundQuery<'_>,
    at_most: usize,
) -> Result<usize, StoreError> {
    let mut total = 0;
    for day in query.days(store).await? {
        let counts = tables::counts(store, query.account, day).await?;
        let wanted = counts.iter().filter(|(id, _)| query.instances.contains(id));
        let of_day: u64 = wanted.map(|(_, count)| count).sum();
        total = at_most.min(usize::try_from(of_day).map_or(at_most, |count| total + count));
        let earlier = earlier::list(store, query, day, None, at_most - total);
        total += earlier.await?.len();
        if total == at_most {
            break;
        }
    }
    Ok(total)
}

impl InboundQuery<'_> {
    /// Returns the days that may have messages, oldest first.
    async fn days(&self, store: &dyn RowStore) -> Result<Vec<Day>, StoreError> {
        let mut days = tables::days(store, self.account, Some(self.first)).await?;
        days.retain(|day| self.last.is_none_or(|last| *day <= last));
        Ok(days)
    }

    async fn of_day(
        &self,
        store: &dyn RowStore,
        day: Day,
        before: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<InboundRecord>, StoreError> {
        let counts = tables::counts(store, self.account, day).await?;
        let (wanted, others): (Vec<_>, Vec<_>) = counts
            .into_iter()
            .partition(|(id, _)| self.instances.contains(id));
        let others: u64 = others.iter().map(|(_, count)| count).sum();
        // Passing over the messages of other instances, such as a deleted one, may take fewer rows
        // than a page of ids for each further instance.
        if !wanted.is_empty() && others <= (wanted.len() - 1).saturating_mul(limit) as u64 {
            return self.of_all_instances(store, day, before, limit).await;
        }
        let ids_of = |(instance, _)| self.ids_of(store, (instance, day), before, limit);
        let mut ids = read_all(wanted.into_iter().map(ids_of)).await?.concat();
        ids.sort_unstable_by_key(|id| Reverse(*id));
        ids.truncate(limit);
        find_all(store, self.account, &ids).await
    }

    async fn of_all_instances(
        &self,
        store: &dyn RowStore,
        day: Day,
        before: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<InboundRecord>, StoreError> {
        let (key, mut records) = ((self.account, day, ALL_INSTANCES), Vec::new());
        let mut slots = NewestSlots::new(key, before, limit);
        while records.len() < limit
            && let Some(slot) = slots.next(store).await?
        {
            let mut scan = MESSAGES.scan((self.account, slot)).reversed().after(before);
            let mut step = limit - records.len();
            while records.len() < limit
                && let Some(rows) = scan.next(store, step).await?
            {
                for row in &rows {
                    records.extend(Some(row.value()?).filter(|record| {
                        record.message.origin.is_listed()
                            && self.instances.contains(&record.instance)
                    }));
                }
                if rows.len() < step {
                    break;
                }
                step = SCAN_ROWS.min(2 * step);
            }
        }
        records.truncate(limit);
        Ok(records)
    }

    async fn ids_of(
        &self,
        store: &dyn RowStore,
        (instance, day): (InstanceId, Day),
        before: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<MessageId>, StoreError> {
        let (key, mut ids) = ((self.account, day, instance.get()), Vec::new());
        let mut slots = NewestSlots::new(key, before, limit);
        while let Some(slot) = slots.next(store).await? {
            let mut scan = BY_INSTANCE.scan((instance, slot)).reversed().after(before);
            let rows = scan.next(store, limit - ids.len()).await?;
            ids.extend(rows.iter().flatten().filter_map(|row| row.sort()));
            if ids.len() == limit {
                break;
            }
        }
        Ok(ids)
    }
}
