//! Pages of lists, in the format of Laravel's paginator.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

mod query;

pub use query::{
    IdCursor, MessageCursor, PageCursor, PageKey, PageQuery, PageSize, PairsCursor, Position,
};

/// Maximum number of entries on a page.
pub const MAX_PER_PAGE: i64 = 200;

/// A page of a list, in the format of Laravel's paginator.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Paged<T> {
    /// Number of this page.
    pub current_page: u64,
    /// Entries of this page.
    pub data: Vec<T>,
    /// URL of the first page.
    pub first_page_url: String,
    /// Position of the first entry of this page in the whole list, from 1.
    pub from: Option<u64>,
    /// Number of the last page.
    pub last_page: u64,
    /// URL of the last page.
    pub last_page_url: String,
    /// Links to other pages, for display.
    pub links: Vec<PageLink>,
    /// URL of the next page.
    pub next_page_url: Option<String>,
    /// URL of the list, without a query.
    pub path: String,
    /// Maximum number of entries on a page.
    pub per_page: u64,
    /// URL of the previous page.
    pub prev_page_url: Option<String>,
    /// Position of the last entry of this page in the whole list.
    pub to: Option<u64>,
    /// Number of entries on all pages.
    pub total: u64,
    /// `true` if more entries match than `total` says.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total_capped: Option<bool>,
    /// Pass this as `cursor` to get the next page. Cost does not grow with the page number.
    pub next_cursor: Option<String>,
}

/// A link to a page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PageLink {
    /// URL of the page.
    pub url: Option<String>,
    /// Text of the link.
    pub label: String,
    /// Whether this is the current page.
    pub active: bool,
}

/// The `data` of a list that comes in pages.
pub trait PageOf {
    type Entry: Send;

    /// Name of the field with the entries.
    const ENTRIES: &'static str = "data";

    /// Returns the entries, and the cursor of the next page.
    fn into_entries(self) -> (Vec<Self::Entry>, Option<String>);
}

/// A route that takes `per_page` and `cursor`.
pub trait PagedRoute: crate::route::JsonRoute<Data: PageOf> {}

impl<R: crate::route::JsonRoute<Data: PageOf>> PagedRoute for R {}

impl<R: PagedRoute> crate::route::Call<R> {
    /// Asks for as many of `wanted` entries as fit on a page.
    pub fn page_after(self, cursor: Option<String>, wanted: usize) -> Self {
        let call = self.with_parameter("per_page", wanted.min(MAX_PER_PAGE as usize));
        call.with_parameter("cursor", cursor)
    }
}

impl<T: Send> PageOf for Paged<T> {
    type Entry = T;

    fn into_entries(self) -> (Vec<T>, Option<String>) {
        (self.data, self.next_cursor)
    }
}
