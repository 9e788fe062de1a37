"""Uploads from bytes and streams."""

import io
from types import SimpleNamespace

import pytest
from fake_zajil import CUT, LOST, UPLOADED, FakeZajil, failure

from zajil import Client, ZajilWarning, uploads
from zajil.uploads import Upload


def pipe(content):
    """Returns a stream that cannot seek, and returns less than it is asked for."""
    stream = io.BytesIO(content)
    return SimpleNamespace(read=lambda _: stream.read(2))


@pytest.mark.parametrize("source", [bytes, bytearray, memoryview, io.BytesIO, pipe])
def test_each_attempt_sends_the_whole_content(waits, source):
    reading = 409, failure("row_gap", expected_row=1)
    with FakeZajil(LOST, CUT, (503, {}), reading, (200, UPLOADED)) as zajil:
        Client(zajil.url, "sk_live_test").upload_list(7, source(b"a,b\n\xff"))

    assert [request.body for request in zajil.requests] == [b"a,b\n\xff"] * 5


def test_open_file_keeps_its_name_and_stays_open(tmp_path):
    (tmp_path / "menu.pdf").write_bytes(b"--%PDF")
    with open(tmp_path / "menu.pdf", "rb") as file:
        file.seek(2)
        upload = Upload(file)
        assert not file.closed

    assert (upload.name, upload.open().read()) == ("menu.pdf", b"%PDF")


@pytest.mark.parametrize(
    ("content", "ending"),
    [
        (b"[Mobile],name", "csv"),
        (b'{"recipient": "1"}', "json"),
        ("[\n {}]".encode("utf-16"), "json"),
        (b"PK\x03\x04", "sheet"),
        (b"\xd0\xcf\x11\xe0", "excel"),
    ],
)
def test_first_bytes_give_the_type_of_a_list(content, ending):
    assert Upload(content).list_type().endswith(ending)


def test_text_stream_is_refused():
    with pytest.raises(TypeError, match="'rb'"):
        Upload(io.StringIO("a,b"))


def test_stream_has_an_upper_bound(monkeypatch):
    monkeypatch.setattr(uploads, "MAX_STREAM_BYTES", 4)

    assert Upload(pipe(b"1234")).open().read() == b"1234"
    with pytest.raises(ValueError, match="more than 4 bytes"):
        Upload(pipe(b"12345"))


def test_upload_issues_its_warnings():
    with FakeZajil((200, {**UPLOADED, "warnings": ["Look."]})) as zajil:
        client = Client(zajil.url, "sk_live_test")
        with pytest.warns(ZajilWarning, match="Look"):
            assert client.upload_list(7, b"a,b").taken == 2


@pytest.mark.parametrize("method", ["import_contacts", "import_suppressions"])
@pytest.mark.parametrize(
    ("only", "query"),
    [("A&B=No", "only=A%26B%3DNo"), (["A=1", "B="], "only=A%3D1&only=B%3D")],
)
def test_import_sends_each_condition(method, only, query):
    data = {"rows": 1, "added": 1, "existing": 0, "refused": 0, "first_refusals": []}
    with FakeZajil((200, {"success": True, "data": data})) as zajil:
        getattr(Client(zajil.url, "sk_live_test"), method)(b"a,b", only=only)

    assert zajil.requests[0].path.endswith(f"?{query}")
