//! Links that last until their person is erased.

use std::collections::BTreeSet;

use zajil_actors_runtime::rows::{
    Export, Kept, OnErasure, PersonKey, Personal, SCAN_ROWS, TypedRow, TypedTable,
};
use zajil_model::id::AccountId;
use zajil_model::people::address::Address;
use zajil_model::people::identity::AddressLink;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_storage::{Row, RowKey, RowStore, RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use super::{Links, earlier};

/// Leading digits that make a range of numbers: about a country and its carrier.
const RANGE_DIGITS: u32 = 5;

/// By the address that they lead from, then the one that they lead to and the time of a move. A
/// move is also stored the other way round. The row with an empty sort key is that of format 2.
pub const LINKS: TypedTable<(AccountId, Address), (PersonKey, Timestamp), AddressLink> =
    TypedTable::new(
        Table::People,
        "link between addresses",
        Kept::Until("the person is erased"),
        Personal::Yes(Export::Includes, OnErasure::Deleted),
    );

pub const JOINED_RANGES: TypedTable<AccountId, u64, ()> = TypedTable::plain(
    Table::People,
    "range with linked numbers",
    Kept::Forever("there are few ranges, and each has millions of numbers"),
    Personal::No,
)
.prefixed("joined");

/// The ranges in which a number is linked to another number. That happens where a country has
/// changed its numbers, so most rows of a list need no lookup.
#[derive(Debug, Default)]
pub struct JoinedRanges(BTreeSet<u64>);

impl JoinedRanges {
    #[boxed]
    pub async fn read(store: &dyn RowStore, account: AccountId) -> Result<Self, StoreError> {
        let rows = JOINED_RANGES.scan(account).entries(store).await?;
        Ok(Self(rows.into_iter().map(|(range, ())| range).collect()))
    }

    pub(super) fn contain(&self, phone: Phone) -> bool {
        !self.0.is_empty() && self.0.contains(&range_of(phone))
    }
}

pub fn rows_of(account: AccountId, links: &[AddressLink]) -> Vec<RowWrite> {
    let mut rows = Vec::new();
    for link in links {
        rows.push(row(account, link, [&link.from, &link.to]).put(link));
        let joined = link.from.phone().filter(|_| link.joins_numbers());
        rows.extend(joined.map(|phone| JOINED_RANGES.row(account, range_of(phone)).put(&())));
        rows.extend(link.moved_at.map(|_| arrival_row(account, link).put(link)));
    }
    rows
}

/// Returns the row of a link under the address that it leads to.
pub fn arrival_row(account: AccountId, link: &AddressLink) -> TypedRow<AddressLink> {
    row(account, link, [&link.to, &link.from])
}

pub(super) async fn delete(
    store: &dyn RowStore,
    account: AccountId,
    address: &Address,
    left_at: Option<Timestamp>,
) -> Result<(), StoreError> {
    for notation in address.notations() {
        let mut scan = LINKS.scan((account, notation.clone()));
        while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
            for link in rows.iter().filter_map(|row| row.value().ok()) {
                if left_at.is_none() || (link.moved_at.is_some() && link.moved_at <= left_at) {
                    let forward = row(account, &link, [&link.from, &link.to]);
                    let both = [forward, arrival_row(account, &link)].map(|row| row.delete());
                    store.write(both.into()).await?;
                }
            }
        }
        if left_at.is_none() {
            LINKS.delete_partition(store, (account, notation)).await?;
        }
    }
    Ok(())
}

/// Returns the partition with the links that lead from one notation of an address.
pub(super) fn partition(account: AccountId, notation: Address) -> RowKey {
    LINKS.partition((account, notation))
}

/// Adds the rows of a [`partition`] to `links`.
pub(super) fn decode(
    notation: &Address,
    rows: &[Row],
    links: &mut Links,
) -> Result<(), StoreError> {
    for row in rows {
        if row.key.sort.is_empty() {
            let person = earlier::Person::decode(&row.value)?;
            links.lasting.extend(person.link(notation));
            links.opt_ins.extend(person.opt_ins(notation));
        } else {
            let link = LINKS.decode(&row.value)?;
            if link.moved_at.is_some() && link.from.opt_out_key() != notation.opt_out_key() {
                links.arrivals.push(link);
            } else {
                links.lasting.push(link);
            }
        }
    }
    Ok(())
}

fn row(
    account: AccountId,
    link: &AddressLink,
    [under, other]: [&Address; 2],
) -> TypedRow<AddressLink> {
    let sort = (PersonKey::of(other), link.moved_at.unwrap_or_default());
    LINKS.row((account, under.opt_out_key()), sort)
}

fn range_of(phone: Phone) -> u64 {
    let digits = phone.opt_out_key().digits();
    digits / 10_u64.pow((digits.ilog10() + 1).saturating_sub(RANGE_DIGITS))
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let link = AddressLink {
            from: "+5215512340000".parse().unwrap(),
            to: "MX.1".parse().unwrap(),
            moved_at: Some(Timestamp::from_micros(3)),
        };
        let digits = 525_512_340_000_u64.to_be_bytes();
        let range = JOINED_RANGES
            .row(id(1), range_of(link.from.phone().unwrap()))
            .key;
        assert_key(
            &range,
            Table::People,
            &[b"joined", ONE],
            &[&52_551_u64.to_be_bytes()],
        );
        let rows = rows_of(id(1), &[link]);
        let (forward, arrival) = (&rows[0].key, &rows[1].key);
        assert_key(forward, Table::People, &[ONE, &digits], &[b"MX.1\0", THREE]);
        let sort: [&[u8]; 2] = [b"+525512340000\0", THREE];
        assert_key(arrival, Table::People, &[ONE, b"MX.1"], &sort);
    }
}
