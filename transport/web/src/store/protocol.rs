//! The library's bookkeeping about groups, devices, tokens and messages. Only pending inbound
//! messages are durable when a call returns.

use async_trait::async_trait;
use whatsapp_rust::wacore::store::error::Result;
use whatsapp_rust::wacore::store::traits::{
    DeviceListRecord, LidPnMappingEntry, PendingInboundRow, ProtocolStore, TcTokenEntry,
};

use super::rows::key;
use super::{Store, Table};

/// The largest row of a device. A larger message must not end every connection that it arrives on,
/// so it is stored as an event only.
const MAX_PENDING_BYTES: usize = 1 << 20;

#[async_trait]
impl ProtocolStore for Store {
    async fn get_sender_key_devices(&self, group: &str) -> Result<Vec<(String, bool)>> {
        Ok(self.key_holders(group).await?.into_iter().collect())
    }

    async fn set_sender_key_status(&self, group: &str, devices: &[(&str, bool)]) -> Result<()> {
        self.set_key_holders(group, devices).await
    }

    async fn clear_sender_key_devices(&self, group: &str) -> Result<()> {
        let _changing = self.common.changing.lock().await;
        self.delete(Table::KeyHolders, group)
    }

    async fn delete_sender_key_device_rows(&self, devices: &[&str]) -> Result<()> {
        self.forget_key_holders(Some(devices)).await
    }

    async fn clear_all_sender_key_devices(&self) -> Result<()> {
        self.forget_key_holders(None).await
    }

    async fn get_lid_mapping(&self, hidden: &str) -> Result<Option<LidPnMappingEntry>> {
        self.link(Table::LinksByHiddenId, hidden).await
    }

    async fn get_pn_mapping(&self, number: &str) -> Result<Option<LidPnMappingEntry>> {
        self.link(Table::LinksByNumber, number).await
    }

    async fn put_lid_mapping(&self, link: &LidPnMappingEntry) -> Result<()> {
        let source = &link.learning_source;
        self.put_link(&link.lid, &link.phone_number, link.created_at, source)
            .await
    }

    /// Serves only to fill the cache whose place the store takes.
    async fn get_all_lid_mappings(&self) -> Result<Vec<LidPnMappingEntry>> {
        Ok(Vec::new())
    }

    async fn save_base_key(&self, address: &str, id: &str, base_key: &[u8]) -> Result<()> {
        let row = Table::BaseKeys.row(key(&[address, id]), base_key.to_vec());
        self.write(vec![row])
    }

    async fn has_same_base_key(&self, address: &str, id: &str, base_key: &[u8]) -> Result<bool> {
        let key = key(&[address, id]);
        Ok(self.get(Table::BaseKeys, key.as_bytes()).await?.as_deref() == Some(base_key))
    }

    async fn delete_base_key(&self, address: &str, id: &str) -> Result<()> {
        self.delete(Table::BaseKeys, key(&[address, id]))
    }

    async fn update_device_list(&self, record: DeviceListRecord) -> Result<()> {
        self.put_device_list(record).await
    }

    async fn get_devices(&self, user: &str) -> Result<Option<DeviceListRecord>> {
        self.device_list(user).await
    }

    async fn delete_devices(&self, user: &str) -> Result<()> {
        self.delete(Table::DeviceLists, user)
    }

    /// The library asks only for the hidden id, but the token may have come under the number.
    async fn get_tc_token(&self, user: &str) -> Result<Option<TcTokenEntry>> {
        let own = self.privacy_token(user).await?;
        let Some(link) = self.link(Table::LinksByHiddenId, user).await? else {
            return Ok(own);
        };
        let sent_at = own.as_ref().and_then(|token| token.sender_timestamp);
        let both = self
            .privacy_token(&link.phone_number)
            .await?
            .into_iter()
            .chain(own);
        let newest = both.max_by_key(|token| (!token.token.is_empty(), token.token_timestamp));
        Ok(newest.map(|token| TcTokenEntry {
            sender_timestamp: token.sender_timestamp.max(sent_at),
            ..token
        }))
    }

    async fn put_tc_token(&self, user: &str, entry: &TcTokenEntry) -> Result<()> {
        self.change_privacy_token(user, entry.token_timestamp, |token| token.clone_from(entry))
            .await
    }

    async fn touch_tc_token_sender_timestamp(&self, user: &str, at: i64) -> Result<()> {
        let touch = |token: &mut TcTokenEntry| {
            token.sender_timestamp = token.sender_timestamp.max(Some(at))
        };
        self.change_privacy_token(user, at, touch).await
    }

    async fn store_received_tc_token(&self, user: &str, token: &[u8], at: i64) -> Result<()> {
        let keep_newer = |it: &mut TcTokenEntry| {
            if it.token.is_empty() || it.token_timestamp <= at {
                (it.token, it.token_timestamp) = (token.to_vec(), at);
            }
        };
        self.change_privacy_token(user, at, keep_newer).await
    }

    async fn delete_tc_token(&self, user: &str) -> Result<()> {
        self.delete(Table::PrivacyTokens, user)
    }

    async fn get_all_tc_token_jids(&self) -> Result<Vec<String>> {
        let rows = self.scan(Table::PrivacyTokens).await?.into_iter();
        Ok(rows.flat_map(|row| String::from_utf8(row.0)).collect())
    }

    /// This would scan at every login. A token goes with the other rows of its person.
    async fn delete_expired_tc_tokens(&self, _received: i64, _sent: i64) -> Result<u32> {
        Ok(0)
    }

    async fn store_sent_message(&self, chat: &str, id: &str, message: &[u8]) -> Result<()> {
        self.keep_sent_message(chat, id, message).await
    }

    /// Keeps the row: several devices of a recipient may ask for a message at the same time.
    async fn take_sent_message(&self, chat: &str, id: &str) -> Result<Option<Vec<u8>>> {
        self.message_to_resend(chat, id).await
    }

    /// The table expires by itself.
    async fn delete_expired_sent_messages(&self, _cutoff: i64) -> Result<u32> {
        Ok(0)
    }

    async fn store_pending_inbound(
        &self,
        chat: &str,
        sender: &str,
        id: &str,
        message: &[u8],
    ) -> Result<()> {
        let row = PendingInboundRow {
            chat,
            sender,
            id,
            message,
        };
        self.store_pending_inbound_batch(&[row]).await
    }

    async fn store_pending_inbound_batch(&self, rows: &[PendingInboundRow<'_>]) -> Result<()> {
        let mut writes = Vec::new();
        for row in rows
            .iter()
            .filter(|pending| pending.message.len() <= MAX_PENDING_BYTES)
        {
            let key = key(&[row.chat, row.sender, row.id]);
            writes.push(Table::PendingInbound.row(key, row.message.to_vec()));
        }
        self.write_durably(writes).await
    }

    async fn get_pending_inbound(
        &self,
        chat: &str,
        sender: &str,
        id: &str,
    ) -> Result<Option<Vec<u8>>> {
        let key = key(&[chat, sender, id]);
        self.get(Table::PendingInbound, key.as_bytes()).await
    }

    async fn delete_pending_inbound(&self, chat: &str, sender: &str, id: &str) -> Result<()> {
        self.delete(Table::PendingInbound, key(&[chat, sender, id]))
    }
}
