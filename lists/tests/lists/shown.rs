//! Tests of hidden rows, merged cells and formulas.

use rust_xlsxwriter::Formula;
use zajil_lists::ListOptions;
use zajil_model::problem;

use crate::support::{error, file, read, read_with, rows, show};
use crate::workbooks::{guests, ods, table, xlsx, xlsx_of_rows};

/// One workbook, saved by LibreOffice in each format. It has a worksheet with a note, and a list
/// below a merged title. Lines 3 and 6 are hidden; `Sunday` spans the lines 3 to 5, and `Monday`
/// two columns. The calling code is in the number format, and the first two notes are formulas.
pub(crate) const SHOWN: [&str; 3] = ["40-shown.xlsx", "40-shown.xls", "40-shown.ods"];

#[test]
fn every_format_gives_what_the_worksheet_shows() {
    let expected = [
        "+971 50 111 0004 value=$34.30 day=Sunday note=",
        "+971 50 111 0005 value=الجمعة 5 مارس 2027 day=Sunday note=#DIV/0!",
        "+971 50 111 0007 value=00123 day=Monday note=Monday",
    ];
    for name in SHOWN {
        let (summary, rows) = read(file(name)).unwrap();

        let shown = show(&rows).join("\n").replace("#ERROR!", "#DIV/0!");
        assert_eq!(shown, expected.join("\n"), "{name}");
        assert_eq!((rows[2].number, rows[2].line), (2, 7));
        assert_eq!(
            summary.warnings()[0],
            problem::hidden_rows_skipped(2, "3, 6")
        );
    }
}

#[test]
fn option_includes_hidden_rows() {
    let options = ListOptions {
        includes_hidden_rows: true,
        ..ListOptions::default()
    };
    for name in SHOWN {
        let (summary, rows) = read_with(&file(name), &options).unwrap();

        assert_eq!(
            show(&rows)[0],
            "+971 50 111 0003 value=15% day=Sunday note="
        );
        assert_eq!((rows.len(), summary.hidden.left_out()), (5, 0));
    }
}

#[test]
fn repeated_filtered_rows_count_each() {
    let rows = r#"<table-row><table-cell><p>phone</p></table-cell></table-row>
        <table-row visibility="filter" number-rows-repeated="30"><table-cell><p>1</p></table-cell>
        </table-row><table-row visibility="collapse" number-rows-repeated="900"/>"#;

    let (summary, rows) = read(ods(&table("A", "", rows))).unwrap();

    assert_eq!((rows.len(), summary.hidden.count), (0, 30));
    assert!(
        summary.warnings()[0]
            .value("lines")
            .unwrap()
            .ends_with("20, 21, …")
    );
}

#[test]
fn covered_text_and_flat_row_are_not_read() {
    let xml = r#"<row><c><v>1</v></c></row><row><c><v>2</v></c><c><v>7</v></c></row>
        <row ht="0"><c><v>3</v></c></row>"#;

    assert_eq!(
        rows(xlsx_of_rows(xml, r#"<mergeCell ref="B2:B3"/>"#)),
        ["1 v=", "2 v="]
    );
}

/// The files are from openpyxl and xlwt.
#[test]
fn formulas_of_libraries_have_no_result() {
    let with = |formula: Formula| {
        rows(xlsx(|book| {
            guests(book.add_worksheet()).write(1, 2, formula).unwrap();
        }))
    };

    for name in ["41-formulas.xlsx", "41-formulas.xls"] {
        assert_eq!(rows(file(name)), ["+966501110001 total=#NO_RESULT!"]);
    }
    assert!(with(Formula::new("1+2"))[0].ends_with("note=#NO_RESULT!"));
    assert!(with(Formula::new("1+2").set_result("3"))[0].ends_with("note=3"));
    let calculated = "<row><c><v>1</v></c><c><f>1-1</f><v>0</v></c></row>";
    assert_eq!(rows(xlsx_of_rows(calculated, "")), ["1 v=0"]);
}

#[test]
fn worksheet_with_unnamed_phone_numbers_needs_a_choice() {
    let bytes = xlsx(|book| {
        guests(book.add_worksheet());
        book.add_worksheet()
            .write_column(0, 0, ["To", "0501110001", "0501110002"])
            .unwrap();
    });

    assert!(error(bytes).contains("name one as `worksheet`"));
}

#[test]
fn array_formula_without_result_refuses_its_whole_range() {
    let bytes = xlsx(|book| {
        let sheet = book
            .add_worksheet()
            .write_row(0, 0, ["phone", "v"])
            .unwrap();
        sheet.write_column(1, 0, [1, 2, 3]).unwrap();
        sheet.write_array_formula(1, 1, 2, 1, "{=A2:A3}").unwrap();
        sheet.write(3, 1, 0).unwrap();
    });

    assert_eq!(rows(bytes), ["1 v=#NO_RESULT!", "2 v=#NO_RESULT!", "3 v=0"]);
}
