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
use zajil_storage::{RowKey, RowWrite, Store, StoreError, Table};

use crate::channel;
use crate::directory::rows::{SCAN_ROWS, decode, encode, load};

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

pub(crate) fn list_partition(account: AccountId, day: Day) -> Vec<u8> {
    [&account.get().to_be_bytes()[..], &day.0.to_be_bytes()].concat()
}

fn message_row_key(account: AccountId, id: MessageId) -> RowKey {
    let partition = list_partition(account, id.tick().time().day());
    RowKey::new(Table::Inbound, partition, id.get().to_be_bytes())
}

fn conversation_row_key(instance: InstanceId, person: &Address) -> RowKey {
    let partition = [&instance.get().to_be_bytes()[..], &person.sort_key()].concat();
    RowKey::new(Table::Conversations, partition, [])
}

/// Returns the id under which this message is already stored, or `None` if it is new.
pub(crate) async fn stored_id(
    store: &dyn Store,
    instance: InstanceId,
    message: &InboundMessage,
) -> Result<Option<MessageId>, StoreError> {
    let day = message.at.day();
    channel::ids::message_id_on_day(store, instance, day, &message.channel_id).await
}

/// Returns the write that stores a message, or replaces the stored one.
pub(crate) fn put(account: AccountId, record: &InboundRecord) -> RowWrite {
    RowWrite::put(message_row_key(account, record.id), encode(record))
}

pub(crate) async fn rows_of(
    store: &dyn Store,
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
    store: &dyn Store,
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
            let key = conversation_row_key(instance, &person);
            rows.push(RowWrite::put(key, encode(&conversation)));
        }
    }
    Ok(rows)
}

async fn last_inbound(
    store: &dyn Store,
    instance: InstanceId,
    person: &Address,
) -> Result<Option<Timestamp>, StoreError> {
    let row = conversation_row_key(instance, person);
    let conversation: Option<Conversation> = load(store, "conversation", &row).await?;
    Ok(conversation.map(|conversation| conversation.last_inbound_at))
}

/// Whether a person wrote to an instance after `since`, by the channel's clock. Checks all
/// notations of the phone number, because in some countries channels report another notation than
/// people dial.
///
/// # Errors
/// An error of the store.
pub async fn has_written_since(
    store: &dyn Store,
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
    store: &dyn Store,
    account: AccountId,
    id: MessageId,
) -> Result<Option<InboundRecord>, StoreError> {
    load(store, "inbound message", &message_row_key(account, id)).await
}

/// Returns messages with ids below `before` from the days `first` to `last`, newest first: at most
/// `limit`, and only those that `filter` selects.
///
/// # Errors
/// An error of the store.
pub async fn list(
    store: &dyn Store,
    account: AccountId,
    before: Option<MessageId>,
    (first, last): (Day, Day),
    limit: usize,
    filter: impl Fn(&InboundRecord) -> bool,
) -> Result<Vec<InboundRecord>, StoreError> {
    let newest = before.map_or(last, |id| id.tick().time().day().min(last));
    let mut records = Vec::new();
    for day in (first.0..=newest.0).rev() {
        let partition = list_partition(account, Day(day));
        let mut after = before.map(|id| id.get().to_be_bytes().to_vec());
        loop {
            let rows = store
                .rows(
                    Table::Inbound,
                    &partition,
                    after.as_deref(),
                    SCAN_ROWS,
                    true,
                )
                .await?;
            for row in &rows {
                let record: InboundRecord = decode("inbound message", &row.value)?;
                if filter(&record) {
                    records.push(record);
                }
                if records.len() >= limit {
                    return Ok(records);
                }
            }
            match rows.into_iter().next_back() {
                Some(last) => after = Some(last.key.sort),
                None => break,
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
}
