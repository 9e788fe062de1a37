//! Counts the rows that a batch has received, by what became of them.

use serde::{Deserialize, Serialize};

use super::cohort::UsedLanguages;
use super::order::Bookmark;
use crate::id::MessageId;

/// Progress of the upload of a batch, in rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// Processed rows, whatever their result. Also the number of the next row.
    pub rows_received: u64,
    /// Rows that became messages.
    #[serde(rename = "taken")]
    pub accepted: u64,
    /// Rows whose recipient the batch excludes.
    #[serde(default)]
    pub excluded: u64,
    /// Whether one of those came from a list.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_excluded_list: bool,
    /// Rows whose recipient occurred in an earlier row.
    pub duplicates: u64,
    /// Rows whose recipient opted out.
    pub suppressed: u64,
    /// Those of `suppressed` that do not meet the filter.
    #[serde(default)]
    pub not_in_filter: u64,
    /// Whether one of those came from a list, which cannot be read again as an audience can.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_filtered_list: bool,
    /// Those of `suppressed` that lack consent by their own cells. Stored from format 8 on.
    #[serde(default)]
    pub without_consent: u64,
    /// Those of `suppressed` for whose person another row says no.
    #[serde(default)]
    pub overruled: u64,
    /// Those of `accepted` whose message was skipped, because a later block said no for its person.
    #[serde(default)]
    pub withdrawn: u64,
    /// Those of `rows_received` that were given to rows that version 0.8 has renewed.
    /// Stored from format 8 on.
    #[serde(default)]
    pub renewed: u64,
    /// Rows with errors.
    pub refused: u64,
    /// In a retry: the last message of the other batch that was copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied: Option<MessageId>,
    /// How far the last copy has read its sources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bookmark: Option<Bookmark>,
    #[serde(default, skip_serializing_if = "UsedLanguages::is_empty")]
    pub languages: UsedLanguages,
}

crate::listed_enum! {
    /// Why a row without errors became no message.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum LeftOut {
        Duplicate => "duplicate",
        Excluded => "excluded",
        NotInFilter => "not_in_filter",
        NoConsent => "no_consent",
        NeverAsked => "never_asked",
        OptedOut => "opted_out",
    }
}

impl Progress {
    /// Returns the counts that the rows would have if they had arrived in one block.
    #[must_use]
    pub const fn without_withdrawn(self) -> Self {
        Self {
            accepted: self.accepted.saturating_sub(self.withdrawn),
            suppressed: self.suppressed + self.withdrawn,
            overruled: self.overruled + self.withdrawn,
            withdrawn: 0,
            ..self
        }
    }

    /// Returns the rows that lack consent, whichever row of their person says so.
    pub const fn no_consent(&self) -> u64 {
        self.without_consent + self.overruled + self.withdrawn
    }

    pub const fn leave_out(&mut self, why: LeftOut, is_from_list: bool) {
        self.suppressed += !matches!(why, LeftOut::Duplicate | LeftOut::Excluded) as u64;
        match why {
            LeftOut::Duplicate => self.duplicates += 1,
            LeftOut::Excluded => {
                self.excluded += 1;
                self.has_excluded_list |= is_from_list;
            }
            LeftOut::NotInFilter => {
                self.not_in_filter += 1;
                self.has_filtered_list |= is_from_list;
            }
            LeftOut::NoConsent | LeftOut::NeverAsked => self.without_consent += 1,
            LeftOut::OptedOut => {}
        }
    }

    pub const fn overrule(&mut self) {
        self.suppressed += 1;
        self.overruled += 1;
    }
}
