//! Cursor of the change feed: a position among the statuses, and one among the other events.

use serde::{Deserialize, Serialize};
use zajil_model::time::Timestamp;
use zajil_storage::Cursor;

use crate::feed::events::EventCursor;

/// A field is `None` if nothing of its kind was read yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedCursor {
    pub statuses: Option<Cursor>,
    pub events: Option<EventCursor>,
}

impl FeedCursor {
    /// Parses a cursor in the format of [`text`](Self::text).
    pub fn parse(text: &str) -> Option<Self> {
        let (statuses, events) = text.split_once('-').unwrap_or((text, ""));
        let statuses = pair(statuses).and_then(|(record, within)| {
            let within = u32::try_from(within).ok()?;
            Some(Cursor { record, within })
        });
        let events = pair(events).and_then(|(at, serial)| {
            let at = Timestamp::from_micros(i64::try_from(at).ok()?);
            Some(EventCursor { at, serial })
        });
        (statuses.is_some() || events.is_some()).then_some(Self { statuses, events })
    }

    /// Returns the cursor as clients see it, or `None` if nothing was read yet.
    pub fn text(self) -> Option<String> {
        let statuses = self
            .statuses
            .map(|cursor| format!("{:x}.{:x}", cursor.record, cursor.within));
        let events = self
            .events
            .map(|cursor| format!("-{:x}.{:x}", cursor.at.as_micros(), cursor.serial));
        (statuses.is_some() || events.is_some())
            .then(|| statuses.unwrap_or_default() + &events.unwrap_or_default())
    }
}

fn pair(text: &str) -> Option<(u64, u64)> {
    let (first, second) = text.split_once('.')?;
    let number = |digits| u64::from_str_radix(digits, 16).ok();
    Some((number(first)?, number(second)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_cursors_can_be_read_back() {
        let statuses = Some(Cursor {
            record: u64::MAX,
            within: 7,
        });
        let events = Some(EventCursor {
            at: Timestamp::from_seconds(1_800_000_000),
            serial: u64::MAX,
        });
        for (statuses, events) in [(statuses, None), (None, events), (statuses, events)] {
            let cursor = FeedCursor { statuses, events };
            assert_eq!(FeedCursor::parse(&cursor.text().unwrap()), Some(cursor));
        }
        assert_eq!(FeedCursor::default().text(), None);
        assert_eq!(["", "x"].map(FeedCursor::parse), [None, None]);
    }

    #[test]
    fn released_cursors_remain_valid() {
        let statuses = Some(Cursor {
            record: 0x1f,
            within: 2,
        });
        let events = None;
        assert_eq!(
            FeedCursor::parse("1f.2"),
            Some(FeedCursor { statuses, events })
        );
    }
}
