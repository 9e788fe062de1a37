//! Route that sends a poll.

use axum::extract::{Request, State};
use zajil_contract::sends::{PollRequest, PollShown, SendPoll, SentPoll};
use zajil_model::message::{Payload, Poll, limits};

use super::DraftBody;
use super::request::require_one_recipient;
use super::typed::TypedSend;
use crate::auth::Authorized;
use crate::envelope::HandlerResult;
use crate::state::ApiState;

pub(super) async fn send_poll(
    State(api): State<ApiState>,
    caller: Authorized<SendPoll>,
    request: Request,
) -> HandlerResult<SentPoll> {
    let read =
        TypedSend::read_checked::<PollRequest>(&api, &caller, request, require_one_recipient);
    let (body, mut message) = read.await?;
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
            status: sent.status.clone(),
            recipient: sent.recipient.to_string(),
            instance: sent.instance.into(),
            poll: shown.clone(),
        };
        sent.to_json("Poll message queued successfully", data)
    });
    sending.await
}
