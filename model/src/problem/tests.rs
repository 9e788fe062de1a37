//! Tests of the type. None of them depends on how a sentence of the catalogue is worded.

use super::catalogue::ENTRIES;
use super::*;

#[test]
fn problem_is_two_words_and_plain_one_is_constant() {
    const PLAIN: Problem = required();

    assert_eq!(size_of::<Result<(), Problem>>(), 2 * size_of::<usize>());
    assert!(PLAIN.details().is_none());
}

#[test]
fn frame_keeps_code_and_values_of_its_problem() {
    let problem = not_valid(phone_ambiguous("+1", "+2")).in_field("phone_number");

    let values = [("first", "+1"), ("second", "+2")];
    let values = values.map(|(name, value)| (name.to_owned(), value.to_owned()));
    assert_eq!(problem.code(), code::PHONE_AMBIGUOUS);
    assert_eq!(problem.to_code().values, values.into());
    assert_eq!(problem.field(), Some("phone_number"));
    let rule = phone_ambiguous("+1", "+2").to_string();
    assert!(problem.to_string().contains(&rule), "{problem}");
}

#[test]
fn value_with_braces_stays_text() {
    let problem = empty_cells("{rows}", 7).to_string();

    assert!(problem.contains("{rows}"), "{problem}");
}

#[test]
fn code_of_a_newer_node_arrives_with_its_sentence() {
    // The sentence fits a pattern of 0.4, which must not be asked.
    let sentence = "The moon field is required.";
    let code = ProblemCode {
        code: "moon_needed".to_owned(),
        values: [("phase".to_owned(), "full".to_owned())].into(),
    };

    let problem = Problem::received(sentence, Some(code.clone()));

    assert_eq!(problem.to_code(), code);
    assert_eq!(problem.to_string(), sentence);
    assert_eq!(Problem::received(sentence, None).code(), code::REQUIRED);
}

#[test]
fn every_code_of_a_sentence_has_words() {
    for entry in ENTRIES.iter().filter(|entry| !entry.code.is_empty()) {
        assert_eq!(words(entry.code).map(|words| words.code), Some(entry.code));
    }
}
