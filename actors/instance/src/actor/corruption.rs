//! Tracks which queues of an instance are blocked by corrupt messages.
//!
//! A corrupt message blocks its queue, because later messages must not overtake it. A log line, a
//! metric and a check of `/readyz` report the problem. Reads are repeated, because an operator may
//! restore the data.

use rustc_hash::FxHashSet;
use zajil_model::message::Queue;
use zajil_storage::StoreError;

use crate::actor::ActorContext;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum ReadSource {
    /// A queue, read to send its messages.
    Queue(Queue),
    /// A queue, scanned for expired messages.
    Backlog(Queue),
    Schedule,
}

/// Sources whose last read found corrupt data.
#[derive(Debug, Default)]
pub(super) struct CorruptionTracker(FxHashSet<ReadSource>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CorruptionChange {
    Broke,
    Healed,
    Nothing,
}

impl CorruptionTracker {
    /// Logs each failed read, and the first successful read after corrupt data. Updates the status
    /// in the handle.
    pub(super) fn on_read(
        &mut self,
        me: &ActorContext,
        source: ReadSource,
        error: Option<&StoreError>,
    ) {
        let instance = me.id();
        match (self.note(source, error), error) {
            (CorruptionChange::Broke, Some(error)) => {
                tracing::error!(
                    %instance,
                    place = ?source,
                    %error,
                    "corrupt messages block a queue"
                );
            }
            (CorruptionChange::Healed, _) => {
                tracing::info!(%instance, place = ?source, "messages are readable again")
            }
            (_, Some(error)) => {
                tracing::warn!(%instance, place = ?source, %error, "cannot read messages")
            }
            (_, None) => return,
        }
        me.handle.set_damaged(self.is_any());
    }

    fn is_any(&self) -> bool {
        !self.0.is_empty()
    }

    fn note(&mut self, source: ReadSource, error: Option<&StoreError>) -> CorruptionChange {
        match error {
            Some(StoreError::Corrupt { .. }) if self.0.insert(source) => CorruptionChange::Broke,
            None if self.0.remove(&source) => CorruptionChange::Healed,
            // Other errors say nothing about the data.
            Some(_) | None => CorruptionChange::Nothing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn corrupt() -> StoreError {
        StoreError::Corrupt {
            what: "log".into(),
            detail: "a record".to_owned(),
        }
    }

    #[test]
    fn corruption_is_reported_once_until_a_successful_read() {
        let mut tracker = CorruptionTracker::default();
        let source = ReadSource::Queue(Queue::Normal);

        assert_eq!(
            tracker.note(source, Some(&corrupt())),
            CorruptionChange::Broke
        );
        assert_eq!(
            tracker.note(source, Some(&corrupt())),
            CorruptionChange::Nothing
        );
        assert_eq!(
            tracker.note(source, Some(&StoreError::Closed)),
            CorruptionChange::Nothing
        );
        assert_eq!(
            tracker.note(ReadSource::Schedule, None),
            CorruptionChange::Nothing
        );
        assert!(tracker.is_any());

        assert_eq!(tracker.note(source, None), CorruptionChange::Healed);
        assert!(!tracker.is_any());
    }

    #[test]
    fn overloaded_store_does_not_count_as_corrupt() {
        let mut tracker = CorruptionTracker::default();

        let change = tracker.note(ReadSource::Schedule, Some(&StoreError::Overloaded));

        assert_eq!(change, CorruptionChange::Nothing);
        assert!(!tracker.is_any());
    }
}
