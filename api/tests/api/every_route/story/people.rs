//! A model of each phone number's consent, written from the manual. It shares no code with Zajil.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use zajil_model::message::Purpose;

use super::routes::Route;

const PREFIX: &str = "+9665011101";

/// The last two digits of a phone number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Number(pub(crate) u8);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Column {
    /// Its no is a mark.
    Status,
    /// Its no is a mark.
    Tags,
    /// Its no is an opt-out from marketing.
    Marketing,
    /// Its no stays with the contact.
    Sms,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cell {
    No,
    Yes,
    Empty,
}

#[derive(Clone, Debug)]
pub(crate) enum Change {
    /// One request of an import.
    Import {
        /// The step of the first request with this `import_id`, or `None` without an id.
        began: Option<u32>,
        columns: Vec<Column>,
        rows: Vec<(Number, Vec<Cell>)>,
    },
    /// Changes a contact, or creates it.
    Set(Number, Column, Cell),
    Delete(Number),
    Erase(Number),
    EndMarks(Number),
    RemoveOptOut(Number),
    /// Meta reports that a person has a new phone number.
    Move {
        from: Number,
        to: Number,
    },
    /// The shop gives a contact another phone number.
    Renumber {
        from: Number,
        to: Number,
    },
}

#[derive(Clone, Debug, Default)]
pub(crate) struct People {
    pub(crate) numbers: BTreeMap<Number, Known>,
    /// The number of changes so far, which orders the noes and the imports.
    pub(crate) step: u32,
    /// The situations that have occurred. A check proves nothing if its case never does.
    pub(crate) cases: BTreeSet<&'static str>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Known {
    /// The step of the latest no in each column, while it is in force.
    noes: BTreeMap<Column, u32>,
    pub(super) has_contact: bool,
    /// What the contact shows. A mark can be in force although its cell no longer says no.
    cells: BTreeMap<Column, Cell>,
    /// Whether Meta has reported that the person has left the number.
    is_left: bool,
    /// Whether the person has another number now. Their noes may or may not stay with this one.
    pub(super) is_given_up: bool,
    pub(super) has_ever_opted_out: bool,
}

impl Number {
    pub(super) fn of(phone: &str) -> Self {
        let last = phone
            .strip_prefix(PREFIX)
            .and_then(|last| last.parse().ok());
        Self(last.unwrap_or_else(|| panic!("{phone} is not in the story")))
    }
}

impl fmt::Display for Number {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{PREFIX}{:02}", self.0)
    }
}

impl Known {
    pub(super) fn has_opted_out(&self) -> bool {
        self.noes.contains_key(&Column::Marketing)
    }

    pub(super) fn is_marked(&self) -> bool {
        self.noes.keys().any(|column| column.is_mark())
    }

    pub(super) fn shows(&self, column: Column, cell: Cell) -> bool {
        self.cells.get(&column) == Some(&cell)
    }

    /// Whether a mark or an opt-out stops a message.
    pub(super) fn stops(&self, route: Route, purpose: Purpose) -> bool {
        let counts = |column: &Column| match column {
            Column::Status => !route.overrides_status(),
            Column::Tags | Column::Marketing => true,
            Column::Sms => false,
        };
        purpose == Purpose::Marketing && self.noes.keys().any(counts)
    }

    /// Whether a new message by this route is addressed to the number at all.
    pub(super) fn is_addressed(&self, route: Route, purpose: Purpose) -> bool {
        let declines = purpose == Purpose::Marketing && self.noes.contains_key(&Column::Sms);
        let matches = route != Route::BlockedContacts || self.shows(Column::Status, Cell::No);
        !route.is_to_contacts() || (self.has_contact && !self.is_left && !declines && matches)
    }

    fn delete_contact(&mut self) {
        self.has_contact = false;
        self.cells.clear();
        self.noes.remove(&Column::Sms);
    }
}

impl Column {
    pub(super) const fn is_mark(self) -> bool {
        matches!(self, Self::Status | Self::Tags)
    }
}

