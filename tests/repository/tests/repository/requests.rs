//! Every request between nodes is in the table by which a node finds the code for a request.

use std::fs;

use anyhow::Result;

use crate::{files, repository};

#[test]
fn every_request_is_in_the_table_of_requests() -> Result<()> {
    let source = repository().join("actors");
    let table = fs::read_to_string(source.join("src/engine/dispatch.rs"))?;
    let mut names = Vec::new();
    for file in files(&source, "rs")? {
        let text = fs::read_to_string(file)?;
        for declaration in text.split("\nowner_request!(").skip(1) {
            let rest = declaration.split("pub struct ").nth(1).unwrap_or_default();
            names.push(String::from_iter(
                rest.chars().take_while(char::is_ascii_alphanumeric),
            ));
        }
    }
    assert!(names.len() > 50, "the search finds the declarations");

    names.retain(|name| !table.contains(&format!("::{name},")));

    assert_eq!(names, [""; 0], "add them to actors/src/engine/dispatch.rs");
    Ok(())
}
