//! The folders of a crate with several features import each other in one direction only. Cargo
//! checks the same for the crates.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use anyhow::Result;

use crate::{files, repository};

type Imports = BTreeMap<String, BTreeSet<String>>;

/// Returns for each folder the others that it names. Unit tests do not count.
fn imports(source: &str) -> Result<Imports> {
    let source = repository().join(source);
    let mut imports = Imports::new();
    for file in files(&source, "rs")? {
        let path = file.strip_prefix(&source)?.to_string_lossy();
        if path.contains("tests") {
            continue;
        }
        let text = fs::read_to_string(&file)?;
        let code = text.lines().take_while(|line| *line != "mod tests {");
        let code = code.filter(|line| !line.trim_start().starts_with("//"));
        let code: String = code.collect();
        let named = code.split("crate::").skip(1).flat_map(first_names);
        let folder = path.split(['/', '.']).next().unwrap_or_default();
        let others = named.filter(|name| *name != folder).map(str::to_owned);
        imports.entry(folder.to_owned()).or_default().extend(others);
    }
    Ok(imports)
}

/// Returns `a` for `a::b;`, and `a` and `b` for `{a, b};`.
fn first_names(path: &str) -> impl Iterator<Item = &str> {
    let count = if path.starts_with('{') { usize::MAX } else { 1 };
    let path = path.split(';').next().unwrap_or_default();
    let names = path.split(|c: char| !c.is_alphanumeric() && c != '_');
    names.filter(|name| !name.is_empty()).take(count)
}

/// Returns the folders that are part of a circle, or depend on one.
fn in_circles(mut imports: Imports) -> Imports {
    loop {
        let left: BTreeSet<String> = imports.keys().cloned().collect();
        imports.retain(|_, others| !others.is_disjoint(&left));
        if imports.len() == left.len() {
            return imports;
        }
    }
}

#[test]
fn folders_of_actors_form_no_circle() -> Result<()> {
    assert!(imports("actors/src")?["callbacks"].contains("accept"));

    for source in ["actors/src", "actors/limits/src", "actors/records/src"] {
        assert_eq!(in_circles(imports(source)?), Imports::new());
    }
    Ok(())
}

/// `types` has the requests, views and ports of the whole crate, which every folder uses.
#[test]
fn folders_of_batches_form_no_circle() -> Result<()> {
    let mut imports = imports("actors/batch/src")?;
    imports.retain(|folder, _| !["lib", "types"].contains(&folder.as_str()));

    assert!(imports["run"].contains("start") && imports["upload"].contains("rows"));
    assert_eq!(in_circles(imports), Imports::new());
    Ok(())
}

/// So no shared part, such as `error` or `state`, imports a feature: all features import them.
#[test]
fn folders_of_api_form_no_circle() -> Result<()> {
    let imports = imports("api/src")?;

    assert!(imports["routes"].contains("batches") && imports["batches"].contains("state"));
    assert_eq!(in_circles(imports), Imports::new());
    Ok(())
}
