//! Names the codec of a track of an MP4 file, from the description that begins with the codec's four
//! letters. Letters that are not listed here give no name, so such a file counts as ordinary.

pub(super) fn other_than_h264(description: &[u8]) -> Option<&'static str> {
    Some(match description.first_chunk()? {
        b"hvc1" | b"hev1" | b"dvh1" | b"dvhe" => "HEVC (H.265)",
        b"vvc1" | b"vvi1" => "VVC (H.266)",
        b"vp08" => "VP8",
        b"vp09" => "VP9",
        b"av01" | b"dav1" => "AV1",
        b"s263" | b"h263" => "H.263",
        b"jpeg" | b"mjpa" | b"mjpb" | b"mjp2" => "Motion JPEG",
        b"apco" | b"apcs" | b"apcn" | b"apch" | b"ap4h" | b"ap4x" => "ProRes",
        b"mp4v" => match object_type(description)? {
            0x20 => "MPEG-4 Part 2",
            0x60..=0x65 => "MPEG-2",
            0x6a => "MPEG-1",
            0x6c => "Motion JPEG",
            _ => return None,
        },
        _ => return None,
    })
}

pub(super) fn other_than_aac(description: &[u8]) -> Option<&'static str> {
    Some(match description.first_chunk()? {
        b"Opus" => "Opus",
        b"ac-3" | b"ec-3" | b"ac-4" | b"mlpa" => "Dolby Audio",
        b"dtsc" | b"dtse" | b"dtsh" | b"dtsl" => "DTS",
        b"fLaC" => "FLAC",
        b"alac" => "ALAC",
        b"samr" | b"sawb" => "AMR",
        b".mp3" => "MP3",
        b"ipcm" | b"fpcm" | b"lpcm" | b"sowt" | b"twos" | b"in24" | b"alaw" | b"ulaw" => "PCM",
        b"mp4a" => match object_type(description)? {
            0x69 | 0x6b => "MP3 or MP2",
            0xa5 | 0xa6 => "Dolby Audio",
            0xa9..=0xac => "DTS",
            0xad => "Opus",
            0xdd => "Vorbis",
            _ => return None,
        },
        _ => return None,
    })
}

/// Several codecs share the letters `mp4a` and `mp4v`. A number in the box `esds` tells them apart
/// (ISO 14496-1).
fn object_type(description: &[u8]) -> Option<u8> {
    /// Flags that announce further fields before the decoder's descriptor. Files do not use them.
    const MORE_FIELDS: u8 = 0xe0;
    let name = description.windows(4).position(|name| name == b"esds")?;
    match descriptor(3, description.get(name + 8..)?)? {
        [_, _, flags, decoder @ ..] if flags & MORE_FIELDS == 0 => {
            descriptor(4, decoder)?.first().copied()
        }
        _ => None,
    }
}

/// Skips the tag and the length of a descriptor. Only the last byte of the length is below 128.
fn descriptor(tag: u8, bytes: &[u8]) -> Option<&[u8]> {
    let rest = bytes.strip_prefix(&[tag])?;
    let last = rest.iter().position(|byte| *byte < 0x80)?;
    rest.get(last + 1..)
}
