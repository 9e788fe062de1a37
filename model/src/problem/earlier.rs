//! Problems in the form of Zajil 0.4, which stored only their sentences.
//!
//! This is the only place that finds the meaning of a sentence by its words. The patterns in
//! `earlier.txt` describe what 0.4 wrote, so they never change. Whatever this version writes has a
//! [`ProblemCode`] beside its sentence, and does not depend on them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::{ProblemCode, code};

/// A sentence can repeat the input of a client, so only this many of its bytes are searched.
const MAX_SEARCHED: usize = 4_096;

static PATTERNS: LazyLock<Vec<Pattern>> = LazyLock::new(|| {
    let lines = include_str!("earlier.txt").lines();
    lines.filter_map(Pattern::read).collect()
});

/// Finds the code and the values of a sentence of 0.4. The code is `other` if no pattern fits.
pub(super) fn recognise(sentence: &str) -> ProblemCode {
    let searched = &sentence[..sentence.floor_char_boundary(MAX_SEARCHED)];
    let lower = searched.to_ascii_lowercase();
    let found = PATTERNS
        .iter()
        .filter_map(|pattern| pattern.find(searched, &lower));
    let best = found.min_by_key(|found| (found.start, Reverse(found.fixed_bytes)));
    best.map_or_else(other, |found| found.code)
}

fn other() -> ProblemCode {
    ProblemCode {
        code: code::OTHER.to_owned(),
        values: BTreeMap::new(),
    }
}

struct Pattern {
    code: &'static str,
    /// Fixed texts in lower case, each after the name of the value before it, which may be empty.
    parts: Vec<(&'static str, String)>,
}

struct Match {
    code: ProblemCode,
    /// Where the first fixed text begins.
    start: usize,
    fixed_bytes: usize,
}

impl Pattern {
    /// Returns `None` for comments and empty lines.
    fn read(line: &'static str) -> Option<Self> {
        let (code, text) = line.strip_suffix('"')?.split_once(" \"")?;
        let parts = text.split('{').filter(|part| !part.is_empty()).map(|part| {
            let (name, fixed) = part.split_once('}').unwrap_or(("", part));
            (name, fixed.to_ascii_lowercase())
        });
        Some(Self {
            code,
            parts: parts.collect(),
        })
    }

    fn find(&self, sentence: &str, lower: &str) -> Option<Match> {
        let (mut at, mut start, mut values) = (0, None, BTreeMap::new());
        for (name, fixed) in &self.parts {
            let rest = &lower[at..];
            let end = at
                + match fixed.as_str() {
                    "" => rest.trim_end_matches('.').len(),
                    // `contains` fails much faster than `find`, and nearly all patterns fail.
                    fixed if rest.contains(fixed) => rest.find(fixed)?,
                    _ => return None,
                };
            if !name.is_empty() {
                values.insert((*name).to_owned(), sentence[at..end].trim().to_owned());
            }
            start = start.or(Some(end));
            at = end + fixed.len();
        }
        let code = self.code.to_owned();
        Some(Match {
            code: ProblemCode { code, values },
            start: start?,
            fixed_bytes: self.parts.iter().map(|(_, fixed)| fixed.len()).sum(),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::problem::catalogue::ENTRIES;

    #[test]
    fn most_exact_pattern_gives_code_and_values() {
        let found = recognise("The instance name field must not be greater than 255 characters.");

        assert_eq!((&*found.code, &*found.values["max"]), ("too_long", "255"));
    }

    #[test]
    fn names_from_a_list_do_not_change_the_code() {
        let columns = "`İ must start with + and the country code, like`, `المدينة`";
        let found = recognise(&format!("Columns that are ignored: {columns}."));

        assert_eq!(found.code, "columns_ignored");
        assert_eq!(found.values["columns"], columns);
        assert_eq!(recognise(&"€".repeat(MAX_SEARCHED)).code, "other");
    }

    /// The patterns list what 0.4 has released, so none of it may leave the catalogue.
    #[test]
    fn released_codes_keep_their_names_of_values() {
        for pattern in PATTERNS.iter() {
            let names = pattern.parts.iter().map(|(name, _)| *name);
            let released = BTreeSet::from_iter(names.filter(|name| !name.is_empty()));
            let is_kept = ENTRIES.iter().any(|entry| {
                let has = |name| entry.value_names.contains(name);
                entry.code == pattern.code && released.iter().all(has)
            });
            assert!(is_kept, "{} with {released:?}", pattern.code);
        }
    }
}
