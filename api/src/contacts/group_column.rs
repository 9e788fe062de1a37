//! The column in which an export names all groups of a contact, and from which an import reads
//! them.
//!
//! A cell such as `Regulars | Staff` has the names with a bar between them. A bar within a name is
//! doubled. A group without a name is written as its id, which no name can be.

use rustc_hash::FxHashMap;
pub(super) use zajil_actors::batch::reading::CONTACT_GROUPS as NAME;
use zajil_actors::directory::ContactGroup;

use crate::call::Context;
use crate::error::Answer;
use crate::lists::import::Mode;

const SEPARATOR: &str = " | ";

/// Finds the groups that an import names, and creates those that the account lacks.
pub(super) struct GroupIds {
    mode: Mode,
    /// By name in lower case. Read with the first name.
    known: Option<FxHashMap<String, i64>>,
}

pub(super) fn cell(ids: impl Iterator<Item = i64>, groups: &[ContactGroup]) -> String {
    let name = |id: i64| match groups.iter().find(|group| group.id == id) {
        Some(group) => group.name.replace('|', "||"),
        None => id.to_string(),
    };
    Vec::from_iter(ids.map(name)).join(SEPARATOR)
}

pub(super) fn names(cell: &str) -> Vec<String> {
    let names = cell.split(SEPARATOR).map(str::trim);
    let names = names.filter(|name| !name.is_empty());
    names.map(|name| name.replace("||", "|")).collect()
}

impl GroupIds {
    pub(super) const fn new(mode: Mode) -> Self {
        Self { mode, known: None }
    }

    /// A preview creates no group, and gives a new name an id that no real group has.
    pub(super) async fn of(&mut self, call: &Context, name: String) -> Answer<i64> {
        if let Ok(id) = name.parse() {
            return Ok(id);
        }
        let known = match &mut self.known {
            Some(known) => known,
            unread => {
                let groups = call.directory().contact_groups(call.account).await?;
                let by_name = |group: ContactGroup| (group.name.to_lowercase(), group.id);
                unread.insert(groups.into_iter().map(by_name).collect())
            }
        };
        let key = name.to_lowercase();
        if let Some(id) = known.get(&key) {
            return Ok(*id);
        }
        let id = match self.mode {
            Mode::Preview => i64::MIN.saturating_add_unsigned(known.len() as u64),
            Mode::Store => {
                call.may_have_changed();
                let directory = call.directory();
                directory
                    .name_contact_group(call.account, None, name)
                    .await?
                    .id
            }
        };
        known.insert(key, id);
        Ok(id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_bars_come_back_as_they_were() {
        let named = ["A | B", "|", "Staff"].into_iter().zip(1..);
        let groups = Vec::from_iter(named.map(|(name, id)| ContactGroup {
            id,
            name: name.to_owned(),
        }));

        assert_eq!(names(&cell(1..=4, &groups)), ["A | B", "|", "Staff", "4"]);
    }
}
