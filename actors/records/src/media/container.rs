//! Types that the first bytes of a file do not tell: a ZIP archive may be a Word document, and an MP4
//! file a voice recording. Both list their contents at their end.

use archive::ArchiveEnd;
use tracks::Tracks;

mod archive;
mod tracks;

/// What is known about the inside of a file that is arriving.
pub(super) enum Container {
    Archive(ArchiveEnd),
    Mp4(Tracks),
}

impl Container {
    /// Returns `None` if the type that the first bytes suggest is certain.
    pub(super) fn of(mime_type: &str, first: &[u8]) -> Option<Self> {
        if first.starts_with(b"PK\x03\x04") {
            return Some(Self::Archive(ArchiveEnd::default()));
        }
        let is_mp4 = matches!(mime_type, "video/mp4" | "video/3gpp");
        is_mp4.then(|| Self::Mp4(Tracks::default()))
    }

    pub(super) fn add(&mut self, bytes: &[u8]) {
        match self {
            Self::Archive(end) => end.add(bytes),
            Self::Mp4(tracks) => tracks.add(bytes),
        }
    }

    /// Returns the type of the whole file, if its contents tell one.
    pub(super) fn mime_type(self) -> Option<&'static str> {
        match self {
            Self::Archive(end) => end.office_type(),
            Self::Mp4(tracks) => tracks.has_only_sound().then_some("audio/mp4"),
        }
    }
}
