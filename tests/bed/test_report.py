"""Plants each kind of error in a clean ledger, and expects the report to find it."""

import contextlib
import io
import unittest
from dataclasses import replace

from fault import faults_of
from figures import describe
from ledger import (
    Accepted,
    Aside,
    Campaign,
    Complete,
    ContactChange,
    ContactCount,
    Control,
    Entry,
    Event,
    Ledger,
    Listed,
    ListedContact,
    Mark,
    Refused,
    Request,
    Sent,
    Stop,
    Unready,
    Unseen,
)
from plan import LONG, MEMBER, NUMBERS, SINGLE, STAMP, group_field
from report import report
from violation import LOST, OTHER, PAST_BARRIER, TWICE
from violations import find_violations

CUT = "node_cut_from_nodes"
END = 300


def sent(at: float, person: str, tag: str) -> Sent:
    return Sent(at, 1, NUMBERS[0], person, tag)


def listed(message_id: int, person: str, status: str, campaign: int | None) -> Listed:
    return Listed(END, message_id, person, status, campaign, "n0")


RECOVERED = Mark(160, CUT, "recovered")
SINGLE_SENT, SINGLE_LISTED = sent(111, "s", SINGLE), listed(1, "s", "delivered", None)
FIRST_ROW, STOPPED_ROW = listed(2, "a", "delivered", 1), listed(3, "b", "suppressed", 1)
LAST_ROW = listed(4, "c", "cancelled", 1)
PAUSED_ROW, CANCELLED_ROW = listed(6, "p2", "cancelled", 2), listed(8, "c2", "cancelled", 3)
PAUSE = Control(101, "pause", "paused", stored_at=106)
SERVED = Request(140, "single", False, 1, 201, 0.1)
LATE_EVENT = Event(141, "message.delivered", "1")
ASIDE = Aside(114, 3)
SERVING_NUMBERS = [Sent(135, 1, number, number, SINGLE) for number in NUMBERS]

GROUP = group_field(1)
IMPORT = ContactChange(95, "import", ["x", "y"], {STAMP: "old", GROUP: MEMBER}, True)
UPDATE = ContactChange(118, "update", ["x"], {STAMP: "new"}, True)
REMOVAL = ContactChange(96, "remove", ["y"], {GROUP: ""}, True)
UPDATED = ListedContact(END, "x", {STAMP: "new", GROUP: MEMBER})
REMOVED = ListedContact(END, "y", {STAMP: "old"})
SIZE, TOTAL = ContactCount(END, 1, 1, ["x"]), ContactCount(END, None, 2, ["x", "y"])

CLEAN: list[Entry] = [
    *(Mark(100, CUT, "begin"), Mark(100, CUT, "applied"), Mark(145, CUT, "healed"), RECOVERED),
    *(Accepted(110, "s"), SINGLE_SENT, SINGLE_LISTED, LATE_EVENT),
    *(Campaign(1, 1, LONG, 3), sent(90, "a", LONG), FIRST_ROW, STOPPED_ROW, LAST_ROW),
    *(Stop(105, "b"), Event(120, "recipient.opted_out", "b")),
    *(Campaign(2, 2, "paused", 2), PAUSE, sent(108, "p1", "paused")),
    *(listed(5, "p1", "delivered", 2), PAUSED_ROW),
    *(Campaign(3, 3, "cancelled", 2), Control(101, "cancel", "cancelled", stored_at=102)),
    *(sent(99, "c1", "cancelled"), listed(7, "c1", "delivered", 3), CANCELLED_ROW),
    *(Event(120, "message.delivered", subject) for subject in "234568"),
    Event(121, "message.delivered", "7"),
    *(Request(112, "single", False, 2, 503, 1), SERVED),
    *(Unready(115, 3), Request(140, "receipt", True, 3, 503, 1)),
    *(ASIDE, *SERVING_NUMBERS, Complete(END)),
    *(IMPORT, REMOVAL, replace(UPDATE, at=103, is_confirmed=False), UPDATE),
    *(UPDATED, REMOVED, SIZE, TOTAL),
]


def changed(without: Entry | None, *added: Entry) -> Ledger:
    return Ledger([*(entry for entry in CLEAN if entry != without), *added])


