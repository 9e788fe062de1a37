//! Stores what the channel says about a message beside its status: its own id, and its words for a
//! refusal. The rows share the append of the outcome.

use rustc_hash::FxHashSet;
use zajil_actors_records::channel::errors;
use zajil_actors_records::channel::ids::ChannelId;
use zajil_actors_records::channel::sent_ids::SentIds;
use zajil_actors_runtime::rows::RowGroup;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::message::refusal::ChannelError;
use zajil_model::time::Timestamp;

/// Maximum number of messages whose id is expected again: those of some seconds at the highest rate.
/// An id that comes later is written twice.
const MAX_NAMED: usize = 8_192;

/// Maximum number of error codes whose latest words are kept. An instance meets a few at a time.
const MAX_ERRORS: usize = 16;

#[derive(Debug, Default)]
pub(super) struct ChannelNotes {
    /// Messages whose id was reported once, until they are confirmed. Both the response and the first
    /// callback have the id.
    named: FxHashSet<MessageId>,
    sent_ids: SentIds,
    /// Newest last.
    errors: Vec<ChannelError>,
}

impl ChannelNotes {
    /// Lets the next report of each id write it again, because an append has failed.
    pub(super) fn forget_written(&mut self) {
        self.named.clear();
    }

    pub(super) fn on_confirmed(&mut self, id: MessageId) {
        self.named.remove(&id);
    }

    pub(super) fn error(&self, code: u32) -> Option<&ChannelError> {
        self.errors.iter().find(|error| error.code == code)
    }

    /// Returns the rows that store the channel's id of a message, unless they were just written.
    pub(super) fn on_named(
        &mut self,
        channel_id: ChannelId<'_>,
        id: MessageId,
        now: Timestamp,
    ) -> Option<RowGroup> {
        let named = &mut self.named;
        if named.remove(&id) {
            return None;
        }
        if named.len() >= MAX_NAMED {
            named.clear();
        }
        named.insert(id);
        let ChannelId {
            instance,
            day,
            text,
        } = channel_id;
        if let Some(rows) = self.sent_ids.rows((instance, id), text, day, now) {
            return Some(rows);
        }
        let mut rows = RowGroup::default();
        if !channel_id.put_ours_by_token(id, &mut rows) {
            channel_id.put_ours(id, &mut rows);
        }
        channel_id.put_theirs(id, &mut rows);
        Some(rows)
    }

    /// Remembers the channel's words for a refusal, and returns the rows that store them.
    pub(super) fn on_explained(
        &mut self,
        instance: InstanceId,
        id: MessageId,
        error: ChannelError,
    ) -> RowGroup {
        let mut rows = RowGroup::default();
        errors::put(id, &error, &mut rows);
        if self.error(error.code).is_none() {
            // The text may quote a login code, so only the message shows it.
            tracing::info!(
                %instance,
                %id,
                code = error.code,
                trace_id = error.trace_id.as_deref(),
                "the channel refuses a message with a new code"
            );
        }
        let latest = &mut self.errors;
        latest.retain(|other| other.code != error.code);
        if latest.len() == MAX_ERRORS {
            latest.remove(0);
        }
        latest.push(error);
        rows
    }
}

#[cfg(test)]
mod tests {
    use zajil_storage::Table;

    use super::*;

    const WAMID: &str = "wamid.HBgMOTY2NTAxMjM0NTY3FQIAERgSMEExQjJDM0Q0RTVGNjA3MTgyAA==";

    #[test]
    fn ids_of_meta_get_the_cheaper_rows() {
        let (instance, id) = (InstanceId::new(1).unwrap(), MessageId::new(3).unwrap());
        let at = Timestamp::from_seconds(1_800_000_000);
        let tables = |text| {
            let day = at.day();
            let channel_id = ChannelId {
                instance,
                day,
                text,
            };
            let written = ChannelNotes::default().on_named(channel_id, id, at);
            Vec::from_iter(written.unwrap().rows.iter().map(|row| row.key.table))
        };

        assert_eq!(tables(WAMID), [Table::SentIds; 2]);
        assert_eq!(tables("other"), [Table::ChannelIds; 2]);
    }

    #[test]
    fn whole_id_is_a_key_only_if_it_has_no_token() {
        let (instance, id) = (InstanceId::new(1).unwrap(), MessageId::new(3).unwrap());
        let at = Timestamp::from_seconds(1_800_000_000);
        let has_whole_key = |text| {
            let (day, mut whole) = (at.day(), RowGroup::default());
            let channel_id = ChannelId {
                instance,
                day,
                text,
            };
            channel_id.put_ours(id, &mut whole);
            let written = ChannelNotes::default().on_named(channel_id, id, at);
            let rows = written.unwrap().rows;
            rows.iter().any(|row| row.key == whole.rows[0].key)
        };

        assert_eq!([WAMID, "other"].map(has_whole_key), [false, true]);
    }
}
