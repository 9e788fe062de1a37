//! Names the conditions of a batch that keep a contact out of it.

use super::BatchRecord;
use crate::contacts::Contact;
use crate::contacts::column::{Condition, Filter, Operator};

impl BatchRecord {
    /// Looks at the filters of the sources that have the contact. The conditions with `=` of one
    /// column are alternatives, so they fail together.
    pub fn unmet_conditions(&self, contact: &Contact) -> Vec<Condition> {
        let (mut parts, mut unmet) = (self.checked_parts(), Vec::new());
        parts.retain(|part| part.audience.includes(contact));
        for (only, order) in parts.iter().flat_map(|part| &part.filters) {
            for condition in only {
                let mut choices = only.clone();
                choices.retain(|other| match (condition.operator, other.operator) {
                    (Operator::Is, Operator::Is) => other.is_about(&condition.column),
                    _ => other == condition,
                });
                let is_met = Filter::new(&choices, *order).takes(contact.cells());
                if !is_met && !unmet.contains(condition) {
                    unmet.push(condition.clone());
                }
            }
        }
        unmet
    }
}
