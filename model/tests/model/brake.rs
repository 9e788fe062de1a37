//! Tests of when a queue of rows waits for its contacts, and for how long.

use zajil_model::batch::turn::Tally;
use zajil_model::batch::turn::brake::{Brake, BrakeCause};
use zajil_model::time::Timestamp;

const fn at(seconds: i64) -> Timestamp {
    Timestamp::from_seconds(1_800_000_000 + seconds)
}

/// Returns the verdicts on a hundred rows.
fn found(left_groups: u64, invalid: u64) -> Tally {
    Tally {
        rows: 100,
        to_send: 100 - left_groups - invalid,
        left_groups,
        invalid,
        ..Tally::default()
    }
}

/// Each answer is a second, and how many have left the groups. `None` is a failed read.
fn after(answers: &[(i64, Option<u64>)]) -> Option<Brake> {
    answers.iter().fold(None, |brake, (second, left)| {
        Brake::after(brake, left.map(|left| found(left, 0)), at(*second))
    })
}

#[test]
fn only_a_majority_of_suspects_stops_a_queue() {
    for (rows, expected) in [
        (Some(found(50, 0)), None),
        (Some(found(51, 0)), Some(BrakeCause::LeftAudience)),
        (Some(found(20, 31)), Some(BrakeCause::InvalidValues)),
        (None, Some(BrakeCause::Unreadable)),
    ] {
        let brake = Brake::after(None, rows, at(0));

        assert_eq!(brake.and_then(|brake| brake.cause(at(0))), expected);
    }
}

#[test]
fn broken_import_stops_a_queue_although_most_have_paid() {
    for (to_send, invalid, waits) in [(0, 40, true), (0, 3, true), (0, 2, false), (20, 20, false)] {
        let rows = Tally {
            to_send,
            ..found(0, invalid)
        };

        let cause = Brake::after(None, Some(rows), at(0)).and_then(|brake| brake.cause(at(0)));

        assert_eq!(
            cause,
            waits.then_some(BrakeCause::InvalidValues),
            "{rows:?}"
        );
    }
}

#[test]
fn queue_asks_again_after_three_seconds_or_a_clock_set_back() {
    let brake = after(&[(10, Some(100))]).unwrap();

    let waits = [9, 10, 12, 13].map(|second| brake.waits_until(at(second)));

    assert_eq!(waits, [None, Some(at(13)), Some(at(13)), None]);
}

#[test]
fn queue_waits_while_people_are_still_coming_back() {
    for (second, left, waits) in [
        (6, 0, false),
        (122, 30, true),
        (123, 30, false),
        (123, 29, true),
    ] {
        let brake = after(&[(0, Some(100)), (3, Some(30)), (second, Some(left))]);

        assert_eq!(brake.is_some(), waits, "{second} {left}");
    }
}

#[test]
fn brake_is_overdue_after_fifteen_minutes_of_suspects() {
    for (answers, is_overdue) in [
        ([(0, Some(90)), (600, Some(90)), (899, Some(90))], false),
        ([(0, Some(90)), (600, Some(90)), (900, Some(90))], true),
        ([(0, Some(90)), (600, Some(90)), (900, None)], false),
        ([(0, None), (600, None), (900, Some(90))], false),
        // The sending hours have ended in between.
        ([(0, Some(90)), (3, Some(90)), (50_000, Some(90))], false),
    ] {
        assert_eq!(
            after(&answers).unwrap().is_overdue(),
            is_overdue,
            "{answers:?}"
        );
    }
}
