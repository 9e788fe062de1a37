//! Stored requests to stop and resume messages: one row for each, which never changes or expires.

use std::collections::BTreeSet;

use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::suppression::{OptOutRequest, OptOutScope, Wish};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use crate::rows::{PersonKey, SCAN_ROWS, TypedTable, bucket_of, read_all};

/// Number of partitions of an account. If all of 10 million people opt out, each has 80,000 rows.
const BUCKETS: u16 = 256;

/// Maximum number of requests that are read for one address, newest first.
const MAX_READ: usize = 1_000;

/// Person, time and [`kind_of`].
type SortKey = (PersonKey, (Timestamp, u16));

const REQUESTS: TypedTable<(AccountId, u16), SortKey, OptOutRequest> =
    TypedTable::new(Table::People, "opt-out").prefixed("requests");

/// Buckets with requests, so that a small account is read with few database requests.
const USED_BUCKETS: TypedTable<AccountId, u16, ()> =
    TypedTable::plain(Table::People, "bucket of opt-outs").prefixed("buckets");

pub(super) fn rows_of(account: AccountId, requests: &[OptOutRequest]) -> Vec<RowWrite> {
    let (mut rows, mut buckets) = (Vec::with_capacity(requests.len()), BTreeSet::new());
    for request in requests {
        let person = PersonKey::of(&request.recipient);
        let bucket = bucket_of(person.hash(), BUCKETS);
        let sort = (person, (request.at, kind_of(request)));
        rows.push(REQUESTS.row((account, bucket), sort).put(request));
        buckets.insert(bucket);
    }
    let put = |bucket| USED_BUCKETS.row(account, bucket).put(&());
    buckets.into_iter().map(put).chain(rows).collect()
}

/// Returns the requests about an address in all its notations, newest first.
pub(super) async fn read(
    store: &dyn RowStore,
    account: AccountId,
    address: &Address,
) -> Result<Vec<OptOutRequest>, StoreError> {
    let person = PersonKey::of(address);
    let scan = REQUESTS.scan((account, bucket_of(person.hash(), BUCKETS)));
    let found = scan
        .reversed()
        .of_first(store, person, None, MAX_READ, |_| true);
    Ok(found
        .await?
        .into_iter()
        .map(|(_, request)| request)
        .collect())
}

/// Passes all requests of an account to `add`.
pub(super) async fn load(
    store: &dyn RowStore,
    account: AccountId,
    add: &(dyn Fn(OptOutRequest) + Sync),
) -> Result<(), StoreError> {
    let load_bucket = |(bucket, ()): (u16, ())| async move {
        let mut scan = REQUESTS.scan((account, bucket));
        while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
            for row in &rows {
                add(row.value()?);
            }
            if rows.len() < SCAN_ROWS {
                break;
            }
        }
        Ok(())
    };
    let buckets = USED_BUCKETS.scan(account).entries(store).await?;
    read_all(buckets.into_iter().map(load_bucket))
        .await
        .map(drop)
}

/// Tells apart the requests that one address can have at one time.
fn kind_of(request: &OptOutRequest) -> u16 {
    let wish = match request.wish {
        Wish::Stop(OptOutScope::Marketing) => 0,
        Wish::Stop(OptOutScope::All) => 1,
        Wish::Start(OptOutScope::Marketing) => 2,
        Wish::Start(OptOutScope::All) => 3,
        Wish::Erase => 1 << 4,
        Wish::PossibleStop(_) => 2 << 4,
        Wish::Dismiss => 3 << 4,
    };
    wish | u16::from(request.is_by_person()) << 2 | u16::from(request.is_copy) << 3
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, THREE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let request = OptOutRequest {
            recipient: "+966501234567".parse().unwrap(),
            wish: Wish::Stop(OptOutScope::All),
            at: Timestamp::from_micros(3),
            source: "reply".to_owned(),
            reason: None,
            is_copy: true,
        };

        let (rows, bucket) = (rows_of(id(1), &[request]), [0, 36]);

        assert_key(&rows[0].key, Table::People, &[b"buckets", ONE], &[&bucket]);
        let sort: [&[u8]; 3] = [b"+966501234567\0", THREE, &[0, 13]];
        assert_key(
            &rows[1].key,
            Table::People,
            &[b"requests", ONE, &bucket],
            &sort,
        );
    }
}
