//! Splits a key range that cannot be read at once, because it has too many deleted rows.
//!
//! The database keeps markers of deleted rows for days, and Cassandra refuses a read that finds
//! more than 100,000 of them. After such a refusal, the parts of the range are read one after the
//! other.

use super::request_error::RequestError;
use crate::kv::{Direction, KeyRange};

/// A range is split further only if the common prefix of its two ends has at most this many bytes.
/// Keys that are deleted in large numbers have shorter common prefixes.
const MAX_SHARED: usize = 24;

/// Splits a range whose read failed. The last part is the one to read first. Returns an empty list
/// if smaller reads would fail, too.
pub(super) fn parts_after(
    failed: &RequestError,
    range: &KeyRange,
    direction: Direction,
) -> Vec<KeyRange> {
    if failed.is_read_failure {
        split(range, direction)
    } else {
        Vec::new()
    }
}

/// Splits a range into parts. In reading order, each part is as long as all parts before it
/// together, because deleted rows are mostly near the beginning. Returns an empty list if the range
/// is too narrow.
fn split(range: &KeyRange, direction: Direction) -> Vec<KeyRange> {
    let bytes = range.from.iter().zip(&range.to);
    let shared = bytes.take_while(|(from, to)| from == to).count();
    if shared > MAX_SHARED {
        return Vec::new();
    }
    let (low, high) = (number(&range.from[shared..]), number(&range.to[shared..]));
    let length = high.saturating_sub(low);
    let distances = (1..u64::BITS).map(|halvings| length >> halvings);
    let distances = distances.take_while(|distance| *distance > 0);
    let mut edges: Vec<u64> = match direction {
        Direction::Up => distances.map(|distance| low + distance).collect(),
        Direction::Down => distances.map(|distance| high - distance).collect(),
    };
    if edges.is_empty() {
        return Vec::new();
    }
    edges.sort_unstable();
    let key = |edge: u64| [&range.from[..shared], &edge.to_be_bytes()].concat();
    let mut keys = vec![range.from.clone()];
    keys.extend(edges.into_iter().map(key));
    keys.push(range.to.clone());
    let parts = keys.windows(2).map(|ends| KeyRange {
        from: ends[0].clone(),
        to: ends[1].clone(),
    });
    match direction {
        Direction::Up => parts.rev().collect(),
        Direction::Down => parts.collect(),
    }
}

/// Returns the first eight bytes as a number.
fn number(bytes: &[u8]) -> u64 {
    let mut first = [0; 8];
    first
        .iter_mut()
        .zip(bytes)
        .for_each(|(into, byte)| *into = *byte);
    u64::from_be_bytes(first)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Reads keys like a database that refuses to read more than 100 keys at once. Returns the keys
    /// and the number of reads.
    fn read(
        keys: &BTreeSet<Vec<u8>>,
        range: KeyRange,
        direction: Direction,
    ) -> (Vec<Vec<u8>>, u32) {
        let (mut ranges, mut found, mut reads) = (vec![range], Vec::new(), 0);
        while let Some(range) = ranges.pop() {
            reads += 1;
            let matching: Vec<_> = keys
                .range(range.from.clone()..range.to.clone())
                .cloned()
                .collect();
            if matching.len() > 100 {
                let parts = split(&range, direction);
                assert!(!parts.is_empty(), "{range:?}");
                ranges.extend(parts);
                continue;
            }
            match direction {
                Direction::Up => found.extend(matching),
                Direction::Down => found.extend(matching.into_iter().rev()),
            }
        }
        (found, reads)
    }

    #[test]
    fn parts_are_read_in_order_until_each_is_small_enough() {
        // Like schedule entries for the same moment, whose keys differ only at the end.
        let prefix = [7; 17];
        let key = |number: u64| [&prefix[..], &(number << 30).to_be_bytes()].concat();
        let keys: BTreeSet<Vec<u8>> = (0..1_000).map(key).collect();

        let (up, reads) = read(&keys, KeyRange::prefix(&prefix), Direction::Up);
        let (down, _) = read(&keys, KeyRange::prefix(&prefix), Direction::Down);

        assert!(up.iter().eq(&keys));
        assert!(down.iter().rev().eq(&keys));
        assert!(reads < 1_000, "{reads}");
    }

    #[test]
    fn range_of_a_single_key_is_not_split() {
        let key = [7; 40].to_vec();
        let range = KeyRange {
            to: [&key[..], &[0]].concat(),
            from: key,
        };

        assert_eq!(split(&range, Direction::Up), []);
    }
}
