//! Tests of the rule for missing callbacks: when marketing waits, and that the wait ends.

use serde::{Deserialize, Serialize};
use zajil_model::id::MessageId;
use zajil_model::instance::fault::{
    CallbackNeed, FaultCause, FaultWatch, MAX_REPEAT_WAIT, Receipt, SavedSilence, Silence, Uptime,
};
use zajil_model::message::wa_id::{WaId, WaIdKey};
use zajil_model::time::Timestamp;

const DAY: i64 = 86_400;

/// Messages a second of a campaign.
const RATE: i64 = 20;

const ALL_RECEIPTS: &[Receipt] = &[Receipt::SentOrFailed, Receipt::Delivered, Receipt::Read];

const fn at(seconds: i64) -> Timestamp {
    Timestamp::from_seconds(1_800_000_000 + seconds)
}

fn message(number: i64) -> WaId {
    let id = MessageId::new(number.unsigned_abs() + 1).unwrap();
    WaIdKey::new([7; 32]).wa_id(id)
}

fn unheard() -> FaultWatch {
    let mut watch = FaultWatch::default();
    watch.silence.need = CallbackNeed::Required;
    watch
}

fn heard() -> FaultWatch {
    let mut watch = unheard();
    watch.silence.on_callback(at(0));
    watch
}

fn after_acks(count: i64) -> FaultWatch {
    let mut watch = heard();
    for number in 0..count {
        watch.silence.on_ack(message(number), at(0));
    }
    watch
}

fn has_stopped(watch: &FaultWatch, now: i64) -> bool {
    let mut faults = watch.faults(at(now));
    faults.any(|fault| fault.cause == FaultCause::CallbacksStopped)
}

/// Runs a campaign for ten minutes. Each `nth` message gets its receipts, `late_by` seconds after
/// its ack. Returns the second in which the fault begins.
fn campaign_stops_at(receipts: &[Receipt], nth: i64, late_by: i64) -> Option<i64> {
    let mut watch = heard();
    for number in 0..600 * RATE {
        let (now, reported) = (number / RATE, number - late_by * RATE);
        watch.silence.on_ack(message(number), at(now));
        if reported >= 0 && reported % nth == 0 {
            for receipt in receipts {
                watch.on_receipt(*receipt, message(reported), at(now));
            }
        }
        if has_stopped(&watch, now) {
            return Some(now);
        }
    }
    None
}

/// Sends a trial a minute during a fault. Returns whether the fault has ended afterwards.
fn recovers_with(are_reported: &[bool]) -> bool {
    let (mut watch, mut now) = (after_acks(2_000), 90);
    for is_reported in are_reported {
        now += 60;
        watch.silence.on_ack(message(10_000 + now), at(now));
        for receipt in ALL_RECEIPTS.iter().filter(|_| *is_reported) {
            watch.on_receipt(*receipt, message(10_000 + now), at(now));
        }
    }
    !has_stopped(&watch, now)
}

#[test]
fn few_messages_get_longer_for_their_callback() {
    let begins = [4, 5, 19, 20, 9_000].map(|count| after_acks(count).next_begin(at(0)));

    let (soon, later) = (Some(at(90)), Some(at(240)));
    assert_eq!(begins, [None, later, later, soon, soon]);
    assert!(!has_stopped(&after_acks(20), DAY));
}

#[test]
fn losing_most_callbacks_is_a_fault() {
    // With the repeats of the channel, one in three of the callbacks arrives if 95 % are lost.
    for nth in [3, 5, 10, 20] {
        let stops_at = campaign_stops_at(ALL_RECEIPTS, nth, 1);

        assert_eq!(stops_at, Some(90), "one in {nth}");
    }
}

#[test]
fn slow_receipts_and_phones_that_are_off_are_no_fault() {
    let only_sent = &[Receipt::SentOrFailed];

    assert_eq!(campaign_stops_at(only_sent, 1, 60), None);
    assert_eq!(campaign_stops_at(&[Receipt::Delivered], 1, 30), None);
}

#[test]
fn three_reported_trials_in_a_row_end_the_fault() {
    assert!(!recovers_with(&[true, true]));
    assert!(!recovers_with(&[true, true, false, false, true]));
    assert!(recovers_with(&[false, false, true, true, true]));
}

#[test]
fn repeated_receipts_end_the_fault_and_begin_the_wait() {
    let mut watch = after_acks(2_000);
    for number in 0..999 {
        watch.on_receipt(Receipt::SentOrFailed, message(number), at(200));
    }
    assert!(has_stopped(&watch, 200));

    watch.on_receipt(Receipt::SentOrFailed, message(999), at(200));

    assert!(!has_stopped(&watch, 200));
    assert_eq!(watch.repeats_until(None, at(499)), Some(at(500)));
    assert_eq!(watch.repeats_until(None, at(500)), None);
}

#[test]
fn first_callback_of_a_number_makes_nothing_wait() {
    let mut watch = unheard();
    for number in 0..100 {
        watch.silence.on_ack(message(number), at(0));
    }

    watch.silence.on_callback(at(200));

    assert_eq!(watch.faults(at(200)).count(), 0);
    assert_eq!(watch.repeats_until(None, at(200)), None);
}

#[test]
fn idle_number_does_not_wait_after_a_stop() {
    let waits = |mut watch: FaultWatch, stopped_at: i64| {
        let now = at(stopped_at + 2 * DAY);
        let gap = Uptime::new(at(stopped_at)).gap(now);
        let at_first = watch.repeats_until(gap, now);
        // The receipts of its first messages do not begin the wait after all.
        watch.silence.on_callback(now);
        assert_eq!(watch.repeats_until(gap, now), at_first);
        at_first.map(|until| until.since(now))
    };

    assert_eq!(waits(heard(), DAY - 1), Some(MAX_REPEAT_WAIT));
    assert_eq!([waits(heard(), DAY), waits(unheard(), 0)], [None; 2]);
}

#[test]
fn stored_silence_needs_its_deadline_and_outlasts_a_reply() {
    let waits = |saved_at, callback_at| {
        let (saved, mut next) = (after_acks(20).silence.saved(at(saved_at)), unheard());
        next.silence.resume(saved, Some(at(callback_at)), at(900));
        next.silence.trial_at(at(900)).is_some()
    };

    let waited = [waits(90, -1), waits(89, -1), waits(90, 500)];
    assert_eq!(waited, [true, false, true]);
}

#[test]
fn silence_that_version_0_4_has_stored_is_resumed() {
    #[derive(Serialize, Deserialize)]
    struct Released {
        has_heard: bool,
        unreported: Option<Unreported>,
    }
    #[derive(Serialize, Deserialize)]
    struct Unreported {
        count: u8,
        first: Timestamp,
        last: Timestamp,
        deadline: Option<Timestamp>,
    }

    let stored = rmp_serde::to_vec_named(&after_acks(300).silence.saved(at(90))).unwrap();
    let released: Released = zajil_msgpack::from_slice(&stored).unwrap();
    let returned = rmp_serde::to_vec_named(&released).unwrap();
    let saved: SavedSilence = zajil_msgpack::from_slice(&returned).unwrap();

    let mut next: Silence = unheard().silence;
    next.resume(Some(saved), None, at(100));
    assert_eq!(next.trial_at(at(100)), Some(at(50)));
}
