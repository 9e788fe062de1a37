//! State of a batch part (the rows of a batch that one instance sends), as that instance knows it.

use std::collections::{BTreeMap, BTreeSet};

use zajil_actors_records::batch_parts::{PartPhase, PartState};
use zajil_model::batch::turn::brake::Brake;
use zajil_model::message::{MessageRef, Queue};
use zajil_model::people::zone::Zone;
use zajil_model::time::Timestamp;

#[derive(Debug, Default)]
pub(super) struct PartStatus {
    state: Option<PartState>,
    /// Whether a state was read from the store. Until then, the part does not run, because the
    /// batch may have sent an outdated state: a former owner of the part may have confirmed a newer
    /// one.
    was_read: bool,
    /// Whether a read of the state is in progress.
    reading: bool,
    /// Whether all rows have expired. They are then read, only to be settled.
    is_over: bool,
    pub(super) brakes: BTreeMap<Queue, Brake>,
    pub(super) moved: BTreeMap<Queue, MovedRows>,
    /// The last row that a verdict has let through.
    pub(super) last_sent: Option<MessageRef>,
}

/// The rows of a queue that wait because their contacts have moved to a closed time zone.
#[derive(Debug, Default)]
pub(super) struct MovedRows {
    pub(super) zones: BTreeSet<Zone>,
    /// Whether the queue has had no other rows left. It then also opens with each of those zones.
    pub(super) are_last: bool,
}

/// Whether the messages of a queue are read and sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Gate {
    Open,
    /// Outside of the sending hours, until this time.
    Closed(Timestamp),
    /// The batch runs, but has to check its audience first.
    Unchecked,
    /// A [`Brake`] keeps the queue from asking for a few seconds.
    Braked,
    /// The batch does not run, or its state is not known yet.
    #[default]
    Held,
    Cancelled,
}

/// Effect of a state on the messages of a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PartChange {
    Nothing,
    /// The expiry of the rows has changed.
    Expiry,
    /// Cancel all unsettled messages. Also returned if the part was already cancelled, because that
    /// cancel may have failed.
    Cancel,
}

impl PartStatus {
    pub(super) fn is_in(&self, phase: PartPhase) -> bool {
        self.state().is_some_and(|state| state.phase == phase)
    }

    pub(super) const fn state(&self) -> Option<&PartState> {
        self.state.as_ref()
    }

    pub(super) fn has_cohorts(&self) -> bool {
        self.state().is_some_and(|state| state.rules.has_cohorts)
    }

    /// Whether no row is going to be sent.
    pub(super) fn has_ended(&self) -> bool {
        self.is_over || self.is_in(PartPhase::Cancelled)
    }

    /// Returns whether the rows have begun or ceased to count as expired.
    pub(super) fn check_end(&mut self, now: Timestamp) -> bool {
        let is_over = self.was_read && self.ends_at().is_some_and(|at| at <= now);
        std::mem::replace(&mut self.is_over, is_over) != is_over
    }

    /// Returns the gate of a queue, and when it changes by itself.
    pub(super) fn gate(&self, queue: Queue, now: Timestamp) -> (Gate, Option<Timestamp>) {
        let Some(state) = self.state() else {
            return (Gate::Held, None);
        };
        let asks_again_at = self
            .brakes
            .get(&queue)
            .and_then(|brake| brake.waits_until(now));
        match state.phase {
            PartPhase::Cancelled => (Gate::Cancelled, None),
            _ if !self.was_read => (Gate::Held, None),
            _ if self.is_over => (Gate::Open, None),
            PartPhase::Held | PartPhase::Paused => (Gate::Held, self.ends_at()),
            PartPhase::Running if state.rules.is_checked && state.rules.checked_at.is_none() => {
                (Gate::Unchecked, self.ends_at())
            }
            PartPhase::Running if asks_again_at.is_some() => (Gate::Braked, asks_again_at),
            PartPhase::Running => {
                let zones = self.moved_zones(queue).map(Some).chain([queue.zone()]);
                let spans =
                    Vec::from_iter(zones.filter_map(|zone| Some(state.hours_in(zone)?.span(now))));
                let changes_at = spans.iter().map(|span| span.until).min();
                let opens_at = changes_at.filter(|_| spans.iter().all(|span| !span.is_open));
                (
                    opens_at.map_or(Gate::Open, Gate::Closed),
                    changes_at.into_iter().chain(self.ends_at()).min(),
                )
            }
        }
    }

    /// Returns the further zones with which a queue opens.
    pub(super) fn moved_zones(&self, queue: Queue) -> impl Iterator<Item = Zone> {
        let moved = self.moved.get(&queue).filter(|moved| moved.are_last);
        moved
            .into_iter()
            .flat_map(|moved| moved.zones.iter().copied())
    }

    fn ends_at(&self) -> Option<Timestamp> {
        self.state()?.rules.ends_at
    }

    /// Whether the state or the cohorts have to be read from the store, after the batch has sent a state.
    pub(super) fn needs_read(&self) -> bool {
        let has_work = self.is_in(PartPhase::Running) || self.ends_at().is_some();
        has_work && (!self.was_read || self.has_cohorts())
    }

    pub(super) const fn was_read(&self) -> bool {
        self.was_read
    }

    pub(super) const fn is_reading(&self) -> bool {
        self.reading
    }

    pub(super) fn begin_read(&mut self) {
        self.reading = true;
    }

    /// Ends a read of the state. Returns whether it is the first.
    pub(super) fn on_read(&mut self) -> bool {
        self.reading = false;
        !std::mem::replace(&mut self.was_read, true)
    }

    /// Applies a state, unless a newer one is known.
    pub(super) fn apply(&mut self, state: PartState) -> PartChange {
        let is_news = self
            .state()
            .is_none_or(|known| known.revision <= state.revision && *known != state);
        let check = |state: &PartState| (state.rules.is_checked, state.rules.checked_at);
        if is_news && self.state().map(check) != Some(check(&state)) {
            self.brakes.clear();
        }
        let state = match &mut self.state {
            Some(known) if !is_news => known,
            unknown => unknown.insert(state),
        };
        match state.phase {
            PartPhase::Cancelled => PartChange::Cancel,
            PartPhase::Running if is_news => PartChange::Expiry,
            PartPhase::Running | PartPhase::Held | PartPhase::Paused => PartChange::Nothing,
        }
    }

    pub(super) fn started_at(&self) -> Option<Timestamp> {
        self.state()?.started_at
    }

    /// Returns when a row expires, or `None` while its time to live does not run.
    pub(super) fn expires_at(&self, ttl_seconds: u32) -> Option<Timestamp> {
        if self.is_over {
            return Some(Timestamp::default());
        }
        self.state()?.expires_at(ttl_seconds)
    }
}
