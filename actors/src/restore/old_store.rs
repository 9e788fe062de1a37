//! Reads the store that a restore has replaced, in parts of a bounded size.
//!
//! Only the command can open that store, because the node may run as another user or on another
//! machine. So the command reads the parts, and posts them to the node.

use std::mem;

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, MessageId, Shard, Tick};
use zajil_model::message::lifecycle::MessageState;
use zajil_model::time::Timestamp;
use zajil_storage::transfer::ExportedRow;
use zajil_storage::{Contents, LoggedEvent, Store, StoreError, StoredChunk, Table};

use crate::opt_outs::marks;
use crate::rows::{Carry, Declaration, carry_of, decode, encode};
use crate::webhooks::unposted::UnpostedEvents;

/// Size from which a part is sent. The node stores it with one write, which costs one sync.
const PART_BYTES: usize = 1 << 20;

/// One request of a carry-over. Storing a part twice changes nothing.
#[derive(Debug, Serialize, Deserialize)]
pub enum Part {
    /// For each shard, the tick up to which the old store may have issued ids.
    Ids(Vec<(Shard, Tick)>),
    Messages(Vec<StoredChunk>),
    /// Rows, with the highest of these ticks. It tells the store from an earlier copy of it.
    Rows(Tick, Vec<ExportedRow>),
    /// Says that all contacts were sent, so that the old store has deleted the others.
    EndOfContacts(Tick),
    /// Follows the rows. Has the same tick and the oldest id that retention has kept, unless some
    /// parts are missing.
    End(Option<(Tick, MessageId)>),
    /// Events other than statuses. They come last, when the node knows all webhooks.
    Events(AccountId, Vec<LoggedEvent>),
}

/// Which contacts the node has after a carry-over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contacts {
    CarriedOver,
    /// This undoes a wrong import or deletion.
    OfBackup,
}

#[derive(derive_more::Debug)]
#[debug("OldStore")]
pub struct OldStore<'a> {
    store: &'a dyn Store,
    contents: &'a dyn Contents,
    pub contacts: Contacts,
    ceilings: Vec<(Shard, Tick)>,
    /// Why tables or queues could not be read to their end.
    pub damage: Vec<StoreError>,
    /// Number of messages that still wait.
    pub waiting: usize,
    pub last_attempt: Option<Timestamp>,
}

impl Part {
    /// Returns the number of its messages or rows.
    pub fn count(&self) -> usize {
        match self {
            Self::Messages(chunks) => chunks.iter().map(|chunk| chunk.states.len()).sum(),
            Self::Rows(_, rows) => rows.len(),
            Self::Events(_, events) => events.len(),
            Self::Ids(_) | Self::EndOfContacts(_) | Self::End(_) => 0,
        }
    }

    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, StoreError> {
        decode("part of a carry-over", bytes)
    }
}

impl<'a> OldStore<'a> {
    pub async fn open(store: &'a dyn Store) -> Result<Self, StoreError> {
        let mut ceilings = Vec::new();
        for shard in Shard::all() {
            ceilings.push((shard, store.open_shard(shard, None).await?.ceiling));
        }
        ceilings.retain(|(_, ceiling)| ceiling.0 > 0);
        let is_database = StoreError::Invalid("a database cannot be carried over".into());
        Ok(Self {
            store,
            contents: store.contents().ok_or(is_database)?,
            contacts: Contacts::CarriedOver,
            ceilings,
            damage: Vec::new(),
            waiting: 0,
            last_attempt: None,
        })
    }

    /// Sends the messages with their states. They go before the rows, because the row of a batch
    /// confirms it, and then its waiting messages count as not sent.
    pub async fn send_messages<E>(
        &mut self,
        mut send: impl AsyncFnMut(Part) -> Result<(), E>,
    ) -> Result<(), E> {
        send(Part::Ids(self.ceilings.clone())).await?;
        let chunks = readable(self.contents.all_chunks(), &mut self.damage).inspect(|chunk| {
            for state in &chunk.states {
                self.waiting += usize::from(!state.status.is_settled());
                self.last_attempt = self.last_attempt.max(last_attempt_at(state));
            }
        });
        send_in_parts(chunks, Part::Messages, &mut send).await
    }

