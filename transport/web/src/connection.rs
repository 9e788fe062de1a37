//! One connection to WhatsApp, with a client of the library that is never used for another.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::{Mutex, mpsc};
use tokio::time::timeout;
use whatsapp_rust::anyhow::Result;
use whatsapp_rust::async_channel::Receiver;
use whatsapp_rust::store::persistence_manager::PersistenceManager;
use whatsapp_rust::sync_task::MajorSyncTask;
use whatsapp_rust::wacore::iq::devices::RemoveCompanionDeviceSpec;
use whatsapp_rust::wacore::iq::keepalive::KeepaliveSpec;
use whatsapp_rust::wacore::store::traits::Backend;
use whatsapp_rust::wacore::types::events::Event;
use whatsapp_rust::{CacheConfig, CacheEntryConfig, Client, ClientBuilder, IqError};
use zajil_model::problem;

use crate::first_sync;
use crate::inbound::Inbox;
use crate::person::Person;
use crate::session::Session;
use crate::store::Store;
use crate::version::Version;

pub(crate) use ending::Ending;
use listener::Listener;
use scope::Scope;
use socket::Dialer;

mod ending;
mod listener;
mod scope;
mod socket;

/// The library saves the device's record at each change. This catches a change during a save.
const SAVE_INTERVAL: Duration = Duration::from_secs(30);

/// Time for the library's last receipts and writes. It leaves `stop` a second for the last flush.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(3);

/// Many round trips, also on a slow network.
const PING_TIMEOUT: Duration = Duration::from_secs(5);

/// Entries of the library's caches about people. A miss costs one read.
const CACHED_PEOPLE: u64 = 1_024;

/// Each chat that has written keeps a task of many kilobytes. Busy chats may exceed this number.
const IDLE_CHAT_TASKS: u64 = 16;

/// Far more placeholders and calls than the server sends after an outage without being asked for more.
const MAX_UNHOOKED: usize = 16_384;

/// The library's events that need more than a report.
pub(crate) type Notices = mpsc::Receiver<Arc<Event>>;

pub(crate) struct Connection {
    pub(crate) session: Arc<Session>,
    pub(crate) client: Arc<Client>,
    pub(crate) store: Arc<Store>,
    pub(crate) scope: Arc<Scope>,
    pub(crate) listener: Arc<Listener>,
    /// Held while the library encrypts and writes a message. Its flush skips a Signal session that
    /// another send is using, and all sends use the one with the own phone. Side by side, a message
    /// could leave before its key is reserved in the store.
    pub(crate) sending: Mutex<()>,
}

/// Where a client keeps its keys.
pub(crate) enum Keys {
    Stored,
    /// Until a pairing is final.
    InMemory(Arc<dyn Backend>),
}

impl Connection {
    /// Starts to connect.
    pub(crate) async fn open(
        session: &Arc<Session>,
        keys: Keys,
        version: Version,
    ) -> Result<(Arc<Self>, Notices), Ending> {
        let scope = Arc::new(Scope::new(
            session.ended.child_token(),
            session.observer.clone(),
        ));
        let store = Arc::new(session.store.for_connection(scope.cut.clone()));
        let builder = Client::builder()
            .with_runtime_arc(scope.clone())
            .with_transport_factory(Dialer::new(session, scope.clone()))
            .with_http_client_arc(session.shared.network.clone())
            .with_version_override((2, 3000, version.number));
        let is_paired = matches!(keys, Keys::Stored);
        if is_paired {
            let restored = session.first_sync.restore(&store).await;
            restored.map_err(|_| store.fault().cloned().map_or(Ending::Stopped, Ending::from))?;
        }
        let built = match keys {
            Keys::Stored => build(with_store(builder, session, &store), store.clone()).await,
            Keys::InMemory(backend) => build(builder, backend).await,
        };
        let (client, sync_tasks) = built.map_err(|error| match store.fault() {
            Some(fault) => Ending::from(fault.clone()),
            None => Ending::Lost(problem::client_cannot_start(error)),
        })?;
        let (unhooked, queue) = mpsc::channel(MAX_UNHOOKED);
        if session.store.device.phone().is_some() {
            scope.start(Inbox::new(session, store.clone()).store_unhooked(client.clone(), queue));
        }
        let (listener, notices) = Listener::new(
            session.clone(),
            scope.clone(),
            version,
            own_addresses(&client),
            unhooked,
        );
        client.subscribe_handler(listener.clone()).detach();
        scope.start(run(client.clone(), scope.clone()));
        let connection = Self {
            session: session.clone(),
            client,
            store,
            scope,
            listener,
            sending: Mutex::default(),
        };
        let connection = Arc::new(connection);
        if is_paired {
            connection
                .scope
                .start(first_sync::note_parts(connection.clone(), sync_tasks));
        }
        Ok((connection, notices))
    }

