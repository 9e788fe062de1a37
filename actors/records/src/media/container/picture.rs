//! Finds the colours and the depth of a PNG or JPEG picture.

use zajil_model::message::UnusualEncoding;

use super::walk::TO_THE_END;

/// Reads the header of a PNG file. A palette is ordinary, because its colours are RGB with 8 bits.
pub(super) fn png_encoding(first: &[u8]) -> Option<UnusualEncoding> {
    let header = first.get(12..)?.strip_prefix(b"IHDR")?;
    // The depth and the colour type follow the width and the height.
    match header.get(8..10)? {
        [1 | 2 | 4 | 8 | 16, 0 | 4] => Some(UnusualEncoding::Greyscale),
        [16, 2 | 6] => Some(UnusualEncoding::BitsPerChannel(16)),
        _ => None,
    }
}

/// Looks for the frame header of a JPEG file (ITU T.81). The segments before it are skipped by their
/// lengths, because they can be large and can contain a thumbnail with a frame header of its own.
#[derive(Default)]
pub(in crate::media) struct Jpeg {
    /// Whether the last byte was the `0xff` with which each marker begins.
    is_in_marker: bool,
    pub(super) unusual_encoding: Option<UnusualEncoding>,
}

impl Jpeg {
    /// Returns the number of bytes before the next marker, or `None` if the head is not complete.
    pub(super) fn read(&mut self, head: &[u8]) -> Option<u64> {
        let (marker, segment) = head.split_first()?;
        let skip = match marker {
            0xff => 0,
            _ if !self.is_in_marker => TO_THE_END,
            // The start of the picture has no segment.
            0xd8 => 0,
            0xc0..=0xc3 | 0xc5..=0xc7 | 0xc9..=0xcb | 0xcd..=0xcf => {
                self.unusual_encoding = frame_encoding(*segment.first_chunk()?);
                TO_THE_END
            }
            // Tables, metadata and comments. The length includes its own two bytes.
            0xc4 | 0xcc | 0xdb | 0xdd | 0xe0..=0xfe => {
                let length = u64::from(u16::from_be_bytes(*segment.first_chunk()?));
                length.checked_sub(2).unwrap_or(TO_THE_END)
            }
            _ => TO_THE_END,
        };
        self.is_in_marker = *marker == 0xff;
        Some(skip)
    }
}

fn frame_encoding([high, low, bits, .., channels]: [u8; 8]) -> Option<UnusualEncoding> {
    let is_intact = u16::from_be_bytes([high, low]) == 8 + 3 * u16::from(channels);
    match (channels, bits) {
        _ if !is_intact => None,
        (1, _) => Some(UnusualEncoding::Greyscale),
        (4, _) => Some(UnusualEncoding::Cmyk),
        (_, 9..=16) => Some(UnusualEncoding::BitsPerChannel(bits)),
        _ => None,
    }
}
