//! Retry policy: when to repeat an attempt that was refused or got no response, and when to restart
//! a failed connection or actor.
//!
//! A *refusal* is definite: the channel (the messaging service) did not accept the message, so
//! another attempt cannot duplicate it. An *ambiguous* attempt got no response, so its outcome is
//! unknown. An ambiguous attempt is repeated only if the channel detects repeated ids, or if the
//! sender asked for a repetition. *Restarts* concern connections and actors, not messages.

use std::collections::VecDeque;
use std::time::Duration;

use crate::instance::hold::{HoldScope, recipient_wait};
use crate::message::OnAmbiguous;
use crate::message::refusal::{Failure, Reason, Refusal};
use crate::time::{Mono, Timestamp};

/// Maximum number of attempts after temporary refusals. The four waits between them add up to 40 s.
/// Longer problems usually affect the whole session. Then the instance (the WhatsApp number) waits,
/// and no attempts are used.
pub const MAX_ATTEMPTS: u8 = 5;

/// Maximum number of attempts after throttling. Higher than [`MAX_ATTEMPTS`], because throttling
/// does not depend on the message.
pub const MAX_THROTTLED_ATTEMPTS: u8 = 20;

/// Wait after the first temporary refusal. With [`BACKOFF_GROWTH`], the waits are 1, 3, 9 and 27 s.
/// They stay below the 30 s from which a message leaves its queue for the schedule, so a retry
/// keeps its position in the order of its recipient.
pub const FIRST_BACKOFF: Duration = Duration::from_secs(1);

/// Factor between successive waits.
pub const BACKOFF_GROWTH: u32 = 3;

/// Random variation of a wait in both directions, so that simultaneous refusals are not retried
/// simultaneously.
pub const BACKOFF_JITTER: f64 = 0.1;

/// Wait after throttling if the channel requested none.
pub const DEFAULT_THROTTLE_WAIT: Duration = Duration::from_secs(5);

/// Time after the first attempt in which a message with an unknown outcome may be sent again.
/// Channels that detect repeated ids remember each id for longer than this time.
pub const RESEND_WINDOW: Duration = Duration::from_secs(600);

/// Waits before an ambiguous attempt is repeated. The first wait is zero, because most lost
/// connections are restored by then. The others bridge short outages. After four attempts without a
/// response, the cause is more likely the message than the connection.
pub const RESEND_WAITS: [Duration; 3] = [
    Duration::ZERO,
    Duration::from_secs(2),
    Duration::from_secs(8),
];

/// First wait before a connection or an actor is restarted. It doubles each time.
pub const FIRST_RESTART_WAIT: Duration = Duration::from_millis(100);

pub const MAX_RESTART_WAIT: Duration = Duration::from_secs(30);

/// Number of failures within [`RESTART_WINDOW`] after which an actor is quarantined.
pub const MAX_RESTARTS: usize = 5;

pub const RESTART_WINDOW: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RetryDecision {
    /// Make another attempt, at the earliest at `at`.
    Retry {
        /// Why the last attempt failed.
        failure: Failure,
        at: Timestamp,
    },
    /// The channel refused the message permanently.
    Reject(Failure),
    /// Zajil gives up.
    Fail(Failure),
    /// The message returns to its position, and the queue of its instance waits.
    HoldInstance(Failure),
    /// The message and all others in the scope wait. The attempt does not count.
    Hold {
        scope: HoldScope,
        failure: Failure,
        until: Timestamp,
    },
}

/// Decision about an attempt that got no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AmbiguousDecision {
    /// Send the message again with the same WhatsApp id.
    ResendNow,
    /// Send the message again at this time, with the same WhatsApp id.
    ResendAt(Timestamp),
    /// End the message with the status `unknown`.
    Unknown,
}

