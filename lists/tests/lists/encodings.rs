//! Tests of the encoding detection for recipient lists.

use encoding_rs::{Encoding, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252, WINDOWS_1256};
use zajil_lists::ListError;
use zajil_model::problem;

use crate::support::{error, file, read, read_pieces, refused, rows, show};

const ARABIC: &str = "phone,الاسم\r\n+966501110001,سارة\r\n+966501110002,محمد عبد الله\r\n";
const FRENCH: &str = "phone,prénom\r\n+33612345678,Hélène\r\n+33612345679,François\r\n";

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

fn legacy(text: &str, encoding: &'static Encoding) -> Vec<u8> {
    encoding.encode(text).0.into_owned()
}

#[test]
fn every_known_encoding_gives_the_same_rows() {
    for text in [ARABIC, FRENCH] {
        let code_page = if text == ARABIC {
            WINDOWS_1256
        } else {
            WINDOWS_1252
        };
        let marked = format!("\u{feff}{text}");
        let variants = [
            (marked.clone().into_bytes(), "UTF-8"),
            (utf16(&marked, u16::to_le_bytes), "UTF-16LE"),
            (utf16(&marked, u16::to_be_bytes), "UTF-16BE"),
            (utf16(text, u16::to_le_bytes), "UTF-16LE"),
            (utf16(text, u16::to_be_bytes), "UTF-16BE"),
            (legacy(text, code_page), code_page.name()),
        ];
        for (bytes, encoding) in variants {
            let (summary, read) = read(bytes).unwrap();
            assert_eq!(summary.encoding, Some(encoding));
            assert_eq!(show(&read), rows(text), "{encoding}");
        }
    }
}

#[test]
fn files_of_excel_are_read() {
    let sara = "+966501110001 name=سارة";

    assert_eq!(rows(file("05-utf16.csv"))[0], sara);
    assert_eq!(rows(file("06-windows1256.csv"))[0], sara);
}

#[test]
fn other_code_pages_are_an_error_with_the_remedy() {
    let lists = [
        (
            "phone,name\n+48501110001,Łukasz\n+48501110002,Wałęsa\n",
            WINDOWS_1250,
        ),
        (
            "phone,name\n+79161110001,Иван\n+79161110002,Ольга\n",
            WINDOWS_1251,
        ),
        (
            "phone,name\n+966501110001,Ali\n+966501110002,نور\n+966501110003,Hélène\n",
            WINDOWS_1256,
        ),
    ];
    for (list, encoding) in lists {
        let error = error(legacy(list, encoding));
        assert!(
            error.contains("ambiguous") && error.contains("CSV UTF-8"),
            "{error}"
        );
    }
}

#[test]
fn names_of_dos_and_old_macs_are_not_garbled() {
    for jose in [b"Jos\x82", b"Jos\x8E"] {
        let list = [b"phone,name\n+34612345678,", &jose[..], b"\n"].concat();
        assert!(error(list).contains("ambiguous"));
    }
}

#[test]
fn encoding_is_found_far_into_the_file() {
    let mut list = "phone,name\n".to_owned() + &"+966501110001,Ali\n".repeat(20_000);
    list += "+966501110002,سارة\n";
    let expected = show(&read(&list).unwrap().1);

    for size in [1_000, 70_000, 1 << 20] {
        let bytes = legacy(&list, WINDOWS_1256);
        let (rows, error) = read_pieces(bytes.chunks(size));
        assert_eq!(
            (show(&rows) == expected, error),
            (true, None),
            "pieces of {size}"
        );
    }
}

#[test]
fn damaged_character_refuses_its_row() {
    let list = b"phone,name\n+966501110001,\xD8\xB3\xD8\n+966501110002,\xD8\xB3\xD8\xA7\n";

    assert_eq!(
        rows(list),
        [
            &*refused(2, &problem::damaged_characters()),
            "+966501110002 name=سا"
        ]
    );
}

#[test]
fn other_files_are_named() {
    assert!(error(b"%PDF-1.7\n\0\0\x01\0").contains("it is a PDF"));
    assert!(error(b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR").contains("it is an image"));
}

#[test]
fn bytes_of_value_zero_behind_a_text_are_nothing() {
    assert_eq!(
        rows("phone,name\n+966501110001,Sara\0\0\n"),
        ["+966501110001 name=Sara"]
    );
}

#[test]
fn workbook_is_no_text() {
    let (rows, error) = read_pieces([&b"PK\x03\x04"[..], b"xl/"]);

    assert_eq!((rows.len(), error), (0, Some(ListError::Workbook)));
}
