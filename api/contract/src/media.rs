//! Stored files: pictures, videos, audio and documents of messages.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_egress::Target;
use zajil_model::access::Role::{Sender, Viewer};
use zajil_model::id::MediaId;
use zajil_model::message::MediaKind;
use zajil_model::message::limits::MAX_FILE_NAME;
use zajil_model::problem::Problem;

use crate::json::JsonValue;
use crate::route::Access::KeyOrUser;
use crate::route::{Content, File, Grant, Nothing, routes};
use crate::time::ApiTime;
use crate::validate::typed::FromValue;
use crate::validate::values::{Text, choice};
use crate::validate::{field, request_body};

routes! {
    /// Describes a file.
    GetMedia {
        get_media: GET "/media/{id}",
        access: KeyOrUser(Grant::SEND_OR_READ, Viewer),
        path: [id: MediaId],
        returns: Media,
        reference: "Media" [200 = "The file."],
    }

    /// Deletes a file.
    ///
    /// Messages that were accepted with the file are still sent.
    DeleteMedia {
        delete_media: DELETE "/media/{id}",
        access: KeyOrUser(Grant::SEND, Sender),
        audit: MediaDeleted,
        path: [id: MediaId],
        returns: Nothing,
        message: "File deleted successfully",
        reference: "Media" [200 = "The file is deleted."],
    }

    /// Downloads the content of a file.
    GetMediaContent {
        get_media_content: GET "/media/{id}/content",
        access: KeyOrUser(Grant::READ, Viewer),
        path: [id: MediaId],
        returns: File,
        reference: "Media" [
            200 as (Content::file("*/*")) = "The content, with its own `Content-Type`.",
        ],
    }

    /// Stores a file for messages.
    ///
    /// The body is the file itself, or a form with the file. Repeating an upload is safe: the same
    /// content takes space only once.
    UploadMedia {
        upload_media: POST "/media",
        access: KeyOrUser(Grant::SEND, Sender),
        class: NoTimeout,
        adds_data: true,
        repeatable: true,
        no_audit: Routine,
        query: [
            filename: Text<1, MAX_FILE_NAME> = "Name that recipients of a document see. Default: \
                the name in the form",
        ],
        upload: [
            Content::file("application/octet-stream").example("Today: soup and bread"),
            Content::form::<MediaForm>(),
        ] = "The file, of at most 100 MB. Its type is detected from the content.",
        returns: Media,
        message: "File uploaded successfully",
        reference: "Media" [201 = "The file is stored."],
    }
}

const KINDS: &[(&str, MediaKind)] = &[
    ("image", MediaKind::Image),
    ("video", MediaKind::Video),
    ("audio", MediaKind::Audio),
    ("document", MediaKind::Document),
    ("sticker", MediaKind::Sticker),
];

/// A stored file.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Media {
    /// Id of the file.
    pub id: u64,
    /// Media type of the file, detected from its content.
    #[schema(value_type = String, example = "image/jpeg")]
    pub mime_type: Box<str>,
    /// Size in bytes.
    pub size: u64,
    /// SHA-256 of the content, in hexadecimal.
    pub sha256: String,
    /// Name that recipients of a document see.
    pub filename: Option<Box<str>>,
    /// Time at which the file was stored.
    pub created_at: ApiTime,
    /// The file is deleted after this time. Messages with the file extend it.
    pub expires_at: ApiTime,
}

request_body! {
    /// A file for all messages of the request. Their text becomes its caption, or the file fills
    /// the header of their template.
    pub struct MediaChoice {
        /// How WhatsApp shows the file: `image`, `video`, `audio`, `document` or `sticker`.
        /// Default: by the type of the file.
        #[schema(example = "image")]
        r#type: Option<MediaKind>,
        /// Id of a stored file. Set either `media_id` or `link`.
        media_id: Option<MediaId>,
        /// URL of a file. Zajil downloads it before it responds.
        link: Option<Target>,
        /// Name that recipients of a document see. Default: the name of the file.
        #[schema(max_length = 255)]
        filename: Option<String>,
    }
}

choice!(MediaKind, "MediaKind", KINDS);

impl FromValue for Target {
    const EXAMPLE: Option<&str> = Some("https://shop.example/menu.pdf");

    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::url("https://shop.example/menu.pdf")(value)
    }
}

/// Form with a file.
#[derive(Debug, ToSchema)]
pub struct MediaForm {
    /// The file.
    #[schema(value_type = String, format = Binary)]
    pub file: Vec<u8>,
}
