//! Passes the commit of the source to the program, which shows it in the metric `zajil_build_info`.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=ZAJIL_COMMIT");
    let is_debug = env::var_os("PROFILE").is_none_or(|profile| profile == "debug");
    let commit = match env::var_os("ZAJIL_COMMIT") {
        // Packages may be built from an archive, without git.
        Some(commit) => commit.into_string().ok(),
        // Debug builds leave out the commit. Otherwise, each new commit would build all tests
        // again.
        None if is_debug => None,
        None => commit_of_checkout(),
    };
    let commit = commit.filter(|commit| !commit.is_empty());
    let label = commit.as_deref().unwrap_or("unknown");
    println!("cargo::rustc-env=ZAJIL_COMMIT={label}");
}

/// Returns the commit that is checked out. Returns `None` outside git, and if git does not track
/// this file: the source may be unpacked inside another repository, such as that of a package.
fn commit_of_checkout() -> Option<String> {
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    for file in ["HEAD", "logs/HEAD"] {
        let path = git(&["rev-parse", "--git-path", file])?;
        // Watch only existing files: if a watched file is missing, Cargo runs this script at each
        // build.
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "--short=12", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let ran = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(ran.stdout).ok()?;
    ran.status.success().then(|| text.trim().to_owned())
}
