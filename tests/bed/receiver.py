"""The customer's webhook."""

import json
import time

from ledger import Event, Recorder
from plan import WORLD
from wire import Json

WEBHOOK_PORT = 9200
WEBHOOK_URL = f"http://{WORLD}:{WEBHOOK_PORT}/"

# The types of events that the ledger records, with the field that has their subject.
SUBJECTS = {"message.delivered": "message_id", "recipient.opted_out": "recipient"}


class Receiver:
    def __init__(self, recorder: Recorder) -> None:
        self.recorder = recorder
        self.last_post_at = 0.0

    async def respond(self, _target: str, body: bytes) -> Json:
        post, self.last_post_at = json.loads(body), time.time()
        for event in post["data"]["events"] if post["type"] == "events" else [post]:
            if field := SUBJECTS.get(event["type"]):
                subject = str(event["data"][field]).lstrip("+")
                self.recorder.add(Event(time.time(), event["type"], subject))
        return {}
