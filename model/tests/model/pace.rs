//! Tests of the token bucket that limits the send rate: no period exceeds the limit, and late polls
//! do not lower the rate.

use std::time::Duration;

use proptest::prelude::*;
use zajil_model::instance::pace::{MIN_FACTOR, PaceSpec, Pacer, Per, SavedPace};
use zajil_model::time::Mono;

fn new_pacer(spec: &PaceSpec, now: Mono) -> Pacer {
    Pacer::restored(spec, &SavedPace::default(), now)
}

fn spec(rate: f64, burst: Option<u32>, jitter: f64) -> PaceSpec {
    PaceSpec {
        burst,
        jitter,
        ..PaceSpec::per_second(rate)
    }
}

fn any_spec() -> impl Strategy<Value = PaceSpec> {
    let rate = prop_oneof![0.2..5.0, 5.0..100.0, 100.0..20_000.0, Just(1e6)];
    let burst = prop_oneof![Just(None), (1..50_u32).prop_map(Some)];
    let jitter = prop_oneof![Just(0.0), 0.0..0.5];
    (rate, burst, jitter).prop_map(|(rate, burst, jitter)| spec(rate, burst, jitter))
}

#[derive(Clone, Debug)]
enum Step {
    /// Polls after this wait, and submits at most this many messages.
    Poll(u64, usize),
    /// Polls this long after the pacer is ready, and submits at most this many messages.
    PollWhenReady(u64, usize),
    Set(PaceSpec),
    Throttled(u64),
    Acked,
    /// Another node takes over the instance. It receives the state after this delay.
    HandOver(u64),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0..3_000_000_000_u64, 1..300_usize).prop_map(|(wait, n)| Step::Poll(wait, n)),
        8 => (0..5_000_000_u64, 1..300_usize).prop_map(|(late, n)| Step::PollWhenReady(late, n)),
        2 => any_spec().prop_map(Step::Set),
        1 => (0..2_000_u64).prop_map(Step::Throttled),
        2 => Just(Step::Acked),
        1 => (0..500_000_000_u64).prop_map(Step::HandOver),
    ]
}

/// Times of all submitted messages, compared with the number that the rate allows.
#[derive(Debug, Default)]
struct Ledger {
    /// Time of each submission, and the tokens that the configured rate had produced until then.
    submissions: Vec<(u64, f64)>,
    tokens: f64,
    at: u64,
    largest_burst: u32,
}

impl Ledger {
    fn pass(&mut self, now: Mono, spec: &PaceSpec) {
        self.tokens += (now.as_nanos() - self.at) as f64 / 1e9 * spec.rate_per_second();
        self.at = now.as_nanos();
        self.largest_burst = self.largest_burst.max(spec.effective_burst());
    }

    /// Checks `n - tokens <= burst + 1` in the worst window. A window from submission i to j
    /// contains j - i + 1 submissions, so one pass with a running maximum covers all windows.
    fn check(&self) {
        let mut most_behind = f64::NEG_INFINITY;
        for (n, (at, tokens)) in self.submissions.iter().enumerate() {
            most_behind = most_behind.max(tokens - n as f64);
            let excess = most_behind + n as f64 + 1.0 - tokens;
            let allowed = f64::from(self.largest_burst) + 1.0;
            assert!(
                excess <= allowed + 1e-6,
                "{excess} above the rate at {at} ns, not {allowed}"
            );
        }
    }
}

fn take_up_to(pacer: &mut Pacer, ledger: &mut Ledger, most: usize, now: Mono, random: f64) {
    for _ in 0..most {
        if !pacer.try_acquire(now, random) {
            return;
        }
        ledger.submissions.push((now.as_nanos(), ledger.tokens));
    }
}

#[test]
fn silence_shortens_the_first_wait_without_a_burst() {
    let second = |seconds: u64| Mono::from_nanos(seconds * 1_000_000_000);
    for (now, first) in [(100, 108), (105, 108), (900, 900)] {
        let mut pacer = new_pacer(&spec(0.125, Some(5), 0.0), second(now));

        pacer.credit_silence(second(100), second(now));

        assert_eq!(pacer.ready_at(second(now)), second(first));
        assert!(pacer.try_acquire(second(first), 0.0));
        assert_eq!(pacer.ready_at(second(first)), second(first + 8));
    }
}

