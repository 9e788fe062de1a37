//! Tests of when a batch needs a check of its audience, and of what a check's result does.

use zajil_model::batch::check::{CheckPause, Checked};
use zajil_model::batch::turn::Tally;
use zajil_model::batch::{Batch, BatchState, CommandEffect};
use zajil_model::time::Timestamp;

const fn hour(hour: i64) -> Timestamp {
    Timestamp::from_seconds(1_800_000_000 + hour * 3_600)
}

const fn passed(batch: &Batch, began_at: Timestamp) -> Checked {
    Checked {
        pause: None,
        revision: batch.revision,
        began_at,
        refusal: None,
    }
}

#[test]
fn check_from_before_a_change_starts_nothing() {
    let mut batch = Batch::draft(hour(0));
    batch.begin_counting(Some(200));
    let earlier = passed(&batch, hour(0));
    batch.begin_counting(Some(40));

    assert_eq!(batch.on_checked(earlier, hour(1)), CommandEffect::Unchanged);
    assert_eq!(batch.state, BatchState::Draft);

    batch.on_checked(passed(&batch, hour(1)), hour(2));
    assert_eq!(
        (batch.state, batch.started_at),
        (BatchState::Running, Some(hour(2)))
    );
    assert_eq!(batch.checked_at, Some(hour(1)));
}

/// Returns a batch that has passed a check in hour 1.
fn running() -> Batch {
    let mut batch = Batch::draft(hour(0));
    batch.start(hour(1)).unwrap();
    batch.on_checked(passed(&batch, hour(1)), hour(1));
    batch
}

/// Returns ten rows, of which the filter skips those that are not named.
fn ten_rows(to_send: u64, left_groups: u64, invalid: u64) -> Tally {
    Tally {
        rows: 10,
        to_send,
        left_groups,
        invalid,
        ..Tally::default()
    }
}

#[test]
fn check_pauses_for_empty_groups_or_mostly_invalid_rows() {
    for (rows, are_groups_empty, expected) in [
        (ten_rows(0, 0, 0), false, None),
        (ten_rows(1, 9, 0), false, None),
        (ten_rows(0, 10, 0), true, Some(CheckPause::LeftGroups)),
        (ten_rows(5, 5, 0), true, None),
        (ten_rows(5, 0, 5), false, None),
        (ten_rows(4, 0, 6), false, Some(CheckPause::InvalidValues(6))),
    ] {
        let mut batch = running();

        let pause = batch.pause_by_check(rows, are_groups_empty);

        assert_eq!(pause, expected, "{rows:?}");
        let checked = passed(&batch, hour(2));
        batch.on_checked(Checked { pause, ..checked }, hour(2));
        assert_eq!(batch.pause_by_check(rows, are_groups_empty), None);
        assert!(pause.is_none() || !batch.spares_suspects(rows));
    }
}

#[test]
fn overdue_brake_gets_one_check_that_spares_nobody() {
    let (mut batch, rows) = (running(), ten_rows(1, 9, 0));
    assert!(batch.spares_suspects(rows) && !batch.spares_suspects(ten_rows(5, 5, 0)));

    assert_eq!(batch.end_wait(hour(1)), CommandEffect::Changed);

    assert_eq!(
        (batch.checked_at, batch.spares_suspects(rows)),
        (None, false)
    );
    assert_eq!(batch.end_wait(hour(1)), CommandEffect::Unchanged);
    batch.on_checked(passed(&batch, hour(2)), hour(2));
    assert_eq!(batch.end_wait(hour(1)), CommandEffect::Unchanged);
    assert!(batch.spares_suspects(rows));
}
