//! Warnings about rows whose sending hours may follow another clock than their recipient's.

use zajil_model::batch::BatchRecord;
use zajil_model::batch::hours::SendingHours;
use zajil_model::id::InstanceId;
use zajil_model::people::address::Address;
use zajil_model::people::zone::Zone;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;

use super::zones::ZoneRows;

/// `zones` count all rows, and `people` are some of them.
pub fn zone_warnings(
    record: &BatchRecord,
    zones: &[ZoneRows],
    people: &[(InstanceId, Address)],
    now: Timestamp,
) -> Vec<Problem> {
    let Some(hours) = &record.rules.hours else {
        return Vec::new();
    };
    let start = record.life().started_at.unwrap_or(record.sends_from(now));
    if !hours.by_recipient {
        return Vec::from_iter(elsewhere(hours.zone, people, start));
    }
    let warnings = zones
        .iter()
        .flat_map(|rows| [without_zone(rows), never_together(hours, rows, start)]);
    warnings.flatten().chain(without_area(people)).collect()
}

fn without_zone(rows: &ZoneRows) -> Option<Problem> {
    (rows.without_zone > 0).then(|| problem::zone_missing(rows.zone, rows.without_zone))
}

fn never_together(hours: &SendingHours, rows: &ZoneRows, start: Timestamp) -> Option<Problem> {
    let followed = hours.zone_for(Some(rows.zone), start);
    (followed != rows.zone).then(|| problem::zones_never_open(followed, rows.zone, rows.rows))
}

fn without_area(people: &[(InstanceId, Address)]) -> Option<Problem> {
    let mut phones = people.iter().filter_map(|(_, person)| person.phone());
    let zone = Zone::of(phones.find(|phone| Zone::is_assumed_for(*phone))?)?;
    Some(problem::zone_guessed(zone.main()))
}

fn elsewhere(named: Zone, people: &[(InstanceId, Address)], at: Timestamp) -> Option<Problem> {
    let zones = people
        .iter()
        .filter_map(|(_, person)| Zone::of(person.phone()?));
    let others: Vec<_> = zones.filter(|zone| !zone.agrees_with(named, at)).collect();
    Some(problem::zone_differs(
        named,
        others.len(),
        people.len(),
        others.first()?.main(),
    ))
}
