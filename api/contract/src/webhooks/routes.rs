//! Routes for webhooks.

use zajil_model::access::Role::Admin;
use zajil_model::id::EndpointId;
use zajil_model::time::Timestamp;

use super::{
    NewWebhook, ReceiverAnswer, ShownDelivery, ShownEndpoint, WebhookChange, WebhookResend,
    WebhookTest,
};
use crate::page::{Paged, Position};
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, Nothing, routes};

routes! {
    /// Lists webhooks, newest first.
    ListWebhooks {
        list_webhooks: GET "/webhooks",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        paged_by: Position,
        returns: Paged<ShownEndpoint>,
        reference: "Webhooks" [200 = "A page of webhooks."],
    }

    /// Shows a webhook.
    GetWebhook {
        get_webhook: GET "/webhooks/{id}",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        path: [id: EndpointId],
        returns: ShownEndpoint,
        reference: "Webhooks" [200 = "The webhook."],
    }

    /// Deletes a webhook with the log of its deliveries.
    DeleteWebhook {
        delete_webhook: DELETE "/webhooks/{id}",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        audit: WebhookDeleted,
        path: [id: EndpointId],
        returns: Nothing,
        message: "Webhook deleted successfully",
        reference: "Webhooks" [200 = "The webhook is deleted."],
    }

    /// Creates a webhook.
    ///
    /// Its URL gets all events from now on. Store the `secret` from the response: it is not shown
    /// again.
    CreateWebhook {
        create_webhook: POST "/webhooks",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        audit: WebhookCreated,
        body: NewWebhook,
        returns: ShownEndpoint,
        message: "Webhook created successfully. Its secret is shown only once.",
        reference: "Webhooks" [201 = "The new webhook."],
    }

    /// Lists the events that were posted to a webhook.
    ///
    /// Events with the newest attempts come first. The list goes back 7 days, and covers up to 2,000
    /// attempts. `before` shows earlier attempts.
    ListWebhookDeliveries {
        list_webhook_deliveries: GET "/webhooks/{id}/deliveries",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        path: [id: EndpointId],
        paged_by: Position,
        query: [
            before: Timestamp = "Only attempts before this time (RFC 3339)",
        ],
        returns: Paged<ShownDelivery>,
        reference: "Webhooks" [200 = "A page of deliveries."],
    }

    /// Sends one event again, or all events since a time.
    ///
    /// They have the same `webhook-id` as before. With `since`, they are sent in the background, beside
    /// new events. Another request with `since` replaces one that is still running.
    ResendWebhookEvents {
        resend_webhook_events: POST "/webhooks/{id}/resend",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        adds_data: true,
        audit: WebhookResent,
        path: [id: EndpointId],
        body: WebhookResend,
        returns: Nothing,
        reference: "Webhooks" [200 = "The events are being sent again."],
    }

    /// Gives a webhook a new secret.
    ///
    /// For 24 hours, events are signed with the old secret as well. Send an `Idempotency-Key`, and repeat
    /// the request with the same key if its response is lost. Without a key, a repeated request gives the
    /// webhook another new secret, and the one that your server knows no longer signs.
    RotateWebhookSecret {
        rotate_webhook_secret: POST "/webhooks/{id}/rotate-secret",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        audit: WebhookSecretRotated,
        path: [id: EndpointId],
        returns: ShownEndpoint,
        message: "Secret rotated. The new secret is shown only once.",
        reference: "Webhooks" [200 = "The webhook with its new secret."],
    }

    /// Sends an event with made-up data.
    ///
    /// Returns the answer of the URL. Also works for disabled webhooks. The `webhook-id` of the event
    /// begins with `test-`.
    TestWebhook {
        test_webhook: POST "/webhooks/{id}/test",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        no_audit: Message,
        path: [id: EndpointId],
        body: WebhookTest,
        body_kind: OptionalJson,
        returns: ReceiverAnswer,
        reference: "Webhooks" [200 = "The answer of the URL."],
    }

    /// Updates the given fields of a webhook.
    UpdateWebhook {
        update_webhook: PATCH "/webhooks/{id}",
        access: KeyOrUser(Grant::WEBHOOKS, Admin),
        audit: WebhookUpdated,
        path: [id: EndpointId],
        body: WebhookChange,
        returns: ShownEndpoint,
        message: "Webhook updated successfully",
        reference: "Webhooks" [200 = "The webhook."],
    }
}
