//! One answer about consent, and its text, such as `whatsapp=no` or `column:status=no`.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::origins::{Given, Origins};
use super::{ANSWERS_COLUMN, Medium, Question, names_offers};
use crate::contacts::column::letters;
use crate::time::Timestamp;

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
        /// An empty cell. It is stored as the next one, and only by a new contact.
        Unanswered => "no answer",
        NeverAsked => "never asked",
        /// A text that may mean no.
        Unclear => "unclear",
        /// Neither a no nor the yes that the sender has named, such as `Not interested` or nothing.
        Other => "other",
        No => "no",
    }
}

/// Tells the imports of an account apart, and orders them by when they began.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct ImportNumber {
    /// 0 in the answers that version 0.8 has stored.
    pub order: u64,
    /// A hash of the `import_id`. An import never lifts its own no, however long it has paused.
    pub tag: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub question: Question,
    /// Empty unless each column is a question of its own. It has only small letters and digits.
    pub(super) column: String,
    pub reply: Reply,
    /// For a yes in a row, its import. For a no, the latest import that had begun when it was given,
    /// because only a later one may lift it.
    pub(super) import: ImportNumber,
    /// Empty if no column is recorded, as in older answers and in those of an export.
    pub(super) origins: Origins,
}

impl ImportNumber {
    pub const NONE: Self = Self { order: 0, tag: 0 };
    /// A preview counts as the latest import.
    pub const PREVIEW: Self = Self {
        order: u64::MAX,
        tag: u32::MAX,
    };

    /// `id` is the hash of the `import_id`.
    pub fn new(order: u64, id: Option<u64>) -> Self {
        let hash = id.unwrap_or(order);
        let tag = (hash ^ (hash >> 32)) as u32;
        Self { order, tag }
    }

    /// Returns the order of the next import. The time keeps it rising after a restore.
    pub fn next_order(self, now: Timestamp) -> u64 {
        (self.order + 1).max(now.as_micros().unsigned_abs() / 1_000)
    }

    /// Returns the number for a no that this import gives, when `latest` has begun last.
    #[must_use]
    pub fn dated(self, latest: Self) -> Self {
        let order = self.order.max(latest.order);
        Self { order, ..self }
    }

    /// Whether this import may lift a no with the number `no`.
    pub(super) const fn follows(self, no: Self) -> bool {
        self.order > no.order && self.tag != no.tag
    }

    fn parse(text: &str) -> Self {
        let both = u128::from_str_radix(text.trim(), 16).unwrap_or(0);
        let (order, tag) = ((both >> 32) as u64, both as u32);
        Self { order, tag }
    }
}

impl Answer {
    pub(super) const fn new(question: Question, reply: Reply) -> Self {
        Self {
            question,
            column: String::new(),
            reply,
            import: ImportNumber::NONE,
            origins: Origins::NONE,
        }
    }

    pub(super) fn in_column(question: Question, column: &str, reply: Reply) -> Self {
        Self {
            column: mark_name(column),
            ..Self::new(question, reply)
        }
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
            import: ImportNumber::parse(import),
            origins: Origins::NONE,
        })
    }

    /// Takes in another answer to the same question. The greater reply counts.
    pub(super) fn merge(&mut self, mut other: Self) {
        let has_origins = !(self.origins.is_empty() && other.origins.is_empty());
        let origins = has_origins.then(|| self.all_origins().merged(&other.all_origins()));
        if other.reply > self.reply {
            std::mem::swap(self, &mut other);
        } else if other.reply == self.reply {
            self.import = self.import.max(other.import);
        }
        if let Some(origins) = origins {
            self.set_origins(origins);
        }
    }

    /// Includes an unrecorded column, if the answer has no other. A text that may mean no keeps a
    /// decision from ending a no that has taken its place.
    pub(super) fn all_origins(&self) -> Origins {
        match self.given() {
            None if self.reply >= Reply::Unclear => Origins::unrecorded(Given::FirmNo),
            Some(given) if self.origins.is_empty() => Origins::unrecorded(given),
            _ => self.origins.clone(),
        }
    }

    /// Equal answers get equal texts, so what goes without saying is left out.
    pub(super) fn set_origins(&mut self, origins: Origins) {
        let says_more = |given| origins != Origins::unrecorded(given);
        let is_kept = self.given().is_some_and(says_more);
        self.origins = if is_kept { origins } else { Origins::NONE };
    }

    /// Returns the recorded names of the columns of a row that gave this answer, and what each gave.
    pub(super) fn columns(&self) -> Vec<(String, Given)> {
        let other = match self.question {
            Question::Declared | Question::Assumed => self.column.clone(),
            _ => mark_name(ANSWERS_COLUMN),
        };
        let name = |(column, given): (&str, Given)| match (column, given) {
            ("", Given::Yes) => (other.clone(), given),
            ("", _) => (other.clone(), Given::FirmNo),
            _ => (column.to_owned(), given),
        };
        self.all_origins().iter().map(name).collect()
    }

    /// A no in an opt-out column is no yes, because it is the default of many tools.
    pub const fn is_yes(&self) -> bool {
        matches!(self.reply, Reply::Yes | Reply::EarlierYes) && !self.question.is_mark()
    }

    /// Includes a yes that a no has overruled.
    pub(super) fn has_had_yes(&self) -> bool {
        self.is_yes() || self.origins.iter().any(|(_, given)| given == Given::Yes)
    }

    /// Whether this is a yes that makes up for a missing answer to the `open` question.
    pub(super) fn settles(&self, open: &Self) -> bool {
        self.is_yes() && (self.asks_again(open) || self.question.medium() == Some(Medium::WhatsApp))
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
            (Tag, Mark) => self.column == earlier.column,
            // The sender may have declared the column between the two answers.
            (Assumed, _) | (_, Assumed) => {
                let own = self.columns();
                let mut columns = earlier.columns().into_iter();
                columns.any(|(column, _)| own.iter().any(|(name, _)| *name == column))
            }
            _ => self.has_subject_of(earlier),
        }
    }

    /// Whether the answer is an obstacle to marketing.
    pub(super) fn is_obstacle(&self) -> bool {
        self.reply >= Reply::Unanswered
    }

    const fn given(&self) -> Option<Given> {
        match self.reply {
            Reply::Yes | Reply::EarlierYes => Some(Given::Yes),
            Reply::No => Some(Given::No),
            _ => None,
        }
    }
}

/// The alternate form `{:#}` adds the import, and a part for each origin, such as
/// `whatsapp@whatsappoptin=no`.
impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (subject, reply) = (self.subject(), self.reply.label());
        write!(f, "{subject}={reply}")?;
        if !f.alternate() {
            return Ok(());
        }
        if self.import != ImportNumber::NONE {
            let ImportNumber { order, tag } = self.import;
            write!(f, "#{:x}", u128::from(order) << 32 | u128::from(tag))?;
        }
        for (column, given) in self.origins.iter() {
            write!(f, "; {subject}@{column}={}", given.label())?;
        }
        Ok(())
    }
}

pub(super) fn mark_name(column: &str) -> String {
    letters(column).take(MARK_LETTERS).collect()
}
