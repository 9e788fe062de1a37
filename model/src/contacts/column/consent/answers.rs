//! A person's answers about consent, from one row or from all imports together.
//!
//! A contact keeps its answers apart from its columns, so no change of a column lifts a no. The
//! opt-out of an import has them as its reason, so they also outlive the contact.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Answer, Consent, ConsentColumn, ImportNumber, Question, Reply};
use crate::contacts::column::Columns;

/// The column in which exports and the rows of an audience have the answers of their contacts.
pub const ANSWERS_COLUMN: &str = "zajil_consent";

/// Number of answers that a contact keeps: all known questions, and twenty declared columns and
/// marks. Marks are dropped first, because one of them is enough to stop marketing.
const MAX_ANSWERS: usize = 30;

/// At most one answer for each question. Stored as a text, such as `whatsapp=yes; sms=no#5f3a`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Answers(pub(super) Vec<Answer>);

impl Answers {
    /// Reads the reason of an opt-out that an import has created.
    pub fn of_opt_out(reason: Option<&str>) -> Self {
        let answers = Self::parse(reason.unwrap_or_default()).opt_outs();
        if answers.is_empty() {
            return Self(vec![Answer::new(Question::Unrecorded, Reply::No)]);
        }
        answers
    }

    /// Leaves out the parts that are no answers.
    pub fn parse(text: &str) -> Self {
        let mut all = Vec::from_iter(text.split(';').filter_map(Answer::parse));
        all.dedup_by(|later, first| {
            let is_repeated = later.has_subject_of(first) && later.reply == first.reply;
            if is_repeated {
                first.import = later.import;
            }
            is_repeated
        });
        for (subject, origin) in text.split(';').filter_map(|part| part.split_once('@')) {
            let is_its = |answer: &&mut Answer| answer.question.label() == subject.trim();
            if let Some(answer) = all.iter_mut().find(is_its) {
                answer.origins.add_stored(origin);
            }
        }
        Self(all)
    }

    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Answer> {
        self.0.iter()
    }

    pub fn has(&self, reply: Reply) -> bool {
        self.iter().any(|answer| answer.reply == reply)
    }

    /// Returns the answers that are a no or a mark.
    #[must_use]
    pub fn refusals(&self) -> Self {
        self.only(&|answer| answer.reply == Reply::No)
    }

    /// Returns the marks of a row, and each no that its import cannot lift.
    #[must_use]
    pub fn refusals_since(&self, import: ImportNumber) -> Self {
        self.refusals()
            .only(&|no| no.question.is_mark() || !import.follows(no.import))
    }

    /// Keeps each no that `import` gives now from all imports that have begun so far.
    pub fn date_noes(&mut self, import: ImportNumber, latest: ImportNumber) {
        for no in &mut self.0 {
            if no.reply == Reply::No && no.import == import {
                no.import = import.dated(latest);
            }
        }
    }

    /// Returns the answers that opt their person out of marketing.
    #[must_use]
    pub fn opt_outs(&self) -> Self {
        self.only(&|answer| answer.reply == Reply::No && answer.question.opts_out())
    }

    /// Returns what counts of a row that an import does not take: only a no that is not overridden,
    /// and "never asked".
    #[must_use]
    pub fn of_untaken_row(&self) -> Self {
        let counts = |answer: &Answer| matches!(answer.reply, Reply::No | Reply::NeverAsked);
        let counted = self.obstacle().map(|_| self.only(&counts));
        counted.unwrap_or_default()
    }

    /// Returns the answers that only the contact keeps.
    #[must_use]
    pub fn without_opt_outs(&self) -> Self {
        self.only(&|answer| answer.reply != Reply::No || !answer.question.opts_out())
    }

    /// Returns the answers that are a yes.
    #[must_use]
    pub fn yeses(&self) -> Self {
        self.only(&Answer::is_yes)
    }

    /// Adds the answers of another row of the same import.
    pub fn include(&mut self, other: &Self) {
        other.iter().for_each(|answer| self.add(answer.clone()));
    }

    /// Removes every no and unclear answer. A lasting mark is no answer of the person, and stays.
    pub fn lift_all(&mut self) {
        self.0
            .retain(|answer| !answer.is_obstacle() || answer.is_lasting_mark());
    }

    /// Removes the cells, such as the status `unsubscribed`, that repeat a no which has been lifted
    /// since `before`. They would go on stopping the person's messages.
    pub fn remove_lifted_cells(&self, before: &Self, columns: &mut Columns) {
        let is_lifted = |(name, text): &(&str, &str)| {
            before.has_no_in(name, text) && !self.has_no_in(name, text)
        };
        if self != before && before.has(Reply::No) {
            *columns = columns.iter().filter(|cell| !is_lifted(cell)).collect();
        }
    }

    /// The answers stay in the order of their questions, so that equal ones have equal texts.
    pub(super) fn add(&mut self, answer: Answer) {
        let subject = (answer.question, answer.column.as_str());
        let place = self
            .0
            .binary_search_by(|known| (known.question, known.column.as_str()).cmp(&subject));
        match place {
            Ok(place) => self.0[place].merge(answer),
            Err(place) => {
                self.0.insert(place, answer);
                // Marks come last.
                self.0.truncate(MAX_ANSWERS);
            }
        }
    }

    pub(super) fn to_question_of(&self, other: &Answer) -> Option<&Answer> {
        self.iter().find(|own| own.has_subject_of(other))
    }

    pub(super) fn only(&self, keeps: &dyn Fn(&Answer) -> bool) -> Self {
        Self(
            self.iter()
                .filter(|answer| keeps(answer))
                .cloned()
                .collect(),
        )
    }

    /// Whether a cell is a clear or an assumed no, and these answers have that no, too.
    pub(super) fn has_no_in(&self, column: &str, text: &str) -> bool {
        if let Some(no) = Answer::assumed_no(column, text) {
            return self.to_question_of(&no).is_some();
        }
        let denied = ConsentColumn::named(column)
            .filter(|column| column.read(text) == Some(Consent::Denied));
        denied.map(Question::of).is_some_and(|question| {
            let mut answers = self.iter();
            answers.any(|answer| answer.question == question && answer.reply == Reply::No)
        })
    }
}

/// The alternate form `{:#}` includes the imports.
impl fmt::Display for Answers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, answer) in self.iter().enumerate() {
            f.write_str(if place == 0 { "" } else { "; " })?;
            answer.fmt(f)?;
        }
        Ok(())
    }
}

impl From<String> for Answers {
    fn from(text: String) -> Self {
        Self::parse(&text)
    }
}

impl From<Answers> for String {
    fn from(answers: Answers) -> Self {
        format!("{answers:#}")
    }
}
