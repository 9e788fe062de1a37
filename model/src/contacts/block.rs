//! The part of an account's contacts that some changes need, and what the changes make of it.

use rustc_hash::FxHashMap;

use super::import::ImportRow;
use super::{Change, Contact, ContactGroup, notations};
use crate::contacts::column::ColumnNames;
use crate::contacts::column::consent::{Answers, ImportNumber};
use crate::id::{ContactId, Shard, Tick};
use crate::people::address::Address;
use crate::people::phone::Phone;
use crate::time::Timestamp;

mod apply;
mod import;
mod marks;

pub use marks::MarkPlan;
use marks::PersonMarks;

/// Approximate stored size of a contact without its texts, together with its phone number.
const CONTACT_BYTES: usize = 150;

/// The sizes at which a block takes no further contact. It always takes one.
#[derive(Clone, Copy, Debug)]
pub struct BlockLimits {
    /// Contacts, phone numbers and memberships that are written.
    pub rows: usize,
    pub bytes: usize,
}

/// Consecutive ids for new contacts and groups, as many as [`Block::ids_needed`] has asked for.
#[derive(Clone, Copy, Debug)]
pub struct NewIds {
    pub next: Tick,
    pub shard: Shard,
}

#[derive(Debug)]
pub struct Block {
    pub names: ColumnNames,
    /// Ordered by name.
    pub groups: Vec<ContactGroup>,
    pub new_ids: NewIds,
    now: Timestamp,
    limits: BlockLimits,
    rows: usize,
    bytes: usize,
    contacts: FxHashMap<ContactId, Tracked<Contact>>,
    phones: FxHashMap<Phone, Tracked<ContactId>>,
    /// What an import's left-out rows have refused, for people without a contact.
    left_out: FxHashMap<(ImportNumber, Phone), Tracked<Answers>>,
    /// By [`Address::consent_key`].
    marks: FxHashMap<Address, PersonMarks>,
}

/// A value before and after the block. `None` means that it does not exist.
#[derive(Clone, Copy, Debug)]
pub struct Edit<'a, T> {
    pub before: Option<&'a T>,
    pub after: Option<&'a T>,
}

#[derive(Debug)]
enum Tracked<T> {
    Stored(T),
    Changed { before: Option<T>, after: Option<T> },
}

impl Block {
    pub fn new(now: Timestamp, limits: BlockLimits) -> Self {
        Self {
            names: ColumnNames::default(),
            groups: Vec::new(),
            new_ids: NewIds {
                next: Tick(1),
                shard: Shard::of(0),
            },
            now,
            limits,
            rows: 0,
            bytes: 0,
            contacts: FxHashMap::default(),
            phones: FxHashMap::default(),
            left_out: FxHashMap::default(),
            marks: FxHashMap::default(),
        }
    }

    /// Adds a stored contact, unless the block knows it already.
    pub fn learn_contact(&mut self, contact: Contact) {
        let known = self.contacts.entry(contact.id);
        known.or_insert(Tracked::Stored(contact));
    }

    /// Adds the stored owner of a phone number, unless the block knows it already.
    pub fn learn_phone(&mut self, phone: Phone, id: ContactId) {
        self.phones.entry(phone).or_insert(Tracked::Stored(id));
    }

    /// Adds what the left-out rows of an import have refused so far for a person.
    pub fn learn_left_out(&mut self, import: ImportNumber, phone: Phone, refusals: Answers) {
        let key = (import, phone.duplicate_key());
        self.left_out
            .entry(key)
            .or_insert(Tracked::Stored(refusals));
    }

    pub fn contact(&self, id: ContactId) -> Option<&Contact> {
        self.contacts.get(&id)?.current()
    }

    /// Returns the contact with a phone number, in either notation.
    pub fn contact_of(&self, phone: Phone) -> Option<&Contact> {
        notations(phone).find_map(|phone| self.owner(phone))
    }

    /// Returns how many new ids the changes use at most.
    pub fn ids_needed(&self, changes: &[&Change]) -> usize {
        let needed = |change: &&Change| match change {
            Change::Import(_, rows) => {
                let creating = rows.iter().filter(|row| row.creates);
                // An earlier change may delete the contact of a row.
                let is_new = |row: &ImportRow| {
                    let known = self.contact_of(row.contact.phone);
                    known.is_none_or(|contact| row.finds_erased(contact))
                };
                creating
                    .filter(|row| changes.len() > 1 || is_new(row))
                    .count()
            }
            Change::Create(_) | Change::NameGroup(None, _) | Change::EnsureGroup(_) => 1,
            _ => 0,
        };
        changes.iter().map(needed).sum()
    }

    pub const fn is_full(&self) -> bool {
        self.rows >= self.limits.rows || self.bytes >= self.limits.bytes
    }

