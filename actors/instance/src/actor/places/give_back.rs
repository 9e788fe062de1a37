//! Gives back the places of messages that were not sent, or that the channel has not delivered.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use zajil_actors_limits::marketing_cap::Ticket;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::retry::retry_at_most;
use zajil_model::id::MessageId;
use zajil_model::instance::send_window::BlockedBy;
use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_model::message::refusal::Failure;
use zajil_model::opt_outs::marketing_cap::{USE_WITHIN, frees_place};
use zajil_model::time::backoff::Backoff;
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::MessageRecord;

use super::limit::LimitClient;
use super::{COUNTS, Count, PlaceState, PlacesInCount};
use crate::actor::actor_context::ActorContext;
use crate::actor::{InstanceMsg, InstanceState};

/// Time in which returns are gathered, because each group of them costs as much as a request.
const INTERVAL: Duration = Duration::from_secs(1);

/// Further attempts after a return has failed, and their pauses: together about an hour. Little is
/// sent while the store is down, so few returns wait.
const ATTEMPTS: usize = 64;
const PAUSES: Backoff = Backoff::doubling(Duration::from_secs(1), Duration::from_secs(60));

#[derive(Debug, Default)]
pub(super) struct Returns {
    /// Messages that have ended without success. Their stored state decides.
    ended: Vec<MessageId>,
    due: Option<Mono>,
}

impl Returns {
    pub(super) const fn due(&self) -> Option<Mono> {
        self.due
    }

    pub(super) fn check_soon(&mut self, mono: Mono) {
        self.due.get_or_insert(mono + INTERVAL);
    }
}

impl InstanceState {
    /// Notes what an event of a message means for its place.
    pub(in crate::actor) fn settle_place(&mut self, id: MessageId, event: MessageEvent) {
        for count in COUNTS {
            self.settle_place_in(count, id, event);
        }
    }

    fn settle_place_in(&mut self, count: Count, id: MessageId, event: MessageEvent) {
        let known = &mut self.places[count].known;
        let state = known.get(&id).map(|place| place.state);
        match (event, state) {
            (MessageEvent::Refused { .. } | MessageEvent::Due, Some(PlaceState::Submitted)) => {
                known
                    .entry(id)
                    .and_modify(|place| place.state = PlaceState::Taken);
            }
            (
                MessageEvent::Acked
                | MessageEvent::HeldBack
                | MessageEvent::Delivered
                | MessageEvent::Read
                | MessageEvent::Unknown,
                Some(_),
            )
            | (MessageEvent::Failed(_), Some(PlaceState::Denied)) => drop(known.remove(&id)),
            (MessageEvent::Rejected(_), _) | (MessageEvent::Failed(_), Some(_)) => {
                known.remove(&id);
                if self.is_counted_in(count) {
                    self.places[count].returns.check_soon(self.me.mono());
                }
            }
            _ => {}
        }
    }

    /// Notes the failures among outcomes that have become durable.
    pub(in crate::actor) fn note_failures(&mut self, outcomes: &[Outcome]) {
        for outcome in outcomes {
            // An earlier actor may have taken the place, before an outage in which a STOP arrived.
            let limit = Count::DailyLimit;
            if outcome.event == MessageEvent::Suppressed && self.is_counted_in(limit) {
                self.places[limit].returns.ended.push(outcome.id);
                self.places[limit].returns.check_soon(self.me.mono());
            }
            let (MessageEvent::Rejected(failure) | MessageEvent::Failed(failure)) = outcome.event
            else {
                continue;
            };
            for count in COUNTS {
                if (count, failure) != (Count::MarketingCap, Failure::CAPPED)
                    && self.is_counted_in(count)
                {
                    self.places[count].returns.ended.push(outcome.id);
                    self.places[count].returns.check_soon(self.me.mono());
                }
            }
        }
    }

    /// Gives back the places of failed messages, and of those that are not about to be sent.
    pub(in crate::actor) fn give_places_back(
        &mut self,
        now: Timestamp,
        mono: Mono,
        can_send: bool,
    ) {
        for count in COUNTS {
            self.give_back_in(count, now, mono, can_send);
        }
    }

