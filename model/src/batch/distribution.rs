//! Distribution of the recipients of a batch over its WhatsApp numbers (instances), and estimate of
//! its duration.

use std::time::Duration;

use crate::address::Address;
use crate::id::InstanceId;

/// Returns the instance that sends to a recipient, by weighted rendezvous hashing. A recipient
/// always gets messages from the same number, and removing an instance moves only its own
/// recipients. Instances whose weight is not a positive number get no recipients.
pub fn pick_instance(recipient: &Address, instances: &[(InstanceId, f64)]) -> Option<InstanceId> {
    let mut best: Option<(f64, InstanceId)> = None;
    for (instance, weight) in instances {
        if !weight.is_finite() || *weight <= 0.0 {
            continue;
        }
        let candidate = (score(recipient, *instance, *weight), *instance);
        // Ties are practically impossible. The smaller id wins, whatever the order of the list.
        let wins = best.is_none_or(|best| {
            candidate.0 > best.0 || (candidate.0 == best.0 && candidate.1 < best.1)
        });
        if wins {
            best = Some(candidate);
        }
    }
    best.map(|(_, instance)| instance)
}

/// Returns the score of an instance for a recipient: `-weight / ln(u)`, where `u` is a hash of
/// recipient and instance, mapped to a number between 0 and 1.
fn score(recipient: &Address, instance: InstanceId, weight: f64) -> f64 {
    let hash = mix(mix(recipient.stable_hash()) ^ instance.get());
    let fraction = ((hash >> 11) as f64 + 0.5) / (1_u64 << 53) as f64;
    -weight / fraction.ln()
}

