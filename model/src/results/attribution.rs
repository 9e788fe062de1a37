//! Decides which rows a reply can belong to if it quotes no message.

use std::time::Duration;

use crate::lifecycle::{MessageState, Status};
use crate::time::Timestamp;

/// Time after a row in which a reply counts for it: a weekend and a day.
pub const REPLY_WITHIN: Duration = Duration::from_secs(72 * 3_600);

/// The time of a reply is by the channel's clock, and rounded down.
const CLOCK_SLACK: Duration = Duration::from_secs(5);

/// Returns when a row was sent, if its recipient may have had it when they wrote at `written_at`.
pub fn may_be_answered(state: &MessageState, written_at: Timestamp) -> Option<Timestamp> {
    let may_have_arrived = matches!(
        state.status,
        Status::Processing | Status::Unknown | Status::Sent | Status::Delivered | Status::Read
    );
    let sent_at = state.sent_at.or(state.first_attempt_at)?;
    let is_in_time =
        sent_at <= written_at + CLOCK_SLACK && written_at.since(sent_at) <= REPLY_WITHIN;
    (may_have_arrived && !state.held_back && is_in_time).then_some(sent_at)
}
