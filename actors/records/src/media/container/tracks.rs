//! Finds the kinds and codecs of the tracks of an MP4 file (ISO 14496-12).
//!
//! The file is a tree of boxes, and each begins with its size and its name. In `moov/trak/mdia`,
//! `hdlr` names the kind of a track, and `minf/stbl/stsd` describes its codec.

use zajil_model::message::UnusualEncoding;

use super::codec;
use super::walk::TO_THE_END;

/// Bytes of `stsd` that are read. They reach the codec in the longest form of an audio description.
const DESCRIPTION_BYTES: u64 = 256;

#[derive(Default)]
pub(in crate::media) struct Tracks {
    audio_tracks: u32,
    video_tracks: u32,
    /// The codec of each video track that is known not to be H.264.
    other_video: Vec<&'static str>,
    /// The codec of an audio track that is known not to be AAC.
    other_audio: Option<&'static str>,
}

impl Tracks {
    /// Returns the number of bytes before the next box, or `None` if the head is not complete.
    pub(super) fn read(&mut self, head: &[u8]) -> Option<u64> {
        let (size, rest) = head.split_first_chunk::<4>()?;
        let (name, rest) = rest.split_first_chunk::<4>()?;
        let (size, content) = match u32::from_be_bytes(*size) {
            // The size follows in 64 bits.
            1 => (u64::from_be_bytes(*rest.first_chunk()?), &rest[8..]),
            size => (size.into(), rest),
        };
        let read = head.len() as u64;
        match name {
            b"moov" | b"trak" | b"mdia" | b"minf" | b"stbl" => return Some(0),
            b"hdlr" => {
                let kind = content.get(8..12)?;
                self.audio_tracks += u32::from(kind == b"soun");
                self.video_tracks += u32::from(kind == b"vide");
            }
            b"stsd" if read < size.min(DESCRIPTION_BYTES) => return None,
            b"stsd" => {
                // The name of the first description follows a version, a count and its own size.
                let description = content.get(12..).unwrap_or_default();
                self.other_video.extend(codec::other_than_h264(description));
                self.other_audio = self.other_audio.or(codec::other_than_aac(description));
            }
            _ => {}
        }
        // A box of size 0 reaches to the end of the file.
        Some(size.checked_sub(read).unwrap_or(TO_THE_END))
    }

    pub(super) const fn has_only_sound(&self) -> bool {
        self.audio_tracks > 0 && self.video_tracks == 0
    }

    pub(super) fn unusual_encoding(&self) -> Option<UnusualEncoding> {
        // Cameras add a track of thumbnails beside the H.264 track, which does no harm.
        let lacks_h264 = self.other_video.len() >= self.video_tracks as usize;
        match self.other_video.first() {
            _ if self.video_tracks == 0 => None,
            Some(codec) if lacks_h264 => Some(UnusualEncoding::VideoCodec((*codec).into())),
            _ if self.audio_tracks > 1 => Some(UnusualEncoding::AudioTracks(self.audio_tracks)),
            _ => Some(UnusualEncoding::AudioCodec(self.other_audio?.into())),
        }
    }
}
