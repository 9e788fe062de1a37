//! Sending: each attempt is a task that reports exactly one outcome, however it ends.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use whatsapp_rust::waproto::whatsapp as wa;
use whatsapp_rust::{ErrorChainExt, Freshness, SendError, SendOptions};
use zajil_model::message::MessageRef;
use zajil_model::message::refusal::Reason;
use zajil_model::message::wa_id::WaId;
use zajil_model::people::address::Address;
use zajil_model::problem;
use zajil_tasks::TaskToken;
use zajil_transport::Outbound;

use crate::connection::Connection;
use crate::metrics;
use crate::new_chats::{self, Event, LOCKED, QUOTA_USED};
use crate::store::Table;
use chat::Chat;
pub(crate) use outcome::Outcome;
use outcome::STALE_GROUP;

mod chat;
mod content;
mod file;
pub(crate) mod limits;
mod outcome;
pub(crate) mod plain_text;
mod reference;

/// Enough for the first message to a large group. An upload continues after it.
pub(crate) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(90);

/// Keeps the socket busy over a round trip at any pace that a phone could have.
pub(crate) const MAX_IN_FLIGHT: usize = 256;

/// Acks take under a second. After this long, the library also takes a silent socket for dead.
const ACK_TIMEOUT: Duration = Duration::from_secs(20);

/// Returns the messages for which there is no room.
pub(crate) fn submit(connection: &Arc<Connection>, mut frames: Vec<Outbound>) -> Vec<Outbound> {
    let attempts = &connection.session.attempts;
    if attempts.is_closed() {
        return frames;
    }
    let room = MAX_IN_FLIGHT.saturating_sub(attempts.len());
    let rest = frames.split_off(room.min(frames.len()));
    connection
        .session
        .shared
        .metrics
        .count_submitted(frames.len());
    for frame in frames {
        let attempt = Attempt {
            connection: connection.clone(),
            id: frame.wa_id,
            outcome: Outcome::NotSent,
            _counted: attempts.token(),
        };
        connection.scope.start(attempt.run(frame));
    }
    rest
}

struct Attempt {
    connection: Arc<Connection>,
    id: WaId,
    /// What is true if the attempt ends now.
    outcome: Outcome,
    _counted: TaskToken,
}

impl Attempt {
    async fn run(mut self, frame: Outbound) {
        let message = frame.message.get();
        match timeout(ATTEMPT_TIMEOUT, self.send(message)).await {
            Ok(Err(outcome)) if self.outcome != Outcome::Acked => self.outcome = outcome,
            Err(_) if self.outcome == Outcome::NotSent => {
                self.outcome = Outcome::temporary(problem::preparation_too_slow());
            }
            _ => {}
        }
    }

    async fn send(&mut self, stored: &MessageRef) -> Result<(), Outcome> {
        let message = stored.message();
        let connection = &self.connection.clone();
        let (session, recipient) = (&connection.session, &message.recipient);
        let (store, cycle) = (&connection.store, session.new_chats.cycle_ends_at());
        let _turn = match session.new_chats.turns() {
            Some(turns) if !store.knows(recipient, session.now()).await? => {
                Some(turns.lock().await)
            }
            _ => None,
        };
        let is_first = store.is_new_chat(recipient, cycle, session.now()).await?;
        self.check_hold(recipient).await?;
        let mut freshness = Freshness::CachePreferred;
        loop {
            let chat = Box::pin(chat::prepare(connection, recipient, is_first, freshness)).await?;
            let content = Box::pin(content::build(connection, &chat, self.id, message)).await?;
            match self.write(&chat, content, stored).await? {
                Ok(()) => break,
                Err(STALE_GROUP) if recipient.is_group() && freshness != Freshness::Refresh => {
                    (self.outcome, freshness) = (Outcome::NotSent, Freshness::Refresh);
                }
                Err(code) => return Err(Box::pin(self.on_refusal(code, recipient)).await),
            }
        }
        self.outcome = Outcome::Acked;
        if is_first {
            new_chats::apply(connection, Event::Started);
            store.note_new_chat(recipient, cycle).await?;
        }
        Ok(())
    }

    /// Returns the server's ack.
    async fn write(
        &mut self,
        chat: &Chat,
        content: Box<wa::Message>,
        stored: &MessageRef,
    ) -> Result<Result<(), u32>, Outcome> {
        let connection = &self.connection;
        let sending = connection.sending.lock().await;
        // An upload or other messages may have taken long.
        Box::pin(chat::check_opt_outs(connection, chat, stored)).await?;
        self.check_hold(&stored.message().recipient).await?;
        if !connection.store.device.has_lease() {
            return Err(Outcome::temporary(problem::no_lease()));
        }
        chat::check_open(connection)?;
        let (id, purpose) = (self.id.to_string(), stored.purpose());
        connection.store.put(Table::Purposes, id, &purpose)?;
        let ack = connection.listener.expect_ack(self.id);
        let options = SendOptions::default().with_message_id(self.id);
        self.outcome = Outcome::Ambiguous;
        let written = connection
            .client
            .send_message_with_options(&chat.jid, *content, options);
        written.await.map_err(|error| {
            if error.is_transport_unavailable() || matches!(error, SendError::Client(_)) {
                Outcome::Ambiguous
            } else {
                Outcome::of_error(&error)
            }
        })?;
        drop(sending);
        let Ok(Ok(ack)) = timeout(ACK_TIMEOUT, ack).await else {
            return Err(Outcome::Ambiguous);
        };
        Ok(ack.inspect_err(|code| metrics::refusal(*code)))
    }

    async fn on_refusal(&mut self, code: u32, recipient: &Address) -> Outcome {
        let connection = &self.connection.clone();
        self.outcome = Outcome::of_ack(code, recipient.is_group());
        if !matches!(code, LOCKED | QUOTA_USED) {
            return self.outcome.clone();
        }
        new_chats::refresh(connection).await;
        let session = &connection.session;
        if code == QUOTA_USED {
            new_chats::apply(connection, Event::QuotaUsed(None));
        } else if !session.new_chats.is_locked(session.now()) {
            new_chats::apply(connection, Event::Refused(recipient.stable_hash()));
            return self.outcome.clone();
        }
        // To WhatsApp, this is a new chat. A hold delays only messages to people who are not known.
        if let Err(error) = connection.store.forget_chat(recipient, session.now()).await {
            return error.into();
        }
        let sentence = problem::taken_for_new_chat();
        self.held()
            .filter(|_| !recipient.is_group())
            .unwrap_or_else(|| Outcome::permanent(Reason::NotAllowed, code, sentence))
    }

    async fn check_hold(&self, recipient: &Address) -> Result<(), Outcome> {
        let (store, now) = (&self.connection.store, self.connection.session.now());
        match self.held() {
            Some(held) if !Box::pin(store.knows(recipient, now)).await? => Err(held),
            _ => Ok(()),
        }
    }

    fn held(&self) -> Option<Outcome> {
        let now = self.connection.session.now();
        let hold = self.connection.session.new_chats.hold(now)?;
        Some(Outcome::held(hold.failure.code, hold.until.since(now)))
    }
}

impl Drop for Attempt {
    fn drop(&mut self) {
        let session = &self.connection.session;
        self.connection.listener.forget_ack(self.id);
        session.report_all(self.outcome.events(self.id, session.now()));
    }
}
