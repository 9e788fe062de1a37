//! Receiving: messages are durable in the engine before the library tells the server.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use whatsapp_rust::wacore::store::error::Result;
use whatsapp_rust::wacore::types::events::InboundMessage as Decrypted;
use whatsapp_rust::wacore::types::message::MessageInfo;
use whatsapp_rust::wacore_binary::JidExt;
use whatsapp_rust::{Client, InboundDurabilityHook, anyhow};
use zajil_tasks::Tasks;
use zajil_transport::TransportEvent;
use zajil_transport::device::DeviceError;
use zajil_transport::metrics::TransportMetrics;

use crate::connection::own_addresses;
use crate::person::Person;
use crate::session::Session;
use crate::store::Store;

pub(crate) use history::send_after_history;
pub(crate) use unhooked::{Unhooked, Unstored};

mod business;
mod content;
mod envelope;
mod history;
mod unhooked;

/// Waits before further tries. A longer fault ends the connection, because the server repeats
/// messages only at a login.
const STORE_RETRIES: [Duration; 2] = [Duration::from_millis(200), Duration::from_secs(1)];

/// Short, because an opt-out may wait for a link.
const LINK_GATHER_TIME: Duration = Duration::from_millis(100);

/// The history of a phone brings thousands of links, and each costs the engine some reads.
const LINKS_PER_REPORT: usize = 128;

/// Longer than the library needs from one message of a chat to the next.
const QUIET_AFTER: Duration = Duration::from_millis(500);

/// The messages that a session is storing.
#[derive(Default)]
pub(crate) struct Receiving {
    running: Tasks,
    stored: Notify,
}

impl Receiving {
    pub(crate) async fn until_quiet(&self) {
        while timeout(QUIET_AFTER, self.stored.notified()).await.is_ok() || !self.running.is_empty()
        {
        }
    }
}

pub(crate) struct Inbox {
    receiving: Arc<Receiving>,
    store: Arc<Store>,
    receives_groups: bool,
    metrics: TransportMetrics,
}

impl Inbox {
    pub(crate) fn new(session: &Session, store: Arc<Store>) -> Self {
        Self {
            store,
            receiving: session.receiving.clone(),
            receives_groups: session.receives_groups,
            metrics: session.shared.metrics.clone(),
        }
    }

    async fn receive(&self, client: &Client, batch: &[Decrypted]) -> Result<()> {
        let _running = self.receiving.running.token();
        let own = own_addresses(client);
        let mut events = Vec::new();
        for decrypted in batch {
            self.store.note_timer(decrypted).await?;
            if self.wants(&decrypted.info)
                && let Some(content) = content::read(&decrypted.message)
            {
                events.extend(envelope::open(&self.store, &own, &decrypted.info, content).await?);
            }
        }
        self.store_messages(&events).await
    }

    async fn store_messages(&self, events: &[TransportEvent]) -> Result<()> {
        self.store_events(events).await?;
        self.metrics.count_events(events);
        self.receiving.stored.notify_waiters();
        Ok(())
    }

    /// Passes new links between hidden ids and numbers to the engine, until the store fails.
    pub(crate) async fn report_links(&self, own: &Person) -> Result<()> {
        loop {
            let people = self.store.unreported_links(LINKS_PER_REPORT).await?;
            if !people.is_empty() {
                let others = people
                    .iter()
                    .filter(|person| *person != own)
                    .map(Person::sender);
                let events: Vec<_> = others
                    .filter(|sender| sender.phone.is_some() && sender.user.is_some())
                    .map(TransportEvent::Linked)
                    .collect();
                self.store_events(&events).await?;
                self.store.on_links_reported(people.len()).await?;
            }
            if people.len() < LINKS_PER_REPORT {
                self.store.until_new_link().await;
                sleep(LINK_GATHER_TIME).await;
            }
        }
    }

    fn wants(&self, info: &MessageInfo) -> bool {
        let source = &info.source;
        let is_feed = source.chat.is_status_broadcast() || source.chat.is_newsletter();
        !source.is_from_me && !is_feed && (self.receives_groups || !source.chat.is_group())
    }

    async fn store_events(&self, events: &[TransportEvent]) -> Result<()> {
        if events.is_empty() {
            return Ok(());
        }
        let mut waits = STORE_RETRIES.into_iter();
        loop {
            let stored = self.store.device.store_events(events.to_vec()).await;
            match (stored, waits.next()) {
                (Ok(()), _) => return Ok(()),
                (Err(DeviceError::Store(_)), Some(wait)) => sleep(wait).await,
                (Err(error), _) => return Err(self.store.fail(error)),
            }
        }
    }
}

#[async_trait]
impl InboundDurabilityHook for Inbox {
    async fn on_messages(&self, client: Arc<Client>, batch: &[Decrypted]) -> anyhow::Result<()> {
        Ok(self.receive(&client, batch).await?)
    }
}
