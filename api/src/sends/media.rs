//! Route that sends a file: a picture, video, audio, document or sticker.

use axum::extract::{Request, State};
use zajil_contract::media::MediaChoice;
use zajil_contract::sends::{MediaRequest, SendMedia, SentShort};
use zajil_model::message::Payload;

use super::typed::TypedSend;
use crate::auth::Authorized;
use crate::envelope::HandlerResult;
use crate::media::choice::file_choice;
use crate::state::ApiState;

pub(super) async fn send_media(
    State(api): State<ApiState>,
    caller: Authorized<SendMedia>,
    request: Request,
) -> HandlerResult<SentShort> {
    let (body, mut message) = TypedSend::read::<MediaRequest>(&api, &caller, request).await?;
    let file = MediaChoice {
        r#type: body.r#type,
        media_id: body.media_id,
        link: body.link,
        filename: body.filename,
    };
    message.file = Some(file_choice(file, ""));
    let text = body.caption.unwrap_or_default().0;
    message.send(Payload::Text(text.into())).await
}
