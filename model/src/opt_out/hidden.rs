//! Finds a request that something beside it hides from the rules for [sentences](super::sentence):
//! a question, a "no" without a comma, or a typing error.
//!
//! Each rule reads a part of the reply as if it stood alone. That is a guess, so the result is never
//! more than a possible opt-out.

use std::sync::LazyLock;

use super::lexicon::{ASIDE, MORE, OTHER, REMOVE, SEND, STOP, fits};
use super::sentence::{Clause, has, is_request, readings, verdict};
use super::{typo, words_of};
use crate::fold::folded;

/// Number of words that are read after a "no": more than any request has. Without this bound, a text
/// full of "no" would take quadratic time.
const MAX_REQUEST: usize = 12;

/// Each line has a word for "no", a colon, and the words after which it answers an earlier message,
/// because the grammar does not let it negate them. "No dejen de escribir" asks for more messages,
/// but "no quiero dejen de escribir" lacks only a comma.
static ANSWERS: LazyLock<String> = LazyLock::new(|| folded(include_str!("answers.txt")));

pub(super) fn has_request(clauses: &[Clause]) -> bool {
    is_beside_question(clauses)
        || clauses.iter().any(|clause| {
            let words = Vec::from_iter(words_of(&clause.text));
            is_after_no(&words) || is_before_no(&words) || is_mistyped(&words)
        })
}

/// "Who is this? Stop".
fn is_beside_question(clauses: &[Clause]) -> bool {
    if !clauses.iter().any(|clause| clause.is_question) {
        return false;
    }
    let all = Vec::from_iter(clauses.iter().flat_map(Clause::words));
    let has_other_subject = readings(&all).iter().any(|roles| has(roles, OTHER | ASIDE));
    let mut statements = clauses.iter().filter(|clause| !clause.is_question);
    statements.any(|clause| {
        let words = Vec::from_iter(words_of(&clause.text));
        let asks = |roles: Vec<_>| {
            has(&roles, STOP | REMOVE | SEND | MORE) && verdict(roles, false, true).is_some()
        };
        // "Which one? Stop 5" names a place.
        let has_number = words.iter().any(|word| word.chars().all(char::is_numeric));
        is_request(&words)
            || (!has_other_subject && !has_number && readings(&words).into_iter().any(asks))
    })
}

/// "No stop texting me". After a bare "no", a single word counts only near the start of its clause,
/// unlike in "a flight with no stop".
fn is_after_no(words: &[&str]) -> bool {
    let mut answers = ANSWERS.lines().filter_map(|line| line.split_once(": "));
    answers.any(|(answer, requests)| {
        let length = answer.split(' ').count();
        (length..words.len()).any(|at| {
            let mut pairs = answer.split(' ').zip(&words[at - length..]);
            pairs.all(|(choices, word)| fits(choices, word))
                && fits(requests, words[at])
                && (length > 1 || at <= 2 || at + 1 < words.len())
                && is_request(&words[at..words.len().min(at + MAX_REQUEST)])
        })
    })
}

/// "Stop no". Other languages do negate a verb by the word after it.
fn is_before_no(words: &[&str]) -> bool {
    match words {
        [request @ .., "no"] => {
            let is_english = |word: &&str| fits("stop|unsub*|quit", word);
            request.iter().any(is_english) && is_request(request)
        }
        _ => false,
    }
}

/// "Stip texting me".
fn is_mistyped(words: &[&str]) -> bool {
    let corrected = words.iter().enumerate().map(|(at, word)| {
        // Before other words, "sto" is Italian for "I am".
        let is_italian =
            *word == "sto" && words.get(at + 1).is_some_and(|next| !next.ends_with("ing"));
        typo::corrected(word)
            .filter(|_| !is_italian)
            .unwrap_or(word)
    });
    let corrected = Vec::from_iter(corrected);
    corrected != words && is_request(&corrected)
}
