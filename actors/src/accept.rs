//! Accepts messages: assigns ids, appends to the log, and responds once the append is durable.
//!
//! A request does not wait for the mailbox of the instance's actor. It appends through the handle
//! of the instance, and the actor is notified afterwards.

use std::sync::Arc;

use tokio::sync::oneshot;
use zajil_model::id::{AccountId, BatchId, Epoch, MessageId, RequestId, Shard, Tick};
use zajil_model::message::limits::is_scheduled;
use zajil_model::message::{Chunk, Lane, Message, Queue, share_texts};
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage::{Append, Entry, StoreError};

use crate::idempotency::Idempotency;
use crate::instance::Instances;
use crate::instance::actor::InstanceMsg;
use crate::instance::actor::handle::InstanceGuard;
use crate::runtime::context::NodeContext;
use crate::runtime::ids::ReservedIds;
use admission::{AcceptPermit, AdmissionControl};
use dedup::RequestDedup;

pub mod admission;
mod dedup;
mod keyed;
mod request;
pub(crate) mod reserve;
pub(crate) mod reserved;
pub(crate) mod send;

pub use keyed::KeyedError;
pub use request::{ACCEPT_DEADLINE, AcceptError, AcceptRequest};

/// Maximum size of the messages in one chunk, before they are encoded. A chunk is stored as one
/// record of up to 64 KiB (`docs/internals/ARCHITECTURE.md#limits`), and encoding adds some overhead. A
/// message that exceeds this limit gets a chunk of its own.
const CHUNK_BYTES: usize = 48 << 10;

/// Maximum number of attempts to accept messages while their shard moves from or to this node.
const MAX_ATTEMPTS: usize = 4;

const MOVING: AcceptError = AcceptError::Unavailable(problem::instance_moving());

enum AcceptRoute {
    /// This node owns the instance, and keeps its shard until the messages are accepted.
    Local(Box<AdmittedRequest>),
    /// Another node owns the instance. Contains the request.
    Remote(AcceptRequest),
}

struct AdmittedRequest {
    submission: AcceptRequest,
    guard: InstanceGuard,
    permit: AcceptPermit,
}

/// How the actor is notified of durable messages.
#[derive(Clone, Copy)]
enum NotifyMode {
    /// The ids are higher than all that were appended before.
    InOrder,
    /// The log may already contain higher ids, which the actor may have read.
    OutOfOrder,
}

/// Result of an append, with the permit of admission control and the guard that keeps the shard on
/// this node. Both are released when the request gets this result or is dropped. Until then, the
/// request counts as load.
type AppendReply = oneshot::Receiver<(Result<(), StoreError>, AcceptPermit, InstanceGuard)>;

#[derive(Clone, Debug)]
pub struct Acceptor {
    node: Arc<NodeContext>,
    instances: Instances,
    idempotency: Idempotency,
    admission: Arc<AdmissionControl>,
    dedup: RequestDedup,
}

impl Acceptor {
    pub(crate) fn new(
        node: Arc<NodeContext>,
        instances: Instances,
        idempotency: Idempotency,
    ) -> Self {
        let admission = AdmissionControl::new(node.clock.clone(), node.metrics.accepted.clone());
        Self {
            node,
            instances,
            idempotency,
            admission: Arc::new(admission),
            dedup: RequestDedup::default(),
        }
    }

    /// Checks for overload before any work is spent on a request. `account` is `None` if it is not
    /// known yet.
    ///
    /// # Errors
    /// The error that [`Self::send`] would return because of overload.
    pub fn may_accept(&self, account: Option<AccountId>) -> Result<(), AcceptError> {
        self.admission.check(account)
    }

    /// Refuses all further messages.
    pub(crate) fn close(&self) {
        self.admission.close();
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.admission.is_closed()
    }

    /// Keeps an erasure or a move that is dated ahead of the clock from covering new messages.
    fn after_erasures(&self, mut submission: AcceptRequest) -> AcceptRequest {
        let set = self
            .instances
            .context
            .opt_outs
            .in_memory(submission.instance.account);
        let now = self.node.clock.now();
        if let Some(set) = set.filter(|set| set.has_erasure_since(now) || set.has_move_since(now)) {
            for message in &mut submission.messages {
                message.origin_at = message
                    .origin_at
                    .or_else(|| set.new_since(&message.recipient));
            }
        }
        submission
    }

    fn admit(&self, submission: AcceptRequest) -> Result<AcceptRoute, AcceptError> {
        let instance = &submission.instance;
        let permit = self.admission.acquire(instance.account, submission.bytes)?;
        let guard = self.instances.guard(instance);
        // A handover of the shard that begins after this check waits until the guard is released.
        if !self.node.ownership.owns(instance.id.shard()) {
            return Ok(AcceptRoute::Remote(submission));
        }
        match guard.unavailable() {
            Some(reason) if !instance.queue_while_disconnected => {
                Err(AcceptError::InstanceUnavailable(reason))
            }
            _ => Ok(AcceptRoute::Local(Box::new(AdmittedRequest {
                submission,
                guard,
                permit,
            }))),
        }
    }

