"""The generated client still serves programs and nodes of released versions."""

import inspect
import json
from operator import attrgetter
from pathlib import Path

import pytest

from zajil.generated import api, models

pytestmark = pytest.mark.parametrize(
    "version", ["0.2", "0.3", "0.4", "0.5", "0.6", "0.7"]
)


def released_names(version: str, kind: str) -> dict[str, list[str]]:
    file = Path(__file__).with_name(f"released-{version}.json")
    names: dict[str, list[str]] = json.loads(file.read_text())[kind]
    return names


def test_arguments_keep_their_positions(version: str) -> None:
    for method, released in released_names(version, "arguments").items():
        _, *arguments = inspect.signature(attrgetter(method)(api)).parameters
        assert arguments[: len(released)] == released, method


def test_added_fields_are_optional(version: str) -> None:
    for model, released in released_names(version, "required").items():
        fields = getattr(models, model).model_fields
        required = {name for name, field in fields.items() if field.is_required()}
        assert required <= set(released), model
