# The book on GitHub Pages. In the settings of the repository, choose GitHub Actions as the source of its pages.
name: book
on:
  push: { branches: [main] }
  workflow_dispatch:
permissions: { contents: read, pages: write, id-token: write }
concurrency: { group: pages, cancel-in-progress: true }
jobs:
  publish:
    # The compiler that the tests use.
    env: { RUSTUP_TOOLCHAIN: "1.100.1" }
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: { name: github-pages, url: "${{ steps.deploy.outputs.page_url }}" }
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: rustup target add wasm32-wasip1
      - id: pages
        uses: actions/configure-pages@v6
      # Link previews need the absolute address of the site.
      - run: scripts/book --url "$BASE_URL"
        env: { BASE_URL: "${{ steps.pages.outputs.base_url }}" }
      - name: The clusters are those of the native program, and the pages work in a browser
        # A test skips itself if a tool is missing. Here that is a failure.
        run: |
          : >"$GLOMERS_SKIPS_FILE"
          cargo test --locked -p glomers-book -p book-site
          cargo test --locked -p glomers-book --test book -- --ignored module::
          cargo test --locked -p book-site --test browser -- --ignored --skip _for_release
          if grep . "$GLOMERS_SKIPS_FILE"; then exit 1; fi
        env:
          BOOK_MODULE: ${{ github.workspace }}/target/wasm32-wasip1/book/glomers-book.wasm
          # The runner's chromium has no AppArmor profile, so its sandbox cannot start.
          EDDY_BROWSER: /usr/bin/google-chrome
          GLOMERS_SKIPS_FILE: ${{ runner.temp }}/skips
      - uses: actions/upload-pages-artifact@v5
        with: { path: target/book }
      - id: deploy
        uses: actions/deploy-pages@v5
