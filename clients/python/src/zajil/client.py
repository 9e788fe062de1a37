"""Client of Zajil's Integration API that repeats requests safely."""

import os
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Literal

import urllib3

from zajil import generated as api
from zajil.generated.rest import RESTResponse

# Content types of recipient lists by file extension. Other extensions count as CSV.
LIST_TYPES = {
    ".json": "application/x-ndjson",
    ".jsonl": "application/x-ndjson",
    ".ndjson": "application/x-ndjson",
    ".ods": "application/vnd.oasis.opendocument.spreadsheet",
    ".xls": "application/vnd.ms-excel",
    ".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
}

# Maximum number of changes that one request reads.
MAX_CHANGES = 1_000


class Retry(urllib3.Retry):
    """Repeats requests that got no response, and those that Zajil asks to repeat."""

    # 409 has a `Retry-After` while the first request with the same key is still running.
    RETRY_AFTER_STATUS_CODES = frozenset({409, 429, 503})


class Client(api.ApiClient):
    """Client of the Integration API.

    Each POST gets an `Idempotency-Key`, so Zajil carries out a repeated request only once. An error
    of the API raises an `ApiException`, whose `data` is a `Failure`. If Zajil cannot be reached, a
    `urllib3.exceptions.HTTPError` is raised.

    :param url: address of the node, such as `https://zajil.example.com`
    :param api_key: begins with `sk_live_`
    :param retries: maximum number of times that a request is repeated
    :param max_wait: maximum delay between two attempts in seconds, even if Zajil asks for more
    :param timeout: seconds to wait for a connection, and for a response
    """

    def __init__(
        self,
        url: str,
        api_key: str,
        *,
        retries: int = 5,
        max_wait: int = 60,
        timeout: float = 30.0,
    ) -> None:
        self._retries = Retry(
            total=retries,
            allowed_methods=None,
            # Repeat these even if they have no `Retry-After`.
            status_forcelist=(408, 429, 502, 503, 504),
            raise_on_status=False,
            backoff_factor=0.5,
            backoff_jitter=0.5,
            backoff_max=max_wait,
            retry_after_max=max_wait,
        )
        self._timeout = timeout
        configuration = api.Configuration(
            host=f"{url.rstrip('/')}/integration/v1",
            api_key={"api_key": api_key},
            retries=self._retries,
        )
        super().__init__(configuration)
        self.batches = api.BatchesApi(self)
        self.contacts = api.ContactsApi(self)
        self.general = api.GeneralApi(self)
        self.instances = api.InstancesApi(self)
        self.media = api.MediaApi(self)
        self.messages = api.MessagesApi(self)
        self.people = api.PeopleApi(self)
        self.suppressions = api.SuppressionsApi(self)
        self.templates = api.TemplatesApi(self)
        self.webhooks = api.WebhooksApi(self)

    def call_api(
        self,
        method: str,
        url: str,
        header_params: dict[str, str] | None = None,
        body: Any = None,
        post_params: Any = None,
        _request_timeout: Any = None,
    ) -> RESTResponse:
        """Sends a request of the generated code. Repeats it if the response is incomplete."""
        headers = dict(header_params or {})
        if method == "POST":
            headers.setdefault("Idempotency-Key", str(uuid.uuid4()))
        retries: urllib3.Retry = self._retries
        while True:
            if isinstance(body, Path):
                response = self._send_file(url, headers, body)
            else:
                response = super().call_api(
                    method,
                    url,
                    headers,
                    body,
                    post_params,
                    _request_timeout or (self._timeout, self._timeout),
                )
            if method == "GET" and "Content-Length" not in response.headers:
                return response  # a long download, which the caller may read in pieces
            try:
                response.read()
                return response
            except urllib3.exceptions.HTTPError as error:
                retries = retries.increment(method, url, error=error)
                retries.sleep()

    def _send_file(self, url: str, headers: dict[str, str], path: Path) -> RESTResponse:
        """Sends a file in small pieces. The timeout applies to each piece."""
        with path.open("rb") as file:
            size = os.fstat(file.fileno()).st_size
            response = self.rest_client.pool_manager.request(
                "POST",
                url,
                body=file,
                headers={**headers, "Content-Length": str(size)},
                timeout=urllib3.Timeout(connect=self._timeout, read=self._timeout),
                preload_content=False,
            )
        return RESTResponse(response)

    def _upload(
        self,
        path: str,
        query: dict[str, Any],
        file: str | os.PathLike[str],
        content_type: str,
        response_type: str,
    ) -> Any:
        """Uploads a file, and returns the `data` of the response."""
        method, url, headers, *_ = self.param_serialize(
            "POST",
            path,
            query_params=[it for it in query.items() if it[1] is not None],
            header_params={"Content-Type": content_type},
            auth_settings=["api_key"],
        )
        response = self.call_api(method, url, headers, Path(file))
        types = {"2XX": response_type, "default": "Failure"}
        answer: api.ApiResponse[Any] = self.response_deserialize(response, types)
        return answer.data.data

    def upload_media(
        self, file: str | os.PathLike[str], *, filename: str | None = None
    ) -> api.Media:
        """Uploads a picture, video, audio or document. Messages name it by its `id`.

        :param file: at most 100 MB
        :param filename: name that recipients of a document see; by default, the name of the file
        """
        query = {"filename": filename or Path(file).name}
        media: api.Media = self._upload(
            "/media", query, file, "application/octet-stream", "MediaResponse"
        )
        return media

    def upload_list(
        self,
        batch_id: int,
        file: str | os.PathLike[str],
        *,
        from_row: int = 0,
        worksheet: str | None = None,
        hidden_rows: Literal["skip", "include"] | None = None,
    ) -> api.UploadResult:
        """Uploads a list of recipients to a batch.

        If this fails, call it again with the same arguments: Zajil skips rows that it already has.

        :param file: CSV, JSON or a workbook, at most 64 MiB
        :param from_row: for a second list of the same batch, the `rows_received` of the first one
        :param worksheet: name of the worksheet, if several have rows
        :param hidden_rows: what to do with the rows that a worksheet hides; `skip` by default
        """
        path = f"/batches/{batch_id}/recipients"
        query = {
            "from_row": from_row,
            "worksheet": worksheet,
            "hidden_rows": hidden_rows,
        }
        content_type = LIST_TYPES.get(Path(file).suffix.lower(), "text/csv")
        waits = iter((1, 2, 4, 8, 15, 30, 30, 30))
        while True:
            try:
                uploaded: api.UploadResult = self._upload(
                    path, query, file, content_type, "UploadResultResponse"
                )
                return uploaded
            except api.ApiException as error:
                wait = next(waits, None)
                if wait is None or not _is_still_reading(error.data, from_row):
                    raise
                time.sleep(wait)

    def follow_changes(
        self,
        after: str | None = None,
        *,
        types: str | None = None,
        interval: float = 10.0,
    ) -> Iterator[api.Changes]:
        """Yields pages of new changes, without an end. A page may be empty.

        Store the `next_cursor` of a page when you have processed its changes, and pass it as `after`
        when your program starts again. Then no change is lost, but some may arrive twice.

        :param after: without it, the changes begin seven days ago
        :param types: kinds of changes, with commas between them; by default `message.status`
        :param interval: seconds between two requests while little happens
        """
        while True:
            page = self.messages.list_changes(
                after=after, limit=MAX_CHANGES, types=types
            ).data
            yield page
            after = page.next_cursor or after
            # After a page that is at least half full, request the next one at once: more changes
            # have probably arrived meanwhile.
            if len(page.changes) < MAX_CHANGES // 2:
                time.sleep(interval)


def _is_still_reading(failure: Any, from_row: int) -> bool:
    """Whether Zajil is still reading an earlier upload whose connection broke."""
    return (
        isinstance(failure, api.Failure)
        and failure.error_code == api.ErrorCode.ROW_GAP
        and failure.expected_row is not None
        and failure.expected_row >= from_row
    )
