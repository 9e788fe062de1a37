"""Finds the broken promises in a ledger. Any of them fails the bed."""

from collections import Counter, defaultdict
from collections.abc import Iterator

from contact_violations import contact_violations
from fault import Fault, faults_of
from ledger import (
    Accepted,
    Aside,
    Campaign,
    Complete,
    ContactChange,
    Control,
    Event,
    Ledger,
    Listed,
    Refused,
    Sent,
    Stop,
)
from plan import LONG, MARKETING_CAP, NUMBERS, SINGLE
from violation import LOST, OTHER, PAST_BARRIER, TWICE, Violation

# Seconds after which a barrier must hold: the 10 of P6, and two for storing it and for the way of a
# message to Meta.
BARRIER_LIMIT = 12

# The faults during which the remaining nodes must serve, once a node has stepped aside.
CUTS = ("node_cut_from_nodes", "node_one_way", "node_link_blocked")

# The remaining nodes must serve in this many seconds before the end of a cut. A busy machine may
# refuse a few requests, and answers the last ones only after the end.
SERVING_TIME = 15
MIN_SERVED_SHARE = 0.8


def find_violations(ledger: Ledger) -> list[Violation]:
    checks = [_lost, _left_behind, _twice, _past_barriers, _beyond_cap, _missing_events, _refusals]
    found = [violation for check in checks for violation in check(ledger)]
    found += contact_violations(ledger)
    for fault in faults_of(ledger):
        found += [Violation(fault.begin, OTHER, text) for text in _problems_of(fault, ledger)]
    return found


def _lost(ledger: Ledger) -> Iterator[Violation]:
    """A message may stay unsent only if its status says so."""
    if not ledger.of(Complete):
        yield Violation(ledger.entries[-1].at, LOST, "the messages could not be listed")
        return
    listed = ledger.of(Listed)
    statuses = {message.person: message.status for message in listed}
    sent = {(message.person, message.tag) for message in ledger.of(Sent)}
    for accepted in ledger.of(Accepted):
        status = statuses.get(accepted.person)
        if not status or ((accepted.person, SINGLE) not in sent and status != "unknown"):
            yield Violation(accepted.at, LOST, f"the message to {accepted.person} is {status}")
    rows = Counter(message.campaign for message in listed)
    for campaign in ledger.of(Campaign):
        if (count := rows[campaign.id]) != campaign.rows:
            kind = LOST if count < campaign.rows else TWICE
            yield Violation(campaign.at, kind, f"{campaign} has {count} messages")
    tags: dict[int | None, str] = {campaign.id: campaign.tag for campaign in ledger.of(Campaign)}
    for message in listed:
        was_sent = (message.person, tags.get(message.campaign, SINGLE)) in sent
        unsent_statuses = ("cancelled", "failed", "suppressed", "unknown")
        if message.status not in (("delivered",) if was_sent else unsent_statuses):
            kind = OTHER if was_sent else LOST
            yield Violation(message.at, kind, f"{message} was {'' if was_sent else 'not '}sent")


def _left_behind(ledger: Ledger) -> Iterator[Violation]:
    """A number sends the long campaign in order, so only the rest of its rows may be cancelled."""
    ids = {campaign.id for campaign in ledger.of(Campaign) if campaign.tag == LONG}
    rows = [message for message in ledger.of(Listed) if message.campaign in ids]
    stopped = {stop.person for stop in ledger.of(Stop)}
    furthest: dict[str, str] = defaultdict(str)
    for row in rows:
        if row.status == "delivered":
            furthest[row.instance] = max(furthest[row.instance], row.person)
    for row in rows:
        is_skipped = row.status == "cancelled" and row.person < furthest[row.instance]
        is_blocked = row.status == "suppressed" and row.person not in stopped
        if is_skipped or is_blocked or row.status == "failed":
            yield Violation(row.at, LOST, f"{row} was left behind")


