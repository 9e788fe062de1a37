//! The handle through which tests start and command the server.

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use anyhow::{Context, Result};
use parking_lot::Mutex;
use tokio::{
    net::{TcpListener, TcpSocket},
    sync::oneshot,
};
use tokio_util::sync::DropGuard;

use crate::{
    AccountKind, Delivered, Fault, Group, Incoming, Ledger, Limits, Person, Receipt, Report,
    Totals, connection, inbound,
    noise::Identity,
    phones::{self, Job},
    state::{Shared, State, Tasks},
};

/// Long enough for a debug build on a busy machine.
const WAIT_LIMIT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Lets thousands of sessions connect at once.
const BACKLOG: u32 = 4096;

#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// Any free port with 0.
    pub port: u16,
    /// Runs without Node, for load: messages get acks and receipts, but nobody decrypts them,
    /// the ledger stays empty and people cannot write.
    pub without_phones: bool,
}

/// A running server. It stops when this is dropped.
#[derive(Debug)]
pub struct TestServer {
    shared: Arc<Shared>,
    _stop: Option<DropGuard>,
}

impl TestServer {
    /// Starts on a free port, with phones. Needs Node, and `npm ci` in the folder `baileys`.
    pub async fn start() -> Result<Self> {
        Self::start_with(Options::default()).await
    }

    pub async fn start_with(options: Options) -> Result<Self> {
        let listener = listen(options.port)
            .with_context(|| format!("cannot listen on port {}", options.port))?;
        let address = listener.local_addr()?;
        let shared = Arc::new(Shared {
            address,
            identity: Identity::generate(),
            state: Mutex::new(State::default()),
            tasks: Tasks::default(),
        });
        if !options.without_phones {
            phones::start(&shared).await?;
        }
        shared
            .tasks
            .spawn(connection::accept(shared.clone(), listener));
        Ok(Self {
            _stop: Some(shared.tasks.stop_on_drop()),
            shared,
        })
    }

    /// `ws://127.0.0.1:PORT/ws/chat`.
    pub fn url(&self) -> String {
        format!("ws://{}/ws/chat", self.shared.address)
    }

    /// `http://127.0.0.1:PORT`, on the same port: files, and commands at `/command`.
    pub fn http_url(&self) -> String {
        format!("http://{}", self.shared.address)
    }

    /// The public key that has signed the server's certificate chain.
    pub fn root_key(&self) -> &[u8] {
        self.shared.identity.root_key()
    }

    /// The phone of `number` scans a QR code. The client finishes the pairing afterwards.
    pub fn scan(&self, qr: &str, number: &str) -> Result<()> {
        self.scan_as(qr, number, AccountKind::Ordinary)
    }

    pub fn scan_as(&self, qr: &str, number: &str, kind: AccountKind) -> Result<()> {
        self.shared.state.lock().scan(qr, number, kind)
    }

    /// Knows the device that showed this QR code to an earlier server, as the first one of `number`.
    /// It can log in, but the phones have no sessions with it.
    pub fn adopt(&self, qr: &str, number: &str) -> Result<()> {
        self.shared.state.lock().adopt(qr, number)
    }

    /// The phone removes all its devices: a stream error now, and 401 at later logins.
    pub fn unlink(&self, number: &str) {
        self.shared.state.lock().account(number).unlink();
    }

    /// Faults of the stream have no effect on a number that is not connected.
    pub fn fault(&self, number: &str, fault: Fault) {
        self.shared.state.lock().account(number).apply(fault);
    }

    /// Refuses pairings and logins with 405 if the `N` of `2.3000.N` is lower.
    pub fn set_minimum_version(&self, version: u32) {
        self.shared.state.lock().minimum_version = version;
    }