    /// Returns the ids of `count` messages from a tick on. For a bulk, the id at this tick becomes
    /// its `batch_id`, and the messages get the ids after it.
    fn reserved_ids(
        &self,
        (tick, epoch): (Tick, Epoch),
        shard: Shard,
        count: u32,
        bulk: bool,
    ) -> ReservedIds {
        let first = MessageId::from_tick(tick, shard);
        ReservedIds {
            first: if bulk { first.plus(1) } else { first },
            count,
            batch: bulk.then(|| BatchId::from_tick(tick, shard)),
            created_at: self.node.clock.now(),
            epoch,
            reserved_at: self.node.clock.mono(),
        }
    }

    /// Waits until an append is durable. Succeeds only while the lease is valid: otherwise the next
    /// owner may have read the log before the append was in it.
    async fn wait_durable(
        &self,
        answer: AppendReply,
        reserved: ReservedIds,
    ) -> Result<ReservedIds, AcceptError> {
        let answered = self.admission.wait(answer).await;
        let Some(Ok((result, permit, guard))) = answered else {
            return Err(AcceptError::OutcomeUnknown);
        };
        result?;
        if !self.may_answer(reserved.first.issuing_shard(), reserved.epoch) {
            return Err(AcceptError::OutcomeUnknown);
        }
        drop(guard);
        permit.accepted();
        Ok(reserved)
    }

    /// Whether this node may still confirm work that it did in this epoch.
    fn may_answer(&self, shard: Shard, epoch: Epoch) -> bool {
        let now = self.node.clock.mono();
        self.node.ownership.may_answer_for(shard, epoch, now)
    }

    fn append(
        &self,
        reserved: ReservedIds,
        admitted: AdmittedRequest,
        notify: NotifyMode,
    ) -> AppendReply {
        let AdmittedRequest {
            submission,
            guard,
            permit,
        } = admitted;
        let shard = guard.shard();
        let due = earliest_due(&submission.messages, reserved.created_at);
        let chunks = chunks(reserved, submission);
        let entries = chunks.iter().cloned().map(Entry::Accept).collect();
        let (reply, answer) = oneshot::channel();
        let done = move |result: Result<(), StoreError>| {
            if result.is_ok() {
                for chunk in chunks {
                    permit.count(&chunk);
                    match notify {
                        NotifyMode::InOrder => guard.notify_stored(&chunk),
                        NotifyMode::OutOfOrder => guard.notify_stored_out_of_order(&chunk),
                    }
                }
                if let Some(due) = due {
                    guard.send(InstanceMsg::DueAt(due));
                }
            }
            // An error means that the client has disconnected. The messages are accepted in any
            // case.
            drop(reply.send((result, permit, guard)));
        };
        self.node.store.append(
            Append {
                shard,
                epoch: reserved.epoch,
                entries,
            },
            Box::new(done),
        );
        answer
    }
}

/// Returns the earliest due time of the messages that are scheduled for later.
fn earliest_due(messages: &[Message], created_at: Timestamp) -> Option<Timestamp> {
    let due = messages.iter().filter_map(|message| message.send_at);
    due.filter(|due| is_scheduled(Some(*due), created_at)).min()
}

/// Splits the messages into chunks of at most [`CHUNK_BYTES`], except for single larger messages.
fn chunks(reserved: ReservedIds, submission: AcceptRequest) -> Vec<Arc<Chunk>> {
    let AcceptRequest {
        instance,
        lane,
        messages,
        request,
        ..
    } = submission;
    let queue = match lane {
        Lane::High => Queue::High,
        Lane::Normal | Lane::Bulk => Queue::Normal,
    };
    let new = |first: MessageId, mut messages: Vec<Message>, request: RequestId| {
        if messages.len() > 1 {
            share_texts(&mut messages);
        }
        Arc::new(Chunk {
            account: instance.account,
            instance: instance.id,
            queue,
            first,
            created_at: reserved.created_at,
            bulk: reserved.batch,
            request,
            messages,
        })
    };
    let all: usize = messages.iter().map(Message::size_bytes).sum();
    if all <= CHUNK_BYTES {
        return vec![new(reserved.first, messages, request)];
    }
    let (mut done, mut part, mut bytes) = (Vec::new(), Vec::new(), 0);
    let mut first = reserved.first;
    for message in messages {
        let weight = message.size_bytes();
        if !part.is_empty() && bytes + weight > CHUNK_BYTES {
            let full = std::mem::take(&mut part);
            let next = first.plus(full.len() as u64);
            done.push(new(first, full, request));
            (first, bytes) = (next, 0);
        }
        bytes += weight;
        part.push(message);
    }
    done.push(new(first, part, request));
    done
}
