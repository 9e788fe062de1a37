//! Channel ids in format 2, which has one partition for each instance and day. They are read until
//! they expire.

use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::rows::{
    Export, Kept, OnErasure, Personal, Sweeper, TypedRow, TypedTable, read_all,
};
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::time::Day;
use zajil_storage::{RowStore, StoreError, Table};

use super::ids::{ChannelId, Hash};

/// Number of days of instances for which a node remembers whether they have rows.
const CACHED_DAYS: usize = 100_000;

/// Both directions share their partitions.
pub const MESSAGE_IDS: TypedTable<(InstanceId, Day), Hash, MessageId> = TypedTable::plain(
    Table::ChannelIds,
    "id of a message",
    Kept::For(super::ids::KEPT, Sweeper::Days),
    Personal::No,
);
pub const CHANNEL_IDS: TypedTable<(InstanceId, Day), MessageId, String> = TypedTable::plain(
    Table::ChannelIds,
    "channel's id of a message",
    Kept::With(&MESSAGE_IDS.declaration),
    Personal::Yes(Export::Includes, OnErasure::Hidden),
);

/// Remembers which days have rows, so that the replies of all other days need no second read.
#[derive(Debug)]
pub struct EarlierIds(Cache<(InstanceId, Day), bool>);

impl Default for EarlierIds {
    fn default() -> Self {
        Self(Cache::new(CACHED_DAYS))
    }
}

impl EarlierIds {
    /// Looks up the ids that format 3 lacks. `found` has an entry for each of `ids`.
    pub(super) async fn complete(
        &self,
        store: &dyn RowStore,
        ids: &[ChannelId<'_>],
        found: &mut [Option<MessageId>],
    ) -> Result<(), StoreError> {
        let mut reads = Vec::new();
        for (id, found) in ids.iter().zip(found) {
            if found.is_none() && self.has_rows(store, *id).await? {
                let row = MESSAGE_IDS.row((id.instance, id.day), id.hash());
                reads.push(async move { row.get_if_intact(store).await.map(|ours| *found = ours) });
            }
        }
        read_all(reads).await.map(drop)
    }

    async fn has_rows(&self, store: &dyn RowStore, id: ChannelId<'_>) -> Result<bool, StoreError> {
        let partition = (id.instance, id.day);
        if let Some(known) = self.0.get(&partition) {
            return Ok(known);
        }
        let has_rows = MESSAGE_IDS.scan(partition).next(store, 1).await?.is_some();
        self.0.insert_written(partition, has_rows);
        Ok(has_rows)
    }
}

/// Returns the row with the channel's id of a message that was sent on a day.
pub(super) fn channel_id_row(instance: InstanceId, day: Day, id: MessageId) -> TypedRow<String> {
    CHANNEL_IDS.row((instance, day), id)
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, assert_key, id};
    use zajil_storage_engines::MemoryStore;

    use super::*;
    use crate::channel::ids::{our_ids, stored_channel_id};

    #[tokio::test]
    async fn ids_of_format_2_are_found() {
        let (store, instance, day) = (MemoryStore::new(), id(1), Day(2));
        let [stored, other] = ["abc", "xyz"].map(|text| ChannelId {
            instance,
            day,
            text,
        });
        let ours = MESSAGE_IDS.row((instance, day), stored.hash());
        let theirs = channel_id_row(instance, day, id(3));
        let hash = 0xba78_16bf_8f01_cfea_4141_40de_5dae_2223_u128.to_be_bytes();
        assert_key(
            &ours.key,
            Table::ChannelIds,
            &[ONE, &[0, 0, 0, 2]],
            &[&hash],
        );
        assert_key(
            &theirs.key,
            Table::ChannelIds,
            &[ONE, &[0, 0, 0, 2]],
            &[THREE],
        );
        let rows = vec![ours.put(&id(3)), theirs.put(&"abc".to_owned())];
        store.write(rows).await.unwrap();
        let (earlier, ids) = (EarlierIds::default(), [other, stored]);

        assert_eq!(
            our_ids(&store, &earlier, &ids).await,
            Ok(vec![None, Some(id(3))])
        );
        let channel_id = stored_channel_id(&store, instance, day, id(3)).await;
        assert_eq!(channel_id, Ok(Some("abc".into())));
    }
}
