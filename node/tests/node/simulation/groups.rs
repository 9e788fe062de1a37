//! Tells the ledger who belongs to which group, and so whom a batch must skip, or may skip.

use std::collections::BTreeSet;

use serde_json::Value;
use zajil_model::batch::audience::SourceKind;

use super::choices::text;
use super::ledger::{Barrier, Row};
use super::world::World;

/// Pairs of a person and one of their groups.
pub(super) type Memberships = BTreeSet<(String, String)>;

impl World {
    /// Notes who has joined or left a group since the last call.
    pub(super) fn read_groups(&self) {
        let mut now = Memberships::new();
        for contact in self.list("/contacts?per_page=100") {
            let groups = contact["group_ids"].as_array().unwrap().iter();
            now.extend(groups.map(|group| (text(&contact["phone_number"]), text(group))));
        }
        let ledger = &mut *self.ledger.lock();
        let left = ledger.members.difference(&now);
        ledger
            .leavers
            .extend(left.map(|(person, _)| person.clone()));
        ledger
            .joiners
            .extend(now.iter().map(|(person, _)| person.clone()));
        ledger.members = now;
    }

    /// Returns the rows that a batch in this state must not send if it begins to send now.
    pub(super) fn unwanted_rows(&self, id: &str, state: &str) -> Vec<Barrier> {
        let batch = self.get(&format!("/batches/{id}"));
        if batch["state"] != state {
            return Vec::new();
        }
        let members = self.ledger.lock().members.clone();
        let is_in = |person: &str, audience: &Value| {
            let mut groups = audience["group_ids"].as_array().into_iter().flatten();
            groups.any(|group| members.contains(&(person.to_owned(), text(group))))
        };
        let has_only_groups = batch["audience"]["batches"].get(0).is_none();
        let mut rows = Vec::new();
        for record in self.disk.messages() {
            let person = Row::of(record.message()).person;
            let has_left = record.message().copied_from == Some(SourceKind::Group)
                && has_only_groups
                && !is_in(&person, &batch["audience"]);
            let is_own = record
                .chunk
                .queue
                .batch()
                .is_some_and(|own| own.to_string() == id);
            if is_own && (has_left || is_in(&person, &batch["exclude"])) {
                rows.push(Barrier::Unwanted(record.id()));
            }
        }
        rows
    }
}
