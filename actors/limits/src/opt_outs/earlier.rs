//! Opt-outs in formats 1 and 2: one merged row for each address, and one partition for an account.

use zajil_actors_runtime::rows::{
    Export, Kept, OnErasure, Personal, SCAN_ROWS, ScannedRow, TypedTable,
};
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutScope};
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_storage::{DiskPressure, RowStore, StoreError, Table};
use zajil_tasks::boxed;

use super::{Suppression, requests};

pub const OPT_OUTS: TypedTable<AccountId, Address, Suppression> = TypedTable::new(
    Table::Suppressions,
    "suppression",
    Kept::Forever("an opt-out never expires"),
    Personal::Yes(
        Export::HasTheOriginal,
        OnErasure::Stays("the opt-out must stay in force"),
    ),
);

/// Accounts whose rows are all stored as requests.
pub const CONVERTED: TypedTable<AccountId, (), ()> = TypedTable::plain(
    Table::People,
    "mark of converted opt-outs",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("converted");

/// Stores the rows of an account as requests, unless that is done.
#[boxed]
pub async fn convert(
    store: &dyn RowStore,
    account: AccountId,
    now: Timestamp,
) -> Result<(), StoreError> {
    let (mark, mut scan) = (CONVERTED.row(account, ()), OPT_OUTS.scan(account));
    if mark.get_bytes(store).await?.is_some() {
        return Ok(());
    }
    while let Some(rows) = scan.next(store, 10 * SCAN_ROWS).await? {
        let entries = Vec::from_iter(rows.iter().filter_map(|row| request_of(account, row, now)));
        store.disk_pressure().refuse_from(DiskPressure::Exhausted)?;
        store.write(requests::rows_of(account, &entries)).await?;
    }
    mark.set(store, &()).await
}

/// The key of a damaged row still says that its person has opted out, so it stops all messages.
fn request_of(
    account: AccountId,
    row: &ScannedRow<Address, Suppression>,
    now: Timestamp,
) -> Option<OptOutRequest> {
    let stored = row.value().ok().or_else(|| {
        tracing::warn!(%account, "an opt-out is damaged, and now stops all messages to its person");
        Some(Suppression {
            recipient: address_of(&row.raw.key.sort)?,
            scope: OptOutScope::All,
            reason: Some("the stored opt-out was damaged".to_owned()),
            source: "operator".to_owned(),
            created_at: now,
        })
    });
    stored.map(|stored| stored.request())
}

/// The reverse of [`Address::sort_key`].
fn address_of(key: &[u8]) -> Option<Address> {
    let digits = key.try_into().ok().map(u64::from_be_bytes);
    let phone = digits.and_then(Phone::from_number).map(Address::from);
    phone.or_else(|| str::from_utf8(key).ok()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let opt_out = OPT_OUTS.row(id(1), "+966501234567".parse().unwrap());
        let digits = 966_501_234_567_u64.to_be_bytes();
        assert_key(&opt_out.key, Table::Suppressions, &[ONE], &[&digits]);
        let mark = CONVERTED.row(id(1), ());
        assert_key(&mark.key, Table::People, &[b"converted", ONE], &[]);
    }
}