#[test]
fn slow_submission_does_not_condense_the_next_ones() {
    let second = |seconds: f64| Mono::from_nanos((seconds * 1e9) as u64);
    let mut pacer = new_pacer(&spec(1.0, Some(1), 0.0), second(0.0));

    // The submission was due long ago, and takes half a second.
    assert!(pacer.try_acquire(second(3.0), 0.0));
    pacer.on_submitted(1, second(3.5));
    assert!(
        pacer.try_acquire(second(3.5), 0.0),
        "the burst may be caught up"
    );
    pacer.on_submitted(1, second(3.5));

    assert_eq!(pacer.ready_at(second(3.5)), second(4.5));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, ..ProptestConfig::default() })]

    #[test]
    fn no_window_exceeds_rate_and_burst(
        first in any_spec(),
        steps in proptest::collection::vec((step(), 0.0..1.0_f64), 1..150),
    ) {
        let (mut spec, mut now) = (first, Mono::from_nanos(7_000_000_000));
        let mut pacer = new_pacer(&spec, now);
        let mut ledger = Ledger { at: now.as_nanos(), ..Ledger::default() };
        ledger.pass(now, &spec);
        for (step, random) in steps {
            match step {
                Step::Poll(wait, most) => {
                    now = now + Duration::from_nanos(wait);
                    ledger.pass(now, &spec);
                    take_up_to(&mut pacer, &mut ledger, most, now, random);
                }
                Step::PollWhenReady(late, most) => {
                    now = pacer.ready_at(now) + Duration::from_nanos(late);
                    ledger.pass(now, &spec);
                    let before = ledger.submissions.len();
                    take_up_to(&mut pacer, &mut ledger, most, now, random);
                    prop_assert!(ledger.submissions.len() > before, "ready when it says so");
                }
                Step::Set(new) => {
                    spec = new;
                    pacer.update_settings(&spec, now);
                    ledger.pass(now, &spec);
                }
                Step::Throttled(millis) => pacer.throttled(Duration::from_millis(millis), now),
                Step::Acked => pacer.acked(now),
                Step::HandOver(later) => {
                    let factor = Some(pacer.factor());
                    let saved = SavedPace { factor };
                    let (handover, ready) = (pacer.handover(now), pacer.ready_at(now));
                    let waits = ready.since(now);
                    now = now + Duration::from_nanos(later);
                    pacer = Pacer::restored(&spec, &saved, now);
                    pacer.resume(&handover, now);
                    prop_assert!(pacer.ready_at(now).since(now) <= waits, "no longer wait");
                }
            }
            prop_assert!(pacer.effective_rate() <= spec.rate_per_second());
            prop_assert!(pacer.factor() >= MIN_FACTOR);
        }
        ledger.check();
    }

    #[test]
    fn late_polls_reach_99_percent_of_the_rate(
        rate in prop_oneof![0.5..100.0, 100.0..20_000.0, Just(1e6)],
        jitter in prop_oneof![Just(0.0), 0.0..0.5],
        lateness in proptest::collection::vec((0..4_000_000_u64, 0.0..1.0_f64), 500),
        longer in 0..20_u64,
    ) {
        let spec = spec(rate, None, jitter);
        // A poll that is later than the burst allows loses submissions, because the upper limit
        // takes precedence. So no poll is that late.
        let spare = (f64::from(spec.effective_burst()) - jitter) / rate * 1e9;
        let start = Mono::from_nanos(longer * 1_000_000_000);
        let mut pacer = new_pacer(&spec, start);
        let (mut now, mut count) = (start, 0_u64);

        for (late, random) in &lateness {
            now = pacer.ready_at(now) + Duration::from_nanos((*late).min(spare as u64));
            while pacer.try_acquire(now, *random) {
                count += 1;
            }
        }

        let due = now.since(start).as_secs_f64() * rate;
        let jittered_last = 1.0 + jitter;
        prop_assert!(
            count as f64 >= (due - jittered_last) * 0.99,
            "{count} submissions where {due} were due"
        );
    }

    #[test]
    fn jitter_keeps_the_mean_and_limits_each_gap(
        jitter in 0.05..0.5_f64,
        randoms in proptest::collection::vec(0.0..1.0_f64, 200),
    ) {
        let spec = spec(10.0, None, jitter);
        let start = Mono::from_nanos(0);
        let mut pacer = new_pacer(&spec, start);
        let mut times = Vec::new();
        let mut now = start;
        for random in &randoms {
            now = pacer.ready_at(now);
            prop_assert!(pacer.try_acquire(now, *random));
            times.push(now.as_nanos() as f64 / 1e8);
        }

        for pair in times.windows(2) {
            prop_assert!(((pair[1] - pair[0]) - 1.0).abs() <= jitter + 1e-6);
        }
        let mean = (times[199] - times[0]) / 199.0;
        prop_assert!((mean - 1.0).abs() <= jitter / 199.0 + 1e-6, "{mean}");
    }
}

