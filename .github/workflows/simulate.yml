# Once a week: the simulated scenarios over many seeds and those of the adversary over ten times as many, each split
# evenly over 16 machines, the stages of a release, the searches that CI samples,
# the container, and an audit of the dependencies.
name: weekly
on:
  schedule: [{ cron: "0 3 * * 0" }]
  workflow_dispatch:
permissions: { contents: read }
concurrency: { group: "weekly-${{ github.ref }}", cancel-in-progress: true }
# The compiler that the tests use.
env: { RUSTUP_TOOLCHAIN: "1.100.1" }
jobs:
  shard:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]
        campaign: [{ name: all, seeds: 2000, filter: "" }, { name: adversary, seeds: 20000, filter: "adversary::" }]
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - run: >-
          make sim SEEDS=${{ matrix.campaign.seeds }} FILTER=${{ matrix.campaign.filter }}
          SHARD=${{ matrix.shard }}/16 RESULTS=${{ github.workspace }}/seeds.jsonl
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: "${{ matrix.campaign.name }}-${{ matrix.shard }}", path: seeds.jsonl }
  merge:
    needs: shard
    if: always()
    strategy:
      fail-fast: false
      matrix:
        campaign: [all, adversary]
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
      - run: scripts/merge-seeds ${{ matrix.campaign }}-*/seeds.jsonl
  # These include the stage `maelstrom`, for which .ci/run installs Maelstrom.
  release-stages:
    uses: ./.github/workflows/test.yml
    with: { release: true }
  searches:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - name: Every seed of every step gives its shipped reference result
        run: |
          cargo test --locked --workspace -- --ignored reference::all_seeds
      - name: The swarm finds each flaw of the extended Raft at the seed that `make ci` replays
        if: ${{ !cancelled() }}
        run: |
          cargo test --locked --workspace --test workbench -- --ignored swarm::search_finds_each_flaw
      - name: Every command of a lesson gives the result in its comment
        if: ${{ !cancelled() }}
        run: |
          cargo test --locked --workspace --test project -- --ignored lesson_commands::
      - name: Large clusters recover within their bounds
        if: ${{ !cancelled() }}
        run: |
          cargo test --locked --workspace -- --ignored claims::large_clusters
  container:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { engine: podman, os: ubuntu-24.04 }
          - { engine: docker, os: ubuntu-24.04 }
          # The guide's commands are for this processor.
          - { engine: docker, os: ubuntu-24.04-arm }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: scripts/test-container
        env: { EDDY_ENGINE: "${{ matrix.engine }}" }
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo install --locked cargo-audit
      - run: git ls-files '*Cargo.lock' | xargs -n 1 cargo audit --file
      - run: git ls-files '*/package-lock.json' | xargs -n 1 dirname | xargs -n 1 npm audit --prefix
        if: ${{ !cancelled() }}
