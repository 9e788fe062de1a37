//! Collects the lines that the engine of one test logs about attempts.

use std::io::{Read as _, Seek as _};
use std::sync::Arc;

use serde_json::Value;
use tracing::Dispatch;
use tracing::subscriber::{DefaultGuard, NoSubscriber};
use zajil_model::id::MessageId;

pub(crate) struct AttemptLog {
    file: Arc<std::fs::File>,
    _guard: DefaultGuard,
    /// While there is only one subscriber, `tracing` turns a line off for all threads if the first
    /// thread that reaches it has none. That would be the thread of another test.
    _second: Dispatch,
}

impl AttemptLog {
    /// Sees only this thread, on which a test with a paused clock runs all tasks.
    pub(crate) fn begin() -> Self {
        let second = Dispatch::new(NoSubscriber::new());
        let file = Arc::new(tempfile::tempfile().unwrap());
        let lines = tracing_subscriber::fmt().json().flatten_event(true);
        let attempts = lines.with_env_filter("zajil_actors::attempts=debug");
        Self {
            _guard: tracing::subscriber::set_default(attempts.with_writer(file.clone()).finish()),
            _second: second,
            file,
        }
    }

    pub(crate) fn lines_of(&self, message: MessageId) -> Vec<Value> {
        let (mut file, mut text) = (&*self.file, String::new());
        file.rewind().unwrap();
        file.read_to_string(&mut text).unwrap();
        let lines = text.lines().map(|line| line.parse::<Value>().unwrap());
        Vec::from_iter(lines.filter(|line| line["message_id"] == message.get()))
    }
}
