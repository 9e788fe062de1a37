//! Detects outages in which Meta responds, but accepts no message.
//!
//! A message has five attempts, which are used up within a minute. So after errors for many
//! messages in a row, the following messages wait, because waiting uses up no attempts.

use std::time::Duration;

use parking_lot::Mutex;
use zajil_model::hold::HoldScope;
use zajil_model::refusal::Refusal;
use zajil_model::time::Mono;

use crate::outcome::Outcome;

/// Maximum number of errors in a row that use up attempts of their messages. A single faulty
/// message causes at most five errors, so after ten, the service is the probable cause.
const MAX_COUNTED: u32 = 10;

/// Seconds that messages wait during an outage. After this time, the next requests show whether the
/// outage has ended.
const HOLD: u32 = 30;

/// Maximum time for which errors without a clear cause count as an outage. If Meta accepted nothing
/// for a day, the messages are a more likely cause, and errors use up their attempts again.
const MAX_OUTAGE: Duration = Duration::from_secs(86_400);

/// Consecutive errors since Meta last processed a message of the instance.
#[derive(Debug, Default)]
pub(crate) struct ServiceErrors(Mutex<ErrorRow>);

#[derive(Clone, Copy, Debug, Default)]
struct ErrorRow {
    length: u32,
    began_at: Mono,
}

impl ServiceErrors {
    /// Records the outcome of a message. Returns the same outcome, or a hold after too many errors.
    pub(crate) fn note(&self, outcome: Outcome, is_template: bool, now: Mono) -> Outcome {
        match outcome {
            Outcome::Refused {
                refusal: Refusal::Temporary,
                code,
            } => match self.add(now).hold(code, is_template, now) {
                Some(refusal) => Outcome::Refused { refusal, code },
                None => outcome,
            },
            Outcome::Acked
            | Outcome::UnknownFile { .. }
            | Outcome::Refused {
                refusal: Refusal::Permanent(_),
                ..
            } => {
                *self.0.lock() = ErrorRow::default();
                outcome
            }
            // Lost responses, limits and restrictions say nothing about the service.
            Outcome::NotSent | Outcome::Ambiguous | Outcome::Refused { .. } => outcome,
        }
    }

    /// Adds an error. Returns the consecutive errors including this one.
    fn add(&self, now: Mono) -> ErrorRow {
        let mut row = self.0.lock();
        if row.length == 0 {
            row.began_at = now;
        }
        row.length = row.length.saturating_add(1);
        *row
    }
}

impl ErrorRow {
    fn hold(self, code: u32, is_template: bool, now: Mono) -> Option<Refusal> {
        let is_clear = is_of_service(code);
        let is_outage = is_clear || now.since(self.began_at) < MAX_OUTAGE;
        let scope = if is_template && !is_clear {
            // The template may be the cause, so other messages continue.
            HoldScope::Template
        } else {
            HoldScope::Instance
        };
        let seconds = HOLD;
        (self.length > MAX_COUNTED && is_outage).then_some(Refusal::Hold { scope, seconds })
    }
}

/// Whether the code means that the service is down or overloaded. With codes 1 and 131000, and with
/// unknown codes, the message may also be the cause.
pub(crate) const fn is_of_service(code: u32) -> bool {
    matches!(code, 2 | 131_016 | 133_004)
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Mono = Mono::from_nanos(1);

    const fn error(code: u32) -> Outcome {
        let refusal = Refusal::Temporary;
        Outcome::Refused { refusal, code }
    }

    const fn held(scope: HoldScope, code: u32) -> Outcome {
        let seconds = HOLD;
        let refusal = Refusal::Hold { scope, seconds };
        Outcome::Refused { refusal, code }
    }

    /// Returns the state after ten errors, each of which used up an attempt.
    fn after_ten_errors(code: u32) -> ServiceErrors {
        let errors = ServiceErrors::default();
        for _ in 0..10 {
            assert_eq!(errors.note(error(code), true, START), error(code));
        }
        errors
    }

    #[test]
    fn instance_waits_after_ten_errors_in_a_row() {
        let errors = after_ten_errors(131_016);
        let note = |outcome| errors.note(outcome, true, START);

        let held = held(HoldScope::Instance, 131_016);
        assert_eq!(note(error(131_016)), held);
        assert_eq!(note(Outcome::Ambiguous), Outcome::Ambiguous);
        assert_eq!(note(error(131_016)), held);

        note(Outcome::Acked);
        assert_eq!(note(error(131_016)), error(131_016));
    }

    #[test]
    fn unclear_errors_hold_only_the_template() {
        for code in [1, 131_000, 999_999] {
            let errors = after_ten_errors(code);
            let note = |is_template| errors.note(error(code), is_template, START);

            assert_eq!(note(true), held(HoldScope::Template, code));
            assert_eq!(note(false), held(HoldScope::Instance, code));
        }
    }

    #[test]
    fn unclear_errors_count_again_after_a_day() {
        let errors = after_ten_errors(131_000);
        let later = START + MAX_OUTAGE;

        assert_eq!(errors.note(error(131_000), true, later), error(131_000));
        let clear = errors.note(error(131_016), true, later);
        assert_eq!(clear, held(HoldScope::Instance, 131_016));
    }
}
