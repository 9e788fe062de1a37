//! Queries over many messages: backlogs and totals.

use std::collections::BTreeMap;

use zajil_model::batch::cohort::Cohort;
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::message::Queue;
use zajil_model::message::lifecycle::Status;
use zajil_model::reports::failure_counts::FailureCounts;
use zajil_model::time::Day;
use zajil_storage::query::{
    Breakdown, Figures, Origin, Totals, TotalsFilter, add_counts, price_day,
};
use zajil_storage::{CohortBacklog, QueueBacklog, Result, StatusCounts};

use super::chunk_cache::ChunkSource;
use super::key::{self, QueueKey};
use super::queue_head::{DayCounts, QueueHead};
use super::{Projection, load};
use crate::kv::{Direction, Kv};

type CountsByDay = BTreeMap<(QueueKey, Day), DayCounts>;

/// The first and the last of consecutive queues.
type QueueSpan = [QueueKey; 2];

/// Instances or queues that are read together. It bounds the memory, and how long the lock is held.
pub(super) const READ_TOGETHER: usize = 64;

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

    /// Needs no read, because the heads of all other queues are in memory.
    pub(crate) fn is_settled(&self, queue: QueueKey) -> bool {
        let state = self.state.read();
        state
            .heads
            .get(&queue)
            .is_none_or(|head| head.unsettled() == 0)
    }

    pub(crate) fn processing(&self, queue: QueueKey) -> u64 {
        let state = self.state.read();
        let head = state.heads.get(&queue);
        head.map_or(0, |head| head.counts[Status::Processing as usize])
    }

    /// Returns the message counts of ascending spans, by queue and day.
    pub(super) fn counts_by_day(
        &self,
        spans: &[QueueSpan],
        by_sending: bool,
    ) -> Result<CountsByDay> {
        self.counts_of_days(spans, by_sending, &|_| true)
    }

    fn counts_of_days(
        &self,
        spans: &[QueueSpan],
        by_sending: bool,
        is_wanted: &dyn Fn(Day) -> bool,
    ) -> Result<CountsByDay> {
        let ranges = Vec::from_iter(
            spans
                .iter()
                .map(|[first, last]| key::totals_of_queues(*first, *last)),
        );
        let (mut cached, mut deleted) = (Vec::new(), Vec::new());
        let state = self.state.read();
        for ([first, last], range) in spans.iter().zip(&ranges) {
            let days = (*first, Day(i32::MIN))..=(*last, Day(i32::MAX));
            cached.extend(
                state
                    .counts_by_day
                    .range(days)
                    .filter(|((_, day), _)| is_wanted(*day))
                    .map(|(key, of_day)| (*key, of_day.clone())),
            );
            let page = state
                .overlay
                .first_changes(range, Direction::Up, usize::MAX - 1);
            let gone = page
                .changes
                .into_iter()
                .filter(|(_, value)| value.is_none());
            deleted.extend(gone.filter_map(|(key, _)| key::read_totals(&key)));
        }
        drop(state);
        let mut counts_by_day = load::counts_by_day(&self.kv, &ranges, is_wanted)?;
        if by_sending && !counts_by_day.is_empty() {
            load::add_sending_days(&self.kv, &ranges, &mut counts_by_day)?;
        }
        for key in &deleted {
            counts_by_day.remove(key);
        }
        counts_by_day.extend(cached);
        Ok(counts_by_day)
    }

    /// Returns the queues of a batch part that have or had messages.
    pub(super) fn queues_of_part(
        &self,
        instance: InstanceId,
        batch: BatchId,
    ) -> Result<Vec<(QueueKey, QueueHead)>> {
        let mut keys = vec![QueueKey {
            instance,
            queue: Queue::Part(batch),
        }];
        keys.extend(
            self.counts_by_day(&[cohorts_of(instance, batch)], false)?
                .into_keys()
                .map(|(key, _)| key),
        );
        keys.dedup();
        let with_head = |key| self.head(key).map(|head| Some((key, head?))).transpose();
        keys.into_iter().filter_map(with_head).collect()
    }

    pub(crate) fn totals(&self, filter: &TotalsFilter) -> Result<Totals> {
        let (mut totals, mut breakdown) = (Totals::default(), Breakdown::default());
        // A message may have been sent on another day than that of its counts.
        let is_wanted = |day: Day| match &filter.dated_among {
            Some(accepted) => accepted.contains(&day),
            None => filter.by_sending || filter.has_day(day),
        };
        for group in ascending(&filter.instances).chunks(READ_TOGETHER) {
            let spans = match filter.batch {
                Some(batch) => Vec::from_iter(group.iter().flat_map(|instance| {
                    [
                        span(*instance, [Queue::Part(batch); 2]),
                        cohorts_of(*instance, batch),
                    ]
                })),
                None => group.iter().copied().map(all_queues_of).collect(),
            };
            let counts_by_day = self.counts_of_days(&spans, filter.by_sending, &is_wanted)?;
            if let Some(price_changes) = &filter.breakdown {
                break_down(&mut breakdown, filter, price_changes, &counts_by_day);
                if filter.dated_among.is_some() {
                    self.count_waiting(group, &mut totals.waiting);
                }
                continue;
            }
            for instance in group {
                add_instance(&mut totals, filter, *instance, &counts_by_day);
            }
        }
        totals.order_by(&filter.instances);
        totals.breakdown = filter.breakdown.is_some().then(|| Box::new(breakdown));
        Ok(totals)
    }

    fn count_waiting(&self, instances: &[InstanceId], waiting: &mut BTreeMap<Origin, u64>) {
        let state = self.state.read();
        for (key, head) in instances.iter().flat_map(|id| state.queues_of(*id)) {
            if head.unsettled() > 0 {
                *waiting.entry(Origin::of(key.queue)).or_default() += head.unsettled();
            }
        }
    }
}

