"""Turns a path, bytes or a stream into content that can be sent more than once."""

import io
import os
import re
from pathlib import Path
from typing import BinaryIO, Protocol

# Content types of lists by file extension.
LIST_TYPES = {
    ".csv": "text/csv",
    ".json": "application/x-ndjson",
    ".jsonl": "application/x-ndjson",
    ".ndjson": "application/x-ndjson",
    ".ods": "application/vnd.oasis.opendocument.spreadsheet",
    ".xls": "application/vnd.ms-excel",
    ".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
}

# How lists other than CSV begin. JSON may have a byte order mark, and the zeros of UTF-16.
LIST_BEGINNINGS = {
    ".xlsx": rb"PK\x03\x04",
    ".xls": rb"\xd0\xcf\x11\xe0",
    ".json": rb"[\xef\xbb\xbf\xfe\xff\0\s\[]*[{\]]",
}

# Enough to pass the white space before the first object of a JSON list.
BEGINNING_BYTES = 1_024

# Zajil takes no larger file, and an endless stream must not fill the memory.
MAX_STREAM_BYTES = 100 * 1_024 * 1_024


class Stream(Protocol):
    """A binary stream, such as an open file or the body of a download."""

    def read(self, size: int, /) -> bytes: ...


FileSource = str | os.PathLike[str] | bytes | bytearray | memoryview | Stream


class Upload:
    """Content of a file. A stream is read to its end at once, because a retry needs all of it."""

    def __init__(self, source: FileSource) -> None:
        self._content: Path | bytes
        if isinstance(source, str | os.PathLike):
            source = self._content = Path(source)
        elif isinstance(source, bytes | bytearray | memoryview):
            self._content = bytes(source)
        else:
            self._content = _read_all(source)
        name = getattr(source, "name", None)
        self.name = Path(name).name if isinstance(name, str) else None

    def open(self) -> BinaryIO:
        if isinstance(self._content, Path):
            return self._content.open("rb")
        return io.BytesIO(self._content)

    def list_type(self) -> str:
        """Returns the content type of a list: by its extension, or else by its first bytes."""
        if known := LIST_TYPES.get(Path(self.name or "").suffix.lower()):
            return known
        with self.open() as file:
            beginning = file.read(BEGINNING_BYTES)
        for extension, pattern in LIST_BEGINNINGS.items():
            if re.match(pattern, beginning):
                return LIST_TYPES[extension]
        return LIST_TYPES[".csv"]


def _read_all(stream: Stream) -> bytes:
    content = io.BytesIO()
    while (piece := stream.read(io.DEFAULT_BUFFER_SIZE)) != b"":
        if not isinstance(piece, bytes | bytearray):
            raise TypeError("The stream returns no bytes: open it with the mode 'rb'")
        content.write(piece)
        if content.tell() > MAX_STREAM_BYTES:
            raise ValueError(f"The stream has more than {MAX_STREAM_BYTES:,} bytes")
    return content.getvalue()
