//! Route that reacts to an earlier message.

use axum::extract::{Request, State};
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::message::{self, Lane, OnAmbiguous, Payload, Reaction, limits};

use super::values::ClientRef;
use super::{DraftBody, SendDraft, request, send};
use crate::auth::{Authorized, SendGrant};
use crate::body::MAX_BODY;
use crate::envelope::{Data, HandlerResult};
use crate::integration::message_key::MessageKey;
use crate::integration::send_common::{DeliveryOptions, RecipientRef, SendContext};
use crate::request::WriteRequest;
use crate::state::ApiState;
use crate::validate::ValidationReport;
use crate::validate::typed::{FromObject, request_body};
use crate::validate::values::IdOrName;

request_body! {
    /// A reaction to an earlier message.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "instance": "my-instance",
        "message_key": {
            "remoteJid": "966501234567@s.whatsapp.net",
            "fromMe": false,
            "id": "3EB0C6A4F0B5E8D9C2A1",
        },
        "reaction": "👍",
    }))]
    struct SendReaction {
        /// Id or name of the instance that sends the reaction.
        #[schema(value_type = String, format = "InstanceIdOrName", example = "my-instance")]
        instance: IdOrName,
        /// The message to react to.
        #[schema(value_type = MessageKey)]
        message_key: Option<MessageKey>,
        /// One emoji. An empty text removes the reaction.
        #[schema(max_length = 10)]
        reaction: String,
        /// What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again and
        /// may duplicate.
        #[schema(value_type = Option<String>, format = "OnAmbiguous")]
        on_ambiguous: Option<OnAmbiguous>,
        /// Your reference for this reaction. Returned in every response about it.
        #[schema(value_type = Option<String>)]
        client_ref: Option<ClientRef>,
    }
}

/// A reaction that was accepted.
#[derive(Debug, Serialize, ToSchema)]
struct SentReaction {
    /// Id of the reaction.
    message_id: u64,
    /// `pending`.
    #[schema(format = "Status")]
    status: &'static str,
    /// The emoji. Empty if the reaction is removed.
    reaction: String,
}

/// Reacts to an earlier message with an emoji.
///
/// An empty `reaction` removes the earlier one. A 201 response means the reaction is stored
/// durably.
#[utoipa::path(
    post, path = "/send-reaction", operation_id = "send_reaction", tag = "Messages",
    request_body = SendReaction,
    responses((status = 201, body = Data<SentReaction>, description = "The reaction is stored durably."))
)]
pub(crate) async fn send_reaction(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let context = SendContext::of(&api, &caller).await?;
    let (body, mut report) = request.read(|form| request::read(form, SendReaction::read))?;
    let emoji = body.reaction.clone();
    let draft = draft(body, context, &mut report);
    send(&api, &caller, &request, (draft, report), |sent| {
        let data = SentReaction {
            message_id: sent.id,
            status: sent.status,
            reaction: emoji.clone(),
        };
        sent.to_json("Reaction queued successfully", &data)
    })
    .await
}

fn draft(body: SendReaction, context: SendContext, report: &mut ValidationReport) -> SendDraft {
    let key = body.message_key.ok_or_else(|| "is required.".into());
    let key = report.check("message_key", key).unwrap_or_default();
    let reaction = Reaction {
        key: message::MessageKey {
            remote_jid: key.remote_jid.0,
            from_me: key.from_me,
            id: key.id.0,
        },
        emoji: body.reaction,
    };
    report.add_model_errors(limits::check_reaction(&reaction));
    let recipient = limits::recipient_of_jid(&reaction.key.remote_jid).ok();
    SendDraft {
        instance: body.instance.0,
        target: recipient.map(RecipientRef::Address),
        body: DraftBody::Other(Payload::Reaction(Box::new(reaction))),
        file: None,
        lane: Lane::Normal,
        delivery: DeliveryOptions {
            on_ambiguous: body.on_ambiguous.unwrap_or(context.on_ambiguous),
            ..DeliveryOptions::default()
        },
        client_ref: body.client_ref.map(|text| text.0),
    }
}
