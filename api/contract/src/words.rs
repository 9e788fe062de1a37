//! Enums whose values are words in JSON, such as the status of a message.
//!
//! In the OpenAPI documents, the `format` of a string names its enum.

use std::collections::BTreeSet;

use zajil_model::batch::hours::DAYS;
use zajil_model::message::MediaKind;

pub(crate) mod declare;
mod enums;

pub use enums::*;

use crate::linked_phones::TYPING_STATES;
use crate::sends::{ON_INVALID, PRIORITIES, PURPOSES};

type Words = Vec<&'static str>;

/// Returns the name and the words of each enum of the OpenAPI documents.
pub fn lists() -> Vec<(&'static str, Words)> {
    let connections = ["connected", "disconnected", "restricted"];
    let others = [
        (
            "ChangeReason",
            joined(&[
                CloseReason::WORDS,
                FailureReason::WORDS,
                &[
                    crate::causes::code::TOO_MANY_PEOPLE,
                    crate::causes::code::TEMPLATE_EDITED_SINCE,
                    crate::causes::code::BATCH_INCOMPLETE,
                ],
            ]),
        ),
        (
            "ChangeScope",
            joined(&[OptOutScope::WORDS, HoldScope::WORDS]),
        ),
        (
            "ChangeStatus",
            joined(&[Status::WORDS, BatchState::WORDS, &connections]),
        ),
        ("MediaKind", MediaKind::ALL.map(MediaKind::label).into()),
        ("OnInvalid", words_of(ON_INVALID)),
        ("Priority", words_of(PRIORITIES)),
        ("Purpose", words_of(PURPOSES)),
        ("TypingState", words_of(TYPING_STATES)),
        ("Weekday", DAYS.into()),
    ];
    enums::lists().into_iter().chain(others).collect()
}

/// Returns each word of several lists once, for a field whose list depends on another field.
fn joined(lists: &[&[&'static str]]) -> Words {
    Vec::from_iter(BTreeSet::from_iter(lists.concat()))
}

/// Returns the words that a request can choose.
fn words_of<T>(choices: &[(&'static str, T)]) -> Words {
    choices.iter().map(|(word, _)| *word).collect()
}
