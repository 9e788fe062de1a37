//! `./test CRATE` builds no dependency a second time. This package's `Cargo.toml` says how.

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::{Result, ensure};

use crate::repository;

/// Returns the packages that the tests of a selection need, each with its features.
fn packages(selection: &str) -> Result<BTreeSet<String>> {
    let tree = Command::new(env!("CARGO"))
        .args(["tree", "--frozen", "--prefix=none", "--format={p} {f}"])
        .arg(selection)
        .current_dir(repository())
        .output()?;
    let errors = String::from_utf8_lossy(&tree.stderr);
    ensure!(tree.status.success(), "{errors}");
    let text = String::from_utf8(tree.stdout)?;
    let lines = text.lines().map(|line| line.trim_end_matches(" (*)"));
    Ok(lines.map(str::to_owned).collect())
}

#[test]
fn this_package_asks_for_all_features_of_the_workspace() -> Result<()> {
    let workspace = packages("--workspace")?;

    let own = packages("--package=zajil-repository")?;

    let with_fewer_features: Vec<_> = own.difference(&workspace).collect();
    assert_eq!(with_fewer_features, Vec::<&String>::new());
    Ok(())
}
