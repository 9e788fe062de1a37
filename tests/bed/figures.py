"""Describes what a fault has cost. A full machine stretches all times, so each has a count."""

from collections import Counter
from collections.abc import Iterator

from fault import Fault
from ledger import ContactChange, Control, Counted, Event, Ledger, Request, Sent, Stop
from plan import NUMBERS


def describe(fault: Fault, ledger: Ledger) -> Iterator[str]:
    yield from _barriers(fault, ledger)
    yield from _requests(fault)
    yield _webhooks(fault)
    yield _contacts(fault)
    yield _failover(fault)
    yield _counters(fault)


def _barriers(fault: Fault, ledger: Ledger) -> Iterator[str]:
    sent = ledger.of(Sent)
    stops = {stop.person: stop.at for stop in fault.ledger.of(Stop)}
    delays = [one.at - stops[one.person] for one in sent if one.person in stops]
    yield f"{len(stops)} STOPs: {_late(delays)}"
    for control in fault.ledger.of(Control):
        delays = [one.at - control.at for one in sent if one.tag == control.tag]
        took = control.stored_at - control.at
        yield f"{control.verb}, answered after {took:.1f} s: {_late(delays)}"


def _late(delays: list[float]) -> str:
    late = [delay for delay in delays if delay > 0]
    return f"{len(late)} messages were sent past it, the last after {max(late, default=0):.1f} s"


def _requests(fault: Fault) -> Iterator[str]:
    during = fault.ledger.between(fault.applied, fault.healed).of(Request)
    remaining = fault.requests_to_remaining_nodes()
    for name, is_callback in (("requests", False), ("callbacks", True)):
        own = [one for one in during if one.is_callback == is_callback]
        failed = Counter(f"node {one.node}" for one in own if not one.has_succeeded)
        failures = [one for one in remaining if one.is_callback == is_callback]
        last = max((one.at for one in failures if not one.has_succeeded), default=fault.applied)
        slowest = max((one.took for one in own), default=0)
        yield (
            f"{name}: the remaining nodes take all after {last - fault.applied:.1f} s; "
            f"{failed.total()} of {len(own)} failed {dict(failed)}, slowest {slowest:.1f} s"
        )


def _webhooks(fault: Fault) -> str:
    times = [event.at for event in fault.ledger.of(Event)]
    begin, end = _longest_gap(fault, times)
    count = sum(fault.applied <= at < fault.healed for at in times)
    return (
        f"webhooks: the longest gap, {end - begin:.1f} s, ends after {end - fault.applied:.1f} s; "
        f"{count} events during the fault"
    )


def _contacts(fault: Fault) -> str:
    changes = fault.ledger.of(ContactChange)
    times = [change.at for change in changes if change.is_confirmed]
    interrupted = Counter(change.verb for change in changes if not change.is_confirmed)
    begin, end = _longest_gap(fault, times)
    return (
        f"contacts: the longest gap, {end - begin:.1f} s, ends after {end - fault.applied:.1f} s; "
        f"{len(times)} changes confirmed, {interrupted.total()} interrupted {dict(interrupted)}"
    )


def _failover(fault: Fault) -> str:
    sent = fault.ledger.of(Sent)
    times = ([one.at for one in sent if one.number == number] for number in NUMBERS)
    gaps = [_longest_gap(fault, own) for own in times]
    begin, end = max(gaps, key=lambda gap: gap[1] - gap[0])
    requests = sum(one.database_requests for one in fault.ledger.between(begin, end).of(Counted))
    return (
        f"failover: the longest pause of a number, {end - begin:.1f} s, ends after "
        f"{end - fault.applied:.1f} s; {requests} database requests in that time"
    )


def _counters(fault: Fault) -> str:
    ledger = fault.ledger.between(fault.begin, fault.recovered or fault.end)
    counted = ledger.of(Counted)
    return (
        f"in all: {len(ledger.of(Sent))} messages, "
        f"{sum(one.database_requests for one in counted)} database requests, "
        f"{sum(one.lost_leases for one in counted)} leases lost, "
        f"{sum(one.taken_shards for one in counted)} shards taken, "
        f"load average up to {max((one.load_average for one in counted), default=0):.0f}"
    )


def _longest_gap(fault: Fault, times: list[float]) -> tuple[float, float]:
    """Returns the longest time without an entry, from the fault until the recovery."""
    end = fault.recovered or fault.ledger.entries[-1].at
    points = [fault.applied, *(at for at in times if fault.applied < at < end), end]
    return max(zip(points, points[1:]), key=lambda gap: gap[1] - gap[0])
