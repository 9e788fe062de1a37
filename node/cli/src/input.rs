//! Reads the texts and files that arguments of commands name. `-` stands for standard input.

use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::builder::{PathBufValueParser, TypedValueParser};

use crate::exit::UsageError;

/// Argument that selects standard input.
pub(crate) const STDIN: &str = "-";

/// Maximum number of bytes to read from standard input for a text. The node accepts requests of up
/// to 1 MiB, so it refuses a text of this length.
const MAX_TEXT: u64 = 1 << 20;

pub(crate) fn is_stdin(file: &Path) -> bool {
    file == Path::new(STDIN)
}

/// Returns the name of a file for messages.
pub fn name(file: &Path) -> String {
    if is_stdin(file) {
        "the standard input".to_owned()
    } else {
        file.display().to_string()
    }
}

pub fn open(file: &Path) -> Result<Box<dyn Read + Send>> {
    if is_stdin(file) {
        return Ok(Box::new(io::stdin()));
    }
    let opened = File::open(file).with_context(|| format!("cannot read {}", name(file)))?;
    Ok(Box::new(opened))
}

/// Reads a whole file.
pub fn read_file(file: &Path) -> Result<String> {
    let mut text = String::new();
    let read = open(file)?.read_to_string(&mut text);
    read.with_context(|| format!("cannot read {}", name(file)))?;
    Ok(text)
}

pub(crate) fn json_file(file: &Path) -> Result<serde_json::Value> {
    let parsed = serde_json::from_str(&read_file(file)?);
    parsed.with_context(|| format!("{} is not JSON", name(file)))
}

/// Parses the path of a JSON file to its content.
pub(crate) fn named_json_file() -> impl TypedValueParser<Value = serde_json::Value> {
    named_file().try_map(|file| json_file(&file).map_err(|error| format!("{error:#}")))
}

/// Returns a text argument. For `-`, reads it from standard input, without the line end that `echo`
/// adds.
pub fn text(argument: String) -> Result<String> {
    if argument != STDIN {
        return Ok(argument);
    }
    let mut text = String::new();
    let read = io::stdin().take(MAX_TEXT).read_to_string(&mut text);
    read.context("cannot read the standard input")?;
    let text = text.trim_end_matches(['\r', '\n']);
    ensure!(!text.is_empty(), "the standard input is empty");
    Ok(text.to_owned())
}

/// Whether somebody can answer a question. A script is never asked.
pub fn has_person() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal() && io::stderr().is_terminal()
}

/// Asks a question whose default answer is no.
pub fn confirm(question: &str) -> Result<bool> {
    eprint!("{question} [y/N] ");
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

/// Fails if more than one argument is `-`, because standard input can be read only once.
pub(crate) fn ensure_one_stdin(arguments: &[Option<&str>]) -> Result<()> {
    let is_stdin = |argument: &&Option<&str>| **argument == Some(STDIN);
    if arguments.iter().filter(is_stdin).count() > 1 {
        let error = "only one argument can be standard input: name a file for the other";
        return Err(UsageError(error.to_owned()).into());
    }
    Ok(())
}

/// Returns text arguments. `-` stands for the lines of standard input.
pub(crate) fn lines(arguments: Vec<String>) -> Result<Vec<String>> {
    let mut all = Vec::new();
    for argument in arguments {
        if argument == STDIN {
            let text = read_file(Path::new(STDIN))?;
            let lines = text.lines().map(str::trim);
            all.extend(lines.filter(|line| !line.is_empty()).map(str::to_owned));
        } else {
            all.push(argument);
        }
    }
    Ok(all)
}

/// Parses the path of a file that cannot be a pipe, for example because it is read twice.
pub fn named_file() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|file| {
        if is_stdin(&file) {
            Err("standard input and output are not possible here: name a file")
        } else {
            Ok(file)
        }
    })
}
