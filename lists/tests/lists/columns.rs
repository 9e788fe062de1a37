//! Tests of columns and cells that have a meaning beside filling placeholders.

use zajil_lists::{CallingCodeName, ColumnReason, RowContent};
use zajil_model::problem;

use crate::support::{column, error, read, read_with};

fn first_row(list: &str) -> RowContent {
    read(list).unwrap().1.remove(0).content.unwrap()
}

#[test]
fn cells_decide_between_usual_names() {
    for list in [
        "Nome,Celular,CEP\nAna,(11) 91234-5678,01310-100\n",
        "CEP,Celular\n,11912345678\n",
        "Celular,WhatsApp\n11912345678,sim\n",
        r#"{"CEP":"01310100","Celular":11912345678}"#,
    ] {
        let chosen = read(list).unwrap().0.recipient;

        assert_eq!(
            (&*chosen.name, chosen.reason),
            ("Celular", ColumnReason::Cells)
        );
    }
    assert!(error("Telefon,Cep\n02121234567,05321234567\n").contains("may each hold"));
    assert!(error("Mobile,Tel\n51234567,+96522345678\n").contains("may each hold"));
}

#[test]
fn second_phone_column_warns_unless_one_is_named() {
    let list = b"Phone,WhatsApp\n+966112345678,+966501110001\n";

    assert_eq!(
        read(list).unwrap().0.warnings()[0],
        problem::recipient_column_guessed("Phone", "`WhatsApp`")
    );
    assert!(
        read_with(list, &column("Phone"))
            .unwrap()
            .0
            .warnings()
            .is_empty()
    );
}

#[test]
fn error_values_are_no_variables() {
    for value in [
        "#N/A",
        "#SPILL!",
        "#ERROR!",
        "#¡VALOR!",
        "Err:502",
        "#NO_RESULT!",
    ] {
        let row = first_row(&format!("phone,a,b\n+966501110001,{value},#SALE!\n"));

        assert_eq!(row.flagged.faulty, [("a".into(), value.into())]);
        assert_eq!(row.variables, [("b".into(), "#SALE!".into())]);
    }
}

#[test]
fn instructions_with_a_value_are_flagged() {
    let row = first_row("phone,Send At,delay,schedule\n+966501110001,Monday,5,\n");

    assert_eq!(row.flagged.instructions, ["Send At", "delay"]);
}

#[test]
fn reference_is_a_field_and_a_variable() {
    let row = first_row("phone,Client Ref\n+966501110001,A-7\n");

    assert_eq!(row.client_ref.as_deref(), Some("A-7"));
    assert_eq!(row.variables, [("Client Ref".into(), "A-7".into())]);
}

#[test]
fn calling_codes_have_names_in_many_languages() {
    for name in [
        "countryCode",
        "Dial code (no +)",
        "مفتاح الدوله",
        "Codigo de pais",
    ] {
        assert_eq!(CallingCodeName::of(name), Some(CallingCodeName::Certain));
    }
    for name in [
        "Code",
        "Default Address Country Code",
        "Country/Region",
        "País de envío",
    ] {
        assert_eq!(CallingCodeName::of(name), Some(CallingCodeName::Possible));
    }
    assert_eq!(CallingCodeName::of("Landline"), None);
    assert_eq!(CallingCodeName::of("Postal code"), None);
}
