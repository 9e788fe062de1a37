//! Reads secrets from files, from a prompt or from standard input. Secrets in arguments are
//! refused, because other users of the machine can see arguments.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io::{self, IsTerminal};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use console::Term;

use crate::exit::UsageError;
use crate::input::{STDIN, read_file};

/// Splits `KEY=SOURCE`. A text of another form gets an empty source. [`read`] refuses all sources
/// but `@FILE` and `-`. This function returns no error, because clap would print the whole text in
/// the error message, and the text may contain a secret.
pub(super) fn pair(text: &str) -> Result<(String, String), Infallible> {
    let is_key = |key: &str| !key.contains([':', ' ']);
    let pair = text.split_once('=').filter(|(key, _)| is_key(key));
    let (key, source) = pair.unwrap_or_else(|| {
        let key = text.split([':', ' ']).next();
        (key.unwrap_or_default(), "")
    });
    Ok((key.to_owned(), source.to_owned()))
}

/// Reads the secrets that an option such as `--secret` names.
pub(super) fn read(
    option: &str,
    named: Vec<(String, String)>,
) -> Result<Option<BTreeMap<String, String>>> {
    let mut secrets = BTreeMap::new();
    for (key, source) in named {
        let Some(value) = from_source(&format!("{option} {key}"), &key, &source)? else {
            let name = if key.is_empty() { "KEY" } else { key.as_str() };
            return Err(visible(&format!("{option} {name}"), &format!("{name}=")));
        };
        secrets.insert(key, value);
    }
    Ok((!secrets.is_empty()).then_some(secrets))
}

/// Reads the secret of an option that has only one, such as `--pin`. `name` is its prompt.
pub(super) fn read_one(option: &str, name: &str, source: &str) -> Result<String> {
    from_source(option, name, source)?.ok_or_else(|| visible(option, ""))
}

/// Returns `None` if the source is neither `@FILE` nor `-`.
fn from_source(argument: &str, name: &str, source: &str) -> Result<Option<String>> {
    let value = match source.strip_prefix('@') {
        Some(STDIN) => ask(name)?,
        Some(file) => read_file(Path::new(file))
            .with_context(|| format!("cannot read the value of {argument}"))?,
        None if source == STDIN => ask(name)?,
        None => return Ok(None),
    };
    Ok(Some(value.trim().to_owned()))
}

/// Returns the error for a secret in an argument.
fn visible(argument: &str, prefix: &str) -> anyhow::Error {
    let error = format!(
        "{argument} needs a file with the value ({prefix}@FILE) or a prompt ({prefix}-): other \
         users of this machine can see arguments"
    );
    UsageError(error).into()
}

/// Reads a secret from standard input. On a terminal, prompts for the secret and hides the input.
fn ask(key: &str) -> Result<String> {
    let secret = if io::stdin().is_terminal() {
        let terminal = Term::stderr();
        terminal.write_str(&format!("{key}: "))?;
        let typed = terminal.read_secure_line();
        typed.with_context(|| format!("cannot ask for the secret {key}"))?
    } else {
        read_file(Path::new(STDIN))?
    };
    let is_empty = secret.trim().is_empty();
    ensure!(!is_empty, "standard input has no secret {key}");
    Ok(secret)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn secrets_come_from_files_without_their_line_end() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), "EAAG\n").unwrap();
        let source = format!("@{}", file.path().display());

        let secrets = read("--secret", vec![("access_token".to_owned(), source)]).unwrap();

        assert_eq!(secrets.unwrap()["access_token"], "EAAG");
    }

    #[test]
    fn pin_in_an_argument_is_refused() {
        let error = read_one("--pin", "PIN", "123456").unwrap_err().to_string();

        assert!(
            error.starts_with("--pin needs a file with the value (@FILE)"),
            "{error}"
        );
    }

    #[test]
    fn secret_in_an_argument_is_refused_and_not_repeated() {
        for (text, expected) in [
            ("Authorization=hush", "--header Authorization needs a file"),
            ("Authorization: Basic hush==", "(Authorization=@FILE)"),
            ("Authorization", "(Authorization=-)"),
            ("=hush", "(KEY=@FILE)"),
        ] {
            let Ok(named) = pair(text);
            let error = read("--header", vec![named]).unwrap_err().to_string();

            assert!(error.contains(expected), "{text}: {error}");
            assert!(!error.contains("hush"), "{error}");
        }
    }
}
