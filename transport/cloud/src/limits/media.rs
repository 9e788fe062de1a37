//! Checks the type and size of the file in a message against the limits of Meta's Cloud API.

use zajil_model::message::MediaMessage;
use zajil_model::message::limits::FieldErrors;

use super::at_most;
use crate::media_types::{accepted, accepted_type};

/// Field of a request that selects the file.
const FILE: &str = "media_id";

const MAX_CAPTION: usize = 1_024;

pub(super) fn check(faults: &mut FieldErrors, message: &MediaMessage) {
    let (file, kind) = (&message.file, message.kind.label());
    let accepted = accepted(message.kind);
    if !accepted.takes(&file.mime_type) {
        let sentence = format!(
            "The file must be {} for the type {kind}, but it is {}.{}",
            accepted.about,
            file.mime_type,
            remedy(&file.mime_type)
        );
        faults.add(FILE, sentence);
    } else if file.size > accepted.max_bytes {
        let sentence = format!(
            "The file must not be greater than {} for the type {kind}.",
            accepted.max_size
        );
        faults.add(FILE, sentence);
    }
    let caption = message.caption.as_deref().unwrap_or_default();
    at_most(faults, "caption", caption, MAX_CAPTION);
}

/// Returns a further sentence for a file that no kind of message can have.
fn remedy(mime_type: &str) -> &'static str {
    match mime_type.split_once('/') {
        _ if accepted_type(mime_type).is_some() => "",
        Some(("image", _)) => " Convert it to JPEG or PNG.",
        Some(("video", _)) => " Convert it to MP4.",
        Some(("audio", _) | (_, "ogg")) => " Convert it to MP3.",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::message::{MediaFile, MediaKind};

    use super::*;

    fn faults(kind: MediaKind, mime_type: &str, size: u64) -> Vec<(String, String)> {
        let mut faults = FieldErrors::default();
        let file = MediaFile {
            sha256: [0; 32],
            mime_type: mime_type.into(),
            size,
            origin: None,
        };
        let message = MediaMessage {
            kind,
            file: file.into(),
            caption: None,
            file_name: None,
        };
        check(&mut faults, &message);
        faults.into_vec()
    }

    #[test]
    fn file_above_the_limit_is_refused_with_the_limit() {
        let five = 5 << 20;
        assert_eq!(faults(MediaKind::Image, "image/png", five), []);

        let sentence = "The file must not be greater than 5 MB for the type image.";
        let expected = [(FILE.to_owned(), sentence.to_owned())];
        assert_eq!(faults(MediaKind::Image, "image/png", five + 1), expected);
    }

    #[test]
    fn file_of_a_wrong_type_is_refused_with_the_right_types() {
        let sentence = "The file must be a JPEG or PNG image for the type image, but it is \
                        application/pdf.";
        let expected = [(FILE.to_owned(), sentence.to_owned())];
        assert_eq!(faults(MediaKind::Image, "application/pdf", 1), expected);
    }
}
