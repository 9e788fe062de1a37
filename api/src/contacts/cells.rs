//! Prepares the cells that an import stores, and warns of those that would surprise a later campaign.

use std::borrow::Cow;
use std::collections::HashSet;

use zajil_model::column::{DateOrder, LocalDate};
use zajil_model::phone::Phone;
use zajil_model::problem::{self, Problem};
use zajil_model::zone::Zone;

use super::layout::ListColumn;

/// Number of people whom a request remembers for its warning about repeated rows: about 2 MB.
const MAX_PEOPLE: usize = 200_000;

/// Each warning names its first case.
#[derive(Default)]
pub(super) struct CellReview {
    order: Option<DateOrder>,
    /// Only an export or a filter lets a row that says stop through. Reading cells for it is slow.
    pub(super) may_say_stop: bool,
    people: HashSet<Phone>,
    unclear_date: Option<Problem>,
    unknown_zone: Option<Problem>,
    stop: Option<Problem>,
    repeated: Option<Phone>,
}

impl CellReview {
    pub(super) fn new(order: Option<DateOrder>, has_filter: bool) -> Self {
        Self {
            order,
            may_say_stop: has_filter,
            ..Self::default()
        }
    }

    /// Returns the text to store.
    pub(super) fn prepare<'t>(&mut self, column: &ListColumn, text: &'t str) -> Cow<'t, str> {
        let name = &column.name;
        if column.has_zones
            && self.unknown_zone.is_none()
            && !text.is_empty()
            && Zone::named(text).is_none()
        {
            self.unknown_zone = Some(problem::contact_zone_unknown(text, name));
        }
        if self.may_say_stop
            && self.stop.is_none()
            && column
                .consent
                .is_some_and(|kind| kind.refusal(text).is_some())
        {
            self.stop = Some(problem::contact_cell_says_stop(text, name));
        }
        match (LocalDate::read(text), self.order) {
            (Some(date), Some(order)) => {
                if let Some(clear) = date.with_year_first(order) {
                    return clear.into();
                }
                self.unclear_date
                    .get_or_insert_with(|| problem::date_order_contradicted(text, name));
            }
            (Some(date), None) if date.is_ambiguous() => {
                self.unclear_date
                    .get_or_insert_with(|| problem::contact_dates_ambiguous(text, name));
            }
            _ => {}
        }
        text.into()
    }

    pub(super) fn note_person(&mut self, phone: Phone) {
        if self.people.contains(&phone) {
            self.repeated.get_or_insert(phone);
        } else if self.people.len() < MAX_PEOPLE {
            self.people.insert(phone);
        }
    }

    pub(super) fn warnings(self) -> impl Iterator<Item = Problem> {
        let repeated = self.repeated.map(problem::contact_repeated);
        [self.unclear_date, self.unknown_zone, self.stop, repeated]
            .into_iter()
            .flatten()
    }
}
