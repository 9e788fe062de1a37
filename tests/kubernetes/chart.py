"""Renders the Helm chart, and has what the checks of this folder share."""

import json
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/helm"

Object = dict[str, Any]

CLUSTER: Object = {"replicas": 3, "database": {"contactPoints": ["db-1:9042", "db-2:9042"]}}
ALL_OPTIONS: Object = yaml.safe_load(Path(__file__).with_name("all-options.yaml").read_text())
# The commit of the last release, 0.8.
RELEASED = "d475d8f22"


class Failed(Exception):
    """A command has failed. The text has its output."""


def run(*command: str | Path, stdin: str = "", env: dict[str, str] | None = None) -> str:
    done = subprocess.run(
        command, input=stdin, env=env, capture_output=True, text=True, timeout=120
    )
    if done.returncode:
        raise Failed(done.stdout + done.stderr)
    return done.stdout


def helm(*arguments: str | Path, values: Object) -> str:
    return run("helm", *arguments, "--values", "-", stdin=json.dumps(values))


def render(values: Object, chart: Path = CHART) -> dict[str, Object]:
    """Returns the objects of the release `zajil` by KIND/NAME."""
    text = helm("template", "zajil", chart, "--kube-version", "1.30.0", values=values)
    objects = filter(None, yaml.safe_load_all(text))
    return {f"{one['kind']}/{one['metadata']['name']}": one for one in objects}


def unpack_release(folder: Path) -> Path:
    """Returns the chart of the last release."""
    archive = folder / "release.tar"
    run("git", "-C", ROOT, "archive", "--output", archive, RELEASED, "deploy")
    run("tar", "--extract", "--file", archive, "--directory", folder)
    return folder / "deploy/helm"


def until(what: str, seconds: float, is_so: Callable[[], object]) -> None:
    end = time.monotonic() + seconds
    while not is_so():
        assert time.monotonic() < end, f"after {seconds} s still not: {what}"
        time.sleep(0.25)
