//! Stored requests to stop and resume messages: one row for each, which never expires. Only the
//! reason of an [imported](super::CONTACT_IMPORT) one, or of a [mark](super::marks), can change.

use std::collections::BTreeSet;

use zajil_actors_runtime::rows::{
    Export, Kept, OnErasure, PersonKey, Personal, TypedTable, bucket_of, run_all,
};
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutScope, Wish};
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use super::load::Progress;

/// Number of partitions of an account. With 10 million requests, each has 39,000 rows. ScyllaDB
/// warns from 100,000.
const BUCKETS: u16 = 256;

/// Maximum number of requests that are read for one address, newest first.
const MAX_READ: usize = 1_000;

/// Marks the kind of an [early](super::early) request, so that its row is not that of the owner.
const EARLY: u16 = 1 << 8;

/// Person, time and [`kind_of`].
type SortKey = (PersonKey, (Timestamp, u16));

pub const REQUESTS: TypedTable<(AccountId, u16), SortKey, OptOutRequest> = TypedTable::new(
    Table::People,
    "opt-out",
    Kept::Forever("an opt-out never expires, and a restore must repeat an erasure"),
    Personal::Yes(
        Export::Includes,
        OnErasure::Stays("the opt-out must stay in force"),
    ),
)
.prefixed("requests");

/// Buckets with requests, so that a small account is read with few database requests.
pub const USED_BUCKETS: TypedTable<AccountId, u16, ()> = TypedTable::plain(
    Table::People,
    "bucket of opt-outs",
    Kept::With(&REQUESTS.declaration),
    Personal::No,
)
.prefixed("buckets");

pub(super) fn rows_of(account: AccountId, requests: &[OptOutRequest]) -> Vec<RowWrite> {
    marked_rows(account, requests, 0)
}

pub(super) fn early_rows_of(account: AccountId, requests: &[OptOutRequest]) -> Vec<RowWrite> {
    marked_rows(account, requests, EARLY)
}

fn marked_rows(account: AccountId, requests: &[OptOutRequest], mark: u16) -> Vec<RowWrite> {
    let (mut rows, mut buckets) = (Vec::with_capacity(requests.len()), BTreeSet::new());
    for request in requests {
        let person = PersonKey::of(&request.recipient);
        let bucket = bucket_of(person.hash(), BUCKETS);
        let sort = (person, (request.at, kind_of(request) | mark));
        rows.push(REQUESTS.row((account, bucket), sort).put(request));
        buckets.insert(bucket);
    }
    let put = |bucket| USED_BUCKETS.row(account, bucket).put(&());
    buckets.into_iter().map(put).chain(rows).collect()
}

/// Returns the requests about an address in all its notations, also the one before or after its
/// country changed its numbers. Those that are only stored as early ones come apart.
pub(super) async fn read(
    store: &dyn RowStore,
    account: AccountId,
    address: &Address,
) -> Result<(Vec<OptOutRequest>, Vec<OptOutRequest>), StoreError> {
    let (mut stored, mut early) = read_key(store, account, PersonKey::of(address)).await?;
    if let Some(other) = address
        .opt_out_key()
        .phone()
        .and_then(Phone::across_renumbering)
    {
        let further = read_key(store, account, PersonKey::of(&other.into())).await?;
        stored.extend(further.0);
        early.extend(further.1);
    }
    Ok((stored, early))
}

async fn read_key(
    store: &dyn RowStore,
    account: AccountId,
    person: PersonKey,
) -> Result<(Vec<OptOutRequest>, Vec<OptOutRequest>), StoreError> {
    let scan = REQUESTS.scan((account, bucket_of(person.hash(), BUCKETS)));
    let found = scan
        .reversed()
        .of_first(store, person, None, MAX_READ, |_| true);
    let (found, mut stored, mut early) = (found.await?, Vec::new(), Vec::new());
    let keys: BTreeSet<_> = found.iter().map(|(key, _)| *key).collect();
    for ((at, kind), request) in found {
        if kind & EARLY == 0 {
            stored.push(request);
        } else if !keys.contains(&(at, kind ^ EARLY)) {
            early.push(request);
        }
    }
    Ok((stored, early))
}

/// Passes all requests of an account to `add`.
pub(super) async fn load(
    store: &dyn RowStore,
    account: AccountId,
    progress: &Progress,
    add: &(dyn Fn(OptOutRequest) + Sync),
) -> Result<(), StoreError> {
    let mut reads = Vec::new();
    for (bucket, ()) in USED_BUCKETS.scan(account).entries(store).await? {
        let partition = REQUESTS.partition((account, bucket));
        reads.push(progress.read(store, partition, move |value| {
            REQUESTS.decode(value).map(add)
        }));
    }
    run_all(reads).await.into_iter().collect()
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
        Wish::Mark => 4 << 4,
        Wish::Leave => 5 << 4,
        Wish::Return => 6 << 4,
    };
    wish | u16::from(request.is_by_person()) << 2 | u16::from(request.is_copy) << 3
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, assert_key, id};

    use super::*;

    #[test]
    fn requests_of_five_million_people_fit_their_partitions() {
        // A hundredth of them, so that the warning would begin at 1,000 rows.
        let mut rows = [0; BUCKETS as usize];
        for n in 0..50_000 {
            for address in [format!("+9665{n:06}00"), format!("SA.{n:020}")] {
                let hash = PersonKey::of(&address.parse().unwrap()).hash();
                rows[usize::from(bucket_of(hash, BUCKETS))] += 1;
            }
        }
        assert!(rows.iter().all(|count| *count < 500), "{rows:?}");
    }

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

        let early = early_rows_of(id(1), std::slice::from_ref(&request));
        assert!(early[1].key.sort.ends_with(&[1, 13]));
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
