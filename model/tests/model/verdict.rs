//! Tests of the verdict: the reason that is shown is one that keeps the message back.

use std::time::Duration;

use proptest::prelude::*;
use zajil_model::batch::turn::brake::BrakeCause;
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::instance::pace::CapWait;
use zajil_model::instance::verdict::{
    Cause, Count, MessageFacts, NumberFacts, Place, Position, Verdict, explain, verdict,
};
use zajil_model::instance::wait::{STALLED_AFTER, WaitDetail, WaitReason, WaitStatus};
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::opt_outs::suppression;
use zajil_model::time::Timestamp;

const LATER: Timestamp = Timestamp::from_seconds(1_800_000_000);

const fn hold(scope: HoldScope) -> Hold {
    Hold {
        scope,
        template: None,
        failure: Failure {
            reason: Reason::Restricted,
            code: 368,
        },
        until: LATER,
    }
}

static MARKETING_HOLD: Hold = hold(HoldScope::Marketing);

/// Something that keeps a message back, with its cause and the wait that people must see.
struct Obstacle {
    cause: Cause,
    shown: WaitStatus,
    raise: fn(&mut NumberFacts, &mut MessageFacts<'static>),
}

#[rustfmt::skip]
fn obstacles() -> Vec<Obstacle> {
    use WaitReason::{Cap, Offline, Order, Pace, Paused, Schedule, SendingHours};
    let open = |reason| WaitStatus::new(reason, None);
    let timed = |reason| WaitStatus::new(reason, Some(LATER));
    let database = |reason| open(reason).with(WaitDetail::Database { is_stalled: false });
    let unread = || open(Offline).with(WaitDetail::CapUnread);
    let repeats = timed(Offline).with(WaitDetail::Repeats);
    vec![
        obstacle(Cause::Paused, open(Paused), |number, _| number.is_paused = true),
        obstacle(Cause::DiskFull, open(Pace).with(WaitDetail::DiskFull), |number, _| {
            number.node.is_disk_full = true;
        }),
        obstacle(Cause::Lease, database(Offline), |number, _| number.node.lacks_lease = true),
        obstacle(Cause::Offline, open(Offline), |number, _| number.is_offline = true),
        obstacle(Cause::Moving, WaitStatus::for_node(), |number, _| number.is_moving = true),
        obstacle(Cause::OptOutsUnread, database(Pace), |number, _| number.lacks_opt_outs = true),
        obstacle(Cause::NumberHold, WaitStatus::held(&hold(HoldScope::Account)), |number, _| {
            number.hold = Some(hold(HoldScope::Account));
        }),
        obstacle(Cause::Outage, open(Offline).with(WaitDetail::Outage), |number, _| {
            (number.has_outage, number.is_probing) = (true, true);
        }),
        obstacle(Cause::DailyCap, timed(Cap), |number, _| number.cap = Some(CapWait::Until(LATER))),
        obstacle(Cause::CapReservation, database(Pace), |number, _| {
            number.cap = Some(CapWait::Reservation);
        }),
        obstacle(Cause::Hold, WaitStatus::held(&MARKETING_HOLD), |_, message| {
            message.hold = Some(&MARKETING_HOLD);
        }),
        obstacle(Cause::Migration, WaitStatus::new(Schedule, None).with(WaitDetail::Migration), |_, message| message.awaits_marks = true),
        obstacle(Cause::Clock, WaitStatus::new(Offline, None).with(WaitDetail::Clock), |_, message| message.awaits_clock = true),
        obstacle(Cause::Callbacks, open(Offline).with(WaitDetail::CallbacksStopped), |_, message| {
            message.awaits_callbacks = true;
        }),
        obstacle(Cause::Repeats, repeats, |_, message| message.repeats_until = Some(LATER)),
        obstacle(Cause::DailyLimit, WaitStatus::held(&Hold::own_limit(LATER)), |_, message| {
            (message.daily_limit, message.full_limit) = (Place::Denied, Some(Hold::own_limit(LATER)));
        }),
        obstacle(Cause::Unreadable(Count::Original), unread(), |_, message| {
            message.original = Place::Unreadable;
        }),
        obstacle(Cause::Unreadable(Count::DailyLimit), unread(), |_, message| {
            (message.daily_limit, message.full_limit) = (Place::Unreadable, None);
        }),
        obstacle(Cause::Unreadable(Count::Contact), open(Offline).with(WaitDetail::Brake(BrakeCause::Unreadable)), |_, message| {
            message.contact = Place::Unreadable;
        }),
        obstacle(Cause::Unreadable(Count::MarketingCap), unread(), |_, message| {
            message.marketing_cap = Place::Unreadable;
        }),
        obstacle(Cause::Schedule, timed(Schedule), |_, message| {
            message.position = Position::NotDue(Some(LATER));
        }),
        obstacle(Cause::BatchPaused, open(Paused), |_, message| {
            message.position = Position::BatchPaused;
        }),
        obstacle(Cause::AudienceCheck, open(Schedule).with(WaitDetail::AudienceCheck), |_, message| {
            message.position = Position::AwaitsCheck;
        }),
        obstacle(Cause::SendingHours, timed(SendingHours), |_, message| {
            message.position = Position::OutsideHours(LATER);
        }),
        obstacle(Cause::Order, open(Order), |_, message| message.position = Position::BehindEarlier),
        obstacle(Cause::Retry, timed(Schedule).with(WaitDetail::Retry), |_, message| {
            message.position = Position::RetryAt(LATER);
        }),
        obstacle(Cause::AnswerLost, timed(Offline).with(WaitDetail::AnswerLost), |_, message| {
            message.position = Position::AwaitsReport(LATER);
        }),
    ]
}

fn obstacle(
    cause: Cause,
    shown: WaitStatus,
    raise: fn(&mut NumberFacts, &mut MessageFacts<'static>),
) -> Obstacle {
    Obstacle {
        cause,
        shown,
        raise,
    }
}

/// Returns the facts of a message that would be at `position` without the obstacles.
fn facts(obstacles: &[Obstacle], position: Position) -> (NumberFacts, MessageFacts<'static>) {
    let mut number = NumberFacts::default();
    let mut message = MessageFacts {
        position,
        ..MessageFacts::default()
    };
    for obstacle in obstacles {
        (obstacle.raise)(&mut number, &mut message);
    }
    (number, message)
}

proptest! {
    /// An operator removes whatever is shown, again and again. Each step must remove a real
    /// obstacle, and the message must leave after the last one, and no sooner.
    #[test]
    fn reason_shown_is_the_one_that_keeps_a_message_back(selected in any::<u32>()) {
        let numbered = obstacles().into_iter().enumerate();
        let mut left: Vec<_> = numbered
            .filter_map(|(bit, obstacle)| ((selected >> bit) & 1 == 1).then_some(obstacle))
            .collect();
        while !left.is_empty() {
            let (number, at_its_turn) = facts(&left, Position::Next);
            let Verdict::Wait(wait) = verdict(&number, &at_its_turn) else {
                return Err(TestCaseError::fail(format!("{:?} is passed", left[0].cause)));
            };
            let at = left.iter().position(|obstacle| obstacle.cause == wait.cause);
            prop_assert!(at.is_some(), "{:?} is no obstacle", wait.cause);

            let (number, queued) = facts(&left, Position::Queued);
            prop_assert_eq!(explain(&number, &queued), Some(left.remove(at.unwrap()).shown));
        }
        let (number, message) = facts(&left, Position::Next);
        prop_assert_eq!(verdict(&number, &message), Verdict::Send);
    }
}

#[test]
fn slow_database_is_never_blamed_on_the_channel() {
    for position in [
        Position::Queued,
        Position::BehindEarlier,
        Position::Submitted,
    ] {
        let (mut number, message) = facts(&[], position);
        (number.delays.is_database_slow, number.delays.hangs) = (true, true);

        let shown = explain(&number, &message).unwrap();

        let database = WaitDetail::Database { is_stalled: false };
        assert_eq!(shown.detail, Some(database), "{position:?}");
    }
}

#[test]
fn unread_opt_outs_become_a_problem_and_then_a_stall() {
    let shown_after = |stuck_for| {
        let (mut number, message) = facts(&[], Position::Queued);
        (number.lacks_opt_outs, number.delays.stuck_for) = (true, stuck_for);
        assert!(number.should_send());
        let shown = explain(&number, &message).unwrap();
        (shown.reason, shown.detail)
    };

    let database = |is_stalled| Some(WaitDetail::Database { is_stalled });
    let slow = (WaitReason::Offline, database(false));
    let stalled = (WaitReason::Offline, database(true));
    assert_eq!(
        shown_after(Duration::ZERO),
        (WaitReason::Pace, database(false))
    );
    assert_eq!(shown_after(STALLED_AFTER / 2), slow);
    assert_eq!(shown_after(STALLED_AFTER), stalled);
}

#[test]
fn opt_out_settles_a_held_message_at_its_turn() {
    let message = MessageFacts {
        obstacle: Some(suppression::Obstacle::OptOut),
        hold: Some(&MARKETING_HOLD),
        ..MessageFacts::default()
    };

    let settled = Verdict::Settle(MessageEvent::Suppressed);
    assert_eq!(verdict(&NumberFacts::default(), &message), settled);
}

#[test]
fn daily_cap_lets_a_counted_message_leave() {
    let (mut number, mut message) = facts(&[], Position::Next);
    (number.cap, message.is_prepared) = (Some(CapWait::Until(LATER)), true);

    assert_eq!(verdict(&number, &message), Verdict::Send);
}

#[test]
fn row_is_skipped_only_when_it_could_leave() {
    let row = || MessageFacts {
        position: Position::Next,
        skip: Some(Reason::LeftGroup),
        ..MessageFacts::default()
    };
    let skip = Verdict::Settle(MessageEvent::Failed(Failure::of(Reason::LeftGroup)));
    assert_eq!(verdict(&NumberFacts::default(), &row()), skip);

    for obstacle in obstacles() {
        let (mut number, mut message) = (NumberFacts::default(), row());
        (obstacle.raise)(&mut number, &mut message);

        // A row that is skipped needs no place in the marketing cap.
        let is_later = obstacle.cause == Cause::Unreadable(Count::MarketingCap);
        assert_eq!(
            verdict(&number, &message) == skip,
            is_later,
            "{:?}",
            obstacle.cause
        );
    }
}
