//! Pages of the change feed: reads both streams of an account, and merges them.

use zajil_model::id::AccountId;
use zajil_storage::{
    ChangePage, Cursor, FeedItem, FeedQuery, FeedStream, StatusChange, StoreError,
};
use zajil_tasks::boxed;

use super::events::{self, AccountEvent, EventCursor, EventPage};
use super::quiet::Freshness;
use super::{Feed, FeedCursor, FeedEvent, FeedPage, FeedRequest, FeedType, earlier};

/// Number of events that are read at a time for a reader that selects only some types.
const SEARCH_PAGE: usize = 1_000;

/// Maximum number of such pages for one request: those of a few minutes at the highest rate. The
/// reader then gets a shorter page, whose cursor is behind the events that it did not select.
const MAX_SEARCH_PAGES: usize = 100;

impl Feed {
    /// Returns the events after a cursor.
    pub async fn read(&self, request: FeedRequest<'_>) -> Result<FeedPage, StoreError> {
        self.read_page(request, Freshness::Current).await
    }

    /// Like [`read`](Self::read), for a reader that [waits](Self::wait_while_quiet) between its
    /// reads. While there is nothing new, this calls no other node.
    pub async fn follow(&self, request: FeedRequest<'_>) -> Result<FeedPage, StoreError> {
        self.read_page(request, Freshness::Notified).await
    }

    /// Returns the position behind everything that has happened until now.
    ///
    /// # Errors
    /// `NotOpen` if a shard of the account has no owner for longer than a takeover.
    #[boxed]
    pub async fn end(&self, account: AccountId) -> Result<FeedCursor, StoreError> {
        let [statuses, events] = FeedStream::ALL.map(|stream| self.stream_end(stream.of(account)));
        let (statuses, events) = tokio::try_join!(statuses, events)?;
        Ok(FeedCursor {
            statuses: Some(statuses),
            events: Some(EventCursor::in_logs(events)),
        })
    }

    /// Returns a page of only the statuses.
    #[boxed]
    pub async fn statuses(
        &self,
        account: AccountId,
        from: Option<Cursor>,
        limit: usize,
    ) -> Result<ChangePage, StoreError> {
        let query = FeedQuery::new(FeedStream::Statuses.of(account), from, limit);
        self.read_statuses(&query, Freshness::Current).await
    }

    async fn read_page(
        &self,
        request: FeedRequest<'_>,
        freshness: Freshness,
    ) -> Result<FeedPage, StoreError> {
        let (after, limit) = (request.after, request.limit);
        let statuses = async {
            if !request.types.contains(&FeedType::Status) {
                return Ok(None);
            }
            let key = FeedStream::Statuses.of(request.account);
            let query = FeedQuery::new(key, after.statuses, limit);
            self.read_statuses(&query, freshness).await.map(Some)
        };
        let others = async {
            if request
                .types
                .iter()
                .all(|selected| *selected == FeedType::Status)
            {
                return Ok(None);
            }
            self.read_events(request, freshness).await.map(Some)
        };
        let (statuses, others) = tokio::try_join!(Box::pin(statuses), Box::pin(others))?;
        Ok(combine(after, limit, statuses, others))
    }

    async fn read_statuses(
        &self,
        query: &FeedQuery,
        freshness: Freshness,
    ) -> Result<ChangePage, StoreError> {
        Ok(self.stream(query, freshness).await?.into_statuses())
    }

    /// Reads the [`earlier`] rows to their end, and then the logs.
    async fn read_events(
        &self,
        request: FeedRequest<'_>,
        freshness: Freshness,
    ) -> Result<EventPage, StoreError> {
        let mut page = EventPage::new(request.after.events.unwrap_or_default());
        if page.next.log.is_none() {
            earlier::read(&self.0.node, request, &mut page).await?;
        }
        let is_selective = !FeedType::ALL[1..]
            .iter()
            .all(|feed_type| request.types.contains(feed_type));
        for round in 0..MAX_SEARCH_PAGES {
            if page.events.len() >= request.limit {
                break;
            }
            let limit = match round {
                1.. if is_selective => SEARCH_PAGE,
                _ => request.limit - page.events.len(),
            };
            let key = FeedStream::Events.of(request.account);
            let query = FeedQuery::new(key, page.next.log, limit);
            let logged = self.stream(&query, freshness).await?;
            page.is_complete = logged.is_complete();
            let is_last = logged.changes.len() < limit;
            add_logged(&mut page, request, logged.changes)?;
            if is_last {
                break;
            }
        }
        page.reached = page.next;
        if !page.events.is_empty() {
            // A page of only earlier rows has a cursor without a position in the logs.
            page.next.log.take_if(|log| *log == Cursor::default());
        }
        Ok(page)
    }
}

