//! Which devices have this device's sender key of a group. A list of the groups replaces a scan.

use std::collections::{BTreeMap, BTreeSet};

use whatsapp_rust::wacore::store::error::Result;

use super::{Store, Table};

const GROUPS: &str = "groups_with_keys";

impl Store {
    pub(super) async fn key_holders(&self, group: &str) -> Result<BTreeMap<String, bool>> {
        let holders = self.read(Table::KeyHolders, group).await?;
        Ok(holders.unwrap_or_default())
    }

    pub(super) async fn set_key_holders(
        &self,
        group: &str,
        devices: &[(&str, bool)],
    ) -> Result<()> {
        let _changing = self.common.changing.lock().await;
        let mut groups = self.groups_with_keys().await?;
        if groups.insert(group.to_owned()) {
            self.put(Table::Singles, GROUPS, &groups)?;
        }
        let mut holders = self.key_holders(group).await?;
        holders.extend(devices.iter().map(|&(it, has)| (it.to_owned(), has)));
        self.put(Table::KeyHolders, group, &holders)
    }

    /// Forgets these devices in all groups, or all devices with `None`.
    pub(super) async fn forget_key_holders(&self, devices: Option<&[&str]>) -> Result<()> {
        for group in self.groups_with_keys().await? {
            let _changing = self.common.changing.lock().await;
            let mut holders = self.key_holders(&group).await?;
            let before = holders.len();
            holders.retain(|holder, _| {
                devices.is_some_and(|devices| !devices.contains(&holder.as_str()))
            });
            if holders.len() < before {
                self.put(Table::KeyHolders, group, &holders)?;
            }
        }
        Ok(())
    }

    async fn groups_with_keys(&self) -> Result<BTreeSet<String>> {
        Ok(self.read(Table::Singles, GROUPS).await?.unwrap_or_default())
    }
}
