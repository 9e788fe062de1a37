//! Marks: statuses and tags such as `Blocked`, which are guessed to mean stop.
//!
//! A contact has its marks in its cells, and keeps those of emptied cells among its answers. The
//! *lasting* ones are also entered beside the opt-outs, where they hold on every route.

use super::answer::mark_name;
use super::{Answer, Answers, ConsentColumn, ImportNumber, Medium, Question, Reply, is_ticked};
use crate::contacts::column::consent_words::{NEVER_ASKED, NOT_FOR_MARKETING};
use crate::contacts::column::{Columns, Condition, Operator, items, key};

type Cells<'a, 'c> = &'a mut dyn Iterator<Item = (&'c str, &'c str)>;

impl Answer {
    /// `text` is a mark. It may be a list of tags.
    pub(super) fn mark(column: &str, text: &str) -> Self {
        let refuses = |tag: &str| !is_no_refusal(tag) && is_mark(column, tag);
        let is_tag =
            items(text).any(|tag| is_no_refusal(&tag)) && !items(text).any(|tag| refuses(&tag));
        let question = if is_tag {
            Question::Tag
        } else {
            Question::Mark
        };
        Self::in_column(question, column, Reply::No)
    }

    pub(super) fn is_lasting_mark(&self) -> bool {
        (self.question, self.reply) == (Question::Mark, Reply::No) && !is_no_refusal(&self.column)
    }
}

impl Answers {
    #[must_use]
    pub fn marks(&self) -> Self {
        self.only(&|answer| answer.question.is_mark() && answer.reply == Reply::No)
    }

    #[must_use]
    pub fn without_marks(&self) -> Self {
        self.only(&|answer| !answer.question.is_mark())
    }

    /// Returns the [recorded names](super::is_recorded_name) of the columns of marks.
    pub fn mark_columns(&self) -> impl Iterator<Item = &str> {
        self.iter().map(|mark| mark.column.as_str())
    }

    /// Returns a contact's answers together with the marks among its cells.
    #[must_use]
    pub fn with_marks_of(&self, cells: Cells<'_, '_>) -> Self {
        let mut all = self.clone();
        for (name, text) in cells.filter(|(name, text)| is_mark(name, text)) {
            all.add(Answer::mark(name, text));
        }
        all
    }

    /// Returns the lasting marks of a contact, with the imports that `noted` has for them. A cell
    /// that only repeats a stored no is none, because that no is an opt-out.
    #[must_use]
    pub fn lasting_marks(&self, cells: Cells<'_, '_>, noted: &Self) -> Self {
        let mut cells =
            cells.filter(|(name, text)| is_mark(name, text) && !self.has_no_in(name, text));
        let all = self.marks().with_marks_of(&mut cells);
        let mut lasting = all.only(&Answer::is_lasting_mark);
        lasting.include(&noted.only(&|mark| lasting.to_question_of(mark).is_some()));
        lasting
    }

    /// Notes that marks are given now, when `latest` is the last import that has begun.
    pub fn note_marks(&mut self, given: &Self, latest: ImportNumber) {
        for mut mark in given.marks().0 {
            mark.import = latest;
            self.add(mark);
        }
    }

    /// Returns the [noted](Self::note_marks) marks that an import cannot end.
    #[must_use]
    pub fn marks_since(&self, import: ImportNumber) -> Self {
        let mut marks = self.only(&|mark| !import.follows(mark.import));
        for mark in &mut marks.0 {
            mark.import = ImportNumber::NONE;
        }
        marks
    }

    /// Keeps the answers to the questions that `others` answer, too.
    pub fn retain_among(&mut self, others: &Self) {
        self.0
            .retain(|answer| others.to_question_of(answer).is_some());
    }

    /// Whether these answer a question that `others` do not.
    pub fn exceed(&self, others: &Self) -> bool {
        self.iter().any(|own| others.to_question_of(own).is_none())
    }

    /// Keeps those of the `given` marks that the contact's `cells` do not have. Such a mark comes
    /// from a column that is not stored, from another row, or from a deleted contact.
    pub fn keep_unstored_marks(&mut self, given: &Self, cells: Cells<'_, '_>) {
        let marks = given.marks().marks_since(ImportNumber::NONE);
        if !marks.is_empty() {
            let stored = Self::default().with_marks_of(cells);
            self.include(&marks.only(&|mark| stored.to_question_of(mark).is_none()));
        }
    }

    /// Notes that a row has a text in a column which is not stored. Unless that text is a mark, it
    /// ends the mark that the column had.
    pub fn note_unstored_text(&mut self, column: &str) {
        self.add(Answer::in_column(Question::Mark, column, Reply::Yes));
    }

    /// Keeps the marks of the cells that a change has emptied, and returns whether there were any.
    /// It also keeps an assumed no.
    pub fn keep_emptied_marks(&mut self, before: &Columns, after: &Columns) -> bool {
        let mut has_kept = false;
        for (name, text) in before.iter().filter(|(name, _)| after.get(name).is_none()) {
            if is_mark(name, text) && !self.has_no_in(name, text) {
                self.add(Answer::mark(name, text));
                has_kept = true;
            } else if let Some(no) = Answer::assumed_no(name, text) {
                self.add(no);
            }
        }
        has_kept
    }

    /// Whether these answers keep a mark or an assumed no for a column.
    pub fn has_no_for(&self, column: &str) -> bool {
        self.iter()
            .any(|answer| answer.reply == Reply::No && answer.column == mark_name(column))
    }

    pub fn has_marks(&self) -> bool {
        self.iter().any(|answer| answer.question.is_mark())
    }

    /// Forgets the mark of a column that has got a new text, because that text is judged instead.
    pub fn forget_mark(&mut self, column: &str) {
        let name = mark_name(column);
        self.0
            .retain(|answer| !answer.question.is_mark() || answer.column != name);
    }

    pub fn forget_lasting_marks(&mut self) {
        self.0.retain(|answer| !answer.is_lasting_mark());
    }

    /// Returns a cell of the contact with these answers, without the tags that are lasting marks.
    pub fn unmarked(&self, column: &str, text: &str) -> String {
        let is_lasting = |text: &str| {
            is_mark(column, text)
                && Answer::mark(column, text).is_lasting_mark()
                && !self.has_no_in(column, text)
        };
        if !is_lasting(text) {
            return text.to_owned();
        }
        let rest = Vec::from_iter(items(text).filter(|tag| !is_lasting(tag))).join(", ");
        if is_lasting(&rest) {
            String::new()
        } else {
            rest
        }
    }
}

impl Condition {
    /// Whether it takes the marks of its column, as `Status=*` and `Status=Blocked` do. If so,
    /// returns the recorded name of the column.
    pub fn overridden_column(&self) -> Option<String> {
        let selects = self.takes_any_value() || is_mark(&self.column, &self.value);
        (self.operator == Operator::Is && selects).then(|| mark_name(&self.column))
    }
}

/// Whether a stored cell stops marketing.
fn is_mark(column: &str, text: &str) -> bool {
    // Most cells are no mark under any name, and reading a name is slow.
    let may_be_mark = is_ticked(text.trim(), &key(text));
    let kind = may_be_mark.then(|| ConsentColumn::in_list(column, false, false));
    kind.flatten()
        .is_some_and(|kind| kind.refusal(text).is_some())
}

/// Whether the name or the text of a mark is only about SMS, or says that nobody has asked.
fn is_no_refusal(text: &str) -> bool {
    let word = key(text);
    Medium::of(&word, false) == Some(Medium::Sms)
        || NEVER_ASKED.occurs_in(&word)
        || NOT_FOR_MARKETING.occurs_in(&word)
}
