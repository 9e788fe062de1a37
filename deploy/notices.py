"""Prints the licences of the crates, fonts and icons in the program: packages have to include them.

Needs the sources of the crates, which `cargo build` unpacks. Usage: notices.py CARGO_LOCK
"""

import collections
import os
import pathlib
import re
import sys
import tomllib

FILE = re.compile(r"(un)?licen[cs]e|copying|notice", re.IGNORECASE)
CODE = {".css", ".html", ".js", ".json", ".py", ".rs", ".toml"}


def crates(lock: pathlib.Path) -> list[pathlib.Path]:
    """Returns the source folders of the crates in a lock file.

    Crates for other operating systems are in the lock file, but have no folder on this machine.
    """
    home = pathlib.Path(os.environ.get("CARGO_HOME", pathlib.Path.home() / ".cargo"))
    packages = tomllib.loads(lock.read_text())["package"]
    names = (f"{package['name']}-{package['version']}" for package in packages)
    return [folder for name in names for folder in home.glob(f"registry/src/*/{name}")]


def texts(crate: pathlib.Path) -> list[str]:
    """Returns the licence texts of a crate and of the libraries that it contains.

    If there are none, returns the name of the licence.
    """
    files = (path for path in sorted(crate.rglob("*")) if FILE.match(path.name))
    found = [path.read_text(errors="replace").strip() for path in files
             if path.is_file() and path.suffix not in CODE]
    manifest = tomllib.loads((crate / "Cargo.toml").read_text())
    return found or [f"License: {manifest['package'].get('license')}"]


users: dict[str, list[str]] = collections.defaultdict(list)
for folder in crates(pathlib.Path(sys.argv[1])):
    for text in dict.fromkeys(texts(folder)):
        users[text].append(folder.name)
if not users:
    sys.exit("notices.py: the sources of the crates are missing; run `cargo fetch` first")
for licence in sorted(pathlib.Path(sys.argv[1]).parent.glob("console/assets/vendor/*/LICENSE")):
    users[licence.read_text().strip()].append(licence.parent.name)
for text, names in users.items():
    print(f"{'=' * 80}\n{', '.join(names)}\n{'=' * 80}\n\n{text}\n")
