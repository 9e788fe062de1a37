//! Inbound messages from people: stored without duplicates, and listed by account.
//!
//! A channel repeats a message until a node confirms it, so each message is first looked up by the
//! channel's id. Only the owner of the instance writes these rows, so unconditional writes are
//! safe.

use serde::{Deserialize, Serialize};
use zajil_model::address::Address;
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::inbound::InboundMessage;
use zajil_model::instance::Instance;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use crate::channel;
use crate::rows::{SCAN_ROWS, TypedRow, TypedTable};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboundRecord {
    pub id: MessageId,
    pub instance: InstanceId,
    /// By the clock of the node that stored the message.
    pub received_at: Timestamp,
    pub message: InboundMessage,
    /// Our message to which this one replies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<MessageId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conversation {
    /// By the channel's clock.
    pub last_inbound_at: Timestamp,
}

pub(crate) const MESSAGES: TypedTable<(AccountId, Day), MessageId, InboundRecord> =
    TypedTable::new(Table::Inbound, "inbound message");
const CONVERSATIONS: TypedTable<(InstanceId, Address), (), Conversation> =
    TypedTable::new(Table::Conversations, "conversation");

fn message_row(account: AccountId, id: MessageId) -> TypedRow<InboundRecord> {
    MESSAGES.row((account, id.tick().time().day()), id)
}

/// Returns the id under which this message is already stored, or `None` if it is new.
pub(crate) async fn stored_id(
    store: &dyn RowStore,
    instance: InstanceId,
    message: &InboundMessage,
) -> Result<Option<MessageId>, StoreError> {
    let day = message.at.day();
    channel::ids::message_id_on_day(store, instance, day, &message.channel_id).await
}

/// Returns the write that stores a message, or replaces the stored one.
pub(crate) fn put(account: AccountId, record: &InboundRecord) -> RowWrite {
    message_row(account, record.id).put(record)
}

pub(crate) async fn rows_of(
    store: &dyn RowStore,
    instance: &Instance,
    record: &InboundRecord,
) -> Result<Vec<RowWrite>, StoreError> {
    let message = &record.message;
    let id_row = channel::ids::put_message_id(
        instance.id,
        message.at.day(),
        &message.channel_id,
        record.id,
    );
    let mut rows = vec![put(instance.account, record), id_row];
    rows.extend(conversation_rows(store, instance.id, message).await?);
    Ok(rows)
}

/// Returns writes that store when a person last wrote. Returns none if a newer message is already
/// stored: channels repeat failed callbacks for days, so an old message can arrive late.
async fn conversation_rows(
    store: &dyn RowStore,
    instance: InstanceId,
    message: &InboundMessage,
) -> Result<Vec<RowWrite>, StoreError> {
    let mut rows = Vec::new();
    if !message.is_by_person() {
        return Ok(rows);
    }
    for person in message.sender.addresses() {
        let last = last_inbound(store, instance, &person).await?;
        if last.is_none_or(|last| last < message.at) {
            let conversation = Conversation {
                last_inbound_at: message.at,
            };
            rows.push(CONVERSATIONS.row((instance, person), ()).put(&conversation));
        }
    }
    Ok(rows)
}

async fn last_inbound(
    store: &dyn RowStore,
    instance: InstanceId,
    person: &Address,
) -> Result<Option<Timestamp>, StoreError> {
    let row = CONVERSATIONS.row((instance, person.clone()), ());
    let conversation = row.get(store).await?;
    Ok(conversation.map(|conversation| conversation.last_inbound_at))
}

/// Whether a person wrote to an instance after `since`, by the channel's clock. Checks all
/// notations of the phone number, because in some countries channels report another notation than
/// people dial.
///
/// # Errors
/// An error of the store.
pub async fn has_written_since(
    store: &dyn RowStore,
    instance: InstanceId,
    person: &Address,
    since: Timestamp,
) -> Result<bool, StoreError> {
    for spelling in person.opt_out_spellings() {
        let last = last_inbound(store, instance, &spelling).await?;
        if last.is_some_and(|last| last > since) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// # Errors
/// An error of the store.
pub async fn find(
    store: &dyn RowStore,
    account: AccountId,
    id: MessageId,
) -> Result<Option<InboundRecord>, StoreError> {
    message_row(account, id).get(store).await
}

/// Returns messages with ids below `before` from the days `first` to `last`, newest first: at most
/// `limit`, and only those that `filter` selects.
///
/// # Errors
/// An error of the store.
pub async fn list(
    store: &dyn RowStore,
    account: AccountId,
    before: Option<MessageId>,
    (first, last): (Day, Day),
    limit: usize,
    filter: impl Fn(&InboundRecord) -> bool,
) -> Result<Vec<InboundRecord>, StoreError> {
    let newest = before.map_or(last, |id| id.tick().time().day().min(last));
    let mut records = Vec::new();
    for day in (first.0..=newest.0).rev() {
        let mut scan = MESSAGES.scan((account, Day(day))).reversed().after(before);
        while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
            for row in rows {
                let record = row.value()?;
                if filter(&record) {
                    records.push(record);
                }
                if records.len() >= limit {
                    return Ok(records);
                }
            }
        }
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use zajil_model::inbound::Sender;
    use zajil_storage::MemoryStore;

    use super::*;
    use crate::rows::testing::{ONE, assert_key, id};

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);
    const DAY: Duration = Duration::from_secs(86_400);

    fn instance() -> InstanceId {
        InstanceId::new(7).unwrap()
    }

    async fn receive(store: &MemoryStore, from: &str, at: Timestamp) {
        let sender = Sender {
            phone: from.parse().ok(),
            ..Sender::default()
        };
        let message = InboundMessage {
            channel_id: "wamid.1".into(),
            sender,
            at,
            kind: "text".into(),
            text: None,
            selected: None,
            media: None,
            reply_to: None,
            moved_to: None,
        };
        let rows = conversation_rows(store, instance(), &message).await;
        for row in rows.unwrap() {
            store.write(vec![row]).await.unwrap();
        }
    }

    async fn wrote_today(store: &MemoryStore, person: &str) -> bool {
        let person: Address = person.parse().unwrap();
        let wrote = has_written_since(store, instance(), &person, NOW - DAY).await;
        wrote.unwrap()
    }

    #[tokio::test]
    async fn late_message_does_not_close_the_window() {
        let store = MemoryStore::new();
        receive(&store, "+966501234567", NOW).await;
        receive(&store, "+966501234567", NOW - 2 * DAY).await;

        assert!(wrote_today(&store, "+966501234567").await);
        assert!(!wrote_today(&store, "+966501234568").await);
    }

    #[tokio::test]
    async fn window_is_open_for_both_notations_of_a_number() {
        let store = MemoryStore::new();
        receive(&store, "+5215512340000", NOW).await;
        receive(&store, "+557588250000", NOW).await;

        assert!(wrote_today(&store, "+525512340000").await);
        assert!(wrote_today(&store, "+5575988250000").await);
    }

    #[test]
    fn stored_keys_stay_the_same() {
        let message = MessageId::new(1 << 52).unwrap();
        let day = message.tick().time().day().0.to_be_bytes();
        let key = message_row(id(1), message).key;
        assert_key(
            &key,
            Table::Inbound,
            &[ONE, &day],
            &[&[0, 16, 0, 0, 0, 0, 0, 0]],
        );
        let key = CONVERSATIONS
            .row((id(1), "+966501234567".parse().unwrap()), ())
            .key;
        let digits = 966_501_234_567_u64.to_be_bytes();
        assert_key(&key, Table::Conversations, &[ONE, &digits], &[]);
    }
}
