# Runs the tests of tools/platforms/run on real machines. Each workflow run also publishes the C
# library and the Python wheel that these machines build, as artifacts.
name: Platforms

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: platforms-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash # also on Windows

jobs:
  machine:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          # The C tests use POSIX threads, which MinGW has.
          - { name: windows-x86-64, machine: windows-2025, rust: stable-x86_64-pc-windows-gnu }
          - { name: macos-arm64, machine: macos-15, rust: stable }
          - { name: macos-x86-64, machine: macos-15-intel, rust: stable }
          - { name: linux-arm64, machine: ubuntu-24.04-arm, rust: stable }
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c # v6.0.0
        with:
          python-version: "3.15"
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version-file: examples/go.work
          cache: false
      - name: Let tests mount small file systems in a namespace of their own
        if: runner.os == 'Linux'
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: rustup toolchain install --profile minimal "$RUST" && rustup default "$RUST"
        env:
          RUST: ${{ matrix.rust }}
      - run: pip install cmake==4.4.4
      - run: python tools/platforms/run --here
      - run: tools/platforms/package dist
        if: always()
      - uses: actions/upload-artifact@330a01c490aca151604b8cf639adc76d48f6c5d4 # v5.0.0
        if: always()
        with:
          name: ${{ matrix.name }}
          path: dist

  emulators:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version-file: examples/go.work
          cache: false
      - name: Let tests mount small file systems in a namespace of their own
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install micromamba, which brings Python for the emulators
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels \
            --channel conda-forge micromamba
          sudo ln -s "$RUNNER_TEMP/mamba/bin/micromamba" /usr/local/bin
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c # v6.0.0
        with:
          python-version: "3.15"
      - run: pip install cmake==4.4.4
      - run: tools/setup platforms
      - run: tools/platforms/run
