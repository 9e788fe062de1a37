//! Tests of recipient lists in workbooks of Excel and LibreOffice.

use std::io::{Cursor, Write};

use rust_xlsxwriter::{ExcelDateTime, Format, Workbook, Worksheet};
use zajil_lists::{ListError, ListOptions};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipArchive, ZipWriter};

use crate::support::{error, read, read_with, rows, show};

pub(crate) fn xlsx(fill: impl FnOnce(&mut Workbook)) -> Vec<u8> {
    let mut workbook = Workbook::new();
    fill(&mut workbook);
    workbook.save_to_buffer().unwrap()
}

pub(crate) fn guests(sheet: &mut Worksheet) -> &mut Worksheet {
    sheet.write_row(0, 0, ["phone", "name"]).unwrap();
    sheet.write_number(1, 0, 966_501_110_001.0).unwrap();
    sheet.write_string(1, 1, "سارة").unwrap();
    sheet.write_string(0, 2, "note").unwrap()
}

pub(crate) fn packed(parts: &[(&str, &[u8])]) -> Vec<u8> {
    /// Setting up the compression takes longer than reading a smaller part.
    const COMPRESSED_FROM: usize = 20_000;
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in parts {
        let method = match bytes.len() {
            ..COMPRESSED_FROM => CompressionMethod::Stored,
            _ => CompressionMethod::Deflated,
        };
        let options = SimpleFileOptions::default().compression_method(method);
        archive.start_file(*name, options).unwrap();
        archive.write_all(bytes).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

pub(crate) fn ods(tables: &str) -> Vec<u8> {
    let content = format!(
        r#"<office:document-content><office:automatic-styles><style:style style:name="ta2">
        <style:table-properties table:display="false"/></style:style></office:automatic-styles>
        <office:body><office:spreadsheet>{tables}</office:spreadsheet></office:body>
        </office:document-content>"#
    );
    packed(&[("content.xml", content.as_bytes())])
}

pub(crate) fn table(name: &str, style: &str, rows: &str) -> String {
    format!(r#"<table:table table:name="{name}" table:style-name="{style}">{rows}</table:table>"#)
}

#[test]
fn numeric_cells_are_whole_numbers() {
    let (summary, rows) = read(xlsx(|book| {
        guests(book.add_worksheet().set_name("Guests").unwrap());
    }))
    .unwrap();

    assert_eq!(show(&rows), ["966501110001 name=سارة note="]);
    assert_eq!((rows[0].number, rows[0].line), (0, 2));
    assert_eq!(summary.worksheet.as_deref(), Some("Guests"));
}

#[test]
fn cells_read_as_people_see_them() {
    let date = ExcelDateTime::from_ymd(2026, 12, 25).unwrap();
    let bytes = xlsx(|book| {
        let sheet = book.add_worksheet();
        let mut write = |column: u16, name: &str, value: f64, format: &str| {
            let format = Format::new().set_num_format(format);
            sheet.write_string(0, column, name).unwrap();
            sheet
                .write_number_with_format(1, column, value, &format)
                .unwrap();
        };
        write(0, "phone", 966_501_110_001.0, "0.00E+00");
        write(1, "plus", 966_501_110_002.0, "\"+\"0");
        write(2, "price", 1_234.5, "#,##0.00 \"SAR\"");
        write(3, "share", 0.25, "0%");
        write(4, "sum", 0.1 + 0.2, "General");
        write(5, "id", 123_456_789.0, "#,##0");
        write(6, "day", date.to_excel(), "dd/mm/yyyy");
        let local = Format::new().set_num_format_index(14);
        sheet.write_string(0, 7, "local").unwrap();
        sheet
            .write_number_with_format(1, 7, date.to_excel(), &local)
            .unwrap();
        sheet.write_string(0, 8, "vip").unwrap();
        sheet.write_boolean(1, 8, true).unwrap();
    });

    assert_eq!(
        rows(bytes),
        [
            "966501110001 plus=+966501110002 price=1,234.50 SAR share=25% sum=0.3 id=123,456,789 \
          day=25/12/2026 local=2026-12-25 vip=TRUE"
        ]
    );
}

#[test]
fn several_worksheets_need_a_choice() {
    let bytes = xlsx(|book| {
        guests(book.add_worksheet().set_name("March").unwrap());
        guests(book.add_worksheet().set_name("April").unwrap());
        guests(book.add_worksheet().set_name("Old").unwrap()).set_hidden(true);
        book.add_worksheet().set_name("Empty").unwrap();
    });
    let options = ListOptions {
        worksheet: Some("april".into()),
        ..ListOptions::default()
    };

    assert!(error(&bytes).contains("`March`, `April`; name one as `worksheet`"));
    assert_eq!(
        read_with(&bytes, &options).unwrap().0.worksheet.as_deref(),
        Some("April")
    );
}

#[test]
fn title_and_empty_rows_of_a_worksheet_are_no_rows() {
    let bytes = xlsx(|book| {
        let sheet = book.add_worksheet();
        sheet.write_string(0, 0, "Guests of Friday").unwrap();
        sheet.write_row(2, 1, ["Name", "Mobile"]).unwrap();
        sheet.write_row(5, 1, ["Sara", "'+966501110001"]).unwrap();
    });
    let (_, rows) = read(bytes).unwrap();

    assert_eq!(show(&rows), ["+966501110001 Name=Sara"]);
    assert_eq!(rows[0].line, 6);
}

#[test]
fn open_document_worksheets_are_read() {
    let header = r#"<table:table-row><table:table-cell office:value-type="string"><text:p>phone</text:p>
        </table:table-cell><table:table-cell><office:annotation><text:p>a note</text:p></office:annotation>
        <text:p>name</text:p></table:table-cell><table:table-cell><text:p>day</text:p></table:table-cell>
        </table:table-row><table:table-row table:number-rows-repeated="3"><table:table-cell/></table:table-row>"#;
    let sara = r#"<table:table-row><table:table-cell office:value-type="float" office:value="966501110001">
        <text:p>9.67E+11</text:p></table:table-cell><table:table-cell><text:p>Sara &amp;<text:s text:c="2"/>Ali</text:p>
        <text:p>Noor</text:p></table:table-cell><table:table-cell office:value-type="date"
        office:date-value="2026-12-25"><text:p>25/12/26</text:p></table:table-cell>
        <table:table-cell table:number-columns-repeated="16000"/></table:table-row>
        <table:table-row table:number-rows-repeated="1048000"><table:table-cell/></table:table-row>"#;
    let rows = format!("{header}{sara}");
    let hidden = table("Old", "ta2", &rows);
    let bytes = ods(&(table("Guests", "ta1", &rows) + &hidden + &table("Empty", "ta1", "")));
    let (summary, rows) = read(bytes).unwrap();

    assert_eq!(
        show(&rows),
        ["966501110001 name=Sara &  Ali\nNoor day=25/12/26"]
    );
    assert_eq!(rows[0].line, 5);
    assert_eq!(summary.worksheet.as_deref(), Some("Guests"));
}

#[test]
fn repeated_cells_cost_no_memory() {
    let wide = r#"<table:table-row table:number-rows-repeated="1000"><table:table-cell
        table:number-columns-repeated="16384"><text:p>x</text:p></table:table-cell></table:table-row>"#;

    assert!(matches!(
        read(ods(&table("Wide", "", wide))),
        Err(ListError::NoRecipientColumn { .. })
    ));
}

#[test]
fn size_of_a_cell_is_limited() {
    let one_text = "x".repeat(2 << 20);
    let pieces = format!("<r><t>{}</t></r>", "x".repeat(1_000)).repeat(2_000);
    for text in [one_text, pieces] {
        let bytes = xlsx_of_rows(&format!("<row><c><is>{text}</is></c></row>"), "");

        assert!(bytes.len() < 100_000);
        assert!(error(bytes).starts_with("a cell of the workbook is larger than 1 MiB"));
    }
}

#[test]
fn other_archives_are_named() {
    assert!(error(packed(&[("word/document.xml", b"")])).contains("it is an archive"));
    assert!(error(b"PK\x03\x04 cut").contains("cannot be opened"));
}

pub(crate) fn record(kind: u16, data: &[u8]) -> Vec<u8> {
    let length = u16::try_from(data.len()).unwrap();
    [&kind.to_le_bytes()[..], &length.to_le_bytes(), data].concat()
}

/// Returns the record of a cell, with the first style.
pub(crate) fn cell_record(kind: u16, row: u16, column: u16, value: &[u8]) -> Vec<u8> {
    let place = [row.to_le_bytes(), column.to_le_bytes(), [0, 0]].concat();
    record(kind, &[&place[..], value].concat())
}

pub(crate) fn cell_records(cells: &[(u16, u16, &str)]) -> Vec<u8> {
    let cell = |&(row, column, text): &(u16, u16, &str)| match text.parse::<f64>() {
        Ok(number) => cell_record(0x0203, row, column, &number.to_le_bytes()),
        Err(_) => {
            let length = u16::try_from(text.len()).unwrap().to_le_bytes();
            let value = [&length[..], &[0], text.as_bytes()].concat();
            cell_record(0x0204, row, column, &value)
        }
    };
    cells.iter().flat_map(cell).collect()
}

/// Creates a workbook in the format of Excel 97 from its binary records: those that worksheets
/// share, and the `cells`. All its `worksheets` point to the same cells.
pub(crate) fn xls_of(shared: &[u8], worksheets: usize, cells: &[u8]) -> Vec<u8> {
    let begin = |kind: u8| record(0x0809, &[0, 6, kind, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    let sheets = |position: usize| {
        let position = u32::try_from(position).unwrap().to_le_bytes();
        let sheet = [&position[..], &[0, 0], b"\x06\0Guests"].concat();
        record(0x0085, &sheet).repeat(worksheets)
    };
    let end = record(0x000A, &[]);
    let head = |position| [&begin(5)[..], &sheets(position), shared, &end].concat();
    let stream = [&head(head(0).len())[..], &begin(0x10), cells, &end].concat();
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    file.create_stream("Workbook")
        .unwrap()
        .write_all(&stream)
        .unwrap();
    file.flush().unwrap();
    file.into_inner().into_inner()
}

fn xls(cells: &[(u16, u16, &str)]) -> Vec<u8> {
    xls_of(&[], 1, &cell_records(cells))
}

#[test]
fn old_workbooks_are_read() {
    let cells = [
        (0, 0, "phone"),
        (0, 1, "name"),
        (2, 0, "966501110001"),
        (2, 1, "Sara"),
    ];
    let (_, rows) = read(xls(&cells)).unwrap();

    assert_eq!(show(&rows), ["966501110001 name=Sara"]);
    assert_eq!(rows[0].line, 3);
}

#[test]
fn cells_of_old_workbooks_come_in_any_order() {
    let bytes = xls(&[
        (65_535, 1, "Sara"),
        (0, 0, "phone"),
        (65_535, 0, "966501110001"),
        (0, 1, "name"),
    ]);

    assert_eq!(rows(bytes), ["966501110001 name=Sara"]);
}

pub(crate) const PARTS: [(&str, &str); 4] = [
    (
        "_rels/.rels",
        r#"<Relationships><Relationship Id="r" Target="xl/workbook.xml" Type=
        "http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument"/></Relationships>"#,
    ),
    (
        "xl/workbook.xml",
        r#"<workbook xmlns:r="r"><sheets><sheet name="G" sheetId="1" r:id="r1"/></sheets></workbook>"#,
    ),
    (
        "xl/_rels/workbook.xml.rels",
        r#"<Relationships><Relationship Id="r1" Target="worksheets/sheet1.xml"
        Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet"/></Relationships>"#,
    ),
    ("xl/sharedStrings.xml", "<sst><si><t>Sara</t></si></sst>"),
];

pub(crate) fn xlsx_of(parts: &[(&str, &str)]) -> Vec<u8> {
    let parts = PARTS[..3].iter().chain(parts);
    let parts: Vec<_> = parts.map(|(name, text)| (*name, text.as_bytes())).collect();
    packed(&parts)
}

/// Creates a worksheet with the columns `phone` and `v` from the XML of its rows and `merges`.
pub(crate) fn xlsx_of_rows(rows: &str, merges: &str) -> Vec<u8> {
    let names = r#"<row><c t="str"><v>phone</v></c><c t="str"><v>v</v></c></row>"#;
    let sheet = format!("<worksheet><sheetData>{names}{rows}</sheetData>{merges}</worksheet>");
    xlsx_of(&[PARTS[3], ("xl/worksheets/sheet1.xml", &sheet)])
}

/// Packs a workbook again, with changed names and texts of its parts.
pub(crate) fn repacked(
    bytes: &[u8],
    change: impl Fn(String, String) -> (String, String),
) -> Vec<u8> {
    let mut archive = ZipArchive::new(Cursor::new(bytes)).unwrap();
    let parts = (0..archive.len()).map(|index| {
        let part = archive.by_index(index).unwrap();
        let name = part.name().unwrap().into_owned();
        change(name, std::io::read_to_string(part).unwrap_or_default())
    });
    let parts: Vec<_> = parts.collect();
    let parts = parts
        .iter()
        .map(|(name, text)| (name.as_str(), text.as_bytes()));
    packed(&parts.collect::<Vec<_>>())
}

#[test]
fn pieces_of_a_row_are_joined_unless_they_overlap() {
    let piece = |(place, value): (&str, u8)| {
        format!(
            r#"<row r="{}"><c r="{place}"><v>{value}</v></c></row>"#,
            &place[1..]
        )
    };
    let pieces = [("A2", 1), ("B2", 2), ("B3", 4), ("A3", 3), ("A3", 5)].map(piece);

    assert_eq!(
        rows(xlsx_of_rows(&pieces.concat(), "")),
        ["1 v=2", "3 v=4", "5 v="]
    );
}

#[test]
fn result_of_zero_counts_beside_other_results() {
    let first_row = |other: f64| {
        let cells = [
            cell_records(&[(0, 0, "phone"), (0, 1, "v"), (1, 0, "1")]),
            cell_record(0x0006, 1, 1, &[0; 8]),
            cell_record(0x0006, 2, 1, &other.to_le_bytes()),
        ];
        rows(xls_of(&[], 1, &cells.concat())).remove(0)
    };

    assert_eq!([7.0, 0.0].map(first_row), ["1 v=0", "1 v=#NO_RESULT!"]);
}

#[test]
fn worksheet_of_bare_numbers_needs_no_header() {
    assert_eq!(
        rows(xls(&[(0, 0, "966501110001"), (1, 0, "966501110002")])),
        ["966501110001", "966501110002"]
    );
}