fn add_logged(
    page: &mut EventPage,
    request: FeedRequest<'_>,
    items: Vec<(Cursor, FeedItem)>,
) -> Result<(), StoreError> {
    for (position, item) in items {
        if let FeedItem::Event(logged) = item
            && page.events.len() < request.limit
        {
            let (cursor, event) = events::decode(position, &logged)?;
            page.add(cursor, event, request.types);
        }
    }
    Ok(())
}

/// Creates a page from the streams that the reader has selected.
fn combine(
    after: FeedCursor,
    limit: usize,
    mut statuses: Option<ChangePage>,
    mut others: Option<EventPage>,
) -> FeedPage {
    let changes = statuses
        .as_mut()
        .map(|page| std::mem::take(&mut page.changes));
    let events = others.as_mut().map(|page| std::mem::take(&mut page.events));
    let (changes, events) = (changes.unwrap_or_default(), events.unwrap_or_default());
    let (mut changes_left, mut events_left) = (changes.len(), events.len());
    let has_all_changes = changes_left < limit;
    let (events, mut next) = (merge(changes, events, limit), after);
    for event in &events {
        match event {
            FeedEvent::Status(cursor, _) => {
                changes_left -= 1;
                next.statuses = Some(cursor.behind());
            }
            FeedEvent::Account(cursor, _) => {
                events_left -= 1;
                next.events = Some(*cursor);
            }
        }
    }
    let is_complete = statuses.as_ref().is_none_or(ChangePage::is_complete)
        && others.as_ref().is_none_or(|page| page.is_complete);
    let mut reached = next;
    if let Some(statuses) = statuses.filter(|_| changes_left == 0 && has_all_changes) {
        reached.statuses = next.statuses.max(Some(statuses.upto));
    }
    if let Some(others) = others.filter(|_| events_left == 0) {
        (next.events, reached.events) = (Some(others.next), Some(others.reached));
    }
    FeedPage {
        events,
        next,
        reached,
        is_complete,
    }
}

/// Merges up to `limit` statuses and other events by time, so that a reader who catches up gets the
/// events of a person in order.
fn merge(
    changes: Vec<(Cursor, StatusChange)>,
    others: Vec<(EventCursor, AccountEvent)>,
    limit: usize,
) -> Vec<FeedEvent> {
    let mut merged = Vec::with_capacity(limit.min(changes.len() + others.len()));
    let mut changes = changes.into_iter().peekable();
    let mut others = others.into_iter().peekable();
    while merged.len() < limit {
        let is_other_next = match (changes.peek(), others.peek()) {
            (Some((_, change)), Some((other, _))) => other.at <= change.at,
            (None, Some(_)) => true,
            (Some(_), None) => false,
            (None, None) => break,
        };
        let next = if is_other_next {
            let other = others.next();
            other.map(|(cursor, event)| FeedEvent::Account(cursor, event))
        } else {
            let change = changes.next();
            change.map(|(cursor, change)| FeedEvent::Status(cursor, change))
        };
        merged.extend(next);
    }
    merged
}

#[cfg(test)]
mod tests {
    use zajil_model::id::MessageId;
    use zajil_model::message::lifecycle::Status;
    use zajil_model::time::Timestamp;

    use super::*;

    /// Merges statuses and other events with these times in seconds. Returns the times in order;
    /// those of statuses are negative.
    fn merged(changes: &[i64], others: &[i64], limit: usize) -> Vec<i64> {
        let message = MessageId::new(1).unwrap();
        let change = |second: &i64| {
            let change = StatusChange {
                id: message,
                status: Status::Sent,
                at: Timestamp::from_seconds(*second),
            };
            (Cursor::default(), change)
        };
        let other = |second: &i64| {
            let at = Timestamp::from_seconds(*second);
            (EventCursor::at(at), AccountEvent::Received { message })
        };
        let changes = changes.iter().map(change).collect();
        let merged = merge(changes, others.iter().map(other).collect(), limit);
        let second = |event: &FeedEvent| {
            let second = event.at().as_micros() / 1_000_000;
            match event {
                FeedEvent::Status(..) => -second,
                FeedEvent::Account(..) => second,
            }
        };
        merged.iter().map(second).collect()
    }

    #[test]
    fn statuses_and_other_events_are_merged_by_time() {
        assert_eq!(merged(&[1, 3, 5], &[2, 4, 6], 10), [-1, 2, -3, 4, -5, 6]);
        assert_eq!(merged(&[1, 3, 5], &[2, 4, 6], 4), [-1, 2, -3, 4]);
        assert_eq!(merged(&[5, 4], &[4, 6], 4), [4, -5, -4, 6]);
    }
}
