//! Pages of lists.

use serde::Deserialize;

use crate::failure::Failure;
use crate::visit::Visit;

/// With a dialog in each row, a page then stays below 50 kB, also in Arabic.
pub(crate) const ROWS: usize = 20;

#[derive(Deserialize)]
pub(crate) struct Page<T> {
    pub(crate) data: Vec<T>,
    #[serde(default)]
    pub(crate) next_cursor: String,
}

impl Visit {
    /// Reads the page that the URL names, with those of its fields that are `filters`.
    pub(crate) async fn list<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        filters: &[&str],
    ) -> Result<T, Failure> {
        let query = self.form.query(&[filters, &["cursor"]].concat());
        self.get(&format!("{path}?per_page={ROWS}&{query}")).await
    }

    /// Cuts that page from a list that the API returns as a whole.
    pub(crate) fn page_of<T>(&self, all: Vec<T>, rows: usize) -> Page<T> {
        let start: usize = self.form.text("cursor").parse().unwrap_or(0);
        let next = Some(start.saturating_add(rows)).filter(|end| *end < all.len());
        Page {
            data: all.into_iter().skip(start).take(rows).collect(),
            next_cursor: next.map(|end| end.to_string()).unwrap_or_default(),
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
        self.form.has("cursor") || FILTERS.iter().any(|name| self.form.has(name))
    }
}
