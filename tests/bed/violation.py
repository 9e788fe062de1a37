"""A broken promise, and its kinds."""

from dataclasses import dataclass

LOST, TWICE, PAST_BARRIER, OTHER = KINDS = ("lost", "twice", "past a barrier", "other")


@dataclass(frozen=True)
class Violation:
    # Decides which fault is blamed.
    at: float
    kind: str
    text: str
