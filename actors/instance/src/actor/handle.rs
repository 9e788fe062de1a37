//! Handle of an instance, through which the rest of the node accepts messages, calls the actor and
//! reads the session status.
//!
//! A handle outlives its actor, which may fail and restart. Accepting a message does not wait for
//! the actor's mailbox. The request appends the message to the log. If there is *credit* left, the
//! request then also sends the message to the actor. The credit is the number of messages that the
//! actor has room for. The actor reads all other messages from the log.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use ractor::ActorRef;
use serde::{Deserialize, Serialize};
use zajil_actors_runtime::timer::Wake;
use zajil_model::id::{AccountId, InstanceId, MessageId, Shard};
use zajil_model::instance::fault::Fault;
use zajil_model::instance::hold::Hold;
use zajil_model::instance::wait::STALLED_AFTER;
use zajil_model::instance::{CloseReason, SessionState};
use zajil_model::message::{Chunk, Lane};
use zajil_model::people::phone::Phone;
use zajil_model::time::{Mono, Timestamp};
use zajil_transport::Quality;

use crate::actor::InstanceMsg;
use crate::actor::expiry_index::ExpiryIndex;
use crate::actor::last_slots::LastSlots;
use crate::actor::pending_reports::PendingReports;

/// Bit of `guards`: the handle is closed for ever, and callers need a new one.
const CLOSED: u32 = 1 << 31;

/// Status of an instance that can be read without a call to its actor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionStatus {
    pub session: SessionState,
    pub since: Timestamp,
    pub restricted_until: Option<Timestamp>,
    #[serde(default)]
    pub holds: Vec<Hold>,
    /// Empty in the status of a handle, because faults outlive it.
    #[serde(default)]
    pub faults: Vec<Fault>,
    /// The end of marketing's wait for repeated callbacks. Like the faults, a handle lacks it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats_until: Option<Timestamp>,
    /// Until when the daily cap keeps campaigns back, and perhaps all messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capped_until: Option<Timestamp>,
    #[serde(default)]
    pub quality: Quality,
    pub phone: Option<Phone>,
}

/// Credit of a lane (priority class), and a record of the messages that exceeded it.
#[derive(Debug)]
struct NotifyCredit {
    /// Number of messages that the actor has room for.
    messages: AtomicI64,
    /// Whether messages were accepted that the actor did not receive. The actor has to read these
    /// messages from the log.
    missed: AtomicBool,
    /// Lowest id that was stored out of order and not sent to the actor. The actor may have read
    /// higher ids already. [`NONE_LATE`] if there is none.
    late: AtomicU64,
    /// Expiries of the messages that the actor did not receive.
    unread: Mutex<ExpiryIndex>,
}

/// Higher than every id.
const NONE_LATE: u64 = u64::MAX;

impl Default for NotifyCredit {
    fn default() -> Self {
        Self {
            messages: AtomicI64::new(0),
            missed: AtomicBool::new(false),
            late: AtomicU64::new(NONE_LATE),
            unread: Mutex::default(),
        }
    }
}

impl NotifyCredit {
    /// Uses credit for a chunk, and returns whether the actor may get it. The actor gets nothing
    /// after a missed message, because it would continue after the newer chunk and never read that
    /// message. This relies on the store confirming the appends of an instance one at a time.
    fn try_use(&self, chunk: &Chunk) -> bool {
        let count = i64::from(chunk.len());
        self.messages.fetch_sub(count, Ordering::AcqRel) > 0 && !self.missed.load(Ordering::Acquire)
    }
}

#[derive(derive_more::Debug)]
#[debug("InstanceHandle({instance})")]
pub struct InstanceHandle {
    instance: InstanceId,
    account: AccountId,
    shard: Shard,
    /// Locked while ids are assigned and appended, so that the log has the order of the ids.
    order: Mutex<()>,
    guards: AtomicU32,
    credits: [NotifyCredit; 2],
    status: Mutex<SessionStatus>,
    damaged: AtomicBool,
    /// Since when the instance has due messages, sends none, and knows no reason.
    stuck_since: Mutex<Option<Mono>>,
    actor: RwLock<Option<ActorRef<InstanceMsg>>>,
    pub reports: PendingReports,
    pub(crate) last_slots: LastSlots,
}

/// Keeps the actor running and the handle open.
#[derive(Debug)]
pub struct InstanceGuard(Arc<InstanceHandle>);

impl std::ops::Deref for InstanceGuard {
    type Target = Arc<InstanceHandle>;

    fn deref(&self) -> &Arc<InstanceHandle> {
        &self.0
    }
}

impl Drop for InstanceGuard {
    fn drop(&mut self) {
        self.0.guards.fetch_sub(1, Ordering::AcqRel);
    }
}

const fn slot(lane: Lane) -> usize {
    match lane {
        Lane::High => 0,
        Lane::Normal | Lane::Bulk => 1,
    }
}