/// Decides what to do after the refusal of attempt number `attempts` (from 1). `random` is in 0..1.
pub fn decide_retry(
    refusal: Refusal,
    code: u32,
    attempts: u8,
    now: Timestamp,
    random: f64,
) -> RetryDecision {
    let failed = |reason| Failure { reason, code };
    match refusal {
        Refusal::Permanent(reason) => RetryDecision::Reject(failed(reason)),
        Refusal::HoldInstance => RetryDecision::HoldInstance(failed(Reason::Session)),
        Refusal::Hold { scope, seconds } => hold(scope, seconds, code, attempts, now),
        Refusal::Postponed { seconds } => RetryDecision::Hold {
            scope: HoldScope::Recipient,
            failure: failed(Reason::Temporary),
            until: now + Duration::from_secs(u64::from(seconds)),
        },
        Refusal::Reconsider { seconds, .. } => RetryDecision::Hold {
            scope: HoldScope::Recipient,
            failure: failed(Reason::TemplateUnavailable),
            until: now + Duration::from_secs(u64::from(seconds)),
        },
        Refusal::Throttled { .. } if attempts >= MAX_THROTTLED_ATTEMPTS => {
            RetryDecision::Fail(failed(Reason::AttemptsExhausted))
        }
        Refusal::Throttled { wait_ms } => RetryDecision::Retry {
            failure: failed(Reason::Throttled),
            at: now + throttle_wait(wait_ms),
        },
        Refusal::Temporary if attempts >= MAX_ATTEMPTS => {
            RetryDecision::Fail(failed(Reason::AttemptsExhausted))
        }
        Refusal::Temporary => {
            let failure = failed(Reason::Temporary);
            RetryDecision::Retry {
                failure,
                at: now + backoff(attempts, random),
            }
        }
    }
}

fn hold(scope: HoldScope, seconds: u32, code: u32, attempts: u8, now: Timestamp) -> RetryDecision {
    let failed = |reason| Failure { reason, code };
    let until = now + Duration::from_secs(u64::from(seconds));
    match scope {
        HoldScope::Recipient if attempts >= MAX_THROTTLED_ATTEMPTS => {
            RetryDecision::Fail(failed(Reason::AttemptsExhausted))
        }
        HoldScope::Recipient => RetryDecision::Retry {
            failure: failed(Reason::Throttled),
            at: until.max(now + recipient_wait(attempts)),
        },
        HoldScope::Template => RetryDecision::Hold {
            scope,
            failure: failed(Reason::TemplateUnavailable),
            until,
        },
        HoldScope::Account
        | HoldScope::Instance
        | HoldScope::FirstContacts
        | HoldScope::Marketing => RetryDecision::Hold {
            scope,
            failure: failed(Reason::Restricted),
            until,
        },
    }
}

/// Returns how long the whole instance waits after throttling. `wait_ms` is the wait that the
/// channel requested, or 0 if it requested none.
pub fn throttle_wait(wait_ms: u32) -> Duration {
    match wait_ms {
        0 => DEFAULT_THROTTLE_WAIT,
        asked => Duration::from_millis(u64::from(asked)),
    }
}

fn backoff(attempts: u8, random: f64) -> Duration {
    let grown = BACKOFF_GROWTH.saturating_pow(u32::from(attempts.saturating_sub(1)));
    jittered(FIRST_BACKOFF.saturating_mul(grown), BACKOFF_JITTER, random)
}

/// Multiplies `wait` by a factor in `1 - jitter .. 1 + jitter`.
pub(crate) fn jittered(wait: Duration, jitter: f64, random: f64) -> Duration {
    wait.mul_f64(1.0 + jitter * (2.0 * random.clamp(0.0, 1.0) - 1.0))
}

/// Decides what to do about attempt number `attempts` (from 1) if its outcome is unknown: the
/// response timed out, the connection was lost, or the attempt was found in the log after a crash.
///
/// `idempotent` means that the channel shows a message with the same WhatsApp id only once. On
/// other channels, only `on_ambiguous` can allow a resend.
pub fn decide_ambiguous(
    idempotent: bool,
    first_attempt_at: Timestamp,
    attempts: u8,
    on_ambiguous: OnAmbiguous,
    now: Timestamp,
) -> AmbiguousDecision {
    if !idempotent && on_ambiguous == OnAmbiguous::Unknown {
        return AmbiguousDecision::Unknown;
    }
    let resends = usize::from(attempts.saturating_sub(1));
    match RESEND_WAITS.get(resends) {
        Some(&wait) if may_resend(first_attempt_at, now + wait) => {
            if wait.is_zero() {
                AmbiguousDecision::ResendNow
            } else {
                AmbiguousDecision::ResendAt(now + wait)
            }
        }
        _ => AmbiguousDecision::Unknown,
    }
}

