//! Sentences for people say "number" and "campaign". `instance` and `batch` are only the spellings
//! of routes, fields, metrics and code, so a sentence has them in backquotes, if at all.

use std::fs;
use std::path::Path;

use anyhow::Result;

use crate::{files, repository};

const OLD_WORDS: [&str; 4] = ["instance", "instances", "batch", "batches"];

/// A setting of Cassandra.
const EXCEPTIONS: [&str; 2] = ["commitlog_sync: batch", "{SYNC} to batch"];

/// Code whose texts name a table. Some of these names are part of stored keys.
const TABLES: [&str; 3] = ["Table::", "Kept::", "corrupt("];

fn has_old_word(text: &str) -> bool {
    let prose = text.split('`').step_by(2);
    let mut words = prose.flat_map(str::split_whitespace);
    words.any(|word| {
        let word = word.trim_matches(['.', ',', ':', ';', '(', ')']);
        OLD_WORDS.contains(&word.trim_end_matches("'s").to_lowercase().as_str())
    })
}

/// Returns the texts of several words in Rust or TOML, without comments, keys and names of tables.
fn sentences(source: &str) -> Vec<String> {
    let lines = source.lines().map(str::trim_start);
    let lines = lines.filter(|line| !line.starts_with("//") && !line.starts_with("# "));
    let mut source = Vec::from_iter(lines).join("\n");
    for escaped in ["\\\\", "\\\"", "'\"'"] {
        source = source.replace(escaped, "_");
    }
    let parts = Vec::from_iter(source.split('"'));
    let (mut found, mut is_table) = (Vec::new(), false);
    for around in parts.windows(3).step_by(2) {
        let (before, text, after) = (around[0], around[1], around[2]);
        let statement = before.rsplit(';').next().unwrap_or_default();
        is_table &= !before.contains(';');
        is_table |= TABLES.iter().any(|code| statement.contains(code));
        if text.contains(' ') && !is_table && !after.starts_with(" = ") {
            found.push(text.to_owned());
        }
    }
    found
}

/// Returns the doc comments of a file. Those of the contract become the API's descriptions.
fn descriptions(source: &str) -> Vec<String> {
    let lines = source.lines().map(|line| line.trim().strip_prefix("///"));
    let text = Vec::from_iter(lines.map(|line| line.unwrap_or("\0"))).join(" ");
    let comments = text.split('\0').filter(|text| !text.trim().is_empty());
    Vec::from_iter(comments.map(str::to_owned))
}

/// Returns what people read of a file, whose path begins at the root of the repository.
fn texts_of(path: &Path, source: &str) -> Vec<String> {
    let is_for_developers = path.to_string_lossy().contains("tests") || path.starts_with("bench");
    if is_for_developers {
        return Vec::new();
    }
    let source = source.split("#[cfg(test)]\nmod tests {").next();
    let source = source.unwrap_or_default();
    let mut texts = sentences(source);
    if path.starts_with("api/contract") {
        texts.extend(descriptions(source));
    }
    texts
}

#[test]
fn errors_logs_and_descriptions_say_number_and_campaign() -> Result<()> {
    let root = repository();
    let catalogue = files(&root.join("model/src/problem/catalogue"), "toml")?;
    let (mut wrong, mut count) = (Vec::new(), 0);

    for file in [files(&root, "rs")?, catalogue].concat() {
        let path = file.strip_prefix(&root)?;
        for text in texts_of(path, &fs::read_to_string(&file)?) {
            count += 1;
            if has_old_word(&text) && !EXCEPTIONS.iter().any(|words| text.contains(words)) {
                wrong.push(format!("{}: {text}", path.display()));
            }
        }
    }

    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(count > 3_000, "the search finds only {count} texts");
    Ok(())
}

#[test]
fn help_says_number_and_campaign() -> Result<()> {
    let help = fs::read_to_string(repository().join("docs/reference/commands.md"))?;

    let wrong = Vec::from_iter(help.split("\n\n").filter(|text| has_old_word(text)));

    assert_eq!(wrong, [""; 0]);
    Ok(())
}

#[test]
fn old_word_is_noticed_in_prose_only() {
    let source = r#"
        // "The batch" in a comment.
        const ROWS = TypedTable::new("owner of a batch");
        warn!("cannot read the batch's rows", "set `instances` of {batch}", "batch");
    "#;

    let mut found = sentences(source);
    found.retain(|text| has_old_word(text));

    assert_eq!(found, ["cannot read the batch's rows"]);
}
