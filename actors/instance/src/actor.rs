//! Actor of one instance: owns its send queues, its pacing and its session.
//!
//! Its handler never waits for the store or the network: their results arrive in the mailbox. In
//! one [`turn`], the actor processes one mailbox message, and then does all other work that is
//! possible at that time.
//!
//! [`InstanceState`] consists of parts: structs with private fields, each in its own file. The
//! modules below use these parts, and start reads and writes of the store through [`tasks`] and
//! [`appender`]. A message to a recipient passes through them in this order:
//!
//! 1. [`read_ahead`] and [`enqueue`]: taken from the log or from a request, and put into the send
//!    window, which is in memory.
//! 2. [`prepare`] and [`record`]: checked, and recorded as an attempt in the log.
//! 3. [`submit`]: passed to the transport.
//! 4. [`channel_events`] and [`outcomes`]: settled or retried, depending on the answer of the
//!    channel.
//!
//! Steps 2 and 3 collect the [`facts`] and act on their [verdict](zajil_model::instance::verdict). [`waits`]
//! shows the same verdict.
//!
//! [`expiry`], [`purge`] and [`parts`] settle messages that expire or are cancelled before they are
//! sent. [`requests`] answers the API, and [`idle`] decides when the actor runs next.

use std::collections::VecDeque;
use std::sync::Arc;

use futures_util::future::try_join3;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::Mutex;
use zajil_model::id::{BatchId, MessageId};
use zajil_model::instance::late_errors::LateErrors;
use zajil_model::instance::pace::silent_from;
use zajil_model::instance::wait::history::WaitHistory;
use zajil_model::instance::{DesiredSession, Instance};
use zajil_model::message::login_codes::LoginCodes;
use zajil_model::time::{Mono, Timestamp};

use crate::actor::actor_context::ActorContext;
use crate::actor::arrived_events::ArrivedEvents;
use crate::actor::cancel_marks::CancelMarks;
use crate::actor::channel_notes::ChannelNotes;
use crate::actor::claims::OpenClaims;
use crate::actor::corruption::CorruptionTracker;
pub use crate::actor::daily_cap::CapReservationWritten;
use crate::actor::daily_cap::CapReservations;
pub(crate) use crate::actor::daily_cap::stored_cap_usage;
use crate::actor::daily_limit::DailyLimit;
use crate::actor::expiry_scan::ExpiryScan;
pub use crate::actor::expiry_scan::ScannedPage;
use crate::actor::faults::Faults;
use crate::actor::handle::InstanceHandle;
use crate::actor::hold_review::HoldReview;
use crate::actor::holds::ActiveHolds;
use crate::actor::housekeeping::Housekeeping;
use crate::actor::inbox::Inbox;
pub use crate::actor::inbox::LoadedChunks;
pub use crate::actor::message::InstanceMsg;
use crate::actor::message_window::MessageWindow;
use crate::actor::opt_outs::OptOutCheck;
use crate::actor::outcome_buffer::OutcomeBuffer;
use crate::actor::paced_outbox::Outbox;
use crate::actor::part_rates::PartRates;
use crate::actor::places::Places;
use crate::actor::queue_checks::QueueChecks;
use crate::actor::read_tracker::ReadTracker;
pub use crate::actor::scheduled_messages::DueMessages;
use crate::actor::scheduled_messages::ScheduleReader;
use crate::actor::session::{LinkedDevice, SessionManager};
use crate::context::InstanceContext;
use crate::crash_tracker::SharedCrashTracker;

mod actor_context;
mod appender;
mod arrived_events;
mod cancel_marks;
mod channel_events;
mod channel_notes;
pub mod checkpoint;
mod claims;
mod corruption;
pub mod daily_cap;
mod daily_limit;
mod enqueue;
mod expiry;
mod expiry_index;
mod expiry_scan;
mod facts;
mod faults;
pub mod handle;
pub mod handover;
mod hold_review;
pub(crate) mod holds;
mod housekeeping;
mod idle;
mod in_flight;
mod inbox;
mod last_slots;
mod links;
mod login_codes;
mod message;
mod message_window;
mod obstacle;
mod opt_outs;
mod outage;
mod outcome_buffer;
mod outcomes;
mod paced_outbox;
mod part_rates;
mod part_status;
mod parts;
mod passed_rows;
mod past_waits;
pub(crate) mod pending_reports;
mod places;
mod prepare;
mod prepared_queue;
pub mod purge;
mod queue_checks;
mod queue_reader;
mod read_ahead;
mod read_tracker;
mod record;
mod requests;
mod scheduled_messages;
mod session;
pub mod status_reports;
mod submit;
mod tasks;
mod turn;
mod waits;

