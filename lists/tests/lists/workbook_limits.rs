//! Tests of small workbooks that expand to much text.

use std::ops::ControlFlow;

use zajil_lists::limits::MAX_ROW_BYTES;
use zajil_lists::{ListError, ListOptions, read_list};

use crate::support::{error, rows};
use crate::workbooks::{PARTS, cell_record, cell_records, ods, packed, record, table, xls_of};

const PHONE: &str = "966501110001";

const REPEATED: &str = "the workbook with its repeated texts is larger than";

/// Creates a list in which each row has a phone number, and then the same text in all `columns`.
type Repeating = fn(text: &str, columns: u16, rows: u16) -> Vec<u8>;

const FORMATS: [Repeating; 3] = [repeating_xlsx, repeating_xls, repeating_ods];

fn repeating_xlsx(text: &str, columns: u16, rows: u16) -> Vec<u8> {
    let inline = |text| format!(r#"<c t="inlineStr"><is><t>{text}</t></is></c>"#);
    let names = inline("phone") + &inline("note").repeat(columns.into());
    let cells = inline(PHONE) + &r#"<c t="s"><v>0</v></c>"#.repeat(columns.into());
    let rows = format!("<row>{cells}</row>").repeat(rows.into());
    let sheet = format!("<worksheet><sheetData><row>{names}</row>{rows}</sheetData></worksheet>");
    let texts = format!("<sst><si><t>{text}</t></si></sst>");
    xlsx_of(&[
        ("xl/sharedStrings.xml", &texts),
        ("xl/worksheets/sheet1.xml", &sheet),
    ])
}

fn xlsx_of(parts: &[(&str, &str)]) -> Vec<u8> {
    let parts = PARTS[..3].iter().chain(parts);
    let parts: Vec<_> = parts.map(|(name, text)| (*name, text.as_bytes())).collect();
    packed(&parts)
}

/// The text is the second shared one. The first has fonts and a pronunciation, and changes to two
/// bytes for each character in its second record.
fn repeating_xls(text: &str, columns: u16, rows: u16) -> Vec<u8> {
    let first = [&[0; 8][..], &[2, 0, 0x0C, 1, 0, 3, 0, 0, 0], b"a"].concat();
    let length = u16::try_from(text.len()).unwrap().to_le_bytes();
    let rest = [&[1, 0x33, 0x06][..], &[9; 7], &length, &[0]].concat();
    let mut shared = [record(0x00FC, &first), record(0x003C, &rest)].concat();
    for piece in text.as_bytes().chunks(8_000) {
        shared.extend(record(0x003C, &[&[0][..], piece].concat()));
    }
    let mut cells = Vec::new();
    for row in 0..=rows {
        let first = if row == 0 { "phone" } else { PHONE };
        cells.extend(cell_records(&[(row, 0, first)]));
        for column in 1..=columns {
            let text = u32::from(row > 0).to_le_bytes();
            cells.extend(cell_record(0x00FD, row, column, &text));
        }
    }
    xls_of(&shared, 1, &cells)
}

fn repeating_ods(text: &str, columns: u16, rows: u16) -> Vec<u8> {
    named_ods("note", text, columns, rows)
}

fn named_ods(name: &str, text: &str, columns: u16, rows: u16) -> Vec<u8> {
    let row = |first: &str, text: &str, times: u16| {
        format!(
            r#"<table:table-row table:number-rows-repeated="{times}"><table:table-cell>
            <text:p>{first}</text:p></table:table-cell>
            <table:table-cell table:number-columns-repeated="{columns}"><text:p>{text}</text:p>
            </table:table-cell></table:table-row>"#
        )
    };
    let rows = row("phone", name, 1) + &row(PHONE, text, rows);
    ods(&table("Guests", "", &rows))
}

/// Returns the number of rows before the end of the list, and the error that ended it.
fn count(bytes: &[u8]) -> (u64, String) {
    let mut rows = 0;
    let read = read_list(bytes, &ListOptions::default(), |_| {
        rows += 1;
        ControlFlow::Continue(())
    });
    (
        rows,
        read.err().map(|it| it.to_string()).unwrap_or_default(),
    )
}

#[test]
fn row_limit_holds_in_every_workbook_format() {
    let longest = (MAX_ROW_BYTES - PHONE.len()) / 4;
    let too_long = ListError::LongRow { line: 2 }.to_string();

    for workbook in FORMATS {
        let read = |bytes| count(&workbook(&"x".repeat(bytes), 4, 3));

        assert_eq!(read(longest), (3, String::new()));
        assert_eq!(read(longest + 1), (0, too_long.clone()));
    }
}

#[test]
fn small_workbook_cannot_expand_to_many_long_rows() {
    for workbook in FORMATS {
        let (rows, error) = count(&workbook(&"x".repeat(30_000), 2, 2_000));

        assert!(error.starts_with(REPEATED), "{error}");
        assert!(rows < 1_600, "{rows}");
    }
}

#[test]
fn repeated_row_is_refused_before_its_first_copy() {
    let (rows, error) = count(&repeating_ods(&"x".repeat(3_800), 1, 50_000));

    assert_eq!(rows, 0);
    assert!(error.starts_with(REPEATED), "{error}");
}

#[test]
fn unpacked_size_counts_expanded_cells() {
    let error = error(repeating_ods(&"x".repeat(30_000), 2, 9_000));

    assert!(error.starts_with("the unpacked workbook is larger than 512 MiB"));
}

#[test]
fn column_names_count_for_each_row() {
    let (_, error) = count(&named_ods(&"n".repeat(30_000), "", 1, 3_000));

    assert!(error.starts_with(REPEATED), "{error}");
}

#[test]
fn texts_of_old_workbooks_are_measured_before_loading() {
    let error = error(repeating_xls(&"x".repeat(30_000), 199, 34));

    assert!(error.starts_with("the text of the workbook is larger than 192 MiB"));
}

#[test]
fn worksheets_of_old_workbooks_cannot_share_cells() {
    let cells = cell_records(&[(0, 0, "phone"), (1, 0, PHONE)]);

    assert!(error(xls_of(&[], 2, &cells)).contains("its worksheets overlap"));
}

#[test]
fn old_workbooks_keep_results_without_formulas_and_names() {
    // calamine refuses this name if it reads it.
    let name = record(0x0018, &[0; 3]);
    let formula = |column, result: [u8; 8]| {
        let tokens = [3, 0, 0x1E, 7, 0];
        cell_record(
            0x0006,
            400,
            column,
            &[&result[..], &[0; 6], &tokens].concat(),
        )
    };
    let cells = [
        cell_records(&[(0, 0, "phone"), (0, 1, "name")]),
        formula(0, 966_501_110_001_f64.to_le_bytes()),
        formula(1, [0, 0, 0, 0, 0, 0, 0xFF, 0xFF]),
        record(0x0207, b"\x04\0\0Sara"),
    ];

    assert_eq!(
        rows(xls_of(&name, 1, &cells.concat())),
        ["966501110001 name=Sara"]
    );
}

#[test]
fn styles_count_with_their_copies_of_formats() {
    let code = "0".repeat(100_000);
    let format = format!(r#"<numFmts><numFmt numFmtId="200" formatCode="{code}"/></numFmts>"#);
    let styles = r#"<xf numFmtId="200"/>"#.repeat(2_100);
    let styles = format!("<styleSheet>{format}<cellXfs>{styles}</cellXfs></styleSheet>");

    let error = error(xlsx_of(&[("xl/styles.xml", &styles)]));

    assert!(error.starts_with("the workbook without its worksheets is larger"));
}

#[test]
fn worksheet_cannot_avoid_the_limits_by_its_name() {
    let (name, links) = PARTS[2];
    let links = links.replace("sheet1.xml", "sheet1.bin");
    let parts = [PARTS[0], PARTS[1], (name, &links)];

    let error = error(packed(&parts.map(|(name, text)| (name, text.as_bytes()))));

    assert!(error.contains("not an XML file"), "{error}");
}
