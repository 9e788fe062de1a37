//! Route that shows the delivery log of a webhook, with all attempts of an event in one entry.

use axum::extract::State;
use rustc_hash::FxHashMap;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::feed::FeedEvent;
use zajil_actors::feed::events::AccountEvent;
use zajil_actors::webhooks::{DeliveryRef, DeliveryView, FailedAttempt};
use zajil_model::id::MessageId;
use zajil_model::webhook::{DeliveryOutcome, EventKind};

use super::answer::ReceiverAnswer;
use super::endpoint_id;
use crate::api_time::{ApiTime, optional_time};
use crate::auth::{Authorized, EndpointsGrant};
use crate::envelope::{Data, HandlerResult};
use crate::page::{self, PageQuery, Paged};
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;
use crate::validate::{self, field};

/// Maximum number of attempts that a request reads. A row of the log has up to 100 attempts, but
/// only one if the webhook gets few events. So a request may read 2,000 rows, for which a database
/// needs half a second.
const MAX_ATTEMPTS: usize = 2_000;

/// An event, and the attempts to post it.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WebhookDelivery)]
pub(crate) struct ShownDelivery {
    /// Pass this as `delivery_id` to send the event again.
    id: String,
    /// Type of the event.
    #[schema(format = "EventType")]
    event: &'static str,
    /// Value of the header `webhook-id`.
    webhook_id: String,
    /// Id of the message that the event concerns.
    message_id: Option<u64>,
    /// Result of the last attempt: `delivered`, `failed` (there will be another one), `given_up` or
    /// `gone` (the URL answered with status 410).
    #[schema(format = "DeliveryResult")]
    result: &'static str,
    /// Attempts to post the event, newest first.
    attempts: Vec<DeliveryAttempt>,
    /// Earliest time of the next attempt.
    #[schema(value_type = Option<String>, format = DateTime)]
    next_attempt_at: Option<ApiTime>,
}

/// An attempt to post an event.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct DeliveryAttempt {
    /// End of the attempt.
    #[schema(value_type = String, format = DateTime)]
    at: ApiTime,
    /// How the URL answered.
    #[serde(flatten)]
    answer: ReceiverAnswer,
}

impl From<FailedAttempt> for DeliveryAttempt {
    fn from(attempt: FailedAttempt) -> Self {
        Self {
            at: ApiTime(attempt.at),
            answer: attempt.response.into(),
        }
    }
}

impl ShownDelivery {
    /// Creates an entry without attempts. `last` is the newest attempt.
    fn new(webhook_id: String, last: &DeliveryView) -> Self {
        let event = &last.attempt.event;
        let result = match last.attempt.outcome {
            DeliveryOutcome::Delivered => "delivered",
            DeliveryOutcome::RetryAt(_) => "failed",
            DeliveryOutcome::GivenUp => "given_up",
            DeliveryOutcome::Gone => "gone",
        };
        Self {
            id: last.id.to_string(),
            event: event.kind.label(),
            webhook_id,
            message_id: message_of(&event.event).map(MessageId::get),
            result,
            attempts: Vec::new(),
            next_attempt_at: optional_time(last.next_attempt),
        }
    }
}

const fn message_of(event: &FeedEvent) -> Option<MessageId> {
    match event {
        FeedEvent::Status(_, change) => Some(change.id),
        FeedEvent::Account(_, AccountEvent::Received { message }) => Some(*message),
        FeedEvent::Account(..) => None,
    }
}

/// Groups the attempts by event. `attempts` is sorted from new to old.
fn by_event(attempts: Vec<DeliveryView>) -> Vec<ShownDelivery> {
    let mut deliveries: Vec<ShownDelivery> = Vec::new();
    let mut indexes = FxHashMap::default();
    for view in attempts {
        let webhook_id = view.attempt.event.webhook_id();
        let next = deliveries.len();
        let index = *indexes.entry(webhook_id.clone()).or_insert(next);
        if index == next {
            deliveries.push(ShownDelivery::new(webhook_id, &view));
        }
        deliveries[index].attempts.push(DeliveryAttempt {
            at: ApiTime(view.attempt.at),
            answer: view.attempt.response.into(),
        });
    }
    deliveries
}

