name: test
on: [push, pull_request]
permissions: { contents: read }
jobs:
  test:
    # `make ci` and `make doc` deny warnings, and every new compiler has new ones.
    env: { RUSTUP_TOOLCHAIN: "1.95.0" }
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      # Without these tools, the checks of scripts and of the book are skipped.
      - run: npm ci --prefix maelstrom/src/report/assets
      - run: npm ci --prefix book --ignore-scripts
      - run: rustup target add wasm32-wasip1
      - run: scripts/book --module-only
      - name: Install actionlint, and choose a browser
        if: runner.os == 'Linux'
        run: |
          GOBIN=$HOME/.cargo/bin go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
          # The runner's chromium has no AppArmor profile, so its sandbox cannot start.
          echo EDDY_BROWSER=/usr/bin/google-chrome >>"$GITHUB_ENV"
      # One test needs a PID namespace, which Ubuntu allows only to root. On macOS the tests that need Linux are skipped.
      - run: make test SEEDS_PERCENT=100
      - run: scripts/test-installer
      - run: make ci
        env: { BOOK_MODULE: "${{ github.workspace }}/target/wasm32-wasip1/book/glomers-book.wasm" }
      - run: make examples
      - run: make doc
      - run: scripts/test-outside
  api:
    # A version of cargo-semver-checks reads only some versions of rustdoc's format, so update the two together.
    env: { RUSTUP_TOOLCHAIN: "1.95.0" }
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        # The releases are earlier commits.
        with: { fetch-depth: 0 }
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
        with: { cache-targets: false }
      - run: cargo install --locked cargo-semver-checks@0.48.0
      - run: make api
  minimum-rust:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - name: Install the rust-version of Cargo.toml
        run: |
          version=$(sed -nE 's/^rust-version = "(.*)"/\1/p' Cargo.toml)
          rustup toolchain install "$version" --profile minimal
          rustup override set "$version"
      - uses: Swatinem/rust-cache@v2
      - run: cargo check --workspace --all-targets --locked
  # The simulator has registers, system calls and machine code for each architecture.
  simulation-on-arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      - run: cargo test --locked -p eddy-supervisor
      - run: cargo build --locked -p eddy --examples
      # These tests skip themselves where simulation is unavailable, which here is a failure.
      - run: cargo test --locked -p eddy --test workbench simulated && test ! -s "$GLOMERS_SKIPS_FILE"
        env: { GLOMERS_SKIPS_FILE: "${{ runner.temp }}/skips" }
