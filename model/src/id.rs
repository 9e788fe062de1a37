//! Typed ids, shards, and the clock that issues ids.
//!
//! `id = tick << 10 | shard`. Ticks count quarters of a millisecond since 2026-01-01. Each shard
//! has its own clock for ticks, which never goes back, even if the wall clock does. So ids sort by
//! time. Each id also contains the shard that issued it. For 69 years, ids stay below 2^53, so that
//! JavaScript represents them exactly.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::problem::{self, Problem};
use crate::time::Timestamp;

/// Number of shards. It can never change: stored ids contain shards.
pub const SHARDS: u16 = 1_024;

pub const SHARD_BITS: u32 = 10;

/// Start of tick 0: 2026-01-01T00:00:00Z, in microseconds since the Unix epoch.
pub const TICK_ZERO_MICROS: i64 = 1_767_225_600_000_000;

pub const TICK_MICROS: i64 = 250;

/// Upper limit of ids, exclusive. JSON parsers that use floating point represent smaller integers
/// exactly.
pub const ID_LIMIT: u64 = 1 << 53;

/// A group of instances (WhatsApp numbers), API keys and batches. One node at a time owns it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Shard(u16);

impl Shard {
    /// Returns `None` if `number` is 1,024 or more.
    pub const fn new(number: u16) -> Option<Self> {
        if number < SHARDS {
            Some(Self(number))
        } else {
            None
        }
    }

    /// Returns the shard that owns an entity, by a fixed hash (SplitMix64) of its id.
    pub const fn of(entity: u64) -> Self {
        Self((mix(entity) % SHARDS as u64) as u16)
    }

    pub const fn number(self) -> u16 {
        self.0
    }

