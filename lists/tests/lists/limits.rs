//! Tests of the size limits for recipient lists.

use std::time::Duration;

use zajil_lists::ListError;
use zajil_lists::limits::{MAX_CELL_BYTES, MAX_COLUMNS, MAX_ROW_BYTES};
use zajil_model::problem::{self, code};

use crate::support::{read, read_pieces, refused, rows};

#[test]
fn long_cell_refuses_its_row() {
    let long = "x".repeat(MAX_CELL_BYTES + 1);
    let rows = rows(format!(
        "phone,text\n+966501110001,{long}\n+966501110002,x\n"
    ));

    assert_eq!(
        rows,
        [
            &*refused(2, &problem::cell_too_long("text", 32_768)),
            "+966501110002 text=x"
        ]
    );
}

#[test]
fn long_row_ends_the_list() {
    let long = "x".repeat(MAX_ROW_BYTES);
    let csv = read(format!("phone,text\n+966501110001,{long}\n"));
    let json = read(format!(
        "{{\"recipient\":\"+966501110001\"}}\n{{\"recipient\":\"{long}\"}}\n"
    ));

    assert_eq!(
        csv,
        Err(ListError::from(problem::row_too_long(2, 65_536).at("row")))
    );
    assert_eq!(
        json,
        Err(ListError::from(problem::row_too_long(2, 65_536).at("row")))
    );
    assert_eq!(
        read(format!("{long}{long}\n")),
        Err(ListError::from(problem::row_too_long(1, 65_536).at("row")))
    );
}

#[test]
fn too_many_columns_are_an_error() {
    let names: Vec<_> = (0..MAX_COLUMNS)
        .map(|column| format!("c{column}"))
        .collect();

    assert_eq!(
        read(format!("phone,{}\n", names.join(","))),
        Err(ListError::TooManyColumns)
    );
}

#[test]
fn corrected_list_may_have_as_many_columns() {
    let names: Vec<_> = (0..MAX_COLUMNS)
        .map(|column| format!("c{column}"))
        .collect();
    let header = format!("row,field,error,recipient,zajil_line,{}", names.join(","));
    let cells = vec!["x"; MAX_COLUMNS].join(",");

    let rows = read(format!(
        "{header}\n0,content,wrong,+966501110001,2,{cells}\n"
    ));

    let content = rows.unwrap().1.remove(0).content.unwrap();
    assert_eq!(content.variables.len(), MAX_COLUMNS);
}

/// Each line has an open quote, so the reader has to read the following text again.
#[test]
fn open_quotes_cannot_stall_the_reader() {
    let list = "phone\n".to_owned() + &"x\"\"\",\"\n".repeat(200_000);
    let begun = cpu_time();

    let (_, error) = read_pieces(list.as_bytes().chunks(1 << 20));

    assert!(
        error
            .as_ref()
            .is_some_and(|error| error.problem().code() == code::LIST_DAMAGED),
        "{error:?}"
    );
    assert!(cpu_time() - begun < Duration::from_secs(20));
}

fn cpu_time() -> Duration {
    let stat = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    Duration::from_nanos(stat.split(' ').next().unwrap().parse().unwrap())
}
