"""Divides a ledger into the periods of its faults."""

import math
from dataclasses import dataclass

from ledger import Ledger, Mark, Request, Unready


@dataclass(frozen=True)
class Fault:
    name: str
    begin: float
    applied: float
    healed: float
    # It is None if the cluster has not recovered.
    recovered: float | None
    # When the next fault begins.
    end: float
    # The entries from `begin` to `end`.
    ledger: Ledger

    def requests_to_remaining_nodes(self) -> list[Request]:
        """Returns the requests during the fault, apart from those to nodes that became unready."""
        during = self.ledger.between(self.applied, self.healed)
        unready = {entry.node for entry in during.of(Unready)}
        return [request for request in during.of(Request) if request.node not in unready]


def faults_of(ledger: Ledger) -> list[Fault]:
    begins = [mark for mark in ledger.of(Mark) if mark.stage == "begin"]
    faults = []
    for begin, end in zip(begins, [*(mark.at for mark in begins[1:]), math.inf]):
        own = ledger.between(begin.at, end)
        stages = {mark.stage: mark.at for mark in own.of(Mark)}
        applied = stages.get("applied", begin.at)
        healed, recovered = stages.get("healed", applied), stages.get("recovered")
        faults.append(Fault(begin.fault, begin.at, applied, healed, recovered, end, own))
    return faults
