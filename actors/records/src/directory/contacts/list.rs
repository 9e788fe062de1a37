//! Pages of contacts: of all, of a group, and of a search.

use zajil_actors_runtime::rows::SCAN_ROWS;
use zajil_model::id::{AccountId, ContactId};
use zajil_model::search::Search;
use zajil_tasks::boxed;

use super::members::GroupMembers;
use super::{SEARCH_ROWS, partitions};
use crate::directory::{Contact, ContactFilter, Directory, DirectoryError, Page, PageRequest};

impl Directory {
    /// Returns a page of the matching contacts, newest first, and how many match in total. The page
    /// begins below the contact `before`, if that is given, instead of skipping any.
    #[boxed]
    pub async fn contacts(
        &self,
        account: AccountId,
        filter: &ContactFilter,
        before: Option<ContactId>,
        mut page: PageRequest,
    ) -> Result<Page<Contact>, DirectoryError> {
        if before.is_some() {
            page.skip = 0;
        }
        let at_once = if page.skip > 0 {
            SCAN_ROWS
        } else {
            page.limit + 1
        };
        if filter.is_empty() {
            let mut all = partitions::all(self.store(), account, before, at_once).await?;
            all.skip(page.skip).await?;
            let rows = all.take(page.limit).await?;
            let items = rows.into_iter().map(|(_, contact)| contact).collect();
            return Ok(Page {
                items,
                total: self.contact_count(account).await?,
            });
        }
        if let (Some(group), None) = (filter.group_id, &filter.search)
            && self.are_groups_indexed(account).await?
        {
            let index = self.group_index(account, group);
            let mut entries = index.entries(before, at_once).await?;
            entries.skip(page.skip).await?;
            let items = GroupMembers::of(index, entries)
                .next_page(page.limit)
                .await?;
            return Ok(Page {
                items,
                total: index.size().await?,
            });
        }
        self.search_contacts(account, filter, before, page).await
    }

    /// Returns the contacts that match a filter among the next ones below `before`, and the contact
    /// below which more may follow. Unlike a page of a search, this does not count all matches.
    #[boxed]
    pub async fn next_contacts(
        &self,
        account: AccountId,
        filter: &ContactFilter,
        before: Option<ContactId>,
    ) -> Result<(Vec<Contact>, Option<ContactId>), DirectoryError> {
        let of_group = ContactFilter {
            search: None,
            group_id: filter.group_id,
        };
        let page = PageRequest {
            skip: 0,
            limit: SCAN_ROWS,
        };
        let mut contacts = self.contacts(account, &of_group, before, page).await?.items;
        let next = contacts.last().map(|last| last.id);
        if let Some(search) = filter.search.as_deref().map(Search::new) {
            contacts.retain(|contact| is_found(contact, &search));
        }
        Ok((contacts, next))
    }

    async fn search_contacts(
        &self,
        account: AccountId,
        filter: &ContactFilter,
        before: Option<ContactId>,
        page: PageRequest,
    ) -> Result<Page<Contact>, DirectoryError> {
        let permit = self.inner.contacts.searching.acquire().await;
        let _permit = permit.map_err(|_| DirectoryError::Busy)?;
        let search = filter.search.as_deref().map(Search::new);
        let (mut items, mut total) = (Vec::new(), 0);
        let mut add = |contact: Contact| {
            if search
                .as_ref()
                .is_none_or(|search| is_found(&contact, search))
            {
                total += 1;
                let has_begun =
                    total > page.skip && before.is_none_or(|before| contact.id < before);
                if has_begun && items.len() < page.limit {
                    items.push(contact);
                }
            }
        };
        if let Some(group) = filter.group_id {
            let mut members = self.group_members(account, group).await?;
            while let contacts = members.next_page(SCAN_ROWS).await?
                && !contacts.is_empty()
            {
                contacts.into_iter().for_each(&mut add);
            }
        } else {
            let mut all = partitions::all(self.store(), account, None, SEARCH_ROWS).await?;
            while let Some((_, contact)) = all.next().await? {
                add(contact);
            }
        }
        Ok(Page { items, total })
    }
}

fn is_found(contact: &Contact, search: &Search) -> bool {
    let mut texts = [&contact.name, &contact.label].into_iter().flatten();
    search.is_in_phone(contact.phone) || texts.any(|text| search.is_in_text(text))
}
