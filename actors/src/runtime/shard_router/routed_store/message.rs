//! Reads of messages by id from the nodes that own them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use serde::{Deserialize, Serialize};
use zajil_cluster::ShardLocation;
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::{MessageId, Shard};
use zajil_model::message::Chunk;
use zajil_storage::{MessageRecord, StoreError};

use super::RoutedStore;
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy, Routed};

/// Maximum number of requests that one call sends to other nodes at once.
const MAX_REMOTE_READS: usize = 8;

/// Maximum number of messages in a request: usually 30 KB.
const MAX_MESSAGES: usize = 100;

type Messages = Result<Vec<Option<MessageRecord>>, StoreError>;

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadMessage(pub MessageId);

impl OwnerRequest for ReadMessage {
    const METHOD: Method = Method(40);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    const TIMEOUT: Duration = READ_TIMEOUT;
    type Response = Result<Option<MessageRecord>, StoreError>;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        node.store.message(self.0).await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }

    fn is_redirect(response: &Self::Response) -> bool {
        matches!(response, Err(StoreError::NotOpen(_)))
    }
}

/// Reads messages of one shard. Each comes without the other messages of its chunk.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReadMessages(pub Vec<MessageId>);

impl OwnerRequest for ReadMessages {
    const METHOD: Method = Method(140);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    const TIMEOUT: Duration = READ_TIMEOUT;
    type Response = Messages;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        let messages = node.store.messages(&self.0).await?;
        Ok(messages
            .iter()
            .map(|message| message.as_ref().map(alone))
            .collect())
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }

    fn is_redirect(response: &Self::Response) -> bool {
        matches!(response, Err(StoreError::NotOpen(_)))
    }
}

impl RoutedStore {
    /// Reads the messages of this node in one call, and the others by shard from their owners.
    pub(super) async fn messages_of_all(&self, ids: &[MessageId]) -> Messages {
        let ownership = self.shard_router.ownership();
        let (mut local, mut remote) = (Vec::new(), BTreeMap::<Shard, Vec<usize>>::new());
        for (index, id) in ids.iter().enumerate() {
            match ownership.locate(id.issuing_shard()) {
                ShardLocation::Local(_) => local.push(index),
                _ => remote.entry(id.issuing_shard()).or_default().push(index),
            }
        }
        let ids_at =
            |indexes: &[usize]| indexes.iter().map(|index| ids[*index]).collect::<Vec<_>>();
        let mut reads = Vec::new();
        for (shard, indexes) in &remote {
            for indexes in indexes.chunks(MAX_MESSAGES) {
                let read = self.messages_of_shard(*shard, ids_at(indexes));
                reads.push(async move { (indexes, read.await) });
            }
        }
        let mut messages = vec![None; ids.len()];
        let mut fill = |indexes: &[usize], read: Vec<_>| {
            for (index, message) in indexes.iter().zip(read) {
                messages[*index] = message;
            }
        };
        fill(&local, self.inner.messages(&ids_at(&local)).await?);
        let mut reads = stream::iter(reads).buffer_unordered(MAX_REMOTE_READS);
        while let Some((indexes, read)) = reads.next().await {
            fill(indexes, read?);
        }
        Ok(messages)
    }

    async fn messages_of_shard(&self, shard: Shard, ids: Vec<MessageId>) -> Messages {
        match self
            .shard_router
            .call(shard, ReadMessages(ids.clone()))
            .await
        {
            Ok(Routed::Remote(answer)) => answer,
            Ok(Routed::Local(_)) | Err(_) => self.inner.messages(&ids).await,
        }
    }
}

/// Returns a message in a chunk of its own. Its real chunk has up to 64 KiB.
fn alone(record: &MessageRecord) -> MessageRecord {
    let chunk = Chunk {
        first: record.id(),
        messages: vec![record.message().clone()],
        ..*record.chunk
    };
    MessageRecord {
        chunk: Arc::new(chunk),
        index: 0,
        state: record.state,
    }
}