    /// Forgets the contacts that have not changed, so that a block which lives long stays small.
    pub fn forget_unchanged(&mut self) {
        let contacts = &mut self.contacts;
        contacts.retain(|_, known| matches!(known, Tracked::Changed { .. }));
        let is_known = |id: &ContactId| contacts.contains_key(id);
        self.phones
            .retain(|_, owner| owner.current().is_some_and(is_known));
    }

    pub fn changed_contacts(&self) -> impl Iterator<Item = (ContactId, Edit<'_, Contact>)> {
        edits(&self.contacts)
    }

    pub fn changed_phones(&self) -> impl Iterator<Item = (Phone, Edit<'_, ContactId>)> {
        edits(&self.phones)
    }

    /// The phone numbers are [`Phone::duplicate_key`]s.
    pub fn changed_left_out(&self) -> impl Iterator<Item = (ImportNumber, Phone, &Answers)> {
        let changed = edits(&self.left_out);
        changed.filter_map(|((import, phone), edit)| Some((import, phone, edit.after?)))
    }

    fn owner(&self, phone: Phone) -> Option<&Contact> {
        let contact = self.contact(*self.phones.get(&phone)?.current()?);
        contact.filter(|contact| contact.phone == phone)
    }

    fn new_id(&mut self) -> ContactId {
        let NewIds { next, shard } = self.new_ids;
        self.new_ids.next = Tick(next.0 + 1);
        ContactId::from_tick(next, shard)
    }

    /// Adds, changes or deletes a contact with its phone number. Returns whether it has changed.
    fn put(&mut self, id: ContactId, mut after: Option<Contact>) -> bool {
        after.iter_mut().for_each(Contact::forget_ended_marks);
        let before = self.contacts.get(&id).and_then(Tracked::current);
        let edit = Edit {
            before,
            after: after.as_ref(),
        };
        if edit.before == edit.after {
            return false;
        }
        self.rows += 1 + edit.changed_groups().count();
        self.bytes += edit.after.map_or(CONTACT_BYTES, stored_bytes);
        let [had_answers, has_answers] = [edit.before, edit.after]
            .map(|contact| contact.is_some_and(|contact| !contact.answers.is_empty()));
        self.names.has_answers |= has_answers && !had_answers;
        let [old, new] = [edit.before, edit.after].map(|contact| Some(contact?.phone));
        if old != new {
            let is_own = |old: &Phone| self.owner(*old).is_some_and(|owner| owner.id == id);
            let freed = old.filter(is_own).map(|phone| (phone, None));
            for (phone, owner) in freed.into_iter().chain(new.map(|phone| (phone, Some(id)))) {
                self.rows += 1;
                set(&mut self.phones, phone, owner);
            }
        }
        set(&mut self.contacts, id, after);
        true
    }
}

impl Edit<'_, Contact> {
    /// Returns 1 for a new contact, and -1 for a deleted one.
    pub fn growth(&self) -> i64 {
        i64::from(self.after.is_some()) - i64::from(self.before.is_some())
    }

    /// Returns the groups that the contact joins, with 1, and those that it leaves, with -1.
    pub fn changed_groups(&self) -> impl Iterator<Item = (i64, i64)> {
        let sides = [(self.after, self.before, 1), (self.before, self.after, -1)];
        sides.into_iter().flat_map(|(one, other, growth)| {
            let groups = one.into_iter().flat_map(Contact::groups);
            groups
                .filter(move |group| !other.is_some_and(|other| other.is_in(*group)))
                .map(move |group| (group, growth))
        })
    }
}

impl<T> Tracked<T> {
    const fn current(&self) -> Option<&T> {
        match self {
            Self::Stored(value) => Some(value),
            Self::Changed { after, .. } => after.as_ref(),
        }
    }
}

fn set<K: Eq + std::hash::Hash, T>(all: &mut FxHashMap<K, Tracked<T>>, key: K, after: Option<T>) {
    let before = all.remove(&key).and_then(|known| match known {
        Tracked::Stored(value) => Some(value),
        Tracked::Changed { before, .. } => before,
    });
    all.insert(key, Tracked::Changed { before, after });
}

fn edits<K: Copy, T: PartialEq>(
    all: &FxHashMap<K, Tracked<T>>,
) -> impl Iterator<Item = (K, Edit<'_, T>)> {
    all.iter().filter_map(|(key, known)| match known {
        Tracked::Changed { before, after } if before != after => {
            let (before, after) = (before.as_ref(), after.as_ref());
            Some((*key, Edit { before, after }))
        }
        _ => None,
    })
}

fn stored_bytes(contact: &Contact) -> usize {
    let texts = [&contact.name, &contact.label].into_iter().flatten();
    CONTACT_BYTES + contact.columns.stored_bytes() + texts.map(String::len).sum::<usize>()
}
