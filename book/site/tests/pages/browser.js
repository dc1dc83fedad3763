// Opens pages of the built site in Chromium. BOOK_SITE names the site's directory, and EDDY_BROWSER the browser.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { after } from 'node:test';
import { pathToFileURL } from 'node:url';

import { chromium } from 'playwright-core';

/** How long a page may take to react on a loaded machine, in milliseconds. */
const TIMEOUT_MS = 180_000;

const BROWSERS = ['chromium', 'chromium-browser', 'google-chrome', 'chrome'];

/** @type {Promise<import('playwright-core').Browser> | undefined} */
let browser;

after(async () => (await browser)?.close());

function launch() {
  const directories = (process.env.PATH ?? '').split(delimiter);
  const candidates = BROWSERS.flatMap((name) => directories.map((directory) => join(directory, name)));
  const executablePath = process.env.EDDY_BROWSER ?? candidates.find((path) => existsSync(path));
  assert.ok(executablePath, 'the tests need Chromium on the PATH, or its path in EDDY_BROWSER');
  return chromium.launch({ executablePath, args: ['--disable-gpu'] });
}

/**
 * Opens a page in a fresh profile and passes it to `use`. Fails if the page throws or logs an error.
 * @param {string} path  relative to the site's root
 * @param {(page: import('playwright-core').Page) => Promise<void>} use
 * @param {{ width?: number, height?: number, before?: (page: import('playwright-core').Page) => Promise<unknown> }} [options]
 *   `before` runs before the page loads
 */
export async function withPage(path, use, { width = 1400, height = 900, before } = {}) {
  assert.ok(process.env.BOOK_SITE, 'BOOK_SITE must name the directory of the built site');
  browser ??= launch();
  // With reduced motion the cluster does not play by itself, which saves most of the CPU time.
  const context = await (await browser).newContext({ viewport: { width, height }, reducedMotion: 'reduce' });
  context.setDefaultTimeout(TIMEOUT_MS);
  try {
    const page = await context.newPage();
    /** @type {string[]} */
    const errors = [];
    page.on('pageerror', (error) => errors.push(error.stack ?? error.message));
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
    await before?.(page);
    await page.goto(`${pathToFileURL(resolve(process.env.BOOK_SITE))}/${path}`);
    await use(page);
    assert.deepEqual(errors, [], `${path} logged errors`);
  } finally {
    await context.close();
  }
}
