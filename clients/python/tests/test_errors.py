"""Every failed request is a `ZajilError`."""

import pickle
import socket

import pytest
from fake_zajil import BROKEN_DOWNLOAD, CUT, LOST, FakeZajil, failure
from urllib3.exceptions import MaxRetryError, ProtocolError, ReadTimeoutError

from zajil import ApiException, Client, NoResponseError, ZajilError
from zajil.generated.exceptions import UnprocessableEntityException

WRONG = (
    422,
    failure("validation", errors={"a": ["No."], "b": ["Too long."]}),
    {"x-request-id": "9a4e"},
)


def error_of(answer):
    with FakeZajil(answer) as zajil, pytest.raises(ZajilError) as error:
        Client(zajil.url, "sk_live_test", retries=0).general.get_me()
    return error.value


def facts(error):
    return error.status, error.error_code, error.errors, error.request_id


def test_refusal_has_its_facts_and_one_line():
    error = error_of(WRONG)

    assert isinstance(error, UnprocessableEntityException)
    assert facts(error) == (422, "validation", WRONG[1]["errors"], "9a4e")
    assert str(error) == "No. b: Too long. (status 422, validation, request 9a4e)"


def test_unlisted_status_has_its_error_code():
    assert error_of((507, failure("later_code"))).error_code == "later_code"


def test_refusal_of_a_proxy_has_no_error_code():
    error = error_of((502, "<html>"))

    assert facts(error) == (502, None, {}, None)
    assert str(error) == "Bad Gateway (status 502)"


@pytest.mark.parametrize(
    ("answer", "cause"),
    [(LOST, MaxRetryError), (CUT, MaxRetryError), (BROKEN_DOWNLOAD, ProtocolError)],
)
def test_broken_connection_keeps_the_class_of_urllib3(answer, cause):
    error = error_of(answer)

    assert isinstance(error, NoResponseError)
    assert isinstance(error, cause)
    assert not isinstance(error, ApiException)
    assert facts(error) == (None, None, {}, None)


def test_timeout_is_named_in_the_message():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with pytest.raises(ZajilError, match="^No complete .* timed out") as error:
            Client(url, "sk_live_test", retries=0, timeout=0.05).general.get_me()

    assert isinstance(error.value.reason, ReadTimeoutError)


@pytest.mark.parametrize("answer", [WRONG, LOST])
def test_error_can_be_pickled(answer):
    error = error_of(answer)

    assert str(pickle.loads(pickle.dumps(error))) == str(error)
