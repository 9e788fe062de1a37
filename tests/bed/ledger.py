"""What the world has seen, as one line of JSON for each entry. Times are Unix times in seconds."""

import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TypeVar


@dataclass(frozen=True)
class Entry:
    at: float


@dataclass(frozen=True)
class Mark(Entry):
    """A fault has reached a stage: begin, applied, healed or recovered. `bed` writes these."""

    fault: str
    stage: str


@dataclass(frozen=True)
class Sent(Entry):
    """Meta has got a message."""

    node: int
    number: str
    person: str
    tag: str


@dataclass(frozen=True)
class Request(Entry):
    """The load balancer has begun a request. Its status is 0 if there was no response."""

    purpose: str
    is_callback: bool
    node: int
    status: int
    took: float

    @property
    def has_succeeded(self) -> bool:
        return 200 <= self.status < 300


@dataclass(frozen=True)
class Refused(Entry):
    """The customer has given up a request."""

    path: str
    response: str


@dataclass(frozen=True)
class Accepted(Entry):
    """Zajil has accepted a single message. Each has its own recipient."""

    person: str


@dataclass(frozen=True)
class Campaign(Entry):
    """A campaign has started."""

    id: int
    tag: str
    rows: int


@dataclass(frozen=True)
class Stop(Entry):
    """Meta has begun the first post of a STOP to which a node responded, with whatever status."""

    person: str


@dataclass(frozen=True)
class Control(Entry):
    """The customer has begun to pause or cancel a campaign, and has later got 200 or 202."""

    verb: str
    tag: str
    stored_at: float


@dataclass(frozen=True)
class Event(Entry):
    """The webhook has got an event about a message or a person, which is its subject."""

    type: str
    subject: str


@dataclass(frozen=True)
class Unready(Entry):
    """The load balancer has taken a node out of the pool for requests."""

    node: int


@dataclass(frozen=True)
class Aside(Entry):
    """A node reports that it has given up its shards, because it is cut off."""

    node: int


@dataclass(frozen=True)
class Counted(Entry):
    """By how much the counters of all nodes have grown since the last entry of this kind."""

    database_requests: int
    lost_leases: int
    taken_shards: int
    load_average: float


@dataclass(frozen=True)
class Listed(Entry):
    """A message as the API lists it at the end."""

    id: int
    person: str
    status: str
    campaign: int | None
    instance: str


@dataclass(frozen=True)
class Complete(Entry):
    """All messages are listed."""


@dataclass(frozen=True)
class ContactChange(Entry):
    """A request to set fields of contacts has ended. Unless Zajil has confirmed it, its outcome is
    uncertain for each of the people."""

    verb: str
    people: list[str]
    fields: dict[str, str]
    is_confirmed: bool


@dataclass(frozen=True)
class Unseen(Entry):
    """The next read after a confirmed import has not found these people in their group."""

    group: int
    people: list[str]


@dataclass(frozen=True)
class ListedContact(Entry):
    """A contact as the API lists it at the end."""

    person: str
    fields: dict[str, str]


@dataclass(frozen=True)
class ContactCount(Entry):
    """The size and the list of a group at the end. Those of the whole account come last."""

    group: int | None
    size: int
    people: list[str]


Kind = TypeVar("Kind", bound=Entry)


class Ledger:
    def __init__(self, entries: Iterable[Entry]) -> None:
        self.entries = sorted(entries, key=lambda entry: entry.at)

    @staticmethod
    def read(folder: Path) -> "Ledger":
        kinds = {kind.__name__: kind for kind in Entry.__subclasses__()}
        lines = (line for file in folder.glob("*.jsonl") for line in file.read_text().splitlines())
        return Ledger(kinds[fields.pop("kind")](**fields) for fields in map(json.loads, lines))

    def of(self, kind: type[Kind]) -> list[Kind]:
        return [entry for entry in self.entries if isinstance(entry, kind)]

    def between(self, begin: float, end: float) -> "Ledger":
        return Ledger(entry for entry in self.entries if begin <= entry.at < end)


class Recorder:
    def __init__(self, folder: Path) -> None:
        self.file = (folder / "ledger.jsonl").open("w", buffering=1)

    def add(self, entry: Entry) -> None:
        self.file.write(json.dumps({"kind": type(entry).__name__, **asdict(entry)}) + "\n")