    /// Sends the rows of all tables that are carried over, the end, and the events.
    pub async fn send_rows<E>(
        &mut self,
        tables: &[(Declaration, Carry)],
        mut send: impl AsyncFnMut(Part) -> Result<(), E>,
    ) -> Result<(), E> {
        let ticks = self.ceilings.iter().map(|(_, ceiling)| *ceiling);
        let version = ticks.max().unwrap_or_default();
        let keeps_contacts = self.contacts == Contacts::OfBackup;
        // In this order the large tables come first. So accounts, numbers and batches appear when
        // their records are there, and shortly before the end restarts their actors.
        for table in Table::ALL.into_iter().rev() {
            // After damage the batches stay unconfirmed, because the node lacks what they sent.
            if table == Table::Batches && !self.damage.is_empty() {
                continue;
            }
            if table == Table::Contacts && keeps_contacts {
                continue;
            }
            let earlier_damage = self.damage.len();
            let rows = readable(self.contents.table_rows(table), &mut self.damage)
                .filter(|row| !matches!(carry_of(tables, &row.key), Carry::No(_)))
                .filter(|row| !(keeps_contacts && marks::is_row_of_mark(row)))
                .map(ExportedRow::new);
            send_in_parts(rows, |rows| Part::Rows(version, rows), &mut send).await?;
            if table == Table::Contacts && self.damage.len() == earlier_damage {
                send(Part::EndOfContacts(version)).await?;
            }
        }
        let whole = (version, self.contents.kept_from());
        send(Part::End(self.damage.is_empty().then_some(whole))).await?;
        let mut unposted = match UnpostedEvents::open(self.store, self.contents).await {
            Ok(unposted) => unposted,
            Err(error) => {
                self.damage.push(error);
                return Ok(());
            }
        };
        loop {
            match unposted.next_page().await {
                Ok(Some((account, events))) => {
                    let part_of = |events| Part::Events(account, events);
                    send_in_parts(events.into_iter(), part_of, &mut send).await?;
                }
                Ok(None) => return Ok(()),
                Err(error) => self.damage.push(error),
            }
        }
    }
}

/// A state has no time for its retries, so the time at which the message left stands in for them.
fn last_attempt_at(state: &MessageState) -> Option<Timestamp> {
    let left_at = state.left_at().filter(|_| !state.is_skipped());
    state.first_attempt_at.max(left_at)
}

/// Returns the items of all pages that can be read, and notes the errors of the others.
fn readable<T>(
    pages: impl Iterator<Item = Result<Vec<T>, StoreError>>,
    damage: &mut Vec<StoreError>,
) -> impl Iterator<Item = T> {
    let pages = pages.filter_map(|page| page.map_err(|error| damage.push(error)).ok());
    pages.flatten()
}

async fn send_in_parts<T: Serialize, E>(
    items: impl Iterator<Item = T>,
    part_of: impl Fn(Vec<T>) -> Part,
    send: &mut impl AsyncFnMut(Part) -> Result<(), E>,
) -> Result<(), E> {
    let (mut items, mut part, mut bytes) = (items.peekable(), Vec::new(), 0);
    while let Some(item) = items.next() {
        bytes += encode(&item).len();
        part.push(item);
        if bytes >= PART_BYTES || items.peek().is_none() {
            send(part_of(mem::take(&mut part))).await?;
            bytes = 0;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use zajil_model::message::lifecycle::MessageEvent;

    use super::*;

    #[test]
    fn retried_message_counts_with_the_time_it_was_sent() {
        let first = Timestamp::from_millis(1_800_000_000_000);
        let sent = first + Duration::from_secs(20);
        let mut state = MessageState::default();
        state.apply(MessageEvent::Attempt(1), first);
        assert_eq!(last_attempt_at(&state), Some(first));

        state.apply(MessageEvent::Attempt(2), sent);
        state.apply(MessageEvent::Acked, sent);
        state.apply(MessageEvent::Read, sent + Duration::from_secs(5));

        assert_eq!(last_attempt_at(&state), Some(sent));
    }
}
