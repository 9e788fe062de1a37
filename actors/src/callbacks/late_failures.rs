//! Decides what a failure that comes by callback does to other messages.
//!
//! The channel repeats callbacks, and names no template in them. The stored message tells both
//! whether the failure is news, and which template it had.

use std::time::Duration;

use zajil_model::instance::Instance;
use zajil_model::instance::hold::{HeldContent, Hold, HoldScope, REPAIR_INTERVAL};
use zajil_model::message::Purpose;
use zajil_model::message::refusal::{Failure, Reason, Refusal};
use zajil_model::message::wa_id::WaId;
use zajil_storage::{MessageRecord, StoreError};
use zajil_transport::wamid::shared_part;
use zajil_transport::{SessionEvent, TransportEvent};

use super::Callbacks;
use crate::channel::ids;

/// Whether an event only affects other messages than the one that it names.
const fn is_effect(event: &TransportEvent) -> bool {
    matches!(event, TransportEvent::Refused { refusal, .. } if !matches!(refusal, Refusal::Permanent(_)))
}

impl Callbacks {
    /// Removes the effects of repeated failures, and turns those for a template into its hold.
    pub(super) async fn resolve_effects(
        &self,
        instance: &Instance,
        mut events: Vec<TransportEvent>,
    ) -> Result<Vec<TransportEvent>, StoreError> {
        self.drop_earlier_attempts(instance, &mut events).await?;
        let mut resolved = Vec::with_capacity(events.len());
        for event in events {
            if is_effect(&event) {
                resolved.extend(self.resolve_effect(instance, event).await?);
            } else {
                let hold = self.hold_of_replies(instance, &event).await?;
                resolved.push(event);
                resolved.extend(hold);
            }
        }
        Ok(resolved)
    }

    /// Removes the failures of attempts that were refused in their response too, if the channel has
    /// since accepted the message under another id. A retry would send such a message a second time.
    async fn drop_earlier_attempts(
        &self,
        instance: &Instance,
        events: &mut Vec<TransportEvent>,
    ) -> Result<(), StoreError> {
        let (store, mut at) = (&*self.node.store, events.len());
        while at > 1 {
            at -= 1;
            // A failure is followed by the id under which the channel reports it.
            let [
                TransportEvent::Refused { wa_id: failed, .. },
                TransportEvent::Named {
                    wa_id, channel_id, ..
                },
            ] = &events[at - 1..=at]
            else {
                continue;
            };
            let id = self
                .node
                .wa_key
                .message_id(*wa_id)
                .filter(|_| failed == wa_id);
            let Some(id) = id.filter(|id| id.issuing_shard() == instance.id.shard()) else {
                continue;
            };
            let state = store.message(id).await?.map(|record| record.state);
            let Some(sent_at) = state
                .filter(|state| state.attempts > 1)
                .and_then(|state| state.sent_at)
            else {
                continue;
            };
            let accepted = ids::channel_id_of(&self.node, instance.id, sent_at.day(), id).await?;
            if accepted.is_some_and(|accepted| shared_part(&accepted) != shared_part(channel_id)) {
                let is_its_refusal = |event: &&_| matches!(event, TransportEvent::Refused { wa_id, .. } if wa_id == failed);
                let first = at - events[..at].iter().rev().take_while(is_its_refusal).count();
                events.drain(first..=at);
                at = first;
            }
        }
        Ok(())
    }

    async fn resolve_effect(
        &self,
        instance: &Instance,
        event: TransportEvent,
    ) -> Result<Option<TransportEvent>, StoreError> {
        let TransportEvent::Refused {
            wa_id,
            refusal,
            code,
            at,
        } = event
        else {
            return Ok(None);
        };
        let Some(record) = self.newly_failed(instance, wa_id).await? else {
            return Ok(None);
        };
        let Refusal::Hold { scope, seconds } = refusal else {
            return Ok(Some(event));
        };
        if self.templates.has_read_since(instance, at) {
            return Ok(None);
        }
        let reason = Reason::TemplateUnavailable;
        let until = self.node.clock.now() + Duration::from_secs(seconds.into());
        let hold = Hold::from_refusal(scope, record.message(), Failure { reason, code }, until);
        Ok(hold.map(|hold| TransportEvent::Session(SessionEvent::Restricted(hold))))
    }

    /// Returns a hold of all messages if a reply has failed for a payment problem. The hold that
    /// the channel reports [affects only templates](HoldScope::after_template).
    async fn hold_of_replies(
        &self,
        instance: &Instance,
        event: &TransportEvent,
    ) -> Result<Option<TransportEvent>, StoreError> {
        let TransportEvent::Refused {
            wa_id,
            refusal: Refusal::Permanent(reason),
            code,
            at,
        } = *event
        else {
            return Ok(None);
        };
        let (channels, failure) = (self.directory.channels(), Failure { reason, code });
        let reason = channels.advice(instance.transport, failure).reason;
        let until = at + REPAIR_INTERVAL;
        if reason != Reason::PaymentRequired || until <= self.node.clock.now() {
            return Ok(None);
        }
        let is_reply = |record: &MessageRecord| {
            !HeldContent::of(record.message(), Purpose::Service).needs_no_window
        };
        let reply = self.newly_failed(instance, wa_id).await?.filter(is_reply);
        Ok(reply.map(|_| {
            TransportEvent::Session(SessionEvent::Restricted(Hold {
                scope: HoldScope::Instance,
                template: None,
                failure: Failure { reason, code },
                until,
            }))
        }))
    }

    /// Returns the message of a failure, unless the channel has reported that failure before.
    async fn newly_failed(
        &self,
        instance: &Instance,
        wa_id: WaId,
    ) -> Result<Option<MessageRecord>, StoreError> {
        let record = self.sent_by(instance.id, wa_id).await?;
        Ok(record.filter(|record| !record.state.by_channel))
    }
}
