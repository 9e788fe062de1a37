//! Pages of lists.

use zajil_contract::page::{PageOf, PagedRoute};
use zajil_contract::route::Call;

use super::filter::Filter;
use crate::failure::Failure;
use crate::visit::Visit;

/// With a dialog in each row, a page then stays below 50 kB, also in Arabic.
pub(crate) const ROWS: usize = 20;

pub(crate) struct Page<T> {
    pub(crate) rows: Vec<T>,
    pub(crate) next_cursor: Option<String>,
}

impl Visit {
    /// Reads the page of a list that the URL names.
    pub(crate) async fn list<R: PagedRoute>(
        &self,
        call: Call<R>,
    ) -> Result<Page<<R::Data as PageOf>::Entry>, Failure> {
        let cursor = self.form.optional("cursor").map(str::to_owned);
        let page = self.get(call.page_after(cursor, ROWS)).await?;
        let (rows, next_cursor) = page.into_entries();
        Ok(Page { rows, next_cursor })
    }

    /// Cuts that page from a list that the API returns as a whole.
    pub(crate) fn page_of<T>(&self, all: Vec<T>, rows: usize) -> Page<T> {
        let start: usize = self.form.text("cursor").parse().unwrap_or(0);
        let next = Some(start.saturating_add(rows)).filter(|end| *end < all.len());
        Page {
            rows: all.into_iter().skip(start).take(rows).collect(),
            next_cursor: next.map(|end| end.to_string()),
        }
    }

    /// Whether an empty list means "no match", and not "nothing yet".
    pub(crate) fn is_filtered(&self) -> bool {
        const FILTERS: [&str; 12] = [
            "search",
            "status",
            "state",
            "instance",
            "from",
            "to",
            "batch_id",
            "client_ref",
            "attention",
            "group_id",
            "actor",
            "action",
        ];
        self.form.has("cursor")
            || !Filter::read(&self.form).is_empty()
            || FILTERS.iter().any(|name| self.form.has(name))
    }
}
