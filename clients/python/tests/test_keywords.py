"""The fields of a body can be keyword arguments."""

import json

import pytest
from fake_zajil import CONTACT, SENT, FakeZajil, failure

from zajil import Client, SendButtons, SendMessage, ZajilError

HELLO = {"instance": "shop", "recipient": "+966501234567", "priority": "high"}


def test_keywords_become_the_body():
    with FakeZajil((201, SENT)) as zajil:
        Client(zajil.url, "sk_live_test").messages.send_message(
            **HELLO, idempotency_key="order-4711"
        )

    assert json.loads(zajil.requests[0].body) == HELLO
    assert zajil.headers("Idempotency-Key") == ["order-4711"]


def test_change_sends_only_the_named_fields():
    with FakeZajil((200, {"success": True, "data": CONTACT})) as zajil:
        Client(zajil.url, "sk_live_test").contacts.update_contact(7, label=None)

    assert zajil.requests[0].path.endswith("/contacts/7")
    assert json.loads(zajil.requests[0].body) == {"label": None}


def test_body_is_a_field_or_the_whole_request():
    fields = {**HELLO, "body": "Coming?", "buttons": [{"id": "y", "title": "Yes"}]}
    with FakeZajil(*[(201, SENT)] * 3) as zajil:
        send = Client(zajil.url, "sk_live_test").messages.send_buttons
        send(**fields)
        send(body=SendButtons(**fields))
        send(body=fields)

    assert [json.loads(request.body) for request in zajil.requests] == [fields] * 3


def test_misspelt_keyword_is_refused():
    with FakeZajil((201, SENT)) as zajil, pytest.raises(ValueError, match="contnet"):
        Client(zajil.url, "sk_live_test").messages.send_message(**HELLO, contnet="Hi")


def test_field_beside_a_body_is_refused():
    with FakeZajil((201, SENT)) as zajil, pytest.raises(ValueError, match="ttl"):
        Client(zajil.url, "sk_live_test").messages.send_message(
            SendMessage(**HELLO), ttl=60
        )


def test_optional_argument_by_position_is_refused():
    with FakeZajil((201, SENT)) as zajil, pytest.raises(ValueError, match="positional"):
        Client(zajil.url, "sk_live_test").messages.send_message(
            SendMessage(**HELLO), "order-4711"
        )

    assert zajil.requests == []


def test_campaign_is_read_with_its_retries():
    with FakeZajil(*[(404, failure("not_found"))] * 2) as zajil:
        campaigns = Client(zajil.url, "sk_live_test").campaigns
        for read in campaigns.get_campaign, campaigns.get_batch:
            with pytest.raises(ZajilError):
                read(7)

    paths = [request.path.removeprefix("/integration/v1") for request in zajil.requests]
    assert paths == ["/overview/batches/7", "/batches/7"]


def test_nested_dictionary_has_the_names_of_the_api():
    key = {"remoteJid": "966501234567@s.whatsapp.net", "fromMe": False, "id": "A"}
    with FakeZajil((422, failure("validation"))) as zajil, pytest.raises(ZajilError):
        Client(zajil.url, "sk_live_test").messages.send_reaction(
            instance="shop", message_key=key, reaction="x"
        )

    assert json.loads(zajil.requests[0].body)["message_key"] == key


def test_names_of_the_manual_become_those_of_the_api() -> None:
    with FakeZajil(*[(422, failure("validation"))] * 3) as zajil:
        client = Client(zajil.url, "sk_live_test")
        with pytest.raises(ZajilError):
            client.campaigns.create_campaign(name="a", number="shop")
        with pytest.raises(ZajilError):
            next(client.messages.iter_messages(campaign_id=7))
        with pytest.raises(ZajilError):
            client.numbers.pause_number(number="shop")
        with pytest.raises(TypeError, match="give only one"):
            client.messages.send_message(**HELLO, number="other")

    assert json.loads(zajil.requests[0].body) == {"name": "a", "instance": "shop"}
    assert zajil.requests[1].path.endswith("/messages?batch_id=7")
    assert zajil.requests[2].path.endswith("/instances/shop/pause")