#[test]
fn new_owner_starts_without_a_burst() {
    let spec = spec(100.0, Some(50), 0.0);
    let now = Mono::from_nanos(5_000_000_000);
    let mut pacer = new_pacer(&spec, now);

    assert!(!pacer.try_acquire(now, 0.5));
    assert_eq!(pacer.ready_at(now), now + Duration::from_millis(10));
}

#[test]
fn burst_after_a_pause_is_limited() {
    let spec = spec(100.0, Some(5), 0.0);
    let mut pacer = new_pacer(&spec, Mono::from_nanos(0));
    let now = Mono::from_nanos(60_000_000_000);

    let at_once = (0..100).filter(|_| pacer.try_acquire(now, 0.0)).count();

    assert_eq!(at_once, 6);
}

#[test]
fn maximum_rate_is_reached_with_rare_polls() {
    let spec = spec(1e6, None, 0.0);
    let mut pacer = new_pacer(&spec, Mono::from_nanos(0));
    let mut count = 0;
    for millisecond in 1..=1_000_u64 {
        while pacer.try_acquire(Mono::from_nanos(millisecond * 1_000_000), 0.0) {
            count += 1;
        }
    }

    assert_eq!(count, 1_000_000);
}

#[test]
fn higher_rate_applies_immediately() {
    let mut pacer = new_pacer(&spec(1.0 / 3_600.0, None, 0.0), Mono::from_nanos(0));
    let now = Mono::from_nanos(1_000_000_000);

    pacer.update_settings(&spec(10.0, None, 0.0), now);

    assert!(pacer.ready_at(now) <= now + Duration::from_millis(100));
}

#[test]
fn repeated_rate_changes_cause_no_burst() {
    let specs = [spec(10.0, Some(1), 0.0), spec(1_000.0, Some(1), 0.0)];
    let now = Mono::from_nanos(1_000_000_000);
    let mut pacer = new_pacer(&specs[0], now);
    let mut count = 0;
    for change in 0..1_000 {
        pacer.update_settings(&specs[change % 2], now);
        count += usize::from(pacer.try_acquire(now, 0.0));
    }

    assert_eq!(count, 0);
}

#[test]
fn tokens_of_a_low_rate_do_not_multiply() {
    let (slow, fast) = (spec(1.0, Some(1), 0.0), spec(1_000.0, Some(50), 0.0));
    let mut pacer = new_pacer(&slow, Mono::from_nanos(0));
    let mut count = 0;
    for step in 1..=20 {
        let now = Mono::from_nanos(step * 1_500_000_000);
        pacer.update_settings(&fast, now);
        count += (0..100).filter(|_| pacer.try_acquire(now, 0.0)).count();
        pacer.update_settings(&slow, now);
    }

    assert_eq!(count, 30);
}

#[test]
fn simultaneous_throttling_halves_the_rate_only_once() {
    let mut pacer = new_pacer(&spec(100.0, None, 0.0), Mono::from_nanos(0));
    let now = Mono::from_nanos(10_000_000_000);

    for millis in 0..20 {
        pacer.throttled(Duration::from_secs(30), now + Duration::from_millis(millis));
    }

    assert_eq!(pacer.effective_rate(), 50.0);
    let until = now + Duration::from_secs(30) + Duration::from_millis(19);
    assert_eq!(pacer.ready_at(now), until);
    assert!(pacer.try_acquire(until, 0.0));
    assert!(
        !pacer.try_acquire(until, 0.0),
        "the bucket is empty after the wait"
    );
}

#[test]
fn throttled_rate_has_a_minimum() {
    let mut pacer = new_pacer(&spec(32.0, None, 0.0), Mono::from_nanos(0));
    for minute in 1..100 {
        pacer.throttled(Duration::ZERO, Mono::from_nanos(minute * 60_000_000_000));
    }

    assert_eq!(pacer.effective_rate(), 1.0);
}

