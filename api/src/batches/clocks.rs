//! Warnings about rows whose sending hours may follow another clock than their recipient's.

use zajil_actors::batch::{BatchRecord, BatchView, ZoneRows};
use zajil_model::address::Address;
use zajil_model::batch::hours::SendingHours;
use zajil_model::id::InstanceId;
use zajil_model::time::Timestamp;
use zajil_model::zone::Zone;

use super::warnings::last_people;
use crate::state::ApiState;

pub(super) async fn of_batch(api: &ApiState, view: &BatchView) -> Vec<String> {
    if view.record.rules.hours.is_none() {
        return Vec::new();
    }
    let people = last_people(api, &view.record).await.unwrap_or_default();
    of_rows(&view.record, &view.zones, &people, api.now())
}

/// `zones` count all rows, and `people` are some of them.
pub(super) fn of_rows(
    record: &BatchRecord,
    zones: &[ZoneRows],
    people: &[(InstanceId, Address)],
    now: Timestamp,
) -> Vec<String> {
    let Some(hours) = &record.rules.hours else {
        return Vec::new();
    };
    let start = record.life.started_at.unwrap_or(record.sends_from(now));
    if !hours.by_recipient {
        return Vec::from_iter(elsewhere(hours.zone, people, start));
    }
    let warnings = zones
        .iter()
        .flat_map(|rows| [without_zone(rows), never_together(hours, rows, start)]);
    warnings.flatten().chain(without_area(people)).collect()
}

fn without_zone(rows: &ZoneRows) -> Option<String> {
    (rows.without_zone > 0).then(|| {
        format!(
            "Rows without a time zone, which follow the clock of {}: {}. To choose another, add a \
             column `time_zone`, or set `fallback_time_zone` (`--fallback-time-zone`).",
            rows.zone, rows.without_zone
        )
    })
}

fn never_together(hours: &SendingHours, rows: &ZoneRows, start: Timestamp) -> Option<String> {
    let followed = hours.zone_for(Some(rows.zone), start);
    (followed != rows.zone).then(|| {
        format!(
            "Rows that follow the clock of {followed}, but may be in any of {}: {}. These zones are \
             never open together: allow longer hours, or add a column `time_zone`.",
            rows.zone, rows.rows
        )
    })
}

fn without_area(people: &[(InstanceId, Address)]) -> Option<String> {
    let mut phones = people.iter().filter_map(|(_, person)| person.phone());
    let zone = Zone::of(phones.find(|phone| Zone::is_assumed_for(*phone))?)?;
    Some(format!(
        "Some mobile numbers do not show where in their country a person lives. Unless a column \
         `time_zone` says it, they follow its main clock, such as that of {}.",
        zone.main()
    ))
}

fn elsewhere(named: Zone, people: &[(InstanceId, Address)], at: Timestamp) -> Option<String> {
    let zones = people
        .iter()
        .filter_map(|(_, person)| Zone::of(person.phone()?));
    let others: Vec<_> = zones.filter(|zone| !zone.agrees_with(named, at)).collect();
    Some(format!(
        "All rows follow the clock of {named}, but {} of {} checked numbers have another, such as \
         that of {}. For local hours, set `time_zone` (`--time-zone`) to `recipient`.",
        others.len(),
        people.len(),
        others.first()?.main()
    ))
}
