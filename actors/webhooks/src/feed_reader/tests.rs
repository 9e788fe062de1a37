//! Tests of the waits between reads of the change feed, and of the parts that a read includes.

use zajil_storage::Cursor;

use super::*;

const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

const ROOM: [usize; 2] = [100; 2];

fn reader() -> FeedReader {
    FeedReader::new(FeedCursor::default(), NOW)
}

fn page(total: usize) -> NewEvents {
    NewEvents {
        events: Vec::new(),
        total,
        oldest: None,
        after: FeedCursor::default(),
        is_complete: true,
    }
}

/// Reads a page with this number of events, and returns the wait before it in milliseconds.
fn read(reader: &mut FeedReader, total: usize) -> u128 {
    let read = reader.begin(ROOM, false).unwrap();
    reader.end(&read, Some(&page(total)), NOW);
    read.wait.as_millis()
}

#[test]
fn quiet_feed_is_read_less_often() {
    let mut reader = reader();

    let waits = [1, 0, 0, 0, 1, 1].map(|total| read(&mut reader, total));

    assert_eq!(waits, [0, 400, 800, 1_000, 1_000, 400]);
}

#[test]
fn one_page_is_read_at_a_time() {
    let mut reader = reader();

    let first = reader.begin(ROOM, false).unwrap();
    assert_eq!(reader.begin(ROOM, false), None);
    reader.end(&first, None, NOW);

    let next = reader.begin(ROOM, false);
    assert_eq!(next.map(|read| read.wait), Some(MAX_WAIT));
}

#[test]
fn parts_are_read_separately_until_both_have_caught_up() {
    let mut reader = reader();
    read(&mut reader, 100);
    let [others, statuses] = [(); 2].map(|()| reader.begin(ROOM, false).unwrap());
    assert_eq!(statuses.types(), [FeedType::Status]);
    assert_eq!(others.types().len(), FeedType::ALL.len() - 1);
    let further = FeedCursor {
        statuses: Some(Cursor::default()),
        events: None,
    };
    let mut last = page(7);
    last.after = further;

    reader.end(&statuses, Some(&last), NOW);
    reader.end(&others, Some(&page(0)), NOW);

    let next = reader.begin(ROOM, false).unwrap();
    assert_eq!((next.parts, next.after), (&FeedPart::ALL[..], further));
}

#[test]
fn replies_are_read_often_while_statuses_have_no_room() {
    let mut reader = reader();
    read(&mut reader, 0);
    read(&mut reader, 0);

    let next = reader.begin([100, 0], false).unwrap();

    assert_eq!(
        (next.parts, next.wait),
        (&[FeedPart::Others][..], BUSY_WAIT)
    );
    assert_eq!(reader.begin([100, 0], false), None);
}
