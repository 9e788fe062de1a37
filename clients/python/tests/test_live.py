"""Tests of the client against the node at ZAJIL_URL, with the key ZAJIL_API_KEY. clients/check sets
both variables."""

import io
import json
import os

import pytest
from fake_zajil import FakeZajil

from zajil import (
    BatchInput,
    Client,
    SendMessage,
    WebhookInput,
    WebhookTest,
    ZajilError,
    verify_webhook,
)

URL = os.environ.get("ZAJIL_URL")
KEY = os.environ.get("ZAJIL_API_KEY")

pytestmark = pytest.mark.skipif(not URL, reason="needs a node")


def test_each_message_is_delivered_once(tmp_path):
    client = Client(URL, KEY)
    hello = SendMessage(
        instance="my-instance",
        recipient="+966501110000",
        content="Hello from Python!",
        client_ref="python",
    )
    guests = tmp_path / "guests.csv"
    guests.write_text("Mobile,name\n+966501110001,Sara\n+966501110002,Omar\n")

    sent = client.messages.send_message(hello).data
    batch = client.batches.create_batch(
        BatchInput(name="Python", instance="my-instance", content="Hi {{name}}")
    ).data
    uploaded = client.upload_list(batch.id, guests)
    client.batches.start_batch(batch.id)
    client.batches.seal_batch(batch.id)

    assert uploaded.taken == 2
    messages = client.batches.list_batch_messages(batch.id).data
    expected = {sent.message_id, *(message.id for message in messages)}
    assert len(expected) == 3
    for page in client.follow_changes(interval=0.5):
        expected -= {it.message_id for it in page.changes if it.status == "read"}
        if not expected:
            break
    assert client.messages.list_messages(client_ref="python").data.total == 1


def test_media_returns_unchanged(tmp_path):
    client = Client(URL, KEY)
    menu = tmp_path / "menu.pdf"
    menu.write_bytes(b"%PDF-1.4\n\x00\xff")

    uploaded = client.upload_media(menu)

    assert uploaded.mime_type == "application/pdf"
    assert client.media.get_media_content(uploaded.id) == menu.read_bytes()


def test_webhook_gets_a_signed_event_once():
    client = Client(URL, KEY)
    with FakeZajil((200, {})) as receiver:
        webhook = client.webhooks.create_webhook(
            WebhookInput(url=receiver.url, events=["endpoint.test"])
        ).data
        client.webhooks.test_webhook(webhook.id, WebhookTest())

    [request] = receiver.requests
    event = verify_webhook(request.body, request.headers, webhook.secret)
    assert event["type"] == "endpoint.test"


def test_imported_rows_return_over_several_pages():
    client = Client(URL, KEY)
    numbers = [f"+96650111100{it}" for it in range(3)]
    rows = json.dumps([{"recipient": it} for it in numbers]).encode()

    client.import_contacts(io.BytesIO(rows), group_id=11)
    client.import_suppressions(rows, scope="marketing", reason="python")

    contacts = client.contacts.iter_contacts(group_id=11, per_page=2)
    assert sorted(it.phone_number for it in contacts) == numbers
    opt_outs = client.suppressions.iter_suppressions(per_page=2)
    assert [it.scope for it in opt_outs if it.reason == "python"] == ["marketing"] * 3


def test_import_can_update_names():
    client = Client(URL, KEY)
    for name in b"Sara", b"Salma":
        rows = b"phone,name\n+966501112000," + name
        client.import_contacts(rows, group_id=31, update_names=True)

    assert [it.name for it in client.contacts.iter_contacts(group_id=31)] == ["Salma"]


def test_error_names_its_request():
    with pytest.raises(ZajilError, match=r"status 401, invalid_key, request \w+"):
        Client(URL, "sk_live_wrong").general.get_me()


def test_contacts_are_chosen_by_their_columns() -> None:
    client = Client(URL, KEY)
    rows = b'phone,Day,"A, B"\n+966501114001,03/04/2027,x\n+966501114002,04/03/2027,y'
    april = {"only": ["Day>=2027-04-01"], "date_order": "day_first"}

    imported = client.import_contacts(rows, skip_columns="A, B", **april)
    [contact] = client.contacts.iter_contacts(**april)
    deleted = client.contacts.delete_matching_contacts(expected=1, **april).data

    assert (imported.left_out, contact.columns) == (1, {"Day": "2027-04-03"})
    assert (deleted.changed, deleted.next_cursor) == (1, None)
