//! Messages with a file: images, videos, audio, documents and stickers.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::people::address::Address;
use crate::time::Timestamp;

/// Maximum size of a file: the largest that WhatsApp accepts, a document.
pub const MAX_FILE_BYTES: u64 = 100 << 20;

/// A file that is sent as a message.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MediaMessage {
    /// How WhatsApp shows the file.
    pub kind: MediaKind,
    /// Shared, because all messages of a batch have the same file.
    pub file: Arc<MediaFile>,
    /// At most 1,024 characters. Audio and stickers have no caption.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caption: Option<Box<str>>,
    /// Name that the recipient sees. WhatsApp shows it for documents only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_name: Option<Box<str>>,
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum MediaKind {
        Image => "image",
        Video => "video",
        Audio => "audio",
        Document => "document",
        Sticker => "sticker",
    }
}

/// A file, identified by its content. The bytes are in the store.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MediaFile {
    pub sha256: [u8; 32],
    /// For example `image/jpeg`.
    pub mime_type: Box<str>,
    /// In bytes.
    pub size: u64,
    /// Set if the file is known to come from a person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Box<FileOrigin>>,
    /// `None` for an ordinary file, and for one whose encoding is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unusual_encoding: Option<UnusualEncoding>,
}

/// How a video differs from H.264 with at most one AAC track, or a picture from RGB with at most
/// 8 bits for each channel. Only the difference is stored, because every message of a batch has a
/// copy of it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnusualEncoding {
    /// The name of the codec, such as `HEVC`.
    VideoCodec(Box<str>),
    /// The name of the codec, such as `Opus`.
    AudioCodec(Box<str>),
    AudioTracks(u32),
    Cmyk,
    Greyscale,
    BitsPerChannel(u8),
}

/// Goes with a file into every message, batch and retry, so that the erasure of its sender stops
/// them all, even if the channel has the file already.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FileOrigin {
    pub sender: Vec<Address>,
    pub received_at: Timestamp,
}

impl MediaKind {
    /// Returns how WhatsApp shows a file of this type, unless the sender chooses another way.
    pub fn of_type(mime_type: &str) -> Self {
        match mime_type.split_once('/') {
            // WebP images are sent as documents. Stickers have this type, too, but WhatsApp accepts
            // few other WebP images as stickers.
            Some(("image", "jpeg" | "png")) => Self::Image,
            Some(("video", _)) => Self::Video,
            Some(("audio", _)) => Self::Audio,
            _ => Self::Document,
        }
    }

    /// Returns whether WhatsApp shows a text with the file.
    pub const fn has_caption(self) -> bool {
        matches!(self, Self::Image | Self::Video | Self::Document)
    }
}

impl MediaFile {
    /// Returns the SHA-256 in hexadecimal, as the API shows it.
    pub fn sha256_hex(&self) -> String {
        crate::text::hex::hex(&self.sha256)
    }
}

impl MediaMessage {
    /// Returns a message with the same file and another text, which may be empty.
    pub fn with_caption(&self, text: Box<str>) -> Self {
        Self {
            caption: Some(text).filter(|text| !text.is_empty()),
            ..self.clone()
        }
    }

    /// Returns the text that represents the message in lists.
    pub fn headline(&self) -> &str {
        let text = self.caption.as_deref().or(self.file_name.as_deref());
        text.unwrap_or_default()
    }

    /// Returns the approximate size in bytes, in memory and encoded, without the file itself.
    pub fn size_bytes(&self) -> usize {
        /// Hash, type and size of the file, with the names of their fields.
        const FILE: usize = 256;
        /// A phone number, a user id and a time.
        const ORIGIN: usize = 256;
        let origin = self.file.origin.as_ref().map_or(0, |_| ORIGIN);
        let length = |text: &Option<Box<str>>| text.as_ref().map_or(0, |text| text.len());
        FILE + origin + length(&self.caption) + length(&self.file_name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Payload;

    fn invoice() -> MediaMessage {
        MediaMessage {
            kind: MediaKind::Document,
            file: Arc::new(MediaFile {
                sha256: [7; 32],
                mime_type: "application/pdf".into(),
                size: 70_000,
                origin: None,
                unusual_encoding: None,
            }),
            caption: Some("Invoice".into()),
            file_name: Some("7.pdf".into()),
        }
    }

    #[test]
    fn file_message_keeps_its_stored_form() {
        let payload = Payload::Media(Box::new(invoice()));

        let stored = rmp_serde::to_vec_named(&payload).unwrap();

        let hash = [7_u8; 32];
        let expected = [
            b"\x81\xa5media\x84\xa4kind\xa8document\xa4file\x83\xa6sha256\xdc\x00\x20".as_slice(),
            &hash,
            b"\xa9mime_type\xafapplication/pdf\xa4size\xce\x00\x01\x11\x70",
            b"\xa7caption\xa7Invoice\xa9file_name\xa57.pdf",
        ];
        assert_eq!(stored, expected.concat());
        assert_eq!(
            zajil_msgpack::from_slice::<Payload>(&stored).unwrap(),
            payload
        );
    }

    #[test]
    fn type_of_the_message_is_the_kind_of_the_file() {
        for kind in MediaKind::ALL {
            let message = MediaMessage { kind, ..invoice() };
            let payload = Payload::Media(Box::new(message));
            assert_eq!(payload.kind(), kind.label());
        }
    }

    #[test]
    fn type_of_a_file_suggests_how_it_is_shown() {
        for (mime_type, kind) in [
            ("image/png", MediaKind::Image),
            ("image/webp", MediaKind::Document),
            ("video/3gpp", MediaKind::Video),
            ("audio/ogg", MediaKind::Audio),
            ("application/pdf", MediaKind::Document),
        ] {
            assert_eq!(MediaKind::of_type(mime_type), kind, "{mime_type}");
        }
    }

    #[test]
    fn file_without_caption_is_listed_by_its_name() {
        let mut message = invoice();
        assert_eq!(message.headline(), "Invoice");
        message = message.with_caption("".into());
        assert_eq!(message.headline(), "7.pdf");
    }
}
