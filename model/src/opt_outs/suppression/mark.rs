//! The entry for a status or tag such as `Blocked`. It is a guess, so it stops only marketing.
//!
//! The request names the columns in its reason. Memory has only a digest of them, which is enough to
//! tell whether a batch overrides all of them.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::packed::SECOND;
use super::{Obstacle, OptOutRequest, Wish};
use crate::batch::audience::SourceKind;
use crate::contacts::column::Condition;
use crate::contacts::column::consent::Answers;
use crate::people::address::{Address, fnv1a};
use crate::time::Timestamp;

/// The source of the requests.
const CONTACT: &str = "contact";

/// The columns of a filter that override marks in any combination. A further one overrides only a
/// mark that stands alone, because each doubles the digests to compare.
const COMBINED_COLUMNS: usize = 8;

/// The second of the latest change, plus one more than the digest of the columns while there are any.
/// Of two, the greater counts. In this form, it needs less memory than the opt-out of an import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Mark(pub(super) u64);

/// The digests of the marks that the rows of a batch pass.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarkOverride(Vec<u16>);

impl Mark {
    pub(super) fn of(request: &OptOutRequest) -> Self {
        let marks = Answers::parse(request.reason.as_deref().unwrap_or_default());
        Self::new(&marks, request.at)
    }

    /// Returns the mark that replaces this one, even if a clock was ahead.
    #[must_use]
    pub fn next(self, marks: &Answers, now: Timestamp) -> Self {
        Self::new(marks, now.max(self.at() + Duration::from_secs(1)))
    }

    pub fn request(self, person: &Address, marks: &Answers) -> OptOutRequest {
        OptOutRequest {
            recipient: person.clone(),
            wish: Wish::Mark,
            at: self.at(),
            source: CONTACT.to_owned(),
            reason: (!marks.is_empty()).then(|| marks.clone().into()),
            is_copy: false,
        }
    }

    /// Returns `None` if no column is marked.
    pub(super) fn digest(self) -> Option<u16> {
        (self.0 % SECOND).checked_sub(1).map(|digest| digest as u16)
    }

    fn new(marks: &Answers, at: Timestamp) -> Self {
        let digests = marks.mark_columns().map(digest);
        let all = digests.reduce(|all, one| all ^ one);
        Self(at.as_seconds().unsigned_abs() * SECOND + all.map_or(0, |all| u64::from(all) + 1))
    }

    const fn at(self) -> Timestamp {
        Timestamp::from_seconds((self.0 / SECOND).cast_signed())
    }
}

impl MarkOverride {
    pub const NONE: &Self = &Self(Vec::new());

    pub fn of(only: &[Condition]) -> Self {
        let mut all = Vec::new();
        for column in only.iter().filter_map(Condition::overridden_column) {
            let own = digest(&column);
            if !all.contains(&own) {
                if all.len() < (1 << COMBINED_COLUMNS) - 1 {
                    all.extend(Vec::from_iter(all.iter().map(|others| others ^ own)));
                }
                all.push(own);
            }
        }
        Self(all)
    }

    /// Only the row of a contact overrides a mark.
    pub fn for_row(&self, source: Option<SourceKind>) -> &Self {
        if source.is_some_and(SourceKind::is_contact) {
            self
        } else {
            Self::NONE
        }
    }

    pub fn obeys(&self, obstacle: Obstacle) -> bool {
        !matches!(obstacle, Obstacle::Mark(digest) if self.0.contains(&digest))
    }
}

/// The row of a contact is also judged by that contact, so two names with one digest do no harm.
fn digest(column: &str) -> u16 {
    (fnv1a(column.as_bytes()) % u64::from(u16::MAX)) as u16
}
