//! State of a batch part (the rows of a batch that one instance sends), as that instance knows it.

use zajil_model::time::Timestamp;

use crate::batch::{PartPhase, PartState};

#[derive(Debug, Default)]
pub(super) struct PartStatus {
    state: Option<PartState>,
    /// Whether a state was read from the store. Until then, the part does not run, because the
    /// batch may have sent an outdated state: a former owner of the part may have confirmed a newer
    /// one.
    was_read: bool,
    /// Whether a read of the state is in progress.
    reading: bool,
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
        self.state.is_some_and(|state| state.phase == phase)
    }

    pub(super) fn runs(&self) -> bool {
        self.was_read && self.is_in(PartPhase::Running)
    }

    /// Whether the part waits only for a read of its state from the store.
    pub(super) fn needs_read(&self) -> bool {
        !self.was_read && self.is_in(PartPhase::Running)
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
        let before = self.state;
        let newer = before.filter(|before| before.revision > state.revision);
        let state = newer.unwrap_or(state);
        self.state = Some(state);
        match state.phase {
            PartPhase::Cancelled => PartChange::Cancel,
            PartPhase::Running if before != Some(state) => PartChange::Expiry,
            PartPhase::Running | PartPhase::Held | PartPhase::Paused => PartChange::Nothing,
        }
    }

    pub(super) fn started_at(&self) -> Option<Timestamp> {
        self.state?.started_at
    }

    /// Returns when a row expires, or `None` while its time to live does not run.
    pub(super) fn expires_at(&self, ttl_seconds: u32) -> Option<Timestamp> {
        self.state?.expires_at(ttl_seconds)
    }
}