/// SplitMix64: each input bit affects every output bit.
const fn mix(value: u64) -> u64 {
    let mut x = value.wrapping_add(0x9E37_79B9_7F4A_7C15);
    x = (x ^ (x >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    x ^ (x >> 31)
}

/// Maximum estimate. Beyond a year it would be a guess, and adding it to a time could overflow.
pub const MAX_ETA: Duration = Duration::from_secs(366 * 86_400);

const SECONDS_PER_DAY: f64 = 86_400.0;

/// Unsettled rows of one instance in a batch, and the limits of that instance.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RemainingPart {
    /// Unsettled rows.
    pub rows: u64,
    /// Messages per second.
    pub rate: f64,
    /// The instance's own cap of messages, which begins again when its day ends.
    pub cap: Option<DailyLimit>,
    /// The channel's limit of people, each of whom counts for 24 hours.
    pub people: Option<DailyLimit>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct DailyLimit {
    pub limit: u64,
    pub used: u64,
    /// Times until the first and the last of the used part are free again.
    pub frees_in: (Duration, Duration),
}

impl DailyLimit {
    /// Returns the seconds until the last row is sent, if the whole limit is free at one time.
    fn by_calendar(&self, rows: u64, rate: f64) -> f64 {
        let limit = self.limit.max(1);
        let later = rows.saturating_sub(limit.saturating_sub(self.used));
        if later == 0 {
            return 0.0;
        }
        let full_days = (later - 1) / limit;
        let last_day = (later - full_days * limit) as f64 / rate;
        self.frees_in.0.as_secs_f64() + full_days as f64 * SECONDS_PER_DAY + last_day
    }

    /// Returns the same if each place is free a day after its use. Assumes that the used ones were
    /// taken evenly.
    fn rolling(&self, rows: u64, rate: f64) -> f64 {
        let limit = self.limit.max(1);
        // Places that are used beyond the limit must end before any row gets one.
        let before = self.used.saturating_sub(limit);
        let (full_days, place) = ((rows - 1) / limit, (rows - 1) % limit);
        let (first, last) = (self.frees_in.0.as_secs_f64(), self.frees_in.1.as_secs_f64());
        let free_in = match place.checked_sub(limit.saturating_sub(self.used)) {
            Some(used) => first + (last - first) * (before + used + 1) as f64 / self.used as f64,
            None => 0.0,
        };
        full_days as f64 * SECONDS_PER_DAY + free_in.max((place + 1) as f64 / rate)
    }
}

impl RemainingPart {
    /// Returns the seconds until the last row is sent. `None` if there are rows but no rate.
    /// Assumes that no further messages outside the batch use the instance.
    fn seconds(&self) -> Option<f64> {
        let (rows, rate) = (self.rows, self.rate);
        if rows == 0 {
            return Some(0.0);
        }
        if rate.is_nan() || rate <= 0.0 {
            return None;
        }
        let by_cap = self.cap.map_or(0.0, |cap| cap.by_calendar(rows, rate));
        let by_people = self.people.map_or(0.0, |people| people.rolling(rows, rate));
        Some((rows as f64 / rate).max(by_cap).max(by_people))
    }
}

/// Estimates the remaining duration of a batch: that of its slowest part. `None` if a part has rows
/// but no rate.
pub fn estimate_duration(parts: &[RemainingPart]) -> Option<Duration> {
    let mut slowest = 0.0_f64;
    for part in parts {
        slowest = slowest.max(part.seconds()?);
    }
    Some(Duration::from_secs_f64(slowest.min(MAX_ETA.as_secs_f64())))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::phone::Phone;

    fn person(number: u64) -> Address {
        let phone = Phone::from_number(966_500_000_000 + number);
        phone.unwrap().into()
    }

    fn equal(instances: u64) -> Vec<(InstanceId, f64)> {
        (0..instances)
            .map(|n| (InstanceId::new(1_000 + n * 1_024).unwrap(), 1.0))
            .collect()
    }

    #[test]
    fn equal_instances_get_equal_shares() {
        let instances = equal(10);
        let mut shares = std::collections::BTreeMap::new();
        for number in 0..100_000 {
            *shares
                .entry(pick_instance(&person(number), &instances))
                .or_insert(0_u32) += 1;
        }

        assert_eq!(shares.len(), 10);
        assert!(
            shares
                .values()
                .all(|share| (9_000..=11_000).contains(share)),
            "{shares:?}"
        );
    }

    #[test]
    fn instance_gets_share_of_its_weight() {
        let mut instances = equal(2);
        instances[0].1 = 3.0;

        let to_first = (0..40_000)
            .filter(|n| pick_instance(&person(*n), &instances) == Some(instances[0].0))
            .count();

        assert!((29_000..=31_000).contains(&to_first), "{to_first}");
    }

    #[test]
    fn instance_without_weight_gets_no_recipients() {
        let mut instances = equal(3);
        (instances[0].1, instances[1].1) = (0.0, f64::NAN);

        assert!((0..1_000).all(|n| pick_instance(&person(n), &instances) == Some(instances[2].0)));
        assert_eq!(
            (
                pick_instance(&person(0), &instances[..2]),
                pick_instance(&person(0), &[])
            ),
            (None, None)
        );
    }

    #[test]
    fn chosen_instance_is_the_same_in_every_version() {
        let chosen: Vec<u64> = (0..8)
            .map(|n| (pick_instance(&person(n), &equal(5)).unwrap().get() - 1_000) / 1_024)
            .collect();

        assert_eq!(chosen, [1, 4, 2, 0, 1, 4, 2, 4]);
    }

    fn part(rows: u64, rate: f64, daily_limit: Option<u64>) -> RemainingPart {
        RemainingPart {
            rows,
            rate,
            cap: None,
            people: daily_limit.map(|limit| used(limit, 0, (0, 0))),
        }
    }

    fn used(limit: u64, used: u64, (first, last): (u64, u64)) -> DailyLimit {
        let frees_in = (Duration::from_secs(first), Duration::from_secs(last));
        DailyLimit {
            limit,
            used,
            frees_in,
        }
    }

    #[test]
    fn used_part_of_a_limit_delays_the_end() {
        let seconds = |rows, cap, people| {
            let part = RemainingPart {
                cap,
                people,
                ..part(rows, 10.0, None)
            };
            estimate_duration(&[part]).unwrap().as_secs()
        };
        let (cap, people) = (used(250, 200, (900, 900)), used(250, 200, (1_000, 3_000)));

        assert_eq!(seconds(50, Some(cap), Some(people)), 5);
        assert_eq!(seconds(150, Some(cap), None), 910);
        assert_eq!(seconds(150, None, Some(people)), 2_000);
        assert_eq!(seconds(310, Some(cap), None), 900 + 86_400 + 1);
    }

    #[test]
    fn batch_takes_as_long_as_its_slowest_part() {
        let parts = [(600, 10.0), (30, 0.2), (0, 0.0)].map(|(rows, rate)| part(rows, rate, None));

        assert_eq!(estimate_duration(&parts), Some(Duration::from_secs(150)));
        assert_eq!(estimate_duration(&[]), Some(Duration::ZERO));
        assert_eq!(estimate_duration(&[part(1, 0.0, None)]), None);
        let endless = part(u64::MAX, f64::MIN_POSITIVE, Some(1));
        assert_eq!(estimate_duration(&[endless]), Some(MAX_ETA));
    }

    #[test]
    fn daily_limit_spreads_a_batch_over_days() {
        let days = |rows, limit| {
            let duration = estimate_duration(&[part(rows, 100.0, Some(limit))]).unwrap();
            (duration.as_secs() / 86_400, duration.as_secs() % 86_400)
        };

        // The last 10,000 are sent on the tenth day, within 100 seconds.
        assert_eq!(days(100_000, 10_000), (9, 100));
        assert_eq!(days(10_000, 10_000), (0, 100));
        // The rate limits this part more than the daily limit does.
        assert_eq!(days(8_640_000 * 2, 100_000_000), (2, 0));
    }

    proptest! {
        #[test]
        fn removed_instance_moves_only_its_own_recipients(
            number in 0..10_000_000_u64,
            instances in 2..20_u64,
            gone in 0..20_usize,
            weights in proptest::collection::vec(0.01..100.0_f64, 20),
        ) {
            let mut all = equal(instances);
            all.iter_mut().zip(weights).for_each(|(instance, weight)| instance.1 = weight);
            let before = pick_instance(&person(number), &all).unwrap();

            all.rotate_left(1);
            prop_assert_eq!(pick_instance(&person(number), &all), Some(before), "the order does not matter");

            let (removed, _) = all.remove(gone % all.len());
            let after = pick_instance(&person(number), &all).unwrap();
            prop_assert!(after == before || before == removed);
        }
    }
}
