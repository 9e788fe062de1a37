//! Every table of `actors` is in the list that retention and the tests of personal data follow.

use std::fs;

use anyhow::Result;

use crate::{files, repository};

/// These files build tables from others, or are the list itself.
const WITHOUT_OWN_TABLES: [&str; 2] = ["runtime/src/rows/expiring.rs", "src/engine/tables.rs"];

/// Returns the path by which the list must name each table that a module constructs.
fn tables_of(module: &str, text: &str) -> Vec<String> {
    let (mut tables, mut constant, mut duty) = (Vec::new(), None, None);
    let code = text.lines().take_while(|line| *line != "mod tests {");
    for line in code.filter(|line| !line.trim_start().starts_with("//")) {
        if let Some(rest) = line.strip_prefix("impl Duty for ") {
            duty = rest.split(' ').next();
        }
        if let Some((_, rest)) = line.split_once("const ") {
            constant = rest.split(':').next();
        }
        if line.contains("TypedTable::") || line.contains("ExpiringTable::") {
            tables.push(match (constant.take(), duty) {
                (Some("ROWS"), Some(duty)) => format!("{duty}::ROWS"),
                (Some(name), _) => format!("{module}::{name}"),
                (None, _) => format!("a table in {module} that is no constant"),
            });
        }
    }
    tables
}

/// Returns the path by which the list names the module in a file below `actors`.
fn module_of(file: &str) -> String {
    let path = file.trim_end_matches(".rs").trim_end_matches("/lib");
    let inner = ["src/engine/", "src/", "limits/src/", "records/src/"];
    let inner = inner.iter().find_map(|folder| path.strip_prefix(folder));
    let path = inner.unwrap_or(path).replace("/src", "");
    let path = path.replace("runtime/rows", "rows");
    path.replace("instance/devices", "devices")
        .replace('/', "::")
}

#[test]
fn every_table_is_in_the_list_of_tables() -> Result<()> {
    let source = repository().join("actors");
    let list = fs::read_to_string(source.join("src/engine/tables.rs"))?;
    let mut tables = Vec::new();
    for file in files(&source, "rs")? {
        let path = file.strip_prefix(&source)?.to_string_lossy();
        if !path.contains("tests") && !WITHOUT_OWN_TABLES.contains(&&*path) {
            let text = fs::read_to_string(&file)?;
            tables.extend(tables_of(&module_of(&path), &text));
        }
    }
    assert!(tables.len() > 100, "the search finds the declarations");

    tables.retain(|table| !list.contains(&format!("{table}.declaration")));

    assert_eq!(tables, [""; 0], "add them to actors/src/engine/tables.rs");
    Ok(())
}
