"""The client for asyncio behaves like the blocking one."""

import asyncio
import threading
import time

import pytest
from fake_zajil import LOST, SENT, UPLOADED, FakeZajil, contacts, failure

from zajil import AsyncClient, Client, ZajilError
from zajil.transport import Transport


def run(zajil, call, **options):
    async def main():
        async with AsyncClient(zajil.url, "sk_live_test", **options) as client:
            return await call(client)

    return asyncio.run(main())


def send(client):
    return client.messages.send_message(instance="shop", contact_id=1, content="Hi")


def test_repeated_send_has_the_same_idempotency_key(waits):
    with FakeZajil(LOST, (201, SENT)) as zajil:
        assert run(zajil, send).data.message_id == 12345

    [key, repeated] = zajil.headers("Idempotency-Key")
    assert key and key == repeated


def test_last_refusal_is_an_error():
    refused = pytest.raises(ZajilError, match="unavailable")
    with FakeZajil((503, failure("unavailable")), (201, SENT)) as zajil, refused:
        run(zajil, send, retries=0)


def test_waiting_request_does_not_hold_up_another(monkeypatch):
    both_wait = threading.Barrier(2, timeout=10)
    monkeypatch.setattr(time, "sleep", lambda _: both_wait.wait())
    limited = 429, failure("rate_limited"), {"Retry-After": "1"}
    with FakeZajil(limited, limited, (201, SENT), (201, SENT)) as zajil:
        sent = run(zajil, lambda client: asyncio.gather(send(client), send(client)))

    assert [it.data.message_id for it in sent] == [12345, 12345]


def test_iterator_reads_all_pages():
    async def ids(client):
        return [contact.id async for contact in client.contacts.iter_contacts()]

    with FakeZajil(contacts([3, 2], "b"), contacts([], "c"), contacts([1])) as zajil:
        assert run(zajil, ids) == [3, 2, 1]

    assert zajil.requests[2].path.endswith("?cursor=c")


def test_list_is_uploaded():
    with FakeZajil((200, UPLOADED)) as zajil:
        assert run(zajil, lambda client: client.upload_list(7, b"a,b")).taken == 2


def test_changes_are_followed_by_cursor():
    async def two_pages(client):
        feed = client.follow_changes("a", interval=0)
        return await anext(feed), await anext(feed)

    page = 200, {"success": True, "data": {"changes": [], "next_cursor": "b"}}
    with FakeZajil(page, page) as zajil:
        run(zajil, two_pages)

    assert "after=b" in zajil.requests[1].path


def test_nothing_of_the_blocking_client_is_missing():
    def names(kind, *options):
        return {it for it in dir(kind(zajil.url, "", *options)) if it[0] != "_"}

    with FakeZajil() as zajil:
        assert names(Client) - names(Transport, 0, 0, 1) <= names(AsyncClient)
