//! Tests of the waits between reads of the change feed, and of the parts that a read includes.

use zajil_actors_records::feed::events::EventCursor;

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

/// Reads a page with this number of events, and returns the parts of the read.
fn read(reader: &mut FeedReader, total: usize) -> &'static [FeedPart] {
    let read = reader.begin(ROOM).unwrap();
    reader.end(&read, Some(&page(total)), NOW);
    read.parts
}

/// Returns a reader whose parts both wait for an event.
fn waiting() -> FeedReader {
    let mut reader = reader();
    read(&mut reader, 0);
    let waits = FeedPart::ALL.map(|part| reader.begin_wait(part, false).unwrap());
    assert_eq!(waits.map(|wait| wait.interval.as_millis()), [5, 400]);
    reader
}

#[test]
fn reply_is_read_together_with_earlier_statuses() {
    let mut reader = waiting();
    assert_eq!(reader.begin(ROOM), None);

    reader.end_wait(FeedPart::Others, true);

    assert_eq!(read(&mut reader, 2), FeedPart::ALL);
    let waits = FeedPart::ALL.map(|part| reader.begin_wait(part, false).is_some());
    assert_eq!(waits, [true, false]);
}

#[test]
fn event_during_a_read_causes_another_read() {
    let mut reader = waiting();
    reader.end_wait(FeedPart::Statuses, true);
    let first = reader.begin(ROOM).unwrap();

    reader.end_wait(FeedPart::Others, true);

    assert_eq!(reader.begin(ROOM), None);
    reader.end(&first, Some(&page(1)), NOW);
    assert_eq!(read(&mut reader, 1), FeedPart::ALL);
}

#[test]
fn reads_slow_down_while_an_event_is_held_back() {
    let mut reader = waiting();
    let mut backoff_after = |page: NewEvents| {
        reader.end_wait(FeedPart::Others, false);
        let read = reader.begin(ROOM).unwrap();
        reader.end(&read, Some(&page), NOW);
        let wait = reader.begin_wait(FeedPart::Others, false).unwrap();
        wait.backoff.as_millis()
    };
    let mut found = page(1);
    found.after.events = Some(EventCursor::at(NOW));

    let waits = [0; 8].map(page).map(&mut backoff_after);

    assert_eq!(waits, [10, 20, 40, 80, 160, 320, 400, 400]);
    assert_eq!(backoff_after(found), 5);
}

#[test]
fn failed_read_is_repeated_after_a_second() {
    let mut reader = reader();
    let first = reader.begin(ROOM).unwrap();

    reader.end(&first, None, NOW);

    let wait = reader.begin_wait(FeedPart::Others, false).unwrap();
    assert_eq!((wait.is_retry, wait.backoff), (true, FAILURE_INTERVAL));
    reader.set_now(NOW + FAILURE_INTERVAL);
    assert_eq!(reader.read_until(FeedPart::Others), NOW);
}

#[test]
fn waiting_reader_stays_current_unless_time_jumps() {
    let mut reader = waiting();

    reader.set_now(NOW + MAX_STEP);
    assert_eq!(reader.begin(ROOM), None);
    reader.set_now(NOW + 3 * MAX_STEP);

    assert_eq!(reader.read_until(FeedPart::Others), NOW + MAX_STEP);
    assert_eq!(read(&mut reader, 0), FeedPart::ALL);
}

#[test]
fn parts_are_read_separately_until_both_have_caught_up() {
    let mut reader = reader();
    read(&mut reader, 100);
    let [others, statuses] = [(); 2].map(|()| reader.begin(ROOM).unwrap());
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

    reader.end_wait(FeedPart::Statuses, true);
    let next = reader.begin(ROOM).unwrap();
    assert_eq!((next.parts, next.after), (&FeedPart::ALL[..], further));
}

#[test]
fn replies_are_read_while_statuses_have_no_room() {
    let mut reader = reader();

    let next = reader.begin([100, 0]).unwrap();

    assert_eq!(next.parts, [FeedPart::Others]);
    assert_eq!(reader.begin([100, 0]), None);
}
