//! The last refusal of a message.
//!
//! The state of a message forgets a refusal when a later attempt succeeds or the message expires. So
//! each refusal that lets the message wait also gets a row. Other messages need none.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{Age, ExpiringTable, Personal, RowGroup, decode, encode};
use zajil_model::id::MessageId;
use zajil_model::message::lifecycle::MessageState;
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError, Table};
use zajil_tasks::boxed;

use super::errors::place;

/// Laid out like [`ERRORS`](super::errors::ERRORS), which cannot hold this: many refusals have no
/// words, and a late callback replaces them.
pub const REFUSALS: ExpiringTable<MessageId, Vec<u8>> = ExpiringTable::new(
    Table::ChannelIds,
    "refusals",
    7,
    Age::Retention,
    Personal::No,
);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastRefusal {
    pub failure: Failure,
    /// `None` if the refusal has no row: for example, because its append has failed.
    pub at: Option<Timestamp>,
}

pub fn row(id: MessageId, failure: Failure, at: Timestamp) -> RowGroup {
    let ((day, hash), at) = (place(id), Some(at));
    let mut group = RowGroup::default();
    group.put(
        &REFUSALS,
        day,
        hash,
        id,
        &encode(&LastRefusal { failure, at }),
    );
    group
}

/// Reads the store only if the state does not tell.
#[boxed]
pub async fn last_of(
    store: &dyn RowStore,
    id: MessageId,
    state: MessageState,
) -> Result<Option<LastRefusal>, StoreError> {
    if let Some(failure) = state.final_failure()
        && (state.by_channel || failure.reason == Reason::AttemptsExhausted)
    {
        let at = state.ended_at;
        return Ok(Some(LastRefusal { failure, at }));
    }
    if state.attempts == 0 || (state.attempts == 1 && state.sent_at.is_some()) {
        return Ok(None);
    }
    let (day, hash) = place(id);
    let bytes = REFUSALS.row(day, hash, id).get(store).await?;
    let stored = bytes.and_then(|bytes| decode::<LastRefusal>("last refusal", &bytes).ok());
    Ok(match state.failure.filter(|_| !state.status.is_settled()) {
        Some(failure) if stored.is_none_or(|stored| stored.failure != failure) => {
            Some(LastRefusal { failure, at: None })
        }
        _ => stored,
    })
}
