//! Webhooks in `zajil status`: only those that fail, are too slow, or were disabled by Zajil.

use std::cmp::Reverse;

use http::Method;
use serde_json::Value;

use super::Overview;
use super::collect::array;
use crate::client::{Client, RequestError};
use crate::exit::Failure;

/// Maximum number of webhooks to show: as many as fit on a screen with the instances.
const SHOWN: usize = 5;

/// Delay from which a webhook is too slow. At the start of a campaign, it needs some seconds to reach
/// its speed.
const SLOW_SECONDS: u64 = 30;

impl Overview {
    /// Adds the webhooks of an account that do not accept their events.
    pub(super) async fn add_webhooks(
        &mut self,
        client: &Client,
        account: &str,
    ) -> Result<(), RequestError> {
        let answer = match client.call_dashboard(Method::GET, "/webhooks", None).await {
            // A node of version 0.1 does not support webhooks.
            Err(error) if error.failure() == Failure::NotFound => return Ok(()),
            answer => answer?,
        };
        let webhooks = array(&answer["data"]["data"]).iter();
        for webhook in webhooks.filter(|webhook| needs_attention(webhook)) {
            let mut webhook = webhook.clone();
            webhook["account"] = account.into();
            self.webhooks.push(webhook);
        }
        Ok(())
    }

    /// Keeps the webhooks with the largest backlogs.
    pub(super) fn limit_webhooks(&mut self) {
        let backlog = |webhook: &Value| Reverse(webhook["undelivered"].as_u64());
        self.webhooks.sort_by_key(backlog);
        self.other_webhooks = self.webhooks.len().saturating_sub(SHOWN);
        self.webhooks.truncate(SHOWN);
    }
}

/// Whether a webhook fails, has refused some events, is too slow, or was disabled by Zajil.
fn needs_attention(webhook: &Value) -> bool {
    // A node of version 0.2 does not say how far a webhook is behind.
    let is_slow = match webhook["behind_seconds"].as_u64() {
        Some(seconds) => seconds >= SLOW_SECONDS,
        None => webhook["undelivered_capped"] == true,
    };
    match webhook["disabled_reason"].as_str() {
        Some(reason) => reason != "requested",
        None => {
            webhook["failing_since"].is_string() || is_slow || webhook["waiting"].as_u64() > Some(0)
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn webhook_that_somebody_disabled_needs_no_attention() {
        let since = "2027-01-15T08:00:00.000000Z";
        for (webhook, expected) in [
            (json!({ "failing_since": null }), false),
            (json!({ "failing_since": since }), true),
            (json!({ "undelivered_capped": true }), true),
            (json!({ "behind_seconds": 30 }), true),
            (json!({ "waiting": 0 }), false),
            (json!({ "waiting": 2_500 }), true),
            (
                json!({ "undelivered_capped": true, "behind_seconds": 1 }),
                false,
            ),
            (json!({ "disabled_reason": "gone" }), true),
            (
                json!({ "disabled_reason": "requested", "failing_since": since }),
                false,
            ),
        ] {
            assert_eq!(needs_attention(&webhook), expected, "{webhook}");
        }
    }
}