    fn give_back_in(&mut self, count: Count, now: Timestamp, mono: Mono, can_send: bool) {
        let is_draining = self.housekeeping.is_draining();
        let PlacesInCount {
            known,
            groups,
            returns,
            ..
        } = &mut self.places[count];
        if returns
            .due
            .take_if(|due| *due <= mono || is_draining)
            .is_none()
        {
            return;
        }
        let mut tickets = Vec::new();
        known.retain(|id, place| {
            let is_needed = match self.window.blocked_reason(*id) {
                BlockedBy::InFlight => true,
                BlockedBy::Ready | BlockedBy::Order | BlockedBy::NotBefore => can_send,
                BlockedBy::Paused | BlockedBy::Absent => false,
            };
            let stays = place.state == PlaceState::Asked || (is_needed && now < place.use_by);
            let is_unused = matches!(place.state, PlaceState::Taken | PlaceState::Unanswered)
                && !place.is_doubtful;
            tickets.extend((!stays && is_unused).then(|| place.ticket(*id)));
            stays
        });
        groups.retain(|_, (_, at)| mono.since(*at) < USE_WITHIN);
        if known.is_empty() && self.outcomes.is_empty() {
            known.shrink_to_fit();
        } else {
            returns.check_soon(mono);
        }
        let ended = std::mem::take(&mut returns.ended);
        if !tickets.is_empty() || !ended.is_empty() {
            let use_by = self.places[count].use_by.max(now + USE_WITHIN);
            send_returns(&self.me, self.limit_client(), count, tickets, ended, use_by);
        }
    }
}

/// Gives back the places of `tickets`, and of those `ended` messages that have reached nobody.
///
/// The messages of `tickets` may still be sent. Once this node has lost the shard, the next owner
/// may take their places again, and its clock may be behind the clock of this node. A late return
/// would then free a place that is in use. So a node without the shard returns a place only if the
/// stored state of its message shows that the message has ended without reaching anybody.
fn send_returns(
    me: &ActorContext,
    limit: LimitClient,
    count: Count,
    tickets: Vec<Ticket>,
    ended: Vec<MessageId>,
    use_by: Timestamp,
) {
    let (context, account, send) = (Arc::clone(&me.context), me.instance.account, me.sender());
    let caps = context
        .marketing_caps
        .for_numbers(me.instance.is_simulated());
    let (shard, epoch) = (me.handle.shard(), me.epoch());
    me.context.node.tasks.spawn(async move {
        let (context, caps, limit, send) = (&context, &caps, &limit, &send);
        let send_group = |mut tickets: Vec<Ticket>, ended: Vec<MessageId>| async move {
            let records = context.node.store.messages(&ended).await?;
            for record in records.into_iter().flatten() {
                tickets.extend(frees_place(&record.state).then(|| ticket_of(&record, use_by)));
            }
            match count {
                _ if tickets.is_empty() => {}
                // The next copy finds out by itself that the row is free, and a verdict holds nothing.
                Count::Original | Count::Contact => {}
                Count::MarketingCap => caps.give_back(account, &tickets).await?,
                Count::DailyLimit => {
                    send(InstanceMsg::PeopleCounted(limit.give_back(&tickets).await?))
                }
            }
            Ok::<_, EngineError>(())
        };
        let holds_shard = || {
            let node = &context.node;
            node.ownership
                .may_answer_for(shard, epoch, node.clock.mono())
        };
        let give_back = || async {
            let all = Box::pin(send_group(tickets.clone(), ended.clone()));
            if let Some(result) = run_while(holds_shard, all).await {
                return result;
            }
            let unused = tickets.iter().map(|ticket| ticket.message);
            let messages = unused.chain(ended.iter().copied()).collect();
            Box::pin(send_group(Vec::new(), messages)).await
        };
        // A drain waits only for the first attempt.
        let Err(error) = give_back().await else {
            return;
        };
        let repeated = retry_at_most(ATTEMPTS, PAUSES, give_back);
        if context.node.stop.run_until_cancelled(repeated).await != Some(Ok(())) {
            tracing::warn!(%account, ?error, ?count, "unsent messages still count");
        }
    });
}

fn ticket_of(record: &MessageRecord, use_by: Timestamp) -> Ticket {
    Ticket {
        message: record.id(),
        recipient: record.message().recipient.clone(),
        use_by,
        is_doubtful: false,
    }
}

/// Runs `work`, and checks `condition` before each of its steps. If the condition is false before
/// a step, abandons the work and returns `None`. A change of the condition does not wake the task.
async fn run_while<T>(
    condition: impl Fn() -> bool,
    mut work: impl Future<Output = T> + Unpin,
) -> Option<T> {
    poll_fn(move |context| match condition() {
        true => Pin::new(&mut work).poll(context).map(Some),
        false => Poll::Ready(None),
    })
    .await
}
