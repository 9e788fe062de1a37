# Runs the tests. The nightly run and the release call this workflow too.
# See docs/internals/RELEASE.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      long-group:
        description: The group to run in its long form. Without it, all groups run their short form.
        type: string
      filter:
        description: Of the long group, run only the tests whose name contains this text.
        type: string
      seed:
        description: The seed of the tests. Without it, a long group chooses random seeds.
        type: string

permissions:
  contents: read

# The group of tests is part of the name, so that the nightly jobs do not displace each other.
concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}-${{ inputs.long-group }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ${{ vars.TEST_RUNNER || 'ubuntu-24.04' }}
    # GitHub ends every job after 360 minutes.
    timeout-minutes: ${{ inputs.long-group && 350 || 120 }}
    # The tests install Debian packages, mount disks and create network namespaces.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    env:
      # The checkout belongs to the user of the runner, and the container runs as root.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
      LONG_GROUP: ${{ inputs.long-group }}
      FILTER: ${{ inputs.filter }}
      SEED: ${{ inputs.seed }}
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          # Tests of upgrades build the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        id: python
        with:
          init-shell: none
          # Debian 12's Python is too old.
          environment-name: python
          create-args: python=3.15
      - name: Use this Python
        env:
          FOLDER: ${{ steps.python.outputs.environment-path }}
        run: echo "$FOLDER/bin" >>"$GITHUB_PATH"
      # The key covers Cargo.lock and the compiler. Only the short form on main saves the cache,
      # because a single group may compile only some of the libraries.
      - name: Cache the compiled libraries
        uses: Swatinem/rust-cache@6323deb102c322ba6fcbdcafc7e3dddab59af2b6 # v2.9.2
        with:
          shared-key: tests
          save-if: ${{ github.ref == 'refs/heads/main' && !inputs.long-group }}
      - name: Cache the downloads of Maven
        uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: /root/.m2/repository
          key: maven-${{ hashFiles('tests/cql/pom.xml') }}
      - name: Run the tests
        run: |
          # The tests reject an empty seed.
          [ -z "$SEED" ] || export ZAJIL_TEST_SEED="$SEED"
          .ci/run ${LONG_GROUP:+long "$LONG_GROUP" ${FILTER:+"$FILTER"}}
      # The cache would keep the folders of the installed tools, but not their files.
      - name: Leave only the build for the cache
        run: find target -mindepth 1 -maxdepth 1 -type d ! -name debug -exec rm -rf {} +