#[derive(Clone, Debug)]
pub struct InstanceArgs {
    pub handle: Arc<InstanceHandle>,
    pub instance: Arc<Instance>,
    /// Batches that have unsettled messages for the instance. If `None`, the actor reads the list
    /// from the store.
    pub parts: Option<Vec<BatchId>>,
    /// Crashes of the previous actors of this instance.
    pub crashes: SharedCrashTracker,
}

#[derive(Debug)]
pub struct InstanceActor {
    pub context: Arc<InstanceContext>,
    /// Locked while an actor starts, so that the instances of a shard do not all read the store at
    /// the same time.
    pub starts: Arc<Mutex<()>>,
}

#[derive(derive_more::Debug)]
#[debug("InstanceState({})", me.id())]
pub struct InstanceState {
    me: ActorContext,
    window: MessageWindow,
    inbox: Inbox,
    part_rates: PartRates,
    queue_checks: QueueChecks,
    cancelled: CancelMarks,
    schedule: ScheduleReader,
    expiry_scan: ExpiryScan,
    corruption: CorruptionTracker,
    outbox: Outbox,
    opt_outs: OptOutCheck,
    outcomes: OutcomeBuffer,
    reads: ReadTracker,
    session: SessionManager,
    holds: ActiveHolds,
    review: HoldReview,
    faults: Faults,
    cap: CapReservations,
    daily_limit: DailyLimit,
    passes: passed_rows::Passes,
    places: Places,
    notes: ChannelNotes,
    linked: links::NewLinks,
    late_errors: LateErrors,
    codes: LoginCodes,
    past_waits: WaitHistory,
    started_at: Timestamp,
    /// The last value of this that the status of the handle got.
    capped_until: Option<Timestamp>,
    claims: OpenClaims,
    /// Messages without an answer, each with the time until which the channel may still report its
    /// outcome. Earliest first. An entry stays until that time, which is minutes away at most.
    awaited_reports: VecDeque<(Timestamp, MessageId)>,
    /// Empty between turns. Its memory is reused for the deliveries that callbacks leave.
    delivered: Vec<MessageId>,
    /// Whether transport events may wait for the next turn, instead of causing one.
    defers_events: bool,
    housekeeping: Housekeeping,
}

impl Actor for InstanceActor {
    type Msg = InstanceMsg;
    type State = InstanceState;
    type Arguments = InstanceArgs;

    async fn pre_start(
        &self,
        myself: ActorRef<InstanceMsg>,
        args: InstanceArgs,
    ) -> Result<InstanceState, ActorProcessingErr> {
        let _turn = self.starts.lock().await;
        let context = self.context.clone();
        // From here on, the actor is notified of changes. The reads below find all earlier changes.
        args.handle.set_actor(Some(myself.clone()));
        // This call opens the shard. A read before that could miss changes of earlier owners.
        let epoch = context
            .node
            .clocks
            .ensure_available(args.handle.shard(), 1)
            .await?;
        let instance = up_to_date(&context, args.instance).await?;
        let store = context.node.store.as_ref();
        let (saved, purged, cap) = try_join3(
            checkpoint::read(&context, instance.id),
            purge::read(store, instance.id),
            CapReservations::read(&context, &instance, epoch),
        )
        .await?;
        let parts = match args.parts {
            Some(parts) => parts,
            None => parts::read_unsettled(&context, instance.id).await,
        };
        let daily_limit = DailyLimit::read(&context, instance.id, saved.people_a_day).await?;
        let device = LinkedDevice::read(&context, &instance, saved.ban.clone()).await?;
        let moved = context.directory.moved_to_marketing(&instance).await?;
        let faults = Faults::read(&context, &instance, &saved).await?;
        let mut inbox = Inbox::new(&parts);
        inbox.awaits_release = context.node.is_sending_held();
        inbox.count_unseen(store, instance.id).await?;
        let arrived = context.handovers.take(instance.id, epoch);
        let me = ActorContext {
            now: context.node.clock.now(),
            mono: context.node.clock.mono(),
            random: context.node.random(instance.id),
            totals: context.totals.of(instance.id),
            events: Arc::new(ArrivedEvents::new(myself.clone(), &context)),
            context,
            handle: args.handle,
            myself,
            instance,
            crashes: args.crashes,
        };
        let mono = me.mono();
        let mut state = InstanceState {
            inbox,
            part_rates: PartRates::default(),
            queue_checks: QueueChecks::new(),
            cancelled: CancelMarks::new(purged),
            schedule: ScheduleReader::default(),
            expiry_scan: ExpiryScan::default(),
            corruption: CorruptionTracker::default(),
            outbox: Outbox::new(&me.instance.pace, &saved.pace, mono),
            opt_outs: OptOutCheck::new(moved),
            cap,
            daily_limit,
            passes: passed_rows::Passes::default(),
            places: Places::default(),
            notes: ChannelNotes::default(),
            linked: links::NewLinks::default(),
            late_errors: LateErrors::default(),
            codes: LoginCodes::new(me.now()),
            past_waits: saved.waits.clone(),
            started_at: me.now(),
            capped_until: None,
            claims: OpenClaims::new(me.context.node.metrics.claims.clone()),
            awaited_reports: VecDeque::new(),
            delivered: Vec::new(),
            defers_events: false,
            outcomes: OutcomeBuffer::new(&me, epoch),
            reads: ReadTracker::default(),
            session: SessionManager::new(&me, saved.closed, device),
            holds: ActiveHolds::new(saved.holds.clone()),
            review: HoldReview::new(&me, saved.hold_history.clone()),
            faults,
            window: MessageWindow::new(),
            housekeeping: Housekeeping::new(mono, saved),
            me,
        };
        if let Some(arrived) = arrived {
            let me = &state.me;
            let since = me.context.node.store.silent_since(me.id());
            let silent_from = silent_from(arrived.at, since, me.now(), me.mono());
            state.session.receipts_until = arrived.receipts_until;
            state.outbox.resume(arrived, silent_from, mono);
        }
        let _main = self.context.node.runtimes.main.enter();
        state.start(parts);
        Ok(state)
    }