def _twice(ledger: Ledger) -> Iterator[Violation]:
    seen = set()
    for sent in ledger.of(Sent):
        if (sent.person, sent.tag) in seen:
            yield Violation(sent.at, TWICE, f"{sent} was sent before")
        seen.add((sent.person, sent.tag))
    stored = Counter(message.person for message in ledger.of(Listed) if not message.campaign)
    for accepted in ledger.of(Accepted):
        if stored[accepted.person] > 1:
            yield Violation(accepted.at, TWICE, f"the message to {accepted.person} is stored twice")


def _past_barriers(ledger: Ledger) -> Iterator[Violation]:
    stops = {stop.person: stop.at for stop in ledger.of(Stop)}
    controls = {control.tag: control.stored_at for control in ledger.of(Control)}
    # During a cut, the database works, so even a request that gets 503 must stop its campaign.
    for cut in (fault for fault in faults_of(ledger) if fault.name in CUTS):
        controls |= {control.tag: control.at for control in cut.ledger.of(Control)}
    for sent in ledger.of(Sent):
        raised_at = stops.get(sent.person) or controls.get(sent.tag)
        if raised_at and sent.at > raised_at + BARRIER_LIMIT:
            text = f"{sent} came {sent.at - raised_at:.1f} s after its barrier"
            yield Violation(raised_at, PAST_BARRIER, text)


def _beyond_cap(ledger: Ledger) -> Iterator[Violation]:
    counts = Counter[str]()
    for sent in ledger.of(Sent):
        counts[sent.person] += sent.tag != SINGLE
        if counts[sent.person] > MARKETING_CAP:
            yield Violation(sent.at, OTHER, f"{sent} exceeds the marketing cap")


def _missing_events(ledger: Ledger) -> Iterator[Violation]:
    subjects = {event.subject for event in ledger.of(Event)}
    for message in ledger.of(Listed):
        if message.status == "delivered" and str(message.id) not in subjects:
            yield Violation(message.at, LOST, f"the webhook has no event for {message}")
    for stop in ledger.of(Stop):
        if stop.person not in subjects:
            yield Violation(stop.at, LOST, f"the webhook has no event for {stop}")


def _refusals(ledger: Ledger) -> Iterator[Violation]:
    for refused in ledger.of(Refused):
        yield Violation(refused.at, OTHER, f"{refused.path} was refused: {refused.response}")


def _problems_of(fault: Fault, ledger: Ledger) -> Iterator[str]:
    """Demands progress, and barriers that had something to hold back."""
    if fault.recovered is None:
        yield "the cluster has not recovered"
    rows = {campaign.tag: campaign.rows for campaign in ledger.of(Campaign)}
    sent = Counter(message.tag for message in ledger.of(Sent))
    controls = fault.ledger.of(Control)
    verbs = {control.verb for control in controls if 0 < sent[control.tag] < rows[control.tag]}
    if verbs != {"pause", "cancel"} or not fault.ledger.of(Stop):
        yield "a STOP, a pause or a cancellation is missing, or its campaign was not running"
    if not any(change.is_confirmed for change in fault.ledger.of(ContactChange)):
        yield "no change of contacts was confirmed"
    aside = {entry.node for entry in fault.ledger.of(Aside)}
    if len(aside) != (1 if fault.name in CUTS else 0):
        yield f"the nodes {sorted(aside)} have stepped aside"
    if fault.name in CUTS:
        yield from _lack_of_service(fault)


def _lack_of_service(fault: Fault) -> Iterator[str]:
    begin = fault.healed - SERVING_TIME
    last_seconds = fault.ledger.between(begin, fault.healed)
    if silent := set(NUMBERS) - {sent.number for sent in last_seconds.of(Sent)}:
        yield f"at the end of the cut, the numbers {sorted(silent)} sent nothing"
    requests = [one for one in fault.requests_to_remaining_nodes() if one.at >= begin]
    served = sum(one.has_succeeded and one.at + one.took < fault.healed for one in requests)
    if not requests or served < MIN_SERVED_SHARE * len(requests):
        yield f"at the end of the cut, only {served} of {len(requests)} requests succeeded"
    if not last_seconds.of(Event):
        yield "at the end of the cut, the webhook got no event"
