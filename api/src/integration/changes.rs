//! Route for the change feed of an account: message statuses and other events, read with a cursor.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::feed::events::{AccountEvent, BatchReport, InstanceEvent};
use zajil_actors::feed::{FeedCursor, FeedEvent, FeedRequest, FeedType};
use zajil_actors::opt_outs::SuppressionSet;

use super::instances::WarningShown;
use crate::api_time::ApiTime;
use crate::auth::{Authorized, FeedGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::json::JsonValue;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, FieldError, field};

const MAX_CHANGES: i64 = 1_000;

const DEFAULT_CHANGES: i64 = 100;

/// Values of the parameter `types`.
pub(crate) const TYPES: [(&str, FeedType); 6] = [
    ("message.status", FeedType::Status),
    ("message.received", FeedType::Received),
    ("instance.status", FeedType::Instance),
    ("instance.warned", FeedType::Warning),
    ("batch.status", FeedType::Batch),
    ("recipient.opted_out", FeedType::OptedOut),
];

/// A new status of a message, an inbound message, or another event.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct Change {
    /// `message.status`, `message.received`, `instance.status`, `instance.warned`, `batch.status` or
    /// `recipient.opted_out`.
    #[schema(format = "ChangeType")]
    r#type: &'static str,
    /// Id of the message. `GET /messages/inbound/{id}` shows an inbound one.
    #[serde(skip_serializing_if = "Option::is_none")]
    message_id: Option<u64>,
    /// Id of the instance that was connected, disconnected, restricted or warned.
    #[serde(skip_serializing_if = "Option::is_none")]
    instance_id: Option<u64>,
    /// Id of the batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    batch_id: Option<u64>,
    /// New status of the message or batch. An instance is `connected`, `disconnected` or
    /// `restricted`. A batch may appear again with the same status, when it has made progress.
    #[schema(format = "ChangeStatus")]
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<&'static str>,
    /// Why the instance is disconnected or restricted.
    #[schema(format = "ChangeReason")]
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
    /// Phone number or user id of the recipient who opted out, unless they were erased since.
    #[serde(skip_serializing_if = "Option::is_none")]
    recipient: Option<String>,
    /// What the recipient opted out of: `all` messages or `marketing` only. For a restricted
    /// instance, the messages that it cannot send, as in `holds` of the instance.
    #[schema(format = "ChangeScope")]
    #[serde(skip_serializing_if = "Option::is_none")]
    scope: Option<&'static str>,
    /// The warning of the channel.
    #[serde(skip_serializing_if = "Option::is_none")]
    warning: Option<WarningShown>,
    /// Time of the change.
    #[schema(value_type = String, format = DateTime)]
    at: ApiTime,
}

impl Change {
    fn new(event: &FeedEvent, opt_outs: &SuppressionSet) -> Self {
        let at = ApiTime(event.at());
        match event {
            FeedEvent::Status(_, change) => Self {
                r#type: "message.status",
                message_id: Some(change.id.get()),
                status: Some(change.status.label()),
                at,
                ..Self::default()
            },
            FeedEvent::Account(_, event @ AccountEvent::OptedOut { recipient, .. })
                if opt_outs.is_erased(recipient, at.0) =>
            {
                Self {
                    recipient: None,
                    ..Self::of_account(at, event)
                }
            }
            FeedEvent::Account(_, event) => Self::of_account(at, event),
        }
    }

    fn of_account(at: ApiTime, event: &AccountEvent) -> Self {
        match event {
            AccountEvent::Received { message } => Self {
                r#type: "message.received",
                message_id: Some(message.get()),
                at,
                ..Self::default()
            },
            AccountEvent::OptedOut { recipient, scope } => Self {
                r#type: "recipient.opted_out",
                recipient: Some(recipient.to_string()),
                scope: Some(scope.label()),
                at,
                ..Self::default()
            },
            AccountEvent::Instance { instance, event } => Self {
                instance_id: Some(instance.get()),
                ..Self::of_instance(at, event)
            },
            AccountEvent::Batch(report) => {
                let BatchReport { batch, state, .. } = &**report;
                Self {
                    r#type: "batch.status",
                    batch_id: Some(batch.get()),
                    status: Some(state.label()),
                    at,
                    ..Self::default()
                }
            }
            // Not reached: no value of the parameter `types` selects these events.
            AccountEvent::EndpointDisabled { .. } | AccountEvent::EndpointGap(_) => Self {
                r#type: event.kind().label(),
                at,
                ..Self::default()
            },
        }
    }