    async fn handle(
        &self,
        _myself: ActorRef<InstanceMsg>,
        msg: InstanceMsg,
        state: &mut InstanceState,
    ) -> Result<(), ActorProcessingErr> {
        // Tasks that this turn starts run on the main runtime.
        let _main = self.context.node.runtimes.main.enter();
        let idle_may_end = matches!(msg, InstanceMsg::Due);
        state.me.begin_turn();
        state.outcomes.begin_turn();
        state.daily_limit.advance(state.me.now());
        state.renew_holds();
        state.queue_checks.on_message(&msg);
        state.process_deliveries();
        // Before anything is sent: a refusal or a hold may have waited for this turn.
        if state.defers_events {
            state.process_events();
        }
        state.process_reports();
        state.handle_message(msg);
        state.make_progress();
        state.close_if_quiet();
        if (idle_may_end && state.may_leave()) || state.is_drained() {
            state.leave();
        }
        Ok(())
    }

    async fn post_stop(
        &self,
        _myself: ActorRef<InstanceMsg>,
        state: &mut InstanceState,
    ) -> Result<(), ActorProcessingErr> {
        state.session.leave(&state.me);
        Ok(())
    }
}

/// Returns the current settings of an instance, because `given` may be outdated: for example, the
/// instance may have been paused since. If the instance was deleted, returns `given`, but marks it
/// as disconnected, so that the actor opens no session.
async fn up_to_date(
    context: &InstanceContext,
    given: Arc<Instance>,
) -> Result<Arc<Instance>, ActorProcessingErr> {
    let current = context.directory.instance_by_id(given.id).await?;
    let deleted = || Instance {
        wanted: DesiredSession::Disconnected,
        ..given.as_ref().clone()
    };
    Ok(current.unwrap_or_else(|| Arc::new(deleted())))
}

/// Runs even if the actor panics. Drops the transport events that were not processed, removes the
/// send window from the memory total of the node, and stores the last figures for the metrics.
impl Drop for InstanceState {
    fn drop(&mut self) {
        self.me.events.close();
        self.housekeeping
            .count_bytes(0, &self.me.context.window_bytes);
        self.me.totals.on_stopped(self.figures());
    }
}

impl InstanceState {
    /// Starts the first reads of a new actor, and opens its session.
    fn start(&mut self, parts: Vec<BatchId>) {
        self.me.read_opt_outs();
        for batch in parts {
            self.read_part(batch);
        }
        self.schedule.request_read();
        self.resume_holds();
        self.apply_budget();
        self.session.start(&self.me);
    }

    /// Returns the end of the pause that this node makes because callbacks back up. Channels whose
    /// attempts need no claims report their statuses on their own connection, and do not pause.
    fn braked_until(&self, mono: Mono) -> Option<Mono> {
        let brake = self
            .claims
            .are_taken()
            .then_some(&self.me.context.callback_brake)?;
        brake.lock().until(mono)
    }
}
