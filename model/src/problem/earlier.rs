//! Problems in the form of Zajil 0.4, which stored and sent only their sentences.
//!
//! This is the only place that finds the meaning of a sentence by its words. The patterns in
//! `earlier.txt` describe what 0.4 wrote, so they never change. Whatever this version writes has a
//! [`ProblemCode`] beside its sentence, and does not depend on them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{ErrorCode, Problem, ProblemCode, catalogue, code};

/// The owner of a batch answers an upload with this sentence while it reads the excluded people.
/// A node of 0.4 repeats its request only if it gets exactly these words, so they are not in the
/// catalogue. No client ever sees them.
const STILL_READING: &str = "the excluded people are being read";

/// A sentence can repeat the input of a client, so only this many of its bytes are searched.
const MAX_SEARCHED: usize = 4_096;

static PATTERNS: LazyLock<Vec<Pattern>> = LazyLock::new(|| {
    let lines = include_str!("earlier.txt").lines();
    lines.filter_map(Pattern::read).collect()
});

/// The problems of a row as 0.4 stores and sends them: the path of a field, and its sentences.
pub type FieldSentences = Vec<(String, Vec<String>)>;

/// Asks the sender of an upload to repeat its request.
pub fn still_reading() -> Problem {
    uncoded(STILL_READING.to_owned(), ErrorCode::Unavailable)
}

pub fn is_still_reading(problem: &Problem) -> bool {
    problem.to_string() == STILL_READING
}

/// Returns the sentences of a row's problems. Their codes are written beside them, in this order.
pub fn field_sentences(problems: &[Problem]) -> FieldSentences {
    let entry = |problem: &Problem| {
        let field = problem.field().unwrap_or_default();
        (field.to_owned(), vec![problem.to_string()])
    };
    problems.iter().map(entry).collect()
}

/// Restores the problems of a row, and takes one code for each. `codes` is empty if 0.4 wrote it.
pub fn row_problems(
    sentences: FieldSentences,
    codes: &mut impl Iterator<Item = ProblemCode>,
) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (field, sentences) in sentences {
        let restore = |sentence| Problem::received(sentence, codes.next()).at(&field);
        problems.extend(sentences.into_iter().map(restore));
    }
    problems
}

/// For `#[serde(serialize_with)]`: writes a problem where 0.4 expects a sentence.
pub fn as_sentence<S: Serializer>(problem: &Problem, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(problem)
}

/// For `#[serde(deserialize_with)]`: reads the reason why something is unavailable. It gets its code
/// if the catalogue has exactly this sentence. Otherwise, the caller adds the code with
/// [`Problem::with_code`].
pub fn unavailable<'de, D: Deserializer<'de>>(from: D) -> Result<Problem, D::Error> {
    let (sentence, kind) = (String::deserialize(from)?, ErrorCode::Unavailable);
    Ok(catalogue::find(&sentence, kind).unwrap_or_else(|| uncoded(sentence, kind)))
}

/// Like [`unavailable`], for the reason why something is not possible in the current state.
pub fn wrong_state<'de, D: Deserializer<'de>>(from: D) -> Result<Problem, D::Error> {
    Ok(uncoded(String::deserialize(from)?, ErrorCode::WrongState))
}

/// For `#[serde(with)]`: the problem of a field, where 0.4 expects a `field` and a `message`.
pub mod as_field_and_message {
    use super::{Deserialize, Deserializer, ErrorCode, Problem, Serialize, Serializer, uncoded};

    #[derive(Serialize, Deserialize)]
    struct FieldAndMessage {
        field: String,
        message: String,
    }

    pub fn serialize<S: Serializer>(problem: &Problem, to: S) -> Result<S::Ok, S::Error> {
        let field = problem.field().unwrap_or_default().to_owned();
        let message = problem.to_string();
        FieldAndMessage { field, message }.serialize(to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Problem, D::Error> {
        let FieldAndMessage { field, message } = FieldAndMessage::deserialize(from)?;
        Ok(uncoded(message, ErrorCode::Validation).at(field))
    }
}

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

fn uncoded(sentence: String, error_code: ErrorCode) -> Problem {
    Problem::written(sentence, other(), error_code)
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
