//! Tests of types that only the inside of a file tells. The files have several parts.

use std::io::{Cursor, Write as _};

use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use super::*;

fn archive(names: &[&str]) -> Vec<u8> {
    let options = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    for name in names {
        writer.start_file(*name, options).unwrap();
        writer.write_all(&vec![b' '; PART_BYTES]).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

pub(super) fn boxed(name: &str, content: &[u8]) -> Vec<u8> {
    let size = content.len() as u32 + 8;
    [&size.to_be_bytes(), name.as_bytes(), content].concat()
}

/// The samples come first and have a size of 64 bits. The head of `moov` lies in two parts.
fn recording(brand: &str, kinds: &[&str]) -> Vec<u8> {
    let track = |kind: &&str| {
        let handler = boxed("hdlr", &[&[0; 8], kind.as_bytes(), &[0; 13]].concat());
        boxed(
            "trak",
            &[boxed("tkhd", &[0; 84]), boxed("mdia", &handler)].concat(),
        )
    };
    let (mut file, end) = (boxed("ftyp", brand.repeat(3).as_bytes()), PART_BYTES - 5);
    let size = (end - file.len()) as u64;
    file.extend([*b"\0\0\0\x01mdat", size.to_be_bytes()].concat());
    file.resize(end, 7);
    file.extend(boxed(
        "moov",
        &kinds.iter().flat_map(track).collect::<Vec<_>>(),
    ));
    file
}

#[tokio::test]
async fn word_document_is_recognised_in_any_order_of_its_parts() {
    let fixture = Fixture::new();
    let letter = archive(&[
        "docProps/app.xml",
        "[Content_Types].xml",
        "word/document.xml",
    ]);
    let other = archive(&["a.txt", "word/list.txt"]);

    let (letter, other) = (fixture.upload(&letter).await, fixture.upload(&other).await);

    assert!(letter.file.mime_type.ends_with("wordprocessingml.document"));
    assert_eq!(&*other.file.mime_type, "application/zip");
}

#[tokio::test]
async fn recording_without_a_video_track_is_audio() {
    let fixture = Fixture::new();
    for (brand, kinds, expected) in [
        ("mp42", &["soun"][..], "audio/mp4"),
        ("3gp4", &["soun"], "audio/mp4"),
        ("mp42", &["soun", "vide"], "video/mp4"),
    ] {
        let stored = fixture.upload(&recording(brand, kinds)).await;

        assert_eq!(&*stored.file.mime_type, expected, "{brand} {kinds:?}");
    }
}
