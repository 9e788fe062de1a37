//! Form of the Markdown files: width of the prose, and links between the files.

use std::fs;
use std::path::Path;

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

/// Returns the target of a line such as `[name]: target`.
fn defined_link(line: &str) -> Option<&str> {
    Some(line.strip_prefix('[')?.split_once("]: ")?.1)
}

fn links(line: &str) -> impl Iterator<Item = &str> {
    let inline = line.split("](").skip(1);
    let inline = inline.filter_map(|rest| Some(rest.split_once(')')?.0));
    inline.chain(defined_link(line))
}

/// Returns the anchor of a heading, as GitHub forms it.
fn anchor(line: &str) -> Option<String> {
    let heading = line.strip_prefix('#')?.trim_start_matches('#').trim();
    let kept = heading.replace(|c: char| !c.is_alphanumeric() && !" -_".contains(c), "");
    Some(kept.replace(' ', "-").to_lowercase())
}

fn exists(from: &Path, link: &str) -> bool {
    let (path, wanted) = link.split_once('#').unwrap_or((link, ""));
    let file = match path {
        "" => from.to_owned(),
        path => from.with_file_name(path),
    };
    if wanted.is_empty() {
        return file.exists();
    }
    let page = fs::read_to_string(file).unwrap_or_default();
    outside_code(&page)
        .filter_map(anchor)
        .any(|it| it == wanted)
}

/// Returns each fault that `find` reports for a line, after the name of its file.
fn faults(find: impl Fn(&Path, &str) -> Vec<String>) -> Result<Vec<String>> {
    let (root, mut faults) = (repository(), Vec::new());
    for file in files(&root, "md")? {
        let name = file.strip_prefix(&root)?.display();
        let page = fs::read_to_string(&file)?;
        let found = outside_code(&page).flat_map(|line| find(&file, line));
        faults.extend(found.map(|fault| format!("{name}: {fault}")));
    }
    Ok(faults)
}

#[test]
fn prose_wraps_at_100_columns() -> Result<()> {
    let too_long = faults(|_, line| {
        let can_wrap = !line.trim_start().starts_with(['|', '#']) && defined_link(line).is_none();
        let is_long = can_wrap && line.chars().count() > MAX_COLUMNS;
        is_long.then(|| line.to_owned()).into_iter().collect()
    })?;

    assert_eq!(too_long, Vec::<String>::new());
    Ok(())
}

#[test]
fn links_lead_to_files_and_headings() -> Result<()> {
    let broken = faults(|file, line| {
        let local = links(line).filter(|link| !link.contains("://"));
        let broken = local.filter(|link| !exists(file, link));
        broken.map(str::to_owned).collect()
    })?;

    assert_eq!(broken, Vec::<String>::new());
    Ok(())
}
