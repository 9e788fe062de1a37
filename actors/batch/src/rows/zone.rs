//! Finds the time zone of a row.

use zajil_actors_reading::{NewRow, RowErrors, RowSource};
use zajil_model::batch::BatchRecord;
use zajil_model::contacts::column::is_time_zone;
use zajil_model::people::zone::Zone;
use zajil_model::problem::{self, Problem};

/// Only a row of a file is refused for its time zone, because its sender can correct it. The
/// import of a contact has warned that the phone number decides instead.
pub(crate) fn zone_of(
    record: &BatchRecord,
    row: &NewRow,
    source: &RowSource,
) -> Result<Option<Zone>, RowErrors> {
    match written_zone(record, row) {
        Err(_) if source.is_from_audience() => Ok(row.recipient.phone().and_then(Zone::of)),
        zone => zone,
    }
}

/// A column such as `time_zone` comes before the phone number.
fn written_zone(record: &BatchRecord, row: &NewRow) -> Result<Option<Zone>, RowErrors> {
    if !record.has_zones {
        return Ok(None);
    }
    let wrong = |rule: Problem| vec![rule.in_field("time_zone")];
    let cells = row.variables.iter();
    let cells = cells.filter(|(name, text)| !text.trim().is_empty() && is_time_zone(name));
    let mut cells = cells.peekable();
    if cells.peek().is_none() {
        return Ok(row.recipient.phone().and_then(Zone::of));
    }
    // Exports can have a label such as `Pacific Time` beside the IANA name.
    let mut zones = cells.filter_map(|(_, text)| Zone::named(text));
    let zone = zones.next().ok_or_else(|| wrong(problem::unknown_zone()))?;
    match zones.find(|other| *other != zone) {
        Some(other) => Err(wrong(problem::two_zones(zone, other))),
        None => Ok(Some(zone)),
    }
}