impl People {
    pub(crate) fn apply(&mut self, change: &Change) {
        match *change {
            Change::Import {
                began,
                ref columns,
                ref rows,
            } => {
                for (number, cells) in rows {
                    self.import_row(*number, columns.iter().zip(cells), began);
                }
            }
            Change::Set(number, column, cell) => self.set(number, column, cell, self.step),
            Change::Delete(number) => {
                self.note_if_marked(number, "the deletion of a marked contact");
                self.known(number).delete_contact();
            }
            Change::Erase(number) => {
                self.note_if_marked(number, "the erasure of a marked person");
                self.known(number).delete_contact();
            }
            Change::EndMarks(number) => {
                self.note_if_marked(number, "an admin ends a mark");
                let known = self.known(number);
                known.noes.retain(|column, _| !column.is_mark());
                known.cells.retain(|_, cell| *cell != Cell::No);
            }
            Change::RemoveOptOut(number) => {
                self.known(number).noes.retain(|column, _| column.is_mark());
            }
            Change::Move { from, to } => {
                self.note_if_marked(from, "the move of a marked person");
                self.copy_noes(from, to);
                self.known(from).is_left = true;
            }
            Change::Renumber { from, to } => self.renumber(from, to),
        }
        self.step += 1;
    }

    pub(super) fn contacts(&self) -> Vec<Number> {
        let with_contact = self.numbers.iter().filter(|(_, known)| known.has_contact);
        with_contact.map(|(number, _)| *number).collect()
    }

    /// Whether the API may accept, or refuse, a new marketing message.
    pub(super) fn may_accept(&self, route: Route, number: Number, accepts: bool) -> bool {
        let known = self.numbers.get(&number).cloned().unwrap_or_default();
        if !known.is_addressed(route, Purpose::Marketing) {
            !accepts
        } else if known.stops(route, Purpose::Marketing) {
            !accepts || known.is_given_up
        } else {
            accepts
        }
    }

    fn import_row<'a>(
        &mut self,
        number: Number,
        cells: impl Iterator<Item = (&'a Column, &'a Cell)>,
        began: Option<u32>,
    ) {
        let is_new = !std::mem::replace(&mut self.known(number).has_contact, true);
        for (column, cell) in cells {
            self.set(number, *column, *cell, began.unwrap_or(self.step));
        }
        let mut noes = self.numbers[&number].noes.iter();
        if is_new && noes.any(|(column, since)| column.is_mark() && *since < self.step) {
            self.cases.insert("a mark holds for a new contact");
        }
    }

    /// Only an import or change that began after a no lifts it.
    fn set(&mut self, number: Number, column: Column, cell: Cell, began: u32) {
        let step = self.step;
        let known = self.numbers.entry(number).or_default();
        known.has_contact = true;
        known.cells.insert(column, cell);
        match (cell, known.noes.get(&column)) {
            (Cell::No, _) => {
                known.noes.insert(column, step);
                known.has_ever_opted_out |= column == Column::Marketing;
            }
            (Cell::Yes, Some(since)) => {
                let lifts = began > *since;
                if lifts {
                    known.noes.remove(&column);
                }
                self.cases.insert(match (column.is_mark(), lifts) {
                    (true, true) => "a mark is lifted",
                    (true, false) => "an earlier import leaves a mark",
                    (false, true) => "a no is lifted",
                    (false, false) => "an earlier import leaves a no",
                });
            }
            (Cell::Yes, None) | (Cell::Empty, _) => {}
        }
    }

    fn renumber(&mut self, from: Number, to: Number) {
        let old = self.known(from).clone();
        if !old.is_left {
            self.copy_noes(from, to);
        }
        let new = self.known(to);
        (new.has_contact, new.cells) = (true, old.cells);
        new.noes.extend(old.noes.get_key_value(&Column::Sms));
        self.known(from).delete_contact();
    }

    fn copy_noes(&mut self, from: Number, to: Number) {
        let old = self.known(from);
        old.is_given_up = true;
        let (mut noes, has_ever_opted_out) = (old.noes.clone(), old.has_ever_opted_out);
        noes.remove(&Column::Sms);
        let new = self.known(to);
        (new.noes, new.has_ever_opted_out) = (noes, has_ever_opted_out);
    }

    fn note_if_marked(&mut self, number: Number, case: &'static str) {
        if self.known(number).is_marked() {
            self.cases.insert(case);
        }
    }

    fn known(&mut self, number: Number) -> &mut Known {
        self.numbers.entry(number).or_default()
    }
}
