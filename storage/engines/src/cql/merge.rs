//! Queries over several shards: totals, lists of ids, and messages by id.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use zajil_model::id::{InstanceId, MessageId, Shard};
use zajil_storage::{ListRequest, Result, Totals, TotalsFilter};

use super::CqlStore;
use super::shard::ShardProjection;
use crate::projection::key;

/// Maximum number of shards that one call reads at once. Each read uses a blocking thread, and
/// other calls need threads, too.
const MAX_SHARD_READS: usize = 16;

/// Messages that a list examines at least when it first reads a shard. A page has few messages from
/// each of many shards.
const FIRST_EFFORT: usize = 16;

/// Each further read of a shard examines this many times more, so that a rare status takes few.
const EFFORT_GROWTH: usize = 4;

impl CqlStore {
    /// Returns the results of the queries in their order.
    pub(super) async fn read_each<T, Q>(&self, queries: Vec<(Shard, Q)>) -> Result<Vec<T>>
    where
        T: Send + 'static,
        Q: FnOnce(&ShardProjection) -> Result<T> + Clone + Send + 'static,
    {
        let reads = Vec::from_iter(
            queries
                .into_iter()
                .map(|(shard, query)| self.read(shard, query)),
        );
        stream::iter(reads)
            .buffered(MAX_SHARD_READS)
            .try_collect()
            .await
    }

    pub(super) async fn merge_totals(&self, mut filter: TotalsFilter) -> Result<Totals> {
        let (ordered, mut queries) = (std::mem::take(&mut filter.instances), Vec::new());
        for (shard, instances) in by_shard(&ordered) {
            let part = TotalsFilter {
                instances,
                ..filter.clone()
            };
            queries.push((shard, move |projection: &ShardProjection| {
                projection.totals(&part)
            }));
        }
        Ok(Totals::merge(self.read_each(queries).await?, &ordered))
    }

    /// Restricts a search by recipient to what the index of people names.
    pub(super) async fn narrowed(&self, mut request: ListRequest) -> Result<ListRequest> {
        let shared = Arc::clone(&self.shared);
        self.run(async move {
            shared
                .narrow_to_person(&mut request)
                .await
                .map(|()| request)
        })
        .await
    }

    /// Asks each shard where its matches may begin. Then reads those that begin highest, in growing
    /// steps, until no shard can have a newer match than the last one of the list.
    pub(super) async fn merge_ids(&self, mut request: ListRequest) -> Result<Vec<MessageId>> {
        let shards = by_shard(&std::mem::take(&mut request.filter.instances));
        let candidates = std::mem::take(&mut request.filter.candidates);
        let skip = request.include_skipped();
        let first_effort = FIRST_EFFORT.max(request.limit / shards.len().max(1));
        let before = request.before.unwrap_or_else(key::highest);
        let mut steps = Vec::from_iter(shards.keys().map(|shard| (before, *shard, 0_usize)));
        let (mut ids, mut unread) = (BTreeSet::new(), BTreeSet::new());
        while !steps.is_empty() {
            let mut queries = Vec::new();
            for &(before, shard, effort) in &steps {
                let mut part = request.clone();
                (part.before, part.filter.instances) = (Some(before), shards[&shard].clone());
                part.filter
                    .candidates
                    .extend(candidates.get(&shard).map(|ids| (shard, ids.clone())));
                queries.push((shard, move |projection: &ShardProjection| {
                    projection.list_step(&part, effort)
                }));
            }
            let found = self.read_each(queries).await?;
            for ((_, shard, effort), step) in steps.into_iter().zip(found) {
                let effort = effort.saturating_mul(EFFORT_GROWTH).max(first_effort);
                unread.extend(step.next.map(|before| (before, shard, effort)));
                ids.extend(step.ids);
            }
            while ids.len() > request.limit {
                ids.pop_first();
            }
            let last = ids.first().filter(|_| ids.len() == request.limit);
            let highest = std::iter::from_fn(|| unread.pop_last()).take(MAX_SHARD_READS);
            steps = highest.filter(|(before, ..)| Some(before) > last).collect();
        }
        Ok(ids.into_iter().rev().skip(skip).collect())
    }
}

fn by_shard(instances: &[InstanceId]) -> BTreeMap<Shard, Vec<InstanceId>> {
    let mut shards: BTreeMap<Shard, Vec<InstanceId>> = BTreeMap::new();
    for instance in instances {
        shards.entry(instance.shard()).or_default().push(*instance);
    }
    shards
}
