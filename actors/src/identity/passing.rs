//! Links between a number and the user id that a channel has named for a message to it. Each
//! message writes them again, without a read.

use std::collections::BTreeSet;
use std::time::Duration;

use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::identity::AddressLink;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{RowStore, StoreError, Table};

use super::MAX_LINKS;
use crate::rows::{ExpiringTable, PersonKey, RowGroup};

/// Time for which a link is kept at least, unless the retention is shorter. Meta may hide the number
/// of a person from 30 days after the last message.
const KEPT: Duration = Duration::from_secs(90 * 86_400);

/// A lookup reads each period: three at most. With 50 million people, a partition has 24,000 rows.
const PERIOD_DAYS: i32 = 45;

/// By the address that they lead from, then the one that they lead to.
const LINKS: ExpiringTable<((AccountId, PersonKey), String), ()> =
    ExpiringTable::new(Table::People, "named", PERIOD_DAYS);

pub(crate) fn add(group: &mut RowGroup, account: AccountId, link: &AddressLink, today: Day) {
    let (hash, first) = key(account, &link.from);
    group.put(&LINKS, today, hash, (first, link.to.to_string()), &());
}

pub(crate) async fn delete_expired(
    store: &dyn RowStore,
    now: Timestamp,
    retention: Duration,
) -> Result<(), StoreError> {
    LINKS
        .delete_before(store, (now - retention.min(KEPT)).day())
        .await
}

/// Returns the periods that have links in force.
pub(super) async fn periods(store: &dyn RowStore, now: Timestamp) -> Result<Vec<Day>, StoreError> {
    let mut periods = LINKS.periods(store).await?;
    periods.retain(|period| *period >= LINKS.period_of((now - KEPT).day()));
    Ok(periods)
}

pub(super) async fn read(
    store: &dyn RowStore,
    account: AccountId,
    from: &Address,
    periods: &[Day],
) -> Result<Vec<AddressLink>, StoreError> {
    let mut found = BTreeSet::new();
    for period in periods {
        let (hash, first) = key(account, from);
        let rows = LINKS
            .scan(*period, hash)
            .of_first(store, first, None, MAX_LINKS, |()| true);
        found.extend(
            rows.await?
                .iter()
                .filter_map(|(to, ())| Address::parse(to).ok()),
        );
    }
    let link = |to| AddressLink {
        from: from.clone(),
        to,
        moved_at: None,
    };
    Ok(found.into_iter().map(link).collect())
}

pub(super) async fn delete(
    store: &dyn RowStore,
    account: AccountId,
    from: &Address,
) -> Result<(), StoreError> {
    for period in LINKS.periods(store).await? {
        for link in read(store, account, from, &[period]).await? {
            let (hash, first) = key(account, from);
            let row = LINKS.row(period, hash, (first, link.to.to_string()));
            store.write(vec![row.delete()]).await?;
        }
    }
    Ok(())
}

fn key(account: AccountId, from: &Address) -> (u64, (AccountId, PersonKey)) {
    let person = PersonKey::of(from);
    (account.get() ^ person.hash(), (account, person))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let (hash, first) = key(id(1), &"+5215512340000".parse().unwrap());
        assert_eq!(hash, 525_512_340_001);
        let key = LINKS.row(Day(46), 1, (first, "MX.1".to_owned())).key;
        let partition: [&[u8]; 3] = [b"named", &[0, 0, 0, 45], &[9, 227]];
        assert_key(
            &key,
            Table::People,
            &partition,
            &[ONE, b"+525512340000\0MX.1"],
        );
    }
}
