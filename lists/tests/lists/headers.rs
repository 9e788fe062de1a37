//! Tests of the header search: column names, and the column with the phone numbers.

use zajil_lists::ColumnReason;

use crate::support::{CLEAN, column, error, file, read, read_with, rows, show};

#[test]
fn usual_names_are_known() {
    let names = [
        "recipient",
        "Phone",
        "phone_number",
        "Phone Number",
        "Mobile",
        "WhatsApp",
        "PhoneNumber",
        "رقم الجوال",
        "رقم الهاتف",
        "الجوّال",
        "Phone 1 - Value",
        "Telefon",
        "Celular",
        "Teléfono",
        "Te\u{301}le\u{301}phone",
        "Handynummer",
        "No. HP",
        "手机号码",
        "\u{200f}رقم الجوال ",
    ];
    for name in names {
        let (summary, rows) = read(format!("name,{name}\nAli,+966501110002\n")).unwrap();
        assert_eq!(show(&rows), [CLEAN[1]], "{name}");
        assert_eq!(summary.columns.len(), 2);
    }
}

#[test]
fn choice_has_a_reason() {
    let reason = |list: &str| read(list).unwrap().0.recipient.reason;

    assert_eq!(reason("mobile,recipient\n"), ColumnReason::Documented);
    assert_eq!(reason("mobile,phone\n"), ColumnReason::Documented);
    assert_eq!(reason("name,mobile\n"), ColumnReason::UsualName);
}

#[test]
fn named_column_is_taken() {
    let list = "phone,name,Parent\n+966501110001,Ali,+966501110002\n";
    let (summary, rows) = read_with(list.as_bytes(), &column("parent")).unwrap();

    assert_eq!(show(&rows), ["+966501110002 phone=+966501110001 name=Ali"]);
    assert_eq!(summary.recipient.name, "Parent");
    assert_eq!(summary.recipient.reason, ColumnReason::Named);
}

#[test]
fn unknown_column_lists_the_others() {
    let error = read_with(b"phone,name\n+966501110001,Ali\n", &column("tel")).unwrap_err();

    assert_eq!(
        error.to_string(),
        "no column is called `tel`; the columns are `phone`, `name`"
    );
}

#[test]
fn several_candidates_are_an_error() {
    let error = error("Mobile Phone,Home Phone,Name\n+966501110001,,Ali\n");

    assert!(
        error.starts_with("`Mobile Phone`, `Home Phone` may each hold"),
        "{error}"
    );
    assert!(
        error.contains("recipient_column") && error.contains("--column"),
        "{error}"
    );
}

#[test]
fn missing_candidate_lists_the_columns() {
    let error = error("Guests of Friday\nName;Age\nAli;7\nSara;8\n");

    assert!(
        error.contains("among `Name`, `Age`; name the column"),
        "{error}"
    );
}

#[test]
fn missing_header_is_an_error() {
    assert!(error(file("24-no-header.csv")).starts_with("line 1 holds a phone number"));
}

#[test]
fn exports_of_crms_and_address_books_are_read() {
    let hubspot = rows(file("09-Phone-Number-hubspot.csv"));
    let google = rows(file("26-google-contacts.csv"));

    assert_eq!(
        hubspot,
        ["+966501110001 Record ID=1 First Name=Sara Last Name=A"]
    );
    assert!(
        google[0].starts_with("+966 50 111 0001 Name=Sara"),
        "{google:?}"
    );
    assert_eq!(
        rows(file("07-Phone-capital.csv"))[0],
        "+966501110001 Name=Sara"
    );
    assert_eq!(
        rows(file("10-arabic-header.csv"))[0],
        "+966501110001 الاسم=Sara"
    );
}

#[test]
fn title_above_a_single_column_is_no_header() {
    assert_eq!(rows("Guests\n\nphone\n+966501110001\n"), ["+966501110001"]);
}

#[test]
fn corrected_rows_keep_fields_and_columns_apart() {
    let list = "row,field,error,recipient,content,client_ref,zajil_line,row,content,Mobile\n\
                4,recipient,wrong,+966501110001,Hello,r-1,7,A1,none,05\n\
                4,send_at,wrong,,,,7,,,\n\
                5,content,wrong,+966501110002,,,8,A2,few,06\n";

    let (summary, rows) = read_with(list.as_bytes(), &column("Mobile")).unwrap();

    let expected = [
        "+966501110001 row=A1 content=none Mobile=05",
        "+966501110002 row=A2 content=few Mobile=06",
    ];
    assert_eq!(show(&rows), expected);
    let texts = rows.iter().map(|row| row.content.as_ref().unwrap());
    let texts: Vec<_> = texts
        .map(|row| (row.content.as_deref(), row.client_ref.as_deref()))
        .collect();
    assert_eq!(texts, [(Some("Hello"), Some("r-1")), (None, None)]);
    let columns = [
        "recipient",
        "content",
        "client_ref",
        "row",
        "content",
        "Mobile",
    ];
    assert_eq!(summary.columns, columns);
}

#[test]
fn unnamed_columns_have_no_variables() {
    let (summary, rows) = read(",phone,name\n0,+966501110002,Ali\n").unwrap();

    assert_eq!(show(&rows), [CLEAN[1]]);
    assert_eq!(summary.columns, ["phone", "name"]);
}

#[test]
fn only_a_single_column_needs_no_header() {
    assert_eq!(
        rows("0501110001\n0501110002\n"),
        ["0501110001", "0501110002"]
    );
    for list in [
        "966501110001\t5\n",
        "+966501110001,5\n",
        "+966501110009\nphone,name\n+966501110001,Sara\n",
    ] {
        assert!(
            error(list).starts_with("line 1 holds a phone number"),
            "{list}"
        );
    }
}

#[test]
fn web_pages_and_address_books_are_named() {
    assert!(error("\u{feff}\n<HTML><table>\n<tr><th>Phone</th></tr>").contains("web page"));
    assert!(error("BEGIN:VCARD\nTEL:+966501110001\nEND:VCARD\n").contains("vCard"));
    assert_eq!(rows("<id>,phone\n7,+1\n"), ["+1 <id>=7"]);
}
