"""Fixtures of all tests."""

import time

import pytest


@pytest.fixture
def waits(monkeypatch):
    """Replaces `time.sleep`. Returns the list of the delays in seconds."""
    waits = []
    monkeypatch.setattr(time, "sleep", waits.append)
    return waits
