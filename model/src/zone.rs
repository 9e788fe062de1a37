//! Time zones of recipients, by name and by the first digits of a phone number.
//!
//! Each line of `zone/zones.tsv` has a zone, or several that one area spans, and its prefixes. The
//! number of the line is stored with messages, so new zones go at the end.
//!
//! The prefixes are derived from libphonenumber (Apache-2.0, © The Libphonenumber Authors). Where it
//! names a foreign zone for a country, as for Morocco, the table has that of the IANA database.

use std::fmt;
use std::sync::LazyLock;

use jiff::tz::TimeZone;
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use crate::phone::Phone;
use crate::time::Timestamp;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Zone(pub u16);

impl Zone {
    /// Completes a sentence that begins with the name of a field.
    pub const EXPECTED: &str = "must be an IANA time zone, such as Asia/Riyadh.";

    /// Finds an IANA name, in any case and with spaces for underscores.
    pub fn named(name: &str) -> Option<Self> {
        let name = name.trim().to_ascii_lowercase().replace(' ', "_");
        TABLE.by_name.get(&name).copied()
    }

    pub fn utc() -> Self {
        Self::named("UTC").expect("the table has UTC")
    }

    /// Returns the zone of the longest prefix.
    pub fn of(phone: Phone) -> Option<Self> {
        let shorter = |digits: &u64| (*digits >= 10).then_some(digits / 10);
        std::iter::successors(Some(phone.opt_out_key().digits()), shorter)
            .find_map(|prefix| TABLE.by_prefix.get(&prefix).copied())
    }

    /// Returns a function that writes local times as spreadsheets read them: `2027-01-15 11:00:00`.
    pub fn time_writer(self) -> impl Fn(Timestamp) -> String {
        let clock = self.clocks().pop().unwrap_or(TimeZone::UTC);
        move |time| {
            let time = jiff::Timestamp::from_second(time.as_seconds());
            let local = clock.to_datetime(time.unwrap_or(jiff::Timestamp::MAX));
            format!("{} {}", local.date(), local.time())
        }
    }

    /// Empty for a zone that only a later version knows.
    pub(crate) fn clocks(self) -> Vec<TimeZone> {
        self.name()
            .split(',')
            .filter_map(|name| TimeZone::get(name).ok())
            .collect()
    }

    fn name(self) -> &'static str {
        TABLE
            .names
            .get(usize::from(self.0))
            .copied()
            .unwrap_or_default()
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[derive(Default)]
struct Table {
    names: Vec<&'static str>,
    by_name: FxHashMap<String, Zone>,
    by_prefix: FxHashMap<u64, Zone>,
}

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let mut table = Table::default();
    for (zone, line) in (0..).map(Zone).zip(include_str!("zone/zones.tsv").lines()) {
        let mut words = line.split_whitespace();
        let name = words.next().unwrap_or_default();
        table.names.push(name);
        if !name.contains(',') {
            table.by_name.insert(name.to_ascii_lowercase(), zone);
        }
        table
            .by_prefix
            .extend(words.filter_map(|prefix| Some((prefix.parse::<u64>().ok()?, zone))));
    }
    table
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_the_zone_of_their_area() {
        for (number, zone) in [
            ("+966501234567", "Asia/Riyadh"),
            ("+5511987654321", "America/Sao_Paulo"),
            ("+5592991234567", "America/Manaus"),
            ("+5216641234567", "America/Tijuana"),
            ("+14155550123", "America/Los_Angeles"),
            ("+212612345678", "Africa/Casablanca"),
            ("+213551234567", "Africa/Algiers"),
            ("+351912345678", "Atlantic/Azores,Europe/Lisbon"),
        ] {
            assert_eq!(Zone::of(number.parse().unwrap()).unwrap().name(), zone);
        }
    }

    #[test]
    fn every_zone_has_its_rules() {
        for (zone, name) in (0..).map(Zone).zip(&TABLE.names) {
            assert_eq!(zone.clocks().len(), name.split(',').count(), "{name}");
        }
    }

    #[test]
    fn stored_numbers_keep_their_zones() {
        let bytes = TABLE.names[..631].iter().flat_map(|name| name.bytes());
        let hash = bytes.fold(0_u32, |hash, byte| {
            hash.wrapping_mul(31).wrapping_add(byte.into())
        });
        assert_eq!(hash, 4_228_966_699);
    }
}
