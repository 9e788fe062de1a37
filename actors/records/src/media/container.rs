//! What the first bytes of a file do not tell: a ZIP archive may be a Word document, an MP4 file a
//! voice recording, and a picture or video may have an encoding that a channel refuses.

use zajil_model::message::UnusualEncoding;

use archive::ArchiveEnd;
use picture::Jpeg;
use tracks::Tracks;
use walk::Walk;

mod archive;
mod codec;
mod picture;
mod tracks;
mod walk;

/// What is known about the inside of a file that is arriving.
pub(super) enum Container {
    Archive(ArchiveEnd),
    Mp4(Walk, Tracks),
    Jpeg(Walk, Jpeg),
    Png(Option<UnusualEncoding>),
}

impl Container {
    /// Returns `None` if the first bytes tell all that matters.
    pub(super) fn of(mime_type: &str, first: &[u8]) -> Option<Self> {
        Some(match mime_type {
            _ if first.starts_with(b"PK\x03\x04") => Self::Archive(ArchiveEnd::default()),
            "video/mp4" | "video/3gpp" => Self::Mp4(Walk::default(), Tracks::default()),
            "image/jpeg" => Self::Jpeg(Walk::default(), Jpeg::default()),
            "image/png" => Self::Png(picture::png_encoding(first)),
            _ => return None,
        })
    }

    pub(super) fn add(&mut self, bytes: &[u8]) {
        match self {
            Self::Archive(end) => end.add(bytes),
            Self::Mp4(walk, tracks) => walk.add(bytes, &mut |head| tracks.read(head)),
            Self::Jpeg(walk, jpeg) => walk.add(bytes, &mut |head| jpeg.read(head)),
            Self::Png(_) => {}
        }
    }

    /// Archives and MP4 files may list their contents at their end.
    pub(super) const fn may_change_type(&self) -> bool {
        matches!(self, Self::Archive(_) | Self::Mp4(..))
    }

    pub(super) fn unusual_encoding(&self) -> Option<UnusualEncoding> {
        match self {
            Self::Archive(_) => None,
            Self::Mp4(_, tracks) => tracks.unusual_encoding(),
            Self::Jpeg(_, jpeg) => jpeg.unusual_encoding.clone(),
            Self::Png(encoding) => encoding.clone(),
        }
    }

    /// Returns the type of the whole file, if its contents tell one.
    pub(super) fn mime_type(self) -> Option<&'static str> {
        match self {
            Self::Archive(end) => end.office_type(),
            Self::Mp4(_, tracks) => tracks.has_only_sound().then_some("audio/mp4"),
            Self::Jpeg(..) | Self::Png(_) => None,
        }
    }
}