class ReportTest(unittest.TestCase):
    def assert_finds(self, kind: str, without: Entry | None, *added: Entry) -> None:
        ledger = changed(without, *added)
        self.assertIn(kind, [violation.kind for violation in find_violations(ledger)])
        with contextlib.redirect_stdout(io.StringIO()):
            self.assertFalse(report(ledger))

    def test_clean_ledger_passes(self) -> None:
        self.assertEqual(find_violations(changed(None)), [])
        with contextlib.redirect_stdout(io.StringIO()):
            self.assertTrue(report(changed(None)))

    def test_lost_messages_are_found(self) -> None:
        self.assert_finds(LOST, SINGLE_SENT)
        self.assert_finds(LOST, SINGLE_LISTED)
        self.assert_finds(LOST, LAST_ROW)
        self.assert_finds(LOST, LAST_ROW, replace(LAST_ROW, status="pending"))
        self.assert_finds(LOST, LAST_ROW, replace(LAST_ROW, status="suppressed"))
        self.assert_finds(LOST, LAST_ROW, replace(LAST_ROW, person="0"))
        self.assert_finds(LOST, LATE_EVENT)
        self.assert_finds(LOST, Complete(END))

    def test_repeated_messages_are_found(self) -> None:
        self.assert_finds(TWICE, None, replace(SINGLE_SENT, at=130))
        self.assert_finds(TWICE, None, replace(SINGLE_LISTED, id=9))
        self.assert_finds(TWICE, None, replace(LAST_ROW, id=9))

    def test_messages_past_each_barrier_are_found(self) -> None:
        self.assert_finds(PAST_BARRIER, None, sent(117.1, "b", LONG))
        self.assert_finds(PAST_BARRIER, None, sent(113.1, "p2", "paused"))
        self.assert_finds(PAST_BARRIER, None, sent(113.1, "c2", "cancelled"))

    def test_message_within_the_limit_passes(self) -> None:
        delivered = replace(STOPPED_ROW, status="delivered")
        self.assertEqual(find_violations(changed(STOPPED_ROW, delivered, sent(116, "b", LONG))), [])

    def test_lack_of_progress_is_found(self) -> None:
        self.assert_finds(OTHER, RECOVERED)
        self.assert_finds(OTHER, SERVED, replace(SERVED, status=503))
        self.assert_finds(OTHER, SERVED, replace(SERVED, took=6))
        self.assert_finds(OTHER, LATE_EVENT, replace(LATE_EVENT, at=146))
        self.assert_finds(OTHER, None, Refused(120, "/batches", ""))

    def test_silent_number_is_found(self) -> None:
        self.assert_finds(OTHER, SERVING_NUMBERS[5])

    def test_one_node_must_step_aside(self) -> None:
        self.assert_finds(OTHER, ASIDE)
        self.assert_finds(OTHER, None, replace(ASIDE, node=2))

    def test_fault_without_a_pause_proves_nothing(self) -> None:
        self.assert_finds(OTHER, PAUSE)

    def test_exceeded_cap_is_found(self) -> None:
        self.assert_finds(OTHER, None, *(sent(120, "a", f"short{n}") for n in range(3)))

    def test_lost_changes_of_contacts_are_found(self) -> None:
        self.assert_finds(LOST, UPDATED, replace(UPDATED, fields=IMPORT.fields))
        self.assert_finds(LOST, UPDATED, replace(UPDATED, fields=UPDATE.fields))
        self.assert_finds(LOST, REMOVED, replace(REMOVED, fields=IMPORT.fields))
        self.assert_finds(LOST, REMOVED)
        self.assert_finds(LOST, None, Unseen(120, 1, ["x"]))
        self.assert_finds(LOST, TOTAL)

    def test_interrupted_change_may_take_effect_or_not(self) -> None:
        interrupted = ContactChange(104, "update", ["x"], {STAMP: "late"}, False)
        late = replace(UPDATED, fields=UPDATED.fields | interrupted.fields)
        self.assertEqual(find_violations(changed(None, interrupted)), [])
        self.assertEqual(find_violations(changed(UPDATED, interrupted, late)), [])
        self.assert_finds(LOST, UPDATED, replace(interrupted, people=["y"]), late)

    def test_change_without_a_request_is_found(self) -> None:
        fields = {**REMOVED.fields, group_field(2): MEMBER}
        self.assert_finds(OTHER, REMOVED, replace(REMOVED, fields=fields))

    def test_wrong_counts_and_lists_are_found(self) -> None:
        self.assert_finds(OTHER, TOTAL, replace(TOTAL, size=3))
        self.assert_finds(OTHER, SIZE, replace(SIZE, size=0))
        self.assert_finds(OTHER, SIZE, replace(SIZE, people=["y"]))
        self.assert_finds(TWICE, TOTAL, replace(TOTAL, people=["x", "y", "y"]))

    def test_fault_without_a_change_of_contacts_proves_nothing(self) -> None:
        self.assert_finds(OTHER, UPDATE, replace(UPDATE, at=99))

    def test_figures_count_from_the_fault(self) -> None:
        ledger = changed(None)
        figures = "\n".join(describe(faults_of(ledger)[0], ledger))
        self.assertIn("after 5.0 s: 1 messages were sent past it, the last after 7.0 s", figures)
        self.assertIn("requests: the remaining nodes take all after 12.0 s; 1 of 2 failed", figures)
        self.assertIn("callbacks: the remaining nodes take all after 0.0 s; 1 of 1 failed", figures)
        self.assertIn("webhooks: the longest gap, 20.0 s, ends after 20.0 s", figures)
        self.assertIn("ends after 60.0 s; 1 changes confirmed, 1 interrupted", figures)


if __name__ == "__main__":
    unittest.main()