    fn of_instance(at: ApiTime, event: &InstanceEvent) -> Self {
        let (status, reason, scope) = match event {
            InstanceEvent::Warned(warning) => {
                return Self {
                    r#type: "instance.warned",
                    warning: Some(warning.into()),
                    at,
                    ..Self::default()
                };
            }
            InstanceEvent::Connected => ("connected", None, None),
            InstanceEvent::Disconnected(reason) => ("disconnected", Some(reason.label()), None),
            InstanceEvent::Restricted(hold) => {
                let reason = hold.failure.reason.label();
                ("restricted", Some(reason), Some(hold.scope.label()))
            }
        };
        Self {
            r#type: "instance.status",
            status: Some(status),
            reason,
            scope,
            at,
            ..Self::default()
        }
    }
}

/// Changes of an account.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Changes {
    /// The changes, oldest first.
    changes: Vec<Change>,
    /// Pass this value as `after` to read newer changes.
    next_cursor: Option<String>,
}

fn cursor(value: JsonValue<'_>) -> Result<FeedCursor, FieldError> {
    let text = field::any_text(value)?;
    FeedCursor::parse(&text).ok_or_else(|| "must be a next_cursor of an earlier response.".into())
}

fn types(value: JsonValue<'_>) -> Result<Vec<FeedType>, FieldError> {
    let text = field::any_text(value)?;
    let one = |name: &str| {
        let one = TYPES.iter().find(|(label, _)| *label == name.trim());
        one.map(|(_, one)| *one).ok_or_else(|| {
            let names = TYPES.map(|(label, _)| label).join(", ");
            format!("must be a comma-separated list of these types: {names}.").into()
        })
    };
    text.split(',').map(one).collect()
}

/// Lists what happened since a cursor.
///
/// The changes of a message are in order. A change may appear more than once, but is never lost.
#[utoipa::path(
    get, path = "/changes", operation_id = "list_changes", tag = "Messages",
    params(
        ("after" = Option<String>, Query, description = "The next_cursor of the previous response"),
        ("limit" = Option<u64>, Query, description = "Maximum number of changes: 100 by default, at most 1000"),
        ("types" = Option<String>, Query, description = "Comma-separated types of changes: message.status (default), message.received, instance.status, instance.warned, batch.status, recipient.opted_out"),
    ),
    responses((status = 200, body = Data<Changes>, description = "The changes after the cursor."))
)]
pub(crate) async fn list_changes(
    State(api): State<ApiState>,
    caller: Authorized<FeedGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let (after, limit, types) = validate::query(url.uri(), |form| {
        let limit = form.optional("limit", field::whole(1, MAX_CHANGES));
        (
            form.optional("after", cursor),
            limit.unwrap_or(DEFAULT_CHANGES),
            form.optional("types", types),
        )
    })?;
    let types = types.unwrap_or_else(|| vec![FeedType::Status]);
    let request = FeedRequest {
        account: caller.account,
        after: after.unwrap_or_default(),
        limit: usize::try_from(limit).unwrap_or(1),
        types: &types,
    };
    let page = api.engine.feed().read(request).await?;
    let opt_outs = api
        .engine
        .opt_outs()
        .list()
        .suppressions(caller.account)
        .await?;
    envelope::data(Changes {
        changes: page
            .events
            .iter()
            .map(|event| Change::new(event, &opt_outs))
            .collect(),
        next_cursor: page.next.text(),
    })
    .answer()
}
