"""Builds the body of a request from keyword arguments, for the generated methods."""

import inspect
from collections.abc import Callable
from typing import Any

from pydantic import BaseModel


def call_with_fields[Result](
    method: Callable[..., Result],
    model: type[BaseModel],
    args: tuple[Any, ...],
    kwargs: dict[str, Any],
) -> Result:
    """Calls `method`. Unless it is given a body, the keywords that it lacks become a `model`."""
    names = list(inspect.signature(method).parameters)
    # A text is no body of a request: messages with buttons have a field `body`.
    if "body" in names[: len(args)] or not isinstance(kwargs.get("body", ""), str):
        return method(*args, **kwargs)
    own = {name: it for name, it in kwargs.items() if name in names and name != "body"}
    fields = {name: it for name, it in kwargs.items() if name not in own}
    return method(*args, body=model(**fields), **own)


def renamed(kwargs: dict[str, Any], names: dict[str, str]) -> dict[str, Any]:
    """Replaces the manual's names, such as `number`, with those of the API."""
    for name in kwargs:
        if names.get(name) in kwargs:
            raise TypeError(f"{name} and {names[name]} mean the same: give only one")
    return {names.get(name, name): it for name, it in kwargs.items()}
