//! Completeness of `tests/README.md`: it names every scenario, and only tests that exist.

use std::collections::BTreeSet;
use std::fs;

use anyhow::Result;

use crate::repository;

/// Returns the test files that the document names, relative to the root of the repository.
fn named(page: &str) -> BTreeSet<String> {
    let words = page.split(['`', '(', ')', ' ', '\n']);
    let files = words.filter(|word| word.contains("tests/") && word.ends_with(".rs"));
    files.map(str::to_owned).collect()
}

#[test]
fn guarantees_name_only_existing_tests() -> Result<()> {
    let page = fs::read_to_string(repository().join("tests/README.md"))?;

    let missing: Vec<_> = named(&page)
        .into_iter()
        .filter(|file| !repository().join(file).is_file())
        .collect();

    assert_eq!(missing, Vec::<String>::new());
    Ok(())
}

#[test]
fn guarantees_name_every_scenario() -> Result<()> {
    let page = fs::read_to_string(repository().join("tests/README.md"))?;
    let mut scenarios = BTreeSet::new();
    for group in fs::read_dir(repository().join("tests/tests"))? {
        let group = group?;
        for file in fs::read_dir(group.path())? {
            let (group, file) = (group.file_name(), file?.file_name());
            if file != "main.rs" && file.to_string_lossy().ends_with(".rs") {
                let (group, file) = (group.display(), file.display());
                scenarios.insert(format!("tests/tests/{group}/{file}"));
            }
        }
    }

    let named = named(&page);
    let unnamed: Vec<_> = scenarios.difference(&named).collect();

    assert_eq!(unnamed, Vec::<&String>::new());
    Ok(())
}
