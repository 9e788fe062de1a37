//! Puts contacts into groups, and takes them out.

use zajil_actors_runtime::rows::SCAN_ROWS;
use zajil_model::id::{AccountId, ContactId};
use zajil_model::problem;
use zajil_tasks::boxed;

use crate::directory::{Contact, Directory, DirectoryError};

/// The deletion of a contact changes two rows for each of its groups, all in one write.
const MAX_GROUPS_OF_CONTACT: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Membership {
    Join,
    Leave,
}

impl Contact {
    pub fn groups(&self) -> impl Iterator<Item = i64> + '_ {
        self.group_id.iter().chain(&self.further_groups).copied()
    }

    pub fn is_in(&self, group: i64) -> bool {
        self.groups().any(|own| own == group)
    }

    pub(super) fn join(&mut self, group: i64) -> Result<(), DirectoryError> {
        match self.groups().count() {
            _ if self.is_in(group) => {}
            0 => self.group_id = Some(group),
            1..MAX_GROUPS_OF_CONTACT => self.further_groups.push(group),
            _ => {
                return Err(problem::too_many_groups(self.id, MAX_GROUPS_OF_CONTACT)
                    .at("contact_ids")
                    .into());
            }
        }
        Ok(())
    }

    /// A client that knows only `group_id` reads back what it wrote. So `None` leaves all groups.
    pub(super) fn replace_first_group(&mut self, group: Option<i64>) {
        self.group_id = group;
        self.further_groups
            .retain(|further| group.is_some_and(|first| first != *further));
    }

    fn leave(&mut self, group: i64) {
        self.further_groups.retain(|further| *further != group);
        if self.group_id == Some(group) {
            self.replace_first_group(self.further_groups.first().copied());
        }
    }
}

impl Directory {
    /// Returns the number of contacts that have changed. Deleted ones are skipped.
    ///
    /// # Errors
    /// `Field` if a contact is in too many groups. Others may have changed all the same.
    #[boxed]
    pub async fn change_members(
        &self,
        account: AccountId,
        group: i64,
        contacts: Vec<ContactId>,
        membership: Membership,
    ) -> Result<u64, DirectoryError> {
        self.store().disk_pressure().require_none()?;
        let change = |mut contact: Contact| {
            match membership {
                Membership::Join => contact.join(group)?,
                Membership::Leave => contact.leave(group),
            }
            Ok(Some(contact))
        };
        let changed = self.change_contacts(account, contacts, Some(group), &change);
        Ok(changed.await?.count)
    }

    /// Takes all contacts out of a group, and returns their number.
    #[boxed]
    pub async fn clear_group(&self, account: AccountId, group: i64) -> Result<u64, DirectoryError> {
        let (mut members, mut count) = (self.group_members(account, group).await?, 0);
        while let page = members.next_page(SCAN_ROWS).await?
            && !page.is_empty()
        {
            let ids = page.iter().map(|contact| contact.id).collect();
            count += self
                .change_members(account, group, ids, Membership::Leave)
                .await?;
        }
        Ok(count)
    }
}
