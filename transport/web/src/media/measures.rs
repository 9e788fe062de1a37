//! The size of a picture and the length of a voice note, from the two ends of its file.
//!
//! The size ignores any rotation in the picture's EXIF data.

use serde::{Deserialize, Serialize};

/// A JPEG states its size after its metadata, which may contain previews.
const HEAD_BYTES: usize = 1 << 20;

/// The longest page of Ogg fits.
const TAIL_BYTES: usize = 64 << 10;

/// Opus counts this many samples a second, whatever was recorded (RFC 7845).
const OPUS_RATE: u64 = 48_000;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Measures {
    pub(crate) width: Option<u32>,
    pub(crate) height: Option<u32>,
    pub(crate) seconds: Option<u32>,
}

#[derive(Default)]
pub(super) struct FileEnds {
    head: Vec<u8>,
    tail: Vec<u8>,
}

impl FileEnds {
    pub(super) fn add(&mut self, part: &[u8]) {
        let room = HEAD_BYTES - self.head.len();
        self.head.extend_from_slice(&part[..part.len().min(room)]);
        self.tail.extend_from_slice(part);
        self.tail
            .drain(..self.tail.len().saturating_sub(TAIL_BYTES));
    }

    /// A file that cannot be read is sent without measures.
    pub(super) fn measures(&self, mime_type: &str) -> Measures {
        let mut measures = Measures::default();
        if mime_type == "audio/ogg" {
            measures.seconds = self.opus_seconds();
        } else if mime_type.starts_with("image/")
            && let Ok(size) = imagesize::blob_size(&self.head)
        {
            measures.width = size.width.try_into().ok();
            measures.height = size.height.try_into().ok();
        }
        measures
    }

    /// The first page names the codec, and the last counts all samples.
    fn opus_seconds(&self) -> Option<u32> {
        self.head.get(28..)?.strip_prefix(b"OpusHead")?;
        let page = self
            .tail
            .windows(14)
            .rfind(|page| page.starts_with(b"OggS\0"))?;
        let samples = u64::from_le_bytes(*page.last_chunk()?);
        (samples / OPUS_RATE).max(1).try_into().ok()
    }
}
