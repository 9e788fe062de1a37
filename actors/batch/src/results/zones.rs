//! Counts the rows of a batch by zone.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use zajil_model::batch::BatchRecord;
use zajil_model::batch::hours::LocalHours;
use zajil_model::id::InstanceId;
use zajil_model::people::zone::Zone;
use zajil_model::time::Timestamp;
use zajil_storage::Totals;

use crate::rows::counts::unsettled;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ZoneRows {
    pub zone: Zone,
    pub rows: u64,
    /// Those of `rows` that have no zone of their own.
    #[serde(default)]
    pub without_zone: u64,
    /// `None` if it is open now, or at the start of a scheduled batch.
    pub opens_at: Option<Timestamp>,
}

/// Empty for a batch without sending hours.
#[derive(Debug, Default)]
pub(crate) struct UnsettledZones {
    pub(crate) rows: Vec<ZoneRows>,
    pub(crate) parts: FxHashMap<InstanceId, PartZones>,
}

#[derive(Debug, Default)]
pub(crate) struct PartZones {
    pub(crate) rows: Vec<(Option<LocalHours>, u64)>,
    /// Number of rows in closed zones, and when the first of these opens.
    pub(crate) closed: Option<(u64, Timestamp)>,
    pub(crate) closed_zones: BTreeSet<Option<Zone>>,
}

impl UnsettledZones {
    pub(crate) fn new(record: &BatchRecord, totals: &Totals, at: Timestamp) -> Self {
        let Some(hours) = record
            .rules
            .hours
            .as_ref()
            .filter(|_| !record.life().state.is_ended())
        else {
            return Self::default();
        };
        let mut others: FxHashMap<_, _> = totals
            .by_instance
            .iter()
            .map(|(id, counts)| (*id, unsettled(counts)))
            .collect();
        for cohort in &totals.cohorts {
            others
                .entry(cohort.instance)
                .and_modify(|rows| *rows -= cohort.unsettled);
        }
        let queues = totals
            .cohorts
            .iter()
            .map(|counts| (counts.instance, counts.cohort.zone(), counts.unsettled));
        let queues = queues.chain(
            others
                .into_iter()
                .map(|(instance, rows)| (instance, None, rows)),
        );
        let (mut parts, mut counts) = (FxHashMap::<_, PartZones>::default(), BTreeMap::new());
        let mut known = BTreeMap::new();
        for (instance, zone, rows) in queues.filter(|(.., rows)| *rows > 0) {
            let (span, local) = known.entry(zone).or_insert_with(|| {
                let local = LocalHours::new(hours, zone, record.life().started_at.unwrap_or(at));
                (local.span(at), local)
            });
            let part = parts.entry(instance).or_default();
            if let Some(opens_at) = span.opens_at() {
                let (closed, first) = part.closed.unwrap_or((0, opens_at));
                part.closed = Some((closed + rows, first.min(opens_at)));
                part.closed_zones.insert(zone);
            }
            part.rows.push((Some(local.clone()), rows));
            *counts.entry(zone).or_default() += rows;
        }
        Self {
            rows: zone_rows(record, &counts, at),
            parts,
        }
    }
}

/// Returns the largest zone first. Rows without a zone count for that of the sending hours.
pub(crate) fn zone_rows(
    record: &BatchRecord,
    counts: &BTreeMap<Option<Zone>, u64>,
    at: Timestamp,
) -> Vec<ZoneRows> {
    let Some(hours) = &record.rules.hours else {
        return Vec::new();
    };
    let mut merged = BTreeMap::new();
    for (zone, rows) in counts {
        *merged
            .entry(zone.filter(|_| hours.by_recipient).unwrap_or(hours.zone))
            .or_default() += rows;
    }
    let described = merged.into_iter().map(|(zone, rows)| {
        let local = LocalHours::new(hours, Some(zone), record.life().started_at.unwrap_or(at));
        ZoneRows {
            zone,
            rows,
            without_zone: counts
                .get(&None)
                .filter(|_| zone == hours.zone)
                .map_or(0, |rows| *rows),
            opens_at: local.span(at).opens_at(),
        }
    });
    let mut zones: Vec<_> = described.collect();
    zones.sort_by_key(|zone| Reverse(zone.rows));
    zones
}
