//! Options that select the events of a webhook.

use anyhow::Result;
use clap::{Args, value_parser};
use serde_json::{Value, json};

use crate::client::RequestError;
use crate::command::{explain_instances, secrets};

/// Events and headers of a webhook.
#[derive(Args, Debug)]
pub struct EventOptions {
    /// Types of events to send, such as message.received. An empty text means all.
    #[arg(long, value_delimiter = ',', value_name = "EVENT,…")]
    pub events: Option<Vec<String>>,
    /// Instances whose events are sent, by id or name. An empty text means all.
    #[arg(long, value_delimiter = ',', value_name = "NAME,…")]
    pub instances: Option<Vec<String>>,
    /// Message statuses to post: each, final (all but `sent`) or none.
    #[arg(long, value_parser = ["each", "final", "none"], value_name = "WHICH")]
    pub statuses: Option<String>,
    /// Post up to this many events at once, from 1 to 100. With more than 1, each body is a list.
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u8).range(1..=100))]
    pub events_per_post: Option<u8>,
    /// Count the responses 302 and 303 as delivered, as Google Apps Script needs it.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    pub accept_redirects: Option<bool>,
    /// Header for every post, from a file (NAME=@FILE) or from a prompt (NAME=-). Can be repeated.
    #[arg(long = "header", value_name = "NAME=@FILE", value_parser = secrets::pair)]
    pub headers: Vec<(String, String)>,
}

impl EventOptions {
    /// Returns the fields of a request. A field is `null` if its option was not given.
    pub(super) fn fields(self) -> Result<Value> {
        Ok(json!({
            "events": self.events.map(without_empty),
            "instances": self.instances.map(without_empty),
            "statuses": self.statuses,
            "events_per_post": self.events_per_post,
            "accept_redirects": self.accept_redirects,
            "headers": secrets::read("--header", self.headers)?,
        }))
    }
}

/// Adds a hint about `--instances` to the error of a request that named an unknown instance.
pub(super) fn explain(error: RequestError) -> anyhow::Error {
    explain_instances(error, "instances", "--instances")
}

fn without_empty(mut texts: Vec<String>) -> Vec<String> {
    texts.retain(|text| !text.is_empty());
    texts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_text_selects_all_and_no_option_changes_nothing() {
        let options = EventOptions {
            events: Some(vec![String::new()]),
            instances: None,
            statuses: None,
            events_per_post: Some(50),
            accept_redirects: None,
            headers: Vec::new(),
        };

        let fields = options.fields().unwrap();

        assert_eq!(fields["events"], json!([]));
        assert_eq!(fields["events_per_post"], 50);
        assert!(fields["instances"].is_null() && fields["headers"].is_null());
    }
}
