"""What deploy/release and deploy/publish refuse. Stand-ins for gh and buildah record their calls."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

DEPLOY = Path(__file__).resolve().parent
IMAGE = "registry.invalid/owner/zajil"
STAND_IN = """#!/bin/sh
echo "$1 $2" >>calls
[ "$1 $2" != "release list" ] || cat published
while [ $# -gt 1 ]; do
  [ "$1" != --digestfile ] || printf sha256:abc >"$2"
  [ "$1" != --notes-file ] || cp "$2" notes
  shift
done
"""
CHANGELOG = """# Changelog

## 1.2.30 (unreleased)

Later.

## 1.2.3 (unreleased)

### Upgrade steps

[a](docs/CLUSTER.md#terms) [b](#changes) [c](https://semver.org/)

## 1.2.2 (2027-01-01)

Earlier.
"""


class Release(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for tool in ("gh", "buildah"):
            (self.folder / tool).write_text(STAND_IN)
            (self.folder / tool).chmod(0o755)
        # The scripts take the folder above their own for the repository.
        (self.folder / "deploy").mkdir()
        for script in ("publish", "release"):
            (self.folder / "deploy" / script).symlink_to(DEPLOY / script)
        self.write("Cargo.toml", 'version = "1.2.3"\n')
        self.write("clients/python/src/zajil/__init__.py", '__version__ = "1.2.3"\n')
        self.write("clients/typescript/package.json", '"version": "1.2.3",\n')
        self.write("deploy/helm/Chart.yaml", "version: 1.2.3\nappVersion: 1.2.3\n")
        self.write("CHANGELOG.md", CHANGELOG)
        self.errors_of(
            """mkdir zajil built && echo "  repository: $IMAGE" >zajil/values.yaml
            echo v1.2.30 >published
            tar -czf built/zajil-1.2.3-chart.tgz zajil
            cd built && touch zajil-1.2.3-image.tar && sha256sum zajil* >SHA256SUMS"""
        )

    def write(self, path: str, text: str) -> None:
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / path).write_text(text)

    def errors_of(self, script: str) -> str:
        names = ("GH_TOKEN", "GITHUB_ACTOR", "GITHUB_REPOSITORY")
        env = dict.fromkeys(names, "test") | {"TAG": "v1.2.3", "IMAGE": IMAGE}
        env["GITHUB_OUTPUT"] = "outputs"
        env["GITHUB_SERVER_URL"] = "https://github.invalid"
        env["PATH"] = f"{self.folder}:{self.folder}/deploy:{os.environ['PATH']}"
        done = subprocess.run(
            script, shell=True, cwd=self.folder, env=env, capture_output=True, text=True
        )
        return done.stderr if done.returncode else ""

    def calls(self) -> list[str]:
        return (self.folder / "calls").read_text().splitlines()

    def test_workflow_tests_and_attests_before_it_publishes(self) -> None:
        jobs = yaml.safe_load((DEPLOY / "../.github/workflows/release.yml").read_text())["jobs"]
        awaited = set(jobs["publish"]["needs"])
        self.assertEqual(awaited, {"test", "advisories", "upgrade", "certificates", "build"})
        attest, publish = jobs["publish"]["steps"][-2:]
        self.assertRegex(attest["uses"], "^actions/attest@")
        self.assertRegex(publish["run"], "^deploy/publish ")

    def test_image_is_pushed_before_the_release(self) -> None:
        self.assertEqual(self.errors_of("publish built"), "")
        self.assertEqual(self.calls()[-2:], ["manifest push", "release create"])

    def test_workflow_gets_the_digest_of_the_pushed_image(self) -> None:
        self.assertEqual(self.errors_of("publish built"), "")
        self.assertEqual((self.folder / "outputs").read_text(), "image-digest=sha256:abc\n")

    def test_published_image_is_not_replaced(self) -> None:
        self.assertIn("already published", self.errors_of("echo $TAG >>published; publish built"))
        self.assertEqual(self.calls(), ["release list"])

    def test_chart_must_name_the_pushed_image(self) -> None:
        self.assertIn("run all jobs again", self.errors_of(f"IMAGE={IMAGE}2 publish built"))
        self.assertEqual(self.calls(), ["release list"])

    def test_image_needs_a_registry(self) -> None:
        self.assertIn("REGISTRY/OWNER/NAME", self.errors_of("IMAGE=owner/zajil release out"))

    def test_version_has_no_suffix(self) -> None:
        self.write("Cargo.toml", 'version = "1.2.3-rc.1"\n')
        self.assertIn("without a suffix", self.errors_of("release out"))

    def test_section_of_the_changelog_becomes_the_notes(self) -> None:
        self.assertEqual(self.errors_of("publish built"), "")
        base = "https://github.invalid/test/blob/v1.2.3"
        self.assertEqual(
            list(filter(None, (self.folder / "notes").read_text().splitlines())),
            [
                "### Upgrade steps",
                f"[a]({base}/docs/CLUSTER.md#terms) [b]({base}/CHANGELOG.md#changes) "
                "[c](https://semver.org/)",
                f"[Install]({base}/docs/INSTALL.md), [all releases]({base}/CHANGELOG.md)",
            ],
        )

    def test_nothing_is_built_or_published_without_the_section(self) -> None:
        self.write("CHANGELOG.md", "## 1.2.2 (2027-01-01)\n\nEarlier.\n")
        self.assertIn("needs the heading `## 1.2.3 ", self.errors_of("release out"))
        self.assertIn("has no section on 1.2.3", self.errors_of("publish built"))
        self.assertEqual(self.calls(), ["release list"])

    def test_tagged_version_needs_a_date(self) -> None:
        self.assertIn("(YYYY-MM-DD)", self.errors_of("release built"))
        # With a date, the script gets as far as the next check.
        self.write("CHANGELOG.md", "## 1.2.3 (2027-01-15)\n")
        self.assertRegex(self.errors_of("release built"), "installs the tools|is not empty")


if __name__ == "__main__":
    unittest.main()
