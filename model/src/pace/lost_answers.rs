//! Slows an instance down while the attempts on its channel end without an outcome.
//!
//! On a channel that cannot detect repeated ids, each such attempt is a message that ends as
//! `unknown`. At full pace, an outage would cost the whole backlog. So after a run of them the
//! instance sends one message at a time, with growing waits, until the channel acks one.

use std::time::Duration;

use crate::time::Mono;

/// Lost answers in a row that count as an outage. Even if the channel loses every second answer,
/// chance gives such a run once in a million messages.
pub const OUTAGE_AFTER_LOST_ANSWERS: u32 = 20;

/// First wait in an outage. Many outages of a gateway last only seconds.
const MIN_WAIT: Duration = Duration::from_secs(1);

/// Longest wait in an outage. An hour of outage costs 120 messages, and sending resumes at most
/// this long after its end.
pub const MAX_OUTAGE_WAIT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Default)]
pub struct LostAnswers {
    in_a_row: u32,
    outage: Option<Outage>,
}

#[derive(Clone, Copy, Debug)]
struct Outage {
    since: Mono,
    next_attempt_at: Mono,
}

impl LostAnswers {
    /// Counts an attempt without an outcome. Returns `true` if an outage begins with it.
    pub fn on_lost(&mut self, now: Mono) -> bool {
        self.in_a_row = self.in_a_row.saturating_add(1);
        if self.in_a_row < OUTAGE_AFTER_LOST_ANSWERS {
            return false;
        }
        // The wait grows with time, not with the count: hanging requests time out all at once.
        let since = self.outage.map_or(now, |outage| outage.since);
        let next_attempt_at = now + now.since(since).clamp(MIN_WAIT, MAX_OUTAGE_WAIT);
        let outage = Outage {
            since,
            next_attempt_at,
        };
        self.outage.replace(outage).is_none()
    }

    /// Ends the run. Returns `true` if that ends an outage.
    pub fn on_ack(&mut self) -> bool {
        std::mem::take(self).outage.is_some()
    }

    /// In an outage, returns the earliest time for the next single attempt.
    pub fn next_attempt_at(&self) -> Option<Mono> {
        self.outage.map(|outage| outage.next_attempt_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Mono = Mono::from_nanos(0);

    fn after(lost: u32) -> LostAnswers {
        let mut answers = LostAnswers::default();
        for _ in 0..lost {
            answers.on_lost(START);
        }
        answers
    }

    #[test]
    fn ack_ends_the_run() {
        let mut answers = after(OUTAGE_AFTER_LOST_ANSWERS - 1);

        assert!(!answers.on_ack());

        assert!(!answers.on_lost(START));
        assert_eq!(answers.next_attempt_at(), None);
    }

    #[test]
    fn waits_double_up_to_their_limit() {
        let mut answers = after(200);

        let waits = [(); 7].map(|()| {
            let attempt = answers.next_attempt_at().unwrap();
            answers.on_lost(attempt);
            answers.next_attempt_at().unwrap().since(attempt).as_secs()
        });

        assert_eq!(waits, [1, 2, 4, 8, 16, 30, 30]);
    }
}
