//! Uploads files to Meta, so that messages and new templates can refer to them.

use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt};
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{Method, Request};
use zajil_model::message::MediaFile;
use zajil_transport::{ManagementError, MediaBytes, UploadedMedia};

use super::{change, refused};
use crate::fields::Access;
use crate::graph::{Graph, StreamedBody, encoded};
use crate::json::{Scalar, meta_objects};
use crate::media_types;
use crate::shared::Shared;

/// Time in which messages can refer to a file. Meta stores it for 30 days. The last day is reserved
/// for messages that already refer to the file and are not sent yet.
const LIFETIME: Duration = Duration::from_secs(29 * 86_400);

/// Meta's error for files that it does not accept.
const UPLOAD_ERROR: u32 = 131_053;

meta_objects! {
    struct Answer<'a> {
        id: Scalar<'a>,
        #[serde(rename = "h")]
        handle: Scalar<'a>,
    }
}

pub(super) async fn upload(
    shared: &Shared,
    access: Access,
    file: &MediaFile,
    bytes: MediaBytes,
) -> Result<UploadedMedia, ManagementError> {
    let Some(mime_type) = media_types::accepted_type(&file.mime_type) else {
        return Err(ManagementError::Refused {
            code: UPLOAD_ERROR,
            message: format!("Meta does not accept files of the type {}", file.mime_type),
        });
    };
    let uri = access.media(&shared.graph);
    let uri = uri.ok_or_else(|| refused("invalid phone_number_id".to_owned()))?;
    // The boundary must not occur in the file. The SHA-256 of the file is safe, because no file
    // contains its own hash.
    let boundary = file.sha256_hex();
    let content_type = format!("multipart/form-data; boundary={boundary}");
    let request = Request::builder()
        .method(Method::POST)
        .uri(uri)
        .header(AUTHORIZATION, access.authorization)
        .header(CONTENT_TYPE, content_type)
        .body(StreamedBody(form(&boundary, mime_type, bytes)))
        .map_err(|error| refused(error.to_string()))?;
    let body = shared.graph.upload(request).await?;
    let answer: Answer<'_> = serde_json::from_slice(&body).unwrap_or_default();
    let id = answer.id.boxed().ok_or_else(no_id)?;
    Ok(UploadedMedia {
        id,
        until: shared.clock.now() + LIFETIME,
    })
}

/// Returns the handle of the file. Such uploads belong to the app, and take two requests.
pub(super) async fn upload_example(
    graph: &Graph,
    access: Access,
    app: Option<&str>,
    file: &MediaFile,
    bytes: MediaBytes,
) -> Result<Box<str>, ManagementError> {
    let no_app = "a file in a template needs the option app_id of the number";
    let app = app.ok_or_else(|| refused(no_app.to_owned()))?;
    let (length, kind) = (bytes.length(), encoded(&file.mime_type));
    let path = format!("{app}/uploads?file_name=example&file_length={length}&file_type={kind}");
    let session = change(graph, &access, Method::POST, &path, None).await?;
    let session: Answer<'_> = serde_json::from_slice(&session).unwrap_or_default();
    // The id ends with a query, so it must not be encoded.
    let session = session.id.get().filter(|id| id.starts_with("upload:"));
    let uri = session.and_then(|id| access.uri(graph, id));
    let request = Request::post(uri.ok_or_else(no_id)?)
        .header(AUTHORIZATION, access.authorization)
        .header("file_offset", "0")
        .body(StreamedBody(bytes))
        .map_err(|error| refused(error.to_string()))?;
    let body = graph.upload(request).await?;
    let answer: Answer<'_> = serde_json::from_slice(&body).unwrap_or_default();
    answer.handle.boxed().ok_or_else(no_id)
}

fn no_id() -> ManagementError {
    ManagementError::Unreachable("the response to an upload has no id".to_owned())
}

/// Returns a form with the file and the fields that Meta requires.
fn form(boundary: &str, mime_type: &str, file: MediaBytes) -> MediaBytes {
    let field = |name: &str, value: &str| {
        format!(
            "--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n"
        )
    };
    let begin = format!(
        "{}{}--{boundary}\r\nContent-Disposition: form-data; name=\"file\"; filename=\"file\"\r\n\
         Content-Type: {mime_type}\r\n\r\n",
        field("messaging_product", "whatsapp"),
        field("type", mime_type),
    );
    let end = format!("\r\n--{boundary}--\r\n");
    let length = file.length() + (begin.len() + end.len()) as u64;
    let text = |text: String| stream::iter([Ok(Bytes::from(text))]);
    MediaBytes::new(length, text(begin).chain(file).chain(text(end)))
}
