"""Compares the contacts, groups and counts at the end with the changes in a ledger."""

from collections import Counter, defaultdict
from collections.abc import Iterator

from ledger import ContactChange, ContactCount, Ledger, ListedContact, Unseen
from plan import MEMBER, group_field
from violation import LOST, OTHER, TWICE, Violation


def contact_violations(ledger: Ledger) -> Iterator[Violation]:
    for unseen in ledger.of(Unseen):
        text = f"after an import, group {unseen.group} lacks {unseen.people}"
        yield Violation(unseen.at, LOST, text)
    if not any(count.group is None for count in ledger.of(ContactCount)):
        yield Violation(ledger.entries[-1].at, LOST, "the contacts could not be listed")
        return
    yield from _wrong_fields(ledger)
    yield from _wrong_counts(ledger)


def _wrong_fields(ledger: Ledger) -> Iterator[Violation]:
    """A field has the value of its last confirmed change, or that of an interrupted request. Such
    a request may take effect much later, for example when a frozen node wakes up."""
    confirmed: dict[tuple[str, str], ContactChange] = {}
    uncertain: dict[tuple[str, str], set[str]] = defaultdict(set)
    for change in ledger.of(ContactChange):
        for person in change.people:
            for field, value in change.fields.items():
                if change.is_confirmed:
                    confirmed[person, field] = change
                else:
                    uncertain[person, field].add(value)
    found = {
        (contact.person, field): value
        for contact in ledger.of(ListedContact)
        for field, value in contact.fields.items()
    }
    for person, field in sorted(confirmed.keys() | found.keys()):
        last, value = confirmed.get((person, field)), found.get((person, field), "")
        expected = last.fields[field] if last else ""
        if value == expected or value in uncertain[person, field]:
            continue
        text = f"{field} of the contact {person} is {value!r}"
        if last:
            yield Violation(last.at, LOST, f"{text}, but {expected!r} was confirmed ({last.verb})")
        else:
            yield Violation(ledger.entries[-1].at, OTHER, f"{text}, which nobody has asked for")


def _wrong_counts(ledger: Ledger) -> Iterator[Violation]:
    """Whatever an interrupted request has done, the counts and the lists must agree."""
    groups: dict[str, list[str]] = defaultdict(list)
    contacts = ledger.of(ListedContact)
    for contact in contacts:
        for field, value in contact.fields.items():
            if value == MEMBER:
                groups[field].append(contact.person)
    for count in ledger.of(ContactCount):
        name, people = "the account", [contact.person for contact in contacts]
        if count.group is not None:
            name = group_field(count.group)
            people = groups[name]
        if count.size != len(people):
            text = f"{name} counts {count.size} contacts, but has {len(people)}"
            yield Violation(count.at, OTHER, text)
        if differing := sorted(set(people) ^ set(count.people)):
            text = f"the list of {name} and the contacts disagree about {differing}"
            yield Violation(count.at, OTHER, text)
        for person, times in Counter(count.people).items():
            if times > 1:
                yield Violation(count.at, TWICE, f"{name} lists {person} {times} times")