/// Lists the events that were posted to a webhook.
///
/// Events with the newest attempts come first. The list goes back 7 days, and covers up to 2,000
/// attempts. `before` shows earlier attempts.
#[utoipa::path(
    get, path = "/{id}/deliveries", operation_id = "list_webhook_deliveries", tag = "Webhooks",
    params(
        ("id" = u64, Path, description = "The id of the webhook"),
        ("page" = Option<u64>, Query, description = "Page number, from 1"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
        ("before" = Option<String>, Query, format = DateTime, description = "Only attempts before this time (RFC 3339)"),
    ),
    responses((status = 200, body = Data<Paged<ShownDelivery>>, description = "A page of deliveries."))
)]
pub(crate) async fn list_webhook_deliveries(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult {
    let id = endpoint_id(&id)?;
    let (query, before) = validate::query(url.uri(), |form| {
        (PageQuery::read(form), form.optional("before", field::time))
    })?;
    let (endpoints, before) = (api.engine.webhooks(), before.map(DeliveryRef::at));
    let attempts = endpoints.deliveries(caller.account, id, before, MAX_ATTEMPTS + 1);
    let mut attempts = attempts.await?;
    let capped = attempts.len() > MAX_ATTEMPTS;
    attempts.truncate(MAX_ATTEMPTS);
    let mut deliveries = by_event(attempts);
    // Clients of version 0.2 cannot read a page with newer types. `last_gap` and the
    // `channel_warnings` of an instance show the same.
    deliveries
        .retain(|delivery| EventKind::parse(delivery.event).is_none_or(EventKind::is_in_format_2));
    page::answer_part(&url, query, deliveries.into_iter(), capped)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use zajil_actors::engine::{Cursor, StatusChange};
    use zajil_actors::webhooks::{EndpointEvent, LoggedDelivery, ResponseSummary};
    use zajil_model::lifecycle::Status;
    use zajil_model::time::Timestamp;
    use zajil_model::webhook::EventKind;

    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);
    const NEXT: Timestamp = Timestamp::from_seconds(1_800_000_300);

    /// Returns an attempt to deliver the event `message.sent`.
    fn attempt(message: u64, second: u64, outcome: DeliveryOutcome) -> DeliveryView {
        let at = NOW + Duration::from_secs(second);
        let change = StatusChange {
            id: MessageId::new(message).unwrap(),
            status: Status::Sent,
            at: NOW,
        };
        let is_delivered = outcome == DeliveryOutcome::Delivered;
        let logged = LoggedDelivery {
            event: EndpointEvent {
                kind: EventKind::MessageSent,
                event: FeedEvent::Status(Cursor::default(), change),
                instance: None,
            },
            at,
            response: ResponseSummary {
                status: is_delivered.then_some(200),
                text: if is_delivered { "" } else { "no connection" }.into(),
                duration_ms: 7,
                is_accepted_redirect: false,
            },
            outcome,
        };
        let has_failed = matches!(outcome, DeliveryOutcome::RetryAt(_));
        DeliveryView {
            id: DeliveryRef::at(at),
            attempt: logged,
            next_attempt: has_failed.then_some(NEXT),
        }
    }

    #[test]
    fn attempts_of_an_event_are_one_delivery() {
        let retry = DeliveryOutcome::RetryAt(NOW + Duration::from_secs(9));
        let log = vec![
            attempt(1, 5, DeliveryOutcome::Delivered),
            attempt(2, 4, retry),
            attempt(1, 0, retry),
        ];

        let [first, second] = &by_event(log)[..] else {
            panic!("two deliveries")
        };

        assert_eq!((first.message_id, first.result), (Some(1), "delivered"));
        assert_eq!((first.attempts.len(), first.next_attempt_at), (2, None));
        assert_eq!((second.message_id, second.result), (Some(2), "failed"));
        assert_eq!(second.next_attempt_at, Some(ApiTime(NEXT)));
        let failed = serde_json::to_value(&first.attempts[1]).unwrap();
        assert_eq!(failed["error"], "no connection");
        assert!(failed["status"].is_null() && failed["response"].is_null());
    }
}
