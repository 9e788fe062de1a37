//! What the journey itself has done: its campaigns, what people wrote, and when nodes were away.
//!
//! Nothing here comes from the engine. The responses to single messages are in the request log of
//! the customer, and what reached Meta is in the ledger file of the simulator.

use std::collections::BTreeMap;
use std::ops::Range;

use zajil_tests::clock::wall_micros;
use zajil_tests::load::phone_number;

use super::quotes::Quotable;

/// Index of the first recipient of the work of a phase, above those of the campaigns.
const FIRST_WORK_RECIPIENT: u32 = 100_000;

/// All times are Unix times in microseconds.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// How many people Meta lets the numbers contact first.
    pub(super) daily_limit: u32,
    /// Paths of the campaigns.
    pub(super) campaigns: Vec<String>,
    /// In how many campaigns each phone number is.
    pub(super) rows: BTreeMap<String, usize>,
    /// Texts that people have written, apart from STOP. Each is unique.
    pub(super) replies: Vec<String>,
    pub(super) stops: Vec<Stop>,
    /// Some messages of each phase, by their ids.
    pub(super) quotable: BTreeMap<u64, Quotable>,
    /// Periods in which an owner was away without having handed over its shards.
    pub(super) outages: Vec<Range<i64>>,
    /// When frozen nodes were resumed.
    pub(super) thaws: Vec<i64>,
    /// How many people have been used for the work of phases.
    work_recipients: u32,
    /// What the last check has seen, so that the next one can judge its own phase.
    pub(super) checked: Checked,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Checked {
    pub(super) outages: usize,
    pub(super) stranded: usize,
}

/// A STOP that a node has confirmed to Meta.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stop {
    pub(super) person: u32,
    /// Index of the number to which the person wrote.
    pub(super) place: u32,
    pub(super) confirmed_at: i64,
}

impl Ledger {
    pub(super) fn new(daily_limit: u32) -> Self {
        Self {
            daily_limit,
            ..Self::default()
        }
    }

    /// Returns the indexes of people who have not had a message yet, for the work of a phase.
    pub(super) const fn new_work_recipients(&mut self, count: u32) -> Range<u32> {
        let first = FIRST_WORK_RECIPIENT + self.work_recipients;
        self.work_recipients += count;
        first..first + count
    }

    /// Records an outage that began at `from` and ends now.
    pub(super) fn end_outage(&mut self, from: i64) {
        self.outages.push(from..wall_micros());
    }

    pub(super) fn stop_of(&self, recipient: &str) -> Option<&Stop> {
        let mut stops = self.stops.iter();
        stops.find(|stop| phone_number(stop.person) == recipient)
    }
}
