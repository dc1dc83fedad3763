name: test
# The release workflow and the weekly one call this one with `release`.
on:
  push: { branches: [main] }
  pull_request:
  workflow_dispatch:
  workflow_call:
    inputs:
      release: { description: Also run the stages of a release, type: boolean, default: false }
permissions: { contents: read }
# A new commit cancels the run of the one before. The calling workflow's name keeps a release out of that group.
concurrency:
  group: test-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  # The lints deny warnings, and every new compiler has new ones, so the version is pinned.
  linux:
    strategy:
      fail-fast: false
      # Stages that share a build share a job.
      matrix:
        stages: >-
          ${{ fromJSON(inputs.release && '["--release"]' || '["lint doc macos", "readme", "test book-module slow-tests examples sim"]') }}
    runs-on: ubuntu-24.04
    # .ci/run installs Debian's packages. The tests need ptrace and a PID namespace.
    container: { image: "rust:1.100.1-bookworm", options: --privileged --init --shm-size 2g }
    timeout-minutes: ${{ inputs.release && 350 || 180 }}
    steps:
      - uses: actions/checkout@v7
      # Git and Firefox refuse directories that belong to another user.
      - run: chown -R root . "$HOME"
      - run: rustup component add clippy rustfmt
      - uses: Swatinem/rust-cache@v2
        with: { key: "${{ matrix.stages }}" }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-go@v7
        with: { go-version: stable, cache: false }
      - run: GOBIN=/usr/local/bin go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      - run: .ci/run ${{ matrix.stages }}
  macos:
    env: { RUSTUP_TOOLCHAIN: "1.100.1" }
    runs-on: macos-15
    timeout-minutes: ${{ inputs.release && 350 || 150 }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt --target wasm32-wasip1
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-go@v7
        with: { go-version: stable, cache: false }
      - run: npm ci --prefix maelstrom/src/report/assets
      - run: npm ci --prefix book --ignore-scripts
      # The tests that need Linux are skipped here, and listed.
      - run: scripts/verify ${{ inputs.release && '--release' || 'lint readme test slow-tests' }}
  # The simulator has registers, system calls and machine code for each architecture.
  simulation-on-arm64:
    env: { RUSTUP_TOOLCHAIN: "1.100.1" }
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-go@v7
        with: { go-version: stable, cache: false }
      - run: cargo test --locked -p eddy-supervisor -- --include-ignored --skip _on_demand
      - run: cargo build --locked -p eddy --examples
      # These tests skip themselves where simulation is unavailable, which here is a failure.
      - run: cargo test --locked -p eddy --test workbench simulated -- --include-ignored && test ! -s "$GLOMERS_SKIPS_FILE"
        env: { GLOMERS_SKIPS_FILE: "${{ runner.temp }}/skips" }
