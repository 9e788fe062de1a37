//! Mailbox messages of the instance actor: requests and notifications from the rest of the node,
//! and results of its own tasks.

use std::sync::Arc;

use tokio::sync::oneshot;
use zajil_actors_limits::opt_outs::SuppressionSet;
use zajil_actors_records::batch_parts::{PartContent, PartOutlook, PartState};
use zajil_model::channel_templates::MovedToMarketing;
use zajil_model::id::{BatchId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::instance::first_contacts::FirstContactUsage;
use zajil_model::instance::hold::HoldScope;
use zajil_model::instance::hold::review::{HealthRead, NextStep};
use zajil_model::instance::verdict::Count;
use zajil_model::instance::wait::WaitStatus;
use zajil_model::message::Chunk;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::Reason;
use zajil_model::time::Timestamp;
use zajil_storage::{CohortBacklog, MessageRecord, StoreError};
use zajil_transport::{OpenError, Transport};

use crate::actor::daily_cap::CapReservationWritten;
use crate::actor::expiry_scan::ScannedPage;
use crate::actor::handover::InstanceHandover;
use crate::actor::inbox::LoadedChunks;
use crate::actor::places::JudgedQueue;
use crate::actor::scheduled_messages::DueMessages;
use crate::commands::obstacle::GetObstacle;
use crate::{InstanceFigures, InstanceView, PairingAction, PairingRefusal, PairingView};

/// Every mailbox message takes the memory of the largest variant, so large and rare variants are
/// boxed.
#[derive(Debug)]
pub enum InstanceMsg {
    /// Accepted messages, within the credit (number of messages) that the actor granted.
    Stored(Arc<Chunk>),
    /// Like `Stored`, but the ids may be lower than those that the actor has already read.
    StoredOutOfOrder(Arc<Chunk>),
    /// Messages were accepted beyond the credit, so the actor must read them from the log.
    BacklogGrew,
    /// A batch part (the messages that this instance sends for a batch) has new rows.
    PartAppended(BatchId),
    /// A scheduled message was accepted that is due at this time.
    DueAt(Timestamp),
    /// New state of a batch part. Replies `true` when the state applies, or `false` if a cancel
    /// could not be stored.
    Part(BatchId, Box<PartState>, oneshot::Sender<bool>),
    /// State of a batch part, as read from the store. `None` if the batch does not exist.
    PartRead(BatchId, Option<Box<(PartState, Vec<CohortBacklog>)>>),
    /// A requested wake-up.
    Due,
    /// Messages that were read ahead from a queue.
    Loaded(Box<LoadedChunks>),
    Scheduled(DueMessages),
    /// Result of a scan for expired messages.
    ExpiryScanned(Box<ScannedPage>),
    /// An append has failed, or the append result for which the actor waits has arrived.
    AppendFinished,
    /// Opt-outs of the account. `None` if they could not be read, so that the actor tries again.
    Suppressions(Option<Arc<SuppressionSet>>),
    /// A read of the templates has ended.
    MovedToMarketing(MovedToMarketing),
    /// Result of opening a transport, and the generation (number) of the transport.
    Opened(u32, Result<Arc<dyn Transport>, OpenError>),
    /// A transport has stopped, and has reported its last event.
    TransportStopped,
    /// A trial has shown that the hold of this scope has ended.
    TrialPassed(HoldScope),
    /// A trial has left, but it would have done so under the hold, too.
    RepeatTrial,
    /// The used part of the daily limit of the business.
    PeopleCounted(Option<FirstContactUsage>),
    /// For each of these messages, until when its recipient's window is open.
    WindowsRead(Vec<(MessageId, Option<Timestamp>)>),
    /// For each of these messages, whether it has a place in the count, if that is known.
    PlacesAnswered(Count, Vec<(MessageId, Option<bool>)>),
    /// Whether the channel has answered a probe.
    Probed(bool),
    /// An operator wants the restrictions verified. Replies when those that have ended are lifted.
    ReviewHolds(oneshot::Sender<Option<NextStep>>),
    /// An operator lets marketing go on without waiting for callbacks or their repeats.
    SkipWait(oneshot::Sender<()>),
    HealthRead(Box<HealthRead>, Option<oneshot::Sender<Option<NextStep>>>),
    CapWritten(Box<CapReservationWritten>),
    /// Events of a transport have arrived.
    TransportEvents,
    /// Changed settings of the instance. Replies when they apply.
    Apply(Arc<Instance>, oneshot::Sender<()>),
    /// An operator wants the session opened again.
    Connect,
    Pairing(
        PairingAction,
        oneshot::Sender<Result<PairingView, PairingRefusal>>,
    ),
    /// Replies with the transport if the session is open.
    Transport(oneshot::Sender<Option<Arc<dyn Transport>>>),
    /// Replies when the keys of the linked device are deleted.
    Discard(oneshot::Sender<()>),
    Cancel(MessageId, oneshot::Sender<Result<Status, StoreError>>),
    /// Skips rows of a batch, except those that are being sent. Replies when that is durable.
    Skip(Vec<(MessageRecord, Reason)>, oneshot::Sender<()>),
    RowsJudged(Vec<JudgedQueue>),
    /// Cancels all waiting messages.
    Purge(oneshot::Sender<Result<(), StoreError>>),
    /// The cancellation of all messages up to this id is durable.
    PurgeStored(MessageId),
    /// The stored state of waiting messages has changed, so the actor must read them again.
    Reload,
    /// Replies when all earlier mailbox messages were processed. After an opt-out, the reply
    /// confirms that each message that had passed the check before is already submitted, or will be
    /// checked again.
    Barrier(oneshot::Sender<()>),
    View(oneshot::Sender<InstanceView>),
    Outlook(Box<PartContent>, oneshot::Sender<PartOutlook>),
    Figures(oneshot::Sender<InstanceFigures>),
    Obstacle(Box<GetObstacle>, oneshot::Sender<Option<WaitStatus>>),
    Waiting(Box<MessageRecord>, oneshot::Sender<Option<WaitStatus>>),
    /// The shard is about to move to another node. Replies when nothing is in flight, and the
    /// session has ended.
    StopSending(oneshot::Sender<()>),
    /// The shard moves now. Replies when pending attempts are durable, without waiting for messages
    /// in flight.
    Handover(oneshot::Sender<InstanceHandover>),
    /// Accept no more work, finish what is in flight, then stop.
    Drain,
}
