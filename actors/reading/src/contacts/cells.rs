//! Prepares the cells that an import stores, and warns of those that would surprise a later campaign.

use std::borrow::Cow;

use zajil_model::contacts::column::{DateOrder, LocalDate};
use zajil_model::people::zone::Zone;
use zajil_model::problem::{self, Problem};

use crate::contacts::layout::ListColumn;

/// Each warning names its first case.
#[derive(Debug, Default)]
pub struct CellReview {
    order: Option<DateOrder>,
    unclear_date: Option<Problem>,
    unknown_zone: Option<Problem>,
}

impl CellReview {
    pub(super) fn new(order: Option<DateOrder>) -> Self {
        Self {
            order,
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

    pub fn warnings(self) -> impl Iterator<Item = Problem> {
        [self.unclear_date, self.unknown_zone].into_iter().flatten()
    }
}
