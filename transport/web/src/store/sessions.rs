//! Reads and writes Signal sessions so that two races of the library repeat no message key.
//!
//! The library reserves keys in the store before it uses them, but its flush skips a session that
//! another task has taken. So the last client may have used keys beyond the stored reservation, and
//! a connection skips some more at its first read. The library would also accept a read that a
//! write has overtaken, so such a read is repeated.

use std::collections::HashMap;
use std::hash::BuildHasher;

use whatsapp_rust::wacore::libsignal::protocol::SessionRecord;
use whatsapp_rust::wacore::libsignal::protocol::consts::SENDER_CHAIN_RESERVATION_BATCH;
use whatsapp_rust::wacore::store::error::Result;
use zajil_transport::device::DeviceWrite;

use super::{Store, Table};

/// Covers this many skipped flushes in a row. Small, because it adds up over connections that only
/// read a session, and phones follow a jump of at most 2,000 keys. So after about 240 connections
/// with an unanswered message each, a phone must ask for the first reply again.
const SKIPPED_KEYS: u32 = 8;

/// About 1 MB. A forgotten session only skips keys once more.
const MAX_REMEMBERED: usize = 50_000;

/// The sessions that a connection has written.
#[derive(Default)]
pub(super) struct WrittenSessions {
    /// By the hash of the address.
    counts: HashMap<u64, u64>,
    generation: u64,
}

#[derive(PartialEq)]
struct Version {
    generation: u64,
    writes: u64,
}

impl Store {
    pub(super) async fn read_session(&self, address: &str) -> Result<Option<Vec<u8>>> {
        let key = address.as_bytes();
        loop {
            let before = self.sessions.lock().version(key);
            let row = self.get(Table::Sessions, key).await?;
            let inherited = row.as_deref().filter(|_| before.writes == 0);
            let raised = inherited.and_then(with_skipped_keys);
            let (row, version) = {
                let mut sessions = self.sessions.lock();
                if sessions.version(key) != before {
                    continue;
                }
                if let Some(raised) = &raised {
                    sessions.note(key);
                    self.write(vec![Table::Sessions.row(key, raised.clone())])?;
                }
                (raised.or(row), sessions.version(key))
            };
            // The first write skips keys, and may be that of another read which still waits here.
            if version.writes == 1 {
                self.flush().await?;
            }
            if self.sessions.lock().version(key) == version {
                return Ok(row);
            }
        }
    }

    /// Like `write`, for rows among which are sessions.
    pub(super) fn write_sessions(&self, writes: Vec<DeviceWrite>) -> Result<()> {
        let (mut sessions, kind) = (self.sessions.lock(), Table::Sessions.kind());
        for write in writes.iter().filter(|write| write.kind == kind) {
            sessions.note(&write.key);
        }
        self.write(writes)
    }
}

impl WrittenSessions {
    fn version(&self, key: &[u8]) -> Version {
        let writes = self.counts.get(&self.counts.hasher().hash_one(key));
        Version {
            generation: self.generation,
            writes: writes.copied().unwrap_or(0),
        }
    }

    fn note(&mut self, key: &[u8]) {
        if self.counts.len() >= MAX_REMEMBERED {
            self.counts.clear();
            self.generation += 1;
        }
        let hash = self.counts.hasher().hash_one(key);
        *self.counts.entry(hash).or_default() += 1;
    }
}

/// `None` for a damaged row, which the library reports and replaces.
fn with_skipped_keys(row: &[u8]) -> Option<Vec<u8>> {
    // The reservation of a record rises only by a whole batch, but that of a new one starts anywhere.
    let (mut old, mut new) = (
        SessionRecord::deserialize(row).ok()?,
        SessionRecord::new_fresh(),
    );
    if let Some(state) = old.take_session_state() {
        new.set_session_state(state);
    }
    while let Some(state) = old.take_previous_session(0) {
        new.restore_previous_session(new.previous_session_count(), state);
    }
    let end = old
        .reserved_sender_chain_index()
        .checked_add(SKIPPED_KEYS)?;
    new.reserve_sender_chain_counters(end.saturating_sub(SENDER_CHAIN_RESERVATION_BATCH));
    new.serialize().ok()
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::Arc;

    use futures_util::FutureExt;
    use whatsapp_rust::prelude::wa;
    use whatsapp_rust::wacore::libsignal::protocol::ProtocolAddress;
    use whatsapp_rust::wacore::store::signal_cache::SignalStoreCache;

    use super::super::tests::memory::Memory;
    use super::*;

    /// The library's cache on a store, used as by a connection.
    struct Client {
        memory: Arc<Memory>,
        store: Store,
        cache: SignalStoreCache,
        peer: ProtocolAddress,
    }

    impl Client {
        fn on(memory: Memory) -> Self {
            let memory = Arc::new(memory);
            Self {
                store: Store::new(memory.clone()),
                memory,
                cache: SignalStoreCache::new(),
                peer: ProtocolAddress::new("1@lid", 0.into()),
            }
        }

        async fn with_session() -> Self {
            let (client, mut state) =
                (Self::on(Memory::default()), wa::SessionStructure::default());
            let key = state
                .sender_chain
                .get_or_insert_default()
                .chain_key
                .get_or_insert_default();
            (key.index, key.key) = (Some(0), Some(vec![7; 32].into()));
            let mut record = SessionRecord::new(state.clone().into());
            record.restore_previous_session(0, state.into());
            client.cache.put_session(&client.peer, record).await;
            client.flush().await;
            client
        }

        async fn take(&self) -> SessionRecord {
            let record = self.cache.get_session(&self.peer, &self.store).await;
            record.unwrap().unwrap()
        }

        async fn use_key(&self) -> u32 {
            let mut record = self.take().await;
            let state = record.session_state_mut().unwrap();
            let key = state.get_sender_chain_key().unwrap();
            state
                .set_sender_chain_key(&key.next_chain_key().unwrap())
                .unwrap();
            record.reserve_sender_chain_counters(key.index());
            self.cache.put_session(&self.peer, record).await;
            key.index()
        }

        async fn flush(&self) {
            self.cache.flush(&self.store).await.unwrap();
        }
    }

    #[tokio::test]
    async fn crashes_after_skipped_flushes_repeat_no_key() {
        let (mut client, mut used) = (Client::with_session().await, Vec::new());
        for _ in 0..4 {
            for _ in 0..SKIPPED_KEYS {
                used.push(client.use_key().await);
                let decrypting = client.take().await;
                client.flush().await;
                client.cache.put_session(&client.peer, decrypting).await;
            }
            client = Client::on(client.memory.after_crash());
        }
        assert!(used.is_sorted_by(|a, b| a < b), "{used:?}");
        assert_eq!(client.take().await.previous_session_count(), 1);
    }

    #[tokio::test]
    async fn phone_can_follow_after_200_connections_that_only_read() {
        let mut client = Client::with_session().await;
        for _ in 0..200 {
            client = Client::on(client.memory.after_crash());
            client
                .store
                .read_session(client.peer.as_str())
                .await
                .unwrap();
        }
        assert!(client.use_key().await < 2_000);
    }

    #[tokio::test]
    async fn slow_read_does_not_rewind_an_evicted_session() {
        let client = Client::with_session().await;
        client.cache.clear_after_flush().await;
        let mut slow = pin!(client.cache.has_session(&client.peer, &client.store));
        assert!(slow.as_mut().now_or_never().is_none());

        let first = client.use_key().await;
        client.flush().await;
        client.cache.clear_after_flush().await;
        slow.await.unwrap();

        assert_eq!([first, client.use_key().await], [0, 1]);
    }
}
