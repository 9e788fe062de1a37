//! Notices what the sender should know about rows that are not wrong enough to be refused: skipped
//! duplicates with another message, people who have moved, links that cannot be a header, and
//! languages without a translation.

use std::cmp::Reverse;
use std::hash::BuildHasher as _;

use rustc_hash::{FxBuildHasher, FxHashMap};
use serde::{Deserialize, Serialize};
use zajil_actors_reading::UploadRow;
use zajil_actors_runtime::rows::read_all;
use zajil_model::channel_templates::TemplateComponents;
use zajil_model::id::AccountId;
use zajil_model::message::{Message, Payload, link};
use zajil_model::people::address::Address;
use zajil_model::problem::{self, Problem};
use zajil_storage::StoreError;

use super::conversion::ConvertedRows;
use crate::types::BatchPorts;

/// Number of people whose message is remembered for a comparison: 18 MB. The duplicates of later
/// people are skipped without one.
const MAX_COMPARED_PEOPLE: usize = 900_000;

/// Number of cases that a warning names.
const MAX_EXAMPLES: usize = 5;

/// Number of values without a translation that are counted. More mean that the column is wrong.
const MAX_FALLBACK_VALUES: usize = 20;

/// Characters that are kept of such a value: more than the name of a language has.
const MAX_FALLBACK_LENGTH: usize = 40;

/// Counts the rows of a batch since its owner has read it, so earlier uploads are usually included.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RowNotes {
    different_duplicates: Cases,
    moved_people: Cases,
    doubted_links: Cases,
    /// Rows whose language cell is empty, or chooses no translation.
    pub fallback_rows: u64,
    /// Their first values with the number of rows of each, the most frequent first.
    pub fallback_values: Vec<(String, u64)>,
    /// The first person whose no has arrived after the turn of their message.
    pub(crate) declined_too_late: Option<Address>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Cases {
    rows: u64,
    examples: Vec<String>,
}

/// Takes the notes, block by block.
#[derive(Debug, Default)]
pub(crate) struct RowWatch {
    pub(crate) notes: RowNotes,
    /// A hash of each taken message, by a hash of its person.
    messages: FxHashMap<u64, u64>,
    /// The new addresses of those in the present block who have moved.
    moves: FxHashMap<Address, Address>,
}

impl RowNotes {
    pub fn warnings(&self) -> impl Iterator<Item = Problem> + use<> {
        let all = [
            self.different_duplicates.warn(problem::duplicates_differ),
            self.moved_people.warn(problem::people_moved),
            self.doubted_links.warn(problem::header_link_doubted),
            self.fallback_warning(),
            self.declined_too_late
                .as_ref()
                .map(problem::consent_refused_late),
        ];
        all.into_iter().flatten()
    }

    /// Empty cells need no warning, because the fallback is meant for them.
    fn fallback_warning(&self) -> Option<Problem> {
        let (mut rows, mut values) = (self.fallback_rows, Vec::new());
        for (value, count) in &self.fallback_values {
            if value.is_empty() {
                rows -= count;
            } else if values.len() < MAX_EXAMPLES {
                values.push(format!("\"{value}\""));
            }
        }
        (rows > 0).then(|| problem::language_falls_back(self.fallback_rows, values.join(", ")))
    }

    fn add_fallbacks(&mut self, cells: &[String]) {
        self.fallback_rows += cells.len() as u64;
        let values = &mut self.fallback_values;
        for cell in cells {
            let value = String::from_iter(cell.chars().take(MAX_FALLBACK_LENGTH));
            if let Some((_, rows)) = values.iter_mut().find(|(known, _)| *known == value) {
                *rows += 1;
            } else if values.len() < MAX_FALLBACK_VALUES {
                values.push((value, 1));
            }
        }
        values.sort_by_key(|(_, rows)| Reverse(*rows));
    }
}

impl Cases {
    fn add(&mut self, example: String) {
        self.rows += 1;
        if self.examples.len() < MAX_EXAMPLES && !self.examples.contains(&example) {
            self.examples.push(example);
        }
    }

    fn warn(&self, warning: fn(u64, String) -> Problem) -> Option<Problem> {
        (self.rows > 0).then(|| warning(self.rows, self.examples.join(", ")))
    }
}

impl RowWatch {
    /// Looks up who among the next rows has moved. This comes before their conversion, because an
    /// upload must not fail between converting a block and storing it.
    pub(crate) async fn prepare(
        &mut self,
        ports: &BatchPorts,
        account: AccountId,
        rows: &[UploadRow],
    ) -> Result<(), StoreError> {
        let opt_outs = ports.opt_outs.suppressions(account).await?;
        let (mut candidates, mut reads) = (Vec::new(), Vec::new());
        for row in rows.iter().flat_map(|row| &row.row) {
            if opt_outs.was_left(&row.recipient) {
                candidates.push(row.recipient.clone());
                reads.push(ports.identity.moved_to(account, &row.recipient));
            }
        }
        self.moves.clear();
        for (old, moved) in candidates.into_iter().zip(read_all(reads).await?) {
            let moved = moved.filter(|(new, at)| !opt_outs.is_erased(new, *at));
            self.moves.extend(moved.map(|(new, _)| (old, new)));
        }
        Ok(())
    }

    /// Finding the links of a message takes about as long as creating it, so it is optional.
    pub(crate) fn note(&mut self, converted: &ConvertedRows, checks_links: bool) {
        self.notes.add_fallbacks(&converted.unmatched_languages);
        for (_, message) in converted.messages.values().flatten() {
            if self.messages.len() < MAX_COMPARED_PEOPLE {
                let (person, content) = hashes(message);
                self.messages.entry(person).or_insert(content);
            }
            if let Some((old, new)) = self.moves.get_key_value(&message.recipient) {
                self.notes.moved_people.add(format!("{old} → {new}"));
            }
            if let Some(link) = checks_links.then(|| doubted_link(message)).flatten() {
                self.notes.doubted_links.add(link);
            }
        }
        for message in &converted.duplicates {
            let (person, content) = hashes(message);
            if self
                .messages
                .get(&person)
                .is_some_and(|first| *first != content)
            {
                let line = message.line().map_or_default(|line| line.to_string());
                self.notes.different_duplicates.add(line);
            }
        }
    }
}

/// Returns a hash of a message's person, and one of what it says.
pub(crate) fn hashes(message: &Message) -> (u64, u64) {
    let person = message.recipient.duplicate_key().renumbered();
    (
        person.stable_hash(),
        FxBuildHasher.hash_one(&message.payload),
    )
}

fn doubted_link(message: &Message) -> Option<String> {
    let Payload::Template(template) = &message.payload else {
        return None;
    };
    let json = template.components.as_deref()?;
    let components = json
        .contains("\"link\"")
        .then(|| TemplateComponents::parse(json))?;
    let mut links = components.file_links().into_iter();
    let (_, doubted) = links.find(|(kind, url)| link::is_of_other_kind(url, *kind))?;
    Some(doubted.to_owned())
}
