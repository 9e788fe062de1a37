"""Errors of requests. The generated `ApiException` derives from `ZajilError`, too."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from urllib3.exceptions import HTTPError


class ZajilWarning(UserWarning):
    """Zajil has carried out an upload or an import, and points out something about the file."""


class ZajilError(Exception):
    """A request failed: Zajil or a proxy refused it, or no response arrived."""

    status: int | None = None
    reason: Any = None
    headers: Mapping[str, str] | None = None
    data: Any = None

    @property
    def error_code(self) -> str | None:
        """Stable code for programs, such as `validation`. `None` unless Zajil answered."""
        code = getattr(self.data, "error_code", None)
        return code.value if code else None

    @property
    def errors(self) -> dict[str, list[str]]:
        """Error messages by the path of the field."""
        return getattr(self.data, "errors", None) or {}

    @property
    def request_id(self) -> str | None:
        """The `X-Request-Id` of the response."""
        return self.headers.get("X-Request-Id") if self.headers else None

    def __str__(self) -> str:
        message = str(getattr(self.data, "message", self.reason))
        for field, texts in self.errors.items():
            message += "".join(f" {field}: {it}" for it in texts if it not in message)
        request = self.request_id and f"request {self.request_id}"
        facts = filter(None, (f"status {self.status}", self.error_code, request))
        return f"{message} ({', '.join(facts)})"


class NoResponseError(ZajilError, HTTPError):
    """The connection failed or timed out. Zajil may have carried out the request."""

    def __init__(self, cause: HTTPError) -> None:
        vars(self).update(vars(cause))
        self.args = cause.args
        self._cause = cause

    def __str__(self) -> str:
        return f"No complete response from Zajil: {self.reason or self._cause}"

    def __reduce__(self) -> tuple[Any, ...]:
        # Task queues pickle errors, and cannot import the class that `_no_response` creates.
        return _no_response, (self._cause,)


@contextmanager
def connection_errors() -> Iterator[None]:
    """Raises each error of urllib3 as a `NoResponseError`."""
    try:
        yield
    except HTTPError as error:
        raise _no_response(error) from error


def _no_response(cause: HTTPError) -> NoResponseError:
    # The error also has the class of its cause, because programs catch those of urllib3.
    both = type(NoResponseError.__name__, (NoResponseError, type(cause)), {})
    error: NoResponseError = both(cause)
    return error
