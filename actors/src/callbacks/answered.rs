//! Finds the message that an inbound one answers, reacts to, votes in, edits or deletes.

use sha2::{Digest, Sha256};
use zajil_model::hex::hex;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::message::{Payload, Poll};
use zajil_model::time::Timestamp;
use zajil_model::wa_id::WaId;
use zajil_storage::{MessageRecord, StoreError};

use super::Callbacks;
use super::reply::Reply;
use crate::channel::ids::{self, ChannelId};

impl Callbacks {
    /// Returns our id of that message. Replaces the hashes in a vote by the names of its options.
    pub(super) async fn answered(
        &self,
        instance: InstanceId,
        reply: &mut Reply,
    ) -> Result<Option<MessageId>, StoreError> {
        let Reply::Message(message) = reply else {
            return Ok(None);
        };
        let hashes = std::mem::take(&mut message.options);
        let Some(text) = message.reply_to.as_deref() else {
            return Ok(None);
        };
        if let Ok(wa_id) = text.parse()
            && let Some(sent) = self.sent_by(instance, wa_id).await?
        {
            if let Payload::Poll(poll) = &sent.message().payload {
                message.options = chosen(poll, &hashes);
            }
            return Ok(Some(sent.id()));
        }
        self.our_id(instance, text, message.at).await
    }

    /// Returns our id of a message that the channel names at some time, if it is still known.
    pub(super) async fn our_id(
        &self,
        instance: InstanceId,
        text: &str,
        at: Timestamp,
    ) -> Result<Option<MessageId>, StoreError> {
        for day in ids::kept_days(at.day()) {
            let id = ChannelId {
                instance,
                day,
                text,
            };
            let found = ids::our_ids(&*self.node.store, &self.earlier_ids, &[id]).await?;
            if let [Some(id)] = found[..] {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }

    /// Anybody can quote any WhatsApp id, so it must be that of a message of this instance.
    pub(super) async fn sent_by(
        &self,
        instance: InstanceId,
        wa_id: WaId,
    ) -> Result<Option<MessageRecord>, StoreError> {
        let id = self.node.wa_key.message_id(wa_id);
        let Some(id) = id.filter(|id| id.issuing_shard() == instance.shard()) else {
            return Ok(None);
        };
        let record = self.node.store.message(id).await?;
        Ok(record.filter(|record| record.chunk.instance == instance))
    }
}

fn chosen(poll: &Poll, hashes: &[Box<str>]) -> Vec<Box<str>> {
    let is_chosen = |name: &&String| hashes.contains(&hex(&Sha256::digest(name)).into());
    poll.options
        .iter()
        .filter(is_chosen)
        .map(|name| name.as_str().into())
        .collect()
}
