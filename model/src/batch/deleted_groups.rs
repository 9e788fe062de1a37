//! Remembers that a group was deleted while a draft named it.
//!
//! The id of a group can be used again, so the present members do not show that. A draft that
//! started anyway could skip its own recipients, or reach the people whom it was meant to exclude.

use serde::{Deserialize, Serialize};

use crate::id::BatchId;
use crate::problem::{self, Problem};

/// One group of each kind is enough, because a change replaces a whole audience or exclusion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedGroups {
    /// A group of the audience, or one that the draft has inherited with its audience.
    pub of_audience: Option<i64>,
    pub of_exclusion: Option<i64>,
}

impl DeletedGroups {
    pub const fn is_empty(&self) -> bool {
        self.of_audience.is_none() && self.of_exclusion.is_none()
    }

    /// Returns why the draft cannot start.
    pub fn refusal(self, draft: BatchId) -> Option<Problem> {
        let of_audience = |group| problem::audience_group_deleted(draft, group);
        let of_exclusion = |group| problem::excluded_group_deleted(draft, group);
        let refusal = self.of_audience.map(of_audience);
        refusal.or_else(|| self.of_exclusion.map(of_exclusion))
    }
}
