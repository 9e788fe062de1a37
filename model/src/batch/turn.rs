//! Judges a row of a batch by what is known of its person now.
//!
//! An instance asks for this verdict shortly before a row leaves, so no change of a contact has to
//! find the rows that it concerns. The [check](super::check) of a whole batch uses the same rule.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::BatchRecord;
use super::audience::{Audience, SourceKind};
use crate::contacts::Contact;
use crate::contacts::column::consent::StoredConsent;
use crate::contacts::column::{Filter, Fit};
use crate::message::refusal::Reason;
use crate::message::{Payload, Purpose};

pub mod brake;

/// Fewer invalid rows among many skipped ones are mistakes in single contacts, and not in an import.
const MIN_BROKEN_ROWS: u64 = 3;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum RowVerdict {
    #[default]
    Send,
    SendChanged(Arc<ChangedText>),
    Skip(Reason),
    /// The row is skipped, unless so many rows are suspect that the [`brake`] holds them back.
    Suspect(Suspicion),
}

/// A reason to skip a row that can also come from a mistake, or from an import that is not finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Suspicion {
    LeftGroups,
    Deleted,
    InvalidValues,
    /// The contact fails the filter only by cells that the filter or the message cannot use.
    BrokenCell,
    /// Whether the contact meets the filter depends on how a date or a number is read.
    UnclearCell,
    /// Retention has deleted the message whose outcome has brought the person into the audience.
    LostOutcome,
}

/// What a row sends in place of the text with which it was stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedText {
    #[serde(rename = "p")]
    pub payload: Payload,
    #[serde(rename = "tok")]
    pub has_token: bool,
    /// The values of the contact, by the names of their columns.
    #[serde(rename = "c")]
    pub cells: Vec<(String, String)>,
}

#[derive(Debug, Default)]
pub struct RowFacts<'a> {
    /// `None` for a row of an uploaded list.
    pub source: Option<SourceKind>,
    /// The contact that has the phone number of the row.
    pub contact: Option<&'a Contact>,
    /// The contacts of the person's other phone numbers.
    pub linked: &'a [Option<Contact>],
    pub history: History,
    pub text: CurrentText,
}

/// What the person's other messages say about a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct History {
    pub outcome: EarlierOutcome,
    /// Whether the batch excludes an outcome that the person has.
    pub is_excluded: bool,
    /// See [`is_overtaken`](super::auto_retry::is_overtaken).
    pub is_overtaken: bool,
}

/// Whether a person has an outcome that the audience asks for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EarlierOutcome {
    Wanted,
    Other,
    /// No message of the person is stored in the earlier batches.
    #[default]
    Missing,
}

/// What the values of its contact make of a row now.
#[derive(Clone, Debug, Default)]
pub enum CurrentText {
    #[default]
    Same,
    Changed(Arc<ChangedText>),
    Invalid,
}

/// The verdicts on some rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub rows: u64,
    pub to_send: u64,
    /// Includes deleted contacts.
    pub left_groups: u64,
    pub invalid: u64,
    pub unclear: u64,
    pub lost_outcomes: u64,
}

/// The definition of a batch, prepared to judge many rows. The default lets every row leave.
#[derive(Debug, Default)]
pub struct RowRules {
    /// The sources, each with its filters.
    parts: Vec<(Audience, Vec<Filter>)>,
    audience: Audience,
    exclude: Audience,
    /// `None` if the batch has nothing to do with contacts.
    contacts: Option<ContactRules>,
}

#[derive(Debug)]
struct ContactRules {
    consent: StoredConsent,
    filter: Filter,
    purpose: Purpose,
    /// Whether an earlier batch of the audience was sent to contacts.
    is_follow_up: bool,
}

impl RowRules {
    pub fn of(record: &BatchRecord) -> Self {
        if !record.is_checked() {
            return Self::default();
        }
        let parts = record.checked_parts().into_iter().map(|part| {
            let filters = part.filters.iter();
            let filters = filters.map(|(only, order)| Filter::new(only, *order));
            (part.audience, filters.collect())
        });
        Self {
            parts: parts.collect(),
            audience: record.checked_audience(),
            exclude: record.checked_exclusions(),
            contacts: None,
        }
    }

    /// `columns` are those of the account's contacts. `is_follow_up` says whether an earlier batch of
    /// the audience was sent to contacts.
    pub fn obey_contacts(
        &mut self,
        record: &BatchRecord,
        (columns, consent): (&[&str], StoredConsent),
        is_follow_up: bool,
    ) {
        let mut filter = record.text.filter();
        filter.note_columns(columns);
        self.contacts = Some(ContactRules {
            consent,
            filter,
            purpose: record.text.purpose(),
            is_follow_up,
        });
    }

    pub const fn audience(&self) -> &Audience {
        &self.audience
    }

    pub const fn exclude(&self) -> &Audience {
        &self.exclude
    }

    pub fn judge(&mut self, row: RowFacts<'_>) -> RowVerdict {
        let mut contacts = row.contact.into_iter().chain(row.linked.iter().flatten());
        if row.history.is_excluded || contacts.any(|contact| self.exclude.includes(contact)) {
            return RowVerdict::Skip(Reason::Excluded);
        }
        if let Some(verdict) = row.source.and_then(|kind| self.why_not_member(kind, &row)) {
            return verdict;
        }
        if self.is_declined(&row) {
            return RowVerdict::Skip(Reason::NoConsent);
        }
        match row.text {
            _ if row.history.is_overtaken => RowVerdict::Skip(Reason::NewerMarketing),
            CurrentText::Same => RowVerdict::Send,
            CurrentText::Changed(text) => RowVerdict::SendChanged(text),
            CurrentText::Invalid => RowVerdict::Suspect(Suspicion::InvalidValues),
        }
    }

