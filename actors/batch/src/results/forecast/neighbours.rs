//! Finds the running and scheduled batches that compete with a batch for an instance or for the
//! daily limit.
//!
//! They may have other owners, so they are read from the store. All forecasts of a node share these
//! reads. Otherwise, their cost would grow with the square of the number of batches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use zajil_actors_limits::daily_limit::Business;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::instance::Instance;
use zajil_storage::{Totals, TotalsFilter};
use zajil_tasks::{boxed, try_join_all};

use super::latest::MAX_AGE_SCHEDULED;
use crate::Batches;
use crate::results::outlook::Outlooks;
use crate::types::{BatchError, BatchPorts};

/// Maximum number of neighbours of a batch. Each costs a count and a request to its instances.
const MAX_NEIGHBOURS: usize = 32;

/// Accounts, and batches, whose forecasts a node makes within the same seconds.
const CACHED: usize = 1_024;

pub(crate) struct NeighbourCache {
    pub(crate) lists: ReadCache<AccountId, Arc<[Listed]>, BatchError>,
    /// The flag says that the rows rest, because they are complete and wait for the start.
    figures: ReadCache<(BatchId, bool), Arc<(Outlooks, Totals)>, BatchError>,
}

/// A running or scheduled batch, with its senders.
pub(crate) type Listed = (Arc<BatchRecord>, Vec<(Arc<Instance>, Business)>);

pub(crate) type Neighbour = (Arc<BatchRecord>, Arc<(Outlooks, Totals)>);

impl NeighbourCache {
    pub(crate) fn new(ports: &BatchPorts) -> Self {
        let (clock, tasks) = (&ports.clock, &ports.tracker);
        Self {
            lists: ReadCache::new(CACHED, Lifetime::SETTINGS, clock, tasks),
            figures: ReadCache::new(CACHED, Lifetime::SETTINGS, clock, tasks),
        }
    }
}

impl Batches {
    /// Returns the neighbours with their figures, which may be some seconds old.
    #[boxed]
    pub(crate) async fn neighbours(
        &self,
        record: &BatchRecord,
        businesses: &[Business],
    ) -> Result<Vec<Neighbour>, BatchError> {
        let found = self.find_neighbours(record, businesses, Lifetime::SETTINGS);
        let reads = found.await?.into_iter().map(|listed| async move {
            let (other, life) = (Arc::clone(&listed.0), listed.0.life());
            let rests = life.state == BatchState::Draft && life.sealed;
            let lifetime = if rests {
                Lifetime::of(MAX_AGE_SCHEDULED)
            } else {
                Lifetime::SETTINGS
            };
            let (key, read) = ((other.id, rests), || {
                read_figures(self.0.ports.clone(), listed)
            });
            let figures = self
                .0
                .neighbours
                .figures
                .get_within(&key, lifetime, read)
                .await?;
            Ok((other, figures))
        });
        try_join_all(Vec::from_iter(reads)).await
    }

    /// If there are too many, prefers those on the same instances, and then those whose start is
    /// nearest. `lifetime` says how old the result may be.
    #[boxed]
    pub(crate) async fn find_neighbours(
        &self,
        record: &BatchRecord,
        businesses: &[Business],
        lifetime: Lifetime,
    ) -> Result<Vec<Listed>, BatchError> {
        let (cache, account, now) = (&self.0.neighbours, record.account, self.0.ports.clock.now());
        let read = || self.clone().read_listed(account);
        let listed = cache.lists.get_within(&account, lifetime, read).await?;
        let (instances, from) = (record.instances(), record.sends_from(now));
        let shares_instance = |other: &BatchRecord| {
            let mut senders = other.senders.iter();
            senders.any(|sender| instances.contains(&sender.instance))
        };
        let mut found = Vec::from_iter(listed.iter().filter(|(other, senders)| {
            let shares_limit = other.text.channel_template.is_some()
                && senders.iter().any(|(_, own)| businesses.contains(own));
            other.id != record.id
                && Some(other.id) != record.replaces()
                && (shares_limit || shares_instance(other))
        }));
        found.sort_by_cached_key(|(other, _)| {
            let start = other.sends_from(now).as_seconds();
            (!shares_instance(other), start.abs_diff(from.as_seconds()))
        });
        Ok(found.into_iter().take(MAX_NEIGHBOURS).cloned().collect())
    }

    async fn read_listed(self, account: AccountId) -> Result<Arc<[Listed]>, BatchError> {
        let (directory, mut records) = (&self.0.ports.directory, self.unfinished(account).await?);
        records.retain(|record| {
            let life = record.life();
            let sends = life.state == BatchState::Running || record.planned_start().is_some();
            sends && life.doubt.is_none() && record.replaces().is_none()
        });
        let ids = BTreeSet::from_iter(records.iter().flat_map(BatchRecord::instances));
        let mut known = BTreeMap::new();
        for instance in directory
            .instances_at(account, &Vec::from_iter(ids))
            .await?
        {
            let business = Business::of(directory, &instance);
            known.insert(instance.id, (instance, business));
        }
        let listed = records.into_iter().map(|record| {
            let senders = record.senders.iter();
            let senders = senders.filter_map(|sender| known.get(&sender.instance).cloned());
            let senders = senders.collect();
            (Arc::new(record), senders)
        });
        Ok(listed.collect())
    }
}

async fn read_figures(
    ports: BatchPorts,
    (record, senders): Listed,
) -> Result<Arc<(Outlooks, Totals)>, BatchError> {
    let senders = senders.into_iter().map(|(instance, _)| instance).collect();
    let outlooks = Outlooks::ask_of(&ports, &record, senders).await;
    let totals = ports.queries.totals(TotalsFilter::of_batch(&record));
    Ok(Arc::new((outlooks, totals.await?)))
}
