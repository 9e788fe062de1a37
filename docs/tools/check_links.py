"""Checks the book in a folder: links lead to files and headings, and no page needs a network."""

import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    def __init__(self, file: Path) -> None:
        super().__init__()
        self.anchors = {""}
        self.links: list[str] = []
        # Pictures, scripts and styles, which the browser loads with the page.
        self.resources: list[str] = []
        self.feed(file.read_text())

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = {name: value for name, value in attrs if value}
        self.anchors.add(values.get("id", ""))
        if url := values.get("href") or values.get("src"):
            (self.links if tag == "a" else self.resources).append(url)


def exists(url: str, file: Path, pages: dict[Path, Page]) -> bool:
    parts = urlsplit(url)
    target = (file.parent / unquote(parts.path)).resolve() if parts.path else file
    if target in pages:
        return unquote(parts.fragment) in pages[target].anchors
    return not parts.netloc and target.is_file()


def main() -> None:
    book = Path(sys.argv[1]).resolve()
    # The page for wrong addresses has links that begin at the root of a web server.
    pages = {file: Page(file) for file in book.rglob("*.html") if file.name != "404.html"}
    faults = [
        f"{file.relative_to(book)}: {url} is not in the book"
        for file, page in sorted(pages.items())
        for url in page.resources + [link for link in page.links if not urlsplit(link).netloc]
        if not exists(url, file, pages)
    ]
    if faults:
        sys.exit("\n".join(faults))


if __name__ == "__main__":
    main()
