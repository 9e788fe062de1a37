//! Route that sends a text message.

use axum::extract::{Request, State};
use zajil_contract::sends::{SendMessage, Sent, TextRequest};
use zajil_contract::time::ApiTime;
use zajil_contract::validate::ObjectReader;
use zajil_contract::words::MessageType;
use zajil_model::problem;

use super::DraftBody;
use super::request::{allow_one_text, require_one_recipient, text_source};
use super::typed::TypedSend;
use crate::auth::Authorized;
use crate::envelope::HandlerResult;
use crate::state::ApiState;

pub(super) async fn send_message(
    State(api): State<ApiState>,
    caller: Authorized<SendMessage>,
    request: Request,
) -> HandlerResult<Sent> {
    let read = TypedSend::read_checked::<TextRequest>(&api, &caller, request, require_fields);
    let (body, mut message) = read.await?;
    message.link_preview = body.link_preview.unwrap_or(false);
    let text = text_source(body.content, body.template_id, body.template_variables);
    let sending = message.send_with(DraftBody::Text(text), |sent| {
        let data = Sent {
            message_id: sent.id,
            status: sent.status.clone(),
            recipient: sent.recipient.to_string(),
            message_type: MessageType::Text,
            instance: sent.instance.into(),
            queued_at: ApiTime(sent.reserved.created_at),
        };
        sent.to_json("Message queued for sending", data)
    });
    sending.await
}

fn require_fields(form: &ObjectReader<'_, '_>) {
    require_one_recipient(form);
    if !allow_one_text(form) {
        form.error("content", problem::required_without("template id"));
    }
}
