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
    AccountKind, CallKind, Chat, Delivered, Fault, Group, Incoming, Ledger, Limits, OwnPhone,
    Person, Receipt, Report, Totals, connection,
    noise::Identity,
    notices,
    phones::{self, Job},
    stanza::{now, random_id},
    state::{Shared, State, Tasks},
};

/// Long enough for a debug build on a busy machine.
const WAIT_LIMIT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Lets thousands of sessions connect at once.
const BACKLOG: u32 = 4096;
const VERSION_SCRIPT: &str = "sdk.js";

#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// Any free port with 0.
    pub port: u16,
    /// Runs without Node, for load: messages get acks and receipts, but nobody decrypts them,
    /// the ledger stays empty and people cannot write.
    pub without_phones: bool,
    /// Presents a certificate that was issued for another key. Every client must refuse it.
    pub with_foreign_certificate: bool,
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
            identity: Identity::generate(options),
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
        files.insert(VERSION_SCRIPT.to_owned(), script.into());
    }

    pub fn set_limits(&self, number: &str, limits: Limits) {
        self.shared.state.lock().account(number).set_limits(limits);
    }

    /// Sets the time lock, and leaves the quota as it is.
    pub fn lock_new_chats(&self, number: &str, until: u64) {
        self.shared
            .state
            .lock()
            .account(number)
            .lock_new_chats(Some(until));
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

    /// The person's phone sends a message again, readable and in a new session.
    pub async fn write_again(&self, id: &str) -> Result<()> {
        self.shared.state.lock().write_readably(id)?;
        self.catch_up().await;
        Ok(())
    }

    /// The number's own phone supplies the content of a message, as a late answer to a request.
    pub async fn supply(&self, id: &str) -> Result<()> {
        let answer = self.shared.state.lock().supplied(id, &random_id())?;
        self.write(answer).await.map(drop)
    }

    /// A person calls and gives up. Returns the id of the call.
    pub fn call(&self, person: &str, number: &str, kind: CallKind) -> String {
        let (id, mut state) = (random_id(), self.shared.state.lock());
        for stanza in notices::call(person, &id, kind) {
            state.account(number).notify(stanza);
        }
        id
    }

    pub fn set_own_phone(&self, number: &str, behaviour: OwnPhone) {
        self.shared.state.lock().account(number).own_phone = behaviour;
    }

    /// Adds to the chats on the phone of `number`. Its devices learn of it only from a history.
    pub fn add_chat(&self, number: &str, chat: Chat) {
        self.shared.state.lock().account(number).add_chat(chat);
    }

    /// The phone of `number` sends its history, as it does after a pairing.
    pub async fn send_history(&self, number: &str) -> Result<()> {
        let parts = self.shared.state.lock().history(number);
        for part in parts {
            self.write(part).await?;
        }
        Ok(())
    }

    /// Adds a chat with a new privacy token for each of `people`, and sends the history.
    pub async fn sync_history(&self, number: &str, people: &[String]) -> Result<()> {
        for person in people {
            self.add_chat(number, Chat::with_token(person, now()));
        }
        self.send_history(number).await
    }

    /// The file host answers every download with this HTTP status, or works again with `None`.
    pub fn fail_downloads(&self, status: Option<u16>) {
        self.shared.state.lock().download_failure = status;
    }

    /// The file host loses all that was uploaded so far.
    pub fn drop_files(&self) {
        let files = &mut self.shared.state.lock().files;
        files.retain(|name, _| name == VERSION_SCRIPT);
    }

    /// A person links a computer, and `number` is told that their devices have changed.
    pub fn add_computer(&self, person: &str, number: &str) {
        self.shared.state.lock().add_computer(person, number);
    }

    pub fn remove_computers(&self, person: &str, number: &str) {
        self.shared.state.lock().remove_computers(person, number);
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
        self.give_privacy_token_at(number, person, now());
    }

    /// The token dates from this Unix time, and expires three to four weeks later.
    pub fn give_privacy_token_at(&self, number: &str, person: &str, at: u64) {
        let mut state = self.shared.state.lock();
        let account = state.account(number);
        account.add_chat(Chat::with_token(person, at));
        account.notify(notices::privacy_token(person, at));
    }

    /// Tells `number` in a notification that the hidden id and the number of `person` belong
    /// together. The answer to a query about the person's number always says so too.
    pub fn reveal_number(&self, number: &str, person: &str) {
        self.shared
            .state
            .lock()
            .account(number)
            .notify(notices::number_link(person));
    }

    pub fn report(&self, number: &str) -> Report {
        self.shared.state.lock().account(number).report()
    }

    pub fn totals(&self) -> Totals {
        self.shared.state.lock().totals()
    }

    /// The ledger, once the phones have read every message that the server has accepted so far.
    pub async fn ledger(&self) -> Ledger {
        self.catch_up().await;
        self.shared.state.lock().ledger.clone()
    }

    /// Waits until the phones have done all the work that they have now.
    pub async fn catch_up(&self) {
        let (done, caught_up) = oneshot::channel();
        let asked = self.shared.state.lock().phones.give(Job::CatchUp(done));
        if asked.is_ok() {
            caught_up.await.ok();
        }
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
