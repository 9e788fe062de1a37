//! Tests of the encodings of videos and pictures. The files have several parts.

use zajil_model::message::UnusualEncoding::{
    self, AudioCodec, AudioTracks, BitsPerChannel, Cmyk, Greyscale, VideoCodec,
};

use super::containers::boxed;
use super::*;

const AAC: u8 = 0x40;
const MP3: u8 = 0x6b;

async fn encoding(file: &[u8]) -> Option<UnusualEncoding> {
    Fixture::new().upload(file).await.file.unusual_encoding
}

fn track(kind: &str, codec: &str, settings: &[u8]) -> Vec<u8> {
    let handler = boxed("hdlr", &[&[0; 8], kind.as_bytes(), &[0; 13]].concat());
    let description = boxed(codec, &[&[0; 28], settings].concat());
    let descriptions = boxed("stsd", &[vec![0; 8], description].concat());
    let samples = boxed("minf", &boxed("stbl", &descriptions));
    boxed("trak", &boxed("mdia", &[handler, samples].concat()))
}

fn video(codec: &str) -> Vec<u8> {
    track("vide", codec, &[0; 500])
}

fn mpeg_audio(object_type: u8) -> Vec<u8> {
    let descriptors = b"\0\0\0\0\x03\x80\x80\x80\x25\0\x02\0\x04\x17".as_slice();
    let settings = boxed("esds", &[descriptors, &[object_type]].concat());
    track("soun", "mp4a", &settings)
}

/// The index comes last, and its first description of a codec lies in two parts.
fn mp4(tracks: &[Vec<u8>]) -> Vec<u8> {
    let samples = boxed("mdat", &vec![7; PART_BYTES - 120]);
    let index = boxed("moov", &tracks.concat());
    [boxed("ftyp", b"mp42\0\0\0\0mp42"), samples, index].concat()
}

fn segment(marker: u8, content: &[u8]) -> Vec<u8> {
    let length = content.len() as u16 + 2;
    [&[0xff, marker], &length.to_be_bytes(), content].concat()
}

fn frame(bits: u8, channels: u8) -> Vec<u8> {
    let mut header = vec![bits, 0, 16, 0, 16, channels];
    header.resize(6 + 3 * usize::from(channels), 1);
    segment(0xc2, &header)
}

/// A greyscale thumbnail, a large colour profile and a fill byte come before the frame.
fn jpeg(bits: u8, channels: u8) -> Vec<u8> {
    let thumbnail = [b"Exif\0\0\xff\xd8".to_vec(), frame(8, 1)].concat();
    let mut file = [vec![0xff, 0xd8], segment(0xe1, &thumbnail)].concat();
    file.extend(segment(0xe2, &vec![0xff; 65_000]).repeat(9));
    file.push(0xff);
    file.extend(frame(bits, channels));
    file
}

fn png(bits: u8, colour_type: u8) -> Vec<u8> {
    let start = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x03\0\0\0\x02".as_slice();
    [start, &[bits, colour_type, 0, 0, 0]].concat()
}

#[tokio::test]
async fn video_is_unusual_without_h264_and_single_aac() {
    let (h264, aac) = (|| video("avc1"), || mpeg_audio(AAC));
    for (tracks, expected) in [
        (
            vec![video("hvc1"), aac()],
            VideoCodec("HEVC (H.265)".into()),
        ),
        (vec![aac(), video("vp09")], VideoCodec("VP9".into())),
        (vec![video("av01")], VideoCodec("AV1".into())),
        (
            vec![h264(), track("soun", "Opus", &[])],
            AudioCodec("Opus".into()),
        ),
        (
            vec![h264(), mpeg_audio(MP3)],
            AudioCodec("MP3 or MP2".into()),
        ),
        (vec![h264(), aac(), aac()], AudioTracks(2)),
    ] {
        assert_eq!(encoding(&mp4(&tracks)).await, Some(expected));
    }
}

#[tokio::test]
async fn h264_with_side_tracks_and_unknown_codecs_are_ordinary() {
    for tracks in [
        vec![video("avc1")],
        vec![video("avc3"), mpeg_audio(AAC), track("meta", "mebx", &[])],
        vec![video("jpeg"), video("avc1")],
        vec![video("newv"), track("soun", "newa", &[])],
    ] {
        assert_eq!(encoding(&mp4(&tracks)).await, None);
    }
}

#[tokio::test]
async fn picture_is_unusual_unless_rgb_with_8_bits() {
    for (file, expected) in [
        (jpeg(8, 3), None),
        (jpeg(8, 4), Some(Cmyk)),
        (jpeg(8, 1), Some(Greyscale)),
        (jpeg(12, 3), Some(BitsPerChannel(12))),
        (png(8, 2), None),
        (png(8, 6), None),
        (png(4, 3), None),
        (png(1, 0), Some(Greyscale)),
        (png(8, 4), Some(Greyscale)),
        (png(16, 6), Some(BitsPerChannel(16))),
    ] {
        assert_eq!(encoding(&file).await, expected);
    }
}

#[tokio::test]
async fn damaged_files_count_as_ordinary() {
    let mut wrong_length = jpeg(8, 4);
    wrong_length[5] += 1;
    for file in [
        &mp4(&[video("hvc1")])[..PART_BYTES],
        &jpeg(8, 4)[..PART_BYTES],
        &wrong_length[..],
        &png(16, 2)[..25],
    ] {
        assert_eq!(encoding(file).await, None);
    }
}
