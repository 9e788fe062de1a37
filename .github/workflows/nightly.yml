# Runs the long form of the tests every night. Their seeds are random, so a release does not depend
# on them. See docs/internals/RELEASE.md.
name: Nightly

on:
  schedule:
    # Not at a full hour, when GitHub delays or drops the most scheduled runs.
    - cron: "23 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The long form takes hours and a job may take six, so each group has a job of its own.
  long:
    strategy:
      fail-fast: false
      matrix:
        group: [quick, lint, sim, interop, clients, manual, web, console, power, cluster, kubernetes, bed, release]
    uses: ./.github/workflows/ci.yml
    with:
      long-group: ${{ matrix.group }}

  advisories:
    uses: ./.github/workflows/advisories.yml
