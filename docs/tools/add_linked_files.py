"""Preprocessor for mdBook: adds the files of the repository to which the manual links.

The pages link to files outside docs/ by their relative paths, so that they can be read in a
checkout. A book has only its chapters. So each linked document, source file and folder becomes a
chapter, and the links are changed to lead there. The book then needs neither the repository nor a
network.
"""

import json
import os
import re
import sys
from pathlib import Path
from typing import Any

DOCS = Path(__file__).resolve().parents[1]
ROOT = DOCS.parent
FIRST_PAGE = ROOT / "README.md"

# A block of code, which stays as it is, or the target of a link or of a link definition.
CODE_OR_LINK = re.compile(
    r"^ *```(?s:.*?)^ *```|(?P<before>\]\(|^\[[^\]\n]+\]: )(?P<path>[^)\s#:]+)(?=[)#\n])",
    re.MULTILINE,
)

Chapter = dict[str, Any]


def is_document(file: Path) -> bool:
    return file.suffix == ".md"


def is_picture(file: Path) -> bool:
    return file.suffix in (".png", ".svg")


def place_in_book(file: Path) -> Path:
    # mdBook makes no page of the summary, but writes the same list to toc.html.
    if file == DOCS / "SUMMARY.md":
        return Path("toc.html")
    if is_document(file) or is_picture(file):
        return file.relative_to(DOCS if file.is_relative_to(DOCS) else ROOT)
    return Path("source", f"{file.relative_to(ROOT)}.md")


def relink(page: Path, text: str, linked: set[Path]) -> str:
    """Returns the text with links that work in the book, and adds their files to `linked`."""

    def replace(match: re.Match[str]) -> str:
        if match["path"] is None:
            return match[0]
        file = (page.parent / match["path"]).resolve()
        if not file.exists():
            sys.exit(f"{page.relative_to(ROOT)} links to {match['path']}, which does not exist")
        linked.add(file)
        return match["before"] + os.path.relpath(place_in_book(file), place_in_book(page).parent)

    return CODE_OR_LINK.sub(replace, text)


def chapter(name: str, place: Path, content: str) -> Chapter:
    return {
        "name": name,
        "content": content,
        "number": None,
        "sub_items": [],
        "path": str(place),
        "source_path": str(place),
        "parent_names": [],
    }


def document_chapter(file: Path, linked: set[Path]) -> Chapter:
    name = "Zajil" if file == FIRST_PAGE else str(file.relative_to(ROOT))
    return chapter(name, place_in_book(file), relink(file, file.read_text(), linked))


def source_chapter(file: Path) -> Chapter:
    name = str(file.relative_to(ROOT))
    text = "\n".join(sorted(os.listdir(file))) if file.is_dir() else file.read_text()
    # The fence is longer than those of examples in comments.
    content = f"# `{name}`\n\n``````{file.suffix[1:] or 'text'}\n{text}\n``````\n"
    return chapter(name, place_in_book(file), content)


def relink_chapters(items: list[dict[str, Any]], linked: set[Path]) -> None:
    for page in (item["Chapter"] for item in items if "Chapter" in item):
        page["content"] = relink(DOCS / page["path"], page["content"], linked)
        relink_chapters(page["sub_items"], linked)


def with_linked_files(items: list[dict[str, Any]]) -> list[dict[str, Any]]:
    linked = {FIRST_PAGE}
    relink_chapters(items, linked)

    # The added documents have links of their own.
    documents: dict[Path, Chapter] = {}
    while missing := [
        file
        for file in linked
        if is_document(file) and not file.is_relative_to(DOCS) and file not in documents
    ]:
        documents |= {file: document_chapter(file, linked) for file in missing}

    files = sorted(file for file in linked if not is_document(file) and not is_picture(file))
    about = "# Source files\n\nThe book has a copy of each file to which a page links.\n"
    sources = chapter("Source files", Path("source/index.md"), about)
    # The sidebar nests and folds chapters by the length of their numbers, which it does not show.
    sources["number"] = [1]
    sources["sub_items"] = [
        {"Chapter": source_chapter(file) | {"number": [1, index]}}
        for index, file in enumerate(files, 1)
    ]

    first_page = documents.pop(FIRST_PAGE)
    others = [{"Chapter": documents[file]} for file in sorted(documents)]
    title = {"PartTitle": "Repository"}
    return [{"Chapter": first_page}, *items, title, *others, {"Chapter": sources}]


def main() -> None:
    # mdBook first asks with arguments whether its output format is supported.
    if sys.argv[1:]:
        return
    _context, book = json.load(sys.stdin)
    book["items"] = with_linked_files(book["items"])
    json.dump(book, sys.stdout)


if __name__ == "__main__":
    main()
