//! Deletes inbound messages and their lists after their retention.

use zajil_actors_runtime::rows::{Sweep, Swept};
use zajil_model::id::AccountId;
use zajil_model::time::Day;
use zajil_storage::{RowStore, StoreError};

use super::tables::{self, ALL_INSTANCES, BY_INSTANCE, COUNTS, DAYS, DISMISSED, MESSAGES, SLOTS};
use super::{earlier, without_taps};

/// Deletes all that is filed under the old [days](DAYS) of an account.
pub(super) fn delete_old_days(sweep: Sweep<'_>, account: AccountId) -> Swept<'_> {
    Box::pin(async move { Ok(delete_before(sweep.store, account, sweep.oldest_kept.day()).await?) })
}

async fn delete_before(
    store: &dyn RowStore,
    account: AccountId,
    oldest_kept: Day,
) -> Result<(), StoreError> {
    let days = tables::days(store, account, None).await?;
    for day in days.into_iter().filter(|day| *day < oldest_kept) {
        // Each list is deleted after what it names, so that an interrupted deletion can continue.
        for (instance, _) in tables::counts(store, account, day).await? {
            let slots = (account, day, instance.get());
            for (slot, ()) in SLOTS.scan(slots).entries(store).await? {
                BY_INSTANCE
                    .delete_partition(store, (instance, slot))
                    .await?;
            }
            SLOTS.delete_partition(store, slots).await?;
        }
        without_taps::delete_day(store, account, day).await?;
        let slots = (account, day, ALL_INSTANCES);
        for (slot, ()) in SLOTS.scan(slots).entries(store).await? {
            MESSAGES.delete_partition(store, (account, slot)).await?;
        }
        SLOTS.delete_partition(store, slots).await?;
        COUNTS.delete_partition(store, (account, day)).await?;
        DISMISSED.delete_partition(store, (account, day)).await?;
        earlier::delete_day(store, account, day).await?;
        store.write(vec![DAYS.row(account, day).delete()]).await?;
    }
    Ok(())
}
