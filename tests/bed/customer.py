"""The customer: single messages and campaigns, of which one is paused and one cancelled in each
fault."""

import itertools
import random
import time
from urllib.parse import quote

from client import Client
from ledger import Accepted, Campaign, Complete, Control, Listed, Recorder
from plan import APP, APP_SECRET, LONG, MARKETING_CAP, NUMBERS, SINGLE, WABA, Audience
from receiver import WEBHOOK_URL
from wire import Json

INSTANCES = [f"n{index}" for index in range(len(NUMBERS))]

# The rate of each number. Three Cassandra servers on two cores manage little more.
PACING = {"rate": {"count": 60, "per": "minute"}, "burst": 1}

# The rate and the rows of a campaign that is to be paused or cancelled. The rows last for four
# minutes, so that they outlast the recovery before the fault.
TARGET_RATE = {"count": 120, "per": "minute"}
TARGET_ROWS = 480

UNSETTLED = ("scheduled", "pending", "processing")


class Customer:
    def __init__(self, recorder: Recorder, client: Client) -> None:
        self.recorder, self.client = recorder, client
        self.serial_numbers = itertools.count()
        # The running campaigns that the next fault will stop, by verb.
        self.targets: dict[str, Campaign] = {}
        # The campaigns that would not end by themselves.
        self.unfinished: list[Campaign] = []

    async def set_up(self, rows: int) -> None:
        """Connects the numbers and the webhook, and starts the campaigns."""
        cap = {"messages": MARKETING_CAP, "days": 30}
        await self.client.operate("PATCH", "/account", {"marketing_cap": cap})
        for name, number in zip(INSTANCES, NUMBERS):
            await self.client.operate("POST", "/instances", _instance(name, number))
        await self.client.post("setup", "/webhooks", {"url": WEBHOOK_URL, "events_per_post": 100})
        people = [Audience.LONG_CAMPAIGN.person(row) for row in range(rows)]
        self.unfinished.append(await self._start_campaign(LONG, people, {}))
        for verb in ("pause", "cancel"):
            await self._start_target(verb)

    async def send_single(self) -> None:
        person = Audience.SINGLE_MESSAGES.person(next(self.serial_numbers))
        message = {
            "instance": random.choice(INSTANCES),
            "recipient": f"+{person}",
            "name": "order",
            "parameters": {"1": SINGLE},
        }
        await self.client.post("single", "/messages/send-template", message)
        self.recorder.add(Accepted(time.time(), person))

    async def send_short_campaign(self) -> None:
        """These campaigns go to the same 100 people, so the marketing cap skips more and more."""
        people = [Audience.SHORT_CAMPAIGNS.person(index) for index in random.sample(range(100), 8)]
        await self._start_campaign(f"short{next(self.serial_numbers)}", people, {})

    async def stop_target(self, verb: str) -> None:
        """Pauses or cancels a running campaign, and starts another one for the next fault."""
        campaign, began_at = self.targets.pop(verb), time.time()
        await self.client.control(f"/batches/{campaign.id}/{verb}")
        self.recorder.add(Control(began_at, verb, campaign.tag, stored_at=time.time()))
        if verb == "pause":
            self.unfinished.append(campaign)
        await self._start_target(verb)

    async def cancel_all(self) -> None:
        for campaign in [*self.unfinished, *self.targets.values()]:
            await self.client.post("campaign", f"/batches/{campaign.id}/cancel", {})

    async def is_settled(self) -> bool:
        counts = (await self.client.get("/stats"))["by_status"]
        return not any(counts.get(status) for status in UNSETTLED)

    async def list_messages(self) -> None:
        query = ""
        while True:
            page = await self.client.get(f"/messages?per_page=200{query}")
            for message in page["data"]:
                self.recorder.add(_listed(message))
            if not page["next_cursor"]:
                break
            query = f"&cursor={quote(page['next_cursor'])}"
        self.recorder.add(Complete(time.time()))

    async def _start_target(self, verb: str) -> None:
        indexes = list(itertools.islice(self.serial_numbers, TARGET_ROWS))
        people = [Audience.STOPPED_CAMPAIGNS.person(index) for index in indexes]
        rules = {"rate": TARGET_RATE}
        self.targets[verb] = await self._start_campaign(f"{verb}{indexes[0]}", people, rules)

    async def _start_campaign(self, tag: str, people: list[str], rules: Json) -> Campaign:
        template = {"name": "news", "parameters": {"1": "{{name}}"}}
        batch = {"name": tag, "instances": INSTANCES, "channel_template": template, **rules}
        batch_id = (await self.client.post("campaign", "/batches", batch))["id"]
        rows = "".join(f"+{person},{tag}\n" for person in people)
        await self.client.upload(f"/batches/{batch_id}/recipients", f"recipient,name\n{rows}")
        for verb in ("seal", "start"):
            await self.client.post("campaign", f"/batches/{batch_id}/{verb}", {})
        campaign = Campaign(time.time(), batch_id, tag, len(people))
        self.recorder.add(campaign)
        return campaign


def _instance(name: str, number: str) -> Json:
    return {
        "instance_name": name,
        "transport": "cloud",
        "transport_settings": {"phone_number_id": number, "waba_id": WABA, "app_id": APP},
        "secrets": {"access_token": "made-up", "app_secret": APP_SECRET, "verify_token": "made-up"},
        "pacing": PACING,
    }


def _listed(message: Json) -> Listed:
    return Listed(
        at=time.time(),
        id=message["id"],
        person=message["recipient_number"].lstrip("+"),
        status=message["status"],
        campaign=message.get("batch_id"),
        instance=message["instance"]["name"],
    )
