//! The devices of people, and the notices that they have changed.
//!
//! A notice names its person by a hash, which the library resolves only for people whom the same
//! client has met. So the latest hashes are stored, and a list older than its hash counts as missing.

use serde::{Deserialize, Serialize};
use whatsapp_rust::wacore::crypto::{contact_notification_hash, parse_contact_notification_hash};
use whatsapp_rust::wacore::store::error::Result;
use whatsapp_rust::wacore::store::traits::{DeviceInfo, DeviceListRecord};

use super::{Blob, Store, Table};

const CHANGES: &str = "changes";

const HASH_BYTES: usize = 3;

/// Every message reads them. A list from before these costs one more lookup.
const KEPT_HASHES: usize = 1_024;

#[derive(Serialize, Deserialize)]
struct DeviceList {
    /// Id, index of the key, and whether the device is hosted.
    devices: Vec<(u32, Option<u32>, bool)>,
    at: i64,
    hash: Option<String>,
    raw_id: Option<u32>,
    #[serde(default)]
    changes_before: usize,
}

#[derive(Default, Serialize, Deserialize)]
struct Changes {
    count: usize,
    /// The newest comes first.
    hashes: Blob,
}

impl Store {
    /// Without a readable hash, all lists are outdated.
    pub(crate) async fn outdate_device_lists(&self, hash: Option<&str>) -> Result<()> {
        let _changing = self.common.changing.lock().await;
        let Changes { count, hashes } = self.device_changes().await?;
        let hash = hash.and_then(parse_contact_notification_hash);
        let mut hashes = hash.map_or_default(|hash| [&hash[..], &hashes.0].concat());
        hashes.truncate(KEPT_HASHES * HASH_BYTES);
        self.put(
            Table::DeviceChanges,
            CHANGES,
            &Changes {
                count: count + 1,
                hashes: Blob(hashes),
            },
        )
    }

    pub(super) async fn put_device_list(&self, record: DeviceListRecord) -> Result<()> {
        let changes_before = self.device_changes().await?.count;
        let device = |device: &DeviceInfo| (device.device_id, device.key_index, device.is_hosted);
        let list = DeviceList {
            devices: record.devices.iter().map(device).collect(),
            at: record.timestamp,
            hash: record.phash,
            raw_id: record.raw_id,
            changes_before,
        };
        self.put(Table::DeviceLists, record.user, &list)
    }

    pub(super) async fn device_list(&self, user: &str) -> Result<Option<DeviceListRecord>> {
        let Some(list) = self.read::<DeviceList>(Table::DeviceLists, user).await? else {
            return Ok(None);
        };
        if self.is_outdated(user, &list).await? {
            return Ok(None);
        }
        let device = |(device_id, key_index, is_hosted)| DeviceInfo {
            device_id,
            key_index,
            is_hosted,
        };
        Ok(Some(DeviceListRecord {
            user: user.to_owned(),
            devices: list.devices.into_iter().map(device).collect(),
            timestamp: list.at,
            phash: list.hash,
            raw_id: list.raw_id,
        }))
    }

    async fn is_outdated(&self, user: &str, list: &DeviceList) -> Result<bool> {
        let changes = self.device_changes().await?;
        let since = changes.count.saturating_sub(list.changes_before);
        if since == 0 {
            return Ok(false);
        }
        let other = self.linked_user(user).await?;
        let own = [user, other.as_deref().unwrap_or(user)].map(contact_notification_hash);
        let hashes = changes.hashes.0.as_chunks::<HASH_BYTES>().0.get(..since);
        Ok(hashes.is_none_or(|hashes| hashes.iter().any(|hash| own.contains(hash))))
    }

    async fn device_changes(&self) -> Result<Changes> {
        Ok(self
            .read(Table::DeviceChanges, CHANGES)
            .await?
            .unwrap_or_default())
    }
}
