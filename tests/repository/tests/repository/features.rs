//! `cargo zajil`, `./test` and `./test CRATE` share one build of each dependency, and so do the
//! groups of the full build. This package's `Cargo.toml` says how.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::repository;

/// Returns the packages that the options of cargo select, each with its features.
/// Cargo downloads those that the quick build has not needed.
fn packages(selection: &str) -> Result<BTreeSet<String>> {
    let tree = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix=none", "--format={p} {f}"])
        .args(selection.split_whitespace())
        .current_dir(repository())
        .output()?;
    let errors = String::from_utf8_lossy(&tree.stderr);
    ensure!(tree.status.success(), "{errors}");
    let text = String::from_utf8(tree.stdout)?;
    let lines = text.lines().map(|line| line.trim_end_matches(" (*)"));
    Ok(lines.map(str::to_owned).collect())
}

/// Returns the text between two marks in a file of the repository.
fn text_between(file: &str, start: &str, end: &str) -> Result<String> {
    let text = fs::read_to_string(repository().join(file))?;
    let found = text
        .split_once(start)
        .and_then(|(_, rest)| rest.split_once(end));
    Ok(found
        .with_context(|| format!("{file} lacks {start}"))?
        .0
        .to_owned())
}

/// Returns the options with which `./test` selects the quick build.
fn quick_workspace() -> Result<String> {
    let excluded = text_between("tests/run/build.sh", "FULL_ONLY=(", ")")?;
    let excluded = excluded.replace("zajil-", "--exclude=zajil-");
    Ok(format!("--workspace --no-default-features {excluded}"))
}

/// Asserts that all packages of one selection have the same features in another.
fn assert_shares_build(part: &str, whole: &str) -> Result<()> {
    let (part, whole) = (packages(part)?, packages(whole)?);
    let built_twice: Vec<_> = part.difference(&whole).collect();
    assert_eq!(built_twice, Vec::<&String>::new());
    Ok(())
}

#[test]
fn this_package_asks_for_all_features_of_the_quick_build() -> Result<()> {
    let own = "--package=zajil-repository --no-default-features";
    assert_shares_build(own, &quick_workspace()?)
}

#[test]
fn this_package_asks_for_all_features_of_the_full_build() -> Result<()> {
    let own = "--package=zajil-repository --all-features";
    assert_shares_build(own, "--workspace --all-features")
}

#[test]
fn tests_share_the_build_of_the_first_start() -> Result<()> {
    let alias = text_between(".cargo/config.toml", "zajil = \"run ", " --\"")?;
    assert_shares_build(&format!("{alias} --edges=no-dev"), &quick_workspace()?)
}

/// The tests of linked phones need a feature with which the client accepts anybody's signature on
/// the certificate of a server. No build that is made without options may get that feature.
#[test]
fn shipped_program_checks_the_certificate_of_whatsapp() -> Result<()> {
    let skips_check = |selection: &str| -> Result<bool> {
        let packages = packages(selection)?;
        let handshake = packages
            .iter()
            .find(|line| line.starts_with("wacore-noise "));
        let handshake = handshake.context("another library makes the handshake now")?;
        Ok(handshake.contains("danger-skip-cert-chain-verify"))
    };

    assert!(!skips_check("--package=zajil-node --edges=no-dev")?);
    assert!(!skips_check("--workspace")?);
    assert!(skips_check("--workspace --all-features")?);
    Ok(())
}

#[test]
fn quick_build_has_no_heavy_library() -> Result<()> {
    let quick = packages(&quick_workspace()?)?;

    for heavy in ["aws-lc-sys ", "chitchat ", "scylla-cql ", "waproto "] {
        assert!(
            !quick.iter().any(|package| package.starts_with(heavy)),
            "{heavy}"
        );
    }
    Ok(())
}
