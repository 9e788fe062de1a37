//! Keys and checksums of the settings that the phone shares with its devices.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use whatsapp_rust::wacore::appstate::hash::HashState;
use whatsapp_rust::wacore::appstate::processor::AppStateMutationMAC;
use whatsapp_rust::wacore::store::error::Result;
use whatsapp_rust::wacore::store::traits::{AppStateSyncKey, AppSyncStore};
use zajil_transport::device::DeviceWrite;

use super::{Blob, Store, Table};

const LATEST_KEY: &str = "latest_sync_key";

/// A snapshot has a row for each contact of the phone. Messages of the shard wait behind an append.
const ROWS_PER_APPEND: usize = 1_000;

#[derive(Serialize, Deserialize)]
struct SyncKey {
    data: Blob,
    fingerprint: Blob,
    at: i64,
}

#[derive(Serialize, Deserialize)]
struct SyncVersion {
    version: u64,
    hash: Blob,
    values: Vec<(String, Vec<u8>)>,
    has_mismatch: bool,
}

#[async_trait]
impl AppSyncStore for Store {
    async fn get_sync_key(&self, id: &[u8]) -> Result<Option<AppStateSyncKey>> {
        let key: Option<SyncKey> = self.read(Table::SyncKeys, id).await?;
        Ok(key.map(|key| AppStateSyncKey {
            key_data: key.data.0,
            fingerprint: key.fingerprint.0,
            timestamp: key.at,
        }))
    }

    async fn set_sync_key(&self, id: &[u8], key: AppStateSyncKey) -> Result<()> {
        let key = SyncKey {
            data: Blob(key.key_data),
            fingerprint: Blob(key.fingerprint),
            at: key.timestamp,
        };
        self.write(vec![
            Table::SyncKeys.record(id, &key)?,
            Table::Singles.row(LATEST_KEY, id.to_vec()),
        ])
    }

    async fn get_latest_sync_key_id(&self) -> Result<Option<Vec<u8>>> {
        self.get(Table::Singles, LATEST_KEY.as_bytes()).await
    }

    async fn get_version(&self, name: &str) -> Result<HashState> {
        let Some(stored) = self.read::<SyncVersion>(Table::SyncVersions, name).await? else {
            return Ok(HashState::default());
        };
        let hash = stored.hash.0.try_into();
        Ok(HashState {
            version: stored.version,
            hash: hash.map_err(|_| self.damaged(Table::SyncVersions))?,
            index_value_map: stored.values.into_iter().collect(),
            mac_mismatch_fatal: stored.has_mismatch,
        })
    }

    async fn set_version(&self, name: &str, state: HashState) -> Result<()> {
        let version = SyncVersion {
            version: state.version,
            hash: Blob(state.hash.into()),
            values: state.index_value_map.into_iter().collect(),
            has_mismatch: state.mac_mismatch_fatal,
        };
        self.put(Table::SyncVersions, name, &version)
    }

    async fn put_mutation_macs(
        &self,
        name: &str,
        _version: u64,
        mutations: &[AppStateMutationMAC],
    ) -> Result<()> {
        let row = |mutation: &AppStateMutationMAC| {
            Table::MutationMacs.row(
                mac_key(name, &mutation.index_mac),
                mutation.value_mac.clone(),
            )
        };
        self.write_many(mutations.iter().map(row).collect()).await
    }

    async fn get_mutation_mac(&self, name: &str, index: &[u8]) -> Result<Option<Vec<u8>>> {
        self.get(Table::MutationMacs, &mac_key(name, index)).await
    }

    async fn delete_mutation_macs(&self, name: &str, indexes: &[Vec<u8>]) -> Result<()> {
        let deletion = |index: &Vec<u8>| Table::MutationMacs.deletion(mac_key(name, index));
        self.write_many(indexes.iter().map(deletion).collect())
            .await
    }

    /// Scans, but runs only for a snapshot, which a device gets after its pairing.
    async fn clear_mutation_macs(&self, name: &str) -> Result<()> {
        let prefix = mac_key(name, &[]);
        let mut rows = self.scan(Table::MutationMacs).await?;
        rows.retain(|row| row.0.starts_with(&prefix));
        let deletions = rows
            .into_iter()
            .map(|row| Table::MutationMacs.deletion(row.0))
            .collect();
        self.write_many(deletions).await
    }
}

impl Store {
    async fn write_many(&self, mut writes: Vec<DeviceWrite>) -> Result<()> {
        while writes.len() > ROWS_PER_APPEND {
            let part = writes.drain(..ROWS_PER_APPEND).collect();
            self.write_durably(part).await?;
        }
        self.write(writes)
    }
}

fn mac_key(name: &str, index: &[u8]) -> Vec<u8> {
    [name.as_bytes(), b" ", index].concat()
}
