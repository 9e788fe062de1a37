//! Tests of values that Excel and LibreOffice show differently.

use crate::number_formats::{FRIDAY, formatted, recipients_and_variables};
use crate::support::{file, rows};
use crate::workbooks::repacked;

/// Returns the text of a value in workbooks of Excel, of LibreOffice and of a library.
fn texts(code: &str, value: f64) -> [String; 3] {
    let of_library = formatted(code, &[value]);
    let saved_by = |program| {
        repacked(&of_library, |name, text| {
            let text = text.replace(r#"appName="xl""#, &format!(r#"appName="{program}""#));
            (name, text.replace(r#"fullCalcOnLoad="1""#, ""))
        })
    };
    [saved_by("xl"), saved_by("Calc"), of_library]
        .map(|bytes| recipients_and_variables(&bytes).remove(0).1)
}

#[test]
fn values_are_rounded_as_their_program_does() {
    for (code, value, in_excel, elsewhere) in [
        ("0%", 0.285, "29%", "28%"),
        ("0%", 0.125, "13%", "13%"),
        ("0.00", 4.1 * 1.15, "4.72", "4.71"),
        ("0.00", 1.005, "1.01", "1.01"),
        ("hh:mm", 0.999_999, "00:00", "23:59"),
        ("[h]:mm", 0.999_999, "24:00", "24:00"),
        ("h:mm:ss", 0.500_019_9, "12:00:02", "12:00:01"),
        ("ss.00", 0.500_019_9, "01.72", "01.72"),
        ("d mmm", FRIDAY + 0.999_999, "6 Mar", "5 Mar"),
        ("d mmm h:mm", FRIDAY + 0.999_999, "6 Mar 0:00", "6 Mar 0:00"),
    ] {
        assert_eq!(
            texts(code, value),
            [in_excel, elsewhere, elsewhere],
            "{code}"
        );
    }
}

#[test]
fn time_of_a_library_survives_missing_digits() {
    assert_eq!(texts("h:mm", 46_451.333_333_333_3), ["8:00"; 3]);
    assert_eq!(texts("h:mm", 46_451.333_333_333), ["8:00", "7:59", "8:00"]);
}

#[test]
fn umm_al_qura_needs_a_workbook_of_excel() {
    for (code, text) in [
        ("[$-1170401]B2dd/mm/yyyy;@", "26/09/1448"),
        ("[$-ar-SA,117]d mmmm yyyy", "26 رمضان 1448"),
    ] {
        assert_eq!(texts(code, FRIDAY), [text, "#CALENDAR!", "#CALENDAR!"]);
    }
}

#[test]
fn minus_sign_that_libreoffice_hides_is_refused() {
    assert_eq!(texts("[>100]0.0;0", -5.0), ["-5", "#FORMAT!", "#FORMAT!"]);
    assert_eq!(texts("[>100]0.0", -5.0), ["-5", "#FORMAT!", "#FORMAT!"]);
    assert_eq!(texts("[<-1]0.0;0", -5.0), ["5.0", "-5.0", "-5.0"]);
    assert_eq!(texts("[<100]0.0;0", -5.0), ["-5.0"; 3]);
    assert_eq!(texts("[>=0]0;-0", -5.0), ["-5"; 3]);
}

#[test]
fn only_excel_frames_numbers_except_with_calling_codes() {
    assert_eq!(texts(r#""No. "@"#, 5.0), ["No. 5", "5", "5"]);
    assert_eq!(texts(r#""+971 "@"#, 5.0), ["+971 5"; 3]);
}

/// The files have 0.285, 23:59:59.9, and dates whose codes had `B1`, `B2` and `bbbb`.
#[test]
fn formats_of_libreoffice_agree_and_show_no_code() {
    for extension in ["xlsx", "xls", "ods"] {
        assert_eq!(
            rows(file(&format!("44-libreoffice.{extension}"))),
            ["+966501110001 share=28% time=23:59 b1=#CALENDAR! b2=#CALENDAR! thai=#CALENDAR!"],
            "{extension}"
        );
    }
}
