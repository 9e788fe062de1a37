"""Checks that links lead to files and headings. Usage: check_links.py [BOOK]

People read the documents in two forms, and a link can be broken in only one of them. So this script
checks all Markdown files of the repository, as GitHub shows them. If the folder of the built book
is given, the script also checks its HTML pages, which must be readable without a network.
It also checks the pages that the code names, in comments, help texts, settings files and alerts.
"""

import os
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parents[2]

# Folders that builds, package managers and nodes create in a checkout.
GENERATED = {"target", "node_modules", "zajil-data"}

# The target of `[text](target)`, or that of a line `[name]: target`.
MARKDOWN_LINK = re.compile(r"\]\(([^)]*)\)|^\[.*?\]: (.*)")

# Code names a page of the manual by its path from the root of the repository.
CODE_SUFFIXES = (".html", ".rs", ".toml", ".yaml", ".yml")
PAGE_IN_CODE = re.compile(r"\bdocs/[\w/-]+\.md(?:#[\w-]+)?")

# The reference of the API has such an anchor before the table of an object's fields.
HTML_ANCHOR = re.compile(r'<a id="([^"]+)">')


@dataclass
class Page:
    anchors: set[str] = field(default_factory=set)
    # Links that must lead to a file here. Links to other sites are not among them.
    links: list[str] = field(default_factory=list)

    def add_link(self, url: str) -> None:
        if not urlsplit(url).netloc:
            self.links.append(url)


def lines_outside_code(file: Path) -> Iterator[str]:
    is_code = False
    for line in file.read_text().splitlines():
        if line.lstrip().startswith("```"):
            is_code = not is_code
        elif not is_code:
            yield line


def read_markdown(file: Path) -> Page:
    page = Page()
    for line in lines_outside_code(file):
        if line.startswith("#"):
            # This is how GitHub forms the anchor of a heading.
            heading = re.sub(r"[^\w -]", "", line.lstrip("#").strip())
            page.anchors.add(heading.replace(" ", "-").lower())
        page.anchors.update(HTML_ANCHOR.findall(line))
        for inline, defined in MARKDOWN_LINK.findall(line):
            page.add_link(inline or defined)
    return page


def read_code(file: Path) -> Page:
    root = os.path.relpath(ROOT, file.parent)
    return Page(links=[f"{root}/{path}" for path in PAGE_IN_CODE.findall(file.read_text())])


class HtmlReader(HTMLParser):
    def __init__(self, file: Path) -> None:
        super().__init__()
        self.page = Page()
        self.feed(file.read_text())

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = {name: value for name, value in attrs if value}
        if "id" in values:
            self.page.anchors.add(values["id"])
        if url := values.get("href") or values.get("src"):
            if tag == "a":
                self.page.add_link(url)
            else:
                # The browser loads pictures, scripts and styles with the page, so the book must
                # contain them.
                self.page.links.append(url)


def repository_pages() -> dict[Path, Page]:
    pages: dict[Path, Page] = {}
    for folder, folders, names in os.walk(ROOT):
        folders[:] = [name for name in folders if name[0] != "." and name not in GENERATED]
        for file in (Path(folder, name) for name in names):
            if file.suffix == ".md":
                pages[file] = read_markdown(file)
            elif file.suffix in CODE_SUFFIXES:
                pages[file] = read_code(file)
    return pages


def book_pages(book: Path) -> dict[Path, Page]:
    # The page for wrong addresses has links that begin at the root of a web server.
    files = (file for file in book.rglob("*.html") if file.name != "404.html")
    return {file: HtmlReader(file).page for file in files}


def broken_links(pages: dict[Path, Page], may_be_folder: bool) -> Iterator[tuple[Path, str]]:
    for file, page in sorted(pages.items()):
        for url in page.links:
            parts = urlsplit(url)
            target = (file.parent / unquote(parts.path)).resolve() if parts.path else file
            if parts.fragment:
                exists = target in pages and unquote(parts.fragment) in pages[target].anchors
            else:
                exists = target.is_file() or (may_be_folder and target.is_dir())
            if parts.netloc or not exists:
                yield file, url


def main() -> None:
    faults = [
        f"{file.relative_to(ROOT)}: {url} leads to no file or heading"
        for file, url in broken_links(repository_pages(), may_be_folder=True)
    ]
    for book in (Path(folder).resolve() for folder in sys.argv[1:]):
        faults += [
            f"book, {file.relative_to(book)}: {url} is not in the book"
            for file, url in broken_links(book_pages(book), may_be_folder=False)
        ]
    if faults:
        sys.exit("\n".join(faults))


if __name__ == "__main__":
    main()
