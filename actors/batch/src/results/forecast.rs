//! Forecasts the end of a batch, or of its preview, from what its instances report, and from the
//! [other batches](neighbours) that use them.

use std::collections::hash_map::Entry;

use rustc_hash::{FxHashMap, FxHashSet};
use zajil_actors_limits::daily_limit::Business;
use zajil_actors_records::batch_parts::PartOutlook;
use zajil_model::batch::rate::PartRate;
use zajil_model::batch::{BatchRecord, BatchState, Forecast, RemainingPart, forecast};
use zajil_model::instance::Instance;
use zajil_model::instance::first_contacts::FirstContactUsage;
use zajil_model::instance::pace::{CapUsage, DailyCap, beside_singles};
use zajil_model::instance::wait::WaitStatus;
use zajil_model::message::lifecycle::Status;
use zajil_model::time::Timestamp;
use zajil_storage::Totals;
use zajil_tasks::boxed;

use super::outlook::{Outlooks, read_senders, with_held_languages};
use super::zones::UnsettledZones;
use crate::Batches;
use crate::rows::counts::unsettled;
use crate::types::{BatchError, BatchPorts};

pub(crate) mod latest;
pub(crate) mod neighbours;

/// What decides the end of a batch, besides its rows.
#[derive(Debug, Default)]
pub(crate) struct Prospects {
    pub(crate) outlooks: Outlooks,
    /// The businesses whose daily limit counts the rows, each with that count if it is known.
    shared: FxHashMap<Business, Option<FirstContactUsage>>,
}

impl Prospects {
    pub(crate) async fn ask(ports: &BatchPorts, record: &BatchRecord) -> Result<Self, BatchError> {
        if record.life().state.is_ended() {
            return Ok(Self::default());
        }
        let senders = read_senders(record, ports).await?;
        let mut shared = FxHashMap::default();
        let is_limited = record.text.channel_template.is_some() && has_forecast(record);
        // Before the outlooks, which say how many of the used places are for unsettled rows.
        for instance in senders.iter().filter(|_| is_limited) {
            let business = Business::of(&ports.directory, instance);
            if let Entry::Vacant(count) = shared.entry(business) {
                count.insert(ports.instances.daily_limit(instance).await);
            }
        }
        Ok(Self {
            outlooks: Outlooks::ask_of(ports, record, senders).await,
            shared,
        })
    }

    /// The lowest, if the instances belong to several businesses.
    pub(crate) fn daily_limit(&self) -> Option<u32> {
        let shared = self.shared.values().flatten().copied();
        let own = self.outlooks.0.iter().filter_map(|(_, own)| own.people);
        shared.chain(own).map(|usage| usage.limit).min()
    }

    /// Nothing is known of a batch that has ended, or was paused on purpose.
    #[boxed]
    pub(crate) async fn forecast(
        &self,
        batches: &Batches,
        record: &BatchRecord,
        totals: &Totals,
        now: Timestamp,
    ) -> Forecast {
        if !has_forecast(record) {
            let is_lost = expires_in_own_pause(record);
            return Forecast {
                expiring: if is_lost { unsettled(&totals.all) } else { 0 },
                ..Forecast::default()
            };
        }
        let mut neighbours = Vec::new();
        if totals
            .by_instance
            .iter()
            .any(|(_, counts)| unsettled(counts) > 0)
        {
            let known = self.shared.iter().filter(|(_, usage)| usage.is_some());
            let businesses = Vec::from_iter(known.map(|(business, _)| *business));
            let read = batches.neighbours(record, &businesses);
            // Another batch that cannot be read must not fail the commands of this one.
            neighbours = read.await.unwrap_or_default();
        }
        let others = neighbours
            .iter()
            .map(|(other, figures)| (&**other, &figures.0, &figures.1));
        let all = std::iter::once((record, &self.outlooks, totals)).chain(others);
        self.follow(&batches.0.ports, &Vec::from_iter(all), now)
    }

    /// Forecasts the first of these batches.
    fn follow(
        &self,
        ports: &BatchPorts,
        batches: &[(&BatchRecord, &Outlooks, &Totals)],
        now: Timestamp,
    ) -> Forecast {
        let from = batches[0].0.sends_from(now);
        let (mut all, mut by_limit) = (Forecast::done_at(from), FxHashMap::default());
        let mut corrected = FxHashSet::default();
        for (at, &(record, outlooks, totals)) in batches.iter().enumerate() {
            let (is_own, zones) = (
                at == 0,
                UnsettledZones::new(record, totals, record.sends_from(now)),
            );
            for (id, counts) in &totals.by_instance {
                let rows = unsettled(counts);
                let Some(sender @ (instance, outlook)) = outlooks.of(*id).filter(|_| rows > 0)
                else {
                    all.ends_at.take_if(|_| is_own && rows > 0);
                    continue;
                };
                if is_own && counts[Status::Processing as usize] > outlook.on_their_way {
                    all = all.and(Forecast::done_at(outlook.reports_until.unwrap_or(from)));
                }
                let business = Business::of(&ports.directory, instance);
                let usage = self.shared.get(&business).copied().flatten();
                let (people, parts) = by_limit.entry(business).or_insert((usage, Vec::new()));
                *people = people.or(outlook.people);
                // All parts of an instance need the same figures of it.
                let (instance, latest) = self.outlooks.of(*id).unwrap_or(sender);
                let is_limited = record.text.channel_template.is_some() || outlook.people.is_some();
                if let Some(people) = people
                    && is_limited
                    && record.life().state == BatchState::Running
                    && corrected.insert(*id)
                {
                    let counted_twice = rows.min(latest.on_their_way + latest.places_ahead);
                    people.used = people.used.saturating_sub(counted_twice as u32);
                }
                let mut waits = with_held_languages(outlook, *id, totals).flat_map(|one| &one.wait);
                let is_stopped = instance.paused || !waits.all(WaitStatus::has_known_end);
                let zones = zones.parts.get(id);
                parts.push(RemainingPart {
                    instance: *id,
                    is_own,
                    sends_from: record.sends_from(now),
                    expires_at: record.rows_expire_at(now),
                    zones: zones.map_or_else(|| vec![(None, rows)], |zones| zones.rows.clone()),
                    rate: latest.rate,
                    part_rate: record.part_rate(*id).map(PartRate::per_second),
                    cap: cap_of_batches(instance, latest, now),
                    is_limited,
                    kept_percent: instance.pace.singles_percent,
                    stopped_at: is_stopped.then_some(now),
                });
            }
        }
        for (people, parts) in by_limit.values().filter(|(_, parts)| parts[0].is_own) {
            all = all.and(forecast(parts, *people, now));
        }
        all
    }
}

fn has_forecast(record: &BatchRecord) -> bool {
    matches!(record.life().state, BatchState::Draft | BatchState::Running)
}

/// Whether all unsent rows expire, unless somebody notices that the batch has paused by itself.
const fn expires_in_own_pause(record: &BatchRecord) -> bool {
    record.pause_cause().is_some() && record.rules.end_at.is_some()
}

fn cap_of_batches(instance: &Instance, outlook: &PartOutlook, now: Timestamp) -> Option<CapUsage> {
    let day = DailyCap::new(&instance.pace, None, now)?.usage();
    let used = outlook.cap.map_or(0, |usage| usage.at(now).used);
    Some(CapUsage {
        used: used.saturating_sub(outlook.on_their_way),
        cap: beside_singles(day.cap, instance.pace.singles_percent),
        ..day
    })
}