impl InstanceHandle {
    pub fn new(instance: InstanceId, account: AccountId, now: Timestamp) -> Self {
        Self {
            instance,
            account,
            shard: instance.shard(),
            order: Mutex::new(()),
            guards: AtomicU32::new(0),
            credits: [NotifyCredit::default(), NotifyCredit::default()],
            status: Mutex::new(SessionStatus {
                capped_until: None,
                session: SessionState::Connecting,
                since: now,
                restricted_until: None,
                holds: Vec::new(),
                faults: Vec::new(),
                repeats_until: None,
                quality: Quality::default(),
                phone: None,
            }),
            damaged: AtomicBool::new(false),
            stuck_since: Mutex::new(None),
            actor: RwLock::new(None),
            reports: PendingReports::default(),
            last_slots: LastSlots::default(),
        }
    }

    pub const fn instance(&self) -> InstanceId {
        self.instance
    }

    pub const fn account(&self) -> AccountId {
        self.account
    }

    /// Runs `append` while no other request of this instance assigns ids or appends.
    pub fn append_ordered<T>(&self, append: impl FnOnce() -> T) -> T {
        let _order = self.order.lock();
        append()
    }

    pub const fn shard(&self) -> Shard {
        self.shard
    }

    /// Returns a guard. `None` if the actor has stopped for good and a new handle is needed.
    pub fn acquire(self: &Arc<Self>) -> Option<InstanceGuard> {
        if self.guards.fetch_add(1, Ordering::AcqRel) & CLOSED != 0 {
            self.guards.fetch_sub(1, Ordering::AcqRel);
            return None;
        }
        Some(InstanceGuard(self.clone()))
    }

    /// Whether a request holds a guard.
    pub fn has_guards(&self) -> bool {
        self.guards.load(Ordering::Acquire) & !CLOSED != 0
    }

    /// Closes the handle if no request holds a guard. An idle actor calls this before it stops.
    pub fn try_close(&self) -> bool {
        self.guards
            .compare_exchange(0, CLOSED, Ordering::AcqRel, Ordering::Acquire)
            .is_ok()
    }

    pub fn set_actor(&self, actor: Option<ActorRef<InstanceMsg>>) {
        *self.actor.write() = actor;
    }

    /// Returns the actor if it is running.
    pub fn actor(&self) -> Option<ActorRef<InstanceMsg>> {
        self.actor.read().clone()
    }

    /// Sends a message to the actor. Returns `false` if no actor is running.
    pub fn send(&self, msg: InstanceMsg) -> bool {
        self.actor
            .read()
            .as_ref()
            .is_some_and(|actor| actor.cast(msg).is_ok())
    }

    /// Sends durable messages to the actor, within its credit.
    pub fn notify_stored(&self, chunk: &Arc<Chunk>) {
        let credit = &self.credits[slot(chunk.queue.lane())];
        let sent = credit.try_use(chunk) && self.send(InstanceMsg::Stored(chunk.clone()));
        if !sent {
            self.mark_missed(credit, chunk);
        }
    }

    /// Sends durable messages whose ids may be lower than those that the actor has already read. If
    /// the actor may not get them now, it goes back in the log later, and reads them there.
    pub fn notify_stored_out_of_order(&self, chunk: &Arc<Chunk>) {
        let credit = &self.credits[slot(chunk.queue.lane())];
        let sent = credit.try_use(chunk) && self.send(InstanceMsg::StoredOutOfOrder(chunk.clone()));
        if !sent {
            credit.late.fetch_min(chunk.first.get(), Ordering::AcqRel);
            self.mark_missed(credit, chunk);
        }
    }

    fn mark_missed(&self, credit: &NotifyCredit, chunk: &Chunk) {
        credit.unread.lock().insert_chunk(chunk);
        if !credit.missed.swap(true, Ordering::AcqRel) {
            self.send(InstanceMsg::BacklogGrew);
        }
    }

    /// Returns and clears the lowest id that was stored out of order and not sent to the actor.
    pub fn take_late(&self, lane: Lane) -> Option<MessageId> {
        MessageId::new(
            self.credits[slot(lane)]
                .late
                .swap(NONE_LATE, Ordering::AcqRel),
        )
    }

    /// Returns and clears the expiries of the messages that the actor did not receive.
    pub fn take_unread(&self, lane: Lane) -> ExpiryIndex {
        std::mem::take(&mut *self.credits[slot(lane)].unread.lock())
    }

    /// Sets the credit of a lane before the actor reads the missed messages from the log. These
    /// messages then no longer count as missed.
    pub fn grant(&self, lane: Lane, messages: usize) {
        self.refill(lane, messages);
        let credit = &self.credits[slot(lane)];
        credit.missed.store(false, Ordering::Release);
    }

