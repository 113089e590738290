# Runs .ci/run, and checks the crates that we depend on.
# Every night, and when started by hand, it also runs `make test-long`.
name: Tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * *" # also, a new advisory can concern an unchanged dependency
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.event_name }}-${{ github.ref }} # a push must not cancel the nightly run
  cancel-in-progress: true

jobs:
  tests:
    runs-on: ubuntu-26.04 # it has clang 22
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        command: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request')
          && '[".ci/run"]' || '[".ci/run", "make test-long"]') }}
    env:
      RAFTCORE_TEST_NO_SKIP: "1"
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # the tests take the releases from git's history
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c # v6.0.0
        with:
          python-version: "3.15"
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version-file: examples/go.work
          cache: false
      - name: Let tests mount small file systems in a namespace of their own
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Get CMake and GCC 16
        run: |
          pip install cmake==4.4.4
          sudo add-apt-repository --yes ppa:ubuntu-toolchain-r/test
          sudo apt-get install --yes g++-16
          for name in cc:gcc gcc:gcc c++:g++ g++:g++; do
            sudo ln -sf "/usr/bin/${name#*:}-16" "/usr/local/bin/${name%:*}"
          done
      # The version is fixed, because each release of clippy has new lints.
      - run: |
          rustup toolchain install 1.100.1 --profile minimal --component clippy,rustfmt,rust-src
          rustup default 1.100.1
      - run: ${{ matrix.command }}
      - uses: actions/upload-artifact@330a01c490aca151604b8cf639adc76d48f6c5d4 # v5.0.0
        if: failure()
        with:
          name: test-logs-${{ strategy.job-index }}
          path: target/test-logs

  dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: cargo install --locked cargo-deny@0.22.3
      - run: cargo deny --locked check advisories licenses sources
