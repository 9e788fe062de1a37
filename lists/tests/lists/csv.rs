//! Tests of CSV lists, as spreadsheets, shops and CRMs export them.

use zajil_lists::ExcelCsv;
use zajil_model::problem;

use crate::support::{CLEAN, error, file, read, refused, rows};

#[test]
fn usual_variants_read_like_the_clean_list() {
    let files = [
        "00-plain.csv",
        "01-bom.csv",
        "02-semicolon.csv",
        "03-tab.csv",
        "04-sep-line.csv",
        "08-phone_number.csv",
        "15-empty-rows.csv",
        "16-trailing-commas.csv",
        "17-padded-header.csv",
        "20-title-row.csv",
        "22-mac-cr.csv",
    ];
    for name in files {
        assert_eq!(rows(file(name)), CLEAN, "{name}");
    }
}

#[test]
fn open_quote_costs_only_its_row() {
    let rows = rows(file("21-open-quote.csv"));

    assert_eq!(rows[0], refused(2, &problem::quote_closed_in_cell(2)));
    assert_eq!(rows[1..], CLEAN[1..]);
}

#[test]
fn open_quote_at_the_end_is_refused() {
    let rows = rows("phone,name\n+966501110001,Sara\n+966501110002,\"Ali\n+966501110003,Noor");

    assert_eq!(rows[1], refused(3, &problem::quote_never_closed(3)));
    assert_eq!([&rows[0], &rows[2]], [CLEAN[0], CLEAN[2]]);
}

#[test]
fn rows_between_two_open_quotes_are_refused_one_by_one() {
    let rows = rows("phone,name\n+966501110001,\"\n+966501110002,\"\n+966501110003,Noor\n");

    let problem = problem::quote_spans_rows(2);
    assert_eq!(
        rows[..2],
        [2, 3].map(|line| format!("line {line}: {problem}"))
    );
    assert_eq!(rows[2..], [CLEAN[2]]);
}

#[test]
fn phone_number_in_a_long_text_is_no_row() {
    let rows = rows("phone,text\n+966501110001,\"Call\n+966501110002\nBye\"\n");

    assert_eq!(rows, ["+966501110001 text=Call\n+966501110002\nBye"]);
}

#[test]
fn empty_first_cell_of_a_tab_separated_list_is_kept() {
    assert_eq!(
        rows("\u{feff}\tphone\tname\n\t+966501110002\tAli\n"),
        [CLEAN[1]]
    );
}

#[test]
fn quote_and_semicolon_in_a_text_split_nothing() {
    let sizes = [
        "+966501110001 size=5;\"",
        "+966501110002 size=7",
        "+966501110003 size=8",
    ];

    assert_eq!(rows(file("27-semicolon-quote.csv")), sizes);
}

#[test]
fn quoted_cell_keeps_lines_separators_and_spaces() {
    let rows =
        rows("phone,text\r\n+966501110001,\" Hi, \"\"you\"\"\r\nBye \"\r\n+966501110002, Hi \r\n");

    assert_eq!(
        rows,
        [
            "+966501110001 text= Hi, \"you\"\r\nBye ",
            "+966501110002 text=Hi"
        ]
    );
}

#[test]
fn spaces_around_separators_and_quotes_belong_to_no_cell() {
    let rows = rows("phone , name , city\n+966501110001, \"Ali, Jr\" , Riyadh\n");

    assert_eq!(rows, ["+966501110001 name=Ali, Jr city=Riyadh"]);
}

#[test]
fn blank_lines_and_lines_of_spaces_are_no_rows() {
    let list = "phone\n\n+966501110001\n \n\r\n+966501110002\n,,\n\"\"\n";
    let (_, rows) = read(list).unwrap();

    let places: Vec<_> = rows.iter().map(|row| (row.number, row.line)).collect();
    assert_eq!(places, [(0, 3), (1, 6)]);
}

#[test]
fn text_behind_the_last_column_refuses_the_row() {
    let rows = rows("phone,name\n+966501110001,Ali, Jr\n+966501110002,Ali\n");

    assert_eq!(rows, [&*refused(2, &problem::row_too_wide(2)), CLEAN[1]]);
}

#[test]
fn line_numbers_count_lines_inside_of_cells() {
    let list = "phone,text\r\n+966501110001,\"a\r\nb\"\r\n+966501110002,\"c\n";

    assert_eq!(rows(list)[1], refused(4, &problem::quote_never_closed(4)));
}

#[test]
fn hundreds_of_empty_cells_are_nothing() {
    let commas = ",".repeat(1_000);

    assert_eq!(
        rows(format!("phone,name{commas}\n+966501110002,Ali{commas}\n")),
        [CLEAN[1]]
    );
}

#[test]
fn empty_file_is_an_error() {
    for empty in ["", "\u{feff}", "\r\n \n"] {
        assert!(
            error(empty).contains(&problem::list_empty().to_string()),
            "{empty:?}"
        );
    }
}

#[test]
fn list_without_rows_is_read() {
    assert!(rows("phone,name\r\n").is_empty());
}

#[test]
fn export_with_semicolons_protects_decimals_and_is_read_again() {
    let [commas, semicolons] = [ExcelCsv::new(), ExcelCsv::with_semicolons()].map(|mut csv| {
        csv.write_row(["phone", "size", "note"]);
        csv.write_row(["+966501110001", "1.5", "'2.5"]);
        String::from_utf8(csv.take()).unwrap()
    });

    assert!(commas.ends_with(",\"1.5\",\"''2.5\"\r\n"), "{commas}");
    assert!(
        semicolons.ends_with(";\"'1.5\";\"''2.5\"\r\n"),
        "{semicolons}"
    );
    assert_eq!(rows(semicolons.as_str()), rows(commas.as_str()));
}

#[test]
fn exports_keep_formulas_and_numbers_as_texts() {
    let mut csv = ExcelCsv::new();
    csv.write_row(["+966501110001", "=1+1", "'-5", "a \"b\"", "it's"]);
    let text = String::from_utf8(csv.take()).unwrap();

    assert_eq!(
        text,
        "\u{feff}\"'+966501110001\",\"'=1+1\",\"''-5\",\"a \"\"b\"\"\",\"it's\"\r\n"
    );

    csv.write_row(["966501110001", "0501110001", "4711", "0", "2026-12-21"]);
    let text = String::from_utf8(csv.take()).unwrap();

    assert_eq!(
        text,
        "\"'966501110001\",\"'0501110001\",\"4711\",\"0\",\"2026-12-21\"\r\n"
    );
}
