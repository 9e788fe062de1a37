//! Simulated requests with an idempotency key. A request without a response is repeated at any
//! node, and its messages must be accepted only once.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use zajil_actors::accept::{AcceptError, KeyedError};
use zajil_actors::idempotency::{IdempotencyStatus, Scope, Ticket};
use zajil_actors::runtime::ids::ReservedIds;
use zajil_model::id::{Epoch, MessageId, RequestId};
use zajil_model::time::{Mono, Timestamp};

use super::Post;
use super::client::{Client, refs, submission};
use crate::rare::Rare;

/// A request that has no response yet.
#[derive(Debug)]
pub(super) struct Keyed {
    pub(super) post: Post,
    /// When the first attempt began. The messages may have been accepted at any time since then.
    pub(super) began: Duration,
    /// Number of attempts.
    pub(super) asked: u64,
}

/// Requests without a response. After a crash, they are added in an order that differs between runs
/// of the same seed. So they are sorted by request number.
pub(super) type Unanswered = Arc<Mutex<BTreeMap<u64, Keyed>>>;

/// A request in progress. If it is dropped without a response, as in a crash, it returns to
/// [`Unanswered`].
struct InProgress {
    keyed: Option<Keyed>,
    unanswered: Unanswered,
}

impl Drop for InProgress {
    fn drop(&mut self) {
        let keyed = self.keyed.take().map(|keyed| (keyed.post.request, keyed));
        self.unanswered.lock().extend(keyed);
    }
}

impl Client {
    /// Sends a request. `wait` is the time for which it stalls after it has reserved ids.
    pub(super) async fn ask_with_key(
        &self,
        mut keyed: Keyed,
        wait: Duration,
        unanswered: Unanswered,
    ) {
        keyed.asked += 1;
        let (post, began, asked) = (keyed.post.clone(), keyed.began, keyed.asked);
        let mut in_progress = InProgress {
            keyed: Some(keyed),
            unanswered,
        };
        self.history.requested(refs(&post));
        let answer = self.once(&post, asked, wait).await;
        let ends = match &answer {
            Ok(_) => true,
            // Some customers give up after a refusal.
            Err(why) => why.is_certain() && post.request % 2 == 0,
        };
        self.answered(&post, began, answer);
        if ends {
            in_progress.keyed = None;
        }
    }

    async fn once(
        &self,
        post: &Post,
        asked: u64,
        wait: Duration,
    ) -> Result<ReservedIds, AcceptError> {
        let (key, body) = (format!("key-{}", post.request), post.request.to_be_bytes());
        let scope = Scope {
            account: post.instance.account,
            method: "POST",
            path: "/messages",
            key: &key,
        };
        match self.engine.idempotency().begin(scope, &body).await {
            Ok(IdempotencyStatus::Fresh(ticket)) => self.execute(ticket, post, asked, wait).await,
            Ok(IdempotencyStatus::Replay { body, .. }) => {
                self.oracle.reached.note(Rare::Replayed);
                Ok(replayed(&body, post))
            }
            // The messages of an earlier attempt may still be accepted.
            Ok(IdempotencyStatus::InFlight) => {
                self.oracle.reached.note(Rare::StillInFlight);
                Err(AcceptError::OutcomeUnknown)
            }
            Ok(IdempotencyStatus::Mismatch) => panic!("a key is used for one body"),
            Err(_) => Err(AcceptError::OutcomeUnknown),
        }
    }

    async fn execute(
        &self,
        ticket: Ticket,
        post: &Post,
        asked: u64,
        wait: Duration,
    ) -> Result<ReservedIds, AcceptError> {
        let request = RequestId(u128::from(post.request) << 64 | u128::from(asked));
        let (rendered, is_reserved) = (Notify::new(), AtomicBool::new(false));
        let render = |reserved: &ReservedIds| {
            if is_reserved.swap(true, Ordering::Relaxed) {
                self.oracle.reached.note(Rare::SealedIds);
            }
            rendered.notify_one();
            reserved.first.get().to_string().into_bytes()
        };
        let (acceptor, request) = (self.engine.acceptor(), submission(post, request));
        let mut sending = pin!(acceptor.send_with_key(ticket, request, true, 201, render));
        let sent = tokio::select! {
            biased;
            sent = &mut sending => sent,
            // The response is on its way to the store. The request stalls, as on a busy machine.
            () = rendered.notified() => {
                tokio::time::sleep(wait).await;
                sending.await
            }
        };
        match sent {
            Ok(body) => {
                if !wait.is_zero() {
                    self.oracle.reached.note(Rare::AcceptedUnderReservedIds);
                }
                Ok(replayed(&body, post))
            }
            Err(KeyedError::Accept(why)) => Err(why),
            // Another request with the key may have accepted the messages.
            Err(KeyedError::Key(_)) => Err(AcceptError::OutcomeUnknown),
        }
    }
}

/// Returns the stored response.
fn replayed(body: &[u8], post: &Post) -> ReservedIds {
    let text = std::str::from_utf8(body).expect("it was text");
    let first = text.parse().ok().and_then(MessageId::new);
    ReservedIds {
        first: first.expect("it was the id of a message"),
        count: post.messages.len() as u32,
        batch: None,
        created_at: Timestamp::from_micros(0),
        epoch: Epoch(0),
        reserved_at: Mono::default(),
    }
}
