//! What a batch lacks if an earlier version has stored it.

use super::BatchRecord;
use super::audience::{FilteredAudience, Inherited};
use super::auto_pause::PauseRule;

impl BatchRecord {
    /// Whether a copy or an edit has begun without an order, as those of version 0.6 do.
    pub fn lacks_order(&self) -> bool {
        let is_unfinished = self.has_partial_copy() || self.replaces().is_some();
        let is_explained = self.order.is_some() || self.copy_failure.is_some();
        is_unfinished && !is_explained && !self.life.state.is_ended()
    }

    /// Whether version 0.8 or earlier has paused the batch because its contacts had changed.
    pub fn is_paused_by_values(&self) -> bool {
        self.pause_cause.map(|cause| cause.shown_rule()) == Some(PauseRule::ValuesChanged)
    }

    /// Whether version 0.5 or earlier has stored the batch, and it has yet to take its template.
    pub fn lacks_review(&self) -> bool {
        let chosen = self.text.channel_template.as_ref();
        chosen.is_some_and(|chosen| chosen.review.versions.is_empty())
    }
}

impl Inherited {
    /// Returns `parts`, and the sources that version 0.5 has stored, which have no filter.
    pub fn all_parts(&self) -> Vec<FilteredAudience> {
        let (mut parts, mut rest) = (self.parts.clone(), self.audience.clone());
        for FilteredAudience { audience, .. } in &parts {
            rest.groups.retain(|group| !audience.groups.contains(group));
            rest.batches.retain(|rows| !audience.batches.contains(rows));
            rest.all_contacts &= !audience.all_contacts;
        }
        parts.extend((!rest.is_empty()).then(|| rest.into()));
        parts
    }
}