#[test]
fn acknowledgements_restore_the_rate_within_a_minute() {
    for acks_a_second in [1, 20, 200] {
        let start = Mono::from_nanos(10_000_000_000);
        let mut pacer = new_pacer(&spec(100.0, None, 0.0), Mono::from_nanos(0));
        pacer.throttled(Duration::from_secs(1), start);
        let ack = |n: u64| start + Duration::from_millis(1_000 + n * 1_000 / acks_a_second);

        (1..=15 * acks_a_second).for_each(|n| pacer.acked(ack(n)));
        let halfway = pacer.factor();
        (1..=31 * acks_a_second).for_each(|n| pacer.acked(ack(n)));

        assert!((0.70..0.80).contains(&halfway), "{halfway}");
        assert_eq!(pacer.factor(), 1.0);
    }
}

#[test]
fn new_owner_keeps_the_throttled_rate() {
    let saved = SavedPace { factor: Some(0.25) };
    let pacer = Pacer::restored(&spec(100.0, None, 0.0), &saved, Mono::from_nanos(0));

    assert_eq!(pacer.effective_rate(), 25.0);
}

#[test]
fn extremely_low_rates_do_not_overflow() {
    let mut pacer = new_pacer(
        &spec(1e-300, Some(10_000), 0.5),
        Mono::from_nanos(u64::MAX / 2),
    );

    assert!(!pacer.try_acquire(Mono::from_nanos(u64::MAX / 2 + 1), 1.0));
    pacer.update_settings(&spec(1e6, None, 0.0), Mono::from_nanos(u64::MAX / 2 + 2));
    assert!(pacer.try_acquire(Mono::from_nanos(u64::MAX / 2 + 2_000), 1.0));
}

#[test]
fn all_errors_of_a_spec_are_returned() {
    let spec = PaceSpec {
        count: f64::NAN,
        per: Per::Minute,
        burst: Some(0),
        jitter: 0.6,
        daily_cap: Some(0),
        time_zone: Some("Mars/Olympus".to_owned()),
        follows_channel: false,
        singles_percent: 0,
    };

    let fields: Vec<String> = spec
        .check()
        .into_iter()
        .map(|problem| problem.field().unwrap().to_owned())
        .collect();

    assert_eq!(
        fields,
        ["rate.count", "burst", "jitter", "daily_cap", "time_zone"]
    );
}

#[test]
fn valid_spec_has_no_errors() {
    let sound = PaceSpec {
        burst: Some(10_000),
        jitter: 0.5,
        daily_cap: Some(1),
        time_zone: Some("Asia/Riyadh".to_owned()),
        ..spec(10.0, None, 0.0)
    };

    assert_eq!(sound.check(), []);
    assert_eq!(spec(1e6, None, 0.0).check(), []);
    assert_eq!(spec(1e6 + 1.0, None, 0.0).check().len(), 1);
    assert_eq!(
        PaceSpec {
            count: 12.0,
            per: Per::Minute,
            ..sound
        }
        .rate_per_second(),
        0.2
    );
}

#[test]
fn channel_rate_is_a_limit_or_replaces_the_own() {
    let rate = |spec: &PaceSpec, stated| spec.within(stated).rate_per_second();
    let own = spec(50.0, None, 0.0);
    assert_eq!(
        [None, Some(80), Some(20)].map(|stated| rate(&own, stated)),
        [50.0, 50.0, 20.0]
    );

    let followed = PaceSpec {
        follows_channel: true,
        ..own
    };
    assert_eq!(
        [None, Some(1_000)].map(|stated| rate(&followed, stated)),
        [50.0, 1_000.0]
    );
}

#[test]
fn default_burst_is_a_tenth_of_the_rate_per_second() {
    let bursts = [0.1, 10.0, 100.0, 1e6].map(|rate| spec(rate, None, 0.0).effective_burst());

    assert_eq!(bursts, [1, 1, 10, 10_000]);
    assert_eq!(spec(100.0, Some(3), 0.0).effective_burst(), 3);
}

#[test]
fn groups_need_fewer_turns_for_the_same_rate() {
    for (burst, expected_turns) in [(None, 100), (Some(1), 1_000)] {
        let (mut now, mut turns, mut sent) = (Mono::from_nanos(0), 0, 0);
        let mut pacer = new_pacer(&spec(1_000.0, burst, 0.0), now);
        pacer.set_grouped(true);

        while now.as_nanos() < 1_000_000_000 {
            (now, turns) = (pacer.ready_at(now), turns + 1);
            while pacer.try_acquire(now, 0.0) {
                sent += 1;
            }
        }

        assert_eq!((sent, turns), (1_000, expected_turns));
    }
}
