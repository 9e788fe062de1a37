//! Reads the contacts, phone numbers and marks that some changes need into a block.

use rustc_hash::FxHashMap;
use zajil_actors_runtime::rows::TypedRow;
use zajil_model::contacts::{Block, Change, Contact, notations};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use crate::Contacts;
use crate::rows::{left_out, partitions, phone_owners};

impl Contacts {
    /// Tells `block` what the changes need to know. Returns where the contacts are stored.
    #[boxed]
    pub(crate) async fn load(
        &self,
        account: AccountId,
        changes: &[&Change],
        block: &mut Block,
    ) -> Result<FxHashMap<ContactId, TypedRow<Contact>>, StoreError> {
        let phones = changes.iter().flat_map(|change| change.phones());
        let phones = Vec::from_iter(phones.flat_map(notations));
        let mut ids = self.load_phones(account, &phones, block).await?;
        ids.extend(changes.iter().flat_map(|change| change.ids()));
        ids.sort_unstable();
        ids.dedup();
        let mut rows = FxHashMap::default();
        let found = partitions::find(self.store(), account, &ids).await?;
        for stored in found.into_iter().flatten() {
            if let Some(contact) = stored.value()? {
                rows.insert(contact.id, stored.row);
                block.learn_contact(contact);
            }
        }
        let freeing = changes.iter().filter(|change| change.may_free_phones());
        let contacts = freeing.flat_map(|change| change.ids());
        let phones = Vec::from_iter(contacts.filter_map(|id| Some(block.contact(id)?.phone)));
        self.load_phones(account, &phones, block).await?;
        let mut people = Vec::new();
        for change in changes {
            if change.needs_marks() {
                let ids = change.ids().into_iter();
                let phones = ids.filter_map(|id| Some(block.contact(id)?.phone));
                people.extend(phones.chain(change.phones()).map(Address::from));
            }
            if let Change::EndMarks(person) = change {
                people.extend_from_slice(person);
            }
            if let Change::Import(options, _) = change {
                let (import, today) = ((account, options.import), self.0.node.clock.now().day());
                left_out::load(self.store(), import, &change.phones(), today, block).await?;
            }
        }
        if !people.is_empty() {
            for (person, marks) in self.0.opt_outs.marks_among(account, people).await? {
                block.learn_marks(person, marks);
            }
        }
        Ok(rows)
    }

    /// Returns the ids of the contacts that the phone numbers name.
    async fn load_phones(
        &self,
        account: AccountId,
        phones: &[Phone],
        block: &mut Block,
    ) -> Result<Vec<ContactId>, StoreError> {
        let owners = phone_owners(self.store(), account, phones).await?;
        for (phone, id) in phones.iter().zip(&owners) {
            if let Some(id) = id {
                block.learn_phone(*phone, *id);
            }
        }
        Ok(owners.into_iter().flatten().collect())
    }
}
