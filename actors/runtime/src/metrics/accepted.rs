//! Counter of accepted messages by kind, for requests and batches.

use std::sync::Arc;

use metrics::{Counter, counter};
use zajil_model::message::Chunk;

zajil_model::metric_names! {
    counter ACCEPTED = "zajil_messages_accepted_total",
        "Messages that Zajil accepted for sending, by `kind`. The messages of a campaign are \
         counted when its recipients are uploaded.";
}

const KINDS: [&str; 15] = [
    "text",
    "poll",
    "list",
    "reaction",
    "template",
    "buttons",
    "link_button",
    "location",
    "contacts",
    "image",
    "video",
    "audio",
    "document",
    "sticker",
    "raw",
];

#[derive(Clone, Debug)]
pub struct AcceptedMetrics(Arc<[Counter; KINDS.len()]>);

impl Default for AcceptedMetrics {
    fn default() -> Self {
        Self::new()
    }
}

impl AcceptedMetrics {
    pub fn new() -> Self {
        describe_metrics();
        Self(Arc::new(
            KINDS.map(|kind| counter!(ACCEPTED, "kind" => kind)),
        ))
    }

    /// Counts the messages of a chunk that is durable.
    pub fn count(&self, chunk: &Chunk) {
        // All messages of a request or batch have the same kind.
        let kind = chunk.messages.first().map(|message| message.payload.kind());
        if let Some(index) = KINDS.iter().position(|label| Some(*label) == kind) {
            self.0[index].increment(u64::from(chunk.len()));
        }
    }
}
