//! Drafts that version 0.5 has stored.

use zajil_actors::batch::{BatchRecord, Progress};
use zajil_model::batch::audience::Audience;

/// Whether a filter may have left out rows of a list. Such rows were counted only as suppressed.
pub(super) fn may_have_filtered(old: &BatchRecord, audience: &Audience, rows: &Progress) -> bool {
    !old.text.only.is_empty() && audience.is_empty() && rows.suppressed > 0
}
