//! Decides which rows a reply can belong to if it quotes no message.

use std::time::Duration;

use crate::message::lifecycle::{MessageState, Status};
use crate::time::Timestamp;

/// Time after a row in which a reply counts for it: a weekend and a day.
pub const REPLY_WITHIN: Duration = Duration::from_hours(72);

/// The time of a reply is by the channel's clock, and rounded down.
pub(super) const CLOCK_SLACK: Duration = Duration::from_secs(5);

/// Returns when a row was sent, if its recipient may have had it when they wrote at `written_at`.
/// The channel must have confirmed it: a row that is `processing` or `unknown` may never leave.
pub fn may_be_answered(state: &MessageState, written_at: Timestamp) -> Option<Timestamp> {
    let may_have_arrived = matches!(
        state.status,
        Status::Sent | Status::Delivered | Status::Read
    );
    let sent_at = state.sent_at.or(state.first_attempt_at)?;
    let is_in_time =
        sent_at <= written_at + CLOCK_SLACK && written_at.since(sent_at) <= REPLY_WITHIN;
    (may_have_arrived && !state.held_back && is_in_time).then_some(sent_at)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_confirmed_rows_are_answered() {
        let at = Timestamp::from_seconds(1_800_000_000);
        let is_answered = |status: &Status| {
            let state = MessageState {
                status: *status,
                first_attempt_at: Some(at),
                ..MessageState::default()
            };
            may_be_answered(&state, at).is_some()
        };

        let answered: Vec<_> = Status::ALL.into_iter().filter(is_answered).collect();
        assert_eq!(answered, [Status::Sent, Status::Delivered, Status::Read]);
    }
}
