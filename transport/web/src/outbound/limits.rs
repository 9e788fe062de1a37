//! Which messages a linked phone can send.

use zajil_model::message::{MediaKind, MediaMessage, Message, Payload};
use zajil_model::problem::{self, Problem};
use zajil_transport::Unfit;

use crate::media::MAX_FILE_BYTES;

const KINDS: &[&str] = &[
    "text",
    "poll",
    "list",
    "reaction",
    "buttons",
    "link_button",
    "location",
    "contacts",
    "image",
    "video",
    "audio",
    "document",
    "sticker",
    "edit",
    "delete",
];

pub(crate) fn check(message: &Message) -> Result<(), Unfit> {
    let mut faults = Vec::new();
    match &message.payload {
        Payload::Template(_) | Payload::Raw(_) => return Err(Unfit::Kind(KINDS)),
        Payload::Media(media) => faults.extend(file_fault(media).map(|fault| fault.at("media_id"))),
        _ => {}
    }
    if message.recipient.phone().is_none() && !message.recipient.needs_linked_phone() {
        faults.push(problem::linked_phone_needs_number().at("recipient"));
    }
    if faults.is_empty() {
        Ok(())
    } else {
        Err(Unfit::Fields(faults))
    }
}

/// The server sees only encrypted bytes, so it would ack a file that no phone can show.
fn file_fault(media: &MediaMessage) -> Option<Problem> {
    let (kind, mime_type) = (media.kind, &*media.file.mime_type);
    let fits = match kind {
        MediaKind::Document => true,
        MediaKind::Sticker => mime_type == "image/webp",
        MediaKind::Image | MediaKind::Video | MediaKind::Audio => {
            MediaKind::of_type(mime_type) == kind
        }
    };
    if !fits {
        let kind = kind.label();
        return Some(problem::file_not_shown(mime_type, kind));
    }
    let megabytes = MAX_FILE_BYTES >> 20;
    (media.file.size > MAX_FILE_BYTES).then(|| problem::file_too_large(format!("{megabytes} MB")))
}