    /// Serves the script from which clients read the current version. Until then it is missing.
    pub fn publish_version(&self, version: u32) {
        let script = format!(r#"__d("JSSDKRuntimeConfig",[],{{"revision":"{version}"}});"#);
        let files = &mut self.shared.state.lock().files;
        files.insert("sdk.js".to_owned(), script.into());
    }

    pub fn set_limits(&self, number: &str, limits: Limits) {
        self.shared.state.lock().account(number).set_limits(limits);
    }

    pub fn set_person(&self, person: &str, behaviour: Person) {
        self.shared.state.lock().account(person).behaviour = behaviour;
    }

    /// Creates or replaces a group, without telling its members.
    pub fn set_group(&self, group: Group) {
        self.shared
            .state
            .lock()
            .groups
            .insert(group.id.clone(), group);
    }

    /// A person writes to a linked number, and the message's id is returned. Waits until the
    /// number has keys. The message is repeated at each login until the client acknowledges it.
    pub async fn write(&self, message: Incoming) -> Result<String> {
        self.until(&message.to, |report| report.has_keys).await?;
        let (done, written) = oneshot::channel();
        self.shared
            .state
            .lock()
            .phones
            .give(Job::Write(message, done))?;
        written.await?
    }

    /// The phone of `number` sends a history with a chat, a privacy token and the hidden id of
    /// each of `people`.
    pub async fn sync_history(&self, number: &str, people: &[String]) -> Result<()> {
        self.write(inbound::history(number, people)).await.map(drop)
    }

    /// The phone of `person` sends a receipt for a message in the ledger.
    pub fn receipt(&self, person: &str, id: &str, receipt: Receipt) -> Result<()> {
        self.shared
            .state
            .lock()
            .receipt_on_command(person, id, receipt)
    }

    /// Gives `number` a privacy token of `person`, as after an earlier conversation.
    pub fn give_privacy_token(&self, number: &str, person: &str) {
        self.shared
            .state
            .lock()
            .account(number)
            .notify(inbound::privacy_token(person));
    }

    /// Tells `number` in a notification that the hidden id and the number of `person` belong
    /// together. The answer to a query about the person's number always says so too.
    pub fn reveal_number(&self, number: &str, person: &str) {
        self.shared
            .state
            .lock()
            .account(number)
            .notify(inbound::number_link(person));
    }

    pub fn report(&self, number: &str) -> Report {
        self.shared.state.lock().account(number).report()
    }

    pub fn totals(&self) -> Totals {
        self.shared.state.lock().totals()
    }

    /// The ledger, once the phones have read every message that the server has accepted so far.
    pub async fn ledger(&self) -> Ledger {
        let (done, caught_up) = oneshot::channel();
        let asked = self.shared.state.lock().phones.give(Job::CatchUp(done));
        if asked.is_ok() {
            caught_up.await.ok();
        }
        self.shared.state.lock().ledger.clone()
    }

    /// Waits up to a minute until a phone has decrypted the message with this id.
    pub async fn delivered(&self, id: &str) -> Result<Delivered> {
        let state = &self.shared.state;
        let find = || {
            state
                .lock()
                .ledger
                .delivered
                .iter()
                .find(|entry| entry.id == id)
                .cloned()
        };
        poll(find).await.with_context(|| {
            format!(
                "no phone has read {id}; failures: {:?}",
                state.lock().ledger.undecryptable
            )
        })
    }

    /// Waits up to a minute until the report of `number` meets a condition.
    pub async fn until(&self, number: &str, condition: impl Fn(&Report) -> bool) -> Result<Report> {
        poll(|| Some(self.report(number)).filter(&condition))
            .await
            .with_context(|| format!("{number} is still at {:?}", self.report(number)))
    }

    /// A handle that does not stop the server.
    pub(crate) fn borrowed(shared: Arc<Shared>) -> Self {
        Self {
            shared,
            _stop: None,
        }
    }
}

fn listen(port: u16) -> std::io::Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, port).into())?;
    socket.listen(BACKLOG)
}

async fn poll<T>(look: impl Fn() -> Option<T>) -> Option<T> {
    let found = async {
        loop {
            if let Some(found) = look() {
                return found;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::time::timeout(WAIT_LIMIT, found).await.ok()
}
