import assert from 'node:assert/strict';
import { test } from 'node:test';

import { withPage } from './browser.js';

/** @typedef {import('playwright-core').Page} Page */

/**
 * Clicks a button and waits for the run that it starts.
 * @param {Page} page
 * @param {import('playwright-core').Locator} button
 */
async function press(page, button) {
  const before = await page.locator('html[data-shown]').getAttribute('data-shown');
  await button.click();
  await page.locator(`html:not([data-shown="${before}"])`).waitFor();
}

/** @param {Page} page */
function verdictOf(page) {
  return page.locator('#verdict .verdict').textContent();
}

test('every step of every lesson runs, and is valid unless it is marked as wrong', () =>
  withPage('index.html', async (page) => {
    const lessons = await page.locator('ol.lessons a').evaluateAll((links) => links.map((link) => link.href));
    assert.ok(lessons.length > 0);
    for (const lesson of lessons) {
      await page.goto(lesson);
      await page.locator('#cluster [data-node=n0]').waitFor();
      for (const step of await page.locator('#steps button:visible').all()) {
        await press(page, step);
        const title = await step.getAttribute('title');
        if (!title.includes('Wrong')) assert.equal(await verdictOf(page), 'valid', `${lesson}: ${title}`);
      }
    }
  }));

test('the button on a heading runs its step', () =>
  withPage('challenges/broadcast/index.html', async (page) => {
    await press(page, page.locator('h2', { hasText: 'Retry' }).getByRole('button'));
    assert.equal(await page.locator('#steps [aria-current]').textContent(), 'retry');
  }));

test('a partition breaks flooding but not retries', () =>
  withPage('challenges/broadcast/index.html', async (page) => {
    const advance = async () => {
      const before = await page.locator('#now').textContent();
      await page.locator('#bar').press('PageUp');
      await page.locator('#now', { hasNotText: before }).waitFor();
    };
    await press(page, page.locator('#steps [data-step=flood]'));
    await advance();
    await press(page, page.locator('[data-do=cut]'));
    for (let i = 0; i < 3; i++) await advance();
    await press(page, page.locator('[data-do=heal]'));
    assert.equal(await verdictOf(page), 'invalid');
    assert.ok(await page.locator('#picture').isVisible());
    await press(page, page.locator('#steps [data-step=retry]'));
    assert.equal(await verdictOf(page), 'valid');
    assert.ok(await page.locator('#picture').isHidden());
  }));
