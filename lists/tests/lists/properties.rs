//! Property tests of the list reader, with random files.

use proptest::prelude::*;
use zajil_lists::{ExcelCsv, Row};

use crate::support::{read, read_pieces};

/// Generates typical parts of lists, so that random files are almost valid.
fn piece() -> impl Strategy<Value = Vec<u8>> {
    let usual = prop::sample::select(vec![
        "phone",
        "name",
        ",",
        ";",
        "\t",
        "\"",
        "\"\"",
        "\n",
        "\r\n",
        "\r",
        " ",
        "+966501110001",
        "سارة",
        "é",
        "{",
        "}",
        "[",
        "]",
        "{\"recipient\":\"+1\"}",
        ":",
        "\\",
        "sep=;",
        "#N/A",
        "\u{feff}",
    ]);
    prop_oneof![
        8 => usual.prop_map(|text| text.as_bytes().to_vec()),
        1 => prop::collection::vec(any::<u8>(), 1..4),
    ]
}

fn list() -> impl Strategy<Value = Vec<u8>> {
    let header = prop::sample::select(vec![
        "",
        "phone,name\n",
        "phone;name\r\n",
        "phone\r",
        "phone,send_at,client_ref\n",
        "[",
    ]);
    let body = prop::collection::vec(piece(), 0..80);
    (header, body).prop_map(|(header, body)| [header.as_bytes(), &body.concat()].concat())
}

/// Cuts bytes into pieces of the given sizes, used in turn.
fn cut<'b>(bytes: &'b [u8], sizes: &[usize]) -> Vec<&'b [u8]> {
    let mut rest = bytes;
    let pieces = sizes.iter().cycle().map_while(|size| {
        let (piece, behind) = rest.split_at_checked(*size).unwrap_or((rest, &[]));
        rest = behind;
        (!piece.is_empty()).then_some(piece)
    });
    pieces.collect()
}

proptest! {
    #[test]
    fn rows_do_not_depend_on_the_pieces(bytes in list(), sizes in prop::collection::vec(1_usize..9, 1..9)) {
        let expected = read_pieces([bytes.as_slice()]);

        prop_assert_eq!(read_pieces(cut(&bytes, &sizes)), expected);
    }

    #[test]
    fn every_line_is_a_row(lines in prop::collection::vec("[ -~]{0,12}|,\"[a-z]{0,3}\"{0,3}", 0..12)) {
        let phones = (0..).map(|line| format!("+96650111{line:04}"));
        let lines: Vec<_> = phones.zip(&lines).map(|(phone, rest)| phone + "," + rest).collect();
        let (_, rows) = read(format!("phone,name\n{}\n", lines.join("\n"))).unwrap();

        let begun: Vec<_> = rows.iter().map(|row| row.line).collect();
        let expected: Vec<_> = (2..).take(lines.len()).collect();
        prop_assert_eq!(begun, expected, "{:?}", lines);
    }

    #[test]
    fn passed_rows_are_read_again(bytes in list()) {
        let (rows, _) = read_pieces([bytes.as_slice()]);
        let mut lines = Vec::new();
        for row in &rows {
            row.write_json_line(&mut lines).unwrap();
        }
        let again = read_pieces([lines.as_slice()]).0;

        prop_assert_eq!(again, rows);
    }

    #[test]
    fn marks_of_exports_are_removed(cells in prop::collection::vec("['=+@\t\r\n\"a, -]{0,5}", 1..6)) {
        let mut csv = ExcelCsv::new();
        let names: Vec<_> = (0..cells.len()).map(|column| format!("c{column}")).collect();
        csv.write_row(["phone"].into_iter().chain(names.iter().map(String::as_str)));
        csv.write_row(["+966501110001"].into_iter().chain(cells.iter().map(String::as_str)));
        let (_, rows) = read(csv.take()).unwrap();

        let Row { content: Ok(row), .. } = &rows[0] else { panic!("{rows:?}") };
        let values: Vec<_> = row.variables.iter().map(|(_, value)| value.clone()).collect();
        prop_assert_eq!(values, cells);
    }
}
