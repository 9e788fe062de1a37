//! Limits for the caption and the file name of messages with a file. Each channel (messaging
//! service) adds limits for file types and sizes.

use super::{FieldErrors, check_at_most};
use crate::message::MediaMessage;
use crate::problem::{self, Problem};

/// Maximum length of a caption. WhatsApp does not show longer texts below a file.
pub const MAX_CAPTION: usize = 1_024;

/// Maximum length of a file name. Common file systems cannot store longer names.
pub const MAX_FILE_NAME: usize = 255;

/// Checks the texts that are sent with a file.
pub fn check_media(message: &MediaMessage) -> Vec<Problem> {
    let mut faults = FieldErrors::default();
    let caption = message.caption.as_deref().unwrap_or_default();
    if caption.is_empty() || message.kind.has_caption() {
        faults.note(check_at_most("caption", caption, MAX_CAPTION));
    } else {
        faults.add("caption", problem::caption_not_shown(message.kind.label()));
    }
    let name = message.file_name.as_deref().unwrap_or_default();
    faults.note(check_at_most("filename", name, MAX_FILE_NAME));
    faults.into_vec()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::message::{MediaFile, MediaKind};

    fn fields(kind: MediaKind, caption: &str, name: &str) -> Vec<String> {
        let message = MediaMessage {
            kind,
            file: Arc::new(MediaFile {
                sha256: [0; 32],
                mime_type: "image/png".into(),
                size: 1,
                origin: None,
                unusual_encoding: None,
            }),
            caption: Some(caption.into()),
            file_name: Some(name.into()),
        };
        let faults = check_media(&message).into_iter();
        faults
            .map(|problem| problem.field().unwrap().to_owned())
            .collect()
    }

    #[test]
    fn long_texts_are_reported_together() {
        let (caption, name) = ("ب".repeat(MAX_CAPTION), "n".repeat(MAX_FILE_NAME));
        assert_eq!(fields(MediaKind::Document, &caption, &name), [""; 0]);

        let (caption, name) = (caption + "b", name + "n");
        let expected = ["caption", "filename"];
        assert_eq!(fields(MediaKind::Document, &caption, &name), expected);
    }

    #[test]
    fn audio_and_stickers_have_no_caption() {
        for kind in [MediaKind::Audio, MediaKind::Sticker] {
            assert_eq!(fields(kind, "hello", ""), ["caption"]);
            assert_eq!(fields(kind, "", ""), [""; 0]);
        }
    }
}
