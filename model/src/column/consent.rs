//! Columns that say whether a person wants messages, as the exports of other tools have them.

use super::consent_words::{
    ACTIVE, DECLINED, MARKETING, MEDIA, NO, OPT_IN, OPT_OUT, PERHAPS_OPT_IN, PERHAPS_OPT_OUT,
    QUALIFIERS, STATUS, SUBSCRIBED, TIMES, WHATSAPP, YES,
};
use super::date::{is_date, is_null};
use super::key;

/// A longer name is no label or question of a form. Each JSON row can have new names to search.
const MAX_NAME_BYTES: usize = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsentColumn {
    kind: Kind,
    /// Whether the column says nothing about service messages.
    pub is_for_marketing: bool,
    pub medium: Option<Medium>,
}

/// The kind of messages that the name of a column mentions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Medium {
    WhatsApp,
    Sms,
    Email,
}

impl Medium {
    fn of(name: &str) -> Option<Self> {
        let is_sms = name.contains("sms") || name.contains("text");
        if is_sms && !name.contains("whatsapp") {
            Some(Self::Sms)
        } else if WHATSAPP.occurs_in(name) || name.starts_with("wa") {
            Some(Self::WhatsApp)
        } else {
            name.contains("mail").then_some(Self::Email)
        }
    }
}

/// What a cell says. Of several in a row, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Consent {
    /// The cell may be a refusal, or be about something else, such as emails.
    Doubted,
    /// The date of an opt-in, which lists keep after the person has opted out.
    Dated,
    /// A state such as `active`: no obstacle to a message, but no reason for an opt-out either.
    Probable,
    Given,
    Unclear,
    Denied,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    OptIn,
    OptOut,
    /// As in `Unsubscribed at`.
    OptOutTime,
    Status,
    PerhapsOptIn,
    PerhapsOptOut,
}

impl ConsentColumn {
    pub fn named(name: &str) -> Option<Self> {
        if name.len() > MAX_NAME_BYTES {
            return None;
        }
        let (name, qualifiers) = (key(name), [&*MARKETING, &*QUALIFIERS]);
        let kind = if OPT_OUT.stands_among(&name, &qualifiers) {
            Kind::OptOut
        } else if OPT_OUT.stands_among(&name, &[&MARKETING, &QUALIFIERS, &TIMES]) {
            Kind::OptOutTime
        } else if OPT_IN.stands_among(&name, &qualifiers) {
            Kind::OptIn
        } else if STATUS.stands_among(&name, &qualifiers) {
            Kind::Status
        } else if OPT_OUT.occurs_in(&name) || PERHAPS_OPT_OUT.occurs_in(&name) {
            Kind::PerhapsOptOut
        } else if OPT_IN.occurs_in(&name) || PERHAPS_OPT_IN.occurs_in(&name) {
            Kind::PerhapsOptIn
        } else {
            return None;
        };
        Some(Self {
            kind,
            is_for_marketing: MARKETING.occurs_in(&name),
            medium: Medium::of(&name),
        })
    }

    /// Whether the name alone shows that the column is about consent.
    pub const fn is_certain(self) -> bool {
        matches!(self.kind, Kind::OptIn | Kind::OptOut | Kind::OptOutTime)
    }

    /// Returns `None` if the cell says nothing about consent.
    pub fn read(self, cell: &str) -> Option<Consent> {
        let (cell, word) = (cell.trim(), key(cell));
        let answer = answer(cell, &word);
        Some(match self.kind {
            Kind::PerhapsOptIn if answer == Some(false) => Consent::Doubted,
            Kind::PerhapsOptOut if answer == Some(true) || word == "x" => Consent::Doubted,
            Kind::PerhapsOptIn | Kind::PerhapsOptOut => {
                return OPT_OUT.has(&word).then_some(Consent::Doubted);
            }
            _ if OPT_OUT.has(&word) => Consent::Denied,
            _ if SUBSCRIBED.has(&word) => Consent::Given,
            Kind::Status if ACTIVE.has(&word) => Consent::Probable,
            Kind::Status => {
                let is_doubted = PERHAPS_OPT_OUT.has(&word) || OPT_OUT.occurs_in(&word);
                return is_doubted.then_some(Consent::Doubted);
            }
            Kind::OptIn if is_date(cell) => Consent::Dated,
            Kind::OptIn if answer == Some(true) || ACTIVE.has(&word) => Consent::Given,
            Kind::OptIn if answer == Some(false) || DECLINED.has(&word) => Consent::Denied,
            Kind::OptIn if MEDIA.stands_among(&word, &[&MEDIA]) => {
                if WHATSAPP.occurs_in(&word) {
                    Consent::Given
                } else {
                    Consent::Doubted
                }
            }
            // An `x` is a tick or a cross, and an empty cell a refusal or a question never asked.
            Kind::OptIn => Consent::Unclear,
            // In a list of opt-outs, the time may only be unknown.
            Kind::OptOutTime if cell.is_empty() => Consent::Probable,
            _ if is_null(cell) => Consent::Probable,
            _ if answer == Some(true) || word == "x" || PERHAPS_OPT_OUT.has(&word) => {
                Consent::Denied
            }
            _ if answer == Some(false) || cell.is_empty() => Consent::Given,
            Kind::OptOut | Kind::OptOutTime => Consent::Unclear,
        })
    }
}

/// Reads yes or no. A date says when the answer was yes.
fn answer(cell: &str, word: &str) -> Option<bool> {
    match cell.trim_end_matches('\u{fe0f}') {
        "1" | "1.0" | "١" | "✓" | "✔" | "✅" | "☑" => Some(true),
        "0" | "0.0" | "٠" | "☐" => Some(false),
        _ if NO.has(word) => Some(false),
        _ => (YES.has(word) || is_date(cell)).then_some(true),
    }
}

/// Returns whether a cell of any column, such as `Reason`, points to an opt-out.
pub fn says_stop(cell: &str) -> bool {
    let word = key(cell);
    OPT_OUT.has(&word) || PERHAPS_OPT_OUT.has(&word)
}
