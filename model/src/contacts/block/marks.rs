//! Keeps the entries of lasting marks, which are stored beside the opt-outs, in step with contacts.
//!
//! An entry outlives its contact. So a contact first adopts the marks of its entry, then changes,
//! and the entry gets the marks that are left.

use super::Block;
use crate::contacts::Contact;
use crate::contacts::column::consent::Answers;
use crate::opt_outs::suppression::{OptOutRequest, OptOutState};
use crate::people::address::Address;
use crate::people::phone::Phone;
use crate::time::Timestamp;

/// The requests that a block needs. The first two kinds are stored before its contacts, and the last
/// one after them. So whatever interrupts the block, no marked contact lacks its entry.
#[derive(Debug, Default)]
pub struct MarkPlan {
    pub added: Vec<OptOutRequest>,
    /// Stored requests with a later import in their reason. No node has to learn of them.
    pub renewed: Vec<OptOutRequest>,
    pub ended: Vec<OptOutRequest>,
}

#[derive(Debug)]
pub(super) struct PersonMarks {
    person: Address,
    stored: Answers,
    current: Answers,
    /// Set if a contact has gained a mark. That is entered even if it is stored, because an
    /// interrupted change may not have told all nodes.
    new_since: Option<Timestamp>,
    /// Since when the changed contact has this phone number.
    phone_since: Option<Timestamp>,
}

impl Block {
    /// Adds the stored marks of a person, unless the block knows them already.
    pub fn learn_marks(&mut self, person: Address, stored: Answers) {
        self.marks_of(person, stored);
    }

    pub fn has_marks(&self) -> bool {
        !self.marks.is_empty()
    }

    /// `state_of` tells what the opt-outs know of an address.
    pub fn plan_marks(&self, state_of: &dyn Fn(&Address) -> OptOutState) -> MarkPlan {
        let mut plan = MarkPlan::default();
        for own in self.marks.values() {
            let (person, mut both) = (&own.person, own.stored.clone());
            both.include(&own.current);
            let state = state_of(person);
            // A move carries only what is older. So a contact that it has left behind dates back.
            let back = own.phone_since.filter(|at| state.left_at() >= Some(*at));
            let mut mark = state.mark;
            if own.new_since.is_some() || both.exceed(&own.stored) {
                mark = mark.next(&both, back.or(own.new_since).unwrap_or(self.now));
                plan.added.push(mark.request(person, &both));
            } else if both != own.stored {
                plan.renewed.push(mark.request(person, &both));
            }
            if both.exceed(&own.current) {
                let rest = mark.next(&own.current, back.unwrap_or(self.now));
                plan.ended.push(rest.request(person, &own.current));
            }
        }
        plan
    }

    /// Gives a contact the marks that are entered for a phone number.
    pub(super) fn adopt_marks(&self, contact: &mut Contact, phone: Phone) {
        if let Some(own) = self.entry_of(phone) {
            contact.imported_marks.include(&own.current);
            contact.keep_marks(&own.current);
        }
    }

    /// Enters the marks of a contact that has adopted those of its entry. Call this before the
    /// contact is put into the block.
    pub(super) fn enter_marks(&mut self, contact: &Contact) {
        let marks = contact.lasting_marks();
        if !marks.is_empty() || self.entry_of(contact.phone).is_some() {
            let before = self.contact(contact.id);
            let before = before.filter(|before| before.phone == contact.phone);
            let is_news = marks.exceed(&before.map(Contact::lasting_marks).unwrap_or_default());
            let now = self.now;
            let own = self.marks_of(contact.phone.into(), Answers::default());
            own.phone_since = Some(contact.has_phone_since());
            (own.current, own.new_since) = (marks, is_news.then_some(now).or(own.new_since));
        }
    }

    /// Enters marks, and ends none.
    pub(super) fn add_marks(&mut self, phone: Phone, marks: &Answers) {
        if !marks.is_empty() {
            let own = self.marks_of(phone.into(), Answers::default());
            own.current.include(marks);
        }
    }

    pub(super) fn remove_marks(&mut self, phone: Phone, marks: &Answers) {
        for column in marks.mark_columns() {
            let own = self.marks_of(phone.into(), Answers::default());
            own.current.forget_mark(column);
        }
    }

    /// Dates the marks back, so that they follow a person who has moved since.
    pub(super) fn enter_earlier_marks(&mut self, contact: &Contact) {
        let marks = contact.lasting_marks();
        if !marks.is_empty() {
            let own = self.marks_of(contact.phone.into(), Answers::default());
            own.current.include(&marks);
            own.new_since = Some(contact.has_phone_since());
        }
    }

    /// Returns whether the person had any.
    pub(super) fn end_marks(&mut self, person: Address) -> bool {
        let contact = person.phone().and_then(|phone| self.contact_of(phone));
        let has_changed = contact.cloned().is_some_and(|mut contact| {
            contact.end_marks();
            self.put(contact.id, Some(contact))
        });
        let own = self.marks_of(person, Answers::default());
        own.new_since = None;
        !std::mem::take(&mut own.current).is_empty() || has_changed
    }

    fn entry_of(&self, phone: Phone) -> Option<&PersonMarks> {
        let all = Some(&self.marks).filter(|all| !all.is_empty())?;
        all.get(&Address::from(phone).consent_key())
    }

    fn marks_of(&mut self, person: Address, stored: Answers) -> &mut PersonMarks {
        let known = self.marks.entry(person.consent_key());
        known.or_insert_with(|| PersonMarks {
            person,
            current: stored.clone(),
            stored,
            new_since: None,
            phone_since: None,
        })
    }
}