    /// Waits until the connection can no longer be used.
    pub(crate) async fn ending(&self) -> Ending {
        self.scope.ended.cancelled().await;
        let fault = || self.store.fault().cloned().map(Ending::from);
        self.scope
            .ending()
            .or_else(fault)
            .unwrap_or(Ending::Stopped)
    }

    /// Returns when no task of the connection is left.
    pub(crate) async fn close(&self) {
        let disconnect = Box::pin(timeout(CLOSE_TIMEOUT, self.client.disconnect()));
        self.scope.cut.run_until_cancelled(disconnect).await;
        self.scope.close().await;
    }

    /// Unlike the library's `logout`, this tells whether WhatsApp has got the request.
    pub(crate) async fn unlink(&self) -> Result<(), IqError> {
        let own = self.client.pn().ok_or(IqError::NotConnected)?;
        let request = Box::pin(self.client.execute(RemoveCompanionDeviceSpec::new(&own)));
        let answer = self.scope.ended.run_until_cancelled(request).await;
        // The server may end the stream before it answers.
        if self.scope.ending() != Some(Ending::LOGGED_OUT) {
            answer.ok_or(IqError::NotConnected)??;
        }
        self.scope.end(Ending::LOGGED_OUT);
        Ok(())
    }

    pub(crate) async fn answers_ping(&self) -> bool {
        let ping = Box::pin(self.client.execute(KeepaliveSpec::new()));
        matches!(timeout(PING_TIMEOUT, ping).await, Ok(Ok(_)))
    }
}

/// Returns the addresses of the linked phone.
pub(crate) fn own_addresses(client: &Client) -> Person {
    Person::of(&[client.pn().as_ref(), client.lid().as_ref()])
}

fn with_store(builder: ClientBuilder, session: &Session, store: &Arc<Store>) -> ClientBuilder {
    let mut caches = CacheConfig {
        lid_pn_cache: CacheEntryConfig::new(None, CACHED_PEOPLE),
        session_locks_capacity: CACHED_PEOPLE,
        chat_lanes_capacity: IDLE_CHAT_TASKS,
        // The store caches device lists, and knows when they are outdated.
        device_registry_cache: CacheEntryConfig::new(None, 0),
        ..CacheConfig::default()
    };
    caches.cache_stores.lid_pn_cache = Some(store.clone());
    builder
        .with_cache_config(caches)
        .with_background_saver_interval(SAVE_INTERVAL)
        .with_inbound_durability_hook(Inbox::new(session, store.clone()))
}

async fn build(
    builder: ClientBuilder,
    backend: Arc<dyn Backend>,
) -> Result<(Arc<Client>, Receiver<MajorSyncTask>)> {
    let keys = Arc::new(Box::pin(PersistenceManager::new(backend)).await?);
    let built = builder.with_persistence_manager(keys).build().await?;
    let (client, sync_tasks) = built.into_parts();
    client.enable_auto_reconnect.store(false, Ordering::Relaxed);
    // A device that is not "online" would otherwise send receipts that senders are not shown.
    client.set_force_active_delivery_receipts(true);
    Ok((client, sync_tasks))
}

async fn run(client: Arc<Client>, scope: Arc<Scope>) {
    let _stanzas = client.acquire_raw_node_forwarding();
    Box::pin(client.run()).await;
    let reason = if scope.has_logged_in() {
        problem::whatsapp_connection_lost()
    } else {
        problem::handshake_failed()
    };
    scope.end(Ending::Lost(reason));
}
