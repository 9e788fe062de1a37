"""The generated client still serves programs and nodes of version 0.2."""

import inspect
import json
from operator import attrgetter
from pathlib import Path

from zajil.generated import api, models

RELEASED = json.loads(Path(__file__).with_name("released-0.2.json").read_text())


def test_arguments_keep_their_positions() -> None:
    for method, released in RELEASED["arguments"].items():
        _, *arguments = inspect.signature(attrgetter(method)(api)).parameters
        assert arguments[: len(released)] == released, method


def test_added_fields_are_optional() -> None:
    for model, released in RELEASED["required"].items():
        fields = getattr(models, model).model_fields
        required = {name for name, field in fields.items() if field.is_required()}
        assert required <= set(released), model
