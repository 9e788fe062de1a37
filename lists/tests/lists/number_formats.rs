//! Tests of numbers and dates in the format of their cell.

use rust_xlsxwriter::Format;
use zajil_lists::{Language, ListOptions};

use crate::support::{file, read_with, rows, show};
use crate::workbooks::xlsx;

/// 5 March 2027.
pub(crate) const FRIDAY: f64 = 46_451.0;

/// Returns how each value is read as a recipient and as a variable.
pub(crate) fn read_as(code: &str, values: &[f64]) -> Vec<(String, String)> {
    recipients_and_variables(&formatted(code, values))
}

/// Returns a workbook of a library, with a row for each value.
pub(crate) fn formatted(code: &str, values: &[f64]) -> Vec<u8> {
    let format = Format::new().set_num_format(code);
    xlsx(|book| {
        let sheet = book.add_worksheet();
        sheet.write_row(0, 0, ["phone", "v", "", "x"]).unwrap();
        for (row, value) in (1..).zip(values) {
            sheet
                .write_row_with_format(row, 0, [*value; 2], &format)
                .unwrap();
            sheet.write(row, 2, "not blank").unwrap();
        }
    })
}

pub(crate) fn recipients_and_variables(workbook: &[u8]) -> Vec<(String, String)> {
    let split = |row: &String| {
        let row = row.replace(" x=", "");
        let (recipient, variable) = row.split_once(" v=").unwrap();
        (recipient.to_owned(), variable.to_owned())
    };
    rows(workbook).iter().map(split).collect()
}

/// Each line has a code, and then values with their texts in the CSV export of LibreOffice 7.4.
#[test]
fn texts_are_those_of_libreoffice() {
    for line in String::from_utf8(file("43-formats.tsv")).unwrap().lines() {
        let (code, cases) = line.split_once('\t').unwrap();
        let cases = cases.split('\t').map(|case| case.split_once('=').unwrap());
        let (values, expected): (Vec<f64>, Vec<_>) = cases
            .map(|(value, text)| (value.parse::<f64>().unwrap(), text))
            .unzip();

        let texts = read_as(code, &values).into_iter().map(|(_, text)| text);

        assert_eq!(texts.collect::<Vec<_>>(), expected, "{code}");
    }
}

#[test]
fn dates_follow_language_and_calendar_or_are_refused() {
    for (code, text) in [
        ("B1dd/mm/yyyy", "05/03/2027"),
        ("d/m/bbbb", "5/3/2570"),
        ("[$-420]mmmm", "مارچ"),
        ("[$-F400]h:mm:ss AM/PM", "12:00:00 AM"),
        ("[$-x-sysdate]dddd, mmmm dd, yyyy", "2027-03-05"),
        ("[$-es-ES]d mmmm", "5 marzo"),
        ("[$-45E]d mmmm yyyy", "2027-03-05"),
        ("[$-F800]dddd, mmmm dd, yyyy", "2027-03-05"),
        ("[$-1060401]dd/mm/yyyy;@", "#CALENDAR!"),
        ("B2dd/mm/yyyy", "#CALENDAR!"),
        ("[$-8040D]d/m/yyyy", "#CALENDAR!"),
        ("[$-411]ggge", "#FORMAT!"),
        ("[DBNum1]0", "#FORMAT!"),
        ("0.00 SAR", "#FORMAT!"),
    ] {
        assert_eq!(read_as(code, &[FRIDAY])[0].1, text, "{code}");
    }
}

#[test]
fn largest_number_is_never_shown_as_infinity() {
    let text = |code| read_as(code, &[f64::MAX]).remove(0).1;

    assert_eq!(text("General").parse(), Ok(f64::MAX));
    assert_eq!(text("?/8"), "#FORMAT!");
}

#[test]
fn phone_number_keeps_its_prefix_and_its_digits() {
    for (code, recipient) in [
        (r#""+971 "00\ 000\ 0000"#, "+971 50 111 0007"),
        (r#""+971"General"#, "+971501110007"),
        ("\"+971\"#,##0.00", "+971501110007"),
        ("0000000000", "0501110007"),
        ("0.00", "501110007"),
        ("0.00E+00", "501110007"),
    ] {
        assert_eq!(read_as(code, &[501_110_007.0])[0].0, recipient, "{code}");
    }
}

#[test]
fn language_of_format_comes_before_that_of_list() {
    for (language, code, value, text) in [
        ("en", r"[$R$-416]\ #,##0", 1_500.0, "R$ 1.500"),
        ("en", "[$Rp-421]#,##0", 150_000.0, "Rp150.000"),
        ("en", r"#,##0.00\ [$€-de-DE]", 1_250.5, "1.250,50 €"),
        ("en", "[$₹-4009]#,##0", 1_234_567.0, "₹12,34,567"),
        ("de", "[$$-409]#,##0.00", 1_250.5, "$1,250.50"),
        ("de", "[$€-2]#,##0.00", 1_250.5, "€1.250,50"),
        ("pt_br", "#,##0.00", 1_250.5, "1.250,50"),
        ("pt-BR", "General", 2.5, "2,5"),
        ("pt-BR", r#"d" de "mmmm"#, FRIDAY, "5 de março"),
        ("pt-BR", "[$-409]d mmmm", FRIDAY, "5 March"),
        ("ar", "#,##0.00", 1_250.5, "1,250.50"),
    ] {
        let options = ListOptions {
            language: Language::named(language).unwrap(),
            ..ListOptions::default()
        };

        let row = show(&read_with(&formatted(code, &[value]), &options).unwrap().1).remove(0);

        assert!(row.ends_with(&format!(" v={text} x=")), "{code}: {row}");
    }
    assert_eq!(["es", "416", "xx-YY", ""].map(Language::named), [None; 4]);
}

#[test]
fn date_of_zero_is_refused_but_midnight_is_not() {
    let texts =
        ["yyyy-mm-dd", "mmmm", "d/m h:mm", "h:mm"].map(|code| read_as(code, &[0.0]).remove(0).1);

    assert_eq!(texts, ["#NO_DATE!", "#NO_DATE!", "#NO_DATE!", "0:00"]);
}

#[test]
fn only_unclear_values_are_clarified() {
    let options = ListOptions {
        clarifies_values: true,
        ..ListOptions::default()
    };
    let day = FRIDAY.floor();
    for (code, value, text) in [
        ("mm/dd/yyyy", day, "2027-03-05"),
        ("d/m/yy h:mm", day + 0.5, "2027-03-05 12:00"),
        ("mmm-yy", day, "2027-03-05"),
        ("d mmmm yyyy", day, "5 March 2027"),
        ("h:mm", 0.5, "12:00"),
        ("$#,##0", 1_234.0, "$1234"),
        ("#,##0.00", 1_234.0, "1,234.00"),
        ("0.000", 1.234, "1.234"),
        ("0.000", 999.75, "999.750"),
    ] {
        let row = show(&read_with(&formatted(code, &[value]), &options).unwrap().1).remove(0);

        assert!(row.ends_with(&format!(" v={text} x=")), "{code}: {row}");
    }
}
