"""Tests of the verification of webhooks."""

from datetime import UTC, datetime, timedelta

import pytest
from standardwebhooks import Webhook

from zajil import WebhookVerificationError, verify_event, verify_webhook

SECRET = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
BODY = b"""{
  "type": "message.read",
  "timestamp": "2026-01-15T08:00:04.120000Z",
  "data": {"status": "read"}
}"""


def signed(time):
    return {
        "Webhook-Id": "message-12345-read",
        "Webhook-Timestamp": str(int(time.timestamp())),
        "Webhook-Signature": "v1,b2xk "
        + Webhook(SECRET).sign("message-12345-read", time, BODY),
    }


@pytest.mark.parametrize("verify", [verify_event, verify_webhook])
def test_signed_event_is_returned(verify):
    event = verify(BODY, signed(datetime.now(UTC)), SECRET)

    assert event["type"] == "message.read"
    assert event["data"] == {"status": "read"}


def test_changed_event_is_refused():
    headers = signed(datetime.now(UTC))

    with pytest.raises(WebhookVerificationError):
        verify_webhook(BODY.replace(b"read", b"sent"), headers, SECRET)


def test_old_event_is_refused():
    headers = signed(datetime.now(UTC) - timedelta(minutes=6))

    with pytest.raises(WebhookVerificationError):
        verify_webhook(BODY, headers, SECRET)


def test_signature_equals_that_of_zajil():
    # The example of the Standard Webhooks specification. A test of the server uses it, too.
    time = datetime.fromtimestamp(1_614_265_330, UTC)
    body = b'{"test": 2432232314}'

    signature = Webhook(SECRET).sign("msg_p5jXN8AQM9LWM0D4loKWxJek", time, body)

    assert signature == "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
