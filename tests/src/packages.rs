//! Finds or installs Node.js and Python packages for the code samples in the documentation.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tokio::process::Command;

/// Folder with the Node.js modules of Debian packages.
const DEBIAN_MODULES: &str = "/usr/share/nodejs";

/// Returns true if the command exists and succeeds.
pub async fn command_succeeds(program: &str, arguments: &[&str]) -> bool {
    run(program, arguments).await.is_ok()
}

/// Returns a folder that contains a Node.js module. If Debian has not installed the module, npm
/// installs it in `target` once.
///
/// # Errors
/// Node.js is missing, or npm cannot install the module.
pub async fn node_modules(target: &Path, module: &str, version: &str) -> Result<PathBuf> {
    let folder = target.join(module);
    let modules = folder.join("node_modules");
    let file = format!("{module}/package.json");
    run("node", &["--version"]).await?;
    if Path::new(DEBIAN_MODULES).join(&file).exists() {
        return Ok(DEBIAN_MODULES.into());
    }
    if !modules.join(&file).exists() {
        fs::create_dir_all(&folder)?;
        let package = format!("{module}@{version}");
        let quiet = [
            "--no-audit",
            "--no-fund",
            "--no-package-lock",
            "--loglevel=error",
        ];
        let install = ["install", "--prefix", &folder.to_string_lossy(), &package];
        run("npm", &[install.as_slice(), &quiet].concat()).await?;
    }
    Ok(modules)
}

/// Returns a Python interpreter with a module. It belongs to a virtual environment in `target`, in
/// which pip installs the module once.
///
/// # Errors
/// Python is missing, or pip cannot install the module.
pub async fn python_with(target: &Path, module: &str, version: &str) -> Result<PathBuf> {
    let folder = target.join(format!("{module}-python"));
    let python = folder.join("bin/python");
    let program = python.to_string_lossy().into_owned();
    if !command_succeeds(&program, &["-c", &format!("import {module}")]).await {
        let package = format!("{module}=={version}");
        run("python3", &["-m", "venv", &folder.to_string_lossy()]).await?;
        run(&program, &["-m", "pip", "install", "--quiet", &package]).await?;
    }
    Ok(python)
}

async fn run(program: &str, arguments: &[&str]) -> Result<()> {
    let ran = Command::new(program).args(arguments).output().await;
    let ran = ran.with_context(|| format!("this test needs {program}: install it"))?;
    ensure!(
        ran.status.success(),
        "{program} {} ended with {}: {}",
        arguments.join(" "),
        ran.status,
        String::from_utf8_lossy(&ran.stderr)
    );
    Ok(())
}
