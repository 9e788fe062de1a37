//! Checks the type, encoding and size of the file in a message against the limits of Meta's Cloud
//! API.

use zajil_model::message::limits::FieldErrors;
use zajil_model::message::{MediaKind, MediaMessage, UnusualEncoding};
use zajil_model::problem::{self, Problem};

use super::at_most;
use crate::media_types::{accepted, accepted_type};

/// Field of a request that selects the file.
const FILE: &str = "media_id";

const MAX_CAPTION: usize = 1_024;

pub(super) fn check(faults: &mut FieldErrors, message: &MediaMessage) {
    let (file, kind) = (&message.file, message.kind.label());
    let accepted = accepted(message.kind);
    if !accepted.takes(&file.mime_type) {
        let mut problem = problem::file_type(accepted.about, kind, &file.mime_type);
        if let Some(format) = better_format(&file.mime_type) {
            problem = problem::convert_file(problem, format);
        }
        faults.note(Err(problem.at(FILE)));
    } else {
        if let (MediaKind::Image | MediaKind::Video, Some(encoding)) =
            (message.kind, &file.unusual_encoding)
        {
            faults.note(Err(refusal(encoding).at(FILE)));
        }
        if file.size > accepted.max_bytes {
            let problem = problem::file_too_large_for_kind(accepted.max_size, kind);
            faults.note(Err(problem.at(FILE)));
        }
    }
    let caption = message.caption.as_deref().unwrap_or_default();
    at_most(faults, "caption", caption, MAX_CAPTION);
}

/// Meta accepts a message with such a picture or video, and fails it seconds later with 131053.
fn refusal(encoding: &UnusualEncoding) -> Problem {
    let (video, image) = (problem::convert_video, problem::convert_image);
    match encoding {
        UnusualEncoding::VideoCodec(codec) => video(problem::video_codec(codec)),
        UnusualEncoding::AudioCodec(codec) => video(problem::audio_codec(codec)),
        UnusualEncoding::AudioTracks(count) => video(problem::audio_tracks(count)),
        UnusualEncoding::Cmyk => image(problem::image_in_cmyk()),
        UnusualEncoding::Greyscale => image(problem::image_in_greyscale()),
        UnusualEncoding::BitsPerChannel(bits) => image(problem::image_depth(bits)),
    }
}

/// Returns what to convert a file to, if no kind of message can have its type.
fn better_format(mime_type: &str) -> Option<&'static str> {
    match mime_type.split_once('/') {
        _ if accepted_type(mime_type).is_some() => None,
        Some(("image", _)) => Some("JPEG or PNG"),
        Some(("video", _)) => Some("MP4 with H.264 video and AAC audio"),
        Some(("audio", _) | (_, "ogg")) => Some("MP3"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::message::MediaFile;

    use super::*;

    fn faults(kind: MediaKind, mime_type: &str, size: u64) -> Vec<Problem> {
        faults_of(kind, file(mime_type, size))
    }

    fn file(mime_type: &str, size: u64) -> MediaFile {
        MediaFile {
            sha256: [0; 32],
            mime_type: mime_type.into(),
            size,
            origin: None,
            unusual_encoding: None,
        }
    }

    fn faults_of(kind: MediaKind, file: MediaFile) -> Vec<Problem> {
        let mut faults = FieldErrors::default();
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

        let problem = problem::file_too_large_for_kind("5 MB", "image");
        let expected = [problem.at(FILE)];
        assert_eq!(faults(MediaKind::Image, "image/png", five + 1), expected);
    }

    #[test]
    fn hevc_is_refused_as_video_but_not_as_document() {
        let hevc = MediaFile {
            unusual_encoding: Some(UnusualEncoding::VideoCodec("HEVC".into())),
            ..file("video/mp4", 1)
        };

        let expected = [problem::convert_video(problem::video_codec("HEVC")).at(FILE)];
        assert_eq!(faults_of(MediaKind::Video, hevc.clone()), expected);
        assert_eq!(faults_of(MediaKind::Document, hevc), []);
    }

    #[test]
    fn file_of_a_wrong_type_is_refused_with_the_right_types() {
        let problem = problem::file_type("a JPEG or PNG image", "image", "application/pdf");
        let expected = [problem.at(FILE)];
        assert_eq!(faults(MediaKind::Image, "application/pdf", 1), expected);
    }
}
