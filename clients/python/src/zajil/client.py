"""Client of Zajil's Integration API that repeats requests safely."""

import time
from collections.abc import Iterator, Sequence
from typing import Any, Literal

from zajil import generated as api
from zajil.generated import resources
from zajil.transport import Transport
from zajil.uploads import FileSource, Upload

# Maximum number of changes that one request reads.
MAX_CHANGES = 1_000


class Client(Transport):
    """Client of the Integration API.

    Each POST gets an `Idempotency-Key`, so Zajil carries out a repeated request only once. A request
    that fails raises a `ZajilError`. Uploads and imports issue each warning as a `ZajilWarning`.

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
        super().__init__(url, api_key, retries, max_wait, timeout)
        self.batches = resources.BatchesResource(self)
        self.contacts = resources.ContactsResource(self)
        self.general = resources.GeneralResource(self)
        self.instances = resources.InstancesResource(self)
        self.media = resources.MediaResource(self)
        self.messages = resources.MessagesResource(self)
        self.people = resources.PeopleResource(self)
        self.suppressions = resources.SuppressionsResource(self)
        self.templates = resources.TemplatesResource(self)
        self.webhooks = resources.WebhooksResource(self)
        self.campaigns = self.batches
        self.numbers = self.instances
        self.opt_outs = self.suppressions

    def upload_media(
        self, file: FileSource, *, filename: str | None = None
    ) -> api.Media:
        """Uploads a picture, video, audio or document. Messages name it by its `id`.

        :param file: a path, bytes or a binary stream, at most 100 MB
        :param filename: name that recipients of a document see; by default, the name of the file
        """
        upload = Upload(file)
        query = {"filename": filename or upload.name}
        media: api.Media = self._upload(
            "/media", query, upload, "application/octet-stream", "MediaResponse"
        )
        return media

    def upload_list(
        self,
        batch_id: int,
        file: FileSource,
        *,
        from_row: int = 0,
        worksheet: str | None = None,
        hidden_rows: Literal["skip", "include"] | None = None,
    ) -> api.UploadResult:
        """Uploads a list of recipients to a batch.

        If this fails, call it again with the whole list: Zajil skips rows that it already has.
        To select rows, create the batch with `only`.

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
        upload = Upload(file)
        waits = iter((1, 2, 4, 8, 15, 30, 30, 30))
        while True:
            try:
                uploaded: api.UploadResult = self._upload(
                    path, query, upload, upload.list_type(), "UploadResultResponse"
                )
                return uploaded
            except api.ApiException as error:
                wait = next(waits, None)
                if wait is None or not _is_still_reading(error.data, from_row):
                    raise
                time.sleep(wait)

    def import_contacts(
        self,
        file: FileSource,
        *,
        group_id: int | None = None,
        recipient_column: str | None = None,
        worksheet: str | None = None,
        country: str | None = None,
        hidden_rows: Literal["skip", "include"] | None = None,
        update_names: bool | None = None,
        only: str | Sequence[str] | None = None,
        date_order: api.DateOrder | Literal["day_first", "month_first"] | None = None,
        skip_columns: str | Sequence[str] | None = None,
        consent: str | Sequence[str] | None = None,
    ) -> api.Imported:
        """Creates contacts from a list. `contacts.import_contacts` describes the options."""
        return self._import(
            "/contacts/import",
            file,
            group_id=group_id,
            update_names=update_names,
            recipient_column=recipient_column,
            worksheet=worksheet,
            country=country,
            hidden_rows=hidden_rows,
            only=_as_list(only),
            date_order=date_order,
            skip_columns=_as_list(skip_columns),
            consent=_as_list(consent),
        )

    def import_suppressions(
        self,
        file: FileSource,
        *,
        scope: api.OptOutScope | Literal["all", "marketing"] | None = None,
        reason: str | None = None,
        recipient_column: str | None = None,
        worksheet: str | None = None,
        country: str | None = None,
        hidden_rows: Literal["skip", "include"] | None = None,
        only: str | Sequence[str] | None = None,
        date_order: api.DateOrder | Literal["day_first", "month_first"] | None = None,
    ) -> api.Imported:
        """Creates opt-outs from a list. `suppressions.import_suppressions` describes the options."""
        return self._import(
            "/suppressions/import",
            file,
            scope=scope,
            reason=reason,
            recipient_column=recipient_column,
            worksheet=worksheet,
            country=country,
            hidden_rows=hidden_rows,
            only=_as_list(only),
            date_order=date_order,
        )

    import_opt_outs = import_suppressions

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
            if is_caught_up(page):
                time.sleep(interval)

    def _import(self, path: str, file: FileSource, **query: Any) -> api.Imported:
        upload = Upload(file)
        imported: api.Imported = self._upload(
            path, query, upload, upload.list_type(), "ImportedResponse"
        )
        return imported


def is_caught_up(page: api.Changes) -> bool:
    """After a page that is at least half full, more changes have probably arrived meanwhile."""
    return len(page.changes) < MAX_CHANGES // 2


def _as_list(texts: str | Sequence[str] | None) -> Sequence[str] | None:
    return [texts] if isinstance(texts, str) else texts


def _is_still_reading(failure: Any, from_row: int) -> bool:
    """Whether Zajil is still reading an earlier upload whose connection broke."""
    return (
        isinstance(failure, api.Failure)
        and failure.error_code == api.ErrorCode.ROW_GAP
        and failure.expected_row is not None
        and failure.expected_row >= from_row
    )
