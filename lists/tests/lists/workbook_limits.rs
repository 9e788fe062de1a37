//! Tests of small workbooks that expand to much text.

use std::ops::ControlFlow;
use std::process::Command;

use zajil_lists::limits::{MAX_MERGED_RANGES, MAX_NUMBER_FORMATS, MAX_ROW_BYTES, MAX_WORKSHEETS};
use zajil_lists::{ListError, ListOptions, read_list, read_list_within};
use zajil_model::problem;

use crate::support::{error, rows};
use crate::workbooks::{
    cell_record, cell_records, ods, record, table, xls_of, xlsx_of, xlsx_of_rows,
};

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
    let too_long = ListError::from(problem::row_too_long(2, 65_536).at("row")).to_string();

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
fn shared_text_is_not_copied_for_all_cells() {
    for workbook in FORMATS {
        let error = error(workbook(&"x".repeat(30_000), 199, 100));

        assert_eq!(
            error,
            ListError::from(problem::row_too_long(2, 65_536).at("row")).to_string()
        );
    }
}

#[test]
fn worksheets_of_old_workbooks_cannot_share_cells() {
    let cells = cell_records(&[(0, 0, "phone"), (1, 0, PHONE)]);

    assert!(error(xls_of(&[], 2, &cells)).contains("its worksheets overlap"));
}

#[test]
fn old_workbooks_keep_results_without_formulas_and_names() {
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
fn number_formats_and_worksheets_are_limited() {
    let format = |id| format!(r#"<numFmt numFmtId="{id}" formatCode="0"/>"#);
    let formats: String = (0..=MAX_NUMBER_FORMATS).map(format).collect();
    let styles = format!("<numFmts>{formats}</numFmts>");
    let sheets = table("A", "", "").repeat(MAX_WORKSHEETS + 1);

    assert!(error(xlsx_of(&[("xl/styles.xml", &styles)])).contains("5000 number formats"));
    assert!(error(ods(&sheets)).contains("2000 worksheets"));
}

#[test]
fn range_over_the_whole_worksheet_adds_no_rows() {
    let row = format!("<row><c><v>{PHONE}</v></c></row>");
    let spanning = format!(
        r#"<table-row><table-cell><p>phone</p></table-cell></table-row><table-row><table-cell
        number-rows-spanned="999999999999" number-columns-spanned="999999999999"><p>{PHONE}</p>
        </table-cell></table-row><table-row number-rows-repeated="1000000"/>"#
    );
    let range = record(0x00E5, &[1, 0, 1, 0, 255, 255, 0, 0, 255, 255]);
    let cells = cell_records(&[(0, 0, "phone"), (1, 0, PHONE)]);

    for bytes in [
        xlsx_of_rows(&row, r#"<mergeCell ref="A2:XFD1048576"/>"#),
        ods(&table("A", "", &spanning)),
        xls_of(&[], 1, &[cells, range].concat()),
    ] {
        assert_eq!(count(&bytes), (1, String::new()));
    }
}

#[test]
fn merged_text_counts_for_each_row() {
    let row = |text: &str| format!("<row><c><v>{PHONE}</v></c><c><v>{text}</v></c></row>");
    let rows = row(&"x".repeat(30_000)) + &row("").repeat(3_000);

    let (_, error) = count(&xlsx_of_rows(&rows, r#"<mergeCell ref="B2:B9999"/>"#));

    assert!(error.starts_with(REPEATED), "{error}");
}

#[test]
fn merged_ranges_are_limited() {
    let ranges = record(0x00E5, &[&[0, 4][..], &[1; 8 * 1_024]].concat());
    let cells = [
        cell_records(&[(0, 0, "phone")]),
        ranges.repeat(MAX_MERGED_RANGES / 1_024 + 1),
    ];

    assert!(error(xls_of(&[], 1, &cells.concat())).contains("merged ranges"));
}

#[test]
fn parser_keeps_no_long_comment_or_deep_nesting() {
    let comment = format!("<!--{}-->", "<".repeat(2 << 20));

    assert!(error(ods(&comment)).contains("larger than 1 MiB"));
    assert!(error(ods(&"<a>".repeat(100_000))).contains("nested too deeply"));
}

#[test]
fn declared_size_of_a_part_is_limited_and_enforced() {
    let declaring = |size: u32| {
        // Large enough to be compressed.
        let mut bytes = repeating_ods(&"x".repeat(30_000), 1, 1);
        let entry = bytes
            .windows(4)
            .rposition(|it| it == b"PK\x01\x02")
            .unwrap();
        bytes[entry + 24..][..4].copy_from_slice(&size.to_le_bytes());
        error(bytes)
    };

    assert!(declaring(1 << 30).starts_with("the unpacked workbook is larger"));
    assert!(declaring(10).starts_with("the workbook cannot be opened"));
}

/// Runs the other tests of this module in a process with 128 MiB and a minute of CPU time.
#[test]
fn limits_hold_under_caps() {
    let script = r#"ulimit -d 131072 && ulimit -t 60 && exec "$0" "$@""#;
    let output = Command::new("sh")
        .args(["-c", script])
        .arg(std::env::current_exe().unwrap())
        .args(["workbook_limits::", "--skip=under_caps", "--test-threads=1"])
        .output()
        .unwrap();

    assert!(output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).contains("merged_ranges_are_limited"));
}

#[test]
fn shared_texts_are_loaded_only_if_memory_is_granted() {
    let workbook = repeating_xlsx(&"a".repeat(20_000), 1, 1);
    let read = |granted: u64| {
        let mut reserve = |bytes: u64| {
            (bytes <= granted)
                .then_some(())
                .ok_or_else(problem::disk_full)
        };
        let each = |_| ControlFlow::Continue(());
        read_list_within(&workbook[..], &ListOptions::default(), &mut reserve, each).map(drop)
    };

    assert_eq!(read(20_000), Err(ListError::NoMemory(problem::disk_full())));
    assert_eq!(read(30_000), Ok(()));
}
