//! Queries over many messages: backlogs and totals.

use std::collections::BTreeMap;

use zajil_model::failure_counts::FailureCounts;
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::lifecycle::Status;
use zajil_model::message::Queue;
use zajil_model::time::Day;
use zajil_model::zone::Zone;

use super::chunk_cache::ChunkSource;
use super::key::{self, QueueKey};
use super::queue_head::{DayCounts, QueueHead};
use super::{Projection, load};
use crate::kv::{Direction, KeyRange, Kv};
use crate::query::{Totals, TotalsFilter};
use crate::{QueueBacklog, StoreError, ZoneBacklog};

type Cells = BTreeMap<(QueueKey, Day), DayCounts>;

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    pub(crate) fn backlogs(&self) -> Vec<QueueBacklog> {
        let state = self.state.read();
        let live = state
            .heads
            .range(..)
            .filter(|(_, head)| head.unsettled() > 0);
        live.map(|(key, head)| QueueBacklog {
            instance: key.instance,
            queue: key.queue,
            unsettled: head.unsettled(),
            counts: head.counts,
            since: head.low.tick().time(),
        })
        .collect()
    }

    pub(crate) fn processing(&self, queue: QueueKey) -> u64 {
        let state = self.state.read();
        let head = state.heads.get(&queue);
        head.map_or(0, |head| head.counts[Status::Processing as usize])
    }

    /// Returns the message counts in a range, by queue and day. `range` has the form of keys in the
    /// key-value store, and `cached` is the same range in the form of keys in memory.
    pub(super) fn cells(
        &self,
        range: &KeyRange,
        cached: std::ops::RangeInclusive<(QueueKey, Day)>,
    ) -> Result<Cells, StoreError> {
        let (cached, deleted) = {
            let state = self.state.read();
            let cached: Vec<_> = state
                .cells
                .range(cached)
                .map(|(key, cell)| (*key, cell.clone()))
                .collect();
            let changes = state
                .overlay
                .first_changes(range, Direction::Up, usize::MAX - 1)
                .changes;
            let gone = changes.into_iter().filter(|(_, value)| value.is_none());
            (
                cached,
                gone.filter_map(|(key, _)| key::read_totals(&key))
                    .collect::<Vec<_>>(),
            )
        };
        let mut cells = load::cells(&self.kv, range)?;
        cells.retain(|key, _| !deleted.contains(key));
        cells.extend(cached);
        Ok(cells)
    }

    fn cells_of(
        &self,
        instance: InstanceId,
        first: Queue,
        last: Queue,
    ) -> Result<Cells, StoreError> {
        let [first, last] = [first, last].map(|queue| QueueKey { instance, queue });
        let cached = (first, Day(i32::MIN))..=(last, Day(i32::MAX));
        self.cells(&key::totals_of_queues(first, last), cached)
    }

    fn cells_of_zones(&self, instance: InstanceId, batch: BatchId) -> Result<Cells, StoreError> {
        self.cells_of(
            instance,
            Queue::Zone(batch, Zone(0)),
            Queue::Zone(batch, Zone(u16::MAX)),
        )
    }

    /// Returns the queues of a batch part that have or had messages.
    pub(super) fn queues_of_part(
        &self,
        instance: InstanceId,
        batch: BatchId,
    ) -> Result<Vec<(QueueKey, QueueHead)>, StoreError> {
        let mut keys = vec![QueueKey {
            instance,
            queue: Queue::Part(batch),
        }];
        keys.extend(
            self.cells_of_zones(instance, batch)?
                .into_keys()
                .map(|(key, _)| key),
        );
        keys.dedup();
        let with_head = |key| self.head(key).map(|head| Some((key, head?))).transpose();
        keys.into_iter().filter_map(with_head).collect()
    }

    pub(crate) fn totals(&self, filter: &TotalsFilter) -> Result<Totals, StoreError> {
        let mut totals = Totals::default();
        for instance in &filter.instances {
            let instance = *instance;
            let newest = BatchId::new(key::highest().get()).expect("below the limit");
            let cells = match filter.batch {
                Some(batch) => {
                    let mut cells =
                        self.cells_of(instance, Queue::Part(batch), Queue::Part(batch))?;
                    cells.extend(self.cells_of_zones(instance, batch)?);
                    cells
                }
                None => {
                    self.cells_of(instance, Queue::High, Queue::Zone(newest, Zone(u16::MAX)))?
                }
            };
            let mut zones = BTreeMap::new();
            let (mut sum, mut failures) = ([0; Status::COUNT], FailureCounts::default());
            for ((key, day), cell) in cells {
                let inside = filter.from.is_none_or(|from| day >= from)
                    && filter.to.is_none_or(|to| day < to);
                if inside {
                    sum.iter_mut()
                        .zip(cell.counts)
                        .for_each(|(sum, count)| *sum += count);
                    if filter.batch.is_some() {
                        totals.held_back += cell.held_back;
                        failures.add_all(&cell.failures);
                        totals.results.add_all(&cell.results);
                        if let Some(zone) = key.queue.zone() {
                            zones
                                .entry(zone)
                                .or_insert(ZoneBacklog {
                                    instance,
                                    zone,
                                    unsettled: 0,
                                    processing: 0,
                                })
                                .add(&cell.counts);
                        }
                    }
                }
            }
            totals
                .zones
                .extend(zones.into_values().filter(|zone| zone.unsettled > 0));
            if failures.iter().len() > 0 {
                totals.failures.add_all(&failures);
                totals.failures_by_instance.push((instance, failures));
            }
            if sum.iter().any(|count| *count > 0) {
                totals
                    .all
                    .iter_mut()
                    .zip(sum)
                    .for_each(|(all, count)| *all += count);
                totals.by_instance.push((instance, sum));
            }
        }
        Ok(totals)
    }
}
