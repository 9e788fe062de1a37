//! Sends the text with which an account confirms an opt-out.
//!
//! It is accepted after the reply is durable, and a repeated reply causes none. So a crash in between
//! loses the confirmation, but nobody who asked for silence gets two.

use std::collections::BTreeMap;
use std::sync::Arc;

use rand::Rng as _;
use zajil_model::id::RequestId;
use zajil_model::instance::Instance;
use zajil_model::message::{Lane, Message};
use zajil_model::opt_out::{StopWords, confirmation};
use zajil_storage::StoreError;

use super::Callbacks;
use super::reply::Reply;
use crate::accept::AcceptRequest;
use crate::rows::read_all;

impl Callbacks {
    /// Returns the confirmations for replies that are not stored yet.
    pub(super) async fn confirmations(
        &self,
        instance: &Instance,
        replies: &[Reply],
        words: &StopWords,
        text: &str,
    ) -> Result<Vec<Message>, StoreError> {
        let mut latest = BTreeMap::new();
        for reply in replies {
            if let Reply::Message(message) = reply
                && let Some(request) = reply.request(words)
                && let Some(address) = message.sender.addresses().next()
            {
                latest.insert(request.recipient.clone(), (address, request));
            }
        }
        let now = self.node.clock.now();
        let decided = latest.into_values().map(|(address, request)| async move {
            let earlier = self
                .opt_outs
                .stored_consent(instance.account, &request.recipient);
            let is_due = confirmation::is_due(earlier.await?, &request, now);
            Ok::<_, StoreError>(is_due.then(|| confirmation::message(address, text)))
        });
        Ok(read_all(decided).await?.into_iter().flatten().collect())
    }

    pub(super) async fn confirm(&self, instance: &Instance, messages: Vec<Message>) {
        if messages.is_empty() {
            return;
        }
        let request = AcceptRequest {
            instance: Arc::new(instance.clone()),
            lane: Lane::High,
            bytes: messages.iter().map(Message::size_bytes).sum(),
            messages,
            request: RequestId(self.node.random(instance.id).random()),
        };
        if let Err(error) = Box::pin(self.acceptor.send(request, false)).await {
            tracing::warn!(instance = %instance.id, %error, "cannot send confirmations of opt-outs");
        }
    }
}
