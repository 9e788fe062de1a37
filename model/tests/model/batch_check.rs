//! Tests of when a batch needs a check of its audience, and of what a check's result does.

use zajil_model::batch::check::Checked;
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
    assert_eq!(batch.checked_until(), hour(25));
}

#[test]
fn check_is_due_after_twelve_hours_or_a_clock_set_back() {
    let mut batch = Batch::draft(hour(0));
    batch.start(hour(5)).unwrap();
    assert!(batch.is_check_due(hour(5)));

    batch.on_checked(passed(&batch, hour(5)), hour(5));

    let due = [4, 5, 16, 17].map(|at| batch.is_check_due(hour(at)));
    assert_eq!(due, [true, false, false, true]);
}
