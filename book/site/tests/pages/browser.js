// Opens pages of the built site in Chromium.

import assert from 'node:assert/strict';
import { after } from 'node:test';

import { chromium } from 'playwright-core';

import { TIMEOUT_MS } from './inside/actions.js';
import { chromiumPath } from './programs.js';
import { INSIDE, SITE } from './site.js';

/** @typedef {import('playwright-core').Page} Page */

/**
 * The tests share one browser window, because opening a window costs more than most tests.
 * @type {Promise<import('playwright-core').BrowserContext> | undefined}
 */
let window;

after(async () => (await window)?.close());

async function launch() {
  const context = await chromium.launchPersistentContext('', {
    executablePath: chromiumPath(),
    args: ['--disable-gpu', '--process-per-site'],
    // No test looks at pixels, and painting fewer of them is faster.
    deviceScaleFactor: 0.25,
    timeout: TIMEOUT_MS,
  });
  context.setDefaultTimeout(TIMEOUT_MS);
  await context.addInitScript(INSIDE);
  // Pages in one process share the compiled simulator for as long as one of them has it, so this page stays open.
  const [keeper] = context.pages();
  await keeper.goto(new URL('challenges/echo/own.html', SITE).href);
  await keeper.locator('body[data-outcome]').waitFor();
  return context;
}

/**
 * Opens a page and passes it to `use`. Fails if the page throws or logs an error.
 * @param {string} path  relative to the site's root
 * @param {(page: Page) => Promise<void>} use
 * @param {object} [options]
 * @param {number} [options.width]
 * @param {number} [options.height]
 * @param {boolean} [options.hasMotion]  whether the cluster plays by itself, which takes much processor time
 * @param {Record<string, string>} [options.storage]  the content of the local storage, which is empty by default
 * @param {(page: Page) => Promise<unknown>} [options.before]  runs before the page loads
 * @param {RegExp} [options.expectedError]  matches the errors that the page may log
 */
export async function withPage(path, use, options = {}) {
  const { width = 1400, height = 900, hasMotion = false, storage = {}, before, expectedError } = options;
  const context = await (window ??= launch());
  // All pages from file:// share their storage. The new page must not fill it from an init script, because Chromium
  // sometimes loses the later writes of a page that uses its storage that early.
  const [keeper] = context.pages();
  await keeper.evaluate(replaceStorage, storage);
  const page = await context.newPage();
  try {
    /** @type {string[]} */
    const errors = [];
    page.on('pageerror', (error) => errors.push(error.stack ?? error.message));
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ reducedMotion: hasMotion ? 'no-preference' : 'reduce' });
    await before?.(page);
    await page.goto(new URL(path, SITE).href);
    await use(page);
    const unexpected = errors.filter((error) => !expectedError?.test(error));
    assert.deepEqual(unexpected, [], `${path} logged errors`);
  } finally {
    await page.close();
  }
}

/**
 * Clicks a button and waits for the run that it starts.
 * @param {Page} page
 * @param {import('playwright-core').Locator} button
 */
export async function press(page, button) {
  const before = await page.locator('html[data-shown]').getAttribute('data-shown');
  await button.click();
  await page.locator(`html:not([data-shown="${before}"])`).waitFor();
}

/**
 * Runs in a page.
 * @param {Record<string, string>} entries
 */
function replaceStorage(entries) {
  localStorage.clear();
  for (const [key, value] of Object.entries(entries)) localStorage.setItem(key, value);
}
