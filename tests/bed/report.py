"""Prints the figures and the violations of each fault. Exits with 1 if there is any violation.

usage: report.py FOLDER
"""

import sys
from collections import Counter
from pathlib import Path

from fault import faults_of
from figures import describe
from ledger import Accepted, Campaign, Ledger, Listed, ListedContact, Sent, Stop
from violation import KINDS, Violation
from violations import find_violations

# Violations that are printed for each fault.
MAX_PRINTED = 10


def report(ledger: Ledger) -> bool:
    """Returns whether the run has passed."""
    faults, violations, failed = faults_of(ledger), find_violations(ledger), 0
    for fault in faults:
        recovery = f"{fault.recovered - fault.healed:.0f} s later" if fault.recovered else "never"
        duration = fault.healed - fault.applied
        print(f"\n{fault.name}: healed after {duration:.0f} s, recovered {recovery}")
        for line in describe(fault, ledger):
            print(f"  {line}")
        # What only the final list shows cannot be blamed on one fault.
        end = min([fault.end, *(message.at for message in ledger.of(Listed)[:1])])
        own = [violation for violation in violations if fault.begin <= violation.at < end]
        _print_violations(own)
        failed += bool(own)

    print(
        f"\nthe whole run: {len(ledger.of(Sent))} messages sent, {len(ledger.of(Accepted))} single "
        f"messages, {len(ledger.of(Campaign))} campaigns, {len(ledger.of(Stop))} STOPs, "
        f"{len(ledger.of(ListedContact))} contacts"
    )
    print(f"  statuses: {dict(Counter(message.status for message in ledger.of(Listed)))}")
    _print_violations(violations)
    has_passed = bool(faults) and not violations
    # ./test counts the tests in a line of this form.
    verdict = "ok" if has_passed else "FAILED"
    print(f"\ntest result: {verdict}. {len(faults) - failed} passed; {failed} failed; 0 ignored")
    return has_passed


def _print_violations(violations: list[Violation]) -> None:
    counts = Counter(violation.kind for violation in violations)
    print("  violations:", ", ".join(f"{counts[kind]} {kind}" for kind in KINDS))
    for violation in violations[:MAX_PRINTED]:
        print(f"    {violation.kind}: {violation.text}")


if __name__ == "__main__":
    sys.exit(0 if report(Ledger.read(Path(sys.argv[1]))) else 1)
