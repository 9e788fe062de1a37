//! Reads many key ranges with few scans, such as one range for each instance of a large account.

use std::ops::ControlFlow;

use zajil_storage::Result;

use super::{Direction, KeyRange, Kv, KvSpace, Visit};

/// Keys between two ranges that a scan steps over. Beyond that, a new scan costs less.
const MAX_SKIPPED: usize = 8;

/// Visits the keys of ranges of the main space. The ranges must ascend, and must not overlap.
pub(crate) fn scan(kv: &impl Kv, mut ranges: &[KeyRange], visit: Visit<'_>) -> Result<()> {
    while let Some((first, last)) = ranges.first().zip(ranges.last()) {
        let all = KeyRange {
            from: first.from.clone(),
            to: last.to.clone(),
        };
        let mut skipped = 0;
        kv.scan(KvSpace::Main, &all, Direction::Up, &mut |key, value| {
            ranges = &ranges[ranges.iter().take_while(|range| *range.to <= *key).count()..];
            if ranges.first().is_some_and(|range| *range.from <= *key) {
                skipped = 0;
                return visit(key, value);
            }
            skipped += 1;
            if skipped > MAX_SKIPPED {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        })?;
        if skipped <= MAX_SKIPPED {
            break;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::KvWrite;
    use crate::projection::testing::CountingKv;

    /// Reads prefixes of a store with two keys for each even prefix. Also returns the number of scans.
    fn read(prefixes: &[u8]) -> (Vec<Vec<u8>>, usize) {
        let (kv, mut found) = (CountingKv::default(), Vec::new());
        let keys = (0..200)
            .step_by(2)
            .flat_map(|byte| [vec![byte], vec![byte, 1]]);
        let write = |key| KvWrite {
            space: KvSpace::Main,
            key,
            value: Some(Vec::new()),
        };
        kv.commit(keys.map(write).collect()).unwrap();
        let ranges = Vec::from_iter(prefixes.iter().map(|byte| KeyRange::prefix(&[*byte])));
        scan(&kv, &ranges, &mut |key, _| {
            found.push(key.to_vec());
            ControlFlow::Continue(())
        })
        .unwrap();
        (found, kv.reads.into_inner())
    }

    #[test]
    fn near_ranges_share_a_scan_and_far_ones_do_not() {
        for (prefixes, scans) in [
            (&[][..], 0),
            (&[0, 1, 2, 6, 7, 12], 1),
            (&[3, 50, 52, 150, 250], 4),
        ] {
            let stored = prefixes
                .iter()
                .filter(|prefix| *prefix % 2 == 0 && **prefix < 200);
            let keys = stored
                .flat_map(|prefix| [vec![*prefix], vec![*prefix, 1]])
                .collect();
            assert_eq!(read(prefixes), (keys, scans));
        }
    }
}
