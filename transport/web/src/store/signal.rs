//! Keys of the Signal protocol. They are durable when a call returns, so none is used twice.
//!
//! If an inbound message is never decrypted, a few unused keys of about 80 bytes each stay in the
//! store until the phone is unlinked. They are harmless.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use whatsapp_rust::wacore::store::error::Result;
use whatsapp_rust::wacore::store::traits::SignalStore;
use zajil_transport::device::DeviceWrite;

use super::{Blob, Store, Table};

/// The 812 prekeys of an upload take 13 rows, and using one rewrites 5 KB.
const PREKEYS_PER_ROW: u32 = 64;

const HIGHEST_PREKEY: &str = "highest_prekey";
const SIGNED_PREKEYS: &str = "signed_prekeys";

type Prekeys = BTreeMap<u32, Blob>;

#[async_trait]
impl SignalStore for Store {
    async fn put_identity(&self, address: &str, key: [u8; 32]) -> Result<()> {
        self.put_identities_batch(&[(address.into(), key)]).await
    }

    async fn put_identities_batch(&self, identities: &[(Arc<str>, [u8; 32])]) -> Result<()> {
        self.write_durably(peer_rows(Table::Identities, identities))
            .await
    }

    async fn load_identity(&self, address: &str) -> Result<Option<[u8; 32]>> {
        let row = self.get(Table::Identities, address.as_bytes()).await?;
        let key = row.map(TryInto::try_into).transpose();
        key.map_err(|_| self.damaged(Table::Identities))
    }

    async fn delete_identity(&self, address: &str) -> Result<()> {
        self.delete(Table::Identities, address)?;
        self.flush().await
    }

    async fn get_session(&self, address: &str) -> Result<Option<Bytes>> {
        Ok(self.read_session(address).await?.map(Bytes::from))
    }

    async fn put_session(&self, address: &str, session: &[u8]) -> Result<()> {
        let session = (address.into(), Bytes::copy_from_slice(session));
        self.put_sessions_batch(&[session]).await
    }

    async fn put_sessions_batch(&self, sessions: &[(Arc<str>, Bytes)]) -> Result<()> {
        self.write_sessions(peer_rows(Table::Sessions, sessions))?;
        self.flush().await
    }

    async fn delete_session(&self, address: &str) -> Result<()> {
        self.write_sessions(vec![Table::Sessions.deletion(address)])?;
        self.flush().await
    }

    /// The library asks this about numbers only. A `false` saves it 400 reads for a new contact.
    async fn has_signal_state_for_user(&self, user: &str) -> Result<bool> {
        let row = self.get(Table::NumbersWithKeys, user.as_bytes()).await?;
        Ok(row.is_some())
    }

    async fn store_prekey(&self, id: u32, record: &[u8], uploaded: bool) -> Result<()> {
        let key = (id, Bytes::copy_from_slice(record));
        self.store_prekeys_batch(&[key], uploaded).await
    }

    async fn store_prekeys_batch(&self, keys: &[(u32, Bytes)], _uploaded: bool) -> Result<()> {
        let changing = self.common.changing.lock().await;
        let stored = self.get_max_prekey_id().await?;
        let highest = keys.iter().map(|key| key.0).fold(stored, u32::max);
        let mut writes = vec![Table::Singles.record(HIGHEST_PREKEY, &highest)?];
        let rows: BTreeSet<_> = keys.iter().map(|key| prekey_row(key.0)).collect();
        for row in rows {
            let mut prekeys = self.prekeys(row).await?;
            let new = keys.iter().filter(|key| prekey_row(key.0) == row);
            prekeys.extend(new.map(|(id, record)| (*id, Blob(record.to_vec()))));
            writes.push(Table::Prekeys.record(row, &prekeys)?);
        }
        self.write(writes)?;
        drop(changing);
        self.flush().await
    }

    async fn load_prekey(&self, id: u32) -> Result<Option<Bytes>> {
        Ok(self.load_prekeys_batch(&[id]).await?.pop().map(|key| key.1))
    }

    async fn load_prekeys_batch(&self, ids: &[u32]) -> Result<Vec<(u32, Bytes)>> {
        let rows: BTreeSet<_> = ids.iter().copied().map(prekey_row).collect();
        let mut stored = Prekeys::new();
        for row in rows {
            stored.extend(self.prekeys(row).await?);
        }
        let found = |id: &u32| Some((*id, stored.remove(id)?.0.into()));
        Ok(ids.iter().filter_map(found).collect())
    }