/// Returns whether a message may be sent again now. Check this again immediately before the message
/// is sent. The message may have waited much longer than expected, because of pacing or a paused
/// instance.
pub fn may_resend(first_attempt_at: Timestamp, now: Timestamp) -> bool {
    now.since(first_attempt_at) < RESEND_WINDOW
}

/// Returns the wait before a restart after `failures` (from 1) consecutive failures: 100 ms,
/// doubled each time up to 30 s. A random part of up to a half is subtracted from the wait, so that
/// many restarts are not simultaneous. `random` is in 0..1.
pub fn restart_wait(failures: u32, random: f64) -> Duration {
    let doubled = 2_u32.saturating_pow(failures.saturating_sub(1));
    let longest = FIRST_RESTART_WAIT
        .saturating_mul(doubled)
        .min(MAX_RESTART_WAIT);
    longest.mul_f64(1.0 - random.clamp(0.0, 1.0) / 2.0)
}

/// Decision of a supervisor about a failed actor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartDecision {
    After(Duration),
    /// Leave the actor stopped until an operator acts.
    Quarantine,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestartWindow {
    failures: VecDeque<Mono>,
}

impl RestartWindow {
    /// Records a failure and decides what to do. The fifth within 60 s leads to quarantine.
    /// `random` is in 0..1.
    pub fn record_failure(&mut self, now: Mono, random: f64) -> RestartDecision {
        self.failures.retain(|at| now.since(*at) < RESTART_WINDOW);
        if self.failures.len() == MAX_RESTARTS {
            self.failures.pop_front();
        }
        self.failures.push_back(now);
        match self.failures.len() {
            MAX_RESTARTS.. => RestartDecision::Quarantine,
            recent => RestartDecision::After(restart_wait(recent as u32, random)),
        }
    }

