//! Property tests of the readers for workbooks and number formats.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use rust_xlsxwriter::Format;

use crate::number_formats::read_as;
use crate::shown::SHOWN;
use crate::support::{file, read, show};
use crate::workbooks::{repacked, xlsx};

const CODE: &str =
    r#"([0#?.,%/;@ ymdhsbé*_\\-]|E\+|General|AM/PM|"x"|\[(h|<1|\$-1170401|\$€)\]){1,12}"#;

const ATTRIBUTES: &[&str] = &[
    "",
    "0",
    "-1",
    "4294967295",
    "18446744073709551615",
    "NaN",
    "é",
    "Z9:A1",
    "ZZZZZ1",
    "d",
    "s",
    "<",
];

/// Whatever is read of a damaged file has consecutive numbers.
fn is_refused_or_numbered(bytes: &[u8]) -> bool {
    let rows = read(bytes).map(|(_, rows)| rows).unwrap_or_default();
    (0..).zip(rows).all(|(number, row)| row.number == number)
}

proptest! {
    #[test]
    fn damaged_files_are_no_panic(name in select(&SHOWN[..]), places in vec(any::<(Index, u8)>(), 1..20)) {
        let mut bytes = file(name);
        for (place, byte) in places {
            *place.get_mut(&mut bytes) = byte;
        }

        prop_assert!(is_refused_or_numbered(&bytes));
    }

    #[test]
    fn odd_attributes_are_no_panic(is_ods: bool, places in vec((any::<Index>(), select(ATTRIBUTES)), 1..9)) {
        let bytes = repacked(&file(SHOWN[if is_ods { 2 } else { 0 }]), |name, text| {
            let mut pieces: Vec<_> = text.split('"').collect();
            if name == "content.xml" || name.ends_with("sheet2.xml") {
                for (place, value) in &places {
                    let at = place.index(pieces.len() / 2) * 2 + 1;
                    pieces[at] = value;
                }
            }
            (name, pieces.join("\""))
        });

        prop_assert!(is_refused_or_numbered(&bytes));
    }

    #[test]
    fn every_code_gives_a_row(code in CODE, wide: f64, usual in -9e4..3e6) {
        prop_assert_eq!(read_as(&code, &[wide, usual, 0.0]).len(), 3);
    }

    #[test]
    fn amounts_keep_every_cent(cents in 100..100_000_000_000_000_u64) {
        let (_, text) = &read_as("#,##0.00", &[cents as f64 / 100.0])[0];

        prop_assert_eq!(text.replace([',', '.'], ""), cents.to_string());
    }

    #[test]
    fn visible_rows_get_the_text_of_their_range(ranges in vec(vec(any::<bool>(), 2..5), 1..8)) {
        let (mut expected, mut row) = (Vec::new(), 0);
        let bytes = xlsx(|book| {
            let sheet = book.add_worksheet().write_row(0, 0, ["phone", "v"]).unwrap();
            for range in &ranges {
                let (text, last) = (format!("after {row}"), row + range.len() as u32);
                sheet.merge_range(row + 1, 1, last, 1, &text, &Format::new()).unwrap();
                for is_hidden in range {
                    row += 1;
                    sheet.write(row, 0, row).unwrap();
                    if *is_hidden {
                        sheet.set_row_hidden(row).unwrap();
                    } else {
                        expected.push(format!("{row} v={text}"));
                    }
                }
            }
        });
        let (summary, rows) = read(bytes).unwrap();

        prop_assert_eq!(summary.hidden.count + rows.len() as u64, u64::from(row));
        prop_assert_eq!(show(&rows), expected);
    }
}
