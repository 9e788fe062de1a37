//! Counts each message once as sent, delivered, read, rejected or billed, however that is reported.
//!
//! Meta confirms a message in its response and again in a callback, repeats callbacks, and leaves
//! out `delivered` if the person reads at once.

use rustc_hash::FxHashMap;

use crate::id::{MessageId, SHARD_BITS};
use crate::lifecycle::MessageEvent;
use crate::results::MessageResult;

/// Pages in each of the two generations, which take 4 MB each. A page holds up to 32 messages that
/// were accepted together, so the last 100,000 single messages or 3 million rows are remembered.
const MAX_PAGES: usize = 100_000;

/// Bits of an id that select the place in a page: the lowest five of its tick.
const PLACE_MASK: u64 = 31 << SHARD_BITS;

/// What was counted for a message. The first three are levels, in their order.
const SENT: usize = 0;
const DELIVERED: usize = 1;
const READ: usize = 2;
const REJECTED: usize = 3;
const UNKNOWN: usize = 4;
const BILLED: usize = 5;

const LEVELS: [MessageEvent; 3] = [
    MessageEvent::Acked,
    MessageEvent::Delivered,
    MessageEvent::Read,
];

/// For each of the above, one bit for each place.
type Page = [u32; 6];

/// What was counted for the recent messages of a node.
#[derive(Debug, Default)]
pub struct CountedReports {
    young: FxHashMap<u64, Page>,
    old: FxHashMap<u64, Page>,
}

impl CountedReports {
    /// Returns the events to count for `event`: none if it is a repetition, and several if it
    /// implies levels that were not reported. `is_unsettled` says that it is the first outcome.
    pub fn news(
        &mut self,
        id: MessageId,
        event: MessageEvent,
        is_unsettled: bool,
    ) -> impl Iterator<Item = MessageEvent> + use<> {
        let (mark, level) = match event {
            MessageEvent::Acked => (SENT, true),
            MessageEvent::Delivered => (DELIVERED, true),
            MessageEvent::Read => (READ, true),
            MessageEvent::Rejected(_) => (REJECTED, false),
            MessageEvent::Unknown => (UNKNOWN, false),
            MessageEvent::Result(MessageResult::Billed(_)) => (BILLED, false),
            _ => return [Some(event), None, None].into_iter().flatten(),
        };
        let page = self.page(id.get() & !PLACE_MASK);
        let bit = 1 << ((id.get() & PLACE_MASK) >> SHARD_BITS);
        let is_forgotten = !is_unsettled && page.iter().all(|marks| marks & bit == 0);
        // A message that reached the phone stays delivered.
        let is_overruled = !level && mark != BILLED && page[DELIVERED] & bit != 0;
        let mut is_new = |mark: usize| {
            let before = page[mark];
            page[mark] |= bit;
            before & bit == 0
        };
        let mut news = [None; 3];
        if level {
            for lower in SENT..=mark {
                // What came before was counted before the message was forgotten, and so was its ack.
                let was_counted = is_forgotten && (lower < mark || lower == SENT);
                news[lower] = (is_new(lower) && !was_counted).then_some(LEVELS[lower]);
            }
        } else {
            news[0] = (is_new(mark) && !is_overruled).then_some(event);
        }
        news.into_iter().flatten()
    }

    fn page(&mut self, key: u64) -> &mut Page {
        if self.young.len() >= MAX_PAGES {
            std::mem::swap(&mut self.young, &mut self.old);
            self.young.clear();
        }
        let older = || self.old.get(&key).copied().unwrap_or_default();
        self.young.entry(key).or_insert_with(older)
    }
}

#[cfg(test)]
mod tests {
    use super::MessageEvent::{Acked, Delivered, Expired, Read, Rejected, Unknown};
    use super::*;
    use crate::refusal::{Failure, Reason};

    const FAILED: MessageEvent = Rejected(Failure {
        reason: Reason::NoSuchRecipient,
        code: 131_026,
    });

    fn id(tick: u64) -> MessageId {
        MessageId::new((tick << SHARD_BITS) + 7).unwrap()
    }

    /// Returns what is counted for the events of a message, of which the first settles it.
    fn counted(
        reports: &mut CountedReports,
        tick: u64,
        events: &[MessageEvent],
    ) -> Vec<MessageEvent> {
        let events = events.iter().enumerate();
        let news = events.flat_map(|(n, event)| reports.news(id(tick), *event, n == 0));
        news.collect()
    }

    #[test]
    fn each_level_counts_once_in_any_order() {
        let cases: [(&[_], &[_]); 7] = [
            (&[Acked, Acked, Delivered, Delivered, Read, Read], &LEVELS),
            (&[Read, Delivered, Acked, Acked], &LEVELS),
            (&[Acked, Read], &LEVELS),
            (&[Acked, FAILED, FAILED], &[Acked, FAILED]),
            (&[Delivered, FAILED], &[Acked, Delivered]),
            (&[Unknown, Delivered], &[Unknown, Acked, Delivered]),
            (&[Expired], &[Expired]),
        ];
        let mut reports = CountedReports::default();

        for (tick, (events, expected)) in (64..).zip(cases) {
            assert_eq!(counted(&mut reports, tick, events), expected, "{events:?}");
        }
    }

    #[test]
    fn late_receipt_of_a_forgotten_message_counts_alone() {
        let mut reports = CountedReports::default();
        for page in 0..=2 * MAX_PAGES as u64 {
            counted(&mut reports, page * 32, &[Acked]);
        }
        assert!(reports.young.len() + reports.old.len() <= 2 * MAX_PAGES);
        let mut late = |page: u64, event| Vec::from_iter(reports.news(id(page * 32), event, false));

        assert_eq!(late(0, Read), [Read]);
        assert_eq!(late(1, Acked), []);
        assert_eq!(late(MAX_PAGES as u64, Read), [Delivered, Read]);
    }
}