pub(super) fn ascending(instances: &[InstanceId]) -> Vec<InstanceId> {
    let mut instances = instances.to_vec();
    instances.sort_unstable();
    instances.dedup();
    instances
}

fn span(instance: InstanceId, queues: [Queue; 2]) -> QueueSpan {
    queues.map(|queue| QueueKey { instance, queue })
}

fn cohorts_of(instance: InstanceId, batch: BatchId) -> QueueSpan {
    span(
        instance,
        [0, u16::MAX].map(|cohort| Queue::Cohort(batch, Cohort(cohort))),
    )
}

fn all_queues_of(instance: InstanceId) -> QueueSpan {
    let newest = BatchId::new(key::highest().get()).expect("below the limit");
    span(
        instance,
        [Queue::High, Queue::Cohort(newest, Cohort(u16::MAX))],
    )
}

fn break_down(
    breakdown: &mut Breakdown,
    filter: &TotalsFilter,
    price_changes: &[Day],
    counts_by_day: &CountsByDay,
) {
    for ((key, accepted), of_day) in counts_by_day {
        let mut add = |day: Day, figures: &Figures| {
            // The counts of a draft that was discarded stay behind as zeros.
            if !filter.has_day(day) || figures.is_empty() {
                return;
            }
            let of_instance = (Some(key.instance), price_day(price_changes, day));
            for sum in [
                breakdown
                    .by_origin
                    .entry((Origin::of(key.queue), day))
                    .or_default(),
                breakdown.by_instance.entry(of_instance).or_default(),
            ] {
                sum.add_counted(&figures.counts, figures.skipped, &figures.results);
            }
        };
        if filter.dated_among.is_some() {
            of_day.by_counted_day(*accepted, &mut add);
        } else {
            add(*accepted, &of_day.figures());
        }
    }
    breakdown.limit_batches();
}

fn add_instance(
    totals: &mut Totals,
    filter: &TotalsFilter,
    instance: InstanceId,
    counts_by_day: &CountsByDay,
) {
    let [first, last] = all_queues_of(instance);
    let counts_by_day = counts_by_day.range((first, Day(i32::MIN))..=(last, Day(i32::MAX)));
    let (mut cohorts, mut all_skipped) = (BTreeMap::new(), 0);
    let (mut sum, mut failures) = (StatusCounts::default(), FailureCounts::default());
    let is_inside = |day| filter.has_day(day);
    for ((key, created), of_day) in counts_by_day {
        if filter.by_sending {
            of_day.by_sending(*created, |day, counts, skipped| {
                if is_inside(day) && counts.iter().any(|count| *count > 0) {
                    add_counts(&mut sum, counts);
                    all_skipped += skipped;
                    let entry = totals.days.entry((day, key.queue.batch()));
                    entry.or_default().add(counts, skipped, &[instance]);
                }
            });
        } else if is_inside(*created) {
            add_counts(&mut sum, &of_day.counts);
            all_skipped += of_day.failures.skipped();
        }
        if !is_inside(*created) {
            continue;
        }
        if filter.batch.is_none() {
            if key.queue.batch().is_some() {
                totals.results.add_charges(&of_day.results);
            }
            continue;
        }
        totals.held_back += of_day.held_back;
        failures.add_all(&of_day.failures);
        totals.results.add_all(&of_day.results);
        of_day.by_counted_day(*created, &mut |day, figures| {
            totals.add_charges_of(day, &figures.results);
        });
        if let Some(language) = key.queue.language() {
            let sums = totals.languages.entry(language).or_default();
            sums.add(&of_day.counts, of_day.failures.skipped(), &of_day.results);
        }
        if let Some(cohort) = key.queue.cohort() {
            let empty = CohortBacklog {
                instance,
                cohort,
                unsettled: 0,
                processing: 0,
            };
            cohorts.entry(cohort).or_insert(empty).add(&of_day.counts);
        }
    }
    totals
        .cohorts
        .extend(cohorts.into_values().filter(|cohort| cohort.unsettled > 0));
    if all_skipped > 0 {
        totals.skipped.insert(instance, all_skipped);
    }
    if failures.iter().len() > 0 {
        totals.failures.add_all(&failures);
        totals.failures_by_instance.push((instance, failures));
    }
    if sum.iter().any(|count| *count > 0) {
        add_counts(&mut totals.all, &sum);
        totals.by_instance.push((instance, sum));
    }
}
