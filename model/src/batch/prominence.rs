//! Which batches an overview shows when it has no room for all.

use super::BatchState;

/// The place of a batch in an overview. Batches are shown in the order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Prominence {
    /// Waits for a person, who may not know it.
    StoppedItself,
    Running,
    Paused,
    Scheduled,
}

impl Prominence {
    /// Returns `None` for a batch that has ended, and for a draft that was never meant to start.
    pub const fn of(state: BatchState, has_start_time: bool, stopped_itself: bool) -> Option<Self> {
        match state {
            BatchState::Paused | BatchState::Draft if stopped_itself => Some(Self::StoppedItself),
            BatchState::Running => Some(Self::Running),
            BatchState::Paused => Some(Self::Paused),
            BatchState::Draft if has_start_time => Some(Self::Scheduled),
            BatchState::Draft | BatchState::Finished | BatchState::Cancelled => None,
        }
    }
}
