"""The customer's contacts: imports, single changes and changes of groups."""

import asyncio
import itertools
import json
import random
import time
from dataclasses import replace
from urllib.parse import quote

from client import Client
from ledger import ContactChange, ContactCount, ListedContact, Recorder, Unseen
from plan import MEMBER, STAMP, Audience, group_field
from wire import Call, Json

# A round imports so many new people, and as many of the round before.
NEW_PEOPLE = 30

# Seconds between two changes of a round. They leave most of the machine to the messages.
PAUSE = 0.5

# Seconds from the last interrupted change to the final list. The database's unfinished writes are
# swept up within two minutes, and that must not undo anything.
AFTERMATH = 150


class Contacts:
    def __init__(self, recorder: Recorder, client: Client) -> None:
        self.recorder, self.client = recorder, client
        self.indexes, self.stamps = itertools.count(), itertools.count()
        self.groups: list[int] = []
        self.last_interruption_at = 0.0

    async def change_in_rounds(self, ending: asyncio.Event) -> None:
        """Makes one change after the other. No other call of this method changes the same people
        or groups, so the order of their changes is known."""
        earlier: list[str] = []
        while not ending.is_set():
            indexes = itertools.islice(self.indexes, NEW_PEOPLE)
            new = [Audience.CONTACTS.person(index) for index in indexes]
            await self._run_round(new, earlier)
            earlier = new

    async def list_all(self) -> None:
        await asyncio.sleep(self.last_interruption_at + AFTERMATH - time.time())
        for group in self.groups:
            members, size = await self._list(f"&group_id={group}")
            self.recorder.add(ContactCount(time.time(), group, size, list(map(_person, members))))
        contacts, total = await self._list("")
        for contact in contacts:
            fields = {group_field(group): MEMBER for group in contact["group_ids"]}
            fields |= contact["columns"]
            self.recorder.add(ListedContact(time.time(), _person(contact), fields))
        self.recorder.add(ContactCount(time.time(), None, total, list(map(_person, contacts))))

    async def _run_round(self, new: list[str], earlier: list[str]) -> None:
        """Each round has two new groups, so that an uncertain change leaves only these in doubt."""
        kept, cleared = len(self.groups) + 1, len(self.groups) + 2
        self.groups += [kept, cleared]
        people = new + earlier
        await self._import(people, kept)
        members, _ = await self._list(f"&group_id={kept}")
        if unseen := sorted(set(people) - set(map(_person, members))):
            self.recorder.add(Unseen(time.time(), kept, unseen))
            return
        await self._change_members("add", cleared, people)
        await self._update(random.choice(members))
        await self._change_members("remove", kept, random.sample(people, len(people) // 3))
        call = Call("POST", f"/contact-groups/{cleared}/clear", b"{}")
        await self._change("clear", people, {group_field(cleared): ""}, call)
        await self._change_members("add", cleared, random.sample(people, 3))

    async def _import(self, people: list[str], group: int) -> None:
        stamp = f"import{next(self.stamps)}"
        rows = f"phone,{STAMP}\n" + "".join(f"+{person},{stamp}\n" for person in people)
        path = f"/contacts/import?group_id={group}"
        call = Call("POST", path, rows.encode(), {"Content-Type": "text/csv"})
        await self._change("import", people, {STAMP: stamp, group_field(group): MEMBER}, call)

    async def _update(self, contact: Json) -> None:
        fields = {STAMP: f"update{next(self.stamps)}"}
        call = Call("PATCH", f"/contacts/{contact['id']}", json.dumps({"columns": fields}).encode())
        await self._change("update", [_person(contact)], fields, call)

    async def _change_members(self, verb: str, group: int, people: list[str]) -> None:
        body = json.dumps({"phone_numbers": [f"+{person}" for person in people]}).encode()
        call = Call("POST", f"/contact-groups/{group}/{verb}", body)
        await self._change(verb, people, {group_field(group): MEMBER * (verb == "add")}, call)

    async def _change(
        self, verb: str, people: list[str], fields: dict[str, str], call: Call
    ) -> None:
        change = ContactChange(time.time(), verb, people, fields, is_confirmed=False)

        def record_interruption() -> None:
            self.last_interruption_at = time.time()
            self.recorder.add(replace(change, at=time.time()))

        await self.client.change_contacts(call, record_interruption)
        self.recorder.add(replace(change, at=time.time(), is_confirmed=True))
        await asyncio.sleep(PAUSE)

    async def _list(self, query: str) -> tuple[list[Json], int]:
        """Returns the contacts of all pages, and the count that Zajil keeps of them."""
        contacts: list[Json] = []
        cursor = ""
        while True:
            page = await self.client.get(f"/contacts?per_page=200{query}{cursor}")
            contacts += page["data"]
            if not page["next_cursor"]:
                return contacts, page["total"]
            cursor = f"&cursor={quote(page['next_cursor'])}"


def _person(contact: Json) -> str:
    return str(contact["phone_number"]).lstrip("+")
