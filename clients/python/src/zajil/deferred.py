"""Loads models and builds validators at their first use. All of them would take seconds."""

import functools
import importlib
from collections.abc import Callable
from typing import Any, cast

import pydantic


def import_on_use(package: dict[str, Any], modules: dict[str, str]) -> None:
    """Lets a package, given as its globals, import each name from its module when it is used."""

    def load(name: str) -> Any:
        if name not in modules:
            raise AttributeError(
                f"module {package['__name__']!r} has no attribute {name!r}"
            )
        package[name] = getattr(importlib.import_module(modules[name]), name)
        return package[name]

    public = [name for name in package if not name.startswith("_")]
    package.setdefault("__all__", [*public, *modules])
    package.update(__getattr__=load, __dir__=lambda: sorted({*package, *modules}))


def validate_call[Method: Callable[..., Any]](method: Method) -> Method:
    validated = functools.cache(lambda: pydantic.validate_call(method))

    @functools.wraps(method)
    def call(*args: Any, **kwargs: Any) -> Any:
        return validated()(*args, **kwargs)

    return cast(Method, call)
