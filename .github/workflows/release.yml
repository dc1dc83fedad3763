# Archives of eddy and the nodes of its suites, for each platform. A tag such as v1.2.3 makes them a release;
# started by hand, the workflow only builds them.
name: release
on:
  push: { tags: ["v*"] }
  workflow_dispatch:
permissions: { contents: read }
# A new trial cancels the one before. A release is never cancelled, because it may be half published.
concurrency:
  group: release-${{ github.ref }}
  cancel-in-progress: ${{ github.ref_type != 'tag' }}
jobs:
  test:
    uses: ./.github/workflows/test.yml
    with: { release: true }
  archive:
    # The compiler that the tests use.
    env: { RUSTUP_TOOLCHAIN: "1.100.1" }
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: x86_64-unknown-linux-musl, os: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-musl, os: ubuntu-24.04-arm }
          - { target: x86_64-apple-darwin, os: macos-15 }
          - { target: aarch64-apple-darwin, os: macos-15 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target ${{ matrix.target }},wasm32-wasip1
      # An archive contains the book, whose scripts are bundled with Node.js.
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: scripts/archive ${{ matrix.target }} archives
        env: { TAG: "${{ github.ref_type == 'tag' && github.ref_name || '' }}" }
      - name: The archive works
        run: |
          mkdir unpacked
          tar xzf archives/*.tar.gz --strip-components 1 -C unpacked
          unpacked/eddy suite echo
      # The Intel archive is built on Apple Silicon, where the installer chooses the other one.
      - run: scripts/test-installer archives
        if: matrix.target != 'x86_64-apple-darwin'
      - uses: actions/upload-artifact@v7
        with: { name: "${{ matrix.target }}", path: archives/ }
  release:
    if: github.ref_type == 'tag'
    needs: [test, archive]
    runs-on: ubuntu-24.04
    permissions: { contents: write }
    steps:
      - uses: actions/download-artifact@v8
        with: { merge-multiple: true }
      - run: gh release create "$GITHUB_REF_NAME" --generate-notes ./*.tar.gz ./*.sha256 install.sh
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
