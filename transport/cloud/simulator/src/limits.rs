//! Meta's send limits: messages per second, messages to one person, 24-hour windows, people per
//! day.

use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_model::time::Mono;

use crate::dice::fingerprint;
use crate::graph::ApiError;
use crate::messages::Person;
use crate::script::Limits;

/// Time for which an inbound message allows free-form replies, and period of `people_a_day`.
const DAY: Duration = Duration::from_hours(24);

/// Maximum number of people that each limit remembers, in 24 MB. The limit for messages to one
/// person needs far less: it remembers each message for 6 s by default. So at 1,500 messages per
/// second, it remembers 9,000 people.
const MAX_REMEMBERED: usize = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct Limiter {
    numbers: FxHashMap<u32, Mono>,
    pairs: Deadlines,
    windows: Deadlines,
    people: Deadlines,
}

impl Limiter {
    /// Admits a message, or returns Meta's error.
    pub(crate) fn admit(
        &mut self,
        limits: &Limits,
        now: Mono,
        number: u32,
        person: &Person,
        free_form: bool,
    ) -> Result<(), ApiError> {
        let interval = Duration::from_secs(1) / limits.per_second;
        let full_at = self.numbers.get(&number).copied().unwrap_or_default();
        let next =
            charge(full_at, now, interval, limits.per_second).ok_or(ApiError::new(130_429))?;
        self.numbers.insert(number, next);

        let pair = pair(number, address(person));
        let open = self.windows.get(pair, now).is_some();
        if free_form && limits.window && !open {
            return Err(ApiError::new(131_047));
        }
        let interval = Duration::from_millis(limits.pair_interval_ms.into());
        let full_at = self.pairs.get(pair, now).unwrap_or_default();
        let next =
            charge(full_at, now, interval, limits.pair_burst).ok_or(ApiError::new(131_056))?;
        if let Some(people) = limits.people_a_day.filter(|_| !open) {
            self.count_person(people, fingerprint(&[address(person)]), now)?;
        }
        self.pairs.set(pair, next, now);
        Ok(())
    }

    fn count_person(&mut self, limit: u32, person: u64, now: Mono) -> Result<(), ApiError> {
        if self.people.get(person, now).is_none() {
            let limit = limit as usize;
            if self.people.until.len() >= limit && self.people.count(now) >= limit {
                let details = "The account reached its limit of people in 24 hours";
                return Err(ApiError::with_details(131_048, details));
            }
            self.people.set(person, now + DAY, now);
        }
        Ok(())
    }

    /// Opens the 24-hour window of a person who wrote to a number.
    pub(crate) fn open_window(&mut self, now: Mono, number: u32, person: &Person) {
        // The business may reply to the phone number or to the user id.
        for address in person.phone.iter().chain([&person.user_id]) {
            self.windows.set(pair(number, address), now + DAY, now);
        }
    }
}

fn address(person: &Person) -> &str {
    person.phone.as_deref().unwrap_or(&person.user_id)
}

fn pair(number: u32, address: &str) -> u64 {
    fingerprint(&[&number.to_string(), address])
}

/// Takes one message from a token bucket, which is stored as the time when it is full again (GCRA).
/// Returns the new time, or `None` if the bucket is empty.
fn charge(full_at: Mono, now: Mono, interval: Duration, burst: u32) -> Option<Mono> {
    let next = full_at.max(now) + interval;
    (next.since(now) <= interval * burst).then_some(next)
}

/// Deadlines by key. Expired ones are removed.
#[derive(Debug, Default)]
struct Deadlines {
    until: FxHashMap<u64, Mono>,
    sweep_at: usize,
}

impl Deadlines {
    fn get(&self, key: u64, now: Mono) -> Option<Mono> {
        self.until.get(&key).copied().filter(|until| *until > now)
    }

    fn set(&mut self, key: u64, until: Mono, now: Mono) {
        if self.until.len() >= self.sweep_at {
            let live = self.count(now);
            if live >= MAX_REMEMBERED {
                tracing::warn!(
                    people = live,
                    "too many people at a time; all limits were reset"
                );
                self.until.clear();
            }
            // Doubling the threshold keeps the average cost of a sweep per entry constant.
            self.sweep_at = (2 * self.until.len()).clamp(1_024, MAX_REMEMBERED);
        }
        self.until.insert(key, until);
    }

    fn count(&mut self, now: Mono) -> usize {
        self.until.retain(|_, until| *until > now);
        self.until.len()
    }
}
