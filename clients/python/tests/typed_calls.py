"""Calls for mypy, which also fails if a `type: ignore` has nothing to ignore. They never run."""

import io
from typing import assert_type

from zajil import (
    AsyncClient,
    BulkMessage,
    BulkMessageDict,
    Client,
    Media,
    Message,
    SendMessage,
    verify_event,
)


def blocking(client: Client) -> None:
    send = client.messages.send_message
    assert_type(send(instance="shop", priority="high").data.message_id, int)
    hello = SendMessage(instance="shop")
    assert_type(send(hello, idempotency_key="key").data.message_id, int)
    send(hello, "key")  # type: ignore[call-overload]
    assert_type(client.campaigns.get_campaign(7).data.is_merged, bool)
    assert_type(next(client.messages.iter_messages(status="failed")), Message)
    assert_type(client.upload_media(io.BytesIO()), Media)
    assert_type(client.campaigns.create_campaign(name="a", number="b").data.id, int)
    send(instance="shop", contnet="Hi")  # type: ignore[call-overload]
    send(instance="shop", priority="hihg")  # type: ignore[call-overload]
    send(instance="shop", ttl="60")  # type: ignore[call-overload]
    send(content="Hi")  # type: ignore[call-overload]
    client.upload_media(io.StringIO())  # type: ignore[arg-type]


def nested(client: Client, old: list[BulkMessage], new: list[BulkMessageDict]) -> None:
    send = client.messages.send_bulk
    send(instance="shop", messages=old)
    send(instance="shop", messages=new)
    send(
        instance="shop",
        messages=[{"recipient": "+966501234567", "purpose": "service"}],
        channel_template={"name": "offer", "language": "en"},
    )
    send(instance="shop", messages=[{"recipeint": "+9665"}])  # type: ignore[list-item]


async def asynchronous(client: AsyncClient) -> None:
    send = client.messages.send_message
    assert_type((await send(instance="shop")).data.message_id, int)
    assert_type(await anext(client.messages.iter_messages()), Message)
    assert_type(await client.upload_media(b"", filename="a.pdf"), Media)
    await send(instance="shop", contnet="Hi")  # type: ignore[call-overload]
    await client.upload_media(b"", name="a.pdf")  # type: ignore[call-arg]


def webhook(body: bytes) -> None:
    event = verify_event(body, {}, "secret")
    if event["type"] == "message.read":
        assert_type(event["data"]["message_id"], int)
        print(event["data"]["since"])  # type: ignore[typeddict-item]
