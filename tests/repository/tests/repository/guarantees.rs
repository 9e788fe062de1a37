//! `tests/README.md` lists the tests of each guarantee. The files and folders that it names exist.

use std::fs;

use anyhow::Result;

use crate::repository;

#[test]
fn guarantees_name_only_existing_tests() -> Result<()> {
    let page = fs::read_to_string(repository().join("tests/README.md"))?;
    let in_backticks = page.split('`').skip(1).step_by(2);
    let named: Vec<_> = in_backticks.filter(|text| text.contains("tests")).collect();

    let is_missing = |path: &&&str| !repository().join(path).exists();
    let missing: Vec<_> = named.iter().filter(is_missing).collect();

    assert!(named.contains(&"tests/tests/single/checker.rs"));
    assert!(missing.is_empty(), "{missing:?}");
    Ok(())
}