    /// Nothing reads such a mark: the device's own record says which keys are uploaded.
    async fn mark_prekeys_uploaded(&self, _ids: &[u32]) -> Result<()> {
        Ok(())
    }

    /// Does not wait: the session that has used the key is durable already.
    async fn remove_prekey(&self, id: u32) -> Result<()> {
        let _changing = self.common.changing.lock().await;
        let row = prekey_row(id);
        let mut prekeys = self.prekeys(row).await?;
        prekeys.remove(&id);
        if prekeys.is_empty() {
            return self.delete(Table::Prekeys, row);
        }
        self.put(Table::Prekeys, row, &prekeys)
    }

    /// Also counts removed keys, so that no id is given twice.
    async fn get_max_prekey_id(&self) -> Result<u32> {
        let highest = self.read(Table::Singles, HIGHEST_PREKEY).await?;
        Ok(highest.unwrap_or(0))
    }

    async fn store_signed_prekey(&self, id: u32, record: &[u8]) -> Result<()> {
        self.set_signed_prekey(id, Some(record)).await?;
        self.flush().await
    }

    async fn load_signed_prekey(&self, id: u32) -> Result<Option<Vec<u8>>> {
        Ok(self.signed_prekeys().await?.remove(&id).map(|key| key.0))
    }

    async fn load_all_signed_prekeys(&self) -> Result<Vec<(u32, Vec<u8>)>> {
        let all = self.signed_prekeys().await?.into_iter();
        Ok(all.map(|(id, record)| (id, record.0)).collect())
    }

    async fn remove_signed_prekey(&self, id: u32) -> Result<()> {
        self.set_signed_prekey(id, None).await
    }

    async fn put_sender_key(&self, address: &str, record: &[u8]) -> Result<()> {
        let row = Table::SenderKeys.row(address, record.to_vec());
        self.write_durably(vec![row]).await
    }

    async fn put_sender_keys_batch(&self, keys: &[(Arc<str>, Bytes)]) -> Result<()> {
        let rows = keys
            .iter()
            .map(|(address, record)| Table::SenderKeys.row(&**address, record.to_vec()));
        self.write(rows.collect())?;
        self.flush().await
    }

    async fn get_sender_key(&self, address: &str) -> Result<Option<Vec<u8>>> {
        self.get(Table::SenderKeys, address.as_bytes()).await
    }

    async fn delete_sender_key(&self, address: &str) -> Result<()> {
        self.delete(Table::SenderKeys, address)?;
        self.flush().await
    }
}

impl Store {
    async fn prekeys(&self, row: [u8; 4]) -> Result<Prekeys> {
        Ok(self.read(Table::Prekeys, row).await?.unwrap_or_default())
    }

    async fn signed_prekeys(&self) -> Result<Prekeys> {
        let keys = self.read(Table::Singles, SIGNED_PREKEYS).await?;
        Ok(keys.unwrap_or_default())
    }

    async fn set_signed_prekey(&self, id: u32, record: Option<&[u8]>) -> Result<()> {
        let _changing = self.common.changing.lock().await;
        let mut keys = self.signed_prekeys().await?;
        match record {
            Some(record) => keys.insert(id, Blob(record.to_vec())),
            None => keys.remove(&id),
        };
        self.put(Table::Singles, SIGNED_PREKEYS, &keys)
    }
}

const fn prekey_row(id: u32) -> [u8; 4] {
    (id / PREKEYS_PER_ROW).to_be_bytes()
}

/// An address is `USER@SERVER` or `USER:DEVICE@SERVER`.
fn peer_rows(table: Table, records: &[(Arc<str>, impl AsRef<[u8]>)]) -> Vec<DeviceWrite> {
    let mut rows = Vec::with_capacity(records.len());
    for (address, record) in records {
        if !address.contains("lid")
            && let Some((number, _)) = address.split_once([':', '@'])
        {
            rows.push(Table::NumbersWithKeys.row(number, vec![1]));
        }
        rows.push(table.row(&**address, record.as_ref().to_vec()));
    }
    rows
}
