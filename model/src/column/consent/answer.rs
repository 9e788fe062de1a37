//! One answer about consent, and its text, such as `whatsapp=no` or `column:status=no`.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Question, names_offers};
use crate::address::fnv1a;
use crate::column::letters;

/// Letters of a column's name by which its answer or mark is found again: enough to tell columns apart.
const MARK_LETTERS: usize = 60;

crate::listed_enum! {
    /// If a row answers one question several times, the greatest reply counts.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Reply {
        /// As a no under `Unsubscribed`, which is the default of many tools.
        NoObjection => "no objection",
        /// A yes that may be older than a no: a date of consent, or a yes in an export.
        EarlierYes => "earlier yes",
        Yes => "yes",
        Unclear => "unclear",
        /// Neither a no nor the yes that the sender has named, such as `Not interested` or nothing.
        Other => "other",
        No => "no",
    }
}

/// Number of imports that an answer remembers. An import is forgotten too early only if so many others
/// give the same person the same answer while it runs.
const MAX_IMPORTS: usize = 4;

/// Tells imports apart, because a yes does not lift a no of the same import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ImportTag(u32);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub question: Question,
    /// Empty unless each column is a question of its own. It has only small letters and digits.
    pub(super) column: String,
    pub reply: Reply,
    /// The last imports that gave this answer, the oldest first. Imports can overlap.
    pub(super) imports: Vec<ImportTag>,
}

impl ImportTag {
    pub fn of(import_id: &str) -> Self {
        let hash = fnv1a(import_id.as_bytes());
        Self((hash ^ (hash >> 32)) as u32)
    }

    pub const fn number(self) -> u32 {
        self.0
    }
}

impl Answer {
    pub(super) const fn new(question: Question, reply: Reply) -> Self {
        Self {
            question,
            column: String::new(),
            reply,
            imports: Vec::new(),
        }
    }

    pub(super) fn in_column(question: Question, column: &str, reply: Reply) -> Self {
        Self {
            column: mark_name(column),
            ..Self::new(question, reply)
        }
    }

    pub(super) fn mark(column: &str, reply: Reply) -> Self {
        Self::in_column(Question::Mark, column, reply)
    }

    /// Returns the name of the question, such as `whatsapp` or `column:status`.
    pub fn subject(&self) -> String {
        let label = self.question.label();
        if self.question.names_column() {
            format!("{label}:{}", self.column)
        } else {
            label.to_owned()
        }
    }

    /// Reads what [`fmt::Display`] writes.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (subject, rest) = text.split_once('=')?;
        let (question, column) = subject.split_once(':').unwrap_or((subject, ""));
        let (reply, import) = rest.split_once('#').unwrap_or((rest, ""));
        let is = |label: &str, text: &str| label.eq_ignore_ascii_case(text.trim());
        let question = *Question::ALL.iter().find(|own| is(own.label(), question))?;
        (question.names_column() || column.is_empty()).then_some(Self {
            question,
            column: mark_name(column),
            reply: *Reply::ALL.iter().find(|own| is(own.label(), reply))?,
            imports: Vec::from_iter(u32::from_str_radix(import.trim(), 16).map(ImportTag)),
        })
    }

    /// Notes that further imports have given the same answer.
    pub(super) fn add_imports(&mut self, later: &[ImportTag]) {
        self.imports.retain(|import| !later.contains(import));
        self.imports.extend(later);
        let excess = self.imports.len().saturating_sub(MAX_IMPORTS);
        self.imports.drain(..excess);
    }

    pub(super) fn has_subject_of(&self, other: &Self) -> bool {
        self.question == other.question && self.column == other.column
    }

    /// Whether a clear yes to this question takes back a no to the `earlier` one.
    pub(super) fn asks_again(&self, earlier: &Self) -> bool {
        use Question::*;
        match (earlier.question, self.question) {
            (Unrecorded, Declared) => names_offers(&self.column),
            (Unrecorded, WhatsApp | WhatsAppMarketing | Messages | Marketing)
            // A no to SMS only stands in for an answer about WhatsApp, so any yes to SMS will do.
            | (Sms | SmsMarketing, Sms | SmsMarketing) => true,
            _ => self.has_subject_of(earlier),
        }
    }

    /// Whether the answer is an obstacle to marketing.
    pub(super) fn is_obstacle(&self) -> bool {
        self.reply >= Reply::Unclear
    }
}

/// The alternate form `{:#}` repeats the answer for each import, which earlier versions can read too.
impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (subject, reply) = (self.subject(), self.reply.label());
        if !f.alternate() || self.imports.is_empty() {
            return write!(f, "{subject}={reply}");
        }
        for (place, ImportTag(tag)) in self.imports.iter().enumerate() {
            let separator = if place == 0 { "" } else { "; " };
            write!(f, "{separator}{subject}={reply}#{tag:x}")?;
        }
        Ok(())
    }
}

pub(super) fn mark_name(column: &str) -> String {
    letters(column).take(MARK_LETTERS).collect()
}
