//! Route that sends a poll.

use axum::extract::{Request, State};
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::id::ContactId;
use zajil_model::message::{Lane, OnAmbiguous, Payload, Poll, Purpose, limits};
use zajil_model::phone::Country;
use zajil_model::time::Timestamp;

use super::DraftBody;
use super::request::{require_one_recipient, send_body};
use super::typed::TypedSend;
use super::values::{ClientRef, PlainTtl, ReplyTo};
use crate::auth::{Authorized, SendGrant};
use crate::envelope::{Data, HandlerResult};
use crate::integration::instances::InstanceName;
use crate::json::JsonValue;
use crate::state::ApiState;
use crate::validate::typed::{FromMember, from_parts, read_values, request_body};
use crate::validate::values::{IdOrName, Scalar, TextOrEmpty, WrittenAddress};
use crate::validate::{FieldError, ObjectReader};

request_body! {
    /// A poll.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "name": "What's your favorite color?",
        "values": ["Red", "Blue", "Green", "Yellow"],
        "selectable_count": 1,
    }))]
    struct SendPoll {
        /// Id or name of the instance that sends the poll.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
        /// Phone number or user id. Set either `recipient` or `contact_id`.
        #[schema(value_type = Option<String>)]
        recipient: Option<WrittenAddress>,
        /// Country (ISO 3166) of a `recipient` without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Id of a contact to send to.
        #[schema(value_type = Option<u64>)]
        contact_id: Option<ContactId>,
        /// Question of the poll.
        #[schema(value_type = String, max_length = 255, example = "What's your favorite color?")]
        name: TextOrEmpty,
        /// 2 to 12 different options of 1 to 100 characters.
        #[schema(value_type = Vec<String>, min_items = 2, max_items = 12)]
        values: PollOptions,
        /// Maximum number of options that a person may choose. 0 means any number.
        #[schema(value_type = Option<u8>, example = 1)]
        selectable_count: Option<i64>,
        /// `normal` (default) or `high`.
        #[schema(value_type = Option<String>, format = "Priority")]
        priority: Option<Lane>,
        /// Earliest time at which the poll is sent (RFC 3339), at most 30 days ahead.
        #[schema(value_type = Option<String>, format = DateTime)]
        send_at: Option<Timestamp>,
        /// Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
        #[schema(value_type = Option<u32>)]
        ttl: Option<PlainTtl>,
        /// What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again and
        /// may duplicate.
        #[schema(value_type = Option<String>, format = "OnAmbiguous")]
        on_ambiguous: Option<OnAmbiguous>,
        /// What the poll is for: `service` (default) or `marketing`, which recipients can opt out of.
        #[schema(value_type = Option<String>, format = "Purpose", example = "service")]
        purpose: Option<Purpose>,
        /// The `message_key` of the message to quote, or the `id` in it.
        #[schema(value_type = Option<String>)]
        reply_to: Option<ReplyTo>,
        /// Your reference for this message. Returned in every response about it.
        #[schema(value_type = Option<String>)]
        client_ref: Option<ClientRef>,
    }
}

send_body!(SendPoll);

/// A poll that was accepted.
#[derive(Debug, Serialize, ToSchema)]
struct SentPoll {
    /// Id of the message.
    message_id: u64,
    /// `pending` or `scheduled`.
    #[schema(format = "Status")]
    status: &'static str,
    /// Phone number in E.164 format, or user id.
    recipient: String,
    /// Instance that sends the poll. Earlier versions do not return it.
    #[schema(required = false)]
    instance: InstanceName,
    /// Content of the poll.
    poll: PollShown,
}

/// The accepted poll.
#[derive(Clone, Debug, Serialize, ToSchema)]
struct PollShown {
    /// Question of the poll.
    question: String,
    /// Options to choose from.
    options: Vec<String>,
    /// Maximum number of options that a person may choose. 0 means any number.
    selectable_count: u8,
}

/// Options of a poll. An invalid one is read as an empty text, so that the others keep their
/// positions in errors.
#[derive(Debug, Default)]
struct PollOptions(Vec<String>);

impl FromMember for PollOptions {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, FieldError> {
        from_parts(value)
    }

    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let options = read_values::<Scalar>(form, name).into_iter().flatten();
        Self(options.map(|option| option.unwrap_or_default().0).collect())
    }
}

/// Sends a poll.
///
/// A 201 response means the poll is stored durably.
#[utoipa::path(
    post, path = "/send-poll", operation_id = "send_poll", tag = "Messages",
    request_body = SendPoll,
    responses((status = 201, body = Data<SentPoll>, description = "The poll is stored durably."))
)]
pub(crate) async fn send_poll(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let read = TypedSend::read_checked::<SendPoll>(&api, &caller, request, require_one_recipient);
    let (body, mut message) = read.await?;
    message.purpose = body.purpose;
    let selectable = body.selectable_count.unwrap_or(1);
    let errors = limits::check_poll(&body.name.0, &body.values.0, selectable);
    message.report.add_model_errors(errors);
    let poll = Poll {
        question: body.name.0,
        options: body.values.0,
        selectable_count: u8::try_from(selectable).unwrap_or_default(),
    };
    let shown = PollShown {
        question: poll.question.clone(),
        options: poll.options.clone(),
        selectable_count: poll.selectable_count,
    };
    let sending = message.send_with(DraftBody::Other(Payload::Poll(Box::new(poll))), |sent| {
        let data = SentPoll {
            message_id: sent.id,
            status: sent.status,
            recipient: sent.recipient.to_string(),
            instance: sent.instance.into(),
            poll: shown.clone(),
        };
        sent.to_json("Poll message queued successfully", &data)
    });
    sending.await
}
