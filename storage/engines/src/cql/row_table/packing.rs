//! Divides unconditional writes of rows into requests.
//!
//! The rows of a partition always share a request, so they are written together. Small partitions
//! share one with others: a group of replies touches several partitions for each person.

use zajil_storage::RowKey;

/// Maximum number of partitions in a request. Cassandra logs a warning for a batch with more.
pub(in crate::cql) const MAX_PARTITIONS: usize = 10;

/// Maximum size of a request with several partitions. Cassandra logs a warning from 5 KiB on.
pub(in crate::cql) const MAX_SHARED_BYTES: usize = 4_096;

/// Upper limit for what the database adds to the size of a row.
pub(in crate::cql) const ROW_OVERHEAD: usize = 48;

/// A row and its new value, or `None` to delete it.
pub(in crate::cql) type PlainWrite<'a> = (&'a RowKey, Option<&'a [u8]>);

/// Divides rows that are sorted by table and partition.
pub(in crate::cql) fn pack<'a, 'b>(mut rows: &'a [PlainWrite<'b>]) -> Vec<&'a [PlainWrite<'b>]> {
    let size = |rows: &[PlainWrite<'_>]| (rows.len(), rows.iter().map(size_of_write).sum());
    let counts = pack_sizes(rows.chunk_by(is_same_partition).map(size).collect());
    let take = |count| rows.split_off(..count);
    counts.into_iter().filter_map(take).collect()
}

/// Takes the rows and the bytes of each partition. Returns the number of rows in each request.
pub(in crate::cql) fn pack_sizes(sizes: Vec<(usize, usize)>) -> Vec<usize> {
    let (mut requests, mut partitions, mut bytes) = (Vec::new(), 0, 0);
    for (rows, size) in sizes {
        match requests.last_mut() {
            Some(last) if partitions < MAX_PARTITIONS && bytes + size <= MAX_SHARED_BYTES => {
                (*last, partitions, bytes) = (*last + rows, partitions + 1, bytes + size);
            }
            _ => {
                requests.push(rows);
                (partitions, bytes) = (1, size);
            }
        }
    }
    requests
}

pub(super) fn is_same_partition((one, _): &PlainWrite<'_>, (other, _): &PlainWrite<'_>) -> bool {
    (one.table, &one.partition) == (other.table, &other.partition)
}

pub(super) fn size_of_write((key, value): &PlainWrite<'_>) -> usize {
    key.partition.len() + key.sort.len() + value.map_or(0, <[u8]>::len) + ROW_OVERHEAD
}

#[cfg(test)]
mod tests {
    use zajil_storage::Table;

    use super::*;

    /// Returns the number of rows in each request for partitions with these numbers of rows.
    fn packed(partitions: &[u8]) -> Vec<usize> {
        let rows_of = |(partition, count): (u8, &u8)| {
            (0..*count).map(move |sort| RowKey::new(Table::People, [partition], [sort]))
        };
        let keys: Vec<_> = (0..).zip(partitions).flat_map(rows_of).collect();
        let rows: Vec<_> = keys.iter().map(|key| (key, Some(&[0; 50][..]))).collect();
        pack(&rows).iter().map(|request| request.len()).collect()
    }

    #[test]
    fn small_partitions_share_requests() {
        assert_eq!(packed(&[1; 25]), [10, 10, 5]);
        assert_eq!(packed(&[15; 5]), [30, 30, 15]);
        assert!(packed(&[]).is_empty());
    }

    #[test]
    fn large_partition_has_a_request_of_its_own() {
        assert_eq!(packed(&[1, 200, 1, 1]), [1, 200, 2]);
    }
}
