//! Applies one change to a block.

use super::{Block, set};
use crate::contacts::column::Columns;
use crate::contacts::{
    Action, Change, Contact, ContactChange, ContactGroup, Done, Membership, NewContact, groups,
    notations,
};
use crate::id::ContactId;
use crate::people::phone::Phone;
use crate::problem::{self, Problem};

impl Block {
    /// Applies as much of a change as the block has room for.
    ///
    /// # Errors
    /// The change is refused, and has changed nothing.
    pub fn apply(&mut self, change: Change) -> Result<Done, Problem> {
        let mut done = Done::default();
        match change {
            _ if self.is_full() => done.rest = Some(change),
            Change::Create(new) => done.contact = Some(self.create(new)?),
            Change::Update(id, change) => {
                let contact = self.contact(id).cloned().ok_or(problem::not_found())?;
                done.contact = Some(self.update(contact, change)?);
            }
            Change::Import(options, rows) => return self.import(options, rows),
            Change::Each(action, ids) => return self.change_each(action, ids),
            Change::Replace { before, after } => {
                done.changed = u64::from(self.replace(before.as_deref(), after.map(|new| *new)));
            }
            Change::EndMarks(person) => {
                for address in person {
                    done.changed += u64::from(self.end_marks(address));
                }
            }
            Change::FreePhones(phones) => {
                for phone in phones {
                    if self.owner(phone).is_none() {
                        set(&mut self.phones, phone, None);
                    }
                }
            }
            Change::NameGroup(id, name) => done.group = Some(self.name_group(id, name)?),
            Change::EnsureGroup(name) => {
                done.group = Some(match groups::search(&self.groups, &name) {
                    Ok(place) => self.groups[place].clone(),
                    Err(_) => self.name_group(None, name)?,
                });
            }
            Change::DeleteGroupName(id) => {
                let place = self.groups.iter().position(|group| group.id == id);
                self.groups.remove(place.ok_or(problem::not_found())?);
            }
            Change::ReplaceGroups { before, after } if before == self.groups => {
                (self.groups, done.changed) = (after, 1);
            }
            Change::ReplaceGroups { .. } => {}
            Change::NoteAsked(asked) => self.names.asked.include(&asked),
        }
        Ok(done)
    }

    fn create(&mut self, new: NewContact) -> Result<Contact, Problem> {
        let change = ContactChange {
            phone: Some(new.phone),
            name: Some(new.name),
            label: Some(new.label),
            columns: new.columns,
            group_id: Some(new.group_id),
        };
        let blank = Contact::blank(self.new_id(), new.phone, self.now);
        self.update(blank, change)
    }

    fn update(
        &mut self,
        mut contact: Contact,
        mut change: ContactChange,
    ) -> Result<Contact, Problem> {
        change.check_declared(&contact, &self.names.asked)?;
        change.take_fields();
        change.drop_unchanged(&contact);
        let admission = self.names.admit(&[&change.columns]);
        if let Some(column) = admission.apply(&mut change.columns).into_iter().next() {
            let (names, length) = (Columns::MAX_NAMES, Columns::MAX_NAME);
            return Err(problem::column_name_not_added(column, names, length).at("columns"));
        }
        // An erasure concerns all spellings of a number.
        let person = contact.phone.opt_out_key();
        if change.phone.is_some_and(|new| new.opt_out_key() != person) {
            contact.renumbered_at = Some(self.now);
        }
        let (old_phone, old_marks) = (contact.phone, change.phone.map(|_| contact.lasting_marks()));
        for phone in change.phone.into_iter().chain([old_phone]) {
            self.adopt_marks(&mut contact, phone);
        }
        let noted = &mut contact.imported_marks;
        noted.note_marks(&change.marks(), self.names.last_import);
        change.apply(&mut contact)?;
        contact
            .answers
            .assume_from(&change.columns, self.names.last_import);
        let id = contact.id;
        // A contact keeps its number, even if an earlier version has stored both notations.
        if self
            .contact(id)
            .is_none_or(|old| old.phone != contact.phone)
            && notations(contact.phone).any(|phone| self.is_taken(phone, id))
        {
            return Err(problem::taken("phone number").at("phone_number"));
        }
        self.note_columns(id, &change.columns);
        contact.forget_ended_marks();
        self.add_marks(old_phone, &old_marks.unwrap_or_default());
        self.enter_marks(&contact);
        self.put(id, Some(contact.clone()));
        Ok(contact)
    }

    fn change_each(&mut self, action: Action, mut ids: Vec<ContactId>) -> Result<Done, Problem> {
        if let Action::Group(Membership::Join, group) = action {
            let mut contacts = ids.iter().filter_map(|id| self.contact(*id));
            contacts.try_for_each(|contact| contact.check_room_for(group))?;
        }
        let (mut done, mut taken) = (Done::default(), 0);
        while taken < ids.len() && !self.is_full() {
            if let Some(contact) = self.contact(ids[taken]).cloned() {
                match action {
                    Action::Delete => self.add_marks(contact.phone, &contact.lasting_marks()),
                    Action::EnterMarks => self.enter_earlier_marks(&contact),
                    _ => {}
                }
                let after = self.after(&action, contact)?;
                done.changed += u64::from(self.put(ids[taken], after));
            }
            taken += 1;
        }
        done.rest = (taken < ids.len()).then(|| Change::Each(action, ids.split_off(taken)));
        Ok(done)
    }

    fn after(&self, action: &Action, mut contact: Contact) -> Result<Option<Contact>, Problem> {
        match action {
            Action::Group(Membership::Join, group) => contact.join(*group)?,
            Action::Group(Membership::Leave, group) => contact.leave(*group),
            Action::Delete => return Ok(None),
            Action::DeleteColumn(name) => contact.set_columns(&Columns::from_iter([(name, "")]))?,
            Action::LiftAnswers => contact.lift_answers(&self.names.asked),
            Action::EnterMarks => {}
        }
        Ok(Some(contact))
    }

    fn replace(&mut self, before: Option<&Contact>, after: Option<Contact>) -> bool {
        let Some(id) = before.or(after.as_ref()).map(|contact| contact.id) else {
            return true;
        };
        let new_phone = after.as_ref().map(|new| new.phone);
        let new_phone = new_phone.filter(|phone| before.is_none_or(|old| old.phone != *phone));
        if self.contact(id) != before || new_phone.is_some_and(|phone| self.is_taken(phone, id)) {
            return false;
        }
        if let Some(contact) = &after {
            self.note_columns(id, &contact.columns);
        }
        if let Some(contact) = after.as_ref().or(before) {
            let ended = before.filter(|before| before.phone == contact.phone);
            self.remove_marks(
                contact.phone,
                &ended.map(Contact::lasting_marks).unwrap_or_default(),
            );
            self.add_marks(contact.phone, &contact.lasting_marks());
        }
        self.put(id, after);
        true
    }

    fn name_group(&mut self, id: Option<i64>, name: String) -> Result<ContactGroup, Problem> {
        let id = id.unwrap_or_else(|| self.new_id().get().cast_signed());
        let group = ContactGroup { id, name };
        groups::name(&mut self.groups, group.clone())?;
        Ok(group)
    }

    /// Whether another contact than `id` has a phone number.
    fn is_taken(&self, phone: Phone, id: ContactId) -> bool {
        self.owner(phone).is_some_and(|owner| owner.id != id)
    }

    fn note_columns(&mut self, id: ContactId, columns: &Columns) {
        self.names.note_contacts(&[(id, columns)]);
    }
}
