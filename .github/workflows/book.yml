# The book on GitHub Pages. In the settings of the repository, choose GitHub Actions as the source of its pages.
name: book
on:
  push: { branches: [main] }
  workflow_dispatch:
permissions: { contents: read, pages: write, id-token: write }
concurrency: { group: pages, cancel-in-progress: true }
jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    environment: { name: github-pages, url: "${{ steps.deploy.outputs.page_url }}" }
    steps:
      - uses: actions/checkout@v5
      - uses: Swatinem/rust-cache@v2
      - run: rustup target add wasm32-wasip1
      - id: pages
        uses: actions/configure-pages@v6
      # Link previews need the absolute address of the site.
      - run: scripts/book --url "$BASE_URL"
        env: { BASE_URL: "${{ steps.pages.outputs.base_url }}" }
      - name: The clusters are those of the native program, and the pages work in a browser
        run: BOOK_MODULE=$PWD/target/wasm32-wasip1/book/glomers-book.wasm cargo test --locked -p glomers-book -p book-site
      - uses: actions/upload-pages-artifact@v5
        with: { path: target/book }
      - id: deploy
        uses: actions/deploy-pages@v5
