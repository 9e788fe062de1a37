//! Events that callbacks deliver (updates), and their batches: one batch is one POST.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use serde_json::Value;

use crate::messages::Message;

/// Maximum number of updates and bytes of a POST, as documented by Meta.
const MAX_UPDATES: usize = 1_000;
const MAX_BYTES: usize = 3 * 1_024 * 1_024;

/// Maximum size of a status without the client's callback data.
const STATUS_BYTES: usize = 1_024;

/// Maximum growth by escaping: a character outside ASCII becomes `\uXXXX`.
const ESCAPE_GROWTH: usize = 6;

#[derive(Clone, Debug)]
pub(crate) enum Update {
    /// Status of a message: its index in `steps`.
    Status(Arc<Message>, usize),
    /// Any other event, with the `value` of its field.
    Event {
        field: Arc<str>,
        value: Arc<Value>,
        bytes: usize,
    },
}

impl Update {
    pub(crate) fn event(field: &str, value: Value) -> Self {
        let bytes = value.to_string().len() * ESCAPE_GROWTH;
        let (field, value) = (field.into(), Arc::new(value));
        Self::Event {
            field,
            value,
            bytes,
        }
    }

    /// Whether the update belongs to the field `messages`, which can have a receiver of its own.
    fn of_messages(&self) -> bool {
        match self {
            Self::Status(..) => true,
            Self::Event { field, .. } => &**field == "messages",
        }
    }

    fn max_bytes(&self) -> usize {
        match self {
            Self::Status(message, _) => {
                let callback = message.callback.as_ref().map_or(0, |text| text.len());
                STATUS_BYTES + callback * ESCAPE_GROWTH
            }
            Self::Event { bytes, .. } => *bytes,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Batch {
    pub(crate) updates: Vec<Update>,
    bytes: usize,
    /// Number of failed POSTs.
    pub(crate) failures: u32,
}

impl Batch {
    /// Adds an update. Returns it if the batch is full or has another receiver.
    pub(crate) fn add(&mut self, update: Update) -> Result<(), Update> {
        let bytes = self.bytes + update.max_bytes();
        if let Some(first) = self.updates.first()
            && (self.updates.len() >= MAX_UPDATES
                || bytes > MAX_BYTES
                || first.of_messages() != update.of_messages())
        {
            return Err(update);
        }
        self.bytes = bytes;
        self.updates.push(update);
        Ok(())
    }

    pub(crate) fn of_messages(&self) -> bool {
        self.updates.first().is_some_and(Update::of_messages)
    }

    /// Records that the receiver accepted the callback.
    pub(crate) fn mark_delivered(&self) {
        for update in &self.updates {
            if let Update::Status(message, step) = update {
                message.steps[*step].reported.store(true, Ordering::Relaxed);
                if let Some(token) = &message.reported {
                    token.cancel();
                }
            }
        }
    }
}
