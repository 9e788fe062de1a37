//! Route that sends a file: a picture, video, audio, document or sticker.

use axum::extract::{Request, State};
use zajil_actors::media::Target;
use zajil_model::id::MediaId;
use zajil_model::message::limits::MAX_CAPTION;
use zajil_model::message::{MediaKind, Payload, Purpose};

use super::SentShort;
use super::request::send_request;
use super::typed::TypedSend;
use crate::auth::{Authorized, SendGrant};
use crate::envelope::{Data, HandlerResult};
use crate::integration::media::choice::MediaChoice;
use crate::state::ApiState;
use crate::validate::values::Text;

send_request! {
    /// A file.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "media_id": 12345,
        "caption": "Our menu",
    }))]
    pub(crate) struct SendMedia {
        /// How WhatsApp shows the file: `image`, `video`, `audio`, `document` or `sticker`.
        /// Default: by the type of the file.
        #[schema(value_type = Option<String>, format = "MediaKind", example = "image")]
        r#type: Option<MediaKind>,
        /// Id of a stored file. Set either `media_id` or `link`.
        #[schema(value_type = Option<u64>)]
        media_id: Option<MediaId>,
        /// URL of a file. Zajil downloads it before it responds.
        #[schema(value_type = Option<String>, example = "https://shop.example/menu.pdf")]
        link: Option<Target>,
        /// Text below the file. Audio and stickers have none.
        #[schema(value_type = Option<String>, max_length = 1024)]
        caption: Option<Text<0, MAX_CAPTION>>,
        /// Name that recipients of a document see. Default: the name of the file.
        #[schema(max_length = 255)]
        filename: Option<String>,
        /// What the message is for: `service` (default) or `marketing`, which recipients can opt
        /// out of.
        #[schema(value_type = Option<String>, format = "Purpose", example = "service")]
        purpose: Option<Purpose>,
    }
}

/// Sends a file.
///
/// `POST /media` stores a file and returns its id for `media_id`. A 201 response means the message
/// is stored durably.
#[utoipa::path(
    post, path = "/send-media", operation_id = "send_media", tag = "Messages",
    request_body = SendMedia,
    responses((status = 201, body = Data<SentShort>, description = "The message is stored durably."))
)]
pub(crate) async fn send_media(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (body, mut message) = TypedSend::read::<SendMedia>(&api, &caller, request).await?;
    message.purpose = body.purpose;
    let file = MediaChoice {
        r#type: body.r#type,
        media_id: body.media_id,
        link: body.link,
        filename: body.filename,
    };
    message.file = Some(file.at(""));
    let text = body.caption.unwrap_or_default().0;
    message.send(Payload::Text(text.into())).await
}
