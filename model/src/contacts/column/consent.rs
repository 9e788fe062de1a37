//! Columns that say whether a person wants messages, as the exports of other tools have them.
//!
//! This file reads one cell, and [`judge`] decides about a whole row.

use super::consent_words::{
    ACTIVE, AROUND_STOP_MARKS, BLOCKED, CONTACTING, COUNTABLE, DECLINED, EMAIL, FIELDS, MARKETING,
    MEDIA, NEVER_ASKED, NO, OPT_IN, OPT_OUT, QUALIFIERS, RECORDS, SMS, STATUS, STOP_MARKS,
    STOPPING, SUBSCRIBED, TIMES, WHATSAPP, YES,
};
use super::date::{is_date, is_null};
use super::{ContactColumn, Words, is_question, items, key, letters};
use crate::opt_outs::suppression::OptOutScope;

mod answer;
mod answers;
mod asked;
mod assumed;
mod declared;
mod judgement;
mod marks;
mod origins;
mod question;
mod review;
mod row;
mod statement;
mod stored;
mod update;

pub use answer::{Answer, ImportNumber, Reply};
pub use answers::{ANSWERS_COLUMN, Answers};
pub use asked::{AskedColumns, Meaning, NoMeaning};
pub use judgement::{Judgement, Reason, RowDecision, judge, obeyed_reading};
pub use question::Question;
pub use review::{NoReview, Overruling, Reviewed, TakeBack, TakenBack, is_recorded_name};
pub use row::{Cell, Row, Wanted};
pub use stored::StoredConsent;

/// A longer name is no label or question of a form. Each JSON row can have new names to search.
const MAX_NAME_BYTES: usize = 512;

/// A longer tag or status is a sentence, in which a word such as "stop" can mean anything.
const MAX_MARK_BYTES: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsentColumn {
    kind: Kind,
    /// Whether the column says nothing about service messages.
    pub is_for_marketing: bool,
    pub medium: Option<Medium>,
    /// Whether the name is like `Want offers?`, so that a no is assumed to refuse marketing.
    is_assumed: bool,
}

/// The kind of messages that the name of a column mentions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Medium {
    WhatsApp,
    Sms,
    Email,
}

impl Medium {
    /// `name` is a key. `is_wa` tells whether it begins with the abbreviation of WhatsApp.
    fn of(name: &str, is_wa: bool) -> Option<Self> {
        let is_sms = SMS.occurs_in(name);
        if is_sms && !name.contains("whatsapp") {
            Some(Self::Sms)
        } else if is_wa || WHATSAPP.occurs_in(name) {
            Some(Self::WhatsApp)
        } else {
            EMAIL.occurs_in(name).then_some(Self::Email)
        }
    }
}

/// What a cell says. Of several in a row, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Consent {
    /// A tag, a status or a flag marks the person as stopped. That it means these messages is a
    /// guess, so it stops only marketing.
    Stopped,
    /// The date of an opt-in, which lists keep after the person has opted out.
    Dated,
    /// A state such as `active`: no obstacle to a message, but no reason for an opt-out either.
    Probable,
    Given,
    /// An empty cell or `UNKNOWN` in an opt-in column. The list's source may just not know.
    Unanswered,
    /// As `NEVER_SUBSCRIBED`. Like `Unanswered`, it gives no permission, and takes none away.
    NeverAsked,
    Unclear,
    Denied,
}

impl Consent {
    /// Whether it stops marketing until the person says yes, without being a no.
    const fn is_open(self) -> bool {
        matches!(self, Self::Unanswered | Self::NeverAsked)
    }

