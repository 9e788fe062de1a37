//! Webhooks in `zajil status`: only those that fail, are too slow, or were disabled by Zajil.

use std::cmp::Reverse;

use zajil_contract::webhooks::ShownEndpoint;
use zajil_contract::words::DisabledReason;

use super::{Overview, WebhookLine};
use crate::client::{NodeClient, RequestError, entries};
use crate::command::webhook;

/// Maximum number of webhooks to show: as many as fit on a screen with the instances.
const SHOWN: usize = 5;

/// Delay from which a webhook is too slow. At the start of a campaign, it needs some seconds to reach
/// its speed.
const SLOW_SECONDS: u64 = 30;

impl Overview {
    /// Adds the webhooks of an account that do not accept their events.
    pub(super) async fn add_webhooks(
        &mut self,
        client: &NodeClient,
        account: &str,
    ) -> Result<(), RequestError> {
        let webhooks = entries(webhook::all(client).await?);
        for webhook in webhooks.filter(|webhook| needs_attention(&webhook.data)) {
            self.webhooks.push(WebhookLine {
                account: account.to_owned(),
                webhook: webhook.data,
                json: webhook.json,
            });
        }
        Ok(())
    }

    /// Keeps the webhooks with the largest backlogs.
    pub(super) fn limit_webhooks(&mut self) {
        let backlog = |line: &WebhookLine| Reverse(line.webhook.undelivered);
        self.webhooks.sort_by_key(backlog);
        self.other_webhooks = self.webhooks.len().saturating_sub(SHOWN);
        self.webhooks.truncate(SHOWN);
    }
}

/// Whether a webhook fails, has refused some events, is too slow, or was disabled by Zajil.
fn needs_attention(webhook: &ShownEndpoint) -> bool {
    let is_slow = webhook.behind_seconds >= SLOW_SECONDS;
    match &webhook.disabled_reason {
        Some(reason) => *reason != DisabledReason::Requested,
        None => webhook.failing_since.is_some() || is_slow || webhook.waiting > 0,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn webhook_that_somebody_disabled_needs_no_attention() {
        let since = "2027-01-15T08:00:00.000000Z";
        for (fields, expected) in [
            (json!({ "failing_since": null }), false),
            (json!({ "failing_since": since }), true),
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
            let webhook = webhook::screen::tests::webhook(fields.clone());
            assert_eq!(needs_attention(&webhook), expected, "{fields}");
        }
    }
}
