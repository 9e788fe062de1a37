"""Iterators read all pages of a list."""

from fake_zajil import CUT, FakeZajil, contacts

from zajil import Client


def test_iterator_keeps_its_filter_and_passes_empty_pages(waits):
    pages = contacts([3, 2], "b"), CUT, contacts([], "c"), contacts([1])
    with FakeZajil(*pages) as zajil:
        found = Client(zajil.url, "sk_live_test").contacts.iter_contacts(
            search="x", cursor="a"
        )
        assert [contact.id for contact in found] == [3, 2, 1]

    queries = [request.path.split("?")[1] for request in zajil.requests]
    assert queries == [f"cursor={cursor}&search=x" for cursor in "abbc"]


def test_page_is_requested_only_when_needed():
    with FakeZajil(contacts([2], "b"), contacts([1])) as zajil:
        assert next(Client(zajil.url, "sk_live_test").contacts.iter_contacts()).id == 2

    assert len(zajil.requests) == 1
