//! Tests of workbooks that other programs write differently from Excel.

use crate::support::{file, rows};
use crate::workbooks::{cell_record, record, repacked, xls_of, xlsx_of_rows};

#[test]
fn parts_are_found_under_other_names() {
    let usual = file("40-shown.xlsx");
    let moved = |text: String| text.replace("xl/", "").replace("workbook.xml", "book.xml");
    for bytes in [
        repacked(&usual, |name, text| (name.replace('/', "\\"), text)),
        repacked(&usual, |name, text| {
            (name.to_uppercase(), format!("\u{FEFF}{text}"))
        }),
        repacked(&usual, |name, text| (moved(name), moved(text))),
        repacked(&usual, |name, text| {
            (name, text.replace("\"worksheets/", "\"../xl/worksheets/"))
        }),
    ] {
        assert_eq!(rows(bytes), rows(&usual));
    }
}

#[test]
fn times_in_the_two_headers_may_differ() {
    let usual = file("40-shown.xlsx");
    let mut bytes = usual.clone();
    for header in (0..usual.len()).filter(|at| usual[*at..].starts_with(b"PK\x03\x04")) {
        bytes[header + 10] ^= 1;
    }

    assert_eq!(rows(bytes), rows(usual));
}

#[test]
fn pieces_of_a_text_are_joined() {
    let row = r#"<x:row><x:c><x:v>1</x:v></x:c><x:c t="inlineStr"><is><r><t>a_x000A_&amp;</t></r>
        <r><t><![CDATA[<b>]]>_x005F_x0041_</t></r><rPh><t>no</t></rPh></is></x:c></x:row>"#;

    assert_eq!(rows(xlsx_of_rows(row, "")), ["1 v=a\n&<b>_x0041_"]);
}

/// The file is from openpyxl.
#[test]
fn dates_may_be_texts_or_count_from_1904() {
    assert_eq!(
        rows(file("42-dates.xlsx")),
        ["+966501110001 text=5 Mar 2027 14:30 number=5 Mar 2027 12:00"]
    );
}

#[test]
fn excel_95_has_texts_in_a_code_page() {
    let version = [
        record(0x0809, &[0, 5]),
        record(0x0042, &1256_u16.to_le_bytes()),
    ];
    let cells = [
        cell_record(0x0204, 0, 0, b"\x04\0\xCC\xE6\xC7\xE1"),
        cell_record(0x0204, 1, 0, b"\x02\0+1"),
    ];

    assert_eq!(rows(xls_of(&version.concat(), 1, &cells.concat())), ["+1"]);
}
