"""Tests of the client against a fake server: retries, errors, uploads and the change feed."""

import re

import pytest
import urllib3
from fake_zajil import CUT, LOST, SENT, UPLOADED, FakeZajil, failure

from zajil import ApiException, Client, Failure, SendMessage

HELLO = SendMessage(instance="my-instance", recipient="+966501234567", content="Hello")


def send(zajil, **options):
    client = Client(zajil.url, "sk_live_test", **options)
    return client.messages.send_message(HELLO).data


def test_message_is_sent_with_the_key():
    with FakeZajil((201, SENT)) as zajil:
        sent = send(zajil)

    assert sent.message_id == 12345
    assert zajil.requests[0].path == "/integration/v1/messages/send"
    assert zajil.headers("X-API-Key") == ["sk_live_test"]


@pytest.mark.parametrize(
    "first",
    [LOST, CUT, (408, failure("request_timeout")), (503, failure("unavailable"))],
)
def test_repeated_send_has_the_same_idempotency_key(waits, first):
    with FakeZajil(first, (201, SENT)) as zajil:
        sent = send(zajil)

    assert sent.message_id == 12345
    [key, repeated] = zajil.headers("Idempotency-Key")
    assert key == repeated
    assert zajil.requests[0].body == zajil.requests[1].body


def test_each_send_has_a_key_of_its_own():
    with FakeZajil((201, SENT), (201, SENT)) as zajil:
        client = Client(zajil.url, "sk_live_test")
        client.messages.send_message(HELLO)
        client.messages.send_message(HELLO)

    [first, second] = zajil.headers("Idempotency-Key")
    assert first != second


def test_key_of_the_caller_is_kept():
    with FakeZajil((201, SENT)) as zajil:
        client = Client(zajil.url, "sk_live_test")
        client.messages.send_message(HELLO, idempotency_key="order-4711")

    assert zajil.headers("Idempotency-Key") == ["order-4711"]


def test_wait_has_an_upper_bound(waits):
    limited = (429, failure("rate_limited"), {"Retry-After": "3"})
    for_an_hour = (429, failure("rate_limited"), {"Retry-After": "3600"})
    with FakeZajil(limited, for_an_hour, (201, SENT)) as zajil:
        send(zajil, max_wait=20)

    assert waits == [3, 20]


def test_request_that_is_still_running_is_repeated(waits):
    running = (409, failure("idempotency_in_flight"), {"Retry-After": "1"})
    with FakeZajil(running, (201, SENT)) as zajil:
        assert send(zajil).message_id == 12345

    assert waits == [1]


def test_last_refusal_is_an_error(waits):
    stopping = 503, failure("unavailable")
    with FakeZajil(*[stopping] * 3) as zajil, pytest.raises(ApiException) as error:
        send(zajil, retries=2)

    assert error.value.status == 503
    assert isinstance(error.value.data, Failure)


def test_lost_responses_are_an_error_in_the_end(waits):
    lost = pytest.raises(urllib3.exceptions.HTTPError)
    with FakeZajil(LOST, CUT, LOST) as zajil, lost:
        send(zajil, retries=1)


def test_wrong_request_is_not_repeated():
    wrong = 422, failure("validation", errors={"content": ["No."]})
    with FakeZajil(wrong) as zajil, pytest.raises(ApiException) as error:
        send(zajil)

    assert error.value.data.errors == {"content": ["No."]}
    assert len(zajil.requests) == 1


def test_words_and_fields_of_later_releases_are_accepted():
    sent = {**SENT["data"], "status": "teleported", "speed": "warp"}
    with FakeZajil((201, {**SENT, "data": sent})) as zajil:
        assert send(zajil).status == "teleported"


def test_media_is_uploaded_again_after_a_lost_response(waits, tmp_path):
    menu = tmp_path / "menu.pdf"
    menu.write_bytes(b"%PDF\xff")
    time = "2026-01-15T08:00:00.000000Z"
    media = {
        "id": 7,
        "mime_type": "application/pdf",
        "size": 5,
        "sha256": "00",
        "created_at": time,
        "expires_at": time,
    }
    stored = 201, {"success": True, "data": media}
    with FakeZajil(LOST, CUT, stored) as zajil:
        assert Client(zajil.url, "sk_live_test").upload_media(menu).id == 7

    for request in zajil.requests:
        assert request.path == "/integration/v1/media?filename=menu.pdf"
        assert request.body == b"%PDF\xff"


def test_upload_is_repeated_while_the_first_one_is_read(waits, tmp_path):
    guests = tmp_path / "guests.XLSX"
    guests.write_bytes(b"\x00\xff")
    reading = (409, failure("row_gap", expected_row=1))
    with FakeZajil(LOST, reading, (200, UPLOADED)) as zajil:
        uploaded = Client(zajil.url, "sk_live_test").upload_list(7, guests)

    assert uploaded.taken == 2
    assert [request.body for request in zajil.requests] == [b"\x00\xff"] * 3
    assert zajil.headers("Content-Type")[0].endswith("spreadsheetml.sheet")


def test_upload_with_missing_rows_is_an_error(tmp_path):
    guests = tmp_path / "guests.csv"
    guests.write_text("recipient\n+966501234567\n")
    gap = 409, failure("row_gap", expected_row=1)
    with FakeZajil(gap) as zajil, pytest.raises(ApiException):
        Client(zajil.url, "sk_live_test").upload_list(7, guests, from_row=5)


def test_changes_are_followed_by_cursor(waits):
    change = {
        "type": "message.status",
        "message_id": 12345,
        "status": "read",
        "at": "2026-01-15T08:00:00.000000Z",
    }

    def page(changes, cursor):
        return 200, {
            "success": True,
            "data": {"changes": changes, "next_cursor": cursor},
        }

    pages = page([change] * 500, "b"), CUT, page([change], "c"), page([], "c")
    with FakeZajil(*pages) as zajil:
        feed = Client(zajil.url, "sk_live_test").follow_changes("a", interval=7)
        read = [next(feed), next(feed), next(feed)]

    assert [len(page.changes) for page in read] == [500, 1, 0]
    assert read[1].changes[0].status == "read"
    cursors = [re.search("after=(.)", it.path)[1] for it in zajil.requests]
    assert cursors == ["a", "b", "b", "c"]
    assert waits == [7]


def test_url_may_end_with_the_root_of_the_api():
    with FakeZajil((201, SENT)) as zajil:
        client = Client(f"{zajil.url}/integration/v1/", "sk_live_test")
        client.messages.send_message(HELLO)

    assert zajil.requests[0].path == "/integration/v1/messages/send"
