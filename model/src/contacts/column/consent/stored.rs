//! Judges a stored contact, for a campaign's row as for a message by `contact_id`.

use rustc_hash::FxHashMap;

use super::{ANSWERS_COLUMN, AskedColumns, Cell, ConsentColumn, Row, RowDecision, Wanted, judge};
use crate::contacts::column::{ColumnNames, Filter};
use crate::contacts::{Contact, STANDARD};
use crate::message::Purpose;

#[derive(Debug)]
pub struct StoredConsent {
    /// Each column of contacts that can be about consent, with the values that are declared to mean yes.
    columns: FxHashMap<String, (ConsentColumn, Vec<String>)>,
    asked: AskedColumns,
}

impl StoredConsent {
    /// `shown` has those of the `names` whose cells the message shows.
    pub fn new(names: &[&str], shown: &[&str], asked: &AskedColumns) -> Self {
        let columns = names.iter().chain([&ANSWERS_COLUMN]).filter_map(|name| {
            let column = ConsentColumn::in_list(name, false, shown.contains(name))?;
            let declared_yes = asked.declared_yes(name).to_vec();
            Some(((*name).to_owned(), (column, declared_yes)))
        });
        Self {
            columns: columns.collect(),
            asked: asked.clone(),
        }
    }

    /// Whether a contact may get marketing that has no filter, and shows none of its cells.
    pub fn allows_marketing(contact: &Contact, asked: &AskedColumns) -> bool {
        Self::of_contact(contact, asked).agrees_to_marketing(contact)
    }

    pub fn of_contact(contact: &Contact, asked: &AskedColumns) -> Self {
        let names = Vec::from_iter(contact.cells().map(|(name, _)| name));
        Self::new(&names, &[], asked)
    }

    /// For many contacts of an account, so that the name of each column is read only once.
    pub fn of_account(names: &ColumnNames) -> Self {
        let own = names.clone().into_names();
        let all = own.iter().map(String::as_str).chain(STANDARD);
        Self::new(&Vec::from_iter(all), &[], &names.asked)
    }

    pub fn agrees_to_marketing(&self, contact: &Contact) -> bool {
        self.agrees(contact, &Filter::default(), Purpose::Marketing)
    }

    /// Whether a contact would get no marketing even without its opt-outs and lasting marks. Only
    /// these outlive its deletion.
    pub fn stops_without_opt_out(&self, contact: &Contact) -> bool {
        let mut rest = contact.clone();
        rest.end_marks();
        rest.answers = rest.answers.without_opt_outs();
        rest.answers
            .remove_lifted_cells(&contact.answers, &mut rest.columns);
        !self.agrees_to_marketing(&rest)
    }

    pub fn agrees(&self, contact: &Contact, only: &Filter, purpose: Purpose) -> bool {
        let answers = contact.answers.to_string();
        let cells = contact.cells().chain([(ANSWERS_COLUMN, answers.as_str())]);
        let cell = |(name, text)| match self.columns.get::<str>(name) {
            Some((kind, declared_yes)) => Cell {
                declared_yes,
                ..Cell::plain(name, text, Some(*kind))
            },
            None => Cell::plain(name, text, None),
        };
        let cells = Vec::from_iter(cells.map(cell));
        let row = Row {
            asked: &self.asked,
            ..Row::new(&cells, only, true)
        };
        judge(&row, Wanted::for_purpose(purpose)).verdict == RowDecision::Send
    }
}