    pub fn all() -> impl Iterator<Item = Self> {
        (0..SHARDS).map(Self)
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Number that rises with every change of a shard's owner. Writes with an older epoch are rejected
/// or ignored.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Epoch(pub u64);

impl Epoch {
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// Quarters of a millisecond since 2026-01-01, by the clock of a shard: see [`ShardClock`].
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Tick(pub u64);

impl Tick {
    /// Returns the tick that contains this time, or tick 0 for times before 2026.
    pub fn at(time: Timestamp) -> Self {
        let micros = time.as_micros().saturating_sub(TICK_ZERO_MICROS).max(0);
        Self((micros / TICK_MICROS) as u64)
    }

    /// Returns the start of this tick as wall-clock time. The clock of the shard may be ahead of
    /// the wall clock.
    pub const fn time(self) -> Timestamp {
        Timestamp::from_micros(TICK_ZERO_MICROS + self.0 as i64 * TICK_MICROS)
    }

    pub const fn id(self, shard: Shard) -> u64 {
        self.0 << SHARD_BITS | shard.number() as u64
    }
}

/// Number of ticks in a bucket (one hour). Messages that are accepted together always have ids in
/// the same bucket. So a store can partition its data by shard and bucket, and still read these
/// messages from one partition.
pub const TICKS_PER_BUCKET: u64 = 3_600 * 1_000_000 / TICK_MICROS as u64;

/// Issues the ticks from which the ids of one shard are made: `max(last + 1, now)`, but none above
/// a *ceiling*. The ceiling is stored durably before ticks up to it are issued, so that a later
/// owner knows which ticks may have been issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ShardClock {
    last: Tick,
    ceiling: Tick,
}

impl ShardClock {
    /// Creates a clock that issued `last` before and may issue ticks up to `ceiling`, inclusive.
    pub const fn new(last: Tick, ceiling: Tick) -> Self {
        Self { last, ceiling }
    }

    /// Creates the clock of a new owner. The previous owner may have issued any tick up to
    /// `ceiling`, so this clock issues none until the ceiling is raised, and then only higher ones.
    pub const fn after_takeover(ceiling: Tick) -> Self {
        Self::new(ceiling, ceiling)
    }

    pub const fn last(&self) -> Tick {
        self.last
    }

    /// Returns the highest tick that may be issued before the ceiling is raised.
    pub const fn ceiling(&self) -> Tick {
        self.ceiling
    }

    /// Returns the first of `n` consecutive ticks in one bucket. `None` if they would exceed the
    /// ceiling, or if `n` is 0 or more than [`TICKS_PER_BUCKET`].
    pub fn allocate(&mut self, n: u64, now: Timestamp) -> Option<Tick> {
        if n == 0 || n > TICKS_PER_BUCKET {
            return None;
        }
        let mut first = Tick::at(now).0.max(self.last.0 + 1);
        let bucket_end = (first / TICKS_PER_BUCKET + 1) * TICKS_PER_BUCKET;
        if first + n > bucket_end {
            first = bucket_end;
        }
        if first + n - 1 > self.ceiling.0 {
            return None;
        }
        self.last = Tick(first + n - 1);
        Some(Tick(first))
    }

    /// Raises the ceiling. A lower value changes nothing.
    pub fn raise_ceiling(&mut self, ceiling: Tick) {
        self.ceiling = self.ceiling.max(ceiling);
    }
}

macro_rules! ids {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {$(
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
        )]
        #[serde(transparent)]
        pub struct $name(u64);

        impl $name {
            /// Returns `None` if `number` is 2^53 or more.
            pub const fn new(number: u64) -> Option<Self> {
                if number < ID_LIMIT { Some(Self(number)) } else { None }
            }

            pub const fn from_tick(tick: Tick, shard: Shard) -> Self {
                Self(tick.id(shard))
            }

            pub const fn get(self) -> u64 {
                self.0
            }

            /// Returns the shard that issued this id. Another shard may own the entity.
            pub const fn issuing_shard(self) -> Shard {
                Shard((self.0 & (SHARDS as u64 - 1)) as u16)
            }

            /// Returns the tick at which this id was issued.
            pub const fn tick(self) -> Tick {
                Tick(self.0 >> SHARD_BITS)
            }

            /// Returns the shard that owns the entity with this id.
            pub const fn shard(self) -> Shard {
                Shard::of(self.0)
            }

            /// Returns the id that the same shard issues `n` ticks later.
            pub const fn plus(self, n: u64) -> Self {
                Self(self.0 + (n << SHARD_BITS))
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl FromStr for $name {
            type Err = Problem;

            fn from_str(text: &str) -> Result<Self, Problem> {
                // `parse` alone would accept a leading `+`.
                if text.is_empty() || !text.bytes().all(|byte| byte.is_ascii_digit()) {
                    return Err(problem::id_not_digits());
                }
                text.parse().ok().and_then(Self::new).ok_or(problem::id_too_large())
            }
        }
    )*};
}

ids! {
    AccountId,
    /// A person who signs in to the dashboard.
    UserId,
    InstanceId,
    /// An entry of the address book.
    ContactId,
    /// A stored text with placeholders.
    TemplateId,
    /// A batch, or a bulk request of several messages.
    BatchId,
    /// Identifies an API key. This is not its secret.
    KeyId,
    /// Identifies a message from its acceptance to its last receipt. Issued by the shard of the
    /// sending instance. Message ids sort by age.
    MessageId,
    /// A file that an account uploaded or received.
    MediaId,
    /// A URL to which the events of an account are sent.
    EndpointId,
}

impl MessageId {
    /// Returns `n` if this id is `first.plus(n)`.
    pub fn index_from(self, first: Self) -> Option<u32> {
        let is_same_shard = self.issuing_shard() == first.issuing_shard();
        let distance = self.0.checked_sub(first.0).filter(|_| is_same_shard)?;
        u32::try_from(distance >> SHARD_BITS).ok()
    }
}

/// Identifies a request between nodes, so that it can be repeated after a lost response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(pub u128);

/// Scatters the bits of a number (SplitMix64). The result is the same in every version.
pub(crate) const fn mix(seed: u64) -> u64 {
    let mut x = seed.wrapping_add(0x9E37_79B9_7F4A_7C15);
    x = (x ^ (x >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    x ^ (x >> 31)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn shard() -> Shard {
        Shard::of(7)
    }

    #[test]
    fn ids_stay_exact_in_javascript_for_69_years() {
        let last = Tick::at(Timestamp::from_seconds(1_767_225_600 + 69 * 31_556_952));

        assert!(last.id(Shard(1_023)) < ID_LIMIT);
    }

    #[test]
    fn clock_that_jumps_back_issues_no_id_twice() {
        let mut clock = ShardClock::new(Tick(0), Tick(u64::MAX >> 11));
        let late = Timestamp::from_seconds(1_800_000_000);

        let first = clock.allocate(3, late).unwrap();
        let second = clock
            .allocate(1, Timestamp::from_seconds(1_790_000_000))
            .unwrap();

        assert_eq!(second.0, first.0 + 3);
    }

    #[test]
    fn ids_of_one_accept_are_in_one_bucket() {
        let mut clock = ShardClock::new(Tick(TICKS_PER_BUCKET - 3), Tick(u64::MAX >> 11));

        let first = clock.allocate(5, Timestamp::from_seconds(0)).unwrap();

        assert_eq!(first, Tick(TICKS_PER_BUCKET));
    }

    #[test]
    fn no_id_exceeds_the_ceiling() {
        let mut clock = ShardClock::new(Tick(10), Tick(12));

        assert_eq!(clock.allocate(3, Timestamp::from_seconds(0)), None);
        assert_eq!(
            clock.allocate(2, Timestamp::from_seconds(0)),
            Some(Tick(11))
        );
        assert_eq!(clock.allocate(1, Timestamp::from_seconds(0)), None);
    }

    #[test]
    fn id_contains_its_shard_and_tick() {
        let id = MessageId::from_tick(Tick(99), shard());

        assert_eq!((id.issuing_shard(), id.tick()), (shard(), Tick(99)));
        assert_eq!(id.plus(2), MessageId::from_tick(Tick(101), shard()));
    }

    #[test]
    fn only_digits_are_parsed_as_id() {
        assert_eq!("7".parse::<KeyId>(), Ok(KeyId(7)));
        for text in ["", "+7", "-7", " 7", "7.0", "٧", "my-instance"] {
            assert_eq!(
                text.parse::<KeyId>(),
                Err(problem::id_not_digits()),
                "{text}"
            );
        }
        for text in ["9007199254740992", "99999999999999999999999"] {
            assert_eq!(
                text.parse::<KeyId>(),
                Err(problem::id_too_large()),
                "{text}"
            );
        }
    }

    #[test]
    fn entities_spread_over_all_shards() {
        let mut owned = [0_u32; SHARDS as usize];
        // All ids come from one shard. Their low bits are equal and must not decide the owner.
        for n in 0..102_400 {
            owned[usize::from(InstanceId::from_tick(Tick(n), shard()).shard().number())] += 1;
        }

        assert!(owned.iter().all(|count| (50..=160).contains(count)));
    }

    #[test]
    fn shard_of_an_id_never_changes() {
        let owners = [0, 1, 1_024, 116_785_152_000_037, ID_LIMIT - 1].map(|id| Shard::of(id).0);

        assert_eq!(owners, [431, 193, 972, 11, 415]);
    }

    #[test]
    fn tick_and_time_convert_both_ways() {
        let time = Timestamp::from_micros(TICK_ZERO_MICROS + 1_000_249);

        assert_eq!(Tick::at(time), Tick(4_000));
        assert_eq!(Tick::at(Tick(4_000).time()), Tick(4_000));
        assert_eq!(Tick::at(Timestamp::from_seconds(0)), Tick(0));
    }

    #[test]
    fn new_owner_issues_no_id_of_the_previous_owner() {
        let mut clock = ShardClock::after_takeover(Tick(500));

        assert_eq!(clock.allocate(1, Timestamp::from_seconds(0)), None);
        clock.raise_ceiling(Tick(600));
        assert_eq!(
            clock.allocate(1, Timestamp::from_seconds(0)),
            Some(Tick(501))
        );
    }

    #[test]
    fn zero_or_too_many_ticks_are_refused() {
        let mut clock = ShardClock::new(Tick(0), Tick(u64::MAX >> 11));

        let taken =
            [0, TICKS_PER_BUCKET + 1].map(|n| clock.allocate(n, Timestamp::from_seconds(0)));

        assert_eq!((taken, clock.last()), ([None, None], Tick(0)));
    }

    proptest! {
        #[test]
        fn ids_rise_whatever_the_wall_clock_does(
            takes in proptest::collection::vec(
                (1..3_000_u64, 1_767_225_600..1_767_300_000_i64, 0..20_u64), 1..60,
            ),
        ) {
            let mut clock = ShardClock::new(Tick(0), Tick(0));
            for (n, seconds, raise) in takes {
                let (last, ceiling) = (clock.last(), clock.ceiling());
                clock.raise_ceiling(Tick(raise * TICKS_PER_BUCKET));
                prop_assert!(clock.ceiling() >= ceiling);

                if let Some(first) = clock.allocate(n, Timestamp::from_seconds(seconds)) {
                    let end = first.0 + n - 1;
                    prop_assert!(first > last && end <= clock.ceiling().0);
                    prop_assert_eq!(first.0 / TICKS_PER_BUCKET, end / TICKS_PER_BUCKET);
                    prop_assert_eq!(clock.last(), Tick(end));
                } else {
                    prop_assert_eq!(clock.last(), last);
                }
            }
        }

        #[test]
        fn id_survives_formatting_and_parsing(number in 0..ID_LIMIT) {
            let id = MessageId::new(number).unwrap();

            prop_assert_eq!(id.to_string().parse(), Ok(id));
            prop_assert_eq!(MessageId::from_tick(id.tick(), id.issuing_shard()), id);
        }
    }
}