    /// Sets the credit of a lane while the actor reads nothing from the log. Missed messages still
    /// count as missed.
    pub fn refill(&self, lane: Lane, messages: usize) {
        let credit = &self.credits[slot(lane)];
        credit.messages.store(
            i64::try_from(messages).unwrap_or(i64::MAX),
            Ordering::Release,
        );
    }

    /// Ends the credit of a lane: the actor reads the log instead.
    pub fn withdraw(&self, lane: Lane) {
        self.credits[slot(lane)]
            .messages
            .store(0, Ordering::Release);
        self.credits[slot(lane)]
            .missed
            .store(true, Ordering::Release);
    }

    /// Whether messages were accepted that the actor did not receive.
    pub fn missed(&self, lane: Lane) -> bool {
        self.credits[slot(lane)].missed.load(Ordering::Acquire)
    }

    pub fn status(&self) -> SessionStatus {
        self.status.lock().clone()
    }

    /// Looks at the holds without copying the status.
    pub(crate) fn has_hold(&self, selects: impl Fn(&Hold) -> bool) -> bool {
        self.status.lock().holds.iter().any(selects)
    }

    pub fn update_status(&self, change: impl FnOnce(&mut SessionStatus)) {
        change(&mut self.status.lock());
    }

    /// Whether stored messages of the instance are corrupt.
    pub fn is_damaged(&self) -> bool {
        self.damaged.load(Ordering::Relaxed)
    }

    pub(super) fn set_damaged(&self, damaged: bool) {
        self.damaged.store(damaged, Ordering::Relaxed);
    }

    pub(super) fn set_stuck(&self, is_stuck: bool, now: Mono) {
        let mut since = self.stuck_since.lock();
        *since = is_stuck.then(|| since.unwrap_or(now));
    }

    /// Returns how long messages have been due without any of them leaving.
    pub(super) fn stuck_for(&self, now: Mono) -> Duration {
        let since = *self.stuck_since.lock();
        since.map_or(Duration::ZERO, |since| now.since(since))
    }

    pub fn is_stalled(&self, now: Mono) -> bool {
        self.stuck_for(now) >= STALLED_AFTER
    }

    /// Returns the reason if the session is logged out or banned. The instance then accepts no
    /// messages, unless it is set to queue them while disconnected.
    pub fn unavailable(&self) -> Option<CloseReason> {
        match self.status.lock().session {
            SessionState::Closed { reason } if reason.is_terminal() => Some(reason),
            SessionState::Closed { .. } | SessionState::Open | SessionState::Connecting => None,
        }
    }
}

impl Wake for InstanceHandle {
    fn wake(self: Arc<Self>) {
        self.send(InstanceMsg::Due);
    }
}

#[cfg(test)]
mod tests {
    use ractor::{Actor, ActorProcessingErr};

    use super::*;
    use crate::actor::queue_reader::tests::chunk;

    /// Takes every mailbox message, and does nothing.
    struct IdleActor;

    impl Actor for IdleActor {
        type Msg = InstanceMsg;
        type State = ();
        type Arguments = ();

        async fn pre_start(
            &self,
            _: ActorRef<InstanceMsg>,
            (): (),
        ) -> Result<(), ActorProcessingErr> {
            Ok(())
        }
    }

    fn handle() -> Arc<InstanceHandle> {
        Arc::new(InstanceHandle::new(
            InstanceId::new(7).unwrap(),
            AccountId::new(1).unwrap(),
            Timestamp::from_seconds(0),
        ))
    }

    #[test]
    fn actor_does_not_stop_while_a_guard_exists() {
        let handle = handle();
        let guard = handle.acquire().unwrap();

        assert!(!handle.try_close());

        drop(guard);
        assert!(handle.try_close());
        assert!(handle.acquire().is_none());
        assert!(
            handle.acquire().is_none(),
            "a refused entry leaves no trace"
        );
    }

    #[test]
    fn messages_without_credit_count_as_missed() {
        let handle = handle();
        handle.grant(Lane::Normal, 10);
        assert!(!handle.missed(Lane::Normal));

        handle.withdraw(Lane::Normal);

        assert!(handle.missed(Lane::Normal));
        assert!(!handle.missed(Lane::High));
    }

    #[tokio::test]
    async fn reserved_ids_do_not_overtake_a_missed_message() {
        let (actor, _task) = Actor::spawn(None, IdleActor, ()).await.unwrap();
        let handle = handle();
        handle.set_actor(Some(actor));
        handle.grant(Lane::Normal, 1);
        handle.notify_stored_out_of_order(&chunk(10));
        assert_eq!(handle.take_late(Lane::Normal), None, "the actor got it");
        handle.notify_stored(&chunk(20));
        handle.refill(Lane::Normal, 10);

        handle.notify_stored_out_of_order(&chunk(30));

        assert_eq!(handle.take_late(Lane::Normal), MessageId::new(30));
    }
}