    /// Clears the record after an operator released the actor.
    pub fn clear(&mut self) {
        self.failures.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn temporary(attempts: u8, random: f64) -> RetryDecision {
        decide_retry(Refusal::Temporary, 503, attempts, NOW, random)
    }

    fn ambiguous(attempts: u8, seconds_after_the_first: u64) -> AmbiguousDecision {
        let first = NOW - Duration::from_secs(seconds_after_the_first);
        decide_ambiguous(true, first, attempts, OnAmbiguous::Unknown, NOW)
    }

    #[test]
    fn temporary_refusals_are_retried_with_growing_waits() {
        let failure = Failure {
            reason: Reason::Temporary,
            code: 503,
        };
        for (attempts, seconds) in [(1, 1), (2, 3), (3, 9), (4, 27)] {
            let at = NOW + Duration::from_secs(seconds);
            assert_eq!(
                temporary(attempts, 0.5),
                RetryDecision::Retry { failure, at }
            );
        }
        let exhausted = Failure {
            reason: Reason::AttemptsExhausted,
            code: 503,
        };
        assert_eq!(temporary(5, 0.5), RetryDecision::Fail(exhausted));
        assert_eq!(temporary(255, 0.5), RetryDecision::Fail(exhausted));
    }

    #[test]
    fn backoff_stays_below_the_30_seconds_of_the_schedule() {
        for attempts in 0..MAX_ATTEMPTS {
            let RetryDecision::Retry { at, .. } = temporary(attempts, 1.0) else {
                panic!("attempt {attempts} is retried");
            };
            assert!(at.since(NOW) < Duration::from_secs(30));
        }
    }

    #[test]
    fn throttled_message_waits_as_long_as_the_channel_asked() {
        let failure = Failure {
            reason: Reason::Throttled,
            code: 429,
        };
        let refused = |attempts, wait_ms| {
            decide_retry(Refusal::Throttled { wait_ms }, 429, attempts, NOW, 0.9)
        };

        let at = NOW + Duration::from_secs(90);
        assert_eq!(refused(6, 90_000), RetryDecision::Retry { failure, at });
        let at = NOW + DEFAULT_THROTTLE_WAIT;
        assert_eq!(refused(1, 0), RetryDecision::Retry { failure, at });
        let exhausted = Failure {
            reason: Reason::AttemptsExhausted,
            code: 429,
        };
        assert_eq!(refused(20, 1_000), RetryDecision::Fail(exhausted));
    }

    #[test]
    fn postponed_message_waits_alone_after_any_number_of_attempts() {
        let decision = decide_retry(Refusal::Postponed { seconds: 30 }, 2, 200, NOW, 0.0);

        let waits_alone = RetryDecision::Hold {
            scope: HoldScope::Recipient,
            failure: Failure {
                reason: Reason::Temporary,
                code: 2,
            },
            until: NOW + Duration::from_secs(30),
        };
        assert_eq!(decision, waits_alone);
    }

    #[test]
    fn permanent_refusal_is_final() {
        let refusal = Refusal::Permanent(Reason::NoSuchRecipient);
        let failure = Failure {
            reason: Reason::NoSuchRecipient,
            code: 404,
        };

        assert_eq!(
            decide_retry(refusal, 404, 1, NOW, 0.0),
            RetryDecision::Reject(failure)
        );
    }

    #[test]
    fn closed_session_holds_the_instance_and_fails_no_message() {
        let failure = Failure {
            reason: Reason::Session,
            code: 401,
        };
        let decision = decide_retry(Refusal::HoldInstance, 401, 200, NOW, 0.0);

        assert_eq!(decision, RetryDecision::HoldInstance(failure));
    }

    #[test]
    fn idempotent_channel_gets_ambiguous_message_three_times_more() {
        assert_eq!(ambiguous(1, 10), AmbiguousDecision::ResendNow);
        let at = |seconds| AmbiguousDecision::ResendAt(NOW + Duration::from_secs(seconds));
        assert_eq!(ambiguous(2, 20), at(2));
        assert_eq!(ambiguous(3, 40), at(8));
        assert_eq!(ambiguous(4, 60), AmbiguousDecision::Unknown);
    }

    #[test]
    fn nothing_is_resent_ten_minutes_after_its_first_attempt() {
        assert_eq!(ambiguous(1, 599), AmbiguousDecision::ResendNow);
        assert_eq!(ambiguous(1, 600), AmbiguousDecision::Unknown);
        assert_eq!(
            ambiguous(2, 598),
            AmbiguousDecision::Unknown,
            "the wait would exceed the ten minutes"
        );
    }

    #[test]
    fn other_channels_get_resends_only_if_the_sender_asked() {
        let after = |on_ambiguous| decide_ambiguous(false, NOW, 1, on_ambiguous, NOW);

        assert_eq!(after(OnAmbiguous::Unknown), AmbiguousDecision::Unknown);
        assert_eq!(after(OnAmbiguous::Resend), AmbiguousDecision::ResendNow);
    }

    #[test]
    fn restart_waits_grow_to_30_seconds() {
        let waits = [1, 2, 3, 9, 10, 1_000].map(|failures| restart_wait(failures, 0.0).as_millis());

        assert_eq!(waits, [100, 200, 400, 25_600, 30_000, 30_000]);
        assert_eq!(restart_wait(1, 1.0), Duration::from_millis(50));
    }

    #[test]
    fn fifth_failure_within_a_minute_quarantines_an_actor() {
        let mut window = RestartWindow::default();
        let second = |n: u64| Mono::from_nanos(n * 1_000_000_000);
        let failures: Vec<_> = (0..5)
            .map(|n| window.record_failure(second(n * 14), 0.0))
            .collect();

        let wait = |millis| RestartDecision::After(Duration::from_millis(millis));
        assert_eq!(failures[..4], [wait(100), wait(200), wait(400), wait(800)]);
        assert_eq!(failures[4], RestartDecision::Quarantine);
    }

    #[test]
    fn rare_failures_do_not_add_up() {
        let mut window = RestartWindow::default();
        for n in 0..100 {
            let decision = window.record_failure(Mono::from_nanos(n * 15_000_000_000), 0.0);
            assert_ne!(decision, RestartDecision::Quarantine);
        }
    }

    #[test]
    fn released_actor_starts_without_failures() {
        let mut window = RestartWindow::default();
        for _ in 0..5 {
            window.record_failure(Mono::from_nanos(0), 0.0);
        }
        window.clear();

        assert!(matches!(
            window.record_failure(Mono::from_nanos(1), 0.0),
            RestartDecision::After(_)
        ));
    }
}