    /// Returns the messages to which it says no.
    const fn refusal(self, is_for_marketing: bool) -> Option<OptOutScope> {
        match self {
            Self::Denied if !is_for_marketing => Some(OptOutScope::All),
            Self::Denied | Self::Stopped => Some(OptOutScope::Marketing),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// The column [`ANSWERS_COLUMN`], whose cells list several answers.
    Answers,
    OptIn,
    OptOut,
    /// As in `Unsubscribed at`.
    OptOutTime,
    Status,
    /// "Yes" probably forbids messages, as under `Blocked` or `WhatsApp_Opt_Out__c`.
    Stop,
    /// The name says nothing, but a cell may have a tag such as `Unsubscribed`.
    Other,
}

impl ConsentColumn {
    pub fn named(name: &str) -> Option<Self> {
        if name.len() > MAX_NAME_BYTES {
            return None;
        }
        // Salesforce puts `__` between a field's own name, its package and its suffix.
        let is_stop = || name.split("__").any(is_name_of_stop_flag);
        let (written, name, qualifiers) = (name, key(name), [&*MARKETING, &*QUALIFIERS]);
        let kind = if name.chars().eq(letters(ANSWERS_COLUMN)) {
            Kind::Answers
        } else if OPT_OUT.stands_among(&name, &qualifiers) {
            Kind::OptOut
        } else if OPT_OUT.stands_among(&name, &[&MARKETING, &QUALIFIERS, &TIMES]) {
            Kind::OptOutTime
        } else if OPT_IN.stands_among(&name, &qualifiers) {
            Kind::OptIn
        } else if STATUS.stands_among(&name, &qualifiers) {
            Kind::Status
        } else if is_stop() {
            Kind::Stop
        } else {
            return None;
        };
        Some(Self {
            kind,
            is_for_marketing: kind == Kind::Stop || MARKETING.occurs_in(&name),
            // No other word of a known name begins with these letters.
            medium: Medium::of(&name, name.starts_with("wa")),
            is_assumed: kind == Kind::Status && asks_about_messages(written),
        })
    }

    /// Returns a column whose name says nothing about consent, so that only its cells can.
    pub fn unknown(name: &str) -> Self {
        let first_word = name.split([' ', '_', '-', ':']).next().unwrap_or_default();
        Self {
            kind: Kind::Other,
            is_for_marketing: true,
            medium: Medium::of(&key(name), first_word.eq_ignore_ascii_case("wa")),
            is_assumed: asks_about_messages(name),
        }
    }

    /// Returns `None` if a column of a list has another purpose, so that its cells say nothing about
    /// consent. A `status` that the message shows, for example, is its subject.
    pub fn in_list(name: &str, has_other_use: bool, is_shown: bool) -> Option<Self> {
        let unknown = || {
            let is_name = ContactColumn::named(name).is_some_and(|it| it != ContactColumn::Label);
            (!has_other_use && !is_name).then(|| Self::unknown(name))
        };
        let column = Self::named(name).or_else(unknown)?;
        (column.is_certain() || !is_shown).then_some(column)
    }

    /// Returns the messages to which a cell says no.
    pub fn refusal(self, cell: &str) -> Option<OptOutScope> {
        self.read(cell)?.refusal(self.is_for_marketing)
    }

    /// Returns the yes or no of a cell under a name such as `Want offers?`. A cell that
    /// [`Self::read`] understands has none, so such a no is never a stop mark.
    pub fn assumed_answer(self, column: &str, cell: &str) -> Option<bool> {
        if !self.is_assumed || self.read(cell).is_some() {
            None
        } else if is_question(column) {
            first_answer(cell)
        } else {
            let is_count = cell.contains(char::is_numeric) && COUNTABLE.has(&key(column));
            yes_or_no(cell, &key(cell)).filter(|_| !is_count)
        }
    }

    /// Whether the name alone shows that the column is about consent.
    pub const fn is_certain(self) -> bool {
        !matches!(self.kind, Kind::Status | Kind::Stop | Kind::Other)
    }

    /// Whether the column asks for a yes. Only there can a plain no be the default of a tool.
    pub const fn is_opt_in(self) -> bool {
        matches!(self.kind, Kind::OptIn)
    }

    /// Whether this is [`ANSWERS_COLUMN`].
    pub const fn has_answers(self) -> bool {
        matches!(self.kind, Kind::Answers)
    }

    /// Returns `None` if the cell says nothing about consent.
    pub fn read(self, cell: &str) -> Option<Consent> {
        if self.kind == Kind::Other {
            let is_stopped = self.medium != Some(Medium::Email) && has_stop_mark(cell);
            return is_stopped.then_some(Consent::Stopped);
        }
        let (cell, word) = (cell.trim(), key(cell));
        // A date says when the answer was yes.
        let answer = yes_or_no(cell, &word).or_else(|| is_date(cell).then_some(true));
        Some(match self.kind {
            Kind::Answers => return None,
            Kind::Stop if answer == Some(false) || cell.is_empty() || is_null(cell) => {
                Consent::Probable
            }
            Kind::Stop => return is_ticked(cell, &word).then_some(Consent::Stopped),
            Kind::OptIn | Kind::Status if NEVER_ASKED.has(&word) => Consent::NeverAsked,
            _ if OPT_OUT.has(&word) => Consent::Denied,
            _ if SUBSCRIBED.has(&word) => Consent::Given,
            Kind::Status if ACTIVE.has(&word) => Consent::Probable,
            Kind::Status => return says_stop(cell).then_some(Consent::Stopped),
            Kind::OptIn if is_date(cell) => Consent::Dated,
            Kind::OptIn if answer == Some(true) || ACTIVE.has(&word) => Consent::Given,
            Kind::OptIn if answer == Some(false) || DECLINED.has(&word) => Consent::Denied,
            Kind::OptIn if MEDIA.stands_among(&word, &[&MEDIA]) => {
                return WHATSAPP.occurs_in(&word).then_some(Consent::Given);
            }
            Kind::OptIn if cell.is_empty() || word == "unknown" => Consent::Unanswered,
            // An `x` is a tick or a cross.
            Kind::OptIn => Consent::Unclear,
            // In a list of opt-outs, the time may only be unknown.
            Kind::OptOutTime if cell.is_empty() => Consent::Probable,
            _ if is_null(cell) => Consent::Probable,
            _ if is_ticked(cell, &word) => Consent::Denied,
            _ if answer == Some(false) || cell.is_empty() => Consent::Given,
            _ => Consent::Unclear,
        })
    }
}

/// Returns whether the name alone shows that a column is about consent.
pub fn is_consent(name: &str) -> bool {
    ConsentColumn::named(name).is_some_and(ConsentColumn::is_certain)
}

/// Returns whether a cell is a clear no in a column such as `Opt-in`, so that it is hardly its yes.
pub fn refuses_opt_in(column: &str, cell: &str) -> bool {
    ConsentColumn::named(column).is_some_and(|own| own.is_opt_in() && own.refusal(cell).is_some())
}

/// Returns whether a cell of any column, such as `Reason`, points to an opt-out.
pub(super) fn says_stop(cell: &str) -> bool {
    BLOCKED.has(&key(cell)) || has_stop_mark(cell)
}

/// Returns whether a cell begins with yes, as the answer `Yes, please` does.
pub(super) fn says_yes(cell: &str) -> bool {
    first_answer(cell) == Some(true)
}

/// Returns whether a cell begins with no, as the answer `No, thanks` does.
pub(super) fn says_no(cell: &str) -> bool {
    first_answer(cell) == Some(false)
}

/// Returns whether a cell is a no to marketing, given that the sender takes only those who say yes
/// in its column. In a column such as `Paid`, the no is only about its row.
pub fn declines_offers(column: &str, cell: &str) -> bool {
    says_no(cell) && (is_question(column) || names_offers(column))
}

/// Consent to email says nothing about WhatsApp, and under `Stop offers?` it is the no that agrees.
fn asks_about_messages(column: &str) -> bool {
    let name = key(column);
    let has = |words: &Words| words.occurs_in(&name);
    column.len() <= MAX_NAME_BYTES
        && (has(&CONTACTING) || has(&MARKETING) || has(&WHATSAPP))
        && Medium::of(&name, false) != Some(Medium::Email)
        && !(has(&STOPPING) || has(&OPT_OUT) || says_no(column))
        && !RECORDS.stands_among(&name, &[&MARKETING, &RECORDS, &QUALIFIERS, &CONTACTING])
}

/// Returns whether the name of a column mentions marketing, as `Want offers?` does.
fn names_offers(column: &str) -> bool {
    MARKETING.occurs_in(&key(column))
}

/// Returns whether a cell is a date in a column such as `Opted in at`. A batch does not obey such a
/// column, because its empty cells say nothing.
fn is_date_of_consent(column: &str, cell: &str) -> bool {
    column.len() <= MAX_NAME_BYTES
        && is_date(cell)
        && OPT_IN.stands_among(&key(column), &[&MARKETING, &QUALIFIERS, &TIMES])
}

/// Returns whether a cell would stop messages under a name such as `Blocked`. `word` is its key.
fn is_ticked(cell: &str, word: &str) -> bool {
    let is_yes = yes_or_no(cell, word).unwrap_or_else(|| is_date(cell));
    is_yes || word == "x" || OPT_OUT.has(word) || says_stop(cell)
}

fn first_answer(cell: &str) -> Option<bool> {
    let first_word = cell.split([' ', ',', '،']).next().unwrap_or_default();
    yes_or_no(first_word, &key(first_word))
}

/// `word` is the key of the cell.
pub(super) fn yes_or_no(cell: &str, word: &str) -> Option<bool> {
    match cell.trim_end_matches('\u{fe0f}') {
        "1" | "1.0" | "١" | "✓" | "✔" | "✅" | "☑" => Some(true),
        "0" | "0.0" | "٠" | "☐" => Some(false),
        _ if NO.has(word) => Some(false),
        _ => YES.has(word).then_some(true),
    }
}

/// The word must stand alone. The question "Send me offers (opt out at any time)" also contains
/// one, but its "yes" means the opposite.
fn is_name_of_stop_flag(name: &str) -> bool {
    let (name, qualifiers) = (key(name), [&*FIELDS, &*MARKETING, &*QUALIFIERS, &*TIMES]);
    OPT_OUT.stands_among(&name, &qualifiers) || BLOCKED.stands_among(&name, &qualifiers)
}

/// Returns whether a cell, or one of the tags in it, is a word such as `Unsubscribed`.
///
/// This runs for every cell that has no other use, so ids, dates and email addresses are skipped
/// before any letter is converted.
fn has_stop_mark(cell: &str) -> bool {
    let is_words = |item: &str| {
        (1..=MAX_MARK_BYTES).contains(&item.len())
            && !item.bytes().any(|it| it.is_ascii_digit() || it == b'@')
    };
    let is_mark = |word: &str| OPT_OUT.has(word) || STOP_MARKS.has(word);
    let tags = items(cell).filter(|tag| is_words(tag));
    tags.map(|tag| key(&tag)).any(|word| {
        let bare = AROUND_STOP_MARKS.trim(&word);
        is_mark(&word) || (bare.len() < word.len() && is_mark(bare))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stops_are_read_in_the_words_of_other_tools() {
        for (name, cell, is_stop) in [
            ("Fecha de baja", "2026-03-01", true),
            ("Abgemeldet am", "01.03.2026", true),
            ("Data de descadastro", "01/03/2026", true),
            ("Statut", "Désabonnée", true),
            ("Labels", "Unsubscribed ::: * myContacts", true),
            ("Fecha de baja", "", false),
            ("Correo", "desuscrito", false),
        ] {
            let column = ConsentColumn::named(name).unwrap_or(ConsentColumn::unknown(name));
            let stops = matches!(column.read(cell), Some(Consent::Stopped | Consent::Denied));
            assert_eq!(stops, is_stop, "{name}: {cell}");
        }
    }
}