    fn why_not_member(&mut self, kind: SourceKind, row: &RowFacts<'_>) -> Option<RowVerdict> {
        let obeys_contact = kind.is_contact() && self.contacts.is_some();
        if obeys_contact && row.contact.is_none() {
            return Some(RowVerdict::Suspect(Suspicion::Deleted));
        }
        let can_end = self
            .audience
            .batches
            .iter()
            .any(|rows| rows.outcome.is_temporary());
        let has_outcome = match row.history.outcome {
            EarlierOutcome::Wanted => true,
            EarlierOutcome::Other => false,
            // Whoever has read or answered a message still has, when retention has deleted it.
            EarlierOutcome::Missing => kind != SourceKind::Group && !can_end,
        };
        let (mut best, mut is_broken) = (None, false);
        for (sources, filters) in &mut self.parts {
            let by_outcome = has_outcome && !sources.batches.is_empty();
            let fit = match row.contact {
                // The cells of an earlier list never change.
                _ if by_outcome && !obeys_contact => Some(Fit::Yes),
                Some(contact) if by_outcome || sources.includes(contact) => {
                    let fits = filters
                        .iter_mut()
                        .map(|filter| filter.judge(contact.cells()));
                    let fit = fits.min().unwrap_or(Fit::Yes);
                    is_broken |= fit == Fit::No && has_broken_cell(filters, contact, &row.text);
                    Some(fit)
                }
                _ => None,
            };
            best = best.max(fit);
        }
        Some(match (best, kind) {
            (Some(Fit::Yes), _) => return None,
            (Some(Fit::No), _) if obeys_contact && is_broken => {
                RowVerdict::Suspect(Suspicion::BrokenCell)
            }
            (Some(Fit::No), _) if obeys_contact => RowVerdict::Skip(Reason::NotInFilter),
            (Some(Fit::Unclear), _) => RowVerdict::Suspect(Suspicion::UnclearCell),
            _ if !self.audience.can_lose(kind) => return None,
            (_, SourceKind::Group) => RowVerdict::Suspect(Suspicion::LeftGroups),
            _ if row.history.outcome == EarlierOutcome::Missing => {
                RowVerdict::Suspect(Suspicion::LostOutcome)
            }
            _ => RowVerdict::Skip(Reason::OutcomeChanged),
        })
    }

    /// The row of a list has its own columns of consent, unless its person is in the audience too.
    fn is_declined(&self, row: &RowFacts<'_>) -> bool {
        let (Some(rules), Some(contact)) = (&self.contacts, row.contact) else {
            return false;
        };
        let is_asked = self.audience.includes(contact)
            || row
                .source
                .is_some_and(|kind| kind.is_contact() || rules.is_follow_up);
        is_asked && !rules.consent.agrees(contact, &rules.filter, rules.purpose)
    }
}

impl RowVerdict {
    pub const fn reason_to_skip(&self) -> Option<Reason> {
        Some(match self {
            Self::Send | Self::SendChanged(_) => return None,
            Self::Skip(reason) => *reason,
            Self::Suspect(Suspicion::LeftGroups) => Reason::LeftGroup,
            Self::Suspect(Suspicion::Deleted) => Reason::ContactDeleted,
            Self::Suspect(Suspicion::InvalidValues) => Reason::InvalidValues,
            Self::Suspect(Suspicion::BrokenCell | Suspicion::UnclearCell) => Reason::NotInFilter,
            Self::Suspect(Suspicion::LostOutcome) => Reason::OutcomeChanged,
        })
    }

    pub const fn is_suspect(&self) -> bool {
        matches!(self, Self::Suspect(_))
    }
}

impl Tally {
    pub const fn add(&mut self, verdict: &RowVerdict) {
        self.rows += 1;
        match verdict {
            RowVerdict::Send | RowVerdict::SendChanged(_) => self.to_send += 1,
            RowVerdict::Skip(_) => {}
            RowVerdict::Suspect(Suspicion::LeftGroups | Suspicion::Deleted) => {
                self.left_groups += 1;
            }
            RowVerdict::Suspect(Suspicion::InvalidValues | Suspicion::BrokenCell) => {
                self.invalid += 1
            }
            RowVerdict::Suspect(Suspicion::UnclearCell) => self.unclear += 1,
            RowVerdict::Suspect(Suspicion::LostOutcome) => self.lost_outcomes += 1,
        }
    }

    pub const fn suspects(&self) -> u64 {
        self.left_groups + self.invalid + self.unclear + self.lost_outcomes
    }

    /// Rows that are skipped anyway do not show that the values of the others are intact.
    pub const fn is_mostly_suspect(&self) -> bool {
        let is_broken = self.invalid >= MIN_BROKEN_ROWS && self.invalid > self.to_send;
        self.suspects() * 2 > self.rows || is_broken
    }
}

/// An empty cell is an ordinary value, unless the message needs one.
fn has_broken_cell(filters: &mut [Filter], contact: &Contact, text: &CurrentText) -> bool {
    let (cells, lacks_value) = (
        Vec::from_iter(contact.cells()),
        matches!(text, CurrentText::Invalid),
    );
    filters
        .iter_mut()
        .all(|filter| filter.fits_where_comparable(&cells, lacks_value))
}
