//! Form of the Markdown files: the width of the prose. `docs/check` checks their links.

use std::fs;

use anyhow::Result;

use crate::{files, repository};

const MAX_COLUMNS: usize = 100;

/// Returns the lines outside of code blocks.
fn outside_code(page: &str) -> impl Iterator<Item = &str> {
    let mut is_code = false;
    page.lines().filter(move |line| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    })
}

/// Returns false for rows of tables, headings, and definitions such as `[name]: target`.
fn can_wrap(line: &str) -> bool {
    let defines_link = line.starts_with('[') && line.contains("]: ");
    !defines_link && !line.trim_start().starts_with(['|', '#'])
}

#[test]
fn prose_wraps_at_100_columns() -> Result<()> {
    let (root, mut too_long) = (repository(), Vec::new());
    for file in files(&root, "md")? {
        let name = file.strip_prefix(&root)?.display();
        let page = fs::read_to_string(&file)?;
        let prose = outside_code(&page).filter(|line| can_wrap(line));
        let long = prose.filter(|line| line.chars().count() > MAX_COLUMNS);
        too_long.extend(long.map(|line| format!("{name}: {line}")));
    }

    assert_eq!(too_long, Vec::<String>::new());
    Ok(())
}
