//! Pagination of lists: page numbers, cursors, and responses in the format of Laravel's paginator.

use serde::Serialize;
use zajil_actors::directory::{Page, PageRequest};
use zajil_contract::json::JsonValue;
use zajil_contract::page::{MAX_PER_PAGE, PageLink, Paged};
use zajil_contract::validate::{ObjectReader, field};
use zajil_model::id::MessageId;
use zajil_model::problem::{self, Problem};

use crate::envelope::{self, HandlerResult};
use crate::request::RequestUrl;

const DEFAULT_PER_PAGE: i64 = 50;

/// Maximum number of entries that a request can skip with a page number, because each skipped entry
/// costs time. Cursors have no such limit, because a client gets each cursor with the previous page
/// and so skips none.
const MAX_SKIP: u64 = 100_000;

/// Number of pages that are shown on each side of the current one.
const ON_EACH_SIDE: u64 = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PageQuery {
    number: u64,
    pub(crate) per_page: usize,
    cursor: Option<PageCursor>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PageCursor {
    /// The next page begins with the first message that is older than this one.
    Below(MessageId),
    /// The next page begins after this many entries.
    After(u64),
}

impl PageQuery {
    pub(crate) fn read(form: &mut ObjectReader<'_, '_>) -> Self {
        Self::read_with(form, page_cursor)
    }

    /// Reads the query of a list whose cursors also have the key of the last entry, and returns that
    /// key. Their number then only tells the position. A cursor without a key is valid, too.
    pub(crate) fn read_keyed<K>(
        form: &mut ObjectReader<'_, '_>,
        parse_key: impl Fn(&str) -> Option<K>,
    ) -> (Self, Option<K>) {
        let key = std::cell::Cell::new(None);
        let query = Self::read_with(form, |value| {
            let text = field::any_text(value)?;
            let Some((position, last)) = text.split_once('-') else {
                return parse_cursor(&text);
            };
            key.set(Some(parse_key(last).ok_or(problem::not_a_cursor())?));
            parse_cursor(position)
        });
        (query, key.into_inner())
    }

    fn read_with(
        form: &mut ObjectReader<'_, '_>,
        cursor: impl Fn(JsonValue<'_>) -> Result<PageCursor, Problem>,
    ) -> Self {
        let number = form
            .optional("page", field::whole(1, i64::MAX))
            .unwrap_or(1);
        let per_page = per_page(form);
        let cursor = form.optional("cursor", cursor);
        let query = Self {
            number: number.unsigned_abs(),
            per_page,
            cursor,
        };
        if query.cursor.is_none() && query.skip() > MAX_SKIP {
            form.error("page", problem::page_too_far(MAX_SKIP));
        }
        query
    }

    pub(crate) fn skip(&self) -> u64 {
        match self.cursor {
            Some(PageCursor::After(count)) => count,
            Some(PageCursor::Below(_)) => 0,
            None => (self.number - 1).saturating_mul(self.per_page as u64),
        }
    }

    pub(crate) const fn below(&self) -> Option<MessageId> {
        match self.cursor {
            Some(PageCursor::Below(id)) => Some(id),
            _ => None,
        }
    }

    pub(crate) fn request(&self) -> PageRequest {
        PageRequest {
            skip: self.skip(),
            limit: self.per_page,
        }
    }

    /// Returns the cursor for the next page, unless these entries are the last.
    pub(crate) fn cursor_after(&self, count: usize, total: u64) -> Option<PageCursor> {
        let end = self.skip() + count as u64;
        (count > 0 && end < total).then_some(PageCursor::After(end))
    }
}

impl PageCursor {
    pub(crate) fn text(self) -> String {
        match self {
            Self::Below(id) => format!("b{:x}", id.get()),
            Self::After(count) => format!("a{count:x}"),
        }
    }
}

pub(crate) fn per_page(form: &mut ObjectReader<'_, '_>) -> usize {
    let per_page = form.optional("per_page", field::whole(1, MAX_PER_PAGE));
    usize::try_from(per_page.unwrap_or(DEFAULT_PER_PAGE)).unwrap_or(1)
}

fn page_cursor(value: JsonValue<'_>) -> Result<PageCursor, Problem> {
    parse_cursor(&field::any_text(value)?)
}

fn parse_cursor(text: &str) -> Result<PageCursor, Problem> {
    let number = text
        .get(1..)
        .and_then(|hex| u64::from_str_radix(hex, 16).ok());
    let cursor = match (text.as_bytes().first(), number) {
        (Some(b'b'), Some(number)) => MessageId::new(number).map(PageCursor::Below),
        (Some(b'a'), Some(number)) => Some(PageCursor::After(number)),
        _ => None,
    };
    cursor.ok_or(problem::not_a_cursor())
}

/// A cursor of a list that has several positions, each of two numbers.
pub(crate) fn pairs_text(pairs: impl IntoIterator<Item = [u64; 2]>) -> String {
    Vec::from_iter(
        pairs
            .into_iter()
            .map(|[first, second]| format!("{first:x}.{second:x}")),
    )
    .join("-")
}

pub(crate) fn pairs_cursor(value: JsonValue<'_>) -> Result<Vec<[u64; 2]>, Problem> {
    let number = |hex: &str| u64::from_str_radix(hex, 16).ok();
    let pair = |text: &str| {
        let (first, second) = text.split_once('.')?;
        Some([number(first)?, number(second)?])
    };
    let pairs: Option<Vec<_>> = field::any_text(value)?.split('-').map(pair).collect();
    pairs.ok_or(problem::not_a_cursor())
}

pub(crate) fn message_cursor(value: JsonValue<'_>) -> Result<MessageId, Problem> {
    match page_cursor(value)? {
        PageCursor::Below(id) => Ok(id),
        PageCursor::After(_) => Err(problem::not_a_message_cursor()),
    }
}

#[derive(Debug)]
pub(crate) struct PageItems<T> {
    pub(crate) items: Vec<T>,
    /// Number of entries on all pages.
    pub(crate) total: u64,
    /// Whether more entries match than `total` says.
    pub(crate) capped: bool,
    pub(crate) next: Option<PageCursor>,
}

fn paged<T>(url: &RequestUrl, query: PageQuery, page: PageItems<T>) -> Paged<T> {
    let per_page = query.per_page as u64;
    let last = page.total.div_ceil(per_page).max(1);
    let current = query.number;
    let count = page.items.len() as u64;
    // A cursor of messages contains only an id, so the number of entries before this page is
    // unknown.
    let first = (count > 0 && query.below().is_none()).then(|| query.skip().saturating_add(1));
    let page_url = |page: u64| url.url_with_page(page);
    let has_next = page.next.is_some() || current < last;
    Paged {
        current_page: current,
        first_page_url: page_url(1),
        from: first,
        last_page: last,
        last_page_url: page_url(last),
        links: links(current, last, page_url),
        next_page_url: (has_next && current < last).then(|| page_url(current + 1)),
        path: url.base(),
        per_page,
        prev_page_url: (current > 1).then(|| page_url(current - 1)),
        to: first.map(|first| first.saturating_add(count - 1)),
        total: page.total,
        total_capped: page.capped.then_some(true),
        next_cursor: page.next.map(PageCursor::text),
        data: page.items,
    }
}

/// The links that Laravel shows: previous page, some page numbers, next page.
fn links(current: u64, last: u64, url: impl Fn(u64) -> String) -> Vec<PageLink> {
    let link = |page: Option<u64>, label: &str| PageLink {
        url: page.map(&url),
        label: label.to_owned(),
        active: page == Some(current),
    };
    let mut links = vec![link((current > 1).then(|| current - 1), "&laquo; Previous")];
    let mut before = 0;
    for page in window(current, last) {
        if page > before + 1 {
            links.push(link(None, "..."));
        }
        links.push(link(Some(page), &page.to_string()));
        before = page;
    }
    links.push(link((current < last).then(|| current + 1), "Next &raquo;"));
    links
}

/// Returns the page numbers to show. For long lists, these are only the first, the last, and those
/// around the current page.
fn window(current: u64, last: u64) -> Vec<u64> {
    let width = ON_EACH_SIDE + 4;
    if last < ON_EACH_SIDE * 2 + 8 {
        (1..=last).collect()
    } else if current <= width {
        (1..=width + ON_EACH_SIDE).chain([last - 1, last]).collect()
    } else if current > last - width {
        [1, 2]
            .into_iter()
            .chain(last - (width + ON_EACH_SIDE - 1)..=last)
            .collect()
    } else {
        let around = current - ON_EACH_SIDE..=current + ON_EACH_SIDE;
        [1, 2]
            .into_iter()
            .chain(around)
            .chain([last - 1, last])
            .collect()
    }
}

pub(crate) fn answer<T: Serialize>(
    url: &RequestUrl,
    query: PageQuery,
    page: PageItems<T>,
) -> HandlerResult<Paged<T>> {
    envelope::data(paged(url, query, page)).answer()
}

/// Responds with a page of a list of [`PageQuery::read_keyed`]. `next` is the key after which the
/// next page begins, if there is one.
pub(crate) fn answer_keyed<T: Serialize>(
    url: &RequestUrl,
    query: PageQuery,
    (items, total): (Vec<T>, u64),
    next: Option<String>,
) -> HandlerResult<Paged<T>> {
    let position = PageCursor::After(query.skip().saturating_add(items.len() as u64));
    let page = PageItems {
        items,
        total,
        capped: false,
        next: next.as_ref().map(|_| position),
    };
    let next_cursor = next.map(|key| format!("{}-{key}", position.text()));
    envelope::data(Paged {
        next_cursor,
        ..paged(url, query, page)
    })
    .answer()
}

/// Responds with a page as the store returned it. `show` returns `None` for an entry that the
/// caller may not see.
pub(crate) fn answer_stored<T, S: Serialize>(
    url: &RequestUrl,
    query: PageQuery,
    page: Page<T>,
    show: impl FnMut(T) -> Option<S>,
) -> HandlerResult<Paged<S>> {
    let next = query.cursor_after(page.items.len(), page.total);
    let shown = PageItems {
        items: page.items.into_iter().filter_map(show).collect(),
        total: page.total,
        capped: false,
        next,
    };
    answer(url, query, shown)
}

/// Responds with a page of a list that is in memory. `capped` tells whether more entries exist than
/// `list` has.
pub(crate) fn answer_part<T: Serialize>(
    url: &RequestUrl,
    query: PageQuery,
    list: impl ExactSizeIterator<Item = T>,
    capped: bool,
) -> HandlerResult<Paged<T>> {
    let total = list.len() as u64;
    let skip = usize::try_from(query.skip()).unwrap_or(usize::MAX);
    let items: Vec<T> = list.skip(skip).take(query.per_page).collect();
    let next = query.cursor_after(items.len(), total);
    let part = PageItems {
        items,
        total,
        capped,
        next,
    };
    answer(url, query, part)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::ApiError;
    use crate::validate;

    fn query(text: &str) -> Result<PageQuery, ApiError> {
        validate::query(
            &format!("/messages?{text}").parse().unwrap(),
            PageQuery::read,
        )
    }

    fn url() -> RequestUrl {
        RequestUrl::new(
            Some("https://api.test".to_owned()),
            &"/messages?page=2&status=sent".parse().unwrap(),
        )
    }

    #[test]
    fn page_has_all_fields_of_laravels_paginator() {
        let page = PageItems {
            items: vec![1, 2],
            total: 7,
            capped: false,
            next: None,
        };

        let page = paged(&url(), query("page=2&per_page=2").unwrap(), page);
        let json = serde_json::to_value(&page).unwrap();

        assert_eq!(json["from"], 3);
        assert_eq!(json["to"], 4);
        assert_eq!(json["last_page"], 4);
        assert_eq!(json["path"], "https://api.test/messages");
        assert_eq!(
            json["next_page_url"],
            "https://api.test/messages?status=sent&page=3"
        );
        assert_eq!(json["links"].as_array().unwrap().len(), 6);
        assert_eq!(json["links"][2]["active"], true);
    }

    #[test]
    fn empty_page_has_no_from_and_to() {
        let page = PageItems::<u8> {
            items: vec![],
            total: 0,
            capped: false,
            next: None,
        };

        let json = serde_json::to_value(paged(&url(), query("").unwrap(), page)).unwrap();

        assert!(json["from"].is_null() && json["to"].is_null() && json["next_page_url"].is_null());
        assert_eq!(
            (&json["last_page"], &json["per_page"]),
            (&1.into(), &50.into())
        );
    }

    #[test]
    fn written_cursors_can_be_read_back() {
        let id = MessageId::new(1 << 40).unwrap();
        for cursor in [PageCursor::Below(id), PageCursor::After(2 * MAX_SKIP)] {
            let read = query(&format!("cursor={}", cursor.text())).unwrap();
            assert_eq!(read.cursor, Some(cursor));
        }
    }

    #[test]
    fn invalid_pages_are_refused() {
        for text in [
            "page=0",
            "per_page=201",
            "per_page=x",
            "cursor=zz",
            "page=100000",
        ] {
            assert!(matches!(query(text), Err(ApiError::Invalid(_))), "{text}");
        }
    }

    #[test]
    fn long_lists_show_only_some_page_numbers() {
        assert_eq!(window(1, 3), [1, 2, 3]);
        assert_eq!(window(50, 100), [1, 2, 47, 48, 49, 50, 51, 52, 53, 99, 100]);
        assert_eq!(window(100, 100).len(), 12);
    }
}
