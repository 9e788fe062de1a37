//! A row as [`judge`](super::judge) takes it, and the purposes for which it can be judged.

use super::{AskedColumns, Consent, ConsentColumn};
use crate::contacts::column::{Condition, Filter};
use crate::message::Purpose;
use crate::opt_outs::suppression::OptOutScope;

/// The people whom a list is meant to have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Wanted {
    #[default]
    ForMarketing,
    ForService,
    /// Everybody, because a contact stores its answers.
    Contacts,
    OptedOut,
}

#[derive(Clone, Copy, Debug)]
pub struct Cell<'r> {
    pub column: &'r str,
    /// Without spaces around it.
    pub text: &'r str,
    /// `None` if the column has another purpose, so that its cells say nothing about consent.
    pub kind: Option<ConsentColumn>,
    /// Whether the message shows this text.
    pub is_shown: bool,
    /// The values that mean yes, if the sender has declared this column to be one of consent.
    pub declared_yes: &'r [String],
}

#[derive(Clone, Copy, Debug)]
pub struct Row<'a, 'r> {
    pub cells: &'a [Cell<'r>],
    /// The sender's filter, whose conditions with `=` also say what a cell means.
    pub only: &'a Filter,
    /// What the account's imports have decided. A campaign's own list has none of that.
    pub asked: &'a AskedColumns,
    /// The filter's own result. The caller asks for it, because the filter counts what it sees.
    pub is_in_filter: bool,
    /// Whether the list is one of Zajil's own exports.
    pub is_export: bool,
    /// For a row of an earlier batch: what the person's other rows there said no to.
    pub earlier_no: Option<OptOutScope>,
}

impl Wanted {
    pub const fn for_purpose(purpose: Purpose) -> Self {
        match purpose {
            Purpose::Marketing => Self::ForMarketing,
            _ => Self::ForService,
        }
    }

    pub const fn is_for_batch(self) -> bool {
        matches!(self, Self::ForMarketing | Self::ForService)
    }

    pub const fn is_opted_out(self) -> bool {
        matches!(self, Self::OptedOut)
    }

    pub const fn obeys_guesses(self) -> bool {
        matches!(self, Self::ForMarketing | Self::Contacts)
    }

    /// Returns what a cell's consent means for these people. A guess stops only marketing.
    pub const fn effect(self, consent: Consent) -> Option<Consent> {
        match (consent, self) {
            (Consent::Stopped, _) if self.obeys_guesses() => Some(Consent::Denied),
            (Consent::Stopped, Self::ForService) => None,
            (_, Self::OptedOut) if consent.is_open() => Some(Consent::Unclear),
            _ => Some(consent),
        }
    }
}

impl<'r> Cell<'r> {
    /// Returns a cell that no message shows, in a column that the sender has not declared.
    pub const fn plain(column: &'r str, text: &'r str, kind: Option<ConsentColumn>) -> Self {
        Self {
            column,
            text,
            kind,
            is_shown: false,
            declared_yes: &[],
        }
    }
}

impl<'a, 'r> Row<'a, 'r> {
    pub const fn new(cells: &'a [Cell<'r>], only: &'a Filter, is_in_filter: bool) -> Self {
        Self {
            cells,
            only,
            asked: AskedColumns::NONE,
            is_in_filter,
            is_export: false,
            earlier_no: None,
        }
    }

    /// Whether the filter has `COLUMN=*`, which says that a column is not about consent.
    pub(super) fn is_ignored(&self, column: &str) -> bool {
        self.only.choices(column).any(Condition::takes_any_value)
    }
}
