"""Verifies webhooks, which Zajil signs as Standard Webhooks 1.0.0 specifies."""

from collections.abc import Mapping
from typing import Any, TypedDict, cast

from standardwebhooks import Webhook

from zajil.generated.events import Event


class WebhookEvent(TypedDict):
    """An event that Zajil posted."""

    type: str
    timestamp: str
    data: dict[str, Any]


def verify_webhook(
    body: bytes, headers: Mapping[str, str], secret: str
) -> WebhookEvent:
    """Returns the event of a webhook.

    :param body: the bytes as they arrived
    :param secret: begins with `whsec_`
    :raises WebhookVerificationError: if the signature is wrong, or older than five minutes
    """
    event: WebhookEvent = Webhook(secret).verify(body, dict(headers))
    return event


def verify_event(body: bytes, headers: Mapping[str, str], secret: str) -> Event:
    """Like `verify_webhook`, but type checkers know the `data` of each `type`."""
    return cast(Event, verify_webhook(body, headers, secret))
