//! The columns that gave an answer, so that a decision about one column takes back only its own no.

use std::collections::BTreeMap;

use super::answer::mark_name;

/// Few accounts have more than two sources for one question. A further column counts as unrecorded,
/// so no decision takes back its no without a confirmation.
const MAX_ORIGINS: usize = 4;

/// Stands for the columns whose names are not known.
const UNRECORDED: &str = "";

/// Stands for unrecorded columns of which the sender has confirmed that none is a decided one.
const CONFIRMED: &str = "0";

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub(super) enum Given {
        Yes => "yes",
        /// A plain no in an opt-in column, which may be the default of a tool.
        No => "no",
        /// A no after a yes in the same column, or a word such as `unsubscribed`.
        FirmNo => "firm no",
    }
}

/// What each column has said, by the letters of its name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Origins(BTreeMap<String, Given>);

impl Origins {
    pub(super) const NONE: Self = Self(BTreeMap::new());

    pub(super) fn of(column: &str, given: Given) -> Self {
        Self(BTreeMap::from([(mark_name(column), given)]))
    }

    pub(super) fn unrecorded(given: Given) -> Self {
        Self::of(UNRECORDED, given)
    }

    /// Reads the part after the `@` of a stored origin. What it cannot read counts as a firm no.
    pub(super) fn add_stored(&mut self, text: &str) {
        let (column, label) = text.split_once('=').unwrap_or_default();
        let given = Given::of_label(label.trim()).unwrap_or(Given::FirmNo);
        self.0.insert(mark_name(column), given);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, Given)> {
        self.0.iter().map(|(name, given)| (name.as_str(), *given))
    }

    pub(super) fn has_no(&self) -> bool {
        self.0.values().any(|given| *given != Given::Yes)
    }

    /// Whether the only no is a plain one whose column is not recorded.
    pub(super) fn has_only_unrecorded_no(&self) -> bool {
        let noes = self.iter().filter(|(_, given)| *given != Given::Yes);
        noes.eq([(UNRECORDED, Given::No)])
    }

    /// Whether a yes may have come from any column, also from one that now says no.
    pub(super) fn has_unrecorded_yes(&self) -> bool {
        self.0.get(UNRECORDED) == Some(&Given::Yes)
    }

    pub(super) fn confirm_unrecorded_yes(&mut self) {
        if self.has_unrecorded_yes() {
            self.0.remove(UNRECORDED);
            self.0.insert(CONFIRMED.to_owned(), Given::Yes);
        }
    }

    /// Makes each no firm that follows a yes or a firm no in its column.
    pub(super) fn follow(&mut self, earlier: &Self) {
        for (column, given) in &mut self.0 {
            let is_firm = earlier
                .0
                .get(column)
                .is_some_and(|before| *before != Given::No);
            if *given == Given::No && is_firm {
                *given = Given::FirmNo;
            }
        }
    }

    #[must_use]
    pub(super) fn merged(mut self, later: &Self) -> Self {
        let mut later = later.clone();
        later.follow(&self);
        for (mut column, given) in later.0 {
            if self.0.len() >= MAX_ORIGINS && !self.0.contains_key(&column) {
                UNRECORDED.clone_into(&mut column);
            }
            let known = self.0.entry(column).or_insert(given);
            *known = given.max(*known);
        }
        self
    }

    /// Returns what is left when a yes has lifted the no. The next no in these columns is firm.
    #[must_use]
    pub(super) fn lifted(&self) -> Self {
        let is_kept = |(column, given): &(&str, Given)| {
            *given == Given::Yes || (*given == Given::FirmNo && *column != UNRECORDED)
        };
        let kept = self.iter().filter(is_kept);
        Self(BTreeMap::from_iter(
            kept.map(|(column, _)| (column.to_owned(), Given::Yes)),
        ))
    }

    /// Removes the plain noes of the chosen columns, and returns them.
    pub(super) fn take_noes(&mut self, is_chosen: &dyn Fn(&str) -> bool) -> Self {
        let is_taken =
            |column: &String, given: &mut Given| *given == Given::No && is_chosen(column);
        Self(self.0.extract_if(.., is_taken).collect())
    }
}
